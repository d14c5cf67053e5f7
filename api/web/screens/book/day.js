// One space on one local day, as the booking screen knows it: a plain model without a document.
//
// Why: the grid, the plan, the bar and the live events all speak of the same cells. They are kept here once;
// whoever changes one is told which cells changed, so that only those are drawn. Instants are compared as
// milliseconds; what is shown comes from the text of the answer, which is written by the clocks of the space.

import { clock, dateOf, daysAfter, offsetOf } from "../../lib/time.js";

// Limits that concern every slot of a booking; the others are decided by its first slot.
const PER_SLOT = ["seated-elsewhere", "seated-in-another-space", "too-close", "barred"];
/** Limits that do not depend on the user's other bookings, and so hold for the slots that a move gains too. */
export const TIME_LIMITS = ["too-late-to-book", "beyond-horizon", "barred"];
const WORST_FIRST = ["past", "mine", "closed", "taken", "reserved"];
const NIGHT_ENDS = "08:00"; // how much of the next morning is shown where the night is open

export class Day {
  /** The slot that is running and can still be taken by sitting down; -1 if there is none. */
  running = -1;
  /** @type {any} The booking that is being moved; `refusals` are about new ones. */
  moving = null;
  /** Who has a cell, as far as they let the user see it; by "row.column". */
  people = new Map();
  /** The cells that the user is on the waitlist for. */
  waiting = new Map();

  /**
   * `answer` is that of `availability`, `index` the log index that it reflects, `nightName` how a date after
   * this one is called.
   */
  constructor(space, answer, index, nightName = (date) => date) {
    this.space = space;
    this.date = answer.date;
    this.index = index;
    this.refusals = answer.refusals ?? [];
    this.ofRooms = { refusals: answer.room_refusals ?? [], maxMinutes: answer.room_max_minutes ?? Infinity };
    this.noPass = new Set(answer.no_pass_seats); // desks that the reader cannot pay for
    this.maxMinutes = answer.max_minutes ?? Infinity; // of one booking, by the reader's limits
    const times = answer.slots.map((slot) => slot.starts_at.slice(0, 16));
    const offsets = answer.slots.map((slot) => offsetOf(slot.starts_at));
    // Where the clocks change, an hour may stand twice: there the offset tells which is meant, as it does on
    // both sides of a jump.
    const turns = (at) =>
      times.indexOf(times[at]) !== times.lastIndexOf(times[at]) ||
      [at - 1, at + 1].some((beside) => (offsets[beside] ?? offsets[at]) !== offsets[at]);
    this.slots = answer.slots.map((slot, at) => ({
      ...slot,
      from: Date.parse(slot.starts_at),
      to: Date.parse(slot.ends_at),
      name:
        (slot.starts_at.startsWith(this.date) ? "" : `${nightName(dateOf(slot.starts_at))} `) +
        clock(slot.starts_at) +
        (turns(at) ? ` ${offsets[at]}` : ""),
    }));
    const known = new Map(space.seats.map((seat) => [seat.id, seat]));
    this.rows = answer.seats.map(({ id, label, slots, gaps, fixed }) => ({
      seat: known.get(id) || { id, label, zone: null, attributes: [], outages: [] },
      states: slots,
      gaps,
      fixed,
    }));
    this.rowOf = new Map(this.rows.map(({ seat }, row) => [seat.id, row]));
  }

  /** The answer calls the running slot past. Give it its real states; `own` are the user's bookings. */
  openRunningSlot({ slot: column, free }, own) {
    const [slot, isFree] = [this.slots[column], new Set(free)];
    const mine = own.filter(
      (each) => Date.parse(each.starts_at) < slot.to && Date.parse(each.ends_at) > slot.from,
    );
    for (const [row, { seat, states }] of this.rows.entries()) {
      if (isFree.has(seat.id)) states[column] = "free";
      else if (mine.some((each) => each.seat_id === seat.id)) states[column] = "mine";
      else if (this.isOut(row, slot)) states[column] = "closed";
      else states[column] = states[column + 1] === "reserved" ? "reserved" : "taken";
    }
    this.running = column;
  }

  /** The state of a cell; `blocked` if it is free, but the user's limits forbid it. */
  state(row, column) {
    return this.over(row, column, column);
  }

  /** Why the user may not book these slots on any desk, or in `row`: {code, limit, …} as in a problem, {maxMinutes}, or null. */
  refusal(first, last, row = -1) {
    const { refusals, maxMinutes } = this.rows[row]?.seat.capacity ? this.ofRooms : this;
    if (this.moving) {
      const [from, to] = this.columns(this.moving) ?? [0, -1];
      const gains = (at) => at >= first && at <= last && (at < from || at > to);
      return refusals.find((each, at) => gains(at) && TIME_LIMITS.includes(each?.code)) ?? null;
    }
    for (let column = first; column <= last; column += 1) {
      const found = refusals[column];
      if (found && (column === first || PER_SLOT.includes(found.code))) return found;
    }
    if (this.noPass.has(this.rows[row]?.seat.id)) return { code: "no-pass" };
    const isTooLong = (last - first + 1) * this.space.slot_minutes > maxMinutes;
    return isTooLong ? { maxMinutes } : null;
  }

  /** The slots that are left between two wall clocks of this date: {first, last}, or null. */
  between(starts, ends) {
    const { ahead, date } = this;
    const columns = this.slots.flatMap(({ starts_at: from, ends_at: to }, at) => {
      const end = dateOf(to) === date ? clock(to) : "24:00";
      return at >= ahead && dateOf(from) === date && clock(from) >= starts && end <= ends ? [at] : [];
    });
    return columns.length ? { first: columns[0], last: columns.at(-1) } : null;
  }

  /** Replace `people` or `waiting` by a value for each cell of these places. Returns the cells that changed. */
  annotate(name, places, describe) {
    const [before, now] = [this[name], new Map()];
    for (const place of places) {
      const [row, columns] = [this.rowOf.get(place.seat_id), this.columns(place)];
      if (row === undefined || !columns) continue;
      for (let at = columns[0]; at <= columns[1]; at += 1) now.set(`${row}.${at}`, describe(place));
    }
    this[name] = now;
    return [...new Set([...before.keys(), ...now.keys()])]
      .filter((key) => before.get(key) !== now.get(key))
      .map((key) => key.split(".").map(Number));
  }

  /** The first slot that is not past, or the number of slots. */
  get ahead() {
    const states = this.rows[0]?.states || [];
    const at = states.findIndex((state) => state !== "past");
    return at < 0 ? states.length : at;
  }

  /** The columns that a place touches: [first, last], or null. */
  columns({ starts_at: from, ends_at: to }) {
    const [begins, ends] = [Date.parse(from), Date.parse(to)];
    const first = this.slots.findIndex((slot) => slot.to > begins);
    if (first < 0 || this.slots[first].from >= ends) return null;
    let last = first;
    while (last + 1 < this.slots.length && this.slots[last + 1].from < ends) last += 1;
    return [first, last];
  }

  /** The place of some slots of a seat. */
  place(row, first, last) {
    const [from, to] = [this.slots[first], this.slots[last]];
    return {
      space_id: this.space.id,
      seat_id: this.rows[row].seat.id,
      starts_at: from.starts_at,
      ends_at: to.ends_at,
      slots: last - first + 1,
      here: first === this.running,
    };
  }

  slotsOf({ starts_at: from, ends_at: to }) {
    return Math.round((Date.parse(to) - Date.parse(from)) / 60_000 / this.space.slot_minutes);
  }

  /**
   * The cells of a place when all of it is shown: {row, first, last}, or null. It has an end or a number of
   * slots.
   */
  cells(place) {
    const row = this.rowOf.get(place.seat_id);
    const first = this.slots.findIndex(({ from }) => from === Date.parse(place.starts_at));
    const last = first + (place.slots || this.slotsOf(place)) - 1;
    return row === undefined ||
      first < 0 ||
      last >= this.slots.length ||
      (place.space_id && place.space_id !== this.space.id)
      ? null
      : { row, first, last };
  }

  /** How a seat is at some hours as a whole: the worst of its cells. */
  over(row, first, last) {
    if (this.isVacant(row, first, last)) return this.refusal(first, last, row) ? "blocked" : "free";
    return WORST_FIRST.find((state) => this.has(row, first, last, state)) ?? "closed";
  }

  /** Whether a seat is in a state at any of these hours. */
  has(row, first, last, state) {
    const at = this.rows[row].states.indexOf(state, first);
    return at >= 0 && at <= last;
  }

  /** Whether nobody has a seat at some hours and it is open to the user, whatever their limits say. */
  isVacant(row, first, last) {
    const { states } = this.rows[row];
    for (let column = first; column <= last; column += 1) if (states[column] !== "free") return false;
    return true;
  }

  /** The longest part of some hours for which a seat can be booked: {first, last}, or null. */
  longestGap(row, first, last) {
    let best = null;
    for (let [from, at] = [first, first]; at <= last; at += 1) {
      if (this.state(row, at) !== "free") from = at + 1;
      else if ((!best || at - from > best.last - best.first) && !this.refusal(from, at, row))
        best = { first: from, last: at };
    }
    return best;
  }

  /**
   * A place has become `taken`, `mine` or `free`. Answers the cells that changed, or null when this cannot be
   * told without asking: a slot that is freed in part may be taken by somebody else in its other part (after
   * the slots of the space got another length), and a seat of a zone for groups may be kept for them. A room's
   * gap reaches other slots.
   */
  put(place, state) {
    const row = this.rowOf.get(place.seat_id);
    if (this.space.room_gap_minutes && this.rows[row]?.seat.capacity) return null;
    if (state === "free" && this.rows[row]?.fixed) return null;
    const columns = row === undefined ? null : this.columns(place);
    if (!columns) return [];
    const [begins, ends] = [Date.parse(place.starts_at), Date.parse(place.ends_at)];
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

  /** Take over what a later answer says; the cells that differ, or null when it is not the same table. */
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

  /** The rules of the seat's zone when it is for groups. */
  whose(row) {
    return this.space.zone_rules.find(({ zone }) => zone === this.rows[row].seat.zone);
  }

  isOut(row, slot) {
    return this.rows[row].seat.outages.some(
      (out) => Date.parse(out.starts_at) < slot.to && Date.parse(out.ends_at) > slot.from,
    );
  }
}

/** Whether a space stays open over the midnight after a date. */
export const opensThrough = (space, date) =>
  hoursOn(space, date)?.closes === "24:00" && hoursOn(space, daysAfter(date, 1))?.opens === "00:00";

/**
 * The answers of two days as one, for a night that is one booking: the first day, and the early hours of the
 * next.
 */
export function withNight(day, next) {
  if (
    day.slots.at(-1)?.ends_at !== next.slots[0]?.starts_at ||
    day.seats.some(({ id }, row) => next.seats[row]?.id !== id)
  )
    return day;
  const early = next.slots.findIndex(({ starts_at: from }) => clock(from) >= NIGHT_ENDS);
  return {
    ...day,
    refusals: day.refusals && [...day.refusals, ...(next.refusals ?? []).slice(0, early)],
    slots: [...day.slots, ...next.slots.slice(0, early)],
    seats: day.seats.map((seat, row) => ({
      ...seat,
      slots: [...seat.slots, ...next.seats[row].slots.slice(0, early)],
      fixed: seat.fixed || next.seats[row].fixed,
      gaps: [...(seat.gaps ?? []), ...(next.seats[row].gaps ?? []).map((at) => at + day.slots.length)],
    })),
  };
}

/** Whether a choice has this cell. */
export const covers = ({ row, first, last }, atRow, column) =>
  row === atRow && first <= column && column <= last;

/**
 * What an event says of seats: [{seat_id, starts_at, ends_at, state}]. Administrators and owners are told of
 * bookings, everybody else of seats.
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
      return [{ ...data.before, state: "free" }, now];
    case "deskraft.booking.cancelled":
    case "deskraft.booking.released":
    case "deskraft.booking.declined":
      return [{ ...data, state: "free" }];
    default:
      return [];
  }
}

const WEEK = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];

/** The hours of a space on a local date: {opens, closes}, or null when it is closed. */
export function hoursOn(space, date) {
  const special = space.special_days.find(({ first, last }) => first <= date && date <= last);
  if (special) return special.opens ? special : null;
  return space.hours[WEEK[new Date(`${date}T00:00Z`).getUTCDay()]] || null;
}
