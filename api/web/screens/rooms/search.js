// The search for a room that is free at a given time on the displayed day, with the nearest other times as a fallback.

import { acts, item, itemList, load, rowButton } from "../../lib/components.js";
import { choice, el, fill } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { clock, dateOf, dayName, durationName, hoursName, localText, timeName } from "../../lib/time.js";
import { problemText } from "../../lib/ui.js";
import { field } from "../admin/forms.js";
import { featuresOf } from "../book/labels.js";
import { roomOf } from "./attendees.js";
import { refill } from "./booking.js";

const USUAL_MINUTES = 60;
// If less than this remains of the current slot, a search for "Now" adds one more slot.
const SHORTEST_REST_MS = 10 * 60_000;
const NOW = "now";

export class RoomSearch {
  /** @type {any} */
  day = null;
  turn = 0;

  /** Create the search form. `onBook(offer)` is called when the user clicks a result's Book button. */
  constructor(onBook) {
    this.onBook = onBook;
    this.time = choice([], "", { name: "time" });
    this.minutes = choice([], "", { name: "minutes" });
    this.people = el("input", {
      type: "number",
      name: "people",
      min: 1,
      max: 1000,
      value: 2,
      required: true,
    });
    this.results = el("div", { class: "rooms-results", tabindex: -1, "aria-live": "polite" });
    this.node = el(
      "section",
      { "aria-labelledby": "rooms-find" },
      el("h2", { id: "rooms-find", text: translate("rooms.find") }),
      el(
        "div",
        { class: "rooms-search", on: { change: () => this.run() } },
        field(translate("mine.time"), this.time),
        field(translate("mine.length"), this.minutes),
        field(translate("rooms.people"), this.people),
      ),
      this.results,
    );
  }

  /** Update the form for this `Day` and run the search. With `now`, the day must be today and the start is set to "Now". */
  show(day, now = false) {
    this.day = day;
    const times = day.slots
      .filter(
        (slot, column) =>
          column >= day.ahead && column !== day.running && dateOf(slot.starts_at) === day.date,
      )
      .map((slot) => clock(slot.starts_at));
    const options = [...new Set(times)].map((time) => [time, timeName(time)]);
    const offersNow = day.running >= 0 || now;
    refill(this.time, offersNow ? [[NOW, translate("book.now")], ...options] : options, times[0]);
    if (now) this.time.value = NOW;
    return this.run();
  }

  /**
   * Build the search query from the form. If no slot can be chosen, use the current hour, so that the nearest free
   * times are returned.
   */
  query() {
    const { space, date, slots, running } = this.day;
    const current = this.time.value === NOW ? slots[running] : null;
    const column = current ? running : slots.findIndex((slot) => clock(slot.starts_at) === this.time.value);
    const most = column < 0 ? Math.ceil(USUAL_MINUTES / space.slot_minutes) : slots.length - column;
    const lengths = Array.from({ length: most }, (_, index) => (index + 1) * space.slot_minutes);
    refill(
      this.minutes,
      lengths.filter((length) => length <= 24 * 60).map((length) => [String(length), durationName(length)]),
      String(USUAL_MINUTES),
    );
    const extra = current && current.to - Date.now() < SHORTEST_REST_MS;
    const hourNow = `${localText(Date.now(), space.timezone).slice(11, 13)}:00`;
    return {
      space_id: space.id,
      date,
      time: column < 0 ? hourNow : clock(slots[column].starts_at),
      minutes: String(
        Math.min(
          Number(this.minutes.value) + (extra ? space.slot_minutes : 0),
          most * space.slot_minutes,
          24 * 60,
        ),
      ),
      people: this.people.value,
      here: String(Boolean(current)),
      explain: String(column >= 0),
    };
  }

  run() {
    this.turn += 1;
    const { turn, day } = this;
    const note = (...texts) => el("p", { class: "quiet", text: texts.filter(Boolean).join(" ") });
    return load(this.results, async () => {
      const query = this.query();
      const capacity = Math.max(...day.rows.map(({ seat }) => seat.capacity));
      if (!this.people.validity.valid) return fill(this.results, note(translate("rooms.howMany")));
      if (Number(query.people) > capacity)
        return fill(this.results, note(translate("rooms.tooMany", { capacity })));
      const closed = translate(this.time.value === NOW ? "rooms.closedNow" : "rooms.closed");
      const {
        items = [],
        alternatives = [],
        reason = query.explain === "false" && closed,
      } = await findRooms(query);
      if (turn !== this.turn) return null;
      const rows = (items.length ? items : alternatives).map((offer) => this.offerRow(offer));
      const summary = alternatives.length
        ? note(reason || translate("rooms.taken"), translate("rooms.nearest"))
        : note(reason || translate("rooms.none"));
      return fill(this.results, !items.length && summary, rows.length && itemList(rows));
    });
  }

  offerRow(offer) {
    const [room, date] = [roomOf(offer), dateOf(offer.starts_at)];
    const hours = hoursName(offer.starts_at, offer.ends_at);
    const when = date === this.day.date ? hours : `${dayName(date, "weekday")}, ${hours}`;
    const label = room?.label ?? offer.seat_id;
    const book = rowButton(translate("book.confirm"), `${label}, ${when}`, () => this.onBook(offer), "main");
    return item(
      { room: offer.seat_id, state: "free" },
      `${label} · ${when}`,
      [],
      room && featuresOf(this.day.space, room),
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
