// What Book offers and says in a situation. These functions change nothing and need no DOM; state.js calls them.
//
// Every offer has a desk to book, or a mode that says why it has none. Nothing that is substituted flows back into the
// user's choice, and a note names each difference. bar_parts.js puts the notes into words.

import { dateOf, overlaps } from "../../lib/iso_dates.js";
import { bestDesk, hasFeaturesOf } from "./best_desk.js";

/**
 * @typedef {import("./day.js").Day} Day
 * @typedef {{ first: number, last: number }} Hours the indexes of the first and the last slot
 * @typedef {Hours & { row: number }} Cells
 * @typedef {ReturnType<Day["place"]>} Place a seat and time, as a request names them
 * @typedef {{ space_id: string, seat_id: string }} SeatRef
 * @typedef {SeatRef & import("../../lib/iso_dates.js").Span & Record<string, any>} Booking
 *
 * @typedef {object} Habits what a member usually books on a date
 * @property {string[]} [fixedSeatIds] the member's fixed desks, which are vacant on days that were given away
 * @property {SeatRef[]} [favourites]
 * @property {string} [usualSeatId]
 * @property {string} [weekSeatId] the desk that the member's week offers
 * @property {[string, string]} [times] the local start and end that the member's week offers
 *
 * @typedef {object} Situation
 * @property {Day} day
 * @property {Readonly<import("./choice.js").Choice>} choice
 * @property {Hours} hours the slots that stand for the user's choice on this day
 * @property {number[]} deskRows the desks that match the filters
 * @property {Booking[]} bookings the live bookings in all spaces of the user, or of the represented person
 * @property {Habits} habits
 * @property {string} offeredId the desk that was offered last, which stays on offer while it is free
 * @property {string} lostId the offered desk that another user has taken since the last tap, or ""
 * @property {number} now the cluster's time in epoch milliseconds
 * @property {number} seed the device's random number
 *
 * @typedef {Cells & { booking?: Booking }} OwnSeat a seat that the user holds; a fixed desk has no booking
 *
 * @typedef {{ kind: "day-over", date: string }
 *   | { kind: "other-hours" | "usual-hours" | "seated" | "one-desk" }
 *   | { kind: "other-desk", wantedId: string, isLost: boolean, offeredId?: string }
 *   | { kind: "refusal", refusal: object }
 *   | { kind: "elsewhere", booking: Booking }
 *   | { kind: "own-desk", own: OwnSeat, isSecond: boolean }} Note
 *
 * @typedef {{ booking: Booking, place: Place }} Move
 * @typedef {{ notes: Note[], isRefused: boolean, move?: Move }} Assessment
 * @typedef {Assessment & { mode: "choice", cells: Cells, place: Place }} DeskOffer
 * @typedef {Assessment & { mode: "full", hours: Hours, otherHours: Hours[], isFolded?: boolean, waits?: Booking[] }} FullOffer
 * @typedef {{ mode: "own", own: OwnSeat, notes: Note[], isOpened?: boolean }} OwnOffer
 */

/** @type {(day: Day, row: number) => boolean} */
export const isDesk = (day, row) => !day.rows[row].seat.capacity;

/** @type {(outer: Hours, inner: Hours) => boolean} */
const contains = (outer, inner) => outer.first <= inner.first && inner.last <= outer.last;

/**
 * Return whether the user's booking rules out another desk. The general refusal would advise cancelling it, which a deadline
 * may forbid, or giving away a fixed desk.
 * @type {(refusal: { code?: string } | null, ownDesks: OwnSeat[]) => boolean}
 */
const forbidsSecondDesk = (refusal, ownDesks) =>
  refusal?.code === "seated-elsewhere" && ownDesks.some(({ booking }) => booking);

/**
 * Return the user's own desk if it covers the chosen hours and no other is picked. Else return the picked desk if it
 * is free, or else the best other desk, or else that none is free.
 * @param {Situation} situation
 * @returns {DeskOffer | FullOffer | OwnOffer}
 */
export function offerFor(situation) {
  const { choice, day, deskRows, hours, offeredId } = situation;
  const pickedId = choice.seatIn(day.space);
  const pickedRow = deskRows.find((row) => day.rows[row].seat.id === pickedId);
  const ownDesks = ownDesksOf(situation);
  const covering = ownDesks.find((own) => contains(own, hours) && own.row === (pickedRow ?? own.row));
  if (covering) {
    const kind = forbidsSecondDesk(day.refusal(hours.first, hours.last), [covering]) ? "one-desk" : "seated";
    return { mode: "own", own: covering, notes: [...timeNotes(situation), { kind }] };
  }

  const keepsDesk = pickedRow !== undefined && day.isVacant(pickedRow, hours.first, hours.last);
  const row = keepsDesk ? pickedRow : bestRow(situation, [pickedId, offeredId]);
  const refusal = day.refusal(hours.first, hours.last, row);
  const notes = [...timeNotes(situation), ...deskNotes(situation, row), ...limitNotes(situation, refusal)];
  for (const own of ownDesks) notes.push({ kind: "own-desk", own, isSecond: row !== undefined && !refusal });
  const move = moveOf(situation, ownDesks, row, keepsDesk);
  const assessment = { notes, isRefused: Boolean(refusal), move };
  if (row === undefined) return { mode: "full", hours, otherHours: otherHours(situation), ...assessment };
  return {
    mode: "choice",
    cells: { row, ...hours },
    place: day.place(row, hours.first, hours.last),
    ...assessment,
  };
}

/**
 * Return the seats of this space that the user holds during any of these slots.
 * @type {(day: Day, bookings: Booking[], hours: Hours) => OwnSeat[]}
 */
export function ownSeats(day, bookings, { first, last }) {
  const time = day.place(0, first, last);
  const booked = bookings.flatMap((booking) => {
    const row = day.rowOf.get(booking.seat_id);
    const columns = booking.space_id === day.space.id && overlaps(booking, time) && day.columns(booking);
    return columns && row !== undefined ? [{ row, first: columns[0], last: columns[1], booking }] : [];
  });
  const fixed = day.rows.flatMap(({ fixed, states }, row) => {
    const isHers = fixed && day.has(row, first, last, "mine") && !booked.some((own) => own.row === row);
    return isHers ? [{ row, first: states.indexOf("mine"), last: states.lastIndexOf("mine") }] : [];
  });
  return [...booked, ...fixed];
}

/**
 * Return the desks at which the user sits during the chosen hours.
 * @param {Pick<Situation, "bookings" | "day" | "hours">} situation
 */
export function ownDesksOf({ bookings, day, hours }) {
  return ownSeats(day, bookings, hours).filter(({ row, booking }) => isDesk(day, row) && !booking?.guest);
}

/**
 * Return the row of the best desk that is free for these hours. The desks `wantedIds` come first, then the
 * member's fixed desk, the favourites, the usual desk, the recent desks, and the desk that the week offers.
 * @type {(situation: Situation, wantedIds: string[]) => number | undefined}
 */
export function bestRow({ bookings, day, deskRows, habits, hours, seed }, wantedIds) {
  const vacant = deskRows.filter((row) => day.isVacant(row, hours.first, hours.last));
  const allowed = vacant.filter((row) => !day.refusal(hours.first, hours.last, row));
  /** @param {SeatRef[]} places */
  const desksHere = (places) =>
    places
      .filter((place) => place.space_id === day.space.id && deskRows.includes(day.rowOf.get(place.seat_id)))
      .map((place) => place.seat_id);
  const { fixedSeatIds = [], favourites = [], usualSeatId, weekSeatId } = habits;
  const habitIds = [...desksHere(favourites), usualSeatId, ...desksHere(bookings), weekSeatId];
  const seats = (allowed.length ? allowed : vacant).map((row) => day.rows[row].seat);
  // In place of a wanted desk, a habitual one must not win over desks that have the wanted desk's features.
  const wanted = day.space.seats.find(({ id }) => id === wantedIds.find(Boolean));
  const similarIds = wanted ? seats.filter(hasFeaturesOf(wanted)).map(({ id }) => id) : [];
  const ids = [
    ...wantedIds,
    ...fixedSeatIds,
    ...habitIds.filter((id) => !similarIds.length || similarIds.includes(id)),
  ];
  return day.rowOf.get(bestDesk(day.space, seats, ids, { seed })?.id);
}

/**
 * Return the move that would give the user the chosen hours without a second desk. The booking keeps its desk, unless that
 * is taken or the user has picked the offered one.
 * @type {(situation: Situation, ownDesks: OwnSeat[], offeredRow: number | undefined, isPicked: boolean) => Move | undefined}
 */
function moveOf({ day, hours, now }, ownDesks, offeredRow, isPicked) {
  const { first, last } = hours;
  const own = ownDesks.find(({ booking }) => booking && Date.parse(booking.starts_at) > now);
  if (!own?.booking || first === day.running) return undefined;
  const hasRoom = day.isVacant(own.row, first, own.first - 1) && day.isVacant(own.row, own.last + 1, last);
  const row = hasRoom && !isPicked && !contains(own, hours) ? own.row : offeredRow;
  return row === undefined ? undefined : { booking: own.booking, place: day.place(row, first, last) };
}

/** @param {Situation} situation */
function timeNotes({ choice, day, habits, hours }) {
  /** @type {Note[]} */
  const notes = [];
  if (choice.date && choice.date < day.date) notes.push({ kind: "day-over", date: choice.date });
  if (!choice.isMetBy(day, hours)) notes.push({ kind: "other-hours" });
  if (!choice.start && habits.times) notes.push({ kind: "usual-hours" });
  return notes;
}

/** @type {(situation: Situation, offeredRow: number | undefined) => Note[]} */
function deskNotes(situation, offeredRow) {
  const { choice, day, lostId } = situation;
  const offeredId = day.rows[offeredRow ?? -1]?.seat.id;
  const wantedId = choice.seatIn(day.space) || lostId;
  const isHers = ownDesksOf(situation).some(({ row }) => row === day.rowOf.get(wantedId));
  if (!wantedId || wantedId === offeredId || isHers) return [];
  return [{ kind: "other-desk", wantedId, isLost: wantedId === lostId, offeredId }];
}

/**
 * Name the limit that forbids the booking, or else the user's booking in another space at that time.
 * @type {(situation: Situation, refusal: object | null) => Note[]}
 */
function limitNotes(situation, refusal) {
  const { bookings, day, hours } = situation;
  if (forbidsSecondDesk(refusal, ownDesksOf(situation))) return [{ kind: "one-desk" }];
  if (refusal) return [{ kind: "refusal", refusal }];
  const time = day.place(0, hours.first, hours.last);
  const booking = bookings.find((own) => own.space_id !== day.space.id && overlaps(own, time));
  return booking ? [{ kind: "elsewhere", booking }] : [];
}

/**
 * Return the nearest earlier and later hours of the same length at which a desk can be booked.
 * @param {Situation} situation
 */
function otherHours({ day, deskRows, hours: { first, last } }) {
  const shifted = [...day.slots.keys()]
    .filter((at) => at !== day.running && dateOf(day.slots[at].starts_at) === day.date)
    .map((at) => ({ first: at, last: at + last - first }));
  /** @param {Hours} hours */
  const isFree = (hours) => deskRows.some((row) => day.over(row, hours.first, hours.last) === "free");
  const earlier = shifted.findLast((hours) => hours.first < first && isFree(hours));
  const later = shifted.find((hours) => hours.first > first && isFree(hours));
  return [earlier, later].filter((hours) => hours !== undefined);
}

/**
 * Return the hours on which a day opens: the chosen ones, or those of the member's week if the member has or can get a desk
 * then, or else the first free hours. Return null if the day has no slot left.
 * @type {(day: Day, choice: Situation["choice"], habits: Habits) => Hours | null}
 */
export function openingHours(day, choice, { times }) {
  const desks = [...day.rows.keys()].filter((row) => isDesk(day, row));
  /** @type {(first: number, last: number, state?: string) => boolean} */
  const hasDesk = (first, last, state = "free") => desks.some((row) => day.over(row, first, last) === state);
  if (choice.start) return choice.hoursOn(day) ?? day.firstFreeHours(hasDesk, -1, choice.minutes);
  const usual = times && day.between(...times);
  if (usual) {
    const { first, last } = bookablePart(day, usual);
    if (hasDesk(first, last) || hasDesk(first, last, "mine")) return { first, last };
  }
  return day.firstFreeHours(hasDesk);
}

/**
 * Trim a range of slots to what one booking may cover, starting at the first slot that the user's limits allow.
 * @type {(day: Day, hours: Hours) => Hours}
 */
function bookablePart(day, { first, last }) {
  let from = first;
  while (from <= last && day.refusal(from, from)) from += 1;
  if (from > last) return { first, last: Math.min(last, first + day.longest() - 1) };
  let to = last;
  while (day.refusal(from, to)) to -= 1;
  return { first: from, last: to };
}
