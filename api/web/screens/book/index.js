// The booking screen. This module holds the displayed space, date and day model, and wires up the components:
//
// - day_head.js, time_choice.js, filters.js: pickers for the date, hours and kind of desk.
// - feed.js, day.js: the day's slots, kept current by events.
// - stage.js: the floor plan, the desk list or the timeline.
// - choice.js: what the user has chosen.
// - selection.js, finder.js, best_desk.js: the hours and the desk that the screen offers for that choice.
// - action_bar.js, actions.js, requests.js, ticket.js: booking the selection.
// - member.js: features for logged-in users, such as results, own bookings, "Who's in" and the week (../week/).
// - member_parts.js: the list of what only members need, which is loaded with the second bundle.
//
// A member's week stands beside the day. A narrow screen shows the week alone, or the day if the address has a date.
//
// Anonymous visitors can browse everything. Their choice survives a login, because the address holds it.

import { onConnection, Problem } from "../../lib/api.js";
import { loadMemberParts, memberParts } from "../../lib/bundles.js";
import { pause } from "../../lib/clock.js";
import { clear, el, fill, nextTask } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { note, route } from "../../lib/route.js";
import { user } from "../../lib/session.js";
import { currentSpace, spacesToChoose } from "../../lib/spaces.js";
import { busy, empty, problemText } from "../../lib/ui.js";
import { ActionBar } from "./action_bar.js";
import { BookingActions } from "./actions.js";
import { chosenDate } from "./availability.js";
import { Choice } from "./choice.js";
import { DayHead } from "./day_head.js";
import { DayFeed } from "./feed.js";
import { Filters } from "./filters.js";
import { Finder } from "./finder.js";
import { placeOf } from "./labels.js";
import { Selection } from "./selection.js";
import { Stage } from "./stage.js";
import { TimeChoice } from "./time_choice.js";

const RETRY_MS = 3_000;

/** @type {Choice | null} The choice that is not booked yet. It returns when the user comes back from another screen. */
let openChoice = null;
/** The last member in this tab and the desk that she picked, which the next member must not inherit. */
let lastPick = { userId: "", desk: "" };

class Screen {
  /** @type {any} */
  day = null;
  /** @type {any} */
  company = null;
  /** @type {any} */
  preferences = null;
  /** @type {any} The member's week, or null for a visitor. */
  week = null;
  choice = new Choice();
  /** @type {(() => unknown)[]} */
  stops = [];
  gone = false;

  constructor(container) {
    this.container = container;
    this.feed = new DayFeed(this);
    this.selection = new Selection(this);
    this.head = new DayHead((date) => this.visit(date));
    this.time = new TimeChoice((hours, tapped) => this.selection.setHours(hours, tapped), {
      counts: "desks",
      offersFull: true,
    });
    this.time.node.hidden = true;
    this.filters = new Filters(() => this.selection.filtersChanged());
    this.stage = new Stage(this);
    this.actions = new BookingActions(this);
    this.finder = new Finder(this);
    this.bar = new ActionBar(this);
    // A live region through which the action bar addresses screen readers.
    this.announcement = el("p", { class: "unseen", role: "status" });
    this.tools = el(
      "div",
      { class: "book-tools", hidden: true },
      this.stage.count,
      this.filters.search,
      this.filters.button,
      this.stage.tabs,
      this.filters.node,
    );
    this.node = el("div", { class: "book-day" });
  }

  async start(parameters) {
    const all = await this.retrying(spacesToChoose);
    if (!all.length) {
      fill(this.container, el("h1", { text: translate("book.title") }), empty(translate("book.no-spaces")));
      return () => {};
    }
    const isBare = !parameters.date && !parameters.hours && !parameters.desk;
    this.choice = (isBare && openChoice) || new Choice(parameters);
    const isInherited = user() && user().id !== lastPick.userId && this.choice.desk === lastPick.desk;
    if (isInherited && !this.actions.unfinished) this.choice.desk = "";
    const stop = () => {
      this.gone = true;
      for (const each of this.stops) each();
    };
    if (user()) await this.retrying(loadMemberParts);
    if (user() && this.container.isConnected) await memberParts.loadWeek(this, parameters.for);
    if (!this.container.isConnected) return stop;
    this.space = await this.retrying(currentSpace);
    await this.head.prepare(this.space);
    if (!this.container.isConnected) return stop; // The user has navigated to another screen in the meantime.
    this.date = chosenDate(this.space, this.choice.date);
    const hasDate = this.date === parameters.date || Boolean(this.actions.unfinished);
    fill(this.container, el("h1", { class: "unseen", text: translate("book.title") }));
    if (this.week && memberParts.showWeekAlone(this, hasDate)) return stop;
    this.mount();
    if (this.week) memberParts.showWeekBeside(this);
    this.note();
    this.head.draw(this.space, this.date);
    this.stops.push(
      this.feed.start(),
      this.stage.start(),
      this.bar.start(),
      onConnection((connection) => this.actions.connectionChanged(connection)),
    );
    await busy(null, () => this.feed.load());
    if (this.week) memberParts.attach(this);
    return stop;
  }

  /** Resolve with the result of `read`, showing the error and retrying until the cluster responds. */
  async retrying(read) {
    for (;;) {
      try {
        return await read();
      } catch (problem) {
        if (!(problem instanceof Problem)) throw problem;
        fill(this.container, empty(problemText(problem)));
        await pause(RETRY_MS);
        clear(this.container);
      }
    }
  }

  /**
   * Render the parts that do not need the day's data. The rest appears all at once when the day has loaded, to avoid
   * layout shifts.
   */
  mount() {
    this.container.classList.add("book");
    this.container.append(this.node);
    this.node.append(
      this.head.node,
      this.time.node,
      this.tools,
      this.stage.notice,
      this.stage.nothing,
      this.stage.node,
      this.bar.fold,
      this.announcement,
      this.bar.node,
    );
  }

  /** Switch to another date. */
  async visit(date) {
    this.date = date;
    this.choice.date = date;
    this.selection.offeredId = "";
    this.selection.lostId = "";
    if (!this.actions.sending && this.bar.mode !== "unknown") this.selection.release();
    this.note();
    this.head.draw(this.space, date);
    await busy(null, () => this.feed.load());
    if (!this.bar.mode) this.selection.offer();
  }

  /** End the choice once it is booked, so that the next visit to this screen starts afresh. */
  finish() {
    openChoice = null;
  }

  /** Put the user's choices into the address. A visitor who has chosen nothing gets her usual space when she logs in. */
  note() {
    const isSpaceChosen = this.choice.date || route().parameters.space;
    note("book", {
      space: isSpaceChosen ? this.space.id : null,
      ...this.choice.parameters,
      for: this.week?.whom || null,
    });
    openChoice = this.choice;
    if (user()) lastPick = { userId: user().id, desk: this.choice.desk };
    this.week?.mark(this.date);
  }

  /** Render a day from scratch, and offer the user's choice on it. */
  render(day) {
    const { actions, bar, selection } = this;
    const { cells } = selection;
    const place = cells && this.day.place(cells.row, cells.first, cells.last);
    const before = this.day;
    this.day = day;
    this.selection.reset(before);
    this.head.draw(this.space, this.date);
    this.filters.draw(this.space, day.rows.length);
    const hasChoice = this.selection.hours && day.rows.some(({ seat }) => !seat.capacity);
    this.time.node.hidden = !hasChoice;
    this.tools.hidden = !hasChoice;
    this.stage.render();
    if (actions.sending) actions.markSending(day.cells(actions.place));
    if (![null, "choice", "full"].includes(bar.mode)) return;
    if (place && day.isTaken(place)) selection.lostId = place.seat_id;
    selection.offer();
    if (place && !actions.isOffered(place)) bar.holdTaps();
  }

  /** Return the label of a seat and time, such as "A3 · 10:00–12:00". */
  what(place, short = false) {
    return placeOf(this.space, this.date, place, short);
  }
}

export default {
  path: "book",
  title: "book.title",
  needs: "nobody",
  inSpace: true,
  async show(container, parameters) {
    await nextTask();
    return new Screen(container).start(parameters);
  },
};
