// Pass information for other screens: a booking's cost before it is confirmed.

import { booker, translateForOwner } from "../../lib/acting.js";
import { el, findAll } from "../../lib/dom.js";
import { follow } from "../../lib/event_stream.js";
import { translate } from "../../lib/i18n.js";
import { amountText, isPerDate, renewalDay, shortageText } from "../../lib/pass_amounts.js";
import { deskPolicy, policyOf } from "../../lib/policies.js";
import { api, spacePath } from "../../lib/requests.js";
import { user } from "../../lib/session.js";
import { spaceOf } from "../../lib/spaces.js";
import { dateOf } from "../../lib/time.js";
import { contactText } from "../../lib/ui.js";

/** The function that refetches a cost line, by the line's element. */
const refreshers = new WeakMap();
follow(["deskraft.passes"], () => {
  for (const node of findAll(document, "[data-cost]")) refreshers.get(node)?.();
});

export const requiresPasses = (space) =>
  [
    policyOf(space, user()),
    policyOf(space, booker()),
    space.policy,
    ...space.zone_rules,
    ...space.group_policies.map((each) => each.policy),
  ].some((each) => each?.passes_required);

export const hasMonthlyLimit = (space) =>
  Boolean(deskPolicy(space, user()).monthly_minutes || space.room_policy?.monthly_minutes);

/** Say what a move between a plan's months leaves, which does not follow from its cost. */
function movedText({ unit, amount, balance_after: balance, left_after: left }, date) {
  const change = ["passes.move.refund", "passes.move.covered", "passes.move.paid"][Math.sign(amount) + 1];
  return [
    translate(change, { amount: amountText(amount, unit) }),
    translate("passes.move.balance", { amount: amountText(balance, unit) }),
    left !== balance &&
      translate("passes.move.left", { amount: amountText(left, unit), date: renewalDay(date) }),
  ]
    .filter(Boolean)
    .join(" ");
}

function costText(cost, place, repeats) {
  const { unit, amount, affordable, expired } = cost;
  if (!unit) return translate("passes.cost.free");
  const values = { amount: amountText(amount, unit), balance: amountText(cost.left ?? cost.balance, unit) };
  if (!affordable) return translate("passes.cost.short", values) + shortageText(cost);
  if (expired) return translate("passes.refund.expired", { amount: amountText(expired, unit) });
  if ("balance_after" in cost && !repeats) return movedText(cost, dateOf(place.starts_at));
  if (amount < 0) return translate("passes.cost.refund", values);
  if (repeats && (amount || isPerDate(unit)))
    return translate(isPerDate(unit) ? "passes.cost.eachDay" : "passes.cost.each", values);
  return translate(amount ? "passes.cost.paid" : "passes.cost.covered", values);
}

/** Say that a seat from the waitlist costs passes, or return "" if it is free. Without `seat_id`, `place` is any desk. */
export function waitlistCostText(place) {
  const space = spaceOf(place.space_id);
  const seat = space?.seats.find(({ id }) => id === place.seat_id);
  const policy = policyOf(space, booker()); // The desk policy decides on passes for rooms too.
  if (!policy) return "";
  const zoneRule = space.zone_rules.find((rule) => rule.zone === seat?.zone);
  const isPaid = policy.passes_required || zoneRule?.passes_required;
  return isPaid ? translateForOwner("passes.cost.waitlist") : "";
}

export const costOf = (spaceId, place) => api.get(spacePath(spaceId, "cost"), place).catch(() => null);

/**
 * Build the line that shows a booking's cost, or return null if the space requires no passes. `update({seat_id,
 * starts_at, slots, user_id, booking_id}, repeats)` fetches and shows the cost. `onCost(cost, place)` is
 * then called, with a falsy cost if none is known, and `onUnaffordable` too if the passes do not cover it. `prefix`
 * tells the line apart from another beside it.
 */
export function costLine(
  spaceId,
  { onCost = (_cost, _place) => {}, onUnaffordable = () => {}, prefix = "" } = {},
) {
  const space = spaceOf(spaceId);
  if (!user() || !space || !requiresPasses(space)) return null;
  const node = el("p", { class: "book-note", data: { cost: "passes" }, role: "status", text: "\u00a0" });
  let latest = 0;
  async function update(place, repeats = false) {
    refreshers.set(node, () => update(place, repeats));
    latest += 1;
    const mine = latest;
    node.ariaBusy = "true";
    const cost = place.seat_id && (await costOf(spaceId, place));
    if (mine !== latest) return;
    node.ariaBusy = null;
    node.textContent = cost ? prefix + costText(cost, place, repeats) : "\u00a0";
    if (cost && !cost.affordable && !place.user_id) node.append(contactText(space));
    node.classList.toggle("warn", Boolean(cost) && !cost.affordable);
    onCost(cost, place);
    if (cost && !cost.affordable) onUnaffordable();
  }
  return { node, update };
}

/** Return a suffix for "21 of 38 desks free" if some of the free `rows` require a pass that the user lacks, otherwise "". */
export function passNote(day, rows) {
  const number = rows.filter((row) => day.noPass.has(day.rows[row].seat.id)).length;
  if (!number) return "";
  return ` · ${translateForOwner(number === rows.length ? "passes.neededAll" : "passes.neededSome", { number })}`;
}
