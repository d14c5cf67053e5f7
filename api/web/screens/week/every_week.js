// The week's button that repeats its booked days every week, as one series.

import { weekdayOf } from "../../lib/date_picker.js";
import { el } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { clock, dateOf, dayName, daysAfter } from "../../lib/time.js";
import { button, toast } from "../../lib/ui.js";
import { lastRepeat, weekdayCode, weeklyRule } from "../book/repeat.js";
import { undoSeries } from "../mine/actions.js";
import { slotsOf } from "../mine/labels.js";
import { seriesReport } from "../mine/series.js";
import { requiresPasses } from "../passes/cost.js";
import { roomOf } from "../rooms/attendees.js";

/**
 * Build the button, or return null if no day is left to repeat. The series takes the weekdays that have a desk but none
 * a week later. Today counts only if it was booked here, because her days ahead are her plan.
 */
export function everyWeek(week) {
  const { space, data } = week;
  const desks = data.days.flatMap(({ date, bookings, repeats }, at) => {
    const desk = bookings.find(
      (each) => each.space_id === space.id && !roomOf(each) && dateOf(each.starts_at) === date,
    );
    const isPlan = desk && (week.fresh.has(desk.id) || at > 0 || Date.parse(desk.starts_at) - Date.now() > 0);
    return isPlan && !repeats ? [desk] : [];
  });
  if (!desks.length) return null;
  const dates = [...new Map(desks.map(({ starts_at: from }) => [weekdayCode(from), dateOf(from)])).values()];
  const codes = dates.map(weekdayCode);
  const model = desks.findLast((desk) => desk.seat_id === data.usual_seat_id) ?? desks.at(-1);
  let first = daysAfter(dateOf(desks.at(-1).starts_at), 1);
  while (!codes.includes(weekdayCode(first))) first = daysAfter(first, 1);
  const until = lastRepeat(space, first, codes.length);
  if (until < first) return null;
  const book = async () => {
    const place = { space_id: space.id, seat_id: model.seat_id, user_id: week.whom || undefined };
    const time = { date: first, time: clock(model.starts_at), slots: slotsOf(model) };
    const body = { ...place, ...time, rrule: weeklyRule(codes, until), mode: "free" };
    const series = await api.post("/api/v1/series", body);
    const undo = () => week.change(() => undoSeries(series.id));
    const { text, kind } = seriesReport(series, "booked");
    toast(text, { kind, undo });
    await week.live.load();
  };
  const terms = [
    translate("week.everyWeekTerms", {
      seat: model.seat_label,
      days: dates.map(weekdayOf).join(", "),
      day: dayName(until, "weekday"),
    }),
    requiresPasses(space) && translate("week.passEachDay"),
  ];
  return button(
    [
      el("span", { text: translate("week.everyWeek") }),
      el("small", { text: terms.filter(Boolean).join(" · ") }),
    ],
    book,
    "quiet week-every",
    { data: { name: "every" } },
  );
}
