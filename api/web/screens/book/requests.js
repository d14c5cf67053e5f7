// The booking screen's API requests, with retries that never book twice.
//
// A confirmed selection gets its Idempotency-Key in `choose` and keeps it until a response arrives (see `pending` in lib/api.js).
// A second click, a page reload or a retry after a node crash sends the same key. The outcome of an unanswered request
// is never guessed; the request is sent again.

import { Problem, pending } from "../../lib/api.js";
import { pause } from "../../lib/clock.js";
import { MAX_PAGE } from "../../lib/facts.js";
import { api, bookingPath, filled } from "../../lib/requests.js";
import { isLive } from "../../lib/spaces.js";
import { clock, dateOf } from "../../lib/time.js";

// Delays between attempts to send an unanswered request. Each attempt also retries internally.
const PAUSES_MS = [500, 1_000, 2_000, 4_000, 5_000, 5_000];
const choice = pending("book");

export const wish = ({ space_id, seat_id, starts_at, slots }, whom) =>
  filled({ space_id, seat_id, starts_at, slots, user_id: whom });

/**
 * Prepare the request that the user has confirmed: a single booking, a series (`repeat` is its rule) or a move (`moving`).
 * `whom` is the id of a represented user to book for. A null `place` discards the prepared request.
 * @param {any} place
 * @param {{ repeat?: string, moving?: any, whom?: string, exceptions?: any[] }} options
 */
export function choose(place, { repeat = "", moving = null, whom = "", exceptions } = {}) {
  const before = choice.waiting();
  if (!place) choice.clear();
  else if (moving)
    choice.prepare("POST", bookingPath(moving.id, "move"), {
      seat_id: place.seat_id,
      starts_at: place.starts_at,
      slots: place.slots,
    });
  else if (repeat)
    choice.prepare("POST", "/api/v1/series", {
      ...wish(place, whom),
      rrule: repeat,
      mode: "free",
      // An unanswered request keeps its body, and so its idempotency key, across a reload.
      exceptions: exceptions ?? ((before?.sent && before.body.exceptions) || []),
    });
  else
    choice.prepare("POST", "/api/v1/bookings", {
      ...wish(place, whom),
      ...(place.here ? { here: true } : {}),
    });
}

/** Return the unanswered request saved before a reload or language change, as {place, sent, moving}, or null. */
export function chosen() {
  const waiting = choice.waiting();
  if (!waiting) return null;
  const [, moving] = /bookings\/(.+)\/move$/.exec(waiting.path) || [];
  return {
    place: waiting.body,
    sent: waiting.sent,
    moving: moving && decodeURIComponent(moving),
  };
}

/** Return whether an error (429 or 503) leaves the request's outcome unknown. */
export const isOpen = (problem) => problem instanceof Problem && [429, 503].includes(problem.status);

/**
 * Send the prepared request, retrying on 503, and return the response body. `late()` is called before each
 * retry. Throws any other error at once, and the last 503 when the retries run out.
 */
export async function send(late) {
  for (let attempt = 0; ; attempt += 1) {
    try {
      return (await choice.send()).body;
    } catch (problem) {
      if (problem.status !== 503 || attempt >= PAUSES_MS.length) throw problem;
      late();
      await pause(PAUSES_MS[attempt]);
    }
  }
}

/** Return a copy of the parameters without empty strings and empty lists. */
export const only = (having) =>
  Object.fromEntries(Object.entries(having).filter(([, wanted]) => wanted.length));

/**
 * Fetch free seats at the given local time in a space, ranked by the user's habits and favourites. `scope` has the
 * `space_id`, and may have a username to sit `near`.
 */
export async function best({ starts_at: from, slots, here }, having, scope) {
  const { items } = await api.get("/api/v1/suggestions", {
    ...scope,
    here,
    date: dateOf(from),
    time: clock(from),
    slots,
    ...only(having), // URLSearchParams joins arrays with commas.
  });
  return items;
}

/**
 * Fetch the user's bookings in all spaces between two dates, and their waitlist entries in one. Return {bookings,
 * waiting}: the live bookings and the entries not yet promoted.
 */
export async function mine(spaceId, from, to) {
  const [bookings, lines] = await Promise.all([
    api.get("/api/v1/bookings", { from, to, limit: MAX_PAGE, role: "owner" }),
    api.get("/api/v1/waitlist"),
  ]);
  return {
    bookings: bookings.items.filter(isLive),
    waiting: lines.items.filter((each) => each.space_id === spaceId && each.status !== "promoted"),
  };
}
