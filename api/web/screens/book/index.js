// The booking screen: see, tap, booked.
//
// This file holds what is shown (space, day, hours, choice) and joins the parts: date_picker.js (where and
// when), grid.js and plan.js (what can be had), action_bar.js (what is chosen and what became of it),
// actions.js (what is done with it) over requests.js, day.js (the cells). Invariants:
// - A cell is solid only after commit: it is "booking" while the request is on its way, and changes by
//   answers and events alone.
// - Events at or below the index of the answer that was read are in it already; what comes while it is read
//   waits for it. So cells never go back in time.
// - Who is not logged in sees everything; logging in keeps the choice, because the choice is a prepared
//   request (requests.js).

import { ask, onConnection, Problem } from "../../lib/api.js";
import { byId, clear, el, find, nextTask } from "../../lib/dom.js";
import { follow, onReset } from "../../lib/event_stream.js";
import { say } from "../../lib/i18n.js";
import { note } from "../../lib/route.js";
import { user } from "../../lib/session.js";
import { conditionText, isLive, labelOf, longestMinutes, spaces } from "../../lib/spaces.js";
import { clock, dateOf, dayName, daysAfter, hoursName, localText, zoneName } from "../../lib/time.js";
import { busy, empty, problemText, toast } from "../../lib/ui.js";
import { ActionBar } from "./action_bar.js";
import { BookingActions, NOWHERE } from "./actions.js";
import { DatePicker, firstOpen, weekdayOf } from "./date_picker.js";
import { covers, Day, opensThrough, placesOf, withNight } from "./day.js";
import { Grid } from "./grid.js";
import { placeOf, whenOf } from "./labels.js";
import { Plan } from "./plan.js";
import * as requests from "./requests.js";
import { usualOf } from "./usual.js";

const TYPES = ["deskraft.booking", "deskraft.seat", "deskraft.space", "deskraft.waitlist"];
const AGAIN_MS = 250; // changes of a space come in groups
const JITTER_MS = 15_000; // when an hour begins, not all pages ask at the same moment
const HISTORY_DAYS = 14; // the usual desk is found in them; no booking is that long
const PLAN_BESIDE = 6.5; // seats in a row of a plan that stands beside the grid; a wider one takes its place
const RETRY_MS = 3_000;
const COMPANY_MS = 5_000; // who is in follows what is taken
const MAX_ELSEWHERE = 3; // free seats of other spaces that are offered
const FOLD = 20; // seats that a phone shows at first
const TOP = 61; // px of the header, as in style.css; setting --book-top restyles every cell
const PHONE = "(max-width: 40rem)"; // as in style.css
const LOW = "(max-height: 26rem)"; // the bar would cover what is chosen
const SPACE = "book.space";
const LAYOUT = "book.layout";

class Screen {
  // What `frame` makes.
  /** @type {any} */
  tabs;
  /** @type {any} */
  stage;
  /** @type {any} */
  nothing;
  /** @type {any} */
  search;
  /** @type {any} */
  rest;
  /** @type {any} */
  legend;
  /** @type {any} */
  hint;
  /** @type {any} */
  fits;
  /** @type {any} */
  company;

  constructor(container, parameters) {
    this.container = container;
    this.parameters = parameters;
    this.bookings = new Map();
    this.waiting = [];
    /** @type {{ favourites: any[], represents: any[] }} */
    this.personal = { favourites: [], represents: [] };
    /** @type {any[] | null} */
    this.missed = null; // events that came while the day is read
    this.timers = {};
    this.usual = el("div", { class: "book-usual", hidden: true });
    const actions = new BookingActions(this);
    this.actions = actions;
    const told = {
      choose: (row, first, last) => this.choose(row === null ? null : { row, first, last }),
      can: (row, column) => this.can(row, column),
      longest: () => this.longest(),
      open: (row, column) => this.open(row, column),
      enter: (row, column) => this.enter(row, column),
      escape: () => this.dismiss(),
      space: (id) => this.visit(id, null),
      date: (date) => this.visit(this.space.id, date),
      hours: (first, last) => this.setHours(first, last),
      filter: () => this.filter(),
      any: () => busy(null, () => this.any()),
      like: (place) => busy(null, () => this.like(place)),
      likes: (place) => this.likes(place),
      represents: () => this.personal.represents,
      confirm: (repeat, whom) => busy(null, () => actions.confirm(repeat, whom)),
      dismiss: () => this.dismiss(),
      home: () => this.home(),
      take: (place) => actions.take(place),
      wait: (place) => busy(null, () => actions.join({ ...place, having: this.datePicker.having() })),
      anyText: () => {
        const { attributes, fields } = this.datePicker.having();
        const names = [
          ...attributes.map((each) => say(`book.has.${each}`)),
          ...fields.map((each) => conditionText(this.space, each)),
        ];
        return names.length ? say("book.wait-with", { what: names.join(", ") }) : say("book.wait-any");
      },
      cancel: (booking) => busy(null, () => actions.cancel(booking)),
      move: (booking) => actions.startMove(booking),
      moveHere: (booking) => busy(null, () => actions.moveHere(booking)),
    };
    this.datePicker = new DatePicker(told);
    this.grid = new Grid(told);
    this.plan = new Plan((row) => this.pressSeat(row));
    this.what = (place, short) => placeOf(this.space, this.date, place, short);
    this.bar = new ActionBar(told, {
      what: this.what,
      when: (place, dayOnly) => whenOf(this.space, place, dayOnly),
    });
  }

  async start() {
    this.spaces = await this.found();
    if (!this.spaces.length) {
      clear(this.container).append(el("h1", { text: say("book.title") }), empty(say("book.no-spaces")));
      return () => {};
    }
    const before = requests.chosen();
    const wanted = this.parameters.space || before?.place.space_id || localStorage.getItem(SPACE);
    this.space = this.spaces.find(({ id }) => id === wanted) || this.spaces[0];
    await this.datePicker.prepare(this.space);
    if (!this.container.isConnected) return () => {}; // another view is shown by now
    this.date = /^\d{4}-\d\d-\d\d$/.test(this.parameters.date)
      ? this.parameters.date
      : (before?.place.starts_at && dateOf(before.place.starts_at)) || firstOpen(this.space);
    this.frame();
    const { actions } = this;
    const stops = [
      follow(TYPES, (event) => this.told(event)),
      onReset(() => this.reload()),
      onConnection((connection) => {
        if (connection === "live" && this.failed) this.reload();
        if (connection === "live" && this.bar.mode === "unknown") busy(null, () => actions.carryOut());
        if (connection !== "live" && actions.sending) this.bar.pending(actions.place, true);
      }),
    ];
    if (user())
      // Nothing waits for these: they add a star and a list.
      requests.chosenForOneself().then(
        (chosen) => {
          this.personal = chosen;
          if (this.selected && !this.actions.sending) this.choose(this.selected);
        },
        () => {},
      );
    await busy(null, () => this.load());
    if (before && this.day && this.container.isConnected) this.actions.goOn(before);
    return () => {
      this.gone = true;
      for (const stop of stops) stop();
      this.bar.size.disconnect();
      this.fits.disconnect();
      byId("toasts").style.removeProperty("--book-bar");
      Object.values(this.timers).forEach(clearTimeout);
    };
  }

  /** The spaces, as soon as the cluster tells them. */
  async found() {
    for (;;) {
      try {
        return await spaces();
      } catch (problem) {
        if (!(problem instanceof Problem)) throw problem;
        clear(this.container).append(empty(problemText(problem)));
        await new Promise((done) => {
          setTimeout(done, RETRY_MS);
        });
        clear(this.container);
      }
    }
  }

  frame() {
    const kept = localStorage.getItem(LAYOUT) === "plan" ? "plan" : "grid";
    this.tabs = el(
      "div",
      { class: "book-tabs", role: "group", "aria-label": say("book.layout"), hidden: true },
      ...[
        ["grid", "book.seats"],
        ["plan", "book.plan"],
      ].map(([name, word]) =>
        el("button", {
          type: "button",
          text: say(word),
          "aria-pressed": String(name === kept),
          data: { layout: name },
          on: { click: () => this.show(name) },
        }),
      ),
    );
    this.stage = el(
      "div",
      { class: "book-stage", hidden: true, data: { layout: kept } },
      el("div", { class: "book-table", tabindex: "-1" }, this.grid.node),
      el(
        "aside",
        { class: "book-map", "aria-label": say("book.plan") },
        el("h2", { text: say("book.plan") }),
        this.plan.node,
      ),
    );
    const table = find(this.stage, ".book-table");
    const header = find(document, ".top");
    this.fits = new ResizeObserver(() => {
      // All is read before anything is written: each read after a write lays the page out again.
      const top = header.offsetHeight;
      const height = this.grid.rows?.find((each) => !each.hidden)?.offsetHeight;
      const skipped = this.grid.rows?.filter(
        (row) => !row.firstChild.checkVisibility?.({ contentVisibilityAuto: true }),
      );
      // Then it scrolls by itself.
      table.classList.toggle("wide", this.grid.node.offsetWidth > table.clientWidth - 20);
      // What stays in sight stays below it.
      this.container.style.setProperty("--book-top", top === TOP ? "" : `${top}px`);
      // Rows out of sight are as high as the first one, or scrolling to them would move what one is about to press.
      if (height) for (const row of skipped) row.style.containIntrinsicHeight = `auto ${height}px`;
    });
    for (const each of [table, header]) this.fits.observe(each);
    this.nothing = el("div", { hidden: true });
    this.search = el("input", {
      type: "search",
      class: "book-search",
      "aria-label": say("book.search"),
      placeholder: say("book.search"),
      hidden: true,
      on: { input: () => this.filter() },
    });
    this.rest = el("button", {
      type: "button",
      hidden: true,
      on: {
        click: () => {
          this.unfolded = true;
          this.filter();
        },
      },
    });
    this.hint = el(
      "p",
      { class: "quiet book-hint", hidden: true },
      el("span", { class: "fine", text: say("book.hint") }),
      el("span", { class: "coarse", text: say("book.hint-touch") }),
    );
    this.legend = el(
      "ul",
      { class: "book-legend", "aria-hidden": "true", hidden: true },
      ...[
        ...["free", "chosen", "mine", "taken", "closed"],
        ...(this.spaces.some((each) => each.zone_rules.length) ? ["reserved"] : []),
        "past",
      ].map((state) => el("li", {}, el("i", { data: { state } }), say(`book.state.${state}`))),
    );
    this.company = el("section", { class: "book-company", hidden: true });
    // What is known already stands where it stays; the rest comes with the day, all of it at once.
    this.datePicker.draw(this.spaces, this.space, this.date, user());
    this.datePicker.zone.textContent = this.zoneText(null);
    this.container.classList.add("book");
    clear(this.container).append(
      el("h1", { class: "unseen", text: say("book.title") }),
      this.datePicker.node,
      this.usual,
      this.tabs,
      this.search,
      this.nothing,
      this.stage,
      this.rest,
      this.legend,
      this.hint,
      this.company,
      this.bar.said,
      this.bar.node,
    );
  }

  show(layout) {
    localStorage.setItem(LAYOUT, layout);
    this.stage.dataset.layout = layout;
    for (const button of this.tabs.children)
      button.setAttribute("aria-pressed", String(button.dataset.layout === layout));
  }

  // The day.

  async visit(spaceId, date) {
    if (spaceId !== this.space.id) {
      this.unfolded = false;
      this.search.value = "";
    }
    this.space = this.spaces.find(({ id }) => id === spaceId);
    localStorage.setItem(SPACE, spaceId);
    this.date = date || firstOpen(this.space);
    if (!this.actions.moving || this.actions.moving.space_id !== spaceId) this.letGo();
    else this.choose(null);
    await busy(null, () => this.load());
  }

  /** Read the day; what is drawn already is changed where it differs. */
  async load() {
    const [space, date] = [this.space, this.date];
    /** @type {any[]} */
    const missed = [];
    this.missed = missed;
    note("book", { space: space.id, date });
    this.stage.setAttribute("aria-busy", "true");
    /** @type {any[]} */
    let [answer, night, own] = [null, null, { bookings: [], history: [], waiting: [] }];
    let now;
    const read = (day) =>
      ask("GET", `/api/v1/spaces/${encodeURIComponent(space.id)}/availability?date=${day}`);
    try {
      [answer, night, own] = await Promise.all([
        read(date),
        opensThrough(space, date) ? read(daysAfter(date, 1)) : null,
        user() ? requests.mine(space.id, daysAfter(date, -HISTORY_DAYS), daysAfter(date, 1)) : own,
      ]);
      this.failed = false;
      now = new Day(
        space,
        night ? withNight(answer.body, night.body) : answer.body,
        Math.min(answer.index, night?.index ?? answer.index),
        weekdayOf,
      );
      if (!this.day) await this.prepare(now, () => this.missed === missed);
    } catch (problem) {
      this.failed = true;
      throw problem;
    } finally {
      if (this.missed === missed) this.stage.removeAttribute("aria-busy");
    }
    if (this.missed !== missed || this.gone) return; // another day was asked for meanwhile
    this.missed = null;
    this.bookings = new Map(own.bookings.map((each) => [each.id, each]));
    const same = this.day?.space === space && this.day.date === date ? this.day.merge(now) : null;
    if (same) this.cellsChanged(same, false);
    else {
      this.offer(usualOf(own.history, now));
      this.render(now);
    }
    this.waiting = own.waiting;
    this.grid.wait(this.waitingCells());
    for (const event of missed) this.told(event);
    this.planNextHour();
    this.readCompany(0);
  }

  /** Build the first day out of sight, in short tasks: code that runs for the first time is slow. */
  async prepare(day, isWanted) {
    for (const step of [
      () => this.grid.render(day),
      () => this.grid.filter((row) => row < FOLD),
      () => this.plan.render(day),
    ]) {
      await nextTask();
      if (!isWanted()) return;
      step();
    }
    await nextTask();
  }

  /** Who is in that day. Nothing waits for it; events that come together are one reading. */
  readCompany(wait = COMPANY_MS) {
    if (!user() || this.timers.company) return;
    this.timers.company = setTimeout(async () => {
      this.timers.company = 0;
      const { space, day } = this;
      const people = space.anonymous ? [] : await requests.company(space.id, day.date);
      if (day === this.day && !this.gone) this.drawCompany(people);
    }, wait);
  }

  drawCompany(people) {
    const named = new Map();
    for (const each of people) {
      const cells = this.day.cells({ ...each, space_id: this.space.id });
      for (let at = cells?.first ?? 0; at <= (cells?.last ?? -1); at += 1)
        named.set(`${cells.row}.${at}`, each.login);
    }
    this.grid.name(named);
    this.plan.people = named;
    this.drawPlan();
    this.company.hidden = !people.length;
    clear(this.company).append(
      el("h2", { text: say("book.company") }),
      el(
        "ul",
        { class: "plain" },
        people.map((each) =>
          el(
            "li",
            {},
            say("book.company-of", {
              who: each.login,
              seat: labelOf(this.space.id, each.seat_id),
              when: hoursName(each.starts_at, each.ends_at),
            }),
            this.ahead(each) && this.companyButton("sit-near", each, () => this.sitNear(each)),
            this.companyButton(each.followed ? "unfollow" : "follow", each, () => this.follow(each)),
          ),
        ),
      ),
    );
  }

  companyButton(key, { login }, act) {
    const text = say(`book.${key}`);
    return el("button", {
      type: "button",
      class: "quiet",
      text,
      "aria-label": `${text}: ${login}`,
      on: { click: () => busy(null, act) },
    });
  }

  /** The hours at which somebody is in and a seat can still be had, or null. */
  ahead(person) {
    const cells = this.day.cells({ ...person, space_id: this.space.id });
    return cells && cells.last >= this.day.ahead
      ? { first: Math.max(cells.first, this.day.ahead), last: cells.last }
      : null;
  }

  /** Choose the nearest free seat while a colleague is in. */
  async sitNear(person) {
    const hours = this.ahead(person);
    if (!hours) return;
    this.setHours(hours.first, hours.last);
    await this.any(person.login);
  }

  /** Be told when a colleague books, or no longer. */
  async follow({ login, followed }) {
    await requests.follow(login, !followed);
    toast(say(followed ? "book.unfollowed" : "book.followed", { who: login }));
    this.readCompany(0);
  }

  /** As `load`, soon, and once for whatever asks for it together. */
  reload(wait = AGAIN_MS, name = "reload") {
    clearTimeout(this.timers[name]);
    this.timers[name] = setTimeout(() => busy(null, () => this.load()), wait);
  }

  render(day) {
    const before = this.day &&
      this.hours &&
      this.day.slots[this.hours.first] && {
        from: this.day.slots[this.hours.first].name,
        length: this.hours.last - this.hours.first,
      };
    const place = this.selected && this.actions.place;
    const hadDay = Boolean(this.day);
    this.day = day;
    this.selected = null;
    this.datePicker.draw(this.spaces, this.space, this.date, user());
    this.datePicker.drawFilters(this.space);
    const open = day.slots.length > 0;
    if (hadDay) for (const each of [this.grid, this.plan]) each.render(day);
    const planned = open ? this.plan.width : 0;
    this.stage.classList.toggle("with-plan", planned > 0);
    this.container.classList.toggle("side", planned > 0 && planned <= PLAN_BESIDE);
    this.tabs.hidden = !planned;
    this.legend.hidden = this.hint.hidden = false;
    const first =
      open && day.ahead < day.slots.length
        ? Math.max(day.ahead, before ? day.slots.findIndex(({ name }) => name === before.from) : 0)
        : -1;
    this.hours =
      first < 0 ? null : { first, last: Math.min(first + (before?.length || 0), day.slots.length - 1) };
    this.filter();
    if (place) this.keep(day.cells(place));
    const table = find(this.stage, ".book-table");
    if (matchMedia(PHONE).matches) return; // nothing scrolls sideways there, and asking lays the page out
    if (hadDay) table.scrollLeft = 0;
    if (day.ahead > 0 && this.hours && table.scrollWidth > table.clientWidth)
      table.scrollLeft = this.grid.cell(0, day.ahead).offsetLeft - this.grid.cell(0, 0).offsetLeft;
  }

  /** The table is a new one: what was chosen, or is on its way, stays where it can. */
  keep(cells) {
    if (this.actions.sending) {
      this.actions.sending = cells || NOWHERE;
      this.selected = cells;
      this.paint(this.actions.sending, "booking");
    } else if (cells && this.isFree(cells)) this.choose(cells);
    else this.letGo();
  }

  filter() {
    if (!this.day) return; // it is on its way
    const shown = this.shownRows();
    this.fold(shown);
    this.search.hidden = this.day.rows.length <= FOLD || !this.day.slots.length;
    const nothing = !this.day.slots.length ? "book.shut" : !shown.length ? "book.no-seats" : null;
    this.nothing.hidden = !nothing;
    this.stage.hidden = Boolean(nothing);
    if (nothing) clear(this.nothing).append(empty(say(nothing)));
    if (this.selected && !shown.includes(this.selected.row)) this.choose(null);
    this.drawHours();
  }

  shownRows() {
    const named = this.search.value.trim().toLowerCase();
    return this.day.rows.flatMap(({ seat }, row) =>
      this.datePicker.wants(seat) && seat.label.toLowerCase().includes(named) ? [row] : [],
    );
  }

  /** On a phone a large space begins with the seats that are free at the chosen hours; the rest by a button. */
  fold(shown) {
    const { day, hours } = this;
    const isFree = (row) => hours && ["free", "mine"].includes(day.over(row, hours.first, hours.last));
    const all = this.unfolded || shown.length <= FOLD || !matchMedia(PHONE).matches;
    const free = all ? [] : shown.filter(isFree);
    const kept = new Set(all ? shown : (free.length ? free : shown).slice(0, FOLD));
    if (shown.includes(this.selected?.row)) kept.add(this.selected.row);
    this.grid.filter((row) => kept.has(row));
    this.rest.hidden = all || !day.slots.length;
    this.rest.textContent = say("book.all-seats", { count: shown.length });
  }

  /** The hours, the plan and the count that follow from them. */
  drawHours() {
    const { day, hours } = this;
    this.datePicker.drawHours(day, hours, this.zoneText(day.slots[0]));
    if (hours) this.drawPlan();
  }

  /** By which clocks the times are, from a slot on, or at noon. */
  zoneText(slot) {
    const { timezone } = this.space;
    const from = slot?.starts_at ?? localText(Date.parse(`${this.date}T12:00Z`), timezone);
    return say("book.zone", { zone: zoneName(timezone, from) });
  }

  drawPlan() {
    const { day, hours } = this;
    if (!hours) return;
    const shown = this.shownRows();
    const free = shown.filter((row) => day.over(row, hours.first, hours.last) === "free").length;
    const text = say("book.free-of", { free, count: shown.length });
    if (this.datePicker.count.textContent !== text) this.datePicker.count.textContent = text;
    this.plan.draw(hours, this.selected?.row ?? null, (row) => shown.includes(row));
  }

  /** When the next slot begins, the day is read again: what is past is the cluster's to say. */
  planNextHour() {
    const next = this.day.slots[this.day.ahead];
    const wait = next ? next.from - Date.now() : Infinity;
    clearTimeout(this.timers.hour);
    if (wait < 86_400_000) this.reload(Math.max(wait, 1_000) + Math.random() * JITTER_MS, "hour");
  }

  // What happens elsewhere.

  told(event) {
    if (this.missed) {
      this.missed.push(event);
      return;
    }
    const { type, data } = event;
    const me = user()?.id;
    if (type === "deskraft.waitlist.promoted" && me && data.user_id === me)
      toast(say("book.promoted", { what: this.what(data) })); // good news, also when the day shows it already
    if (Number(event.id.split(".")[0]) <= this.day.index) return;
    if (type.startsWith("deskraft.space.") || type === "deskraft.seat.revised") {
      if (data.space_id === this.space.id) {
        clearTimeout(this.timers.revised);
        this.timers.revised = setTimeout(() => busy(null, () => this.revised()), AGAIN_MS);
      }
      return;
    }
    if (data.user_id === me && me) this.toldOfMine(event);
    const places = placesOf(event, me).filter((place) => place.space_id === this.space.id);
    for (const place of places) this.put(place, place.state);
    if (places.length) this.readCompany();
  }

  async revised() {
    this.spaces = await spaces();
    this.space = this.spaces.find(({ id }) => id === this.space.id) || this.spaces[0];
    await this.load();
  }

  toldOfMine({ type, data, id }) {
    if (data.booking_id && isLive(data))
      this.bookings.set(data.booking_id, { ...data, id: data.booking_id, revision: id });
    else if (data.booking_id && data.status) this.bookings.delete(data.booking_id);
    if (type.startsWith("deskraft.waitlist.")) this.reload();
  }

  put(place, state) {
    const changed = this.day.put(place, state);
    if (changed) this.cellsChanged(changed);
    else this.reload();
  }

  /** Draw cells that have changed, lit when somebody else has changed them just now. */
  cellsChanged(cells, lit = true) {
    if (!cells.length) return;
    const { selected } = this;
    const sent = this.actions.sending
      ? cells.filter(
          ([row, column]) =>
            this.day.state(row, column) !== "free" || !covers(this.actions.sending, row, column),
        )
      : cells;
    if (lit) this.grid.changed(sent);
    else for (const cell of sent) this.grid.draw(...cell);
    this.drawPlan();
    if (
      !selected ||
      this.actions.sending ||
      !cells.some(([row, column]) => covers(selected, row, column) && !this.can(row, column))
    )
      return;
    const place = this.day.place(selected.row, selected.first, selected.last);
    const others = cells.some(
      ([row, column]) => covers(selected, row, column) && this.day.state(row, column) === "taken",
    );
    this.letGo();
    if (others)
      this.bar.taken(
        say("book.taken", { seat: labelOf(place.space_id, place.seat_id) }),
        place,
        this.day.near(selected.row, selected.first, selected.last),
      );
  }

  /** A booking has become one's own, or is so no longer. */
  own(booking) {
    this.bookings.set(booking.id, booking);
    if (booking.space_id === this.space.id) this.put(booking, "mine");
  }

  disown(booking) {
    this.bookings.delete(booking.id);
    if (booking.space_id === this.space.id) this.put(booking, "free");
  }

  paint({ row, first, last }, how) {
    for (let column = first; column <= last; column += 1)
      if (this.grid.cell(row, column)) this.grid.draw(row, column, how);
  }

  // Choosing.

  can(row, column) {
    if (this.actions.sending || this.day.date !== this.date || this.day.space.id !== this.space.id)
      return false; // another day is on its way
    const state = this.day.state(row, column);
    return (
      state === "free" ||
      (state === "mine" &&
        Boolean(this.actions.moving) &&
        this.bookingAt(row, column)?.id === this.actions.moving.id)
    );
  }

  isFree({ row, first, last }) {
    for (let column = first; column <= last; column += 1) if (!this.can(row, column)) return false;
    return true;
  }

  /** How many slots one booking may have. */
  longest() {
    return user()?.role === "admin"
      ? Infinity
      : Math.max(1, Math.floor(longestMinutes(this.space) / this.space.slot_minutes));
  }

  choose(selected, repeat = "1", whom = "") {
    const { actions } = this;
    this.selected = selected;
    this.grid.select(selected);
    actions.place = selected && this.day.place(selected.row, selected.first, selected.last);
    requests.choose(actions.place, { repeat, moving: actions.moving, whom });
    if (selected) {
      this.hours = { first: selected.first, last: selected.last };
      this.bar.choice(
        actions.place,
        actions.moving,
        repeat,
        whom,
        actions.moving || whom ? null : this.besides(selected),
      );
      if (matchMedia(LOW).matches)
        this.grid.cell(selected.row, selected.last).scrollIntoView({ block: "nearest", inline: "nearest" });
    } else if (actions.moving) this.bar.moving(actions.moving);
    else this.bar.hide();
    this.drawHours();
  }

  /** One's booking of another seat at the hours of a choice, while it can still be moved. */
  besides({ first, last }) {
    const [from, to] = [this.day.slots[first].from, this.day.slots[last].to];
    return [...this.bookings.values()].find((each) => {
      const begins = Date.parse(each.starts_at);
      return (
        each.space_id === this.space.id &&
        begins < to &&
        Date.parse(each.ends_at) > from &&
        begins > Date.now()
      );
    });
  }

  /** Nothing is chosen, moved or asked any more. */
  letGo() {
    this.actions.moving = null;
    if (this.day) this.choose(null);
  }

  dismiss() {
    if (!this.actions.sending) this.letGo();
  }

  home() {
    this.grid.cell(...this.grid.focus)?.focus({ preventScroll: true });
  }

  setHours(first, last) {
    this.hours = { first, last: Math.min(last, first + this.longest() - 1) };
    this.fold(this.shownRows());
    const row = this.selected?.row;
    if (row !== undefined && this.day.over(row, first, this.hours.last) === "free")
      this.choose({ row, ...this.hours });
    else if (row !== undefined) this.choose(null);
    this.drawHours();
  }

  /** A seat of the plan was pressed: it is chosen for the hours that are set, or it says why not. */
  pressSeat(row) {
    const { first, last } = this.hours;
    const shut = Array.from({ length: last - first + 1 }, (_, at) => first + at).find(
      (column) => !this.can(row, column),
    );
    if (shut !== undefined) this.open(row, shut);
    else this.choose(this.selected?.row === row ? null : { row, first, last });
  }

  /** Choose free cells for somebody who did not point at them: they are shown, and the button is next. */
  take(cells) {
    this.choose(cells);
    this.fold(this.shownRows());
    this.grid.rove(cells.row, cells.first);
    this.grid.cell(cells.row, cells.first).scrollIntoView({ block: "nearest", inline: "nearest" });
    find(this.bar.node, ".main").focus({ preventScroll: true });
  }

  /** The button for the usual desk. It comes with a day and stays, so that nothing moves. */
  offer(usual) {
    clear(this.usual).hidden = !usual;
    if (!usual) return;
    const { booking, date } = usual;
    const when = `${dayName(date, "weekday")}, ${hoursName(booking.starts_at, booking.ends_at)}`;
    const text = say("book.usual", { seat: labelOf(this.space.id, booking.seat_id), when });
    const click = () => this.takeUsual(usual);
    this.usual.append(el("button", { type: "button", text, on: { click } }));
  }

  async takeUsual({ booking, date }) {
    if (date !== this.date) await this.visit(this.space.id, date);
    const { day } = this;
    if (day.date !== date) return; // it could not be read
    const slot = day.slots.find((each) => clock(each.starts_at) === clock(booking.starts_at));
    const cells = day.cells({ ...booking, starts_at: slot?.starts_at, slots: day.slotsOf(booking) });
    if (!cells) toast(say("problem.off-grid"), { kind: "bad" });
    else if (this.isFree(cells)) this.take(cells);
    else {
      this.setHours(cells.first, cells.last);
      this.pressSeat(cells.row); // says why not, and what is free
    }
  }

  /** The best free seat: the cluster knows what one usually has and likes; where it says nothing, the first. */
  async any(whom = "") {
    if (!this.hours) return; // the day is on its way
    const { first, last } = this.hours;
    const row = this.day.anySeat(await this.bestRows(first, last, whom), first, last);
    if (row >= 0) {
      this.take({ row, first, last });
      return;
    }
    const elsewhere = (await this.best(first, last, "")).filter((each) => each.space_id !== this.space.id);
    const shown = this.shownRows();
    const near = [];
    for (let at = this.day.ahead; at + last - first < this.day.slots.length && near.length < 3; at += 1) {
      const free = this.day.anySeat(shown, at, at + last - first);
      if (free >= 0) near.push(this.day.place(free, at, at + last - first));
    }
    this.letGo();
    this.bar.taken(say("book.none"), { ...this.day.place(0, first, last), seat_id: null }, [
      ...near,
      ...elsewhere.slice(0, MAX_ELSEWHERE),
    ]);
  }

  /** What the cluster suggests for some hours; nothing when it does not answer, for this only helps. */
  best(first, last, spaceId, near = "") {
    return requests
      .best(this.day.place(0, first, last), this.datePicker.having(), spaceId, near)
      .catch(() => []);
  }

  async bestRows(first, last, near) {
    const shown = this.shownRows();
    if (!user() || !shown.length) return shown;
    const best = await this.best(first, last, this.space.id, near);
    const rows = best.map((each) => this.day.rowOf.get(each.seat_id)).filter((row) => shown.includes(row));
    return [...rows, ...this.shownRows()];
  }

  likes({ seat_id: seat }) {
    return this.personal.favourites.some((each) => each.space_id === this.space.id && each.seat_id === seat);
  }

  /** Put a seat first among those that one likes, or take it out. */
  async like({ seat_id: seat }) {
    const others = this.personal.favourites.filter(
      (each) => each.space_id !== this.space.id || each.seat_id !== seat,
    );
    const wanted = this.likes({ seat_id: seat })
      ? others
      : [{ space_id: this.space.id, seat_id: seat }, ...others];
    await requests.like(wanted);
    this.personal.favourites = wanted;
  }

  /** Enter on a cell: books what is chosen there, else is a tap. */
  enter(row, column) {
    if (this.selected && covers(this.selected, row, column)) find(this.bar.node, ".main")?.click();
    else this.grid.pick(row, column);
  }

  /** A cell that cannot be chosen was pressed. */
  open(row, column) {
    if (this.actions.sending) return;
    const state = this.day.state(row, column);
    const [seat, booking] = [this.day.rows[row].seat.label, this.bookingAt(row, column)];
    if (state === "mine" && booking) {
      this.letGo();
      this.bar.own(booking);
      return;
    }
    if (state === "past") {
      this.bar.tell(say("book.begun"));
      return;
    }
    if (!["taken", "closed", "reserved"].includes(state)) return;
    const length =
      this.hours && this.hours.first === column && this.day.over(row, column, this.hours.last) !== "past"
        ? this.hours.last - column
        : 0;
    this.letGo();
    this.bar.taken(
      say(`book.is-${state}`, {
        seat,
        groups: this.day
          .whose(row)
          ?.groups.map((each) => each.name)
          .join(", "),
      }),
      this.day.place(row, column, column + length),
      this.day.near(row, column, column + length),
    );
  }

  bookingAt(row, column) {
    const { from, to } = this.day.slots[column];
    const seat = this.day.rows[row].seat.id;
    return [...this.bookings.values()].find(
      (each) =>
        each.space_id === this.space.id &&
        each.seat_id === seat &&
        Date.parse(each.starts_at) < to &&
        Date.parse(each.ends_at) > from,
    );
  }

  waitingCells() {
    return this.waiting.flatMap((each) => {
      const [row, columns] = [this.day.rowOf.get(each.seat_id), this.day.columns(each)];
      return row === undefined || !columns
        ? []
        : Array.from({ length: columns[1] - columns[0] + 1 }, (_, at) => [row, columns[0] + at]);
    });
  }
}

export default {
  path: "book",
  title: "book.title",
  needs: "nobody",
  async show(container, parameters) {
    await nextTask();
    return new Screen(container, parameters).start();
  },
};
