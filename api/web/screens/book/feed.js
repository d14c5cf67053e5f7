// Fetches the displayed day and keeps it current from the event stream.
//
// Only responses and events change a slot, so the screen shows only committed state. Events at or below the last
// response's log index are skipped, and events that arrive during a fetch are queued until it ends, so a slot never
// reverts to an older state.

import { isConnected, onConnection } from "../../lib/api.js";
import { memberParts } from "../../lib/bundles.js";
import { clusterNow, onClock } from "../../lib/clock.js";
import { follow, onReset } from "../../lib/event_stream.js";
import { Listeners } from "../../lib/listeners.js";
import { user } from "../../lib/session.js";
import { inZone, isLive, spaceOf, spaces, spread } from "../../lib/spaces.js";
import { DAY_MS, daysAfter } from "../../lib/time.js";
import { busy } from "../../lib/ui.js";
import { clearShownData, setShownData } from "../../lib/waiting.js";
import { readSlots } from "./availability.js";
import { Day, placesOf } from "./day.js";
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

/** Rethrow an error, unless it is an outage that the header already announces. */
function ignoreOutage(problem) {
  if (problem.status !== 503 || isConnected()) throw problem;
}

export class DayFeed {
  /** @type {any[] | null} Events queued while the day is being fetched, or null if no fetch is in progress. */
  missed = null;
  failed = false;
  readAt = 0; // The cluster's time at which the displayed day was read.
  timers = {};

  #loads = new Listeners();
  #seatEvents = new Listeners();
  /** Call `listener(isFirst)` after each read of the day. */
  onLoad = this.#loads.add;
  /** Call `listener()` after each event that changes a seat of the day. */
  onSeatEvent = this.#seatEvents.add;

  constructor(state, stage) {
    this.state = state;
    this.stage = stage;
    this.space = state.space; // The newest copy, which reaches the state with the next day that is read.
  }

  /** Subscribe to the event stream, and return a function that unsubscribes and cancels the timers. */
  start() {
    const stops = [
      follow(TYPES, (event) => this.onEvent(event)),
      onReset(() => this.reloadSpread()),
      onClock("wake", () => this.reload()),
      onConnection((state) => state === "live" && this.failed && this.reloadSpace()),
      () => clearShownData(this),
    ];
    return () => {
      for (const stop of stops) stop();
      Object.values(this.timers).forEach(clearTimeout);
    };
  }

  /** Fetch the chosen day and the user's bookings, and hand them to the state. */
  async load() {
    const { space, stage, state } = this;
    const { date, whom } = state;
    /** @type {any[]} */
    const missed = [];
    this.missed = missed;
    const isShown = state.day?.date === date;
    if (!isShown) clearShownData(this);
    stage.setBusy(true);
    let day;
    let answer;
    let own;
    try {
      [answer, own] = await Promise.all([
        readSlots(space, date, { whom }),
        user()
          ? mine(space.id, daysAfter(date, -LONGEST_DAYS), daysAfter(date, 1), whom)
          : { bookings: [], waiting: [] },
      ]);
      this.failed = false;
      day = new Day(space, answer.body, answer.index);
      // Only the person at the desk can take the slot in progress.
      if (answer.body.running && !whom) day.openRunningSlot(answer.body.running, own.bookings);
      if (!state.day) await stage.prepare(day);
    } catch (problem) {
      if (this.missed !== missed) return;
      if (whom && problem.code === "forbidden") {
        memberParts.stopActing();
        state.setWhom("");
        return;
      }
      this.failed = true;
      if (isShown && !state.isClosed) setShownData(this, this.readAt, true);
      this.reload(RETRY_MS * (1 + Math.random()));
      throw problem;
    } finally {
      if (this.missed === missed) stage.setBusy(false);
    }
    // A newer fetch has superseded this one, or the screen has closed.
    if (this.missed !== missed || state.isClosed || whom !== state.whom) return;
    this.missed = null;
    this.readAt = clusterNow();
    setShownData(this, this.readAt);
    const isFirst = !state.day;
    state.waitlistEntries = own.waiting;
    state.setDay(day, own.bookings);
    state.annotate("waiting", own.waiting, () => true);
    for (const event of missed) this.onEvent(event);
    this.reloadAtNextSlot();
    this.#loads.call(isFirst);
  }

  /** Schedule `work` (by default `load`) in `wait` milliseconds. Calls with the same `name` are debounced. */
  reload(wait = DEBOUNCE_MS, name = "reload", work = () => this.load()) {
    if (this.state.isClosed) return;
    clearTimeout(this.timers[name]);
    this.timers[name] = setTimeout(() => busy(null, () => work().catch(ignoreOutage)), wait);
  }

  /** Schedule `work` for an event that reaches all open pages, which must not all read at the same moment. */
  reloadSpread(name = "spread", work = () => this.load()) {
    this.reload(DEBOUNCE_MS + spread(this.space), name, work);
  }

  /**
   * Schedule a refetch for the next slot boundary, because the cluster's clock, not the browser's, decides which slots
   * are past.
   */
  reloadAtNextSlot() {
    const { slots, ahead, running } = this.state.day;
    const wait = (running < 0 ? (slots[ahead]?.from ?? Infinity) : slots[running].to) - clusterNow();
    clearTimeout(this.timers.slot);
    const jitter = Math.random() * JITTER_MS + SLOT_SPREADS * spread(this.space);
    if (wait < DAY_MS) this.reload(Math.max(wait, 1_000) + jitter, "slot");
  }

  onEvent(event) {
    if (this.missed) {
      this.missed.push(event);
      return;
    }
    const { type, data } = event;
    const { whom } = this.state;
    const me = whom || user()?.id;
    const isOwn = me && data.user_id === me;
    if (Number(event.id.split(".")[0]) <= this.state.day.index) return;
    if (/^deskraft\.(space|assignment|seat\.(?!state))/.test(type)) {
      if (data.space_id === this.space.id) this.reloadSpace();
      return;
    }
    // An event with a unit and a group id concerns a group's passes, which the user may share.
    // The user's own event may have changed the waitlist entries and the remaining limits.
    if (isOwn) this.reload();
    else if (data.unit && data.group_id) this.reloadSpread();
    const places = placesOf(event, me).filter((place) => this.shows(place));
    this.apply(places, isOwn ? bookingChangeOf(event) : {});
    if (places.length) this.#seatEvents.call();
    // A deputy's events do not say which changes are the represented person's.
    if (places.length && whom) this.reloadSpread();
  }

  /** Return whether a seat and time can affect the displayed day. A room's gap reaches beyond its booking. */
  shows(place) {
    const { space, slots } = this.state.day;
    const gap = space.room_gap_minutes * 60_000;
    return (
      place.space_id === space.id &&
      Date.parse(place.starts_at) - gap < slots.at(-1)?.to &&
      Date.parse(place.ends_at) + gap > slots[0].from
    );
  }

  reloadSpace() {
    this.reloadSpread("space", () => this.loadWithSpace());
  }

  async loadWithSpace() {
    const all = await spaces([this.space.id]);
    const space = all.find(({ id }) => id === this.space.id);
    if (!space) return; // The space is gone, and app.js shows the screen anew.
    this.space = space;
    await this.load();
  }

  /** Report a committed change to the state, and read the day again if the state cannot compute the result. */
  apply(places, bookings = {}) {
    if (!this.state.apply(places, bookings)) this.reloadSpread();
  }

  /** Report a booking that was just made on this screen, for the user or for someone else. A move frees `before`. */
  add(booking, before) {
    const isOwn = booking.user_id === (this.state.whom || user()?.id);
    const freed = before ? [{ ...before, state: "free" }] : [];
    this.apply([...freed, { ...booking, state: isOwn ? "mine" : "taken" }], isOwn ? { own: booking } : {});
  }

  remove(booking) {
    this.apply([{ ...booking, state: "free" }], { endedId: booking.id });
  }
}

/** Return what one of the user's own events changes in the bookings, as `BookState.apply` takes it. */
function bookingChangeOf({ data, id }) {
  if (!data.booking_id || !data.status) return {};
  if (!isLive(data)) return { endedId: data.booking_id };
  const timezone = spaceOf(data.space_id)?.timezone ?? "UTC";
  const times = {
    timezone,
    starts_at: inZone(data.starts_at, timezone),
    ends_at: inZone(data.ends_at, timezone),
  };
  return { own: { ...data, ...times, id: data.booking_id, revision: id } };
}
