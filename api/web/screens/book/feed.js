// Fetches the displayed day and keeps it current from the event stream.
//
// Only responses and events change a slot, so the screen shows only committed state. Events at or below the last
// response's log index are skipped, and events that arrive during a fetch are queued until it ends, so a slot never
// reverts to an older state.

import { onConnection } from "../../lib/api.js";
import { clusterNow, onClock } from "../../lib/clock.js";
import { setOutdated } from "../../lib/dom.js";
import { follow, onReset } from "../../lib/event_stream.js";
import { user } from "../../lib/session.js";
import { isLive, spaces, spread } from "../../lib/spaces.js";
import { daysAfter, overlaps } from "../../lib/time.js";
import { busy } from "../../lib/ui.js";
import { readSlots } from "./availability.js";
import { annotate, Day, placesOf } from "./day.js";
import { mine } from "./requests.js";

const TYPES = [
  "deskraft.booking",
  "deskraft.seat",
  "deskraft.space",
  "deskraft.waitlist",
  "deskraft.assignment",
  "deskraft.passes",
  "deskraft.user.limits-changed",
];
const DEBOUNCE_MS = 250; // Changes to a space arrive in bursts, which should trigger one reload.
const JITTER_MS = 15_000; // A random delay, so that browsers do not all refetch at the start of a slot.
const SLOT_SPREADS = 3; // A large space adds the usual spread for each of the three requests.
const RETRY_MS = 5_000;
const LONGEST_DAYS = 8; // A booking that overlaps a day has begun at most this many days before.
const DAY_MS = 86_400_000;

export class DayFeed {
  /** The user's live bookings in all spaces around the displayed day, keyed by id. */
  bookings = new Map();
  /** @type {any[] | null} Events queued while the day is being fetched, or null if no fetch is in progress. */
  missed = null;
  failed = false;
  timers = {};

  constructor(screen) {
    this.screen = screen;
  }

  /** Subscribe to the event stream, and return a function that unsubscribes and cancels the timers. */
  start() {
    const stops = [
      follow(TYPES, (event) => this.onEvent(event)),
      onReset(() => this.reloadSpread()),
      onClock("wake", () => this.reload()),
      onConnection((state) => state === "live" && this.failed && this.reloadSpace()),
    ];
    return () => {
      for (const stop of stops) stop();
      Object.values(this.timers).forEach(clearTimeout);
    };
  }

  /** Fetch and render the day. If that day is already displayed, redraw only the changed cells. */
  async load() {
    const { screen } = this;
    const { space, date, stage } = screen;
    /** @type {any[]} */
    const missed = [];
    this.missed = missed;
    if (screen.day && screen.day.date !== date) this.setOutdated(true);
    stage.node.setAttribute("aria-busy", "true");
    let day;
    let answer;
    let own;
    try {
      [answer, own] = await Promise.all([
        readSlots(space, date),
        user()
          ? mine(space.id, daysAfter(date, -LONGEST_DAYS), daysAfter(date, 1))
          : { bookings: [], waiting: [] },
      ]);
      this.failed = false;
      day = new Day(space, answer.body, answer.index);
      if (answer.body.running) day.openRunningSlot(answer.body.running, own.bookings);
      if (!screen.day) await stage.prepare(day);
    } catch (problem) {
      if (this.missed !== missed) return;
      this.failed = true;
      this.reload(RETRY_MS * (1 + Math.random()));
      throw problem;
    } finally {
      if (this.missed === missed) stage.node.removeAttribute("aria-busy");
    }
    // A newer fetch has superseded this one, or the screen has closed.
    if (this.missed !== missed || screen.gone) return;
    this.missed = null;
    this.setOutdated(false);
    this.bookings = new Map(own.bookings.map((each) => [each.id, each]));
    const isFirst = !screen.day;
    const changed = screen.day?.space === space && screen.day.date === date ? screen.day.merge(day) : null;
    if (changed) screen.selection.cellsChanged(changed, false);
    else screen.render(day);
    screen.bar.refresh();
    stage.redraw(annotate(screen.day, "waiting", own.waiting, () => true));
    for (const event of missed) this.onEvent(event);
    this.reloadAtNextSlot();
    screen.company?.dayLoaded();
    screen.actions.goOn();
    if (isFirst) await stage.unfold();
  }

  /** Hide or show the parts of the screen that describe the loaded day. */
  setOutdated(isOutdated) {
    const { stage, company, time } = this.screen;
    for (const node of [time.node, stage.node, stage.notice, stage.nothing, stage.count, company?.node])
      if (node) setOutdated(node, isOutdated);
  }

  /** Schedule `work` (by default `load`) in `wait` milliseconds. Calls with the same `name` are debounced. */
  reload(wait = DEBOUNCE_MS, name = "reload", work = () => this.load()) {
    if (this.screen.gone) return;
    clearTimeout(this.timers[name]);
    this.timers[name] = setTimeout(() => busy(null, work), wait);
  }

  /** Schedule `work` for an event that reaches all open pages, which must not all read at the same moment. */
  reloadSpread(name = "spread", work = () => this.load()) {
    this.reload(DEBOUNCE_MS + spread(this.screen.space), name, work);
  }

  /**
   * Schedule a refetch for the next slot boundary, because the cluster's clock, not the browser's, decides which slots
   * are past.
   */
  reloadAtNextSlot() {
    const { slots, ahead, running } = this.screen.day;
    const wait = (running < 0 ? (slots[ahead]?.from ?? Infinity) : slots[running].to) - clusterNow();
    clearTimeout(this.timers.slot);
    const jitter = Math.random() * JITTER_MS + SLOT_SPREADS * spread(this.screen.space);
    if (wait < DAY_MS) this.reload(Math.max(wait, 1_000) + jitter, "slot");
  }

  onEvent(event) {
    if (this.missed) {
      this.missed.push(event);
      return;
    }
    const { screen } = this;
    const { type, data } = event;
    const me = user()?.id;
    const isOwn = me && data.user_id === me;
    if (Number(event.id.split(".")[0]) <= screen.day.index) return;
    if (/^deskraft\.(space|assignment|seat\.(?!state))/.test(type)) {
      if (data.space_id === screen.space.id) this.reloadSpace();
      return;
    }
    // An event with a unit and a group id concerns a group's passes, which the user may share.
    if (isOwn) this.onOwnEvent(event);
    else if (data.unit && data.group_id) this.reloadSpread();
    const places = placesOf(event, me).filter((place) => this.shows(place));
    for (const place of places) this.put(place, place.state);
    if (places.length) screen.company?.read();
  }

  /** Return whether a seat and time can affect the displayed day. A room's gap reaches beyond its booking. */
  shows(place) {
    const { space, slots } = this.screen.day;
    const gap = space.room_gap_minutes * 60_000;
    return (
      place.space_id === space.id &&
      Date.parse(place.starts_at) - gap < slots.at(-1)?.to &&
      Date.parse(place.ends_at) + gap > slots[0].from
    );
  }

  reloadSpace() {
    const { screen } = this;
    this.reloadSpread("space", async () => {
      const all = await spaces([screen.space.id]);
      const space = all.find(({ id }) => id === screen.space.id);
      if (!space) return; // The space is gone, and app.js shows the screen anew.
      screen.space = space;
      await this.load();
    });
  }

  onOwnEvent({ data, id }) {
    if (data.booking_id && isLive(data))
      this.bookings.set(data.booking_id, { ...data, id: data.booking_id, revision: id });
    else if (data.booking_id && data.status) this.bookings.delete(data.booking_id);
    this.reload(); // Refetch, because the user's waitlist entries and remaining limits may have changed.
  }

  /** Set the cells of a seat and time to `taken`, `mine` or `free`. Refetch the day if the result cannot be computed locally. */
  put(place, state) {
    if (place.space_id !== this.screen.day.space.id) return;
    const changed = this.screen.day.put(place, state);
    if (changed) this.screen.selection.cellsChanged(changed);
    else this.reloadSpread();
  }

  /** Show a booking that was just made on this screen, for the user or for someone else. */
  add(booking) {
    const isOwn = booking.user_id === user()?.id;
    if (isOwn) this.bookings.set(booking.id, booking);
    this.put(booking, isOwn ? "mine" : "taken");
  }

  remove(booking) {
    this.bookings.delete(booking.id);
    this.put(booking, "free");
  }

  /** Return the user's bookings in this space that overlap these slots. */
  ownDuring(first, last) {
    const { slots, space } = this.screen.day;
    return [...this.bookings.values()].filter(
      (each) =>
        each.space_id === space.id &&
        Date.parse(each.starts_at) < slots[last].to &&
        Date.parse(each.ends_at) > slots[first].from,
    );
  }

  /** Return a booking that the user has in another space during the time of `place`, or undefined. */
  ownElsewhere(place) {
    return [...this.bookings.values()].find(
      (each) => each.space_id !== place.space_id && overlaps(each, place),
    );
  }

  bookingAt(row, column) {
    return this.ownDuring(column, column).find((each) => each.seat_id === this.screen.day.rows[row].seat.id);
  }
}
