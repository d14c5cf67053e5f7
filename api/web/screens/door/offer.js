// The part of a seat's page that books the seat for today. It opens on about an hour from now, so one tap takes a free seat.

import { clusterNow } from "../../lib/clock.js";
import { el, setText, stack } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { user } from "../../lib/session.js";
import { endName } from "../../lib/time.js";
import { button, toast } from "../../lib/ui.js";
import { AnswerLine } from "../answers/line.js";
import { ownDesksOf } from "../book/offer.js";
import { wish } from "../book/requests.js";
import { obstacleText, ownDeskText } from "../book/sentences.js";
import { summaryLines } from "../book/summary.js";
import { confirmIfFinal } from "../book/terms.js";
import { TimeChoice } from "../book/time_choice.js";
import { placeName } from "../mine/labels.js";
import { sendBooking } from "../outcome/index.js";
import { costLine } from "../passes/cost.js";

const HOUR_MS = 3_600_000;

export class SeatOffer {
  /** @type {any} */
  day = null;
  /** @type {any} The slots to book as {first, last}, or null if the day has none left. */
  hours = null;
  /** @type {any[]} The user's live bookings. */
  bookings = [];
  /** @type {any} */
  coming = null;
  isTimeChosen = false;
  answers = new AnswerLine();
  warning = el("p", { class: "warn", role: "status" });

  /** `reload` is called after a request to book. */
  constructor(space, seat, reload) {
    this.seat = seat;
    this.reload = reload;
    this.time = new TimeChoice((hours) => {
      this.hours = hours;
      this.isTimeChosen = true;
      this.draw();
    });
    this.button = button("", () => this.book(), "main", { data: { act: "take" } });
    this.cost = costLine(space.id, {
      onUnaffordable: () => {
        this.button.disabled = true;
      },
    });
    this.summary = summaryLines(this.cost);
    this.node = stack(this.time.node, this.summary.node, this.answers.node, this.warning, this.button);
  }

  get row() {
    return this.day.rowOf.get(this.seat.id);
  }

  get place() {
    return { ...this.day.place(this.row, this.hours.first, this.hours.last), user_id: user().id };
  }

  isFree = (first, last) => this.day.over(this.row, first, last) === "free";

  /**
   * Show a newly read day. `coming` is the user's later booking of the seat. Return whether any time is left.
   */
  show(day, bookings, coming) {
    this.coming = coming;
    const kept = this.isTimeChosen && this.hours && day.sameHours(this.day, this.hours);
    this.day = day;
    this.bookings = bookings;
    this.hours = kept || this.hourFromNow() || day.firstFreeHours(this.isFree, this.row);
    if (this.hours) this.draw();
    return Boolean(this.hours);
  }

  /** Return the free slots from the one in progress to the end nearest to an hour from now, or null. */
  hourFromNow() {
    const { running: first, slots } = this.day;
    if (first < 0 || !this.isFree(first, first)) return null;
    const distance = (at) => Math.abs(slots[at].to - clusterNow() - HOUR_MS);
    let last = first;
    while (this.isFree(first, last + 1) && distance(last + 1) < distance(last)) last += 1;
    return { first, last };
  }

  draw() {
    const { day, hours, place, row } = this;
    const limits = day.limits(row);
    this.time.draw({
      day,
      hours,
      ...limits,
      // A start during an outage must not be called taken.
      isRefused: (first, last) => limits.isRefused(first, last) || day.over(row, first, last) === "closed",
      countFree: (first, last) => Number(day.isVacant(row, first, last)),
    });
    const obstacle = obstacleText(day, { row, ...hours });
    this.summary.show(place, obstacle);
    this.answers.show(place);
    const ownDesks = obstacle || this.seat.capacity ? [] : ownDesksOf(this);
    this.warning.textContent = ownDesks.map((own) => ownDeskText(day, own, true)).join(" ");
    this.warning.hidden = !ownDesks.length;
    this.button.disabled = Boolean(obstacle);
    this.button.dataset.state = day.over(row, hours.first, hours.last);
    const label = place.here
      ? translate("door.take", { until: endName(place.ends_at) })
      : translate("book.confirm");
    // A member who comes early must not take this button for the check-in.
    const isEarly = place.here && place.ends_at === this.coming?.starts_at;
    this.button.classList.toggle("main", !isEarly);
    setText(this.button, isEarly ? translate("door.takeExtra", { until: endName(place.ends_at) }) : label);
    this.cost?.update({ seat_id: place.seat_id, starts_at: place.starts_at, slots: place.slots });
  }

  async book() {
    const { place } = this;
    const answers = await this.answers.ask(place, "", placeName(place), this.button.textContent);
    if (!(await confirmIfFinal(place))) return;
    this.isTimeChosen = !place.here; // A second tap must not book the next free hour.
    const body = { ...wish(place), here: place.here, ...answers };
    const booking = await sendBooking("/api/v1/bookings", body, place).finally(this.reload);
    this.answers.reset();
    if (booking.status === "requested") toast(translate("book.asked", { what: placeName(booking) }));
    else if (place.here)
      toast(translate("door.done", { seat: this.seat.label, until: endName(booking.ends_at) }));
    else toast(translate("book.done", { what: placeName(booking) }));
  }
}
