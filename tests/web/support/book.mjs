// Builds Book's state on a small space with hourly slots. Times are whole local hours.

import { Choice } from "../../../api/web/screens/book/choice.js";
import { Day } from "../../../api/web/screens/book/day.js";
import { BookState } from "../../../api/web/screens/book/state.js";

export const SUNDAY = "2026-11-22";
export const MONDAY = "2026-11-23";
export const TUESDAY = "2026-11-24";
export const DESKS = ["A1", "A2", "A3"];

const OPENS = 8;
const CLOSES = 22;

/** @type {(date: string, hour: number) => string} */
const instant = (date, hour) => `${date}T${String(hour).padStart(2, "0")}:00:00+03:00`;

const NOW = instant(SUNDAY, 15); // The slot that begins now is in progress.

/** @type {(from: number, to: number) => { first: number, last: number }} */
export const hours = (from, to) => ({ first: from - OPENS, last: to - OPENS - 1 });

/** @type {(seatId: string, from: number, to: number, date?: string) => object} */
export const booking = (seatId, from, to, date = MONDAY) => ({
  id: `${seatId} ${date} ${from}`,
  space_id: "hq",
  seat_id: seatId,
  starts_at: instant(date, from),
  ends_at: instant(date, to),
});

/** @param {object[]} seats */
const spaceOf = (seats) => ({
  id: "hq",
  slot_minutes: 60,
  policy: {},
  zone_rules: [],
  seats: seats.map((seat) => ({ label: seat.id, attributes: [], outages: [], ...seat })),
});

/**
 * Hand the state its date as the API would report it.
 * @param {BookState} state
 * @param {{ own?: object[], taken?: object[], fixed?: string, closes?: number, limits?: object }} facts
 */
export function load(state, { own = [], taken = [], fixed = "", closes = CLOSES, limits = {} } = {}) {
  const { date, space } = state;
  const slots = Array.from({ length: closes - OPENS }, (_, at) => ({
    starts_at: instant(date, OPENS + at),
    ends_at: instant(date, OPENS + at + 1),
  }));
  const stateOf = (id, start) => {
    const holds = (held) =>
      held.space_id === space.id && held.seat_id === id && held.starts_at <= start && start < held.ends_at;
    if (id === fixed || own.some(holds)) return "mine";
    return taken.some(holds) ? "taken" : "free";
  };
  const seats = space.seats.map(({ id }) => ({
    id,
    fixed: id === fixed,
    slots: slots.map(({ starts_at: start }) => (start <= NOW ? "past" : stateOf(id, start))),
  }));
  const day = new Day(space, { date, slots, seats, ...limits });
  const running = slots.findIndex((slot) => slot.starts_at === NOW);
  const free = seats.map(({ id }) => id).filter((id) => stateOf(id, NOW) === "free");
  if (running >= 0) day.openRunningSlot({ slot: running, free }, own);
  state.setDay(day, own);
}

/**
 * Open Book at the parameters of an address. Other `options` than these go to `load`.
 * @param {{ date?: string, hours?: string, desk?: string }} address
 * @param {{ seats?: object[], habits?: object, seed?: number, whom?: string }} options
 */
export function open(
  address = {},
  { seats = DESKS.map((id) => ({ id })), habits = {}, seed = 0, whom, ...facts } = {},
) {
  const choice = new Choice(address);
  const state = new BookState(
    { space: spaceOf(seats), date: choice.date || MONDAY, choice, whom },
    { now: () => Date.parse(NOW), seed, habitsOn: () => habits },
  );
  load(state, facts);
  return state;
}

/** @type {(place: object) => string} */
export const nameOf = ({ seat_id: seatId, starts_at: from, ends_at: to }) =>
  `${seatId} ${from.slice(11, 13)}-${to.slice(11, 13)}`;

/**
 * Summarize the offer as its mode, its seat and hours, and the kinds of its notes: "choice A2 14-16 other-desk".
 * @param {BookState} state
 */
export function shown({ offer }) {
  const place = offer.place ?? offer.booking ?? offer.own?.booking;
  const kinds = offer.notes?.map(({ kind }) => kind) ?? [];
  return [offer.mode, offer.reason, place && nameOf(place), ...kinds].filter(Boolean).join(" ");
}

/**
 * Book the offer as the page does, and return the booking.
 * @param {BookState} state
 */
export function book(state) {
  const { place } = state.offer;
  const own = { ...place, id: `${place.seat_id} ${place.starts_at}` };
  state.confirm(place);
  state.setRequest({ mode: "pending", place });
  state.apply([{ ...own, state: "mine" }], { own });
  state.showResult({ mode: "done", booking: own });
  return own;
}
