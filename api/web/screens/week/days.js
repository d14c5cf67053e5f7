// The row of one day of the week: its date, the hours, the team, and the member's desk or a button that books one.

import { translateForOwner } from "../../lib/acting.js";
import { linkButton, rowButton } from "../../lib/components.js";
import { dayInWords, weekdayOf } from "../../lib/date_picker.js";
import { el, withTimes } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { amountText } from "../../lib/pass_amounts.js";
import { hash } from "../../lib/route.js";
import { nameOf } from "../../lib/session.js";
import { labelOf, spaceName, spaceOf } from "../../lib/spaces.js";
import { dayName, daysAfter, hoursName, today } from "../../lib/time.js";
import { button, refusalText } from "../../lib/ui.js";
import { face } from "../book/faces.js";
import { closedText } from "../book/sentences.js";
import { takeBack } from "../mine/assignments.js";
import { bookingActions } from "../mine/booking_actions.js";
import { closedTimeText, outlastsMembership } from "../mine/labels.js";
import { titleOf } from "../mine/rows.js";
import { deadlineText, mayCancel, termsOf } from "../mine/terms.js";
import { waitlistCostText } from "../passes/cost.js";
import { roomOf } from "../rooms/attendees.js";

const MAX_FACES = 3; // More than one face beyond these is shown as a number.

const joined = (texts) => texts.filter(Boolean).join(" · ");

/** Build a line of small print from the texts that are not empty, or return null if all are. */
export function note(texts, kind = "") {
  const text = joined(texts);
  return text ? el("small", { class: kind }, withTimes(text)) : null;
}

/** Return the name of a booking's space if it is not the week's space, which the header names. */
export const elsewhere = (week, { space_id: id }) => (id === week.spaceId ? "" : spaceName(id));

/**
 * What a row says about the day's desk. `time` has the hours, and `remark` is a few words beside them. `notes` go on
 * lines of their own.
 * @typedef {{ time?: any, remark?: string, notes: any[], buttons?: any }} DeskParts
 */

/** Return whether a day is too far ahead to book, because of the horizon or the end of the membership. */
export const isBeyondHorizon = (day) => ["beyond-horizon", "after-last-day"].includes(day.refusal?.code);

/** Return the days that get a row: those that are bookable or hold something of the member's, and always the first. */
export function listedDays(days) {
  const holdsSomething = (day) => day.bookings.length > 0 || day.fixed_desk || day.given_away || day.waiting;
  return days.filter((day, at) => at === 0 || !isBeyondHorizon(day) || holdsSomething(day));
}

/** Build a day's row. All of it leads to the day's plan, except its buttons and meetings. */
export function dayRow(week, day) {
  const desk = day.bookings.find((booking) => !roomOf(booking));
  const { time, remark, notes, buttons } = desk ? bookedParts(week, day, desk) : unbookedParts(week, day);
  const hours = time?.starts_at && hoursName(time.starts_at, time.ends_at);
  const isElsewhere = desk && desk.space_id !== week.spaceId;
  const about = el(
    "div",
    { class: "week-about" },
    hours && el("time", { datetime: time.starts_at }, withTimes(hours)),
    note([remark]),
    !isElsewhere && faces(day.team),
  );
  const others = day.bookings
    .filter((booking) => booking !== desk)
    .map((booking) => bookingLink(week, booking));
  return el(
    "li",
    { class: "week-day", data: { date: day.date, status: desk?.status ?? "" } },
    dateLink(week, day),
    el("div", { class: "week-lines" }, el("div", { class: "week-desk" }, about, buttons), notes, others),
  );
}

/** Say why the space is closed between two listed dates. Weekdays on which it is always closed need no reason. */
export function closuresBetween(space, before, after) {
  const from = daysAfter(before, 1);
  if (from >= after) return [];
  const closures = space.special_days.filter(
    ({ first, last, opens }) => !opens && first < after && last >= from,
  );
  return closures.map(({ first, last }) => {
    const dates = [...new Set([first, last])].map((date) => dayName(date, "weekday")).join(" – ");
    return joined([dates, closedText(space, first)]);
  });
}

function dateLink(week, { date, team }) {
  const names = team.map(nameOf).join(", ");
  const company = names && `. ${translate("book.company")}: ${names}`;
  const isToday = date === today(week.data.timezone);
  const click = (event) => {
    if (!week.openDay) return;
    event.preventDefault();
    week.openDay(date);
  };
  return el(
    "a",
    {
      class: "week-date",
      href: week.linkTo(date),
      title: names,
      data: { name: `${date} menu` },
      on: { click },
    },
    el("small", { "aria-hidden": "true", text: isToday ? translate("week.today") : weekdayOf(date) }),
    el("b", { "aria-hidden": "true", text: String(Number(date.slice(8))) }),
    el("span", { class: "unseen", text: dayInWords(date) + company }),
  );
}

function faces(team) {
  if (!team.length) return null;
  const shown = team.length > MAX_FACES + 1 ? team.slice(0, MAX_FACES) : team;
  const more = team.length - shown.length;
  return el(
    "span",
    { class: "week-faces", "aria-hidden": "true" },
    shown.map(nameOf).map(face),
    more > 0 && el("i", { class: "face", text: `+${more}` }),
  );
}

const bookingLink = (week, booking) =>
  el("a", {
    class: "week-meeting",
    href: hash("booking", { id: booking.id }),
    text: joined([
      hoursName(booking.starts_at, booking.ends_at),
      titleOf(booking),
      elsewhere(week, booking),
      outlastsMembership(booking) && translate("mine.afterLastDay"),
    ]),
  });

/** @returns {DeskParts} */
function bookedParts(week, day, desk) {
  const isRequest = desk.status === "requested";
  const isUndoable = week.fresh.has(desk.id) && mayCancel(desk);
  const isTooLate = outlastsMembership(desk);
  const label = isRequest || isTooLate ? desk.seat_label : `✓ ${desk.seat_label}`;
  return {
    time: desk,
    notes: [
      note([elsewhere(week, desk), isRequest && translate("history.requested"), ...termsOf(desk)]),
      isTooLate && note([translate("mine.afterLastDay")], "bad"),
      desk.seat_unavailable && note([translate("mine.noSeat")], "bad"),
      desk.space_closed && note([closedTimeText(desk)], "bad"),
    ],
    buttons: [
      isUndoable && undoButton(week, day, desk),
      bookingActions(desk, { changed: week.live.load, label }),
    ],
  };
}

/** Build Undo. It shares its `data-name` with the day's Book button, so that the focus passes between the two. */
function undoButton(week, { date }, desk) {
  const subject = `${desk.seat_label}, ${dayInWords(date)}`;
  const attributes = { data: { name: `${date} book` } };
  return rowButton(translate("ui.undo"), subject, () => week.undo(desk), "quiet week-undo", attributes);
}

/** @returns {DeskParts} */
function unbookedParts(week, day) {
  const fixed = day.fixed_desk;
  let parts;
  if (day.given_away && !day.waiting) parts = givenAwayParts(week, day);
  else if (day.offer) parts = offerParts(week, day);
  else if (fixed && !day.refusal) parts = fixedParts(week, day);
  else parts = refusalParts(week, day);
  if (fixed?.unavailable)
    parts.notes.unshift(note([translate("week.fixedUnavailable", { seat: fixed.seat_label })], "bad"));
  return parts;
}

/** @returns {DeskParts} */
function fixedParts(week, { date, fixed_desk: fixed }) {
  const yours = translate("assignments.yours");
  const link = linkButton(`✓ ${fixed.seat_label}`, hash("mine"), "week-own");
  link.title = `${yours} ${fixed.seat_label}, ${dayName(date, "weekday")}`;
  return { time: fixed, remark: yours, notes: [note([elsewhere(week, fixed)])], buttons: link };
}

/** @returns {DeskParts} */
function givenAwayParts(week, { date, given_away: desk }) {
  const act = () => week.change(() => takeBack({ ...desk, id: desk.assignment_id }, date, date));
  const subject = `${desk.seat_label}, ${dayInWords(date)}`;
  const attributes = { data: { name: `${date} book`, act: "reclaim", writes: "" } };
  return {
    remark: translate("week.givenAway", { seat: desk.seat_label }),
    notes: [],
    buttons: rowButton(translate("assignments.takeBack"), subject, act, "week-book", attributes),
  };
}

/** @returns {DeskParts} */
function offerParts(week, day) {
  const { time, offer } = day;
  const usual = week.data.usual_seat_id;
  const isSubstitute = usual && usual !== offer.seat_id && !day.fixed_desk;
  const taken = isSubstitute && translate("week.usualTaken", { seat: labelOf(week.spaceId, usual) });
  const approval = offer.needs_approval && translate("week.approval");
  const deadline = deadlineText(offer.cancel_by, time.starts_at, { isRequest: offer.needs_approval });
  const text = translate("week.book", { seat: offer.seat_label });
  return {
    time,
    remark: joined([taken, approval]),
    notes: [note([week.otherHoursText(time), deadline])],
    buttons: dayButton(day, text, () => week.book(day), {
      cost: costText(offer),
      terms: [approval, deadline],
    }),
  };
}

/** Return the passes that an offer costs, or "". */
export const costText = ({ cost }) => (cost?.amount > 0 ? amountText(cost.amount, cost.unit) : "");

function reasonText(week, refusal) {
  const contact = spaceOf(week.spaceId)?.contact;
  return refusalText(refusal.code, { ...refusal, contact, next_start: null, until: null });
}

/** Say why the member's passes do not pay for a day, or return "". The week says it once for all days with that reason. */
export const noPassText = (week, { refusal, waiting, given_away: givenAway }) =>
  refusal?.code === "no-pass" && !waiting && !givenAway ? reasonText(week, refusal) : "";

/** @returns {DeskParts} */
function refusalParts(week, day) {
  const { time, refusal } = day;
  if (day.waiting) return { remark: translateForOwner("book.waiting"), notes: [] };
  if (!refusal) return { remark: translate("week.otherHours"), notes: [] };
  if (refusal.code === "no-pass") return { remark: "—", notes: [] }; // The list has `noPassText` above the row.
  if (refusal.code !== "seat-taken") return { remark: reasonText(week, refusal), notes: [] };
  const buttons = dayButton(day, translate("week.wait"), () => week.wait(day));
  const cost = waitlistCostText({ space_id: week.spaceId });
  return { time, remark: translate("week.full"), notes: [note([cost])], buttons };
}

function dayButton({ date, time }, text, act, { cost = "", terms = /** @type {any[]} */ ([]) } = {}) {
  const name = [text, cost, dayInWords(date), hoursName(time.starts_at, time.ends_at), ...terms];
  return button([el("span", { text }), note([cost])], act, "week-book", {
    "aria-label": name.filter(Boolean).join(", "),
    data: { name: `${date} book`, writes: "" },
  });
}
