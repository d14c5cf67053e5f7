// What the user has chosen: a date, a start, a length and perhaps a desk. Only the user's taps change it.
//
// A space or a day may not have these hours or this desk. A screen then shows the nearest that it has, and says so, but
// the choice stays as it is. The address holds the choice beside the space, so it survives a reload and a log-in.

import { clock, dateOf, isDate } from "../../lib/iso_dates.js";
import { lengthOf } from "./day.js";

const DAY_MINUTES = 24 * 60;
const TIME = /^(([01]\d|2[0-3]):[0-5]\d|24:00)$/;

const minuteOf = (time) => Number(time.slice(0, 2)) * 60 + Number(time.slice(3));

export class Choice {
  /** The local date, or "" if the user has chosen none. */
  date = "";
  /** The local time, such as "14:00", or "" if the user has chosen no hours. */
  start = "";
  minutes = 0;
  /** Whether the user chose a named part of the day, which means as much of it as is left. */
  isPart = false;
  /** The chosen desk as "space/seat", or "". Two spaces may use the same seat ID. */
  desk = "";

  /** Read the parameters of an address. `hours` is like "14:00-16:00". Invalid values count as not chosen. */
  constructor({ date = "", hours = "", minutes = "", desk = "" } = {}) {
    this.desk = desk;
    if (isDate(date)) this.date = date;
    const [starts, ends = ""] = hours.split("-");
    if (!TIME.test(starts) || !TIME.test(ends)) return;
    this.setTimes(starts, ends);
    if (/^[1-9]\d{3}$/.test(minutes)) this.minutes = Number(minutes);
    this.isPart = this.start === "00:00" && this.minutes === DAY_MINUTES;
  }

  /** @returns {Choice} */
  copy() {
    return Object.assign(new Choice(), this);
  }

  /** The parameters for the address. Two times of day cannot tell a length above one day. */
  get parameters() {
    return {
      date: this.date || null,
      hours: this.start ? `${this.start}-${this.end}` : null,
      minutes: this.minutes > DAY_MINUTES ? this.minutes : null,
      desk: this.desk || null,
    };
  }

  get end() {
    const time = clock(new Date((minuteOf(this.start) + this.minutes) * 60_000).toISOString());
    return time === "00:00" ? "24:00" : time;
  }

  /** Return the ID of the chosen desk if it is in this space, or "". */
  seatIn({ id }) {
    return this.desk.startsWith(`${id}/`) ? this.desk.slice(id.length + 1) : "";
  }

  setSeat(spaceId, seatId) {
    this.desk = `${spaceId}/${seatId}`;
  }

  setTimes(starts, ends) {
    this.start = starts;
    this.minutes = (minuteOf(ends) - minuteOf(starts) + DAY_MINUTES) % DAY_MINUTES || DAY_MINUTES;
  }

  /** Choose the date, the hours and, if it has one, the seat of a booking or an offer. */
  setPlace({ space_id: spaceId, seat_id: seatId, starts_at: from, ends_at: to }) {
    this.date = dateOf(from);
    this.start = clock(from);
    this.minutes = (Date.parse(to) - Date.parse(from)) / 60_000;
    this.isPart = false;
    if (seatId) this.setSeat(spaceId, seatId);
  }

  /**
   * Record a tap on the time control, and return the hours to show. `hours` and `tapped` are the control's report. A tap
   * on a start leaves the length as it is, and a tap on a length leaves the start.
   */
  tap(day, hours, tapped) {
    const isFresh = !this.start || this.isPart;
    const { starts_at: from } = day.slots[hours.first];
    this.date = dateOf(from);
    this.isPart = Boolean(tapped.starts);
    if (this.isPart) {
      this.setTimes(tapped.starts, tapped.ends);
      return hours;
    }
    if (isFresh || tapped === "start") this.start = clock(from);
    if (isFresh || tapped === "length") this.minutes = lengthOf(hours) * day.space.slot_minutes;
    if (tapped === "start") return day.hoursFrom(hours.first, this.minutes);
    if (this.start === clock(from)) return hours;
    const own = this.hoursOn(day);
    return own && lengthOf(own) === lengthOf(hours) ? own : hours;
  }

  /**
   * Return the slots of a day that hold what is left of the chosen hours, as {first, last}, or null if none is. The
   * notice period is that of the seat in `row`, or of any desk.
   */
  hoursOn(day, row = -1) {
    if (!this.start) return null;
    if (this.isPart) return day.between(this.start, this.end, day.earliest(row));
    const { ahead, date, slots, space } = day;
    const minutesLate = (slot) => minuteOf(clock(slot.starts_at)) - minuteOf(this.start);
    const nearest = slots.findIndex(
      (slot, at) => at >= ahead && dateOf(slot.starts_at) === date && minutesLate(slot) > -space.slot_minutes,
    );
    if (nearest < 0) return null;
    // A chosen start stays, so the user reads why it is refused. A substitute must lie after the notice period.
    const first = minutesLate(slots[nearest]) > 0 ? Math.max(nearest, day.earliest(row)) : nearest;
    if (first === slots.length || slots[first].isOnLaterDate) return null;
    // Time that has passed is lost, but a space that opens later keeps the chosen length.
    const minutesLeft = this.minutes - (first > 0 ? Math.max(0, minutesLate(slots[first])) : 0);
    return minutesLeft > 0 ? day.hoursFrom(first, minutesLeft) : null;
  }

  /** Return whether these slots are the chosen hours. Any slots are, if the user has chosen none. */
  isMetBy(day, hours) {
    const isSameStart = clock(day.slots[hours.first].starts_at) === this.start;
    const isSameLength = lengthOf(hours) * day.space.slot_minutes === this.minutes;
    const isMet = this.isPart ? this.hoursOn(day) : isSameStart && isSameLength;
    return !this.start || Boolean(isMet);
  }
}
