// Turns the refusal of a seat that the person already holds into a message that names that booking.

import { Problem } from "../../lib/api.js";
import { translate } from "../../lib/i18n.js";
import { api, bookingPath } from "../../lib/requests.js";
import { user } from "../../lib/session.js";
import { isLive } from "../../lib/spaces.js";
import { briefName } from "../mine/labels.js";

const isAt = (held, place) =>
  held.seat_id === place.seat_id &&
  Date.parse(held.starts_at) < Date.parse(place.ends_at) &&
  Date.parse(place.starts_at) < Date.parse(held.ends_at);

/**
 * Return the refusal to show for a request for `place`. If it names the person's own booking, the result has
 * the page's code "own-booking", so that no screen treats the seat as lost to somebody else.
 * @param {Problem} problem
 */
export async function withOwnBooking(problem, place) {
  const id = problem.body.own_booking_id;
  const booking = id && (await api.get(bookingPath(id)).catch(() => null));
  if (!booking || !isLive(booking)) return problem;
  // While its change awaits approval, a booking still holds its approved place.
  const isApprovedPlace = booking.approved_place && !isAt(booking, place);
  const held = isApprovedPlace ? { ...booking.approved_place, status: "confirmed" } : booking;
  const own = new Problem(problem.status, { type: "own-booking" });
  own.subject = translate(booking.user_id === user()?.id ? "outcome.own" : "outcome.own-of", {
    what: briefName(held),
    status: translate(`history.${held.status}`),
  });
  return own;
}
