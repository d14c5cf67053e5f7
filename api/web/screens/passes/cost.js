// Pass information for other screens: a booking's cost before it is confirmed, and a link to the user's balance.

import { el } from "../../lib/dom.js";
import { follow } from "../../lib/event_stream.js";
import { translate } from "../../lib/i18n.js";
import { amountText, isPerDate, renewalText } from "../../lib/pass_amounts.js";
import { deskPolicy, policyOf } from "../../lib/policies.js";
import { api, spacePath } from "../../lib/requests.js";
import { hash } from "../../lib/route.js";
import { user } from "../../lib/session.js";
import { spaceOf, spaces } from "../../lib/spaces.js";
import { contactText } from "../../lib/ui.js";

// Refetches the newest cost line, which is the only one in view.
let refreshCost = () => {};
follow(["deskraft.passes"], () => refreshCost());

export const requiresPasses = (space) =>
  [
    policyOf(space, user()),
    space.policy,
    ...space.zone_rules,
    ...space.group_policies.map((each) => each.policy),
  ].some((each) => each?.passes_required);

export const hasMonthlyLimit = (space) =>
  Boolean(deskPolicy(space, user()).monthly_minutes || space.room_policy?.monthly_minutes);

function costText({ unit, amount, balance, affordable, expired, renews_on: renewsOn }, repeats) {
  if (!unit) return translate("passes.cost.free");
  const values = { amount: amountText(amount, unit), balance: amountText(balance, unit) };
  if (!affordable) return translate("passes.cost.short", values) + renewalText(renewsOn);
  if (expired) return translate("passes.refund.expired", { amount: amountText(expired, unit) });
  if (amount < 0) return translate("passes.cost.refund", values);
  if (repeats && (amount || isPerDate(unit)))
    return translate(isPerDate(unit) ? "passes.cost.eachDay" : "passes.cost.each", values);
  return translate(amount ? "passes.cost.paid" : "passes.cost.covered", values);
}

/** Say that a seat from the waitlist costs passes, or return "" if it is free. Without `seat_id`, `place` is any desk. */
export function waitlistCostText(place) {
  const space = spaceOf(place.space_id);
  const seat = space?.seats.find(({ id }) => id === place.seat_id);
  const policy = policyOf(space, user()); // The desk policy decides on passes for rooms too.
  if (!policy) return "";
  const zoneRule = space.zone_rules.find((rule) => rule.zone === seat?.zone);
  const isPaid = policy.passes_required || zoneRule?.passes_required;
  return isPaid ? translate("passes.cost.waitlist") : "";
}

const costOf = (spaceId, place) => api.get(spacePath(spaceId, "cost"), place).catch(() => null);

/**
 * Return the ids of the seats to which a booking of `slots` slots cannot move because the passes would not cover it.
 * The price is the same all day and for all seats that require a pass, so one request per kind of zone is enough.
 */
export async function unpayableSeats(booking, daySlots, slots) {
  const space = spaceOf(booking.space_id);
  const start = daySlots.find(
    (each, at) => daySlots[at + slots - 1] && !isWithin(booking, each, daySlots[at + slots - 1]),
  );
  if (!start || !requiresPasses(space)) return new Set();
  const isRoom = (seat) => Boolean(seat?.capacity);
  const wantsRoom = isRoom(space.seats.find(({ id }) => id === booking.seat_id));
  const kinds = Map.groupBy(
    space.seats.filter((seat) => isRoom(seat) === wantsRoom),
    (seat) => space.zone_rules.some((rule) => rule.zone === seat.zone && rule.passes_required),
  );
  const unpayable = async (seats) => {
    const place = { seat_id: seats[0].id, starts_at: start.starts_at, slots, booking_id: booking.id };
    return (await costOf(space.id, place))?.affordable === false ? seats.map(({ id }) => id) : [];
  };
  return new Set((await Promise.all([...kinds.values()].map(unpayable))).flat());
}

/** Return whether a booking already covers the whole time from slot `first` to slot `last`. */
export const isWithin = (booking, first, last) =>
  Date.parse(booking.starts_at) <= Date.parse(first.starts_at) &&
  Date.parse(last.ends_at) <= Date.parse(booking.ends_at);

/**
 * Build the line that shows a booking's cost, or return null if the space requires no passes. `update({seat_id,
 * starts_at, slots, user_id, booking_id}, repeats)` fetches and shows the cost. `onCost(cost, place)` is
 * then called, with a falsy cost if none is known, and `onUnaffordable` too if the passes do not cover it.
 */
export function costLine(spaceId, { onCost = (_cost, _place) => {}, onUnaffordable = () => {} } = {}) {
  const space = spaceOf(spaceId);
  if (!user() || !space || !requiresPasses(space)) return null;
  const node = el("p", { class: "book-note", data: { cost: "passes" }, role: "status", text: "\u00a0" });
  let latest = 0;
  async function update(place, repeats = false) {
    refreshCost = () => node.isConnected && update(place, repeats);
    latest += 1;
    const mine = latest;
    const cost = place.seat_id && (await costOf(spaceId, place));
    if (mine !== latest) return;
    node.textContent = cost ? costText(cost, repeats) : "\u00a0";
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
  return ` · ${translate(number === rows.length ? "passes.neededAll" : "passes.neededSome", { number })}`;
}

/**
 * Build the link to the user's passes, visible only if the user has passes or a space requires them. `update()`
 * rechecks that.
 */
export function passesLink() {
  const node = el("a", {
    class: "button quiet",
    href: hash("mine/passes"),
    text: translate("passes.mine"),
    hidden: true,
  });
  const update = async () => {
    node.hidden = !(
      (await spaces([])).some(requiresPasses) || (await api.get("/api/v1/me/passes?limit=1")).balances.length
    );
  };
  // Ignore errors, because the screen already reports a failure to load.
  return { node, update: () => update().catch(() => {}) };
}
