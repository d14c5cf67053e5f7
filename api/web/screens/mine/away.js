// The days off dialog, which cancels all of the user's bookings and waitlist entries in a date range.

import { el, fill } from "../../lib/dom.js";
import { form } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { dateOf } from "../../lib/time.js";
import { toast } from "../../lib/ui.js";
import { confirmExpired } from "../passes/refund.js";
import { roomOf } from "../rooms/attendees.js";
import { lacksMail } from "../rooms/unmailed.js";
import { reportCancelled } from "./actions.js";
import { dateRange, releaseAll } from "./assignments.js";
import { briefName } from "./labels.js";

const MIN_DAYS = 3; // Fewer days are quicker to cancel one by one.

/** Return whether the dialog is of use to the user, given the result of `loadMine`. */
export function needsDaysOff({ assignments, bookings, waiting }) {
  const own = [...bookings, ...waiting].filter((place) => !place.organiser);
  const dates = new Set(own.map((place) => dateOf(place.starts_at)));
  return assignments.length > 0 || dates.size >= MIN_DAYS;
}

/** Return the function that lists in `node` the user's own meetings on the days off, whose attendees will be told. */
function meetingWarning(node, bookings, isAway) {
  const own = bookings.filter((booking) => roomOf(booking) && !booking.organiser);
  let key = "mine.awayMeetings";
  const draw = () => {
    const row = (meeting) =>
      el("li", { text: [meeting.subject, briefName(meeting)].filter(Boolean).join(" · ") });
    const rows = own.filter(isAway).map(row);
    fill(node, rows.length > 0 && [el("p", { class: "warn", text: translate(key) }), el("ul", {}, rows)]);
  };
  if (own.length)
    lacksMail().then((isLacking) => {
      if (isLacking) key = "mine.awayMeetingsNoMail";
      draw();
    });
  return draw;
}

/**
 * Open the days off dialog, which also releases the user's fixed desks (`assignments`) on those days. `done` is called
 * on success.
 */
export function openAway(done, assignments = [], bookings = []) {
  const days = dateRange();
  const isAway = ({ starts_at: start }) => {
    const { first, last } = days.read();
    return first !== "" && first <= dateOf(start) && dateOf(start) <= last;
  };
  const meetings = el("div", { role: "status" });
  days.node.addEventListener("input", meetingWarning(meetings, bookings, isAway));
  form({
    title: translate("mine.awayTitle"),
    content: [
      el("p", { text: translate("mine.awayHint") }),
      assignments.length > 0 && el("p", { text: translate("assignments.awayHint") }),
      days.node,
      meetings,
    ],
    send: translate("mine.awayDo"),
    dismiss: translate("mine.keep"),
    danger: true,
    async work() {
      const { first, last } = days.read();
      if (!(await confirmExpired(bookings.filter(isAway)))) return;
      const answer = await api.post("/api/v1/bookings/cancel-days", { first, last });
      const released = await releaseAll(assignments, first, last);
      if (!released || answer.cancelled.length || answer.kept.length) reportCancelled(answer);
      if (released) toast(released, { isPostscript: true });
      done();
    },
  });
}
