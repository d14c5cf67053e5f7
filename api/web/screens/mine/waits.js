// How a person's bookings and waitlist entries affect each other: a seat booked after joining pauses an
// entry.

import { ask, reserveDialog } from "../../lib/dialog.js";
import { el, withTimes } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { api, waitlistPath } from "../../lib/requests.js";
import { Dismissed, user } from "../../lib/session.js";
import { overlaps } from "../../lib/time.js";
import { roomOf } from "../rooms/attendees.js";
import { placeName } from "./labels.js";

const READ_MS = 1_500; // A cancellation waits no longer than this for the waitlist.

function readEntries({ user_id: id }) {
  const query = { user_id: id === user()?.id ? "" : id };
  const reading = api.get("/api/v1/waitlist", query, { signal: AbortSignal.timeout(READ_MS) });
  return reading.then(({ items }) => items).catch(() => []);
}

const pauses = (booking, entry) =>
  entry.paused &&
  Boolean(roomOf(booking)) === Boolean(roomOf(entry)) &&
  [booking, booking.approved_place].some((place) => place && overlaps(place, entry));

/**
 * Offer to leave the waitlists that these bookings pause. This comes before their cancellation, which may
 * book and charge another seat at once. `entries` are read unless given. Throws Dismissed if the user keeps
 * the bookings.
 */
export async function offerToLeave(bookings, entries) {
  if (!bookings.length) return;
  const mayOpen = reserveDialog();
  const all = entries ?? (await readEntries(bookings[0]));
  const paused = all.filter((entry) => bookings.some((booking) => pauses(booking, entry)));
  if (!paused.length || !mayOpen()) return;
  const text = translate("mine.waitResumes", { what: paused.map((entry) => placeName(entry)).join("; ") });
  const answer = await ask(translate("mine.leaveToo"), el("p", {}, withTimes(text)), [
    ["wait", translate("mine.cancelAndWait")],
    ["leave", translate("mine.cancelAndLeave"), "danger"],
  ]);
  if (!answer) throw new Dismissed();
  if (answer === "leave") await Promise.all(paused.map(({ id }) => api.post(waitlistPath(id, "leave"), {})));
}
