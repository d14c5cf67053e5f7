// A booking's cost and cancellation deadline, and the question before a booking that cannot be cancelled.

import { booker } from "../../lib/acting.js";
import { clusterNow } from "../../lib/clock.js";
import { confirmDialog } from "../../lib/dialog.js";
import { translate } from "../../lib/i18n.js";
import { amountText } from "../../lib/pass_amounts.js";
import { policyOf } from "../../lib/policies.js";
import { spaceOf } from "../../lib/spaces.js";
import { dateOf, dayName, later, timeName } from "../../lib/time.js";

const hasPassed = (instant) => Date.parse(instant) < clusterNow();

/** Return whether a booking, or the booking that an offer would make, can be cancelled now. */
export const mayCancel = ({ cancel_by: deadline }) => !deadline || !hasPassed(deadline);

/** Return the policy that binds the user for this seat, or null if none does. */
export function policyAt(place) {
  const space = spaceOf(place.space_id);
  const seat = space?.seats.find(({ id }) => id === place.seat_id);
  return policyOf(space, booker(place.user_id), seat);
}

const covers = (outer, inner) =>
  Date.parse(outer.starts_at) <= Date.parse(inner.starts_at) &&
  Date.parse(inner.ends_at) <= Date.parse(outer.ends_at);

/** Return whether a booking may move to the time of `place`. After its deadline, only staff can give up any of its time. */
export const mayMove = (booking, place) => mayCancel(booking) || !policyAt(booking) || covers(place, booking);

/** Return whether the booking `moved` can return to its place `before`, which may be inside the notice period by now. */
export function mayMoveBack(moved, before) {
  const noticeMs = (policyAt(before)?.notice_minutes ?? 0) * 60_000;
  const isTooSoon = Date.parse(before.starts_at) < clusterNow() + noticeMs && !covers(moved, before);
  return !isTooSoon && mayMove(moved, before);
}

/**
 * Say until when a booking can be cancelled. `deadline` is an API timestamp; without one, the text is "". Its date is
 * left out if it is that of `startsAt`. The deadline of a request applies only once staff have approved it.
 */
export function deadlineText(deadline, startsAt = "", { isRequest = false } = {}) {
  if (!deadline) return "";
  if (hasPassed(deadline)) return translate(isRequest ? "terms.untilApproved" : "terms.final");
  if (dateOf(deadline) === dateOf(startsAt))
    return translate("terms.cancelByTime", { time: timeName(deadline) });
  return translate("terms.cancelBy", { day: dayName(deadline, "weekday"), time: timeName(deadline) });
}

/** Return the deadline that the approval of a request will bring, or "" if there is none. */
function deadlineOnApproval(request) {
  const minutes = policyAt(request)?.cancel_cutoff_minutes;
  return minutes ? later(request.starts_at, -minutes, request.timezone) : "";
}

/** State a booking's deadline. If a pending approval will bring one, state that instead, unless the present one is earlier. */
function bookingDeadlineText(booking) {
  const { cancel_by: present, starts_at: startsAt } = booking;
  const coming = booking.status === "requested" && mayCancel(booking) ? deadlineOnApproval(booking) : "";
  const isEarlier = coming && (!present || Date.parse(coming) < Date.parse(present));
  return isEarlier ? deadlineText(coming, startsAt, { isRequest: true }) : deadlineText(present, startsAt);
}

function costText({ paid, will_cost: coming, cancelled_at: cancelledAt }) {
  if (coming?.amount === 0) return translate("terms.willBeRefunded");
  if (coming) return translate("terms.willCost", { amount: amountText(coming.amount, coming.unit) });
  // Passes that were drawn on a plan expire with its month. Those that a hand-over lacked belong to no plan.
  const owed = paid?.expires_at ? "terms.notCovered" : "terms.unpaid";
  const uncovered = cancelledAt ? "terms.invoiced" : owed;
  const key = paid?.not_covered ? uncovered : "terms.paid";
  return paid && translate(key, { amount: amountText(paid.amount, paid.unit) });
}

/** Return the texts that state a booking's cost and deadline, if it has any. Neither concerns an attendee. */
export function termsOf(booking) {
  if (booking.organiser) return [];
  return [costText(booking), bookingDeadlineText(booking)].filter(Boolean);
}

/**
 * Ask before making or moving a booking whose deadline has passed. `what` names it. Resolve with true if the user
 * agrees.
 */
export const confirmFinal = (what, { isRequest = false, isMove = false } = {}) =>
  confirmDialog(translate("terms.finalSure", { what }), {
    title: translate(isRequest ? "terms.untilApproved" : "terms.finalTitle"),
    confirm: translate(isMove ? "mine.move" : "book.confirm"),
    refuse: translate("admin.back"),
  });
