// The member's week, on which Book opens: today's booking, then the next open days, each with its desk or a button that
// books one. On a wide screen it stands beside the day's plan. All of it comes from one read, GET /api/v1/me/week.
//
// The week is for a member with a habit, a fixed desk or a team. Anyone else gets only a check-in that is due.

import { clusterNow, onClock } from "../../lib/clock.js";
import { linkButton } from "../../lib/components.js";
import { arrange, clear, el, fill, find, quietLine, refill } from "../../lib/dom.js";
import { follow, onHiding } from "../../lib/event_stream.js";
import { translate } from "../../lib/i18n.js";
import { LiveData } from "../../lib/live.js";
import { api } from "../../lib/requests.js";
import { hash } from "../../lib/route.js";
import { keepingFocus } from "../../lib/row_actions.js";
import { user } from "../../lib/session.js";
import { spaceName, spaceOf, spaces, spread } from "../../lib/spaces.js";
import {
  clock,
  dateOf,
  daysAfter,
  foreignZone,
  inWords,
  localText,
  timeName,
  today,
} from "../../lib/time.js";
import { toast } from "../../lib/ui.js";
import { AnswerLine } from "../answers/line.js";
import { hoursOn, placesOf } from "../book/day.js";
import { wish } from "../book/requests.js";
import { sendCancel, toastJoined } from "../mine/actions.js";
import { lastDayText, placedText, placeName } from "../mine/labels.js";
import { confirmFinal, mayCancel } from "../mine/terms.js";
import { sendBooking } from "../outcome/index.js";
import { confirmRefund } from "../passes/refund.js";
import { closuresBetween, costText, dayRow, isBeyondHorizon, listedDays, noPassText } from "./days.js";
import { everyWeek } from "./every_week.js";
import { question } from "./question.js";
import { todayCards } from "./today.js";

const TYPES = ["booking", "seat", "space", "waitlist", "assignment", "meeting", "passes"].map(
  (type) => `deskraft.${type}`,
);
const OWN_TYPES = ["choices", "groups", "limits"].map((what) => `deskraft.user.${what}-changed`);
// Events do not name other people, so any booking may be a teammate's. Such events are gathered for about this long.
const TEAM_WAIT_MS = 2_000;
const TEAM_SPREADS = 6;
const CUSTOMER_HABIT_DAYS = 3; // Two equal visits of a customer may be chance.

export class Week {
  /** The ids of the bookings made here, which can still be undone. */
  fresh = new Set();
  /** @type {Map<string, HTMLElement>} The days' rows, keyed by their serialized content. */
  rows = new Map();
  timer = 0;
  dueAt = Infinity;
  spreadMs = 0;
  /** The ids of the bookings whose card has offered a check-in. */
  askedToCheckIn = new Set();
  /** @type {((date: string) => unknown) | null} Shows a day beside the week. Without it, a day is a link to its plan. */
  openDay = null;
  /** @type {boolean | null} Whether the days are shown. The first read decides, so that a booking does not change the screen. */
  isWanted = null;
  /** The answers stay for all the days that are booked during this visit. */
  answers = new AnswerLine();
  onBooked = () => {};

  /** `spaceId` is "" for the space where the member books most often. `whom` is the id of a represented user, or "". */
  constructor(spaceId, whom) {
    this.spaceId = spaceId;
    this.whom = whom;
    this.today = el("div", { class: "week-today" });
    this.ask = el("div", { class: "week-ask" });
    this.choices = el("div", { class: "week-choices" });
    this.list = el("ol", { class: "week-days plain" });
    this.foot = el("div", { class: "week-foot" });
    this.body = el("div", { class: "week-body" });
    this.status = el("p", { class: "unseen", role: "status" });
    this.month = el("span", { class: "quiet" });
    const title = el("h2", { id: "week-title", text: translate("week.title") });
    const head = el("div", { class: "week-head" }, title, this.month);
    const parts = [this.today, this.ask, head, this.choices, this.answers.node, this.body, this.status];
    this.node = el("section", { class: "week brief", "aria-labelledby": title.id }, parts);
    this.live = new LiveData(this.body, {
      key: () => this.whom,
      read: (signal) => this.read(signal),
      draw: () => keepingFocus(this.node, () => this.draw()),
      everyMinute: "draw",
      isQuiet: () => true,
    });
    this.live.until(
      follow([...TYPES, ...OWN_TYPES], (event) => this.onEvent(event)),
      onHiding(() => this.data?.team_size && this.readIn(1)),
      onClock("minute", () => this.hasPassed() && this.readIn(1)),
      () => clearTimeout(this.timer),
    );
  }

  /** The week on the screen, or null while there is none. */
  get data() {
    return this.live.data;
  }

  /** Whether the member works with other people here. A customer among strangers gets a plainer screen. */
  get hasTeam() {
    return Boolean(this.data?.has_colleagues || this.data?.team_size);
  }

  /** The data on which the buttons above and below the days act. */
  get inputs() {
    return this.data.days.map((day) => day.bookings);
  }

  get space() {
    return spaceOf(this.data.space_id);
  }

  /** Say which usual hours `time` replaces because the space opens later or closes earlier, or return "". */
  otherHoursText(time) {
    const { starts, ends, has_booked: hasBooked } = this.data;
    const hours = hoursOn(this.space, dateOf(time.starts_at));
    if (!hours || !hasBooked || starts === "00:00") return "";
    const opensLater = starts < hours.opens && clock(time.starts_at) === hours.opens;
    const closesEarlier = ends > hours.closes && clock(time.ends_at) === hours.closes;
    const usual = `${timeName(starts)}–${timeName(ends)}`;
    return opensLater || closesEarlier ? translate("week.insteadOf", { hours: usual }) : "";
  }

  async read(signal) {
    const body = await api.get("/api/v1/me/week", { space_id: this.spaceId, user_id: this.whom }, { signal });
    const booked = body.days.flatMap((day) => day.bookings.map((booking) => booking.space_id));
    await spaces([body.space_id, ...booked]);
    this.spaceId = body.space_id;
    const hasFixedDesk = body.days.some((day) => day.fixed_desk || day.given_away);
    const isRegular = body.has_habit && (body.has_colleagues || body.regular_days >= CUSTOMER_HABIT_DAYS);
    this.isWanted ??= Boolean(isRegular || hasFixedDesk || body.team_size || this.whom);
    return body;
  }

  /** Return whether the week shows a booking that has ended, or offers a time that has begun. */
  hasPassed() {
    const days = this.data?.days ?? [];
    const times = days.flatMap((day) => [
      day.time?.starts_at,
      ...day.bookings.map((booking) => booking.ends_at),
    ]);
    return times.some((time) => Date.parse(time) <= clusterNow());
  }

  /**
   * Read the week again if the event may change it: at once for the member's own changes, and otherwise after a random
   * wait that grows with the office, because every open page gets the same event.
   */
  onEvent(event) {
    const { type, data } = event;
    const id = this.whom || user()?.id;
    if (!this.data) {
      if (data.user_id === id) this.live.soon(); // The read in flight may have missed the member's change.
      return;
    }
    const { days, timezone, usual_seat_id: usual, team_size: teamSize } = this.data;
    const places = placesOf(event, id);
    const isListed = days.some((day) => day.bookings.some((booking) => booking.id === data.booking_id));
    if (data.user_id === id || isListed || type.startsWith("deskraft.meeting")) this.readIn(0);
    else if (!places.length && (data.space_id === this.spaceId || data.group_id)) this.readIn(1);
    if (!this.isWanted) return;
    for (const place of places.filter((each) => each.space_id === this.spaceId)) {
      const day = days.find(({ date }) => date === dateOf(localText(Date.parse(place.starts_at), timezone)));
      const isOffered = day?.time && [usual, day.offer?.seat_id].includes(place.seat_id);
      if (isOffered || day?.given_away?.seat_id === place.seat_id) this.readIn(1);
      else if (day && (teamSize || this.whom || day.refusal)) this.readIn(TEAM_SPREADS, TEAM_WAIT_MS);
    }
  }

  /** Schedule a read after a multiple of the spread, unless one is due earlier. */
  readIn(spreads, leastMs = 0) {
    // The spread is drawn once for each read. With a draw for each event, the shortest of many would win.
    this.spreadMs ||= spread(this.space);
    const wait = leastMs + spreads * this.spreadMs;
    if (Date.now() + wait >= this.dueAt) return;
    this.dueAt = Date.now() + wait;
    clearTimeout(this.timer);
    this.timer = setTimeout(() => {
      this.dueAt = Infinity;
      this.spreadMs = 0;
      // The plan of a day hides the week on a narrow screen.
      const isHidden = this.isWanted && !this.body.offsetParent;
      if (!isHidden) this.live.soon();
    }, wait);
  }

  /** Show the week of a represented user, or with "" the member's own. */
  async show(whom) {
    if (whom === this.whom) return;
    this.whom = whom;
    clear(this.today);
    await this.live.load();
  }

  /** Return the address of a day's plan. */
  linkTo(date) {
    return hash("book", { space: this.spaceId, date });
  }

  /** Open days in the booking screen beside the week, and mark the date of its `state`. */
  followDay(state) {
    this.openDay = (date) => state.visit(date);
    this.mark(state.date);
    state.onChange(({ cause }) => cause === "date" && this.mark(state.date));
  }

  /** Mark the day whose plan is beside the week. */
  mark(date = this.marked) {
    this.marked = date;
    for (const row of this.rows.values()) row.ariaCurrent = date && row.dataset.date === date ? "date" : null;
  }

  draw() {
    this.node.classList.toggle("brief", !this.isWanted);
    this.node.classList.toggle("first", !this.data.has_booked);
    refill(this.today, this.inputs, todayCards(this));
    this.drawQuestion();
    if (!this.isWanted) return;
    this.answers.show({ space_id: this.spaceId }, this.whom);
    this.drawDays();
    this.drawFoot();
    if (this.list.parentNode !== this.body) fill(this.body, this.list, this.foot);
  }

  /** A member whom others can see is always told so. A hidden member is asked only if the others are colleagues. */
  drawQuestion() {
    const { data } = this;
    const matters = data.shown_to !== "nobody" || data.has_colleagues;
    if (!data.ask_shown_to || !matters || this.space.anonymous) clear(this.ask);
    else if (!this.ask.firstChild) this.ask.append(question(data.shown_to, () => this.answered()));
  }

  /** Unchanged rows stay in place, so that a tap is not lost to a live update of another day. */
  drawDays() {
    const days = listedDays(this.data.days);
    const before = this.rows;
    this.rows = new Map();
    let previous = daysAfter(today(this.data.timezone), -1);
    for (const day of days) {
      for (const text of closuresBetween(this.space, previous, day.date))
        this.rows.set(text, before.get(text) ?? el("li", { class: "week-closed quiet", text }));
      const noPass = noPassText(this, day);
      if (noPass)
        this.rows.set(noPass, before.get(noPass) ?? el("li", { class: "week-no-pass", text: noPass }));
      previous = day.date;
      const row = dayRow(this, day);
      const key = JSON.stringify([row.outerHTML, day.bookings, day.time, day.offer]);
      this.rows.set(key, before.get(key) ?? row);
    }
    arrange(this.list, this.rows.values());
    this.mark();
    const months = new Set(days.map(({ date }) => inWords(date, { month: "long" })));
    this.month.textContent = [...months].join(" – ");
  }

  drawFoot() {
    const { days, timezone } = this.data;
    const zone = foreignZone(timezone, localText(clusterNow(), timezone));
    const lastDate = days.at(-1)?.date ?? today(timezone);
    const later = linkButton(
      translate("book.other-date"),
      this.linkTo(daysAfter(lastDate, 1)),
      "quiet week-later",
    );
    later.dataset.name = "later";
    const lastDay = !this.whom && user()?.last_day;
    refill(
      this.foot,
      this.inputs,
      everyWeek(this),
      !days.some(isBeyondHorizon) && later,
      lastDay && quietLine(lastDayText(lastDay)),
      !days.length && quietLine(translate("week.shut")),
      zone && !this.openDay && quietLine(translate("book.zone", { zone })),
    );
  }

  answered() {
    clear(this.ask);
    this.data.ask_shown_to = false;
    find(document, "main").focus({ preventScroll: true });
  }

  /** Run a request, and read the week again even if it is refused. */
  change(work) {
    return work().finally(this.live.load);
  }

  async book({ time, offer }) {
    const place = { ...time, space_id: this.spaceId, seat_id: offer.seat_id };
    const what = [placeName(place), spaceName(this.spaceId), costText(offer)].filter(Boolean).join(" · ");
    const answers = await this.answers.ask(place, this.whom, what);
    if (!mayCancel(offer) && !(await confirmFinal(what, { isRequest: offer.needs_approval }))) return;
    await this.change(async () => {
      const body = { ...wish(place, this.whom), ...answers };
      try {
        const booking = await sendBooking("/api/v1/bookings", body, place);
        this.fresh.add(booking.id);
        this.onBooked();
        this.status.textContent = placedText(booking, "book.done");
      } catch (problem) {
        if (problem.code !== "seat-taken") throw problem;
        toast(translate("book.taken", { seat: offer.seat_label }), { kind: "bad" });
      }
    });
  }

  async undo(booking) {
    if ((await confirmRefund(booking)) === null) return;
    await this.change(async () => {
      await sendCancel(booking);
      this.status.textContent = translate("mine.cancelled", { what: placeName(booking) });
    });
  }

  /** Join the waitlist for any desk on a day when the office is full. */
  async wait({ time }) {
    const place = { ...time, space_id: this.spaceId };
    const answers = await this.answers.ask(place, this.whom, placeName(place), translate("week.wait"));
    const body = { ...wish(place, this.whom), ...answers };
    return this.change(async () => {
      const entry = await api.post("/api/v1/waitlist", body);
      if (entry.second_seat) toastJoined(entry, translate("book.waits-for", { what: placeName(entry) }));
    });
  }
}
