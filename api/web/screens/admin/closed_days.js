// Keeps the closed days of a date range closed when the range gets special hours. The API would open them.

import { el } from "../../lib/dom.js";
import { datesText } from "../../lib/pickers.js";
import { daysAfter } from "../../lib/time.js";
import { hoursOn, specialDay } from "../book/day.js";
import { MAX_SPECIAL_LENGTH_DAYS } from "./facts.js";
import { check, t } from "./forms.js";
import { hoursText } from "./texts.js";

/** Split a date range into runs of open days and runs of closed days. A closed run has one reason. */
function runsOf(space, { first, last }) {
  const runs = [];
  for (let date = first; date <= last; date = daysAfter(date, 1)) {
    const isOpen = Boolean(hoursOn(space, date));
    const reason = (!isOpen && specialDay(space, date)?.reason) || "";
    const previous = runs.at(-1);
    if (previous?.isOpen === isOpen && previous.reason === reason) previous.last = date;
    else runs.push({ first: date, last: date, isOpen, reason });
  }
  return { open: runs.filter((run) => run.isOpen), closed: runs.filter((run) => !run.isOpen) };
}

const runText = (run) => (run.reason ? `${datesText(run)} (${run.reason})` : datesText(run));

/** Return the table of closures that gives each of `runs` the hours and the reason of `wish`. */
function tableOf(runs, { opens, closes, reason }) {
  const quoted = `"${reason.replaceAll('"', '""')}"`;
  const rows = runs.map(({ first, last }) => [first, last, opens, closes, quoted].join());
  return ["first,last,opens,closes,reason", ...rows].join("\n");
}

/**
 * Return the `path`, `body` and `description` with which `change` sets the special hours of `wish`. They are functions,
 * because they depend on the choice in the preview, and on the days that another administrator closes meanwhile.
 */
export function specialHours(held, wish) {
  const opensAll = el("input", { type: "checkbox", name: "open_closed" });
  const isTooLong = wish.last >= daysAfter(wish.first, MAX_SPECIAL_LENGTH_DAYS);
  const runs = () => runsOf(held.space, wish);
  const keepsClosed = () => {
    if (isTooLong) return false; // The plain request gets the server's refusal.
    const { open, closed } = runs();
    return open.length > 0 && closed.length > 0 && !opensAll.checked;
  };
  const description = () => {
    const { open, closed } = runs();
    const summary = el("p", { text: `${datesText(wish)}: ${hoursText(wish)}` });
    if (!closed.length) return summary;
    const dates = closed.map(runText).join("; ");
    if (!open.length) return [summary, el("p", { text: t("closedOpen", { dates }) })];
    return [summary, el("p", { text: t("stayClosed", { dates }) }), check(t("openTheseToo"), opensAll)];
  };
  return {
    path: () => (keepsClosed() ? "/closures" : "/days"),
    body: () => (keepsClosed() ? { csv: tableOf(runs().open, wish), reason: wish.reason } : wish),
    description,
  };
}
