// Where and when: the chooser of the space, the strip of dates, the hours, the filters. Native inputs do the
// work, so keys, thumbs and screen readers know them.

import { clear, el, find, findAll, icon, nextTask } from "../../lib/dom.js";
import { say } from "../../lib/i18n.js";
import { conditionText, fieldsOf, fits } from "../../lib/spaces.js";
import { clock, dateOf, daysAfter, inWords, localText, today } from "../../lib/time.js";
import { hoursOn } from "./day.js";

const STRIP_DAYS = 14;
const HORIZON_DAYS = 3660; // where the space sets none

export const weekdayOf = (date) => inWords(date, { weekday: "short" });
export const dayInWords = (date) => inWords(date, { weekday: "long", day: "numeric", month: "long" });

/** How many days ahead one may book. */
const horizonOf = (space, user) =>
  user?.role === "admin" ? HORIZON_DAYS : Math.min(space.policy.horizon_days ?? HORIZON_DAYS, HORIZON_DAYS);

/** The first date from today on which there is something left to book. */
export function firstOpen(space) {
  const now = localText(Date.now(), space.timezone);
  const [first, hours] = [dateOf(now), hoursOn(space, dateOf(now))];
  if (hours && minutes(clock(now)) < minutes(hours.closes) - space.slot_minutes) return first;
  for (let days = 1; days < STRIP_DAYS; days += 1)
    if (hoursOn(space, daysAfter(first, days))) return daysAfter(first, days);
  return first;
}

const minutes = (text) => 60 * Number(text.slice(0, 2)) + Number(text.slice(3));

export class DatePicker {
  /** `told` hears `space(id)`, `date(date)`, `hours(first, last)`, `filter()`, `any()`. */
  constructor(told) {
    this.told = told;
    this.wasScrolled = false;
    this.wanted = new Set(); // attributes, zones as "zone:…", and conditions on own fields of the space as "has:…"
    this.spaces = el("select", {
      class: "book-space",
      "aria-label": say("book.space"),
      on: { change: ({ target }) => told.space(target.value) },
    });
    this.zone = el("p", { class: "quiet book-zone" });
    this.paper = el("p", { class: "book-paper", "aria-hidden": "true" }); // the day, where the strip is not printed
    this.strip = el("div", {
      class: "book-dates",
      role: "radiogroup",
      "aria-label": say("book.date"),
      on: { change: ({ target }) => told.date(target.value) },
    });
    this.picker = el("input", {
      type: "date",
      "aria-label": say("book.other-date"),
      on: {
        change: ({ target }) => {
          if (target.value && target.validity.valid) told.date(target.value);
        },
        click: ({ target }) => {
          if (matchMedia("(pointer: coarse)").matches) target.showPicker();
        }, // on a phone only an icon is seen of it
      },
    });
    const hours = {
      change: () =>
        told.hours(Number(this.from.value), Math.max(Number(this.from.value), Number(this.to.value))),
    };
    this.from = el("select", { "aria-label": say("book.from"), on: hours });
    this.to = el("select", { "aria-label": say("book.to"), on: hours });
    this.any = el("button", {
      type: "button",
      class: "quiet",
      text: say("book.any"),
      on: { click: () => told.any() },
    });
    this.count = el("span", { class: "quiet", role: "status" });
    this.filters = el("div", {
      class: "book-filters",
      hidden: true,
      role: "group",
      "aria-label": say("book.filter"),
      on: { change: ({ target }) => this.toggle(target) },
    });
    this.parts = el("span", { class: "book-parts", role: "group", "aria-label": say("book.parts") });
    this.quick = el(
      "div",
      { class: "book-quick", hidden: true },
      this.parts,
      el(
        "span",
        { class: "book-hours-choice" },
        this.from,
        el("span", { "aria-hidden": "true", text: "–" }),
        this.to,
      ),
      this.any,
      this.count,
    );
    this.node = el(
      "div",
      { class: "book-when" },
      el("div", { class: "book-head" }, this.spaces, this.paper, this.zone),
      el(
        "div",
        { class: "book-days" },
        this.strip,
        el("span", { class: "book-pick" }, icon("calendar"), this.picker),
      ),
      this.quick,
      this.filters,
    );
  }

  /** The first use of each of these loads tables of locales, time zones or names: together they are a long task. */
  async prepare({ timezone }) {
    for (const step of [
      () => Intl.DateTimeFormat.supportedLocalesOf("en"),
      () => weekdayOf("2000-01-01"),
      () => dayInWords(today(timezone)),
    ]) {
      await nextTask();
      step();
    }
    await nextTask();
  }

  toggle(input) {
    for (const { value } of input.options ?? [input]) this.wanted.delete(value);
    if (input.options ? input.value : input.checked) this.wanted.add(input.value);
    this.told.filter();
  }

  /** Whether a seat has all that is asked for: each of the attributes and conditions, one of the zones. */
  wants(seat) {
    const [zones, { attributes, fields }] = [this.named("zone:"), this.having()];
    return (
      (!zones.length || zones.includes(seat.zone)) &&
      attributes.every((each) => seat.attributes.includes(each)) &&
      fields.every((each) => fits(seat, each))
    );
  }

  named(prefix) {
    return [...this.wanted].flatMap((each) => (each.startsWith(prefix) ? [each.slice(prefix.length)] : []));
  }

  /** What a seat has to have, as the cluster is asked for it. */
  having() {
    return {
      attributes: [...this.wanted].filter((each) => !each.includes(":")),
      fields: this.named("has:"),
    };
  }

  /** Show a space and a date. */
  draw(spaces, space, date, user) {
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

  /** Show what seats can be chosen by. */
  drawFilters(space) {
    const has = new Set(space.seats.flatMap((seat) => seat.attributes));
    const offered = ["monitor", "window", "quiet", "accessible"]
      .filter((each) => has.has(each))
      .map((each) => [each, say(`book.has.${each}`)]);
    if (space.zones.length > 1) offered.push(...space.zones.map((zone) => [`zone:${zone}`, zone]));
    const asked = conditionsOf(space);
    offered.push(...asked.filter((each) => each.length === 1).flat());
    const lists = asked.filter((each) => each.length > 1);
    const known = [...offered, ...lists.flat()].map(([value]) => value);
    this.wanted = new Set([...this.wanted].filter((each) => known.includes(each)));
    clear(this.filters).append(
      ...offered.map(([value, text]) =>
        el(
          "label",
          { class: "book-chip" },
          el("input", { type: "checkbox", value, checked: this.wanted.has(value) }),
          text,
        ),
      ),
      ...lists.map(([[, name], ...options]) =>
        el(
          "select",
          { "aria-label": name },
          el("option", { value: "", text: say("book.has-any", { name }) }),
          ...options.map(([value, text]) => el("option", { value, text, selected: this.wanted.has(value) })),
        ),
      ),
    );
    this.filters.hidden = !known.length;
  }

  day(space, date, isToday, chosen) {
    const open = hoursOn(space, date);
    const name = `${dayInWords(date)}${isToday ? `, ${say("book.today")}` : ""}${open ? "" : `, ${say("book.state.closed")}`}`;
    return el(
      "label",
      { class: open ? "book-day" : "book-day shut", title: name },
      el("input", { type: "radio", name: "book-date", value: date, checked: chosen, "aria-label": name }),
      el("small", { text: isToday ? say("book.today") : weekdayOf(date) }),
      el("b", { text: String(Number(date.slice(8))) }),
      el("small", { text: inWords(date, { month: "short" }) }),
    );
  }

  /** Show the hours that are chosen, among those of the day. */
  drawHours(day, hours, zone) {
    this.zone.textContent = zone;
    this.quick.hidden = !hours;
    if (!hours) return;
    const option = (value, text, chosen) => el("option", { value, text, selected: value === chosen });
    const ahead = day.slots.map((_, at) => at).slice(day.ahead);
    this.from.replaceChildren(...ahead.map((at) => option(at, day.slots[at].name, hours.first)));
    this.to.replaceChildren(
      ...ahead.filter((at) => at >= hours.first).map((at) => option(at, endName(day, at), hours.last)),
    );
    const held = this.parts.contains(document.activeElement) && document.activeElement?.textContent;
    this.parts.replaceChildren(
      ...partsOf(day).map(({ name, first, last }) =>
        el("button", {
          type: "button",
          text: name,
          "aria-pressed": String(first === hours.first && last === hours.last),
          on: { click: () => this.told.hours(first, last) },
        }),
      ),
    );
    if (held)
      findAll(this.parts, "button")
        .find((each) => each.textContent === held)
        ?.focus();
  }
}

/**
 * What one can ask of the own fields of a space, of what its seats have: for each field one pair of a condition and its text, or
 * its name and then several.
 */
function conditionsOf(space) {
  const pair = (condition) => [`has:${condition}`, conditionText(space, condition)];
  return fieldsOf(space).flatMap(({ id, name, kind, options }) => {
    const had = new Set(space.seats.map((seat) => seat.fields?.[id]).filter((value) => value !== undefined));
    if (!had.size) return [];
    if (kind === "flag") return [[pair(id)]];
    const values =
      kind === "number" ? [...had].sort((a, b) => a - b) : options.filter((option) => had.has(option));
    return [[["", name], ...values.map((value) => pair(`${id}${kind === "number" ? ">=" : "="}${value}`))]];
  });
}

/** What can be taken of a day with one press: {name, first, last}, all of it first, then the parts that its space names. */
function partsOf(day) {
  const whole = { name: say("book.whole-day"), starts: "00:00", ends: "24:00" };
  return [whole, ...day.space.day_parts].flatMap(({ name, starts, ends }) => {
    const columns = day.slots.flatMap(({ starts_at: from, ends_at: to }, at) => {
      const end = dateOf(to) === day.date ? clock(to) : "24:00";
      return at >= day.ahead && dateOf(from) === day.date && clock(from) >= starts && end <= ends ? [at] : [];
    });
    return columns.length ? [{ name, first: columns[0], last: columns[columns.length - 1] }] : [];
  });
}

/** The end of a slot as a wall clock; with its offset when the next slot's beginning needs one. */
function endName(day, at) {
  return day.slots[at + 1]?.from === day.slots[at].to ? day.slots[at + 1].name : clock(day.slots[at].ends_at);
}
