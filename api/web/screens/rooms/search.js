// The search for a room that is free at a given time on the displayed day, with the nearest other times as a fallback.

import { actingFor } from "../../lib/acting.js";
import { clusterNow } from "../../lib/clock.js";
import { acts, item, itemList, load, rowButton } from "../../lib/components.js";
import { el, fill, quietLine, refill, withTimes } from "../../lib/dom.js";
import { field } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { api, filled } from "../../lib/requests.js";
import { clock, dayName, hoursName, localText } from "../../lib/time.js";
import { problemText, toast } from "../../lib/ui.js";
import { AnswerLine } from "../answers/line.js";
import { lengthOf } from "../book/day.js";
import { featuresOf } from "../book/labels.js";
import { wish } from "../book/requests.js";
import { otherHoursText, reasonOf, summaryOf } from "../book/sentences.js";
import { TimeChoice } from "../book/time_choice.js";
import { toastJoined } from "../mine/actions.js";
import { waitlistCostText } from "../passes/cost.js";
import { roomOf } from "./attendees.js";

const USUAL_MINUTES = 60;
const DAY_MINUTES = 24 * 60; // The longest time that the API searches for.

export class RoomSearch {
  /** @type {any} */
  day = null;
  /** @type {any} The chosen slots as {first, last}, or null if the day has none left. */
  hours = null;
  turn = 0;

  /**
   * Create the search form. `onChoice()` is called when the user changes the hours of `choice`, and `onBook(offer)`
   * when the user clicks a result's Book button.
   */
  constructor({ choice, onChoice, onBook }) {
    this.choice = choice;
    this.onBook = onBook;
    this.notice = el("p", { class: "warn", role: "status" });
    const setHours = (hours, tapped) => {
      this.hours = choice.tap(this.day, hours, tapped);
      onChoice();
      this.run();
    };
    this.time = new TimeChoice(setHours, { counts: "rooms", offersFull: true });
    this.people = el("input", {
      type: "number",
      name: "people",
      min: 1,
      max: 1000,
      value: 2,
      required: true,
      on: { change: () => this.day && this.run() },
    });
    this.results = el("div", { class: "rooms-results", tabindex: -1, "aria-live": "polite" });
    this.node = el(
      "section",
      { class: "rooms-search single-column", "aria-label": translate("rooms.find") },
      this.time.node,
      this.notice,
      field(translate("rooms.people"), this.people),
      this.results,
    );
  }

  /** Update the form for this `Day` and run the search. Hours that the user has chosen carry over to another date. */
  show(day) {
    const keepsHours = this.hours && this.day.date === day.date;
    const kept = keepsHours && day.sameHours(this.day, this.hours);
    this.day = day;
    this.hours =
      kept ||
      this.choice.hoursOn(day, 0) ||
      day.firstFreeHours(
        (first, last) => this.rooms.some((row) => day.over(row, first, last) === "free"),
        0,
        this.choice.minutes || USUAL_MINUTES,
      );
    return this.run();
  }

  /** The rows of the rooms that are large enough. */
  get rooms() {
    const { rows } = this.day;
    return [...rows.keys()].filter((row) => rows[row].seat.capacity >= Number(this.people.value));
  }

  /** Return the last slot of a meeting from slot `first`. It has the chosen duration, as far as the room is free. */
  lastSlotFrom(row, first) {
    let { last } = this.day.hoursFrom(first, this.choice.minutes || 1);
    while (last > first && this.day.over(row, first, last) !== "free") last -= 1;
    return last;
  }

  drawTime() {
    const { day, hours, rooms } = this;
    this.time.node.hidden = !hours;
    const otherHours = hours ? otherHoursText(this.choice, day, hours) : "";
    fill(this.notice, withTimes(otherHours)).hidden = !otherHours;
    if (!hours) return;
    this.time.draw({
      day,
      hours,
      ...day.limits(0),
      longest: Math.min(day.longest(0), Math.floor(DAY_MINUTES / day.space.slot_minutes)),
      countFree: (first, last) => rooms.filter((row) => day.isVacant(row, first, last)).length,
    });
  }

  /**
   * Build the search query from the form. If no slot can be chosen, use the current hour, so that the nearest free
   * times are returned.
   */
  query() {
    const { space, date, slots, running } = this.day;
    const { hours } = this;
    const query = {
      space_id: space.id,
      date,
      people: this.people.value,
      explain: Boolean(hours),
      ...filled({ user_id: actingFor() }),
    };
    if (!hours) {
      const time = `${localText(clusterNow(), space.timezone).slice(11, 13)}:00`;
      return { ...query, time, minutes: Math.ceil(USUAL_MINUTES / space.slot_minutes) * space.slot_minutes };
    }
    return {
      ...query,
      time: clock(slots[hours.first].starts_at),
      minutes: lengthOf(hours) * space.slot_minutes,
      here: hours.first === running,
    };
  }

  run() {
    this.drawTime();
    this.turn += 1;
    const { turn, day } = this;
    const note = (...texts) => quietLine(texts.filter(Boolean).join(" "));
    return load(this.results, async () => {
      const query = this.query();
      const capacity = Math.max(...day.rows.map(({ seat }) => seat.capacity));
      if (!this.people.validity.valid) return fill(this.results, note(translate("rooms.howMany")));
      if (Number(query.people) > capacity)
        return fill(this.results, note(translate("rooms.tooMany", { capacity })));
      const {
        items = [],
        alternatives = [],
        reason = !query.explain && translate("rooms.closed"),
      } = await findRooms(query);
      if (turn !== this.turn) return null;
      const rows = (items.length ? items : alternatives).map((offer) => this.offerRow(offer));
      if (!reason) rows.push(...this.takenRows());
      // The API reports only that a room is taken, even if the user's passes or limits rule out all other times.
      const refusal = this.hours && day.refusal(this.hours.first, this.hours.last, this.rooms[0]);
      const summary = alternatives.length
        ? note(reason || translate("rooms.taken"), translate("rooms.nearest"))
        : note(reason || (refusal ? reasonOf(refusal) : translate("rooms.none")));
      return refill(
        this.results,
        [query, items, alternatives],
        !items.length && summary,
        rows.length && itemList(rows),
      );
    });
  }

  /** Build a row with a waitlist button for each room that is taken at the chosen time, unless that time has begun. */
  takenRows() {
    const { day } = this;
    const { first, last } = this.hours;
    if (first === day.running) return [];
    const taken = this.rooms.filter((row) => day.over(row, first, last) === "taken");
    return taken.map((row) => {
      const { seat } = day.rows[row];
      const place = day.place(row, first, last);
      const wait = rowButton(translate("book.wait-room"), seat.label, () => waitFor(place), "quiet");
      const title = translate("book.is-taken", { seat: seat.label });
      return item({ takenRoom: seat.id }, title, [waitlistCostText(place)], this.describe(seat), acts(wait));
    });
  }

  /** Return a room's size and features. The text omits what all rows have in common: being a room, and a shared zone. */
  describe(room) {
    const { space, rows } = this.day;
    const isZoneShared = rows.length > 1 && rows.every(({ seat }) => seat.zone === room.zone);
    const features = featuresOf(space, { ...room, capacity: null, zone: isZoneShared ? "" : room.zone });
    return [translate("rooms.holds", { capacity: room.capacity }), features].filter(Boolean).join(" · ");
  }

  offerRow(offer) {
    const room = roomOf(offer);
    const date = dayName(offer.starts_at, "weekday");
    const hours = hoursName(offer.starts_at, offer.ends_at);
    const label = room?.label ?? offer.seat_id;
    const book = rowButton(
      translate("book.confirm"),
      `${label}, ${date}, ${hours}`,
      () => this.onBook(offer),
      "main",
      { "data-harmless": true },
    );
    return item(
      { room: offer.seat_id, state: "free" },
      label,
      [el("span", { class: "rooms-when" }, `${date}, `, el("b", { text: hours }))],
      room && this.describe(room),
      acts(book),
    );
  }
}

/**
 * Search for free rooms and return the response body. If a rule forbids the requested time, return {reason,
 * alternatives} instead.
 */
async function findRooms(query) {
  try {
    return await api.get(`/api/v1/rooms?${new URLSearchParams(query)}`);
  } catch (problem) {
    if (!problem.body?.alternatives) throw problem;
    return { alternatives: problem.body.alternatives, reason: problemText(problem) };
  }
}

async function waitFor(place) {
  const what = summaryOf(place);
  const answers = await new AnswerLine().ask(place, actingFor(), what, translate("week.wait"));
  const entry = await api.post("/api/v1/waitlist", { ...wish(place, actingFor()), ...answers });
  if (entry.status === "promoted") toast(translate("book.promoted", { what }));
  else toastJoined(entry, translate("book.in-line", { what, ahead: entry.position - 1 }));
}
