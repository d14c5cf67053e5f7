// The top of Book and Rooms: the space's address and opening hours, and the date picker.

import { booker } from "../../lib/acting.js";
import { DatePicker, dayInWords, monthOf, weekdayOf } from "../../lib/date_picker.js";
import { el, fill, inSteps, withTimes } from "../../lib/dom.js";
import { deskPolicy } from "../../lib/policies.js";
import { isAdmin } from "../../lib/session.js";
import { browserTimeFormat, daysAfter, today } from "../../lib/time.js";
import { hoursOn } from "./day.js";
import { aboutSpace } from "./sentences.js";

const HORIZON_DAYS = 3660; // The booking horizon for spaces that set none, and the upper bound for all others.

export class DayHead {
  /** `visit(date)` is called when the user picks a date. */
  constructor(visit) {
    this.about = el("p", { class: "quiet book-about" });
    this.title = el("h2", { class: "book-date" }); // It replaces the strip of dates beside the week.
    this.days = new DatePicker(visit);
    this.days.strip.before(this.title);
    this.node = el("div", { class: "book-head" }, this.about, this.days.node);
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

  /** Show a date. The dates on offer end at the horizon of `policy`, which does not bind administrators. */
  draw(space, date, policy = deskPolicy(space, booker())) {
    fill(this.about, withTimes(aboutSpace(space, date)));
    this.title.textContent = dayInWords(date);
    const first = today(space.timezone);
    const horizon = isAdmin() ? null : policy?.horizon_days;
    const max = daysAfter(first, Math.min(horizon ?? HORIZON_DAYS, HORIZON_DAYS));
    this.days.draw({
      value: date,
      today: first,
      min: first,
      max,
      isOpen: (day) => Boolean(hoursOn(space, day)),
    });
  }
}
