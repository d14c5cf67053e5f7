// The states in which the front desk shows a booking. The grid, the list and the counts all use them.

import { clusterNow } from "../../lib/clock.js";
import { el, icon } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";

const STATE_ICONS = {
  here: "check",
  confirmed: "clock",
  late: "warning",
  requested: "hint",
  unavailable: "warning",
  begun: "right",
  fixed: "seat",
  completed: "logout",
  cancelled: "close",
  declined: "close",
  released: "minus",
};
const NEED_ACTION = ["late", "requested", "unavailable"];

/**
 * Return a booking's state now: "fixed", "here" (checked in), "late", or else its status. No event announces a start
 * or an end, so the clock decides those.
 */
export function stateOf({ status, checked_in: here, starts_at: from, ends_at: to, assignment_id: fixed }) {
  if (fixed) return "fixed";
  if (status !== "confirmed") return status;
  if (Date.parse(to) <= clusterNow()) return "completed";
  if (here) return "here";
  return Date.parse(from) <= clusterNow() ? "late" : status;
}

/** Return the state to display. Where no check-in is required, a booking without one is "begun" instead of "late". */
export function shownState({ needsCheckIn }, item) {
  const state = stateOf(item);
  return state === "late" && !needsCheckIn ? "begun" : state;
}

/** Return the state that a booking's bar shows. The bar covers its seat's outage, so it must name that first. */
export const barState = (view, item) =>
  item.seat_unavailable && stateOf(item) !== "completed" ? "unavailable" : shownState(view, item);

export const stateName = (state) => translate(`desk.is.${state}`);

/** Build the glyph and the name of a displayed state. */
export const stateLabel = (state) => [icon(STATE_ICONS[state]), el("span", { text: stateName(state) })];

/** Build the chip of a displayed state, which has the colours of the booking's bar in the grid. */
export function stateChip(state) {
  const kind = NEED_ACTION.includes(state) ? "chip warn" : "chip";
  return el("span", { class: kind, data: { deskState: state } }, stateLabel(state));
}
