// Shows the result of a booking request: a ticket, the dates of a series, or an error.

import { Problem } from "../../lib/api.js";
import { el } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { go } from "../../lib/route.js";
import { hoursName } from "../../lib/time.js";
import { busy, button, problemText, refusalText, toast } from "../../lib/ui.js";
import { undoSeries } from "../mine/actions.js";
import { confirmExpired } from "../passes/refund.js";
import { Choice } from "./choice.js";
import { showTicket } from "./ticket.js";

/** Show a successful response. `answer` is the booking or series; after a move, `moved` is the booking's previous state. */
export function showResponse(screen, answer, moved, isHere) {
  const { feed, selection } = screen;
  selection.dismiss();
  screen.finish();
  if (answer.items) {
    for (const { booking } of answer.items) if (booking) feed.add(booking);
    showSeries(screen.bar, answer.items, () => cancelSeries(screen, answer));
    return;
  }
  if (moved) feed.put(moved, "free");
  feed.add(answer);
  showTicket(screen, answer, { moved, isHere });
}

function showSeries(bar, items, undo) {
  const text = translate("book.series", {
    booked: items.filter(({ booking }) => booking).length,
    count: items.length,
  });
  const lines = items.map((item) => (item.booking ? bookedLine(bar, item.booking) : refusedLine(bar, item)));
  bar.show(
    "series",
    bar.title(text, bar.screen.space.name),
    el("ul", { class: "book-series", tabindex: 0, "aria-label": text }, lines),
    undo && bar.button("book.undo-series", undo),
    bar.button("ui.close", bar.dismiss, "main"),
  );
  bar.showMessage(text);
  bar.read();
}

function bookedLine(bar, booking) {
  const parts = [booking.seat_label, hoursName(booking.starts_at, booking.ends_at)];
  if (booking.status === "requested") parts.push(translate("history.requested"));
  const text = `✓ ${bar.when(booking, true)}: ${parts.join(" · ")}`;
  return el("li", { "data-state": "mine" }, el("span", { text }));
}

/** Open the booking screen with this seat and time chosen. */
function openPlace(place) {
  const choice = new Choice();
  choice.setPlace(place);
  go("book", { space: place.space_id, ...choice.parameters });
}

function refusedLine(bar, item) {
  const text = `× ${bar.when(item, true)}: ${violationText({ ...item, contact: bar.screen.space.contact })}`;
  const buttons = item.alternatives.map((place) => button(bar.what(place, true), () => openPlace(place)));
  const options = buttons.length > 0 && el("div", { class: "book-options" }, buttons);
  return el("li", { "data-state": "taken" }, el("span", { text }), options);
}

/**
 * Return the reason why one date of a series was not booked. Rules version 1 does not report the remaining quota, so a
 * generic text is the fallback.
 */
function violationText(item) {
  const known = item.code.startsWith("too-much") ? item.next_start : item.limit || item.next_start;
  return known ? refusalText(item.code, item) : translate("book.state.taken");
}

async function cancelSeries({ feed, selection }, { id, items }) {
  if (!(await confirmExpired(items.flatMap((item) => item.booking ?? [])))) return;
  for (const booking of await undoSeries(id)) feed.remove(booking);
  selection.dismiss();
}

export async function showRefusal({ bar, feed, selection }, place, problem) {
  if (!(problem instanceof Problem)) throw problem;
  selection.release();
  const { items, until, next_start: next } = problem.body;
  if (items && !until && !next) {
    const days = items.map((each) => ({ starts_at: place.starts_at, ...each }));
    showSeries(bar, days, null);
  } else if (problem.code === "seat-taken") {
    selection.lostId = place.seat_id;
    feed.put(place, "taken");
    bar.holdTaps();
    selection.offer();
    bar.read();
  } else toast(problemText(problem), { kind: "bad" });
  await busy(null, () => feed.load());
  if (!bar.mode) selection.offer();
}
