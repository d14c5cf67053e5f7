// The booking screen's model of one space on one local day. It does not touch the DOM.
//
// The grid, the floor plan, the action bar and live events all share these cells. Methods that update cells return the
// changed ones, so that only those are redrawn. Instants are compared as milliseconds. Displayed times are taken from
// the response's timestamps, which are in the space's time zone.

import { REFUSALS_BY_TIME, REFUSALS_OF_ANY_SLOT } from "../../lib/facts.js";
import { clock, dateOf, daysAfter, offsetOf, overlaps, weekdayId } from "../../lib/iso_dates.js";
import { boothTest } from "../../lib/plan/geometry.js";

const WORST_FIRST = ["past", "mine", "closed", "taken", "reserved"];
export const USUAL_START = "09:00";
const USUAL_MINUTES = 60;
const TOO_SOON = "too-late-to-book";
// The notice period also binds the slots that a booking gains after its own.
const REFUSALS_OF_LATER_SLOTS = [...REFUSALS_OF_ANY_SLOT, TOO_SOON];

export class Day {
  /** The index of the slot in progress, which a user on site can still book, or -1 if there is none. */
  running = -1;
  /** The names of the colleagues who occupy cells and are visible to the user, keyed by "row.column". */
  people = new Map();
  /** The cells for which the user is on the waitlist, keyed by "row.column". */
  waiting = new Map();

  /** Build the model from the availability response `answer`, which reflects log index `index`. */
  constructor(space, answer, index = 0) {
    this.space = space;
    this.date = answer.date;
    this.index = index;
    this.refusals = answer.refusals ?? [];
    this.ofRooms = { refusals: answer.room_refusals ?? [], maxMinutes: answer.room_max_minutes ?? Infinity };
    this.noPass = new Set(answer.no_pass_seats); // Desks that require a pass which the user does not have.
    this.maxMinutes = answer.max_minutes ?? Infinity; // The maximum length of one booking under the user's limits.
    const times = answer.slots.map((slot) => slot.starts_at.slice(0, 16));
    const offsets = answer.slots.map((slot) => offsetOf(slot.starts_at));
    // Around a daylight saving change, slot names include the UTC offset: for a local time that occurs twice, and for
    // the slots on both sides of the change.
    const turns = (at) =>
      times.indexOf(times[at]) !== times.lastIndexOf(times[at]) ||
      [at - 1, at + 1].some((beside) => (offsets[beside] ?? offsets[at]) !== offsets[at]);
    this.slots = answer.slots.map((slot, at) => ({
      ...slot,
      from: Date.parse(slot.starts_at),
      to: Date.parse(slot.ends_at),
      isOnLaterDate: dateOf(slot.starts_at) !== this.date,
      needsOffset: turns(at),
    }));
    const known = new Map(space.seats.map((seat) => [seat.id, seat]));
    this.rows = answer.seats.map(({ id, label, slots, gaps, fixed }) => ({
      seat: known.get(id) || { id, label, zone: null, attributes: [], outages: [] },
      states: slots,
      gaps,
      fixed,
    }));
    // Booths come last, wherever their names sort in the reader's language.
    const isBooth = boothTest(space.seats);
    this.rows.sort((one, other) => Number(isBooth(one.seat)) - Number(isBooth(other.seat)));
    this.rowOf = new Map(this.rows.map(({ seat }, row) => [seat.id, row]));
  }

  /**
   * Fill in the real states of the slot in progress, which the availability response marks as past. `own` lists the
   * user's bookings.
   */
  openRunningSlot({ slot: column, free }, own) {
    const slot = this.slots[column];
    const isFree = new Set(free);
    const mine = own.filter((each) => overlaps(each, slot));
    for (const [row, { seat, states, fixed }] of this.rows.entries()) {
      if (isFree.has(seat.id)) states[column] = "free";
      else if (mine.some((each) => each.seat_id === seat.id)) states[column] = "mine";
      else if (this.isOut(row, slot)) states[column] = "closed";
      else if (fixed && states[column + 1] === "mine") states[column] = "mine";
      else states[column] = states[column + 1] === "reserved" ? "reserved" : "taken";
    }
    this.running = column;
  }

  /** Return a cell's state, which is `blocked` if the cell is free but the user's limits forbid booking it. */
  state(row, column) {
    return this.over(row, column, column);
  }

  /**
   * Return the limit that stops the user from booking these slots, in `row` or (by default) on any desk: {code, limit,
   * …} as in an API error, {maxMinutes}, or null if none does.
   */
  refusal(first, last, row = -1) {
    const { refusals, maxMinutes } = this.rows[row]?.seat.capacity ? this.ofRooms : this;
    const { contact } = this.space;
    for (let column = first; column <= last; column += 1) {
      const found = refusals[column];
      if (found && (column === first || REFUSALS_OF_LATER_SLOTS.includes(found.code)))
        return { ...found, contact };
    }
    if (this.noPass.has(this.rows[row]?.seat.id)) return { code: "no-pass", contact };
    const isTooLong = (last - first + 1) * this.space.slot_minutes > maxMinutes;
    return isTooLong ? { maxMinutes } : null;
  }

  /** Return the result of `refusal` if it forbids the time itself, whatever the user's passes and other bookings. */
  refusalOfTime(first, last, row = -1) {
    const refusal = this.refusal(first, last, row);
    return REFUSALS_BY_TIME.includes(refusal?.code) ? refusal : null;
  }

  /**
   * Return the slots between two local times that are not yet past, as {first, last}, or null. An end that is not after
   * the start lies on the next date.
   */
  between(starts, ends, earliest = this.ahead) {
    const { date } = this;
    const endDate = ends === "24:00" || ends <= starts ? daysAfter(date, 1) : date;
    const begin = `${date}T${starts}`;
    const end = `${endDate}T${ends.replace("24:", "00:")}`;
    const columns = this.slots.flatMap(({ starts_at: from, ends_at: to }, at) =>
      at >= earliest && from.slice(0, 16) >= begin && to.slice(0, 16) <= end ? [at] : [],
    );
    return columns.length ? { first: columns[0], last: columns.at(-1) } : null;
  }

  /**
   * Return the hours on which a screen opens: the first `minutes` for which `isFree(first, last)` holds, or null if the day
   * is over. The early morning comes last, and so does the slot in progress, because booking it checks the user in.
   * If no hour is free, as for a user without a pass, it is the first whose time is allowed in `row` or on any desk.
   */
  firstFreeHours(isFree, row = -1, minutes = USUAL_MINUTES) {
    const columns = [...this.slots.keys()]
      .slice(this.ahead)
      .filter((at) => dateOf(this.slots[at].starts_at) === this.date);
    const usual = columns.filter(
      (at) => at !== this.running && clock(this.slots[at].starts_at) >= USUAL_START,
    );
    const starts = [...usual, ...columns];
    const candidates = [Math.ceil(minutes / this.space.slot_minutes), 1]
      .flatMap((slots) => starts.map((first) => ({ first, last: first + slots - 1 })))
      .filter(({ last }) => last < this.slots.length);
    const free = candidates.find(({ first, last }) => isFree(first, last));
    const allowed = candidates.find(({ first, last }) => !this.refusalOfTime(first, last, row));
    return free ?? allowed ?? candidates[0] ?? null;
  }

  /** Return the slots from `first` that hold so many minutes, as far as the day reaches. */
  hoursFrom(first, minutes) {
    const end = first + Math.ceil(minutes / this.space.slot_minutes);
    return { first, last: Math.min(end, this.slots.length) - 1 };
  }

  /** Return the same times of day as `hours` of another Day, or null unless all of them can still be chosen on this day. */
  sameHours(other, { first, last }) {
    const time = clock(other.slots[first].starts_at);
    const sameInstant = this.slots.findIndex((slot) => slot.from === other.slots[first].from);
    const start =
      other.date === this.date ? sameInstant : this.slots.findIndex((slot) => clock(slot.starts_at) === time);
    const end = start + last - first;
    return start >= this.ahead && end < this.slots.length ? { first: start, last: end } : null;
  }

  /**
   * Return the most slots that the user's limits allow for one booking of this seat. If they allow none, every start is
   * refused with its reason, and the length has no limit of its own.
   */
  longest(row = -1) {
    const { maxMinutes } = this.rows[row]?.seat.capacity ? this.ofRooms : this;
    return Math.floor(maxMinutes / this.space.slot_minutes) || Infinity;
  }

  /** Return the first slot that is neither past nor inside the notice period. */
  earliest(row = -1) {
    let first = this.ahead;
    while (this.refusal(first, first, row)?.code === TOO_SOON) first += 1;
    return first;
  }

  /** Return the limits of the time control, for the seat in `row` or for any desk. A missing pass forbids no time. */
  limits(row = -1) {
    const isRefused = (first, last) => {
      const refusal = this.refusal(first, last, row);
      return Boolean(refusal) && refusal.code !== "no-pass";
    };
    return { earliest: this.earliest(row), longest: this.longest(row), isRefused };
  }

  /** Return the name of a visible colleague who has the seat during any of these slots, or "". */
  personAt(row, first, last) {
    for (let at = first; at <= last && this.people.size; at += 1)
      if (this.people.has(`${row}.${at}`)) return this.people.get(`${row}.${at}`);
    return "";
  }

  /** The index of the first slot that is not past, or the number of slots if all are past. */
  get ahead() {
    const states = this.rows[0]?.states || [];
    const at = states.findIndex((state) => state !== "past");
    return at < 0 ? states.length : at;
  }

  /** Return the columns that a time range overlaps, as [first, last], or null. */
  columns({ starts_at: from, ends_at: to }) {
    const begins = Date.parse(from);
    const ends = Date.parse(to);
    const first = this.slots.findIndex((slot) => slot.to > begins);
    if (first < 0 || this.slots[first].from >= ends) return null;
    return [first, this.slots.findLastIndex((slot) => slot.from < ends)];
  }

  /** Convert a row and a range of columns to the space, seat and time of a booking request. */
  place(row, first, last) {
    return {
      space_id: this.space.id,
      seat_id: this.rows[row].seat.id,
      starts_at: this.slots[first].starts_at,
      ends_at: this.slots[last].ends_at,
      slots: last - first + 1,
      here: first === this.running,
    };
  }

  slotsOf({ starts_at: from, ends_at: to }) {
    return Math.round((Date.parse(to) - Date.parse(from)) / 60_000 / this.space.slot_minutes);
  }

  /**
   * Convert a seat and time to cells {row, first, last}, or return null unless all of them lie in this day. `place` has
   * either `ends_at` or a number of `slots`.
   */
  cells(place) {
    const row = this.rowOf.get(place.seat_id);
    const first = this.slots.findIndex(({ from }) => from === Date.parse(place.starts_at));
    const last = first + (place.slots || this.slotsOf(place)) - 1;
    const isHere = row !== undefined && (!place.space_id || place.space_id === this.space.id);
    return isHere && first >= 0 && last < this.slots.length ? { row, first, last } : null;
  }

  /** Return whether somebody else has any part of a seat and time on this day. */
  isTaken(place) {
    const cells = this.cells(place);
    return cells !== null && this.has(cells.row, cells.first, cells.last, "taken");
  }

  /** Return a seat's combined state over a range of slots: the most restrictive state among its cells. */
  over(row, first, last) {
    if (this.isVacant(row, first, last)) return this.refusal(first, last, row) ? "blocked" : "free";
    return WORST_FIRST.find((state) => this.has(row, first, last, state)) ?? "closed";
  }

  /** Return whether any of a seat's cells in this range has the given state. */
  has(row, first, last, state) {
    const at = this.rows[row].states.indexOf(state, first);
    return at >= 0 && at <= last;
  }

  /** Return whether all of a seat's cells in this range are free, ignoring the user's booking limits. */
  isVacant(row, first, last) {
    const { states } = this.rows[row];
    for (let column = first; column <= last; column += 1) if (states[column] !== "free") return false;
    return true;
  }

  /** Return the longest run of slots within the range for which the user can book the seat, as {first, last}, or null. */
  longestGap(row, first, last) {
    /** @type {{first: number, last: number} | null} */
    let best = null;
    for (let [from, at] = [first, first]; at <= last; at += 1) {
      if (this.state(row, at) !== "free") from = at + 1;
      else if ((!best || at - from > best.last - best.first) && !this.refusal(from, at, row))
        best = { first: from, last: at };
    }
    return best;
  }

  /**
   * Set the cells of a seat and time to `taken`, `mine` or `free`, and return the changed cells.
   *
   * Return null if the day must be refetched, because the result cannot be computed locally:
   * - A slot is only partly freed (after the slot length changed), so another booking may hold the rest.
   * - The freed seat has a fixed assignment or lies in a group's zone, so it may become reserved.
   * - The seat is a room with a gap between bookings, which affects neighbouring slots.
   */
  put(place, state) {
    const row = this.rowOf.get(place.seat_id);
    if (this.space.room_gap_minutes && this.rows[row]?.seat.capacity) return null;
    if (state === "free" && this.rows[row]?.fixed) return null;
    const columns = row === undefined ? null : this.columns(place);
    if (!columns) return [];
    const begins = Date.parse(place.starts_at);
    const ends = Date.parse(place.ends_at);
    const changed = [];
    for (let column = columns[0]; column <= columns[1]; column += 1) {
      const slot = this.slots[column];
      if (state === "free" && (slot.from < begins || slot.to > ends || this.whose(row))) return null;
      const before = this.state(row, column);
      const now = state === "free" && this.isOut(row, slot) ? "closed" : state;
      if (before === "past" || before === now) continue;
      this.rows[row].states[column] = now;
      changed.push([row, column]);
    }
    return changed;
  }

  /**
   * Copy the states and limits from a newer Day. Return the changed cells, or null if the seats, the slots or the
   * current slot differ.
   */
  merge(other) {
    const same =
      this.ahead === other.ahead &&
      this.running === other.running &&
      this.rows.length === other.rows.length &&
      this.slots.length === other.slots.length &&
      this.rows.every(
        ({ seat }, row) => seat.id === other.rows[row].seat.id && seat.label === other.rows[row].seat.label,
      ) &&
      this.slots.every((slot, at) => slot.starts_at === other.slots[at].starts_at);
    if (!same) return null;
    this.index = other.index;
    const limited = this.slots.map(
      (_, at) =>
        this.refusals[at]?.code !== other.refusals[at]?.code ||
        this.ofRooms.refusals[at]?.code !== other.ofRooms.refusals[at]?.code ||
        this.noPass.size !== other.noPass.size ||
        (at === this.ahead && this.maxMinutes !== other.maxMinutes),
    );
    this.refusals = other.refusals;
    this.ofRooms = other.ofRooms;
    this.noPass = other.noPass;
    this.maxMinutes = other.maxMinutes;
    const changed = [];
    for (const [row, mine] of this.rows.entries()) {
      mine.gaps = other.rows[row].gaps;
      mine.fixed = other.rows[row].fixed;
      for (const [column, state] of mine.states.entries()) {
        const now = other.rows[row].states[column];
        if (state === now && !limited[column]) continue;
        mine.states[column] = now;
        changed.push([row, column]);
      }
    }
    return changed;
  }

  /** Return the access rules of the seat's zone, or undefined if the zone has none. */
  whose(row) {
    return this.space.zone_rules.find(({ zone }) => zone === this.rows[row].seat.zone);
  }

  isOut(row, slot) {
    return this.rows[row].seat.outages.some((out) => overlaps(out, slot));
  }
}

/** Return whether a space stays open through midnight at the end of this date. */
export const opensThrough = (space, date) =>
  hoursOn(space, date)?.closes === "24:00" && hoursOn(space, daysAfter(date, 1))?.opens === "00:00";

/** Return the number of slots in {first, last}. */
export const lengthOf = ({ first, last }) => last - first + 1;

/** Return whether a selection includes the given cell. */
export const covers = ({ row, first, last }, atRow, column) =>
  row === atRow && first <= column && column <= last;

/**
 * Return the seat state changes in an event, as [{seat_id, starts_at, ends_at, state}]. Administrators and a booking's
 * owner receive booking events; other users receive only seat state events.
 */
export function placesOf({ type, data }, userId) {
  const now = { ...data, state: data.user_id === userId ? "mine" : "taken" };
  switch (type) {
    case "deskraft.seat.state":
      return data.places;
    case "deskraft.booking.confirmed":
    case "deskraft.booking.requested":
      return [now];
    case "deskraft.booking.moved":
      return [{ ...data.before, state: "free" }, ...(data.earlier ? [{ ...now, ...data.earlier }] : []), now];
    case "deskraft.booking.cancelled":
    case "deskraft.booking.released":
    case "deskraft.booking.declined":
      return [{ ...data, state: "free" }];
    default:
      return [];
  }
}

/** Return a space's opening hours on a local date, as {opens, closes}, or null if the space is closed. */
export function hoursOn(space, date) {
  const special = specialDay(space, date);
  if (special) return special.opens ? special : null;
  return space.hours[weekdayId(date)] || null;
}

/** Return the holiday or the special opening hours that apply on a local date, or undefined. */
export const specialDay = (space, date) =>
  space.special_days.find(({ first, last }) => first <= date && date <= last);

/**
 * Rebuild a day's cell map `name` ("people" or "waiting") with `describe(place)` for every cell that one of `places`
 * covers. Return the changed cells.
 */
export function annotate(day, name, places, describe) {
  const before = day[name];
  const now = new Map();
  for (const place of places) {
    const row = day.rowOf.get(place.seat_id);
    const columns = day.columns(place);
    if (row === undefined || !columns) continue;
    for (let at = columns[0]; at <= columns[1]; at += 1) now.set(`${row}.${at}`, describe(place));
  }
  day[name] = now;
  return [...new Set([...before.keys(), ...now.keys()])]
    .filter((key) => before.get(key) !== now.get(key))
    .map((key) => key.split(".").map(Number));
}
