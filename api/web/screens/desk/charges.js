// What the front desk's buttons that end a booking would charge for it.

import { translate } from "../../lib/i18n.js";
import { amountText } from "../../lib/pass_amounts.js";
import { api, bookingPath } from "../../lib/requests.js";
import { isLive } from "../../lib/spaces.js";

/**
 * Fetch the sentence that states the charge of each action. A booking that has paid nothing, or is over, has none.
 * `notCovered` says that the booking will be invoiced.
 * @param {{id: string, status: string, user?: object, assignment_id?: string}} item
 * @returns {Promise<{cancel?: string, absent?: string, left?: string, notCovered?: string}>}
 */
export async function chargeTexts(item) {
  if (!item.user || item.assignment_id || !isLive(item)) return {};
  const {
    charges,
    unit,
    not_covered: notCovered,
  } = await api.get(bookingPath(item.id, "refund")).catch((problem) => {
    if (problem.code === "booking-not-found") return {};
    throw problem;
  });
  if (!charges) return {};
  /** @param {number | null} amount */
  const text = (amount) => {
    if (amount === null) return undefined;
    return amount
      ? translate("desk.charge", { amount: amountText(amount, unit) })
      : translate("desk.noCharge");
  };
  return {
    cancel: text(charges.cancel),
    absent: text(charges.no_show),
    left: text(charges.free),
    notCovered: notCovered ? translate("desk.notCovered") : undefined,
  };
}
