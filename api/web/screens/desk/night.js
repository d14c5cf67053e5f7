// Reads the front desk's day together with the next morning, for bookings that cross midnight.

import { api, spacePath } from "../../lib/requests.js";
import { spaceOf, spaces } from "../../lib/spaces.js";
import { daysAfter } from "../../lib/time.js";
import { readSlots } from "../book/availability.js";
import { Day, opensThrough } from "../book/day.js";

/** Read a day's slots and bookings, with the next morning's if the space stays open through midnight. */
export async function readDay({ space, date }, signal) {
  const dates = opensThrough(space, date) ? [date, daysAfter(date, 1)] : [date];
  const readBookings = (each) => api.get(spacePath(space.id, "day"), { date: each }, { signal });
  const [{ body, index }, days] = await Promise.all([
    readSlots(space, date, { signal }),
    Promise.all(dates.map(readBookings)),
    spaces([space.id]), // Only the space has the outages of the slot in progress.
  ]);
  return { day: new Day(spaceOf(space.id) ?? space, body, index), items: days.flatMap(({ items }) => items) };
}

/** Copy the view for the dialog, with the next morning's slots and bookings if the space stays open through midnight. */
export async function withNight(view) {
  return opensThrough(view.space, view.date) ? { ...view, ...(await readDay(view)) } : { ...view };
}
