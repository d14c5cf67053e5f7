// Loads the data for the "My bookings" screen, and caches it for offline use.

import { clusterNow } from "../../lib/clock.js";
import { CHECK_IN_EARLY_MS } from "../../lib/facts.js";
import { allPages, noneYet } from "../../lib/pages.js";
import { api } from "../../lib/requests.js";
import { isRemembered } from "../../lib/session.js";
import { isLive, spaceOf, spaces } from "../../lib/spaces.js";

const MAX_PAGES = 5; // Load at most 1,000 upcoming bookings; beyond that, the screen notes that the list is truncated.
export const NEAR_MS = 24 * 3_600_000; // The check-in hint is shown only within this time before check-in opens.
const KEPT = "mine"; // The localStorage key of the offline copy. lib/session.js deletes it when the session ends.
const MAX_KEPT = 100;
export const OWN_EVENTS = [
  "deskraft.booking",
  "deskraft.waitlist",
  "deskraft.assignment",
  "deskraft.meeting",
  "deskraft.passes",
];

/**
 * Fetch the upcoming bookings, series, waitlist entries and fixed desks of the user, or of the represented user with
 * the id `whose`. In the result, `bookings` is sorted by start, and `series` is keyed by booking id.
 */
export async function loadMine(whose = "") {
  const forWhom = { user_id: whose };
  const [upcoming, series, waitlist, assignments] = await Promise.all([
    allPages("/api/v1/bookings", { when: "upcoming", ...forWhom }, MAX_PAGES),
    allPages("/api/v1/series", { when: "upcoming", ...forWhom }, MAX_PAGES),
    api.get("/api/v1/waitlist", forWhom),

    api.get("/api/v1/assignments", forWhom).catch(noneYet),
  ]);
  const places = [...upcoming.items, ...waitlist.items, ...assignments.items];
  await spaces(places.map((each) => each.space_id));
  const bookings = upcoming.items
    .filter(isLive)
    .sort(
      (one, other) =>
        Date.parse(one.starts_at) - Date.parse(other.starts_at) || one.id.localeCompare(other.id),
    );
  const data = {
    bookings,
    assignments: assignments.items,
    cut: upcoming.cut,
    series: new Map(),
    // Promoted waitlist entries are left out, because they appear as bookings.
    waiting: waitlist.items.filter((each) => each.status !== "promoted"),
  };
  for (const record of series.items) for (const id of record.booking_ids) data.series.set(id, { record });
  return data;
}

/** Save the next bookings in localStorage, so that they can be shown offline. */
export function keepMine(user, { bookings }) {
  if (!isRemembered()) return; // Without "remember me" the computer may be shared, so store no bookings.
  const kept = bookings
    .slice(0, MAX_KEPT)
    .map((each) => ({ ...each, space_name: spaceOf(each.space_id)?.name }));
  localStorage.setItem(KEPT, JSON.stringify({ user, at: clusterNow(), bookings: kept }));
}

/** Return the user's offline copy as {user, data, at}, without bookings that have ended, or null if there is none. */
export function keptMine(user) {
  const kept = JSON.parse(localStorage.getItem(KEPT) ?? "null");
  if (kept?.user !== user) return null;
  const bookings = kept.bookings.filter((each) => Date.parse(each.ends_at) > clusterNow());
  const unknown = { series: new Map(), waiting: [], assignments: [], cut: false };
  return { user, at: kept.at, data: { ...unknown, bookings } };
}

export const checkInFrom = (booking) => Date.parse(booking.starts_at) - CHECK_IN_EARLY_MS;

/** Return a booking's check-in deadline in epoch milliseconds, or 0 if no check-in is due. */
export const checkInUntil = (booking) => (booking.check_in_by ? Date.parse(booking.check_in_by) : 0);

export const isCheckInOpen = (booking) =>
  checkInFrom(booking) <= clusterNow() && clusterNow() < checkInUntil(booking);

/** Return a key that the dates of one series share. Attendees cannot read the series, and get its ID with each date. */
export const seriesKey = (data, booking) =>
  booking.series_id ?? data.series.get(booking.id)?.record.id ?? booking.id;
