// What the screen of one's own bookings is drawn from: one reading of everything, as maps by id.

import { apiRequest } from "../../lib/api.js";
import { isRemembered } from "../../lib/session.js";
import { isLive, spaceOf, spaces } from "../../lib/spaces.js";

const PAGE = 200; // the most that a node gives at once
const MAX_PAGES = 5; // a thousand bookings to come; beyond that the screen says that there are more
export const NEAR_MS = 24 * 3_600_000; // a hint about checking in is of use on the day
const KEPT = "mine"; // in this browser, for when there is no network; lib/session.js drops it with the session
const MAX_KEPT = 100;
const EARLY_MS = 15 * 60_000; // before the start, from when on one can check in: the state machine's own rule

/** All pages of a list: its items, and whether there are more than MAX_PAGES of them. */
export async function allPages(path, maxPages = MAX_PAGES) {
  const items = [];
  for (let cursor = null, page = 0; page < maxPages; page += 1) {
    const { body } = await apiRequest(
      "GET",
      `${path}${path.includes("?") ? "&" : "?"}limit=${PAGE}${cursor ? `&cursor=${encodeURIComponent(cursor)}` : ""}`,
    );
    items.push(...body.items);
    cursor = body.next;
    if (!cursor) return { items, cut: false };
  }
  return { items, cut: true };
}

/** For whom one may book: [{id, login}]. */
export const represented = async () => (await apiRequest("GET", "/api/v1/me/deputies")).body.represents;

/**
 * `bookings` in the order in which they begin; `series` by the id of each booking of one;
 * `checkedIn` ids. With `whose`, an id, the bookings of somebody who lets one book for them.
 */
export async function loadMine(whose = "") {
  const forWhom = whose && `user_id=${encodeURIComponent(whose)}`;
  const [upcoming, series, waitlist, assignments] = await Promise.all([
    allPages(`/api/v1/bookings?when=upcoming${forWhom && `&${forWhom}`}`),
    allPages(`/api/v1/series?when=upcoming${forWhom && `&${forWhom}`}`),
    apiRequest("GET", `/api/v1/waitlist${forWhom && `?${forWhom}`}`),
    // During an upgrade a node may not know this call yet.
    apiRequest("GET", `/api/v1/assignments${forWhom && `?${forWhom}`}`).catch((problem) => {
      if (problem.status !== 404) throw problem;
    }),
    spaces(),
  ]);
  const bookings = upcoming.items
    .filter(isLive)
    .sort(
      (one, other) =>
        Date.parse(one.starts_at) - Date.parse(other.starts_at) || one.id.localeCompare(other.id),
    );
  const data = {
    bookings,
    assignments: assignments?.body.items ?? [],
    cut: upcoming.cut,
    series: new Map(),
    checkedIn: new Set(),
    starts: new Map(bookings.map((each) => [each.id, Date.parse(each.starts_at)])),
    // What one got by waiting stands among the bookings.
    waiting: waitlist.body.items.filter((each) => each.status !== "promoted"),
  };
  for (const record of series.items)
    for (const [at, id] of record.booking_ids.entries()) data.series.set(id, { record, number: at + 1 });
  await addCheckIns(data);
  return data;
}

/** Keep what comes next for when the page is opened without a network. */
export function keepMine(user, { bookings }) {
  if (!isRemembered()) return; // the next person at this computer could read them
  const kept = bookings
    .slice(0, MAX_KEPT)
    .map((each) => ({ ...each, space_name: spaceOf(each.space_id)?.name }));
  localStorage.setItem(KEPT, JSON.stringify({ user, at: Date.now(), bookings: kept }));
}

/** What was kept of somebody: {user, data, at}, as far as it is not over; null when there is none. */
export function keptMine(user) {
  const kept = JSON.parse(localStorage.getItem(KEPT) ?? "null");
  if (kept?.user !== user) return null;
  const bookings = kept.bookings.filter((each) => Date.parse(each.ends_at) > Date.now());
  const starts = new Map(bookings.map((each) => [each.id, Date.parse(each.starts_at)]));
  const unknown = { series: new Map(), checkedIn: new Set(), waiting: [], assignments: [], cut: false };
  return { user, at: kept.at, data: { ...unknown, bookings, starts } };
}

/** A booking does not say that its owner has checked in, but its history does. Only current ones are asked. */
async function addCheckIns(data) {
  const open = data.bookings.filter(
    (each) => !each.organiser && !each.check_in_by && checkInFrom(each) <= Date.now(),
  );
  await Promise.all(
    open.map(async ({ id }) => {
      if (await isCheckedIn(id)) data.checkedIn.add(id);
    }),
  );
}

/** Whether somebody has said that they are there, and the booking has kept its start since. */
export async function isCheckedIn(id) {
  const { body } = await apiRequest("GET", `/api/v1/bookings/${encodeURIComponent(id)}/history`);
  const steps = body.items;
  const moved = steps.findLastIndex(
    (step, at) => step.kind === "moved" && step.starts_at !== steps[at - 1]?.starts_at,
  );
  return steps.findLastIndex((step) => step.kind === "checked-in") > moved;
}

export const checkInFrom = (booking) => Date.parse(booking.starts_at) - EARLY_MS;

/** Until when one has to have checked in; 0 where nobody has to. */
export const checkInUntil = (booking) => (booking.check_in_by ? Date.parse(booking.check_in_by) : 0);

/** When the list will look different without anybody doing anything; Infinity: never. */
export function nextMoment(data, now) {
  const moments = data.bookings.flatMap((each) => [
    checkInFrom(each),
    Date.parse(each.starts_at),
    Date.parse(each.ends_at),
    checkInUntil(each),
  ]);
  for (const each of data.waiting) moments.push(Date.parse(each.starts_at));
  return Math.min(...moments.filter((each) => each > now));
}
