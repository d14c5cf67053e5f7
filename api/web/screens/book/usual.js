// The user's habits: the desk and the hours that they have booked most often lately.

import { clock, dateOf, daysAfter, localText } from "../../lib/time.js";
import { hoursOn } from "./day.js";

const hoursOf = (each) => `${clock(each.starts_at)} ${clock(each.ends_at)}`;

/** A booking of the kind that was made most often, and at least twice; `kindOf` names the kind. */
function mostFrequent(bookings, kindOf) {
  const kinds = bookings.map(kindOf);
  const counts = kinds.map((kind) => kinds.filter((each) => each === kind).length);
  return bookings[counts.indexOf(Math.max(2, ...counts))];
}

/** The usual hours on any desk as wall clocks, [from, until]; null if there are none. */
export function usualHours(bookings) {
  const booking = mostFrequent(bookings, hoursOf);
  if (!booking) return null;
  const { starts_at: from, ends_at: to } = booking;
  return [clock(from), dateOf(to) === dateOf(from) ? clock(to) : "24:00"];
}

/**
 * `{booking, date}`: one of `bookings` that was made at least twice, and the day to repeat it on. That is the day
 * shown, or tomorrow when today's hours have begun or today is booked. Null when there is nothing to offer.
 */
export function usualOf(bookings, { space, date: shown, rowOf, rows }) {
  const booking = mostFrequent(
    bookings.filter((each) => rowOf.has(each.seat_id) && !rows[rowOf.get(each.seat_id)].seat.capacity),
    (each) => `${each.seat_id} ${hoursOf(each)}`,
  );
  if (!booking) return null;
  const now = localText(Date.now(), space.timezone);
  const date = [shown, ...(shown === dateOf(now) ? [daysAfter(shown, 1)] : [])].find(
    (each) =>
      hoursOn(space, each) &&
      `${each}T${clock(booking.starts_at)}` > now &&
      !bookings.some((own) => dateOf(own.starts_at) === each),
  );
  return date ? { booking, date } : null;
}
