// The toasts about a request whose sender has closed or cannot say it: that the request is pending, and how it ended.

import { translate } from "../../lib/i18n.js";
import { isLive } from "../../lib/spaces.js";
import { dayName } from "../../lib/time.js";
import { problemText, toast } from "../../lib/ui.js";
import { placedText, placeName } from "../mine/labels.js";

/** @import { Outcome, Request } from "./index.js" */

const MAX_NAMED = 3; // The report of a series names at most this many failed dates.

const BOOK = { pending: "book.pending", done: "book.done", failed: "outcome.not-booked" };
const MOVE = { pending: "outcome.moving", done: "book.moved", failed: "outcome.not-moved" };
const RESTORE = { pending: "outcome.restoring", done: "mine.takenAgain", failed: "outcome.not-restored" };

/** @type {Map<string, () => void>} The functions that remove the toasts of pending requests, by their text. */
let pending = new Map();
/** @type {(() => void)[]} */
const failures = [];

/** @param {Request} request */
const keysOf = ({ path }) => ({ move: MOVE, restore: RESTORE })[path.split("/").pop() ?? ""] ?? BOOK;

/** @param {Request} request */
const nameOf = (request, place = request.place) =>
  [request.who, placeName(place, "weekday")].filter(Boolean).join(", ");

/**
 * Say what the page is doing about an unanswered request.
 * @type {(request: Request, delivery: { isLate?: boolean, isOverdue?: boolean }) => string}
 */
export function waitText(request, { isLate, isOverdue }) {
  if (isOverdue) return translate("outcome.checking");
  if (!navigator.onLine) return translate("book.offline");
  return translate(isLate ? "book.late" : keysOf(request).pending);
}

/**
 * Show a toast for each of these requests, and remove those of other requests.
 * @param {{ request: Request, text: string }[]} waits
 */
export function showPending(waits) {
  const before = pending;
  const texts = waits.map(({ request, text }) => `${nameOf(request)}. ${text}`);
  for (const [text, remove] of before) if (!texts.includes(text)) remove();
  const show = (text) => before.get(text) ?? toast(text, { kind: "wait", isLasting: true });
  pending = new Map([...new Set(texts)].map((text) => [text, show(text)]));
}

/**
 * Report an outcome. A failure stays until the user closes it or books again, because it is easily missed.
 * @type {(request: Request, outcome: Outcome) => void}
 */
export function showOutcome(request, outcome) {
  const { text, kind } = reportOf(request, outcome);
  const remove = toast(text, { kind, isLasting: kind === "bad" });
  if (kind === "bad") failures.push(remove);
}

export function clearFailures() {
  for (const remove of failures.splice(0)) remove();
}

/** @type {(request: Request, outcome: Outcome) => { text: string, kind: string }} */
function reportOf(request, { answer, problem, bookings = answer && [answer] }) {
  const keys = keysOf(request);
  const what = nameOf(request);
  const bad = (...sentences) => ({ text: sentences.join(" "), kind: "bad" });
  if (problem) return bad(translate(keys.failed, { what }), problemText(problem));
  if (answer?.items) {
    const { text, kind } = seriesReport(answer, keys === MOVE ? "moved" : "booked");
    return { text: `${what}. ${text}`, kind };
  }
  if (!bookings) return bad(translate("outcome.unknown", { what }));
  if (!bookings.length) return bad(translate(keys.failed, { what }), translate("outcome.lost"));
  const [first, ...later] = bookings.filter(isLive);
  if (!first) {
    const status = translate(`history.${bookings[0].status}`);
    return { text: translate("outcome.ended", { what: nameOf(request, bookings[0]), status }), kind: "ok" };
  }
  const more = later.length ? ` ${translate("admin.andMore", { count: later.length })}` : "";
  return { text: placedText(first, keys.done, nameOf(request, first) + more), kind: "ok" };
}

/** Return the text and kind of a toast that says how many dates were "booked" or "moved", and names those that were not. */
export function seriesReport({ items }, verb) {
  const failed = items.filter(({ code }) => code !== "ok");
  const names = failed.slice(0, MAX_NAMED).map((item) => dayName(item.starts_at ?? item.booking.starts_at));
  const more = failed.length - names.length;
  const days = names.join("; ") + (more ? ` ${translate("admin.andMore", { count: more })}` : "");
  let text = translate(`series.${verb}`, { done: items.length - failed.length, all: items.length });
  const isRequest = items.some(({ code, booking }) => code === "ok" && booking?.status === "requested");
  if (isRequest) text += ` ${translate("book.approval")}`;
  return days
    ? { text: `${text} ${translate(`series.not-${verb}`, { days })}`, kind: "bad" }
    : { text, kind: "ok" };
}
