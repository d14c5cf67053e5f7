// The days off dialog, which cancels all of the user's bookings and waitlist entries in a date range.

import { el } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { dateOf } from "../../lib/time.js";
import { form } from "../admin/forms.js";
import { confirmExpired } from "../passes/refund.js";
import { reportCancelled } from "./actions.js";
import { dateRange, releaseAll } from "./assignments.js";

const MIN_DAYS = 3; // Fewer days are quicker to cancel one by one.

/** Return whether the dialog is of use to the user, given the result of `loadMine`. */
export function needsDaysOff({ assignments, bookings, waiting }) {
  const own = [...bookings, ...waiting].filter((place) => !place.organiser);
  const dates = new Set(own.map((place) => dateOf(place.starts_at)));
  return assignments.length > 0 || dates.size >= MIN_DAYS;
}

/**
 * Open the days off dialog, which also releases the user's fixed desks (`assignments`) on those days. `done` is called
 * on success.
 */
export function openAway(done, assignments = [], bookings = []) {
  const days = dateRange();
  form({
    title: translate("mine.awayTitle"),
    content: [
      el("p", { text: translate("mine.awayHint") }),
      assignments.length > 0 && el("p", { text: translate("assignments.awayHint") }),
      days.node,
    ],
    send: translate("mine.awayDo"),
    dismiss: translate("mine.keep"),
    danger: true,
    async work() {
      const { first, last } = days.read();
      const isAway = ({ starts_at: start }) => first <= dateOf(start) && dateOf(start) <= last;
      if (!(await confirmExpired(bookings.filter(isAway)))) return;
      const answer = await api.post("/api/v1/bookings/cancel-days", { first, last });
      await releaseAll(assignments, first, last);
      reportCancelled(answer);
      done();
    },
  });
}
