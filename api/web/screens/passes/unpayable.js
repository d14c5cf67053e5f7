// The seats to which a booking cannot move for lack of passes.

import { spaceOf } from "../../lib/spaces.js";
import { costOf, requiresPasses } from "./cost.js";

/**
 * Return the ids of the seats to which a booking of `slots` slots cannot move because the passes would not cover it.
 * The price is the same all day and for all seats that require a pass, so one request per kind of zone is enough.
 */
export async function unpayableSeats(booking, daySlots, slots) {
  const space = spaceOf(booking.space_id);
  const start = daySlots.find(
    (each, at) => daySlots[at + slots - 1] && !isWithin(booking, each, daySlots[at + slots - 1]),
  );
  if (!start || !requiresPasses(space)) return new Set();
  const isRoom = (seat) => Boolean(seat?.capacity);
  const wantsRoom = isRoom(space.seats.find(({ id }) => id === booking.seat_id));
  const kinds = Map.groupBy(
    space.seats.filter((seat) => isRoom(seat) === wantsRoom),
    (seat) => space.zone_rules.some((rule) => rule.zone === seat.zone && rule.passes_required),
  );
  const unpayable = async (seats) => {
    const place = { seat_id: seats[0].id, starts_at: start.starts_at, slots, booking_id: booking.id };
    return (await costOf(space.id, place))?.affordable === false ? seats.map(({ id }) => id) : [];
  };
  return new Set((await Promise.all([...kinds.values()].map(unpayable))).flat());
}

/** Return whether a booking already covers the whole time from slot `first` to slot `last`. */
export const isWithin = (booking, first, last) =>
  Date.parse(booking.starts_at) <= Date.parse(first.starts_at) &&
  Date.parse(last.ends_at) <= Date.parse(booking.ends_at);
