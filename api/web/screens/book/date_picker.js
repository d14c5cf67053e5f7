// Where and on which day: the list of spaces and the strip of dates. Native inputs do the work, so keyboards,
// thumbs and screen readers know them.

import { clear, el, find, icon, inSteps } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { clock, dateOf, daysAfter, foreignZone, inWords, localText, today } from "../../lib/time.js";
import { hoursOn } from "./day.js";

const STRIP_DAYS = 14;
const HORIZON_DAYS = 3660; // where the space sets none

export const weekdayOf = (date) => inWords(date, { weekday: "short" });
const monthOf = (date) => inWords(date, { month: "short" });
export const dayInWords = (date) => inWords(date, { weekday: "long", day: "numeric", month: "long" });

/** How many days ahead one may book. */
const horizonOf = (space, user) =>
  user?.role === "admin" ? HORIZON_DAYS : Math.min(space.policy.horizon_days ?? HORIZON_DAYS, HORIZON_DAYS);

/** The first date from today on which there is something left to book. */
export function firstOpen(space) {
  const now = localText(Date.now(), space.timezone);
  const [first, hours] = [dateOf(now), hoursOn(space, dateOf(now))];
  if (hours && minutes(clock(now)) < minutes(hours.closes)) return first;
  for (let days = 1; days < STRIP_DAYS; days += 1)
    if (hoursOn(space, daysAfter(first, days))) return daysAfter(first, days);
  return first;
}

const minutes = (text) => 60 * Number(text.slice(0, 2)) + Number(text.slice(3));

export class DatePicker {
  /** `visit(spaceId, date)` is called with what the user picks; the date is null for another space. */
  constructor(visit) {
    this.wasScrolled = false;
    this.spaces = el("select", {
      class: "book-space",
      "aria-label": translate("book.space"),
      on: { change: ({ target }) => visit(target.value, null) },
    });
    this.zone = el("p", { class: "quiet book-zone" });
    this.paper = el("p", { class: "book-paper", "aria-hidden": "true" }); // the day, where the strip is not printed
    this.strip = el("div", {
      class: "book-dates",
      role: "radiogroup",
      "aria-label": translate("book.date"),
      on: { change: ({ target }) => visit(this.spaces.value, target.value) },
    });
    this.picker = el("input", {
      "aria-label": translate("book.other-date"),
      on: {
        change: ({ target }) => {
          if (target.value && target.validity.valid) visit(this.spaces.value, target.value);
        },
        click: ({ target }) => {
          if (matchMedia("(pointer: coarse)").matches) target.showPicker();
        }, // on a phone only an icon is seen of it
      },
    });
    this.head = el("div", { class: "book-head" }, this.spaces, this.paper, this.zone);
    this.days = el(
      "div",
      { class: "book-days" },
      this.strip,
      el("span", { class: "book-pick" }, icon("calendar"), this.picker),
    );
  }

  /** The first use of each of these loads tables of locales, time zones or names: together they are a long task. */
  prepare({ timezone }) {
    return inSteps(
      () => this.picker.setAttribute("type", "date"),
      () => Intl.DateTimeFormat.supportedLocalesOf("en"),
      () => weekdayOf("2000-01-01"),
      () => today(timezone),
      () => dayInWords("2000-01-01") + monthOf("2000-01-01"),
    );
  }

  /**
   * Show a space and a date. The time zone is that of the first slot, or of noon.
   *
   * @param {any} [slot]
   */
  draw(spaces, space, date, user, slot) {
    const instant = slot?.starts_at ?? localText(Date.parse(`${date}T12:00Z`), space.timezone);
    const zone = foreignZone(space.timezone, instant);
    this.zone.textContent = zone && translate("book.zone", { zone });
    // A date is drawn before its day has come, and again with it.
    const state = `${space.id} ${date} ${today(space.timezone)} ${user?.role}`;
    if (spaces === this.listed && state === this.state) return;
    this.listed = spaces;
    this.state = state;
    this.spaces.replaceChildren(
      ...spaces.map(({ id, name }) => el("option", { value: id, text: name, selected: id === space.id })),
    );
    this.spaces.disabled = spaces.length < 2;
    const first = today(space.timezone);
    const horizon = horizonOf(space, user);
    const shown = Array.from({ length: Math.min(STRIP_DAYS, horizon + 1) }, (_, days) =>
      daysAfter(first, days),
    );
    if (!shown.includes(date)) shown.push(date); // one from the picker
    const strip = `${space.id} ${space.revision} ${shown}`;
    if (strip !== this.drawn)
      // The same one keeps the focus.
      clear(this.strip).append(...shown.map((each) => this.day(space, each, each === first, each === date)));
    else find(this.strip, `[value="${date}"]`).checked = true;
    this.drawn = strip;
    this.paper.textContent = `${dayInWords(date)} ${date.slice(0, 4)}`;
    Object.assign(this.picker, { min: first, max: daysAfter(first, horizon), value: date });
    // Scrolling lays the page out, and the first days of a new strip are in sight.
    if (this.wasScrolled || shown.indexOf(date) > 1) {
      this.wasScrolled = true;
      find(this.strip, ":checked").parentNode.scrollIntoView({ block: "nearest", inline: "center" });
    }
  }

  day(space, date, isToday, chosen) {
    const open = hoursOn(space, date);
    const name = `${dayInWords(date)}${isToday ? `, ${translate("book.today")}` : ""}${open ? "" : `, ${translate("book.state.closed")}`}`;
    return el(
      "label",
      { class: open ? "book-day" : "book-day shut", title: name },
      el("input", { type: "radio", name: "book-date", value: date, checked: chosen, "aria-label": name }),
      el("small", { text: isToday ? translate("book.today") : weekdayOf(date) }),
      el("b", { text: String(Number(date.slice(8))) }),
      el("small", { text: monthOf(date) }),
    );
  }
}
