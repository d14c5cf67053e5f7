// The days off dialog, which cancels the user's bookings and waitlist entries in a date range.

import { clusterNow } from "../../lib/clock.js";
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

const hasBegun = (booking) => Date.parse(booking.starts_at) <= clusterNow();
const isTooLate = (booking) => hasBegun(booking) || Date.parse(booking.cancel_by) < clusterNow();

/**
 * Return the function that lists in `node` the user's `own` bookings on the days off that need a word: the
 * meetings, whose attendees will be told, and the bookings that stay.
 */
function warnings(node, own, isAway) {
  const row = (booking) =>
    el("li", { text: [booking.subject, briefName(booking)].filter(Boolean).join(" · ") });
  const list = (text, bookings) =>
    bookings.length > 0 && [el("p", { class: "warn", text }), el("ul", {}, bookings.map(row))];
  let key = "mine.awayMeetings";
  const draw = () => {
    const away = own.filter(isAway);
    const meetings = away.filter((booking) => roomOf(booking) && !isTooLate(booking));
    fill(node, list(translate(key), meetings), list(translate("mine.awayKept"), away.filter(isTooLate)));
  };
  if (own.some(roomOf))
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
  const own = bookings.filter((booking) => !booking.organiser);
  const notes = el("div", { role: "status" });
  days.node.addEventListener("input", warnings(notes, own, isAway));
  form({
    title: translate("mine.awayTitle"),
    content: [
      el("p", { text: translate("mine.awayHint") }),
      assignments.length > 0 && el("p", { text: translate("assignments.awayHint") }),
      days.node,
      notes,
    ],
    send: translate("mine.awayDo"),
    dismiss: translate("mine.keep"),
    danger: true,
    async work() {
      const { first, last } = days.read();
      if (!(await confirmExpired(bookings.filter(isAway)))) return;
      const answer = await api.post("/api/v1/bookings/cancel-days", { first, last });
      // The API does not look at bookings that have begun.
      const named = new Set([...answer.cancelled, ...answer.kept].map(({ id }) => id));
      answer.kept.push(...own.filter((each) => isAway(each) && hasBegun(each) && !named.has(each.id)));
      const released = await releaseAll(assignments, first, last);
      if (!released || answer.cancelled.length || answer.kept.length) reportCancelled(answer);
      if (released) toast(released, { isPostscript: true });
      done();
    },
  });
}
