// The dialog that moves a booking. The user picks a day, length, time and seat, and sees the old and new values before
// confirming.
//
// Only free slots are offered; the booking's own slots count as free, so the new time may overlap the old. The cluster
// moves the booking atomically, and only if it has not changed since it was displayed (If-Match). Undoing is another
// move.

import { translateForOwner } from "../../lib/acting.js";
import { placeholder } from "../../lib/components.js";
import { dialog } from "../../lib/dialog.js";
import { arrange, el, fill, find, quietLine, setOptions, withTimes } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { LiveData } from "../../lib/live.js";
import { api, bookingPath, seriesPath } from "../../lib/requests.js";
import { Dismissed } from "../../lib/session.js";
import { seatName, spaceOf } from "../../lib/spaces.js";
import { clock, DAY_MS, dateOf, daysAfter, overlaps } from "../../lib/time.js";
import { problemText, toast } from "../../lib/ui.js";
import { guard } from "../../lib/unsaved.js";
import { readSlots } from "../book/availability.js";
import { bestDesk } from "../book/best_desk.js";
import { Choice } from "../book/choice.js";
import { Day, lengthOf } from "../book/day.js";
import { DayHead } from "../book/day_head.js";
import { featuresOf } from "../book/labels.js";
import { statesFor, suits } from "../book/moving.js";
import { closedText, otherHoursText, reasonOf, unavailableText } from "../book/sentences.js";
import { summaryLines } from "../book/summary.js";
import { confirmIfFinal } from "../book/terms.js";
import { TimeChoice } from "../book/time_choice.js";
import { marked, stillClosed } from "../desk/zones.js";
import { sendBooking } from "../outcome/index.js";
import { costLine } from "../passes/cost.js";
import { isWithin, unpayableSeats } from "../passes/unpayable.js";
import { roomOf } from "../rooms/attendees.js";
import { scopeBody, scopeField } from "../rooms/scope.js";
import { undoOf } from "./actions.js";
import { briefName, placedText, placeName, slotsOf } from "./labels.js";
import { sendSeries } from "./series.js";
import { mayMove, mayMoveBack, policyAt } from "./terms.js";
import { giveUpSeats } from "./waits.js";

/**
 * Open the move dialog. `done` is called after the booking has moved, or if it turns out to have changed meanwhile.
 * `series` is the booking's series, if it has other dates. Its dates can be moved together, so that attendees
 * get a single update; a desk's later dates can also be moved afterwards.
 * @param {any} booking
 * @param {() => unknown} done
 * @param {{ id: string, earlier: number, later: number } | null} series
 * @param {{ name?: string, closedZones?: string[] }} owner what staff must know about the booking's owner
 */
export function openMove(booking, done, series = null, { name = "", closedZones = [] } = {}) {
  const space = spaceOf(booking.space_id);
  const choice = new Choice();
  choice.setPlace(booking);
  /** @type {any} `hours` and `seat` are what the dialog offers for the user's `choice`. */
  const form = { booking, space, done, series, closedZones, choice, day: null, hours: null, seat: null };
  form.head = new DayHead((date) => {
    choice.date = date;
    loadDay(form);
  });
  form.head.title.remove();
  const setHours = (hours, tapped) => {
    form.hours = choice.tap(form.day, hours, tapped);
    drawChoices(form);
    if (tapped !== "start") loadDay(form); // The price and the dates that the booking reaches depend on the length.
  };
  const kind = translate(roomOf(booking) ? "rooms.room" : "book.seat");
  form.seats = el("select", { name: "move-seat", "aria-label": kind });
  form.seats.addEventListener("change", () => {
    choice.setSeat(space.id, form.seats.value);
    drawChoices(form);
  });
  form.warnings = el("div", { class: "move-warnings", role: "status" });
  form.time = new TimeChoice(setHours, { counts: roomOf(booking) ? "rooms" : "desks" });
  form.scope = series ? scopeField(series) : null;
  form.scope?.node.addEventListener("change", () => loadDay(form));
  form.choices = el("div", { class: "single-column" }, placeholder(2));
  const onUnaffordable = () => {
    form.confirm.disabled = true;
  };
  const onCost = (cost) => {
    form.losesPasses = Boolean(cost?.expired);
  };
  form.cost = costLine(booking.space_id, { onCost, onUnaffordable });
  form.summary = summaryLines(form.cost);
  const content = el(
    "div",
    { class: "move" },
    name && el("p", {}, el("b", { text: name })),
    el(
      "p",
      { class: "quiet" },
      withTimes(translate("mine.moveFrom", { what: placeName(booking, "weekday") })),
    ),
    form.scope?.node,
    form.head.days.node,
    form.choices,
  );
  const opened = dialog({
    title: translate("mine.moveTitle"),
    content,
    backDiscards: true,
    actions: [
      { text: translate("mine.stay") },
      { text: translate("mine.move"), kind: "main", act: () => move(form) },
    ],
  });
  find(opened, "footer").prepend(form.summary.node, form.warnings);
  form.confirm = opened.querySelector("footer .main");
  form.confirm.disabled = true;
  form.live = new LiveData(form.choices, {
    key: () => choice.date,
    read: (signal) => readDay(form, signal),
    draw: (data) => drawChoices(Object.assign(form, data)),
    everyMinute: "read",
  });
  opened.addEventListener("close", form.live.stop);
  guard(content, () => !form.confirm.disabled);
  loadDay(form);
}

/** Fetch the slots of the chosen date, and of as many later dates as a booking of the chosen length can reach. */
async function readDay({ booking, choice, hours, space }, signal) {
  const days = Math.ceil((choice.minutes * 60_000) / DAY_MS);
  const until = `${daysAfter(choice.date, days)}T24:00`;
  const { body } = await readSlots(space, choice.date, { until, signal, bookingId: booking.id });
  const seats = body.seats.map((seat) => ({
    ...seat,
    slots: statesWithout(space, booking, body.slots, seat),
  }));
  const day = new Day(space, { ...body, seats });
  const slots = lengthOf(hours ?? choice.hoursOn(day) ?? day.hoursFrom(0, choice.minutes));
  return { day, unpayable: await unpayableSeats(booking, body.slots, slots) };
}

/** Return a seat's slot states as if the moved booking did not exist. Staff see its slots as "taken" rather than "mine". */
function statesWithout(space, booking, slots, seat) {
  const isOwn = (state, at) => seat.id === booking.seat_id && isHeld(state) && overlaps(slots[at], booking);
  const outages = space.seats.find(({ id }) => id === seat.id)?.outages ?? [];
  const vacated = (at) => (outages.some((outage) => overlaps(outage, slots[at])) ? "closed" : "free");
  return statesFor(space, booking, slots, seat).map((state, at) => (isOwn(state, at) ? vacated(at) : state));
}

const isHeld = (state) => state === "mine" || state === "taken";

function loadDay(form) {
  const { booking, choice, space } = form;
  form.head.draw(space, choice.date, policyAt(booking));
  if (form.day?.date !== choice.date) {
    Object.assign(form, { day: null, hours: null, seat: null });
    drawSummary(form);
  }
  return form.live.load();
}

/** Return the seats to which the booking can move for these slots. */
function seatsAt(form, first, last) {
  const { booking, day, space } = form;
  const repeats = isRepeated(form); // The preview of a series resolves clashes, also on this day.
  if (refusalAt(form, first, last)) return [];
  const gainsTime = !isWithin(booking, day.slots[first], day.slots[last]);
  const isRoom = Boolean(roomOf(booking));
  const isFree = (state) => state === "free" || (repeats && isHeld(state));
  return day.rows
    .filter(({ states }) => states.slice(first, last + 1).every(isFree))
    .map(({ seat }) => seat)
    .filter((seat) => (isRoom ? suits(space, booking, seat) : !seat.capacity))
    .filter(({ id }) => !(gainsTime && form.unpayable.has(id)));
}

/** Return the rule that forbids these slots on every seat, or null. The dates of a series make room for each other. */
function refusalAt(form, first, last) {
  const { booking, day } = form;
  const row = day.rowOf.get(booking.seat_id);
  if (isRepeated(form)) return day.refusalOfTime(first, last, row);
  const time = { starts_at: day.slots[first].starts_at, ends_at: day.slots[last].ends_at };
  return mayMove(booking, time)
    ? day.refusal(first, last, row)
    : { code: "too-late-to-cancel", contact: day.space.contact };
}

function drawChoices(form) {
  const { booking, choice, day, space } = form;
  const countFree = (first, last) => seatsAt(form, first, last).length;
  const row = day.rowOf.get(booking.seat_id);
  if (!day.slots[form.hours?.last])
    form.hours = choice.hoursOn(day, row) ?? day.firstFreeHours(countFree, row, choice.minutes);
  const { hours } = form;
  if (!hours) {
    const text = day.slots.length ? translate("book.day-over") : closedText(space, day.date);
    fill(form.choices, quietLine(text));
    return;
  }
  const isRefused = (first, last) => Boolean(refusalAt(form, first, last));
  form.time.draw({ day, hours, countFree, ...day.limits(row), isRefused });
  const seats = seatsAt(form, hours.first, hours.last);
  const closedZones = stillClosed(space, form.closedZones, day.slots[hours.first].starts_at);
  form.seat = bestDesk(space, seats, [choice.seatIn(space), booking.seat_id], { closedZones });
  const nameOf = (seat) =>
    [seatName(space.id, seat.id, seat.label), featuresOf(space, seat)].filter(Boolean).join(" · ");
  setOptions(
    form.seats,
    seats.map((seat) => [seat.id, marked(nameOf(seat), space, seat, closedZones)]),
    form.seat?.id,
  );
  const parts = [form.time.node];
  if (seats.length) parts.push(form.seats);
  if (form.unpayable.size)
    parts.push(
      el("p", { class: "quiet", data: { unpayable: "" }, text: translateForOwner("passes.unpayable") }),
    );
  arrange(form.choices, parts);
  drawSummary(form);
}

const isRepeated = ({ scope }) => Boolean(scope) && scope.read() !== "one";

/** Return the seat and time on offer, or null if there is none. */
const offered = ({ day, hours, seat }) =>
  seat ? day.place(day.rowOf.get(seat.id), hours.first, hours.last) : null;

/** Say why the dialog offers another seat than the user chose, or none. Return "" if it offers the chosen one. */
function otherSeatText(form) {
  const { choice, day, hours, seat, space } = form;
  const seatId = choice.seatIn(space);
  if (seat?.id === seatId) return "";
  const refusal = refusalAt(form, hours.first, hours.last);
  if (refusal) return reasonOf(refusal);
  if (form.unpayable.has(seatId)) return reasonOf({ code: "no-pass", contact: space.contact });
  if (!seat) return translate("time.noneFree");
  return translate("book.other-desk", {
    reason: unavailableText(day, seatId, hours),
    seat: seatName(space.id, seat.id),
  });
}

function drawSummary(form) {
  const { booking, choice, day, hours } = form;
  const place = offered(form);
  const isSame = place && ["seat_id", "starts_at", "ends_at"].every((key) => place[key] === booking[key]);
  form.confirm.disabled = !place || isSame;
  const { seat_id, starts_at, slots } = form.confirm.disabled ? {} : place;
  form.cost?.update({ seat_id, starts_at, slots, booking_id: booking.id }, isRepeated(form));
  form.summary.node.hidden = form.confirm.disabled;
  if (place) form.summary.show(place);
  const warnings = hours ? [otherHoursText(choice, day, hours), otherSeatText(form)] : [];
  fill(
    form.warnings,
    warnings.filter(Boolean).map((text) => el("p", { class: "warn" }, withTimes(text))),
  );
}

/** Move a booking as it was displayed to `place`, and resolve with {moved, isWaitKept}. */
function sendMove(booking, place) {
  const { seat_id, starts_at, slots } = place;
  const path = bookingPath(booking.id, "move");
  const send = async (isWaitKept) => ({
    moved: await sendBooking(path, { seat_id, starts_at, slots }, place, { etag: `"${booking.revision}"` }),
    isWaitKept,
  });
  return giveUpSeats([booking], send, { verb: "move", keeps: [place] });
}

/** Submit the move, and return whether the dialog should close. */
async function move(form) {
  const { booking, done } = form;
  const place = offered(form);
  const isOtherStart = place.starts_at !== booking.starts_at;
  if (isOtherStart && !(await confirmIfFinal({ ...place, user_id: booking.user_id }, { isMove: true })))
    return false;
  try {
    if (isRepeated(form)) return await moveSeries(form, { ...booking, ...place }, form.scope.read());
    const { moved: body, isWaitKept } = await sendMove(booking, place);
    // Undo is a second move, which would charge again for the passes that have expired.
    const isUndoable = !isWaitKept && slotsOf(booking) > 0 && !form.losesPasses && mayMoveBack(body, booking);
    const actions = isUndoable ? [undoOfMove(booking, body, done)] : [];
    if (form.series && !roomOf(booking))
      actions.push({
        text: translate("mine.laterToo", { count: form.series.later }),
        act: async () => {
          await moveSeries(form, body, "rest");
        },
      });
    toast(placedText(body, "mine.moved", briefName(body)), { actions });
    done();
    return true;
  } catch (problem) {
    if (problem instanceof Dismissed) throw problem;
    if (["revision-changed", "booking-cancelled", "booking-begun"].includes(problem.code)) {
      // The booking shown in the dialog is out of date, so close the dialog.
      toast(problemText(problem), { kind: "bad" });
      done();
      return true;
    }
    toast(problemText(problem), { kind: "bad" });
    await loadDay(form);
    return false;
  }
}

/** Move the series' dates within `scope` as `booking` moves to `moved`. Resolve with false if the user goes back. */
async function moveSeries({ booking, series, done }, moved, scope) {
  const slots = slotsOf(moved);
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

/** Return the Undo action that restores a booking's seat, start and number of slots. `moved` is the booking's current state. */
function undoOfMove(before, moved, done) {
  const send = async () => (await sendMove(moved, { ...before, slots: slotsOf(before) })).moved;
  return undoOf(before, done, "mine.movedBack", send);
}
