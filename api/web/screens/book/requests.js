// The booking screen's API requests.

import { MAX_PAGE } from "../../lib/facts.js";
import { api, bookingPath, filled } from "../../lib/requests.js";
import { isLive } from "../../lib/spaces.js";

export const wish = ({ space_id, seat_id, starts_at, slots }, whom) =>
  filled({ space_id, seat_id, starts_at, slots, user_id: whom });

/**
 * Return the path and body of the request for a single booking, a series (`repeat` is its rule) or a move (`moving`).
 * `whom` is the id of a represented user to book for.
 * @type {(place: any, options: { repeat: string, moving?: any, whom: string }) => { path: string, body: any }}
 */
export function requestFor(place, { repeat, moving, whom }) {
  const { seat_id, starts_at, slots, here } = place;
  if (moving) return { path: bookingPath(moving.id, "move"), body: { seat_id, starts_at, slots } };
  if (repeat) return { path: "/api/v1/series", body: { ...wish(place, whom), rrule: repeat, mode: "free" } };
  return { path: "/api/v1/bookings", body: { ...wish(place, whom), ...filled({ here }) } };
}

/** Return a copy of the parameters without empty strings and empty lists. */
export const only = (having) =>
  Object.fromEntries(Object.entries(having).filter(([, wanted]) => wanted.length));

/**
 * Fetch the bookings of the user, or of the represented person `whom`, in all spaces between two dates, and their waitlist entries in one. Return {bookings,
 * waiting}: the live bookings and the entries not yet promoted.
 */
export async function mine(spaceId, from, to, whom) {
  const [bookings, lines] = await Promise.all([
    api.get("/api/v1/bookings", { from, to, limit: MAX_PAGE, role: "owner", user_id: whom }),
    api.get("/api/v1/waitlist", { user_id: whom }),
  ]);
  return {
    bookings: bookings.items.filter(isLive),
    waiting: lines.items.filter((each) => each.space_id === spaceId && each.status !== "promoted"),
  };
}
