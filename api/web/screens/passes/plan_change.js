// What staff read before they stop or lower a monthly plan: the later bookings that it has paid for.

import { confirmDialog } from "../../lib/dialog.js";
import { el } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { amountText } from "../../lib/pass_amounts.js";
import { api } from "../../lib/requests.js";
import { nameOf } from "../../lib/session.js";
import { spaceName } from "../../lib/spaces.js";
import { dayName } from "../../lib/time.js";

/** @typedef {{user_id?: string, group_id?: string, unit: string, amount?: number}} Change A stop has no `amount`. */

/**
 * Build the list of the plan's later bookings, or return null if the change leaves all of them covered.
 * @param {Change} change
 */
export async function laterBookings(change) {
  const { items, count, not_covered: notCovered } = await api.get("/api/v1/admin/passes/plan-change", change);
  if (!notCovered) return null;
  const row = ({ date, space_id: spaceId, user, amount }) => {
    const member = change.group_id && user && nameOf(user);
    const parts = [dayName(date), spaceName(spaceId), member, amountText(amount, change.unit)];
    return el("li", { text: parts.filter(Boolean).join(" · ") });
  };
  const text = translate("passes.laterBookings", { amount: amountText(notCovered, change.unit) });
  const more =
    count > items.length && el("li", { text: translate("passes.andMore", { number: count - items.length }) });
  return el(
    "div",
    { data: { later: "" } },
    el("p", { class: "warn", text }),
    el("ul", {}, items.map(row), more),
  );
}

/**
 * Ask before a plan's new amount leaves bookings not covered. Resolve with true to go on.
 * @param {Change} change
 */
export async function confirmNewAmount(change) {
  const content = await laterBookings(change);
  if (!content) return true;
  const text = translate("passes.newAmount", { amount: amountText(change.amount, change.unit) });
  return await confirmDialog(text, { content, confirm: translate("passes.changePlan") });
}
