// Previews of the passes that are refunded for cancelling a booking or leaving early.

import { clusterNow } from "../../lib/clock.js";
import { confirmDialog, reserveDialog } from "../../lib/dialog.js";
import { translate } from "../../lib/i18n.js";
import { amountText } from "../../lib/pass_amounts.js";
import { api, bookingPath } from "../../lib/requests.js";
import { spaceOf } from "../../lib/spaces.js";
import { toast } from "../../lib/ui.js";
import { placeName } from "../mine/labels.js";
import { requiresPasses } from "./cost.js";

const confirmLoss = (text, confirm, refuse) =>
  confirmDialog(text, { danger: true, confirm: translate(confirm), refuse: translate(refuse) });

/** Fetch a booking's refund preview. Return null if the booking cost no passes or the request fails. */
async function previewOf(booking) {
  const space = spaceOf(booking.space_id);
  if (!booking.paid && !(space && requiresPasses(space))) return null;
  const preview = await api.get(bookingPath(booking.id, "refund")).catch(() => null);
  return preview?.unit ? preview : null;
}

const isPaidByExpired = ({ paid, organiser }) => !organiser && Date.parse(paid?.expires_at) <= clusterNow();

const refundText = (amount, { paid, unit, expired }) =>
  translate(amount >= paid ? "passes.refund.all" : amount ? "passes.refund.part" : "passes.refund.none", {
    amount: amountText(amount, unit),
    paid: amountText(paid, unit),
  }) + (expired ? ` ${translate("passes.refund.expired", { amount: amountText(expired, unit) })}` : "");

/** Return a sentence that states the refund for leaving early, or "" if no passes are involved. */
export async function leavingRefund(booking) {
  const preview = await previewOf(booking);
  return preview && preview.if_ended !== null ? refundText(preview.if_ended, preview) : "";
}

/**
 * Ask for confirmation if cancelling would not refund the full price. Resolve with null if the user keeps the booking,
 * and otherwise with a sentence about the refund, which may be empty. If the user has turned elsewhere before the
 * question is ready, which `isChosen()` may also say, the booking is kept and the user is told so.
 */
export async function confirmRefund(booking, isChosen = () => true) {
  const mayOpen = reserveDialog();
  const preview = await previewOf(booking);
  // No refund applies. If cancelling is too late, the cancel request reports that.
  if (preview ? preview.if_cancelled === null : !isPaidByExpired(booking)) return "";
  const text = preview ? refundText(preview.if_cancelled, preview) : "";
  if (preview && preview.if_cancelled >= preview.paid) return text;
  if (!mayOpen() || !isChosen()) {
    const kept = translate("outcome.not-cancelled", { what: placeName(booking) });
    toast(`${kept} ${text}`.trim(), { kind: "bad" });
    return null;
  }
  if (!preview) return (await confirmExpired([booking])) ? "" : null;
  const question = `${placeName(booking)}. ${text}`;
  return (await confirmLoss(question, "book.cancel", "passes.refund.keep")) ? text : null;
}

/** Ask before cancelling several bookings, if expired passes have paid for any of them. Resolve with true to go on. */
export async function confirmExpired(bookings) {
  const expired = bookings.filter(isPaidByExpired);
  if (!expired.length) return true;
  const question = translate("passes.refund.expiredSome", { number: expired.length });
  return await confirmLoss(question, "passes.refund.anyway", "mine.keep");
}
