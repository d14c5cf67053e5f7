// Desks that are chosen for the user: "Find me a desk", the usual desk, and favourites.

import { clear, el } from "../../lib/dom.js";
import { say } from "../../lib/i18n.js";
import { user } from "../../lib/session.js";
import { labelOf } from "../../lib/spaces.js";
import { clock, dayName, hoursName } from "../../lib/time.js";
import { busy, refusalText, toast } from "../../lib/ui.js";
import * as requests from "./requests.js";
import { usualOf } from "./usual.js";

const MAX_OFFERS = 3; // of other times, and of other spaces

export class Finder {
  /** @type {any[]} */
  favourites = [];
  /** @type {any[]} The people whom the user may book for. */
  represents = [];

  constructor(screen) {
    this.screen = screen;
    this.button = el("button", {
      type: "button",
      class: "main book-find",
      text: say("book.any"),
      on: { click: () => busy(null, () => this.find()) },
    });
    this.usual = el("div", { class: "book-usual", hidden: true });
  }

  /** Nothing waits for these: they add a star and a list to the action bar. */
  readPreferences() {
    const { actions, selection } = this.screen;
    requests.chosenForOneself().then(
      (preferences) => {
        Object.assign(this, preferences);
        if (selection.cells && !actions.sending && !this.screen.gone) selection.choose(selection.cells);
      },
      () => {},
    );
  }

  /** Select the best free desk at the hours that are set; `near` a colleague, by username. */
  async find(near = "") {
    const { bar, day, selection, stage } = this.screen;
    const { first, last } = selection.hours;
    const best = user() ? await this.suggestions(first, last, day.space.id, near) : [];
    if (day !== this.screen.day) return;
    const ranked = best
      .map((each) => day.rowOf.get(each.seat_id))
      .filter((row) => stage.matching.includes(row));
    const row = [...ranked, ...stage.matching].find((each) => day.isVacant(each, first, last));
    if (row !== undefined) {
      selection.propose({ row, first, last });
      return;
    }
    const elsewhere = (await this.suggestions(first, last)).filter((each) => each.space_id !== day.space.id);
    selection.release();
    bar.taken(say("book.none"), { ...day.place(0, first, last), seat_id: null }, [
      ...this.otherTimes(first, last),
      ...elsewhere.slice(0, MAX_OFFERS),
    ]);
  }

  /** Free places of the same length at other times of the day; if there are none, the longest within the hours. */
  otherTimes(first, last) {
    const { day, stage } = this.screen;
    const found = [];
    for (let at = day.ahead; at + last - first < day.slots.length && found.length < MAX_OFFERS; at += 1) {
      const row = stage.matching.find((each) => day.over(each, at, at + last - first) === "free");
      if (row !== undefined) found.push(day.place(row, at, at + last - first));
    }
    if (found.length) return found;
    return stage.matching
      .flatMap((row) => {
        const gap = day.longestGap(row, first, last);
        return gap ? [day.place(row, gap.first, gap.last)] : [];
      })
      .sort((one, other) => other.slots - one.slots)
      .slice(0, MAX_OFFERS);
  }

  /** The cluster knows habits and favourites. This only helps, so a failure is no suggestion. */
  suggestions(first, last, spaceId = "", near = "") {
    const { actions, day, filters } = this.screen;
    const scope = { space_id: spaceId, near, booking_id: actions.moving?.id ?? "" };
    return requests.best(day.place(0, first, last), filters.having(), scope).catch(() => []);
  }

  /** The button for the usual desk. It comes with a day and stays, so that nothing shifts. */
  offerUsual() {
    const { day, feed } = this.screen;
    const usual = usualOf(feed.history, day);
    clear(this.usual).hidden = !usual;
    if (!usual) return;
    const { booking, date } = usual;
    const when = `${dayName(date, "weekday")}, ${hoursName(booking.starts_at, booking.ends_at)}`;
    const text = say("book.usual", { seat: labelOf(day.space.id, booking.seat_id), when });
    this.usual.append(el("button", { type: "button", text, on: { click: () => this.takeUsual(usual) } }));
  }

  async takeUsual({ booking, date }) {
    const { screen } = this;
    if (date !== screen.date) await screen.visit(screen.space.id, date);
    const { day, selection } = screen;
    if (day.date !== date) return; // it could not be read
    const slot = day.slots.find((each) => clock(each.starts_at) === clock(booking.starts_at));
    const cells = day.cells({ ...booking, starts_at: slot?.starts_at, slots: day.slotsOf(booking) });
    if (!cells) toast(refusalText("off-grid", {}), { kind: "bad" });
    else if (selection.isFree(cells)) selection.propose(cells);
    else {
      selection.setHours(cells.first, cells.last);
      selection.pressSeat(cells.row); // says why not, and what is free
    }
  }

  isFavourite(place) {
    return this.favourites.some((each) => isSameSeat(each, place));
  }

  /** Put a desk first among the favourites, or take it out. */
  async toggleFavourite(place) {
    const rest = this.favourites.filter((each) => !isSameSeat(each, place));
    const wanted = this.isFavourite(place) ? rest : [place, ...rest];
    await requests.like(wanted);
    this.favourites = wanted;
  }
}

const isSameSeat = (one, other) => one.space_id === other.space_id && one.seat_id === other.seat_id;
