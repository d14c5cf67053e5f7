// The time picker: native dropdowns for the start and end, and a button for each named part of the day.

import { el, fill, setOptions } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { endName } from "../../lib/time.js";
import { button } from "../../lib/ui.js";

export class TimePicker {
  /** @type {any} */
  drawn = {};

  /** Create the picker. `set(first, last)` is called with the slot indexes that the user picks. */
  constructor(set) {
    this.set = set;
    const change = () => {
      const { day, first, last } = this.drawn;
      const [from, to] = [Number(this.from.value), Number(this.to.value)];
      // If the new start is after the end, move the end to keep the previous duration.
      set(from, to >= from ? to : Math.min(from + last - first, day.slots.length - 1));
    };
    this.from = el("select", { "aria-label": translate("book.from"), on: { change } });
    this.to = el("select", { "aria-label": translate("book.to"), on: { change } });
    const dash = el("span", { "aria-hidden": "true", text: "–" });
    this.node = el("span", { class: "book-time" }, this.from, dash, this.to);
    this.parts = el("span", { class: "book-parts", role: "group", "aria-label": translate("book.parts") });
  }

  /** Offer the day's remaining slots and mark the selected hours. `longest` is the maximum number of slots in a booking. */
  draw(day, { first, last }, longest) {
    const before = this.drawn;
    if (before.day === day && before.first === first && before.last === last) return;
    this.drawn = { day, first, last, parts: before.day === day ? before.parts : partsOf(day, longest) };
    const ahead = [...day.slots.keys()].slice(day.ahead);
    if (before.day !== day) {
      setOptions(
        this.from,
        ahead.map((at) => [at, at === day.running ? translate("book.now") : day.slots[at].name]),
      );
      fill(
        this.parts,
        this.drawn.parts.map((part) => button(part.name, () => this.set(part.first, part.last))),
      );
    }
    setOptions(
      this.to,
      ahead
        .filter((at) => at >= first && at <= Math.max(last, first + longest - 1))
        .map((at) => [at, slotEnd(day, at)]),
    );
    this.from.value = first;
    this.to.value = last;
    for (const [at, part] of this.drawn.parts.entries())
      this.parts.children[at].setAttribute(
        "aria-pressed",
        String(part.first === first && part.last === last),
      );
  }
}

/**
 * Return the whole day and the space's named day parts as [{name, first, last}], omitting any that are too long for one
 * booking.
 */
function partsOf(day, longest) {
  const whole = {
    name: translate(day.ahead > 0 ? "book.rest-of-day" : "book.whole-day"),
    starts: "00:00",
    ends: "24:00",
  };
  return [whole, ...day.space.day_parts].flatMap(({ name, starts, ends }) => {
    const hours = day.between(starts, ends);
    return hours && hours.last - hours.first < longest ? [{ name, ...hours }] : [];
  });
}

/**
 * Return the local end time of a slot. If the next slot is adjacent, use its name, which includes the UTC offset around
 * a daylight saving change.
 */
function slotEnd({ slots }, at) {
  const end = slots[at].ends_at;
  if (slots[at + 1]?.from === slots[at].to) return slots[at + 1].name;
  return endName(end);
}
