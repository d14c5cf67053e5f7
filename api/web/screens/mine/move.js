// The dialog that moves a booking. The user picks a day, length, time and seat, and sees the old and new values before
// confirming.
//
// Only free slots are offered; the booking's own slots count as free, so the new time may overlap the old. The cluster
// moves the booking atomically, and only if it has not changed since it was displayed (If-Match). Undoing is another
// move.

import { placeholder } from "../../lib/components.js";
import { dialog } from "../../lib/dialog.js";
import { choice, clear, el, fill, find } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { LiveData } from "../../lib/live.js";
import { dateInput } from "../../lib/pickers.js";
import { api, bookingPath, seriesPath } from "../../lib/requests.js";
import { user } from "../../lib/session.js";
import { spaceOf } from "../../lib/spaces.js";
import {
  clock,
  DAY_MS,
  dateOf,
  daysAfter,
  durationName,
  hoursName,
  offsetOf,
  timeName,
  today,
} from "../../lib/time.js";
import { button, problemText, toast } from "../../lib/ui.js";
import { guard } from "../../lib/unsaved.js";
import { field } from "../admin/forms.js";
import { readSlots } from "../book/day.js";
import { statesFor, suits, TIME_LIMITS } from "../book/moving.js";
import { costLine, isWithin, unpayableSeats } from "../passes/cost.js";
import { roomOf } from "../rooms/attendees.js";
import { scopeBody, scopeField } from "../rooms/scope.js";
import { undoOf } from "./actions.js";
import { placeName, slotsOf } from "./labels.js";
import { sendSeries } from "./series.js";

const MAX_SLOTS = 12; // The longest duration offered, in slots. A longer booking can also keep its current length.

/**
 * Open the move dialog. `done` is called after the booking has moved, or if it turns out to have changed meanwhile.
 * `series` is the booking's series, if it has other dates. Its dates can be moved together, so that attendees
 * get a single update; a desk's later dates can also be moved afterwards.
 * @param {any} booking
 * @param {() => unknown} done
 * @param {{ id: string, earlier: number, later: number } | null} series
 */
export function openMove(booking, done, series = null) {
  const space = spaceOf(booking.space_id);
  const form = {
    booking,
    space,
    done,
    series,
    page: null,
    unpayable: new Set(),
    slots: slotsOf(booking) || 1,
    start: booking.starts_at,
    seat: booking.seat_id,
  };
  form.date = dateInput({
    required: true,
    value: dateOf(booking.starts_at),
    min: today(space.timezone),
    on: { change: () => loadDay(form) },
  });
  const lengths = [...new Set([...Array(MAX_SLOTS).keys()].map((each) => each + 1).concat(form.slots))].sort(
    (one, other) => one - other,
  );
  const change = () => {
    form.slots = Number(length.value);
    if (form.page) drawChoices(form);
    loadDay(form); // The price and the dates that the booking reaches depend on the length.
  };
  const length = choice(
    lengths.map((each) => [each, durationName(each * space.slot_minutes)]),
    form.slots,
    { on: { change } },
  );
  form.scope = series ? scopeField(series, "one") : null;
  form.scope?.node.addEventListener("change", () => loadDay(form));
  form.choices = el("div", { class: "choices" }, placeholder(2));
  form.notice = el("div", { role: "status" });
  form.summary = el("p", { class: "becomes", "aria-live": "polite" });
  form.cost = costLine(booking.space_id);
  const content = el(
    "div",
    { class: "move" },
    el("p", { class: "quiet", text: placeName(booking) }),
    el(
      "div",
      { class: "row" },
      form.scope?.node,
      field(translate("mine.date"), form.date),
      field(translate("mine.length"), length),
    ),
    form.notice,
    form.choices,
    form.summary,
    form.cost?.node,
  );
  const opened = dialog({
    title: translate("mine.moveTitle"),
    content,
    actions: [
      { text: translate("mine.stay") },
      { text: translate("mine.move"), kind: "main", act: () => move(form) },
    ],
  });
  form.confirm = opened.querySelector("footer .main");
  form.confirm.disabled = true;
  form.live = new LiveData(form.choices, {
    key: () => form.date.value,
    read: (signal) => readDay(form, signal),
    draw: (data) => drawChoices(Object.assign(form, data)),
  });
  opened.addEventListener("close", form.live.stop);
  guard(content, () => !form.confirm.disabled);
  loadDay(form);
}

/** Fetch the slots of the chosen date, and of as many later dates as a booking of the chosen length can reach. */
async function readDay(form, signal) {
  const { booking, space, date, slots } = form;
  const days = Math.ceil((slots * space.slot_minutes * 60_000) / DAY_MS);
  const until = `${daysAfter(date.value, days)}T24:00`;
  const { body: page } = await readSlots(space, date.value, { until, signal });
  return { page, unpayable: await unpayableSeats(booking, page.slots, slots) };
}

function loadDay(form) {
  if (!form.date.value) return undefined;
  if (form.page?.date !== form.date.value) {
    form.page = null;
    form.confirm.disabled = true;
    form.summary.textContent = "";
  }
  return form.live.load();
}

function showMessage(form, text, ...more) {
  fill(form.notice, el("p", { class: "problem", text }), more);
}

/** Return the seats that are available for the chosen length, starting at slot `at`. */
function seatsAt(form, at) {
  const { booking, page, slots, space } = form;
  if (at + slots > page.slots.length) return [];
  const [from, to] = [Date.parse(booking.starts_at), Date.parse(booking.ends_at)];
  const isRoom = Boolean(roomOf(booking));
  // The limits in the response apply to the logged-in user, so check them only for that user's own booking.
  const isOwn = booking.user_id === user()?.id;
  const isRefused = (slot, step) =>
    (Date.parse(slot.starts_at) < from || Date.parse(slot.starts_at) >= to) &&
    TIME_LIMITS.includes((isRoom ? page.room_refusals : page.refusals)?.[at + step]?.code);
  if (isOwn && page.slots.slice(at, at + slots).some(isRefused)) return [];
  const rooms = new Map(space.seats.filter((seat) => seat.capacity).map((seat) => [seat.id, seat]));
  const alike = page.seats.filter(({ id }) =>
    isRoom ? suits(space, booking, rooms.get(id)) : !rooms.has(id),
  );
  const gainsTime = !isWithin(booking, page.slots[at], page.slots[at + slots - 1]);
  const payable = alike.filter(({ id }) => !(gainsTime && form.unpayable.has(id)));
  const repeats = isRepeated(form); // The preview of a series resolves clashes, also on this day.
  return payable.filter((seat) =>
    statesFor(space, booking, page.slots, seat)
      .slice(at, at + slots)
      .every((state, step) => {
        const begins = Date.parse(page.slots[at + step].starts_at);
        // Staff see the moved booking's slots as "taken" rather than "mine".
        const own = seat.id === booking.seat_id && begins >= from && begins < to;
        return state === "free" || ((own || repeats) && ["mine", "taken"].includes(state));
      }),
  );
}

function drawChoices(form) {
  const { page } = form;
  const times = page.slots.flatMap((slot, at) =>
    dateOf(slot.starts_at) === page.date ? [{ slot, seats: seatsAt(form, at) }] : [],
  );
  const free = times.filter((each) => each.seats.length);
  if (!free.some((each) => each.slot.starts_at === form.start)) {
    const sameClock = free.find((each) => clock(each.slot.starts_at) === clock(form.booking.starts_at));
    form.start = sameClock?.slot.starts_at ?? null; // Another time of day is for the user to choose.
  }
  const seats = times.find((each) => each.slot.starts_at === form.start)?.seats || [];
  if (!seats.some((each) => each.id === form.seat))
    form.seat = (seats.find((each) => each.id === form.booking.seat_id) || seats[0])?.id || null;
  clear(form.choices);
  if (form.unpayable.size)
    form.choices.append(
      el("p", { class: "quiet", data: { unpayable: "" }, text: translate("passes.unpayable") }),
    );
  else if (!free.length)
    form.choices.append(
      el("p", { class: "quiet", text: translate(page.slots.length ? "mine.noneFree" : "book.shut") }),
    );
  if (free.length) {
    form.choices.append(
      chips(
        "move-time",
        translate("mine.time"),
        times
          .filter((each) => each.seats.length || !isPast(each.slot))
          .map(({ slot, seats: fitting }) => ({
            value: slot.starts_at,
            text: slotName(page, slot),
            off: !fitting.length,
          })),
        form.start,
        (value) => {
          form.start = value;
          drawChoices(form);
        },
      ),
      !form.start
        ? ""
        : chips(
            "move-seat",
            translate(roomOf(form.booking) ? "rooms.room" : "book.seat"),
            seats.map((each) => ({ value: each.id, text: each.label })),
            form.seat,
            (value) => {
              form.seat = value;
              drawSummary(form);
            },
          ),
    );
  }
  drawSummary(form);
}

const isRepeated = ({ scope }) => Boolean(scope) && scope.read() !== "one";

const isPast = (slot) => Date.parse(slot.starts_at) <= Date.now();

/** Return a slot's local start time. On a daylight saving change day, append the UTC offset, because an hour may occur twice. */
function slotName(page, { starts_at: start }) {
  const changes = new Set(page.slots.map((each) => offsetOf(each.starts_at))).size > 1;
  return timeName(start) + (changes ? ` ${offsetOf(start)}` : "");
}

/** Build a radio group that looks like chips. `choices` is [{value, text, off}]. */
export const picks = (name, legend, choices, chosen) =>
  el(
    "fieldset",
    { class: "picks" },
    el("legend", { text: legend }),
    choices.map(({ value, text, off }) =>
      el(
        "label",
        {},
        el("input", { type: "radio", name, value, checked: value === chosen, disabled: off }),
        el("span", { text }),
      ),
    ),
  );

function chips(name, legend, choices, chosen, onChoose) {
  /** @type {any} */
  const at = document.activeElement;
  const held = at?.name === name; // If this radio group had the focus, restore it after the redraw.
  const box = picks(name, legend, choices, chosen);
  box.addEventListener("change", (/** @type {any} */ { target }) => onChoose(target.value));
  if (held) requestAnimationFrame(() => find(box, "input:checked")?.focus());
  return box;
}

/** Return a copy of the booking with the chosen seat and time, or null if no valid choice has been made. */
function chosen(form) {
  const at = form.page.slots.findIndex((each) => each.starts_at === form.start);
  const seat = form.page.seats.find((each) => each.id === form.seat);
  const last = form.page.slots[at + form.slots - 1];
  return at < 0 || !seat || !last
    ? null
    : {
        ...form.booking,
        seat_id: seat.id,
        seat_label: seat.label,
        starts_at: form.start,
        ends_at: last.ends_at,
      };
}

function drawSummary(form) {
  const place = chosen(form);
  const same =
    place && ["seat_id", "starts_at", "ends_at"].every((each) => place[each] === form.booking[each]);
  form.confirm.disabled = !place || same;
  const { seat_id, starts_at } = (!same && place) || {};
  form.cost?.update({ seat_id, starts_at, slots: form.slots, booking_id: form.booking.id }, isRepeated(form));
  form.summary.textContent = !place
    ? ""
    : same
      ? translate("mine.same")
      : translate("mine.becomes", { what: placeName(place, "weekday") });
}

/** Submit the move, and return whether the dialog should close. */
async function move(form) {
  const { booking, done } = form;
  const place = chosen(form);
  try {
    if (isRepeated(form)) return await moveSeries(form, place, form.scope.read());
    const body = await api.post(
      bookingPath(booking.id, "move"),
      { seat_id: place.seat_id, starts_at: place.starts_at, slots: form.slots },
      { etag: `"${booking.revision}"` },
    );
    const actions = slotsOf(booking) ? [undoOfMove(booking, body, done)] : [];
    if (form.series && !roomOf(booking))
      actions.push({
        text: translate("mine.laterToo", { count: form.series.later }),
        act: async () => {
          await moveSeries(form, body, "rest");
        },
      });
    toast(translate("mine.moved", { what: placeName(body) }), { actions });
    done();
    return true;
  } catch (problem) {
    if (["revision-changed", "booking-cancelled", "booking-begun"].includes(problem.code)) {
      // The booking shown in the dialog is out of date, so close the dialog.
      toast(problemText(problem), { kind: "bad" });
      done();
      return true;
    }
    const instead = (problem.body?.alternatives || []).map((each) => offer(form, each));
    showMessage(form, problemText(problem), instead.length ? el("div", { class: "offers" }, instead) : "");
    await loadDay(form);
    return false;
  }
}

/** Move the series' dates within `scope` as `booking` moves to `moved`. Resolve with false if the user goes back. */
async function moveSeries({ booking, series, slots, done }, moved, scope) {
  const fromFirst = scope === "all" && series.earlier > 0;
  const path = seriesPath(series.id, "move");
  let date = dateOf(moved.starts_at) === dateOf(booking.starts_at) ? undefined : dateOf(moved.starts_at);
  if (date && fromFirst) {
    // The request names the first date's new day. Count by the days of the rule, because either date may be an exception.
    const { items } = await api.post(`${path}/preview`, { slots });
    const own = items.find((item) => item.booking_id === booking.id) ?? items[0];
    date = daysAfter(date, (Date.parse(items[0].date) - Date.parse(own.date)) / DAY_MS);
  }
  const body = {
    ...scopeBody(fromFirst ? "all" : "rest", moved),
    date,
    seat_id: moved.seat_id,
    time: clock(moved.starts_at),
    slots,
  };
  if (!(await sendSeries(path, body, moved.space_id))) return false;
  done();
  return true;
}

/**
 * Build a button for a free alternative from the error response. Clicking it selects that seat and time; the user must
 * still confirm.
 */
function offer(form, place) {
  const label = form.page.seats.find((each) => each.id === place.seat_id)?.label || place.seat_id;
  const choose = () => {
    [form.start, form.seat, form.date.value] = [place.starts_at, place.seat_id, dateOf(place.starts_at)];
    clear(form.notice);
    loadDay(form);
  };
  return button(`${label} · ${hoursName(place.starts_at, place.ends_at)}`, choose);
}

/** Return the Undo action that restores a booking's seat, start and number of slots. `moved` is the booking's current state. */
function undoOfMove(before, moved, done) {
  const place = { seat_id: before.seat_id, starts_at: before.starts_at, slots: slotsOf(before) };
  const send = () => api.post(bookingPath(before.id, "move"), place, { etag: `"${moved.revision}"` });
  return undoOf(before, done, "mine.movedBack", send);
}
