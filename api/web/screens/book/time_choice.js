// The time control of every screen and dialog that books: a duration, then the start times, each with the number of
// seats that are free for that long. The owner keeps the chosen hours, and draws the control again when they change.
// The limits come from `Day.limits`.

import { choice, el, fill, find, icon, setText } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { pick } from "../../lib/picks.js";
import { clock, dateOf, durationName, shortTime } from "../../lib/time.js";
import { button } from "../../lib/ui.js";
import { lengthOf } from "./day.js";
import { slotName } from "./labels.js";

const WHOLE_DAY = { starts: "00:00", ends: "24:00" };
const USUAL_MINUTES = [30, 60, 120, 180, 240];
const MORNING = "07:00"; // Where a day begins at midnight, earlier starts are folded, so that the daytime is in view.
const MAX_USUAL = 4; // With the whole day and the dropdown, so many durations fill a phone's row.

/**
 * @typedef {{ first: number, last: number }} Hours the indexes of the first and the last slot
 *
 * @typedef {object} Offer
 * @property {import("./day.js").Day} day
 * @property {Hours} hours the chosen hours
 * @property {(first: number, last: number) => number} countFree the number of seats that are free for these slots
 * @property {(first: number, last: number) => boolean} [isRefused] whether a limit forbids these slots
 * @property {number} [earliest] the first slot to offer; by default the first that is not past
 * @property {number} [longest] the most slots that a booking may have
 */

let controls = 0;

export class TimeChoice {
  /** @type {any} The offer that was drawn last. */
  offer = null;
  /** @type {any[]} The durations that have a chip: {name, slots}, or {name, hours, starts, ends} for a part of the day. */
  durations = [];
  /** @type {any} The duration that the user picked last. Two chips can mean the same hours. */
  picked = null;
  showsNight = false;
  earlier = button(translate("time.earlier"), () => this.unfoldNight(), "quiet time-earlier");
  drawn = { durations: "", starts: "" };

  /**
   * `onChange(hours, tapped)` reports a tap; `tapped` is "start", "length", or {starts, ends} for a part of the day.
   * `counts` says what the numbers count; a control for one seat has none. With `offersFull`, a start without a free
   * seat can be picked too, as for the waitlist.
   * @param {(hours: Hours, tapped: any) => unknown} onChange
   * @param {{ counts?: "desks" | "rooms", offersFull?: boolean }} options
   */
  constructor(onChange, { counts, offersFull = false } = {}) {
    controls += 1;
    this.id = controls;
    this.onChange = onChange;
    this.counts = counts;
    this.offersFull = offersFull;
    this.lengths = el("div", { class: "time-lengths" });
    this.starts = el("div", { class: "time-starts" });
    const group = (text, chips) => el("fieldset", { class: "picks" }, el("legend", { text }), chips);
    this.node = el(
      "div",
      { class: "time-choice" },
      group(translate("mine.length"), this.lengths),
      group(translate("mine.time"), this.starts),
    );
  }

  /** The chosen duration, in slots. */
  get slots() {
    return lengthOf(this.offer.hours);
  }

  /** @param {Offer} offer */
  draw(offer) {
    this.offer = { longest: Infinity, earliest: offer.day.ahead, ...offer };
    this.drawDurations();
    this.drawStarts();
  }

  /** Apply a duration. The start stays, unless the booking would then end after closing time. */
  pickDuration(duration) {
    const { day, hours } = this.offer;
    this.picked = duration;
    if (duration.hours) {
      this.onChange(duration.hours, duration);
      return;
    }
    const first = Math.min(hours.first, day.slots.length - duration.slots);
    this.onChange({ first, last: first + duration.slots - 1 }, "length");
  }

  drawDurations() {
    const { day, earliest, hours, longest } = this.offer;
    const most = Math.max(1, Math.min(longest, day.slots.length - Math.min(earliest, hours.first)));
    const durations = durationsOf(day, earliest, most);
    const state = JSON.stringify([durations, most]);
    if (state !== this.drawn.durations) {
      this.drawn.durations = state;
      this.durations = durations;
      const chips = durations.map((duration) => this.durationChip(duration));
      fill(this.lengths, chips, this.dropdown(most));
    }
    const parts = this.durations.filter(
      (part) => part.hours?.first === hours.first && part.hours.last === hours.last,
    );
    const matches = [...this.durations.filter(({ slots }) => slots === this.slots), ...parts];
    const chosen = matches.includes(this.picked) ? this.picked : matches[0];
    for (const [at, duration] of this.durations.entries())
      find(this.lengths.children[at], "input").checked = duration === chosen;
    const select = find(this.lengths, "select");
    select.value = this.slots;
    select.classList.toggle("chosen", !chosen);
    select.parentNode.hidden = Boolean(chosen) && most === 1;
    setText(select.nextSibling.firstChild, chosen ? "" : nameOfSlots(day, this.slots));
  }

  durationChip(duration) {
    // A tap on the checked chip counts too, because the page may have checked it in place of the user's choice.
    const click = () => this.pickDuration(duration);
    const chip = pick({ name: `duration-${this.id}`, on: { click } }, duration.name);
    chip.classList.toggle("named", Boolean(duration.hours));
    return chip;
  }

  /** Build the last chip, which lists every duration up to `most` slots. */
  dropdown(most) {
    const options = Array.from({ length: most }, (_, at) => [at + 1, nameOfSlots(this.offer.day, at + 1)]);
    const label = translate("time.otherLength");
    const select = choice(options, this.slots, { name: "slots", "aria-label": label, title: label });
    select.addEventListener("change", () => this.pickDuration({ slots: Number(select.value) }));
    return el("label", {}, select, el("span", { "aria-hidden": "true" }, "", icon("down")));
  }

  /** Update the start times in place where possible, so that a live update takes neither the focus nor a tap. */
  drawStarts() {
    const { day, earliest, hours, countFree, isRefused } = this.offer;
    const columns = [...day.slots.keys()].filter((first) => {
      const fits = first >= earliest && first + this.slots <= day.slots.length;
      return first === hours.first || (fits && dateOf(day.slots[first].starts_at) === day.date);
    });
    const state = JSON.stringify([day.running, columns, columns.map((first) => day.slots[first].starts_at)]);
    if (state !== this.drawn.starts) {
      this.drawn.starts = state;
      fill(
        this.starts,
        columns.map((first) => this.startChip(first)),
        this.earlier,
      );
    }
    const timeOf = (first) => clock(day.slots[first].starts_at);
    this.showsNight ||= timeOf(hours.first) < MORNING;
    const foldsNight = !this.showsNight && timeOf(columns[0]) === "00:00" && columns[0] !== day.running;
    this.earlier.hidden = !foldsNight;
    for (const [at, first] of columns.entries()) {
      const chip = this.starts.children[at];
      chip.toggleAttribute("hidden", foldsNight && timeOf(first) < MORNING);
      const last = first + this.slots - 1;
      const count = countFree(first, last);
      const isForbidden = Boolean(isRefused?.(first, last));
      const isFull = !count || isForbidden;
      const input = find(chip, "input");
      input.checked = first === hours.first;
      if (!this.offersFull) input.disabled = isFull;
      chip.classList.toggle("full", isFull);
      setText(find(chip, "small"), isForbidden ? "—" : this.countText(count));
    }
  }

  unfoldNight() {
    this.showsNight = true;
    this.drawStarts();
    find(this.starts, "input:enabled")?.focus();
  }

  startChip(first) {
    const { slots, running } = this.offer.day;
    const click = () => this.onChange({ first, last: first + this.slots - 1 }, "start");
    const name = first === running ? translate("book.now") : shortTime(slotName(slots[first]));
    return pick(
      { name: `start-${this.id}`, value: slots[first].starts_at, on: { click } },
      `${name} `,
      el("small"),
    );
  }

  countText(count) {
    if (!count) return translate("book.state.taken");
    return this.counts ? translate(`time.free.${this.counts}`, { count }) : "";
  }
}

const nameOfSlots = (day, slots) => durationName(slots * day.space.slot_minutes);

/** Return the usual durations, the whole day and the space's named parts of the day, as far as they fit in `most` slots. */
function durationsOf(day, earliest, most) {
  const isLastRunning = earliest === day.running && earliest === day.slots.length - 1;
  const hasBegun = earliest > 0 || isLastRunning;
  const wholeDay = { ...WHOLE_DAY, name: translate(hasBegun ? "book.rest-of-day" : "book.whole-day") };
  const parts = [wholeDay, ...day.space.day_parts]
    .map((part) => ({ ...part, hours: day.between(part.starts, part.ends, earliest) }))
    .filter(({ hours }) => hours && lengthOf(hours) <= most);
  if (day.slots.length === 1 || isLastRunning) return parts;
  const lengths = new Set(USUAL_MINUTES.map((minutes) => Math.ceil(minutes / day.space.slot_minutes)));
  const usual = [...lengths].filter((slots) => slots <= most).slice(0, MAX_USUAL);
  return [...usual.map((slots) => ({ name: nameOfSlots(day, slots), slots })), ...parts];
}
