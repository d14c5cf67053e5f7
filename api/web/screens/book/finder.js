// Asks the cluster for free desks near a colleague, or in other spaces. `having` is the result of `Filters.having`.

import { api } from "../../lib/requests.js";
import { spaces } from "../../lib/spaces.js";
import { clock, dateOf } from "../../lib/time.js";
import { hoursOn } from "./day.js";
import { only } from "./requests.js";

const MAX_ASKED = 4; // The most other spaces that are searched for a desk.
const MAX_OFFERS = 2; // The most other spaces to offer.

/**
 * Fetch a space's free desks for the selected hours, ranked by the user's habits and favourites. `near` is a
 * username. The desks are optional, so an error yields an empty list.
 */
export async function suggestions({ space: here, time, whom }, having, space, near = "") {
  const query = {
    space_id: space.id,
    near,
    user_id: whom,
    here: time.here,
    date: dateOf(time.starts_at),
    time: clock(time.starts_at),
    slots: (time.slots * here.slot_minutes) / space.slot_minutes,
    ...only(having), // URLSearchParams joins arrays with commas.
  };
  return (await api.get("/api/v1/suggestions", query).catch(() => null))?.items ?? [];
}

/** Fetch the other spaces in which the user can book a desk for exactly the selected hours. */
export async function otherSpaces({ space: here, time, whom }, having) {
  const candidates = (await spaces([]))
    .filter((space) => space.id !== here.id && space.timezone === here.timezone)
    .filter((space) => hoursOn(space, dateOf(time.starts_at)))
    .filter((space) => (time.slots * here.slot_minutes) % space.slot_minutes === 0)
    .slice(0, MAX_ASKED);
  const desks = await Promise.all(
    candidates.map((space) => suggestions({ space: here, time, whom }, having, space)),
  );
  return candidates.filter((_, at) => desks[at].length).slice(0, MAX_OFFERS);
}
