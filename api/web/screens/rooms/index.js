// Rooms: find a free one for a number of people at a time, and book it with a title and attendees.

import { apiRequest } from "../../lib/api.js";
import { el } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { go, hash } from "../../lib/route.js";
import { placeName, spaceOf, spaces } from "../../lib/spaces.js";
import { clock, dayName, daysAfter, durationName, hoursName, localText, today } from "../../lib/time.js";
import { empty, toast } from "../../lib/ui.js";
import { button, choice, field, fill, form, load } from "../admin/forms.js";
import { hoursOn } from "../book/day.js";
import { featuresOf } from "../book/labels.js";
import { costLine } from "../passes/cost.js";
import { attendeeField, roomOf, titleField, warnOfWithheld } from "./attendees.js";

const HAS_ROOMS = "rooms"; // in this browser, so that the header knows before the spaces are read
const USUAL_MINUTES = 60;
const WEEKS = [4, 8, 12]; // of a weekly meeting
const DAY_MINUTES = 24 * 60;
const DAYS_SEARCHED = 14; // for the first one that is open

const withRooms = async () =>
  (await spaces()).filter((each) => each.seats.some((seat) => seat.kind === "room"));
const noteRooms = () =>
  withRooms().then(
    (found) => (found.length ? localStorage.setItem(HAS_ROOMS, "yes") : localStorage.removeItem(HAS_ROOMS)),
    () => {}, // the screen that needs the spaces says so
  );
noteRooms();

const minutesOf = (text) => 60 * Number(text.slice(0, 2)) + Number(text.slice(3));
const clockOf = (minutes) =>
  [Math.floor(minutes / 60), minutes % 60].map((each) => String(each).padStart(2, "0")).join(":");

/** The slots of a date that have not begun, as minutes after midnight, and when it closes. */
function startsOn(space, date) {
  const hours = date && hoursOn(space, date);
  if (!hours) return { starts: [], closes: 0 };
  const [now, closes] = [localText(Date.now(), space.timezone), minutesOf(hours.closes)];
  const starts = [];
  for (let at = minutesOf(hours.opens); at + space.slot_minutes <= closes; at += space.slot_minutes)
    if (`${date}T${clockOf(at)}` > now) starts.push(at);
  return { starts, closes };
}

function firstDate(space) {
  const dates = Array.from({ length: DAYS_SEARCHED }, (_, days) => daysAfter(today(space.timezone), days));
  return dates.find((each) => startsOn(space, each).starts.length) ?? dates[0];
}

function reportSeries({ items }) {
  const booked = items.map((each) => each.booking).filter(Boolean);
  const days = items.filter((each) => !each.booking).map((each) => dayName(each.starts_at, "weekday"));
  const values = { booked: booked.length, all: items.length, days: days.join("; ") };
  toast(
    translate(days.length ? "rooms.seriesPart" : "rooms.seriesDone", values),
    days.length ? { kind: "bad" } : {},
  );
  warnOfWithheld({ attendees: booked.flatMap((each) => each.attendees) });
}

async function book(offer) {
  const [title, people] = [titleField(), attendeeField(offer.capacity)];
  const { space_id, seat_id, starts_at, slots } = offer;
  const cost = costLine(space_id);
  const weeks = choice(
    [
      ["", translate("rooms.once")],
      ...WEEKS.map((count) => [String(count), translate("rooms.weekly", { weeks: count })]),
    ],
    "",
    { name: "weeks" },
  );
  const updateCost = () => cost?.update({ seat_id, starts_at, slots }, Boolean(weeks.value));
  weeks.addEventListener("change", updateCost);
  updateCost();
  const made = await form({
    title: placeName(offer),
    content: [title.node, people.node, field(translate("book.repeat"), weeks), cost?.node],
    send: translate("book.confirm"),
    work: async () => {
      const body = { space_id, seat_id, starts_at, slots, subject: title.read(), ...people.read() };
      if (!weeks.value) return (await apiRequest("POST", "/api/v1/bookings", { body })).body;
      const series = { ...body, rrule: `FREQ=WEEKLY;COUNT=${weeks.value}`, mode: "free" };
      return (await apiRequest("POST", "/api/v1/series", { body: series })).body;
    },
  });
  if (!made) return false;
  if (made.items) reportSeries(made);
  else {
    toast(translate(made.status === "requested" ? "book.asked" : "book.done", { what: placeName(made) }));
    warnOfWithheld(made);
  }
  go("mine");
  return true;
}

function offerRow(offer, again) {
  const [space, room] = [spaceOf(offer.space_id), roomOf(offer)];
  const week = hash("week", {
    space: offer.space_id,
    seat: offer.seat_id,
    date: offer.starts_at.slice(0, 10),
  });
  return el(
    "li",
    { data: { room: offer.seat_id, state: "free" } },
    el(
      "div",
      { class: "what" },
      el("strong", { text: offer.label }),
      el("span", { text: hoursName(offer.starts_at, offer.ends_at) }),
      room && el("span", { class: "quiet", text: featuresOf(space, room) }),
    ),
    el(
      "div",
      { class: "acts" },
      el("a", { class: "button quiet", href: week, text: translate("book.week") }),
      button(translate("book.confirm"), async () => (await book(offer)) || again(), "main", {
        "aria-label": `${translate("book.confirm")}: ${offer.label}, ${clock(offer.starts_at)}`,
      }),
    ),
  );
}

/** Refill a list, keeping what is chosen if it is still there. */
function refill(select, options, otherwise) {
  const chosen = options.some(([value]) => value === select.value) ? select.value : otherwise;
  fill(
    select,
    options.map(([value, text]) => el("option", { value, text, selected: value === chosen })),
  );
}

function searchForm(known, wanted) {
  const space = choice(
    known.map((each) => [each.id, each.name]),
    wanted,
    { name: "space" },
  );
  const current = () => known.find((each) => each.id === space.value);
  const date = el("input", { type: "date", name: "date", required: true, value: firstDate(current()) });
  const [time, minutes] = [choice([], "", { name: "time" }), choice([], "", { name: "minutes" })];
  const people = el("input", { type: "number", name: "people", min: 1, max: 1000, value: 2, required: true });
  const results = el("div", { class: "rooms-results", tabindex: -1, "aria-live": "polite" });
  let turn = 0;

  function fit() {
    const { slot_minutes: slot, timezone } = current();
    const { starts, closes } = startsOn(current(), date.value);
    date.min = today(timezone);
    refill(
      time,
      starts.map((each) => [clockOf(each), clockOf(each)]),
    );
    const most = starts.length ? Math.floor(Math.min(DAY_MINUTES, closes - minutesOf(time.value)) / slot) : 0;
    const lengths = Array.from({ length: most }, (_, number) => (number + 1) * slot);
    refill(
      minutes,
      lengths.map((each) => [String(each), durationName(each)]),
      String(USUAL_MINUTES),
    );
  }

  const search = () =>
    load(results, async () => {
      turn += 1;
      const own = turn;
      fit();
      if (!people.validity.valid) return fill(results, empty(translate("rooms.howMany")));
      if (!time.value) return fill(results, empty(translate("rooms.closed")));
      const asked = new URLSearchParams({
        space_id: space.value,
        date: date.value,
        time: time.value,
        minutes: minutes.value,
        people: people.value,
        explain: "true",
      });
      const { items } = (await apiRequest("GET", `/api/v1/rooms?${asked}`)).body;
      if (own !== turn) return null;
      const rows = items.map((each) => offerRow(each, search));
      return fill(results, rows.length ? el("ul", { class: "items" }, rows) : empty(translate("rooms.none")));
    });

  const fields = el(
    "div",
    { class: "rooms-search", on: { change: search } },
    known.length > 1 && field(translate("rooms.space"), space),
    field(translate("rooms.date"), date),
    field(translate("rooms.start"), time),
    field(translate("rooms.length"), minutes),
    field(translate("rooms.people"), people),
  );
  return { nodes: [fields, results], search };
}

export default {
  path: "rooms",
  title: "rooms.nav",
  needs: "user",
  get hidden() {
    noteRooms();
    return !localStorage.getItem(HAS_ROOMS);
  },
  async show(container, parameters) {
    const body = el("div");
    container.append(el("header", { class: "view-head" }, el("h1", { text: translate("rooms.nav") })), body);
    await load(body, async () => {
      const known = await withRooms();
      if (!known.length) return fill(body, empty(translate("rooms.noRooms")));
      const { nodes, search } = searchForm(known, parameters.space || localStorage.getItem("book.space"));
      fill(body, nodes);
      return search();
    });
  },
};
