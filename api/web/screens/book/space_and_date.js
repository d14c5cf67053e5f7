// The booking screen's space dropdown and date picker.

import { DatePicker, dayInWords, monthOf, weekdayOf } from "../../lib/date_picker.js";
import { el, inSteps, setOptions } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { browserTimeFormat, daysAfter, foreignZone, localText, today } from "../../lib/time.js";
import { hoursOn } from "./day.js";

const HORIZON_DAYS = 3660; // The booking horizon for spaces that set none, and the upper bound for all others.

/** Return how many days ahead the user may book in this space. */
const horizonOf = (space, user) =>
  user?.role === "admin" ? HORIZON_DAYS : Math.min(space.policy.horizon_days ?? HORIZON_DAYS, HORIZON_DAYS);

export class SpaceAndDate {
  /**
   * Create the controls. `visit(spaceId, date)` is called when the user picks a space or a date; `date` is null when
   * the space changes.
   */
  constructor(visit) {
    this.spaces = el("select", {
      class: "book-space",
      "aria-label": translate("book.space"),
      on: { change: ({ target }) => visit(target.value, null) },
    });
    this.zone = el("p", { class: "quiet book-zone" });
    this.days = new DatePicker((date) => visit(this.spaces.value, date));
    this.head = el("div", { class: "book-head" }, this.spaces, this.zone);
  }

  /**
   * Warm up the date input and the Intl APIs, one per task. Each loads locale or time zone data on first use, and
   * together they would block the main thread.
   */
  prepare({ timezone }) {
    return inSteps(
      () => this.days.input.setAttribute("type", "date"),
      () => Intl.DateTimeFormat.supportedLocalesOf("en"),
      () => weekdayOf("2000-01-01"),
      () => today(timezone),
      browserTimeFormat,
      () => dayInWords("2000-01-01") + monthOf("2000-01-01"),
    );
  }

  /**
   * Show the selected space and date. The time zone label uses the UTC offset at `slot` (the day's first slot), or at
   * noon if no slot is given.
   * @param {any} [slot]
   */
  draw(spaces, space, date, user, slot) {
    const instant = slot?.starts_at ?? localText(Date.parse(`${date}T12:00Z`), space.timezone);
    const zone = foreignZone(space.timezone, instant);
    this.zone.textContent = zone && translate("book.zone", { zone });
    // Skip redundant redraws: this method runs before a day's data has loaded, and again afterwards.
    const state = `${space.id} ${date} ${today(space.timezone)} ${user?.role}`;
    if (spaces === this.listed && state === this.state) return;
    this.listed = spaces;
    this.state = state;
    setOptions(
      this.spaces,
      spaces.map(({ id, name }) => [id, name]),
      space.id,
    );
    this.spaces.disabled = spaces.length < 2;
    const first = today(space.timezone);
    const max = daysAfter(first, horizonOf(space, user));
    this.days.draw({
      value: date,
      today: first,
      min: first,
      max,
      isOpen: (day) => Boolean(hoursOn(space, day)),
    });
  }
}
