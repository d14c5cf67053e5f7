// What the user agrees to by booking: the approval by staff and the cancellation deadline. The page predicts both from
// the space's policy. The cost is in ../passes/cost.js.

import { booker } from "../../lib/acting.js";
import { clusterNow } from "../../lib/clock.js";
import { translate } from "../../lib/i18n.js";
import { isApproved } from "../../lib/policies.js";
import { user } from "../../lib/session.js";
import { spaceOf } from "../../lib/spaces.js";
import { clock, dateOf, later, timeName } from "../../lib/time.js";
import { contactText } from "../../lib/ui.js";
import { confirmFinal, deadlineText, policyAt } from "../mine/terms.js";
import { hoursOn, opensThrough } from "./day.js";
import { summaryOf } from "./sentences.js";

/** Return the last moment at which a booking of this seat and time could be cancelled, or null if there is no deadline. */
function deadlineOf(place) {
  const minutes = policyAt(place)?.cancel_cutoff_minutes;
  return minutes ? later(place.starts_at, -minutes, spaceOf(place.space_id).timezone) : null;
}

function isFinal(place) {
  const deadline = deadlineOf(place);
  return deadline !== null && Date.parse(deadline) < clusterNow();
}

/** Explain a booking that starts at once. In the day's last slot, there is no later start to recommend. */
function sitNowText(place) {
  const space = spaceOf(place.space_id);
  const date = dateOf(place.starts_at);
  const closes = hoursOn(space, date)?.closes.replace("24:", "00:");
  const isLastSlot = place.slots === 1 && clock(place.ends_at) === closes && !opensThrough(space, date);
  return isLastSlot
    ? translate("book.sit-now-last", { time: timeName(closes) })
    : translate("book.sit-now-hint");
}

/** Tell a visitor that this seat, or any desk, needs a pass, which a new account lacks. Otherwise return "". */
export function passNeededText({ space_id: spaceId, seat_id: seatId }) {
  const { policy, seats, zone_rules: zoneRules } = spaceOf(spaceId);
  const zone = seats.find(({ id }) => id === seatId)?.zone;
  const isPaid =
    policy.passes_required || zoneRules.some((rule) => rule.passes_required && rule.zone === zone);
  return !user() && isPaid ? translate("book.pass-needed") + contactText(spaceOf(spaceId)) : "";
}

/** Return the terms of a booking of this seat and time, one on each line, or "" if there are none. */
export function termsText(place) {
  const sentences = [];
  const isRequest = isApproved(place, booker(place.user_id));
  if (isRequest) sentences.push(translate("book.approval"));
  else if (place.here) sentences.push(sitNowText(place));
  const deadline = deadlineOf(place);
  if (isFinal(place)) sentences.push(translate(isRequest ? "book.final-once-approved" : "book.final"));
  else if (deadline) sentences.push(deadlineText(deadline));
  return sentences.join("\n");
}

/** Resolve with whether to go on. The user is asked first if the booking could not be cancelled. */
export const confirmIfFinal = async (place, { isMove = false } = {}) =>
  !isFinal(place) ||
  confirmFinal(summaryOf(place), { isRequest: isApproved(place, booker(place.user_id)), isMove });
