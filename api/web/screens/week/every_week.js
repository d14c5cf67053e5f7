// The week's button that repeats each booked day every week, with that day's hours. Days with the same hours share a
// series.

import { booker } from "../../lib/acting.js";
import { clusterNow } from "../../lib/clock.js";
import { errorMessage } from "../../lib/components.js";
import { weekdayOf } from "../../lib/date_picker.js";
import { confirmDialog } from "../../lib/dialog.js";
import { el, withTimes } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { isPerDate } from "../../lib/pass_amounts.js";
import { policyOf } from "../../lib/policies.js";
import { Dismissed } from "../../lib/session.js";
import { clock, DAY_MS, dateOf, dayName, daysAfter, hoursName } from "../../lib/time.js";
import { button, toast } from "../../lib/ui.js";
import { lastRepeat, USUAL_WEEKS, weekdayCode, weeklyRule } from "../book/repeat.js";
import { undoSeries } from "../mine/actions.js";
import { slotsOf } from "../mine/labels.js";
import { sendBooking } from "../outcome/index.js";
import { seriesReport } from "../outcome/notices.js";
import { roomOf } from "../rooms/attendees.js";

/**
 * A series to book. `model` is the booking whose desk and hours it takes, and `dates` are the dates of its first week.
 * @typedef {{ model: any, dates: string[] }} Plan
 */

const weekLater = (desk) => daysAfter(dateOf(desk.starts_at), 7);
const hoursOf = (desk) => hoursName(desk.starts_at, desk.ends_at);

/** Build the button, or return null if no day is left to repeat or the limits allow no repeat. */
export function everyWeek(week) {
  const candidates = desksToRepeat(week);
  if (!candidates.length) return null;
  const until = lastDate(week, candidates);
  const desks = candidates.filter((desk) => weekLater(desk) <= until);
  if (!desks.length) return null;
  const plans = plansOf(desks, week.data.usual_seat_id);
  const warnings = warningsOf(desks);
  const lines = [...plans.map(planText), translate("week.until", { day: dayName(until) }), ...warnings];
  const click = async () => {
    const answers = await week.answers.ask(desks[0], week.whom, lines.join("; "));
    if (warnings.length && !(await confirmRepeat(lines))) return;
    await week.change(() => bookPlans(week, plans, until, answers));
  };
  const content = [
    el("span", { text: translate("week.everyWeek") }),
    ...lines.map((text) => el("small", {}, withTimes(text))),
  ];
  return button(content, click, "quiet week-every", { data: { name: "every", writes: "" } });
}

/** Return the coming desks, by date, of the days that do not repeat yet. */
function desksToRepeat({ space, data }) {
  const isPlan = (desk) => {
    const isAhead = Date.parse(desk.starts_at) > clusterNow();
    // A booking for the rest of today does not have the hours that the member wants on that weekday.
    const isCutShort =
      dateOf(desk.created_at) === dateOf(desk.starts_at) && clock(desk.created_at) >= data.starts;
    return desk.space_id === space.id && !roomOf(desk) && slotsOf(desk) > 0 && isAhead && !isCutShort;
  };
  return data.days
    .filter((day) => !day.repeats && !day.in_series)
    .flatMap((day) => day.bookings.filter((desk) => dateOf(desk.starts_at) === day.date))
    .filter(isPlan);
}

/** Return the last date of the repeats. All days stop together, so that one series cannot use up the others' share. */
function lastDate({ space, data }, desks) {
  const first = weekLater(desks[0]);
  const weeks = Math.floor(bookingsLeft(space, data.days, desks) / desks.length);
  return lastRepeat(space, first, desks.length, Math.min(weeks, USUAL_WEEKS));
}

/** Return how many more bookings the member's passes and limits allow, as far as the week shows them. */
function bookingsLeft(space, days, desks) {
  if (days.some((day) => ["no-pass", "too-many-live"].includes(day.refusal?.code))) return 0;
  const held = days.flatMap((day) => day.bookings).length;
  const limit = policyOf(space, booker())?.live_bookings ?? Infinity;
  const cost = days.find((day) => day.offer?.cost)?.offer.cost;
  const passes =
    cost && desks.some((desk) => desk.paid)
      ? (cost.left ?? cost.balance) / averagePrice(desks, cost.unit)
      : Infinity;
  return Math.max(0, Math.min(limit - held, passes));
}

function averagePrice(desks, unit) {
  if (isPerDate(unit)) return 1;
  const totalMs = desks.reduce((sum, desk) => sum + Date.parse(desk.ends_at) - Date.parse(desk.starts_at), 0);
  return totalMs / 3_600_000 / desks.length;
}

/** Group the desks into series, in which each weekday begins exactly a week after its booking. */
function plansOf(desks, usualSeatId) {
  /** @type {Plan[]} */
  const plans = [];
  for (const desk of desks) {
    const date = weekLater(desk);
    const plan = plans.find(
      ({ model, dates }) => hoursOf(model) === hoursOf(desk) && date < daysAfter(dates[0], 7),
    );
    if (!plan) {
      plans.push({ model: desk, dates: [date] });
      continue;
    }
    if (!plan.dates.includes(date)) plan.dates.push(date);
    if (desk.seat_id === usualSeatId) plan.model = desk; // The other desks were substitutes.
  }
  return plans;
}

const planText = ({ model, dates }) =>
  `${dates.map(weekdayOf).join(", ")} · ${hoursOf(model)} · ${model.seat_label}`;

/** Return the reasons to ask first: the repeats spend passes, or the first of them cannot be cancelled. */
function warningsOf(desks) {
  const isFinal = (desk) => desk.cancel_by && Date.parse(desk.cancel_by) + 7 * DAY_MS < clusterNow();
  const warnings = [];
  const paid = desks.find((desk) => desk.paid)?.paid;
  if (paid) warnings.push(translate(isPerDate(paid.unit) ? "week.passEachDay" : "week.hoursEachDay"));
  if (desks.some(isFinal)) warnings.push(translate("week.firstFinal"));
  return warnings;
}

const confirmRepeat = (lines) =>
  confirmDialog(lines.join("; "), {
    title: translate("week.everyWeek"),
    confirm: translate("book.confirm"),
    refuse: translate("admin.back"),
  });

/** Book each plan, and report them together. A plan that is refused is named, and does not stop the others. */
async function bookPlans(week, plans, until, answers) {
  const book = (plan) =>
    bookPlan(week, plan, until, answers).catch((problem) => {
      if (!(problem instanceof Dismissed))
        toast(`${planText(plan)}: ${errorMessage(problem)}`, { kind: "bad" });
    });
  // All plans are sent at once, so that the page has them all if the user leaves or reloads.
  const booked = (await Promise.all(plans.map(book))).filter(Boolean);
  if (!booked.length) return;
  const { text, kind } = seriesReport({ items: booked.flatMap((series) => series.items) }, "booked");
  const undo = () => week.change(() => undoSeries(...booked));
  toast(text, { kind, undo });
}

function bookPlan(week, { model, dates }, until, answers) {
  const body = {
    space_id: model.space_id,
    seat_id: model.seat_id,
    user_id: week.whom || undefined,
    date: dates[0],
    time: clock(model.starts_at),
    slots: slotsOf(model),
    rrule: weeklyRule(dates.map(weekdayCode), until),
    mode: "free",
    ...answers,
  };
  const days = (Date.parse(dates[0]) - Date.parse(dateOf(model.starts_at))) / DAY_MS;
  const shifted = (time) => daysAfter(dateOf(time), days) + time.slice(time.indexOf("T"));
  const first = { ...model, starts_at: shifted(model.starts_at), ends_at: shifted(model.ends_at) };
  return sendBooking("/api/v1/series", body, first);
}
