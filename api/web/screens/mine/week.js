// One's own week: seven days side by side, each booking as tall as it is long. Dragging a booking moves it, and
// its lower edge makes it longer or shorter. By keys, Enter picks it up, arrows move it, Shift with them changes how
// long it is, and Enter puts it down. A click or a tap opens the dialog that the list has, too.
//
// Where a booking can go is asked when it is picked up: the slots of its space, and when its seat is free. The
// cluster decides when it is put down, and only while nobody has changed it since (If-Match).

import { apiRequest } from "../../lib/api.js";
import { placeholder, trouble } from "../../lib/components.js";
import { clear, el, find, findAll } from "../../lib/dom.js";
import { followOwn, onReset } from "../../lib/event_stream.js";
import { translate } from "../../lib/i18n.js";
import { hash, note } from "../../lib/route.js";
import { isLive, placeName, spaceOf, spaces } from "../../lib/spaces.js";
import { clock, dateOf, dayName, daysAfter, foreignZone, hoursName, today } from "../../lib/time.js";
import { busy, toast } from "../../lib/ui.js";
import { statesFor } from "../book/moving.js";
import { meetingNotes } from "../rooms/attendees.js";
import { fixedDays } from "./assignments.js";
import { allPages } from "./data.js";
import { slotsOf, zoneOf } from "./labels.js";
import { moveBack, movePath, openMove } from "./move.js";

const DAYS = 7;
const [MORNING, EVENING] = [8, 20]; // shown at least
const HOUR_MS = 3_600_000;
const EDGE_PX = 10; // at the lower edge of a booking
const STILL_PX = 5; // a press that moves less is a click
const RELOAD_MS = 200; // events that come together are one reading

async function show(container, parameters) {
  const [first] = await spaces();
  const now = today(first?.timezone ?? "UTC");
  const isDate = /^\d{4}-\d\d-\d\d$/.test(parameters.date);
  const from = isDate && parameters.date > now ? parameters.date : now;
  note("mine/week", { date: from });
  /** @type {Record<string, any>} */
  const view = {
    dates: Array.from({ length: DAYS }, (_, days) => daysAfter(from, days)),
    bookings: [],
    held: null, // what is being moved
    turn: 0,
    timer: 0,
  };
  view.zone = el("p", { class: "quiet" });
  view.announcement = el("p", { class: "unseen", role: "status" });
  view.body = el("div", { class: "own-week" }, placeholder(3));
  const [, earlier] = [daysAfter(from, -DAYS), now].sort(); // what is past is in the history
  const to = (date) => hash("mine/week", { date });
  container.append(
    el(
      "header",
      { class: "view-head" },
      el("h1", { text: translate("week.own") }),
      el(
        "span",
        { class: "acts" },
        from > now && el("a", { class: "button", href: to(earlier), text: translate("week.before") }),
        el("a", { class: "button", href: to(daysAfter(from, DAYS)), text: translate("week.after") }),
        el("a", { class: "button quiet", href: hash("mine"), text: translate("week.list") }),
      ),
    ),
    view.zone,
    view.body,
    el(
      "p",
      { class: "quiet" },
      el("span", { class: "fine", text: translate("week.hint") }),
      el("span", { class: "coarse", text: translate("week.hintTouch") }),
    ),
    view.announcement,
  );
  view.again = () => {
    clearTimeout(view.timer);
    view.timer = setTimeout(() => read(view), RELOAD_MS);
  };
  const stops = [
    followOwn(["deskraft.booking", "deskraft.meeting", "deskraft.assignment"], view.again),
    onReset(view.again),
  ];
  await read(view);
  return () => {
    view.turn = -1;
    clearTimeout(view.timer);
    for (const stop of stops) stop();
  };
}

async function read(view) {
  if (view.held) return; // it is read when that is put down
  view.turn += 1;
  const { turn, dates } = view;
  const asked = new URLSearchParams({ from: dates[0], to: daysAfter(dates[DAYS - 1], 1) });
  try {
    const [{ items }, fixed] = await Promise.all([
      allPages(`/api/v1/bookings?${asked}`),
      fixedDays(dates),
      spaces(),
    ]);
    if (turn !== view.turn || view.held) return;
    if (view.pressed) return view.again(); // drawing would replace what is under the mouse
    view.bookings = items
      .filter((each) => isLive(each) || each.status === "completed")
      .concat(fixed)
      .sort((one, other) => Date.parse(one.starts_at) - Date.parse(other.starts_at));
    draw(view);
  } catch (problem) {
    if (turn === view.turn) clear(view.body).append(trouble(problem, () => read(view)));
  }
}

/** A wall clock as hours: 9.5 is half past nine. */
const hourOf = (time) => Number(time.slice(0, 2)) + Number(time.slice(3)) / 60;

const lengthOf = ({ starts_at: from, ends_at: to }) => (Date.parse(to) - Date.parse(from)) / HOUR_MS;

/** From which hour to which the days are shown: while any of the spaces is open where one has a booking. */
function hoursShown(bookings) {
  const open = bookings.flatMap((each) => Object.values(spaceOf(each.space_id)?.hours ?? {}).filter(Boolean));
  return [
    Math.min(MORNING, ...open.map(({ opens }) => Math.floor(hourOf(opens)))),
    Math.max(EVENING, ...open.map(({ closes }) => Math.ceil(hourOf(closes)))),
  ];
}

/** Bookings of one time stand side by side: the lane of each, and how many there are. */
function lanesOf(list) {
  /** @type {number[]} */
  const ends = [];
  const lanes = list.map((each) => {
    const free = ends.findIndex((end) => end <= Date.parse(each.starts_at));
    const lane = free < 0 ? ends.length : free;
    ends[lane] = Date.parse(each.ends_at);
    return lane;
  });
  return { lanes, count: ends.length };
}

function draw(view) {
  const at = /** @type {any} */ (document.activeElement)?.dataset.booking;
  const { bookings, dates } = view;
  [view.opens, view.closes] = hoursShown(bookings);
  const zones = new Set(bookings.map((each) => foreignZone(zoneOf(each), each.starts_at)));
  view.zone.textContent =
    zones.size > 1
      ? translate("week.zones")
      : zones.size
        ? [...zones][0] && translate("book.zone", { zone: [...zones][0] })
        : translate("mine.empty");
  view.body.style.setProperty("--hours", view.closes - view.opens);
  const hours = Array.from({ length: view.closes - view.opens }, (_, each) => view.opens + each);
  clear(view.body).append(
    el(
      "div",
      { class: "hours", "aria-hidden": "true" },
      hours.map((hour) => el("span", { text: `${hour}:00` })),
    ),
    ...dates.map((date) => {
      const list = bookings.filter((each) => dateOf(each.starts_at) === date);
      const { lanes, count } = lanesOf(list);
      const name = `week-${date}`;
      return el(
        "section",
        { "aria-labelledby": name, data: { date } },
        el(
          "h2",
          { id: name },
          el("a", {
            href: hash("book", { date }),
            text: dayName(date, "weekday"),
            title: translate("book.title"),
          }),
        ),
        el(
          "ul",
          {},
          list.map((each, number) => block(view, each, lanes[number] / count, 1 / count)),
        ),
      );
    }),
  );
  if (at) find(view.body, `[data-booking="${CSS.escape(at)}"]`)?.focus();
}

/** Put an element on a day: from an hour on, so many hours long, and its part of the width. */
function place(view, node, from, length, left = 0, width = 1) {
  const fields = { from: from - view.opens, long: Math.min(length, 24 - from), left, width };
  for (const [name, value] of Object.entries(fields)) node.style.setProperty(`--${name}`, String(value));
}

const canMove = (booking) =>
  !booking.organiser && isLive(booking) && slotsOf(booking) > 0 && Date.parse(booking.starts_at) > Date.now();

function block(view, booking, left, width) {
  const text = [
    el("b", { text: booking.seat_label }),
    " ",
    el("span", { text: hoursName(booking.starts_at, booking.ends_at) }),
    booking.fixed && el("span", { class: "fixed", text: translate("assignments.one") }),
  ];
  const data = { booking: booking.id };
  const name = [placeName(booking), booking.subject, ...meetingNotes(booking)].filter(Boolean).join(" · ");
  const node = el("li", { title: name });
  const button = canMove(booking)
    ? el("button", { type: "button", data }, text)
    : el("span", { class: booking.organiser ? "begun invited" : "begun", data }, text);
  node.append(button);
  place(view, node, hourOf(clock(booking.starts_at)), lengthOf(booking), left, width);
  if (!canMove(booking)) return node;
  button.addEventListener("pointerdown", (event) => press(view, booking, node, event));
  button.addEventListener("keydown", (event) => key(view, event));
  button.addEventListener("click", ({ detail }) => {
    if (detail && view.dragged) return; // it has been put down
    if (view.held) putDown(view);
    else if (detail === 0) pickUp(view, booking, node);
    else openMove(booking, view.again);
  });
  return node;
}

// Moving.

/** By date, the slots of a booking's space on the days that are shown, and whether its seat can be had then. */
async function roomFor({ dates }, booking) {
  const { space_id: space, starts_at: from, ends_at: to } = booking;
  const path = `/api/v1/spaces/${encodeURIComponent(space)}/availability?date=`;
  const isOwn = (at) => Date.parse(from) <= at && at < Date.parse(to);
  const answers = await Promise.all(dates.map((date) => apiRequest("GET", path + date)));
  return new Map(
    answers.map(({ body }) => {
      const seat = body.seats.find(({ id }) => id === booking.seat_id);
      const states = seat ? statesFor(spaceOf(space), booking, body.slots, seat) : [];
      const slots = body.slots.map((slot, at) => ({
        ...slot,
        hour: hourOf(clock(slot.starts_at)),
        free: states[at] === "free" || (states[at] === "mine" && isOwn(Date.parse(slot.starts_at))),
      }));
      return [body.date, slots];
    }),
  );
}

/** Hold a booking; resolves once it is known where it can go. */
async function pickUp(view, booking, node) {
  const held = {
    booking,
    node,
    room: null,
    date: dateOf(booking.starts_at),
    first: 0,
    count: slotsOf(booking),
  };
  view.held = held;
  node.classList.add("held");
  view.coming = busy(null, () => roomFor(view, booking));
  const room = await view.coming;
  if (view.held !== held) return;
  if (!room) {
    letGo(view);
    return;
  }
  const first = room.get(held.date)?.findIndex((slot) => slot.starts_at === booking.starts_at) ?? -1;
  if (first < 0) {
    letGo(view); // its day is cut otherwise by now
    openMove(booking, view.again);
    return;
  }
  Object.assign(held, { room, first });
  for (const [date, slots] of room)
    dayList(view, date).prepend(
      ...slots
        .filter((slot) => !slot.free)
        .map((slot) => {
          const shut = el("li", { class: "shut", "aria-hidden": "true" });
          place(view, shut, slot.hour, lengthOf(slot));
          return shut;
        }),
    );
  view.follow?.();
  if (!view.follow) view.announcement.textContent = translate("week.held", { what: placeName(booking) });
}

const dayList = (view, date) => find(view.body, `[data-date="${date}"] ul`);

/** Where what is held would be: as a booking, or null where its seat is not free. */
function goal({ booking, room, date, first, count }) {
  const slots = room.get(date).slice(first, first + count);
  if (slots.length < count || slots.some(({ free }) => !free)) return null;
  return { ...booking, starts_at: slots[0].starts_at, ends_at: slots[count - 1].ends_at };
}

/** Hold it over another place, within what the day has. */
function carry(view, date, first, count) {
  const { held } = view;
  const slots = held.room?.get(date);
  if (!slots?.length) return;
  held.date = date;
  held.count = Math.max(1, Math.min(count, slots.length));
  held.first = Math.max(0, Math.min(first, slots.length - held.count));
  const [begin, end] = [slots[held.first], slots[held.first + held.count - 1]];
  const isFree = goal(held) !== null;
  held.node.classList.toggle("off", !isFree);
  find(held.node, "span").textContent = hoursName(begin.starts_at, end.ends_at);
  place(view, held.node, begin.hour, lengthOf({ starts_at: begin.starts_at, ends_at: end.ends_at }));
  const list = dayList(view, date);
  if (held.node.parentNode !== list) {
    list.append(held.node);
    find(held.node, "button").focus({ preventScroll: true });
  }
  const where = `${dayName(date, "weekday")}, ${hoursName(begin.starts_at, end.ends_at)}`;
  view.announcement.textContent = isFree ? where : `${where}, ${translate("book.state.taken")}`;
}

function key(view, event) {
  const { held } = view;
  if (!held) return;
  const step = { ArrowUp: [0, -1], ArrowDown: [0, 1], ArrowLeft: [-1, 0], ArrowRight: [1, 0] }[event.key];
  if (event.key === "Escape" || event.key === "Tab") letGo(view);
  if (event.key === "Escape") event.preventDefault();
  if (!step) return;
  event.preventDefault();
  if (!held.room) return;
  const [days, slots] = step;
  if (event.shiftKey) carry(view, held.date, held.first, held.count + slots);
  else if (!days) carry(view, held.date, held.first + slots, held.count);
  else {
    const { hour } = held.room.get(held.date)[held.first];
    let date = daysAfter(held.date, days);
    while (held.room.get(date)?.length === 0) date = daysAfter(date, days); // closed
    carry(view, date, nearest(held.room.get(date) ?? [], hour), held.count);
  }
}

/** The slot that begins next to an hour. */
const nearest = (slots, hour) =>
  slots.reduce(
    (best, slot, at) => (Math.abs(slot.hour - hour) < Math.abs(slots[best].hour - hour) ? at : best),
    0,
  );

/** A mouse drags; a finger scrolls, and its tap opens the dialog. */
function press(view, booking, node, event) {
  if (event.pointerType !== "mouse" || event.button !== 0 || view.held) return;
  view.dragged = false;
  view.pressed = true;
  const box = node.getBoundingClientRect();
  const stretches = box.bottom - event.clientY < EDGE_PX;
  let at = event;
  const follow = () => {
    if (!view.held?.room) return;
    const { held } = view;
    const column = findAll(view.body, "section").find(
      (each) =>
        at.clientX >= each.getBoundingClientRect().left && at.clientX < each.getBoundingClientRect().right,
    );
    const list = find(column ?? node.closest("section"), "ul").getBoundingClientRect();
    const hourAt = (y) => view.opens + ((y - list.top) / list.height) * (view.closes - view.opens);
    const slots = held.room.get(stretches ? held.date : (column?.dataset.date ?? held.date));
    if (!slots?.length) return;
    if (stretches) {
      const last = nearest(slots, hourAt(at.clientY) - lengthOf(slots[held.first]));
      carry(view, held.date, held.first, Math.max(1, last - held.first + 1));
    } else
      carry(
        view,
        column?.dataset.date ?? held.date,
        nearest(slots, hourAt(at.clientY - (event.clientY - box.top))),
        held.count,
      );
  };
  const move = (now) => {
    at = now;
    if (view.held) follow();
    else if (Math.hypot(now.clientX - event.clientX, now.clientY - event.clientY) > STILL_PX) {
      view.dragged = true;
      view.follow = follow;
      pickUp(view, booking, node);
    }
  };
  const ends = new AbortController();
  const end = ({ type }) => {
    ends.abort();
    view.pressed = false;
    if (!view.held) return;
    if (type === "pointerup") putDown(view);
    else letGo(view);
  };
  addEventListener("pointermove", move, { signal: ends.signal });
  for (const type of ["pointerup", "pointercancel"]) addEventListener(type, end, { signal: ends.signal });
}

/** Everything is where it was. */
function letGo(view) {
  view.held = view.follow = null;
  view.announcement.textContent = "";
  draw(view);
}

async function putDown(view) {
  await view.coming;
  const { held } = view;
  if (!held?.room) return; // it could not be held
  const [{ booking }, now] = [held, goal(held)];
  const isSame = now && now.starts_at === booking.starts_at && now.ends_at === booking.ends_at;
  if (now && !isSame)
    await busy(find(held.node, "button"), async () => {
      const { body } = await apiRequest("POST", movePath(booking), {
        body: { seat_id: booking.seat_id, starts_at: now.starts_at, slots: held.count },
        etag: `"${booking.revision}"`,
      });
      view.bookings = view.bookings.map((each) => (each.id === body.id ? body : each));
      const back = () => moveBack(booking, slotsOf(booking), body, view.again);
      toast(translate("mine.moved", { what: placeName(body) }), {
        actions: [{ text: translate("mine.takeBack"), act: back }],
      });
    });
  else if (!now) toast(translate("week.notFree"), { kind: "bad" });
  letGo(view);
  view.again();
}

export default { path: "mine/week", title: "week.own", needs: "user", hidden: true, show };
