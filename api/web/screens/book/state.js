// The one owner of what Book has chosen, offers and says. It needs no DOM, so tests/web runs it under Node.
//
// The screen's parts read its getters and call its methods. A method records a tap, a response or an event, derives the
// offer again (offer.js), and notifies the listeners, which draw.

import { dateOf, overlaps } from "../../lib/iso_dates.js";
import { Listeners } from "../../lib/listeners.js";
import { annotate, lengthOf } from "./day.js";
import { bestRow, isDesk, offerFor, openingHours, ownSeats } from "./offer.js";

/**
 * @import { Choice } from "./choice.js"
 * @import { Booking, Day, DeskOffer, FullOffer, Habits, Hours, OwnOffer, Place, Situation } from "./offer.js"
 */

/**
 * @typedef {{ mode: "none", reason: "loading" | "no-desks" | "no-match" | "day-over" | "closed" }} NoOffer
 * @typedef {{ mode: "pending", place: Place, moving?: Booking, text: string }} OpenRequest
 * @typedef {{ mode: "done", booking: Booking, moved?: Booking, isWaitKept?: boolean, isHere?: boolean }} Ticket
 * @typedef {{ mode: "series", items: Record<string, any>[], id?: string }} SeriesResult a refused series has no ID
 * @typedef {NoOffer | DeskOffer | FullOffer | OwnOffer | OpenRequest | Ticket | SeriesResult} Offer
 *
 * @typedef {object} Change
 * @property {"date" | "person" | "hours" | "filter" | "tap" | "dismissal" | "own" | "request" | "day" | "read" | "event"} cause
 *   "own" is a tap on the user's seat, "day" a day that replaces the displayed one, and "read" the same day read again
 * @property {number[][]} cells the changed cells, as [row, column]
 * @property {boolean} isSurprise whether the offer has been replaced without a tap
 */

const NEWS = ["day", "read", "event"];

/**
 * Return whether a change comes from the user, and so may have changed the choice.
 * @param {Change} change
 */
export const isTap = ({ cause }) => cause !== "request" && !NEWS.includes(cause);

/** @param {Offer} offer */
const gistOf = (offer) => JSON.stringify(offer.mode === "choice" ? offer.place : offer.mode);

export class BookState {
  #listeners = new Listeners();
  #sources;
  #space;
  #date;
  #choice;
  #whom;
  #dayWhom; // The person for whom the day was read.
  #repeat = "";
  #pickedSlots = 1;
  #tapCount = 0;
  /** @type {Booking[]} The entries that wait in this space. */
  waitlistEntries = [];
  #offeredId = "";
  #lostId = "";
  #isFolded = false;
  #isBooked = false;
  #isClosed = false;
  /** @type {(seat: any) => boolean} */
  #wants = () => true;
  /** @type {Day | null} */
  #day = null;
  /** @type {Hours | null} */
  #hours = null;
  /** @type {Map<string, Booking>} */
  #bookings = new Map();
  /** @type {number[]} */
  #matchingRows = [];
  /** @type {Place | null} The tapped slot of the user's own seat. */
  #opened = null;
  /** @type {OpenRequest | null} */
  #request = null;
  /** @type {Ticket | SeriesResult | null} */
  #result = null;
  /** @type {Offer} */
  #offer = { mode: "none", reason: "loading" };

  /**
   * @param {{ space: any, date: string, choice: Choice, whom?: string }} start
   * @param {{ now: () => number, seed: number, habitsOn: (date: string) => Habits }} sources
   */
  constructor({ space, date, choice, whom = "" }, sources) {
    this.#space = space;
    this.#date = date;
    this.#choice = choice.copy();
    this.#whom = whom;
    this.#dayWhom = whom;
    this.#sources = sources;
  }

  /** @param {(change: Change) => unknown} listener */
  onChange(listener) {
    this.#listeners.add(listener);
  }

  /** Notify no listener from now on, because the screen has closed. */
  close() {
    this.#isClosed = true;
  }

  // What the parts read.

  get isClosed() {
    return this.#isClosed;
  }

  get space() {
    return this.#space;
  }

  get date() {
    return this.#date;
  }

  /** The day that was read last. It is null at first, and has another date while `date` is loading. */
  get day() {
    return /** @type {Day} */ (this.#day);
  }

  /** The selected slots. They are null only while the day has none to offer. */
  get hours() {
    return /** @type {Hours} */ (this.#hours);
  }

  /** A copy of the user's choice. */
  get choice() {
    return this.#choice.copy();
  }

  get offer() {
    return this.#offer;
  }

  /** The ID of the represented person, or "" for none. The day's limits and the bookings are that person's. */
  get whom() {
    return this.#whom;
  }

  /** The recurrence rule, or "" for a single booking. */
  get repeat() {
    const startsNow = this.#hours !== null && this.#hours.first === this.day.running;
    return startsNow ? "" : this.#repeat;
  }

  /** The duration that the user set in the time control, in slots. A click on the timeline selects as many. */
  get pickedSlots() {
    return this.#pickedSlots;
  }

  /** Whether the choice has been booked, so that the next visit to the screen starts afresh. */
  get isBooked() {
    return this.#isBooked;
  }

  get habits() {
    return this.#sources.habitsOn(this.#date);
  }

  /** The user's live bookings in all spaces around the day. */
  get bookings() {
    return [...this.#bookings.values()];
  }

  /** The rows of the desks and rooms that match the filters. */
  get matchingRows() {
    return [...this.#matchingRows];
  }

  get deskRows() {
    return this.#matchingRows.filter((row) => isDesk(this.day, row));
  }

  /** The cells that are on offer or being booked, or null. */
  get cells() {
    if (this.#request) return this.day.cells(this.#request.place);
    return this.#offer.mode === "choice" ? this.#offer.cells : null;
  }

  /** The row of the desk that the user has picked, or undefined. */
  get pickedRow() {
    return this.day.rowOf.get(this.#choice.seatIn(this.#space));
  }

  /** Whether the page chose the offered desk. */
  get isSuggested() {
    return this.cells !== null && this.cells.row !== this.pickedRow;
  }

  /** The selected hours as a request for any desk. */
  get time() {
    return { ...this.day.place(0, this.hours.first, this.hours.last), seat_id: null };
  }

  /** Whether taps are ignored, because a request has no answer yet or the day is loading for another date or person. */
  get isFrozen() {
    return this.#request !== null || this.#day?.date !== this.#date || this.#dayWhom !== this.#whom;
  }

  /**
   * Return whether a seat and time is still on offer. It may be taken while a question is open.
   * @param {Place} place
   */
  offers(place) {
    const offer = this.#offer;
    const places = [offer.mode === "choice" && offer.place, "move" in offer && offer.move?.place];
    const isSame = (other) =>
      ["space_id", "seat_id", "starts_at", "ends_at"].every((key) => other[key] === place[key]);
    return !this.#isClosed && places.filter(Boolean).some(isSame);
  }

  /**
   * Return whether a cell can be selected. If the user's limits forbid it, the offer then has the reason.
   * @type {(row: number, column: number) => boolean}
   */
  can(row, column) {
    return !this.isFrozen && this.day.isVacant(row, column, column);
  }

  /** Return a function that says whether the user has chosen nothing else from now on. */
  noTapSince() {
    const count = this.#tapCount;
    return () => count === this.#tapCount && !this.#isClosed;
  }

  /**
   * Wrap the reaction to an answer, so that it does nothing if the user has chosen something else by then.
   * @param {(...values: any[]) => unknown} react
   */
  untilNextTap(react) {
    const isChosen = this.noTapSince();
    return (...values) => isChosen() && react(...values);
  }

  // The user's taps.

  /** @param {string} date */
  visit(date) {
    this.#date = date;
    this.#choice.date = date;
    this.#offeredId = "";
    this.#repeat = "";
    this.#tapped("date");
  }

  /**
   * Record a tap on the time control. An ignored tap is reported too, so that the control is drawn as it was.
   * @param {Hours} hours
   * @param {"start" | "length" | { starts: string, ends: string }} tapped
   */
  setHours(hours, tapped) {
    if (!this.isFrozen) {
      this.#hours = this.#choice.tap(this.day, hours, tapped);
      this.#pickedSlots = lengthOf(this.hours);
      this.#offeredId = "";
    }
    this.#tapped("hours");
  }

  /**
   * Choose these slots, and the desk in `row` if there is one.
   * @param {Hours & { row?: number }} cells
   */
  choose({ row, first, last }) {
    if (this.isFrozen) return;
    this.#hours = { first, last };
    this.#choice.setPlace(row === undefined ? this.time : this.day.place(row, first, last));
    this.#tapped();
  }

  /**
   * Record a tap on a seat in the plan or the list. A desk becomes the choice, even if it is not free at these hours.
   * @param {number} row
   */
  pressSeat(row) {
    if (this.isFrozen) return;
    const { seat, states } = this.day.rows[row];
    if (this.day.has(row, this.hours.first, this.hours.last, "mine")) {
      this.pressCell(row, states.indexOf("mine", this.hours.first));
      return;
    }
    this.#choice.date ||= this.#date;
    this.#choice.setSeat(this.#space.id, seat.id);
    this.#tapped();
  }

  /**
   * Pick the first of these desks that is free, or else a desk like the first.
   * @param {string[]} seatIds
   */
  pickAmong(seatIds) {
    const row = bestRow(this.#situation(), seatIds);
    if (row !== undefined) this.pressSeat(row);
  }

  /**
   * Record a click on a cell that is not free. The user's own cell opens its booking.
   * @type {(row: number, column: number) => void}
   */
  pressCell(row, column) {
    if (this.isFrozen) return;
    if (this.day.state(row, column) !== "mine") {
      this.choose({ row, ...this.day.hoursFrom(column, this.#pickedSlots * this.#space.slot_minutes) });
      return;
    }
    this.#startOver();
    this.#tapCount += 1;
    this.#opened = this.day.place(row, column, column);
    this.#changed("own");
  }

  /** @param {(seat: any) => boolean} wants */
  filter(wants) {
    this.#wants = wants;
    if (!this.#day) return;
    this.#match();
    this.#offeredId = "";
    if (!this.deskRows.includes(this.pickedRow)) this.#choice.desk = "";
    this.#tapped("filter");
  }

  /**
   * Make the next bookings for this person, or with "" for the user.
   * @param {string} whom
   */
  setWhom(whom) {
    this.#whom = whom;
    this.#tapped("person");
  }

  /**
   * Store the rule of the Repeat panel, which draws itself.
   * @param {string} rule
   */
  setRepeat(rule) {
    this.#repeat = rule;
  }

  /** Close a ticket, an opened booking or the alternatives to full hours, and give up the picked desk. */
  dismiss() {
    if (this.#request) return;
    this.#startOver();
    this.#isFolded = this.#offer.mode === "full";
    this.#changed("dismissal");
  }

  /**
   * Make the confirmed seat and time the choice, so that it outlasts a log-in. The offer stays as the user read it.
   * @param {Place} place
   */
  confirm(place) {
    this.#tapCount += 1;
    this.#choice.setPlace(place);
    this.#notify({ cause: "tap", cells: [], isSurprise: false });
  }

  // Requests and their results.

  /**
   * Record that a request has no answer yet.
   * @param {OpenRequest} request
   */
  setRequest(request) {
    this.#request = request;
    this.#changed("request");
  }

  /**
   * End the request with a ticket or the dates of a series. The choice takes the hours of a ticket, so that Back and a
   * reload show its booking.
   * @param {Ticket | SeriesResult} result
   */
  showResult(result) {
    const cells = result.mode === "done" && this.day.cells(result.booking);
    if (cells) {
      this.#hours = { first: cells.first, last: cells.last };
      if (!this.#choice.start || !this.#choice.isMetBy(this.day, cells)) this.#choice.setPlace(this.time);
    }
    this.#startOver();
    this.#request = null;
    this.#result = result;
    this.#isBooked = result.mode === "done" || Boolean(result.id);
    this.#changed("tap");
  }

  /**
   * Update the ticket after its booking has changed, and follow the booking to its date.
   * @param {Booking} booking
   */
  updateTicket(booking) {
    this.showResult({ mode: "done", booking });
    if (this.day.cells(booking)) return;
    this.#date = dateOf(booking.starts_at);
    this.#choice.setPlace({ ...booking, seat_id: null });
    this.#changed("date");
  }

  /** End the request without a booking. `lostId` is the desk that another user has taken first, if that is the reason. */
  refused(lostId = "") {
    this.#request = null;
    this.#lostId = lostId;
    this.#changed(lostId ? "event" : "request");
  }

  // What the cluster reports.

  /**
   * Take over a day that has been read, with the user's live bookings.
   * @type {(day: Day, bookings: Booking[]) => void}
   */
  setDay(day, bookings) {
    const before = this.#day;
    const isSameDate = before?.date === day.date;
    const isSamePerson = this.#dayWhom === this.#whom;
    this.#dayWhom = this.#whom;
    this.#bookings = new Map(bookings.map((booking) => [booking.id, booking]));
    const isSameSpace =
      before?.space === day.space || JSON.stringify(before?.space) === JSON.stringify(day.space);
    const cells = isSameDate && isSameSpace && isSamePerson && before?.merge(day);
    if (cells) {
      this.#changed("read", cells);
      return;
    }
    const columns = isSameDate && this.#hours && day.columns(this.time);
    this.#day = day;
    this.#space = day.space;
    this.#match();
    if (!day.rows.length) this.#hours = null;
    else if (columns && columns[0] >= day.ahead) this.#hours = { first: columns[0], last: columns[1] };
    else this.#hours = openingHours(day, this.#choice, this.habits);
    if (!before && this.#choice.start && this.#hours) this.#pickedSlots = lengthOf(this.#hours);
    this.#changed("day");
  }

  /**
   * Apply a committed change. Each of `places` has its new `state`. `own` is a live booking of the user, and `endedId`
   * names one that has ended. Return false if the day must be read again to show the change.
   * @param {Booking[]} places
   * @param {{ own?: Booking, endedId?: string }} bookings
   */
  apply(places, { own, endedId } = {}) {
    if (own) this.#bookings.set(own.id, own);
    if (endedId) this.#bookings.delete(endedId);
    const changes = places
      .filter((place) => place.space_id === this.#space.id)
      .map((place) => this.day.put(place, place.state));
    const cells = changes.flatMap((changed) => changed ?? []);
    if (cells.length || own || endedId) this.#changed("event", cells);
    return !changes.includes(null);
  }

  /**
   * Mark the cells of colleagues or of the user's waitlist entries.
   * @type {(name: "people" | "waiting", places: Booking[], describe: (place: any) => unknown) => void}
   */
  annotate(name, places, describe) {
    const cells = annotate(this.day, name, places, describe);
    if (cells.length) this.#changed("read", cells);
  }

  // Deriving the offer.

  #match() {
    this.#matchingRows = this.day.rows.flatMap(({ seat }, row) => (this.#wants(seat) ? [row] : []));
  }

  #startOver() {
    this.#choice.desk = "";
    this.#repeat = "";
    this.#offeredId = "";
    this.#clearShown();
  }

  /** Clear what is shown only until the next tap. */
  #clearShown() {
    this.#lostId = "";
    this.#opened = null;
    this.#result = null;
    this.#isFolded = false;
  }

  /** @param {Change["cause"]} cause */
  #tapped(cause = "tap") {
    this.#clearShown();
    this.#tapCount += 1;
    this.#isBooked = false;
    this.#changed(cause);
  }

  /** @type {(cause: Change["cause"], cells?: number[][]) => void} */
  #changed(cause, cells = []) {
    const before = this.#offer;
    const isNews = NEWS.includes(cause) && before.mode !== "none";
    if (isNews && before.mode === "choice" && this.day.isTaken(before.place))
      this.#lostId = before.place.seat_id;
    const offer = this.#request ?? this.#result ?? this.#derive();
    if (offer.mode === "choice") this.#offeredId = offer.place.seat_id;
    this.#offer = offer;
    this.#notify({ cause, cells, isSurprise: isNews && gistOf(offer) !== gistOf(before) });
  }

  /** @param {Change} change */
  #notify(change) {
    if (!this.#isClosed) this.#listeners.call(change);
  }

  /** @returns {Offer} */
  #derive() {
    const { day } = this;
    if (day?.date !== this.#date) return { mode: "none", reason: "loading" };
    if (!day.rows.some((_, row) => isDesk(day, row))) return { mode: "none", reason: "no-desks" };
    if (!this.#hours) return { mode: "none", reason: day.slots.length ? "day-over" : "closed" };
    if (!this.deskRows.length) return { mode: "none", reason: "no-match" };
    const cell = this.#opened && day.cells(this.#opened);
    const own = cell && ownSeats(day, this.bookings, cell).find(({ row }) => row === cell.row);
    if (own) return { mode: "own", own, notes: [], isOpened: true };
    const offer = offerFor(this.#situation());
    if (offer.mode !== "full") return offer;
    const waits = this.waitlistEntries.filter((entry) => overlaps(entry, this.time));
    return { ...offer, waits, isFolded: this.#isFolded };
  }

  /** @returns {Situation} */
  #situation() {
    const { bookings, choice, day, deskRows, habits, hours } = this;
    const { now, seed } = this.#sources;
    const recent = { offeredId: this.#offeredId, lostId: this.#lostId };
    return { bookings, choice, day, deskRows, hours, ...recent, habits, now: now(), seed };
  }
}
