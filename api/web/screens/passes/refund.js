// What cancelling a booking or leaving early gives back.

import { apiRequest } from "../../lib/api.js";
import { confirmDialog } from "../../lib/dialog.js";
import { translate } from "../../lib/i18n.js";
import { placeName, spaceOf } from "../../lib/spaces.js";
import { requiresPasses } from "./cost.js";
import { amountText } from "./parts.js";

/** The cluster's preview; null if the booking has paid nothing, or nothing is known. */
async function previewOf(booking) {
  const space = spaceOf(booking.space_id);
  if (!space || !requiresPasses(space)) return null;
  const path = `/api/v1/bookings/${encodeURIComponent(booking.id)}/refund`;
  const preview = (await apiRequest("GET", path).catch(() => null))?.body;
  return preview?.unit ? preview : null;
}

const refundText = (amount, { paid, unit }) =>
  translate(amount >= paid ? "passes.refund.all" : amount ? "passes.refund.part" : "passes.refund.none", {
    amount: amountText(amount, unit),
    paid: amountText(paid, unit),
  });

/** A sentence on what leaving early refunds; empty if passes play no part. */
export async function leavingRefund(booking) {
  const preview = await previewOf(booking);
  return preview && preview.if_ended !== null ? refundText(preview.if_ended, preview) : "";
}

/**
 * Ask first if cancelling would not refund everything. Resolves with null to keep the booking, and otherwise with a
 * sentence on the refund, which may be empty.
 */
export async function confirmRefund(booking) {
  const preview = await previewOf(booking);
  if (!preview || preview.if_cancelled === null) return ""; // the cluster says why it is too late
  const text = refundText(preview.if_cancelled, preview);
  if (preview.if_cancelled >= preview.paid) return text;
  const options = {
    danger: true,
    confirm: translate("book.cancel"),
    refuse: translate("passes.refund.keep"),
  };
  return (await confirmDialog(`${placeName(booking)}. ${text}`, options)) ? text : null;
}
