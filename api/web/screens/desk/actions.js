// What staff does for others: the calls are those that people have for themselves.

import { apiRequest } from "../../lib/api.js";
import { el } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { user } from "../../lib/session.js";
import { isLive, placeName, spaces } from "../../lib/spaces.js";
import { problemText, toast } from "../../lib/ui.js";
import { choice, field, form } from "../admin/forms.js";
import { slotsOf } from "../mine/labels.js";
import { openMove } from "../mine/move.js";
import { extend, hasSlotsLeft, leaveEarly } from "../mine/running.js";
import { assignmentDeeds } from "./assignments.js";
import { seriesDecisionButtons } from "./plans.js";

const EARLY_MS = 15 * 60_000; // before the start, from when on one can check in: the state machine's own rule

export const path = (item, what = "") => `/api/v1/bookings/${encodeURIComponent(item.id)}${what}`;

/** The spaces whose front desk one tends. */
export async function tended() {
  const { role, staff_of: own } = user();
  return (await spaces()).filter((each) => role === "admin" || own.includes(each.id));
}

/** Whose booking it is; a dash for somebody who was forgotten. */
export const nameOf = ({ user, guest }) => user?.display_name || user?.login || guest?.name || "—";

/** Whether a booking has, or had, its seat at its time. */
export const isTaking = (item) => isLive(item) || item.status === "completed";

/** The seats that nobody holds between two instants, and that are in service. */
export function seatsFree({ day, items }, from, to, but = /** @type {any} */ (null)) {
  const meets = (begin, end) => begin < to && from < end;
  const rooms = new Set(day.space.seats.filter((seat) => seat.capacity).map(({ id }) => id));
  const gapMs = user().role === "admin" ? 0 : day.space.room_gap_minutes * 60_000;
  const isNear = ({ seat_id: id, starts_at: begin, ends_at: end }) => {
    const ms = rooms.has(id) ? gapMs : 0;
    return meets(Date.parse(begin) - ms, Date.parse(end) + ms);
  };
  const held = new Set(
    items.filter((each) => each !== but && isTaking(each) && isNear(each)).map((each) => each.seat_id),
  );
  return day.rows
    .filter(
      ({ seat, states }) =>
        !held.has(seat.id) &&
        (!but || rooms.has(seat.id) === rooms.has(but.seat_id)) &&
        !day.slots.some((slot, at) => states[at] === "closed" && meets(slot.from, slot.to)),
    )
    .map(({ seat }) => seat);
}

/** What can be done about a booking now: [{name, text, kind, act, primary}]. */
export function deeds(view, item) {
  const now = Date.now();
  const [from, to] = [item.starts_at, item.ends_at].map((each) => Date.parse(each));
  if (!isLive(item) || to <= now) return [];
  if (item.assignment_id) return assignmentDeeds(view, item);
  const begun = from <= now;
  const answers = [
    { name: "approve", kind: "main", act: () => approve(view, item) },
    { name: "decline", kind: "danger", act: () => decline(view, item) },
    ...seriesDecisionButtons(view, item, nameOf(item)),
  ];
  const end = !begun ? "cancel" : item.checked_in ? "left" : "absent";
  const all = [
    !item.checked_in &&
      now >= from - EARLY_MS && { name: "here", kind: "main", act: () => checkIn(view, item) },
    begun && { name: "extend", kind: "", act: () => whileRunning(view, item, extend) },
    begun &&
      item.checked_in &&
      hasSlotsLeft(item) && { name: "leave", kind: "", act: () => whileRunning(view, item, leaveEarly) },
    { name: "move", kind: "", act: () => (begun ? anotherSeat(view, item) : move(view, item)) },
    { name: "note", kind: "", act: () => writeNote(view, item) },
    { name: end, kind: "danger", act: () => giveUp(view, item, end) },
  ];
  const offered = (item.status === "requested" ? answers : all).filter((each) => typeof each === "object");
  // The first is what staff does most: approve, check in, extend, or move what has not begun.
  return offered.map((action, position) => ({
    ...action,
    text: translate(`desk.do.${action.name}`),
    primary: position === 0,
  }));
}

/** Then the day is read anew, whether the cluster agreed or knew better. */
export const done = (view, work) => work.finally(view.again);

const checkIn = (view, item) => done(view, apiRequest("POST", path(item, "/checkin"), { body: {} }));

/** Open one of the owner's own dialogs for a running booking. */
async function whileRunning(view, item, open) {
  const { body } = await apiRequest("GET", path(item));
  await open({ reload: view.again }, body, null);
}

async function approve(view, item) {
  await done(view, apiRequest("POST", path(item, "/approve"), { body: {} }));
  toast(translate("desk.approved", { what: `${nameOf(item)}, ${placeName(item)}` }));
}

async function decline(view, item) {
  const what = `${nameOf(item)}, ${placeName(item)}`;
  const reason = el("input", { name: "reason", maxlength: 200, autocomplete: "off", autofocus: true });
  const declined = await form({
    title: translate("desk.do.decline"),
    content: [el("p", { text: what }), field(translate("desk.why"), reason)],
    send: translate("desk.do.decline"),
    danger: true,
    work: () => apiRequest("POST", path(item, "/decline"), { body: { reason: reason.value.trim() } }),
  });
  view.again();
  if (declined) toast(translate("desk.declined", { what }));
}

async function writeNote(view, item) {
  const note = el("input", { name: "note", maxlength: 200, autocomplete: "off", value: item.note || "" });
  await form({
    title: `${nameOf(item)}: ${placeName(item)}`,
    content: [field(translate("desk.note"), note)],
    send: translate("admin.save"),
    work: () => apiRequest("POST", path(item, "/note"), { body: { note: note.value.trim() } }),
  });
  view.again();
}

async function move(view, item) {
  openMove((await apiRequest("GET", path(item))).body, view.again);
}

/** Its time has begun and stays; the seat may be broken. */
async function anotherSeat(view, item) {
  const [from, to] = [item.starts_at, item.ends_at].map((each) => Date.parse(each));
  const seat = choice(
    seatsFree(view, from, to, item).map((each) => [each.id, each.label]),
    "",
  );
  const moved = await form({
    title: translate("mine.moveTitle"),
    content: [el("p", { text: `${nameOf(item)}: ${placeName(item)}` }), field(translate("mine.seat"), seat)],
    send: translate("mine.moveDo"),
    work: async () => (await apiRequest("POST", path(item, "/move"), { body: { seat_id: seat.value } })).body,
  });
  if (moved) toast(translate("mine.moved", { what: placeName(moved) }));
  view.again();
}

/** Give the seat back. Undoing is a new booking of the same place for the same person. */
async function giveUp(view, item, why) {
  const body = why === "absent" ? { reason: translate("desk.do.absent") } : {};
  await done(view, apiRequest("POST", path(item, "/cancel"), { body }));
  const { space_id, seat_id, starts_at, note, user, guest } = item;
  const whom = user ? { user_id: user.id } : { guest };
  const again = { space_id, seat_id, starts_at, slots: slotsOf(item), note: note || "", ...whom };
  const { slots } = view.day;
  const takeBack = () => {
    // Slots that are over cannot be booked again.
    const rest = slots.filter((slot) => slot.to > Date.now() && slot.from < Date.parse(item.ends_at));
    const isLate = rest.length > 0 && rest[0].from > Date.parse(starts_at);
    const body = isLate
      ? { ...again, starts_at: rest[0].starts_at, slots: slotsOf({ ...item, starts_at: rest[0].starts_at }) }
      : again;
    return done(view, apiRequest("POST", "/api/v1/bookings", { body })).catch((problem) => {
      const isTaken = problem.code === "seat-taken";
      toast(isTaken ? translate("mine.goneMeanwhile", { what: placeName(item) }) : problemText(problem), {
        kind: "bad",
      });
    });
  };
  toast(translate("mine.cancelled", { what: `${nameOf(item)}, ${placeName(item)}` }), {
    actions: again.slots && (user || guest) ? [{ text: translate("mine.takeBack"), act: takeBack }] : [],
  });
}
