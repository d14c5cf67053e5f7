// Shows the result of a booking request: a ticket, the dates of a series, or an error.

import { Problem } from "../../lib/api.js";
import { el } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { go } from "../../lib/route.js";
import { hoursName } from "../../lib/time.js";
import { busy, button, dateRefusalText, problemText, toast } from "../../lib/ui.js";
import { undoSeries } from "../mine/actions.js";
import { confirmExpired } from "../passes/refund.js";
import { title } from "./bar_parts.js";
import { Choice } from "./choice.js";
import { whatOf } from "./labels.js";
import { whenOf } from "./sentences.js";

/**
 * Show a successful response. `answer` is the booking or series. After a move, `moving` is the booking's
 * previous state, and `isWaitKept` says that the move has resumed a wait.
 */
export function showResponse(state, feed, answer, { moving: moved, isWaitKept, isHere }) {
  if (answer.items) {
    for (const { booking } of answer.items) if (booking) feed.add(booking);
    state.showResult({ mode: "series", id: answer.id, items: answer.items });
    return;
  }
  feed.add(answer, moved);
  state.showResult({ mode: "done", booking: answer, moved, isWaitKept, isHere });
}

/** Build the action bar's view of the dates of a series. */
export function seriesView({ id, items }, context) {
  const { close, state } = context;
  const text = translate("book.series", {
    booked: items.filter(({ booking }) => booking).length,
    count: items.length,
  });
  const lines = items.map((item) =>
    item.booking ? bookedLine(state, item.booking) : refusedLine(state, item),
  );
  const nodes = [
    title(text, state.space.name),
    el("ul", { class: "book-series plain", tabindex: 0, "aria-label": text }, lines),
    id &&
      button(translate("book.undo-series"), () => cancelSeries(context, { id, items }), "quiet", {
        "data-writes": true,
      }),
    button(translate("ui.close"), close, "main"),
  ];
  return { nodes, spoken: text };
}

function bookedLine(state, booking) {
  const parts = [booking.seat_label, hoursName(booking.starts_at, booking.ends_at)];
  if (booking.status === "requested") parts.push(translate("history.requested"));
  const text = `✓ ${whenOf(state.space, booking, true)}: ${parts.join(" · ")}`;
  return el("li", { "data-state": "mine" }, el("span", { text }));
}

/** Open the booking screen with this seat and time chosen. */
function openPlace(place) {
  const choice = new Choice();
  choice.setPlace(place);
  go("book", { space: place.space_id, ...choice.parameters });
}

function refusedLine(state, item) {
  const reason =
    item.code === "seat-taken" ? translate("book.state.taken") : dateRefusalText(item, state.space);
  const text = `× ${whenOf(state.space, item, true)}: ${reason}`;
  const buttons = item.alternatives.map((place) =>
    button(whatOf(state, place, true), () => openPlace(place)),
  );
  const options = buttons.length > 0 && el("div", { class: "book-options" }, buttons);
  return el("li", { "data-state": "taken" }, el("span", { text }), options);
}

async function cancelSeries({ close, feed, state }, { id, items }) {
  const closeIfShown = state.untilNextTap(close);
  if (!(await confirmExpired(items.flatMap((item) => item.booking ?? [])))) return;
  for (const booking of await undoSeries({ id, items })) feed.remove(booking);
  closeIfShown();
}

export async function showRefusal(state, feed, place, problem) {
  const isLost = problem.code === "seat-taken" && !problem.body.items;
  if (isLost) feed.apply([{ ...place, state: "taken" }]);
  state.refused(isLost ? place.seat_id : "");
  if (!(problem instanceof Problem)) throw problem;
  const { items, until, next_start: next } = problem.body;
  if (items && !until && !next)
    state.showResult({
      mode: "series",
      items: items.map((item) => ({ starts_at: place.starts_at, ...item })),
    });
  else if (!isLost) toast(problemText(problem), { kind: "bad" });
  await busy(null, () => feed.load());
}
