// What the booking screen asks of the cluster, each thing once.
//
// A choice gets its Idempotency-Key when it is made (`choose`) and keeps it until it is answered (lib/api.js,
// `pending`): a second click, a reload of the page or a node that dies in the middle sends the same key
// again. What became of a request that nobody answered is never guessed: it is asked again.

import { apiRequest, Problem, pending } from "../../lib/api.js";
import { isLive } from "../../lib/spaces.js";

// Between repetitions of a request without an answer; each of them is patient itself.
const PAUSES_MS = [500, 1_000, 2_000, 4_000, 5_000, 5_000];
const choice = pending("book");

export const wish = ({ space_id, seat_id, starts_at, slots }, whom) => ({
  space_id,
  ...(seat_id ? { seat_id } : {}),
  starts_at,
  slots,
  ...(whom ? { user_id: whom } : {}),
});

const WEEKDAYS = ["SU", "MO", "TU", "WE", "TH", "FR", "SA"];

/**
 * The rule by which a place comes again: "3" times weekly, "d5" working days, "m6" months on the same weekday.
 */
function ruleOf(repeat, { starts_at: from }) {
  const [, kind, count] = /^([dm]?)(\d+)$/.exec(repeat) ?? ["", "", "1"];
  if (kind === "d") return `FREQ=DAILY;BYDAY=MO,TU,WE,TH,FR;COUNT=${count}`;
  if (kind === "") return `FREQ=WEEKLY;COUNT=${count}`;
  const week = Math.ceil(Number(from.slice(8, 10)) / 7);
  const day = WEEKDAYS[new Date(`${from.slice(0, 10)}T00:00Z`).getUTCDay()];
  return `FREQ=MONTHLY;BYDAY=${week > 4 ? -1 : week}${day};COUNT=${count}`;
}

/** The same the other way round. */
function repeatOf(rule) {
  const [, frequency, count] = /^FREQ=(\w+);.*COUNT=(\d+)$/.exec(rule) ?? ["", "WEEKLY", "1"];
  return { DAILY: "d", MONTHLY: "m", WEEKLY: "" }[frequency] + count;
}

/**
 * What shall be asked when the button is pressed: a place, repeated by a rule, or as the new place of a
 * booking; for oneself, or for somebody who lets one book for them. Null: nothing.
 *
 * @param {any} place
 * @param {{ repeat?: string, moving?: any, whom?: string }} options
 */
export function choose(place, { repeat = "1", moving = null, whom = "" } = {}) {
  if (!place) choice.clear();
  else if (moving)
    choice.prepare("POST", `/api/v1/bookings/${encodeURIComponent(moving.id)}/move`, {
      seat_id: place.seat_id,
      starts_at: place.starts_at,
      slots: place.slots,
    });
  else if (repeat !== "1")
    choice.prepare("POST", "/api/v1/series", {
      ...wish(place, whom),
      rrule: ruleOf(repeat, place),
      mode: "free",
    });
  else
    choice.prepare("POST", "/api/v1/bookings", {
      ...wish(place, whom),
      ...(place.here ? { here: true } : {}),
    });
}

/**
 * The choice that has no answer yet, from before a reload or another language: {place, sent, moving, repeat,
 * whom}.
 */
export function chosen() {
  const waiting = choice.waiting();
  if (!waiting) return null;
  const [, moving] = /bookings\/(.+)\/move$/.exec(waiting.path) || [];
  return {
    place: waiting.body,
    sent: waiting.sent,
    moving: moving && decodeURIComponent(moving),
    repeat: repeatOf(waiting.body.rrule || ""),
    whom: waiting.body.user_id || "",
  };
}

/** Whether a problem leaves open what became of the request. */
export const isOpen = (problem) => problem instanceof Problem && [429, 503].includes(problem.status);

/**
 * Send the choice until there is an answer: its body. `late()` is called when there is none at once. Throws
 * the refusal, or the last 503 after a while.
 */
export async function send(late) {
  for (let attempt = 0; ; attempt += 1) {
    try {
      return (await choice.send()).body;
    } catch (problem) {
      if (!isOpen(problem) || attempt >= PAUSES_MS.length) throw problem;
      late();
      await new Promise((done) => {
        setTimeout(done, PAUSES_MS[attempt]);
      });
    }
  }
}

/** The same parameters without the empty ones. */
export const only = (having) =>
  Object.fromEntries(Object.entries(having).filter(([, wanted]) => wanted.length));

/**
 * Free places for a place's time by the clocks of each space, the best first: those that one usually has or
 * likes. `scope` may name a `space_id`, a username to sit `near`, and the `booking_id` that is to move.
 */
export async function best({ starts_at: from, slots, here }, having, scope) {
  const asked = new URLSearchParams({
    ...only(scope),
    ...(here && scope.space_id ? { here: "true" } : {}),
    date: from.slice(0, 10),
    time: from.slice(11, 16),
    slots: String(slots),
    ...only(having), // lists become texts with commas between
  });
  return (await apiRequest("GET", `/api/v1/suggestions?${asked}`)).body.items.map((each) => ({
    ...each,
    slots,
  }));
}

/**
 * What the user has in a space on a day, from bookings that began up to a week before: {bookings, waiting}.
 */
export async function mine(spaceId, from, to) {
  const asked = new URLSearchParams({ space_id: spaceId, from, to, limit: "200", role: "owner" });
  const [bookings, lines] = await Promise.all([
    apiRequest("GET", `/api/v1/bookings?${asked}`),
    apiRequest("GET", "/api/v1/waitlist"),
  ]);
  return {
    bookings: bookings.body.items.filter(isLive),
    history: bookings.body.items.filter((each) => isLive(each) || each.status === "completed"),
    waiting: lines.body.items.filter((each) => each.space_id === spaceId && each.status !== "promoted"),
  };
}
