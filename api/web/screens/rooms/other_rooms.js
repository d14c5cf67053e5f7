// The choice of another room in the dialog that books a meeting, after somebody else has taken the room.

import { choice, setOptions } from "../../lib/dom.js";
import { field } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { clock, dateOf, dayName, hoursName } from "../../lib/time.js";

const nameOf = (offer) =>
  `${offer.label} · ${dayName(offer.starts_at)}, ${hoursName(offer.starts_at, offer.ends_at)}`;

/**
 * Build the dropdown, which is hidden at first. `search(place, people, ownerId)` fills it with the rooms that are free then,
 * or else with the nearest times, and resolves with whether there are any. `onPick(place)` gets the selected one.
 */
export function otherRoomsField(onPick) {
  let places = [];
  const select = choice([], "", { name: "room" });
  const node = field(translate("rooms.room"), select);
  node.hidden = true;
  select.addEventListener("change", () => onPick(places[Number(select.value)]));
  async function search({ space_id, starts_at, ends_at, here }, people, ownerId) {
    const { items, alternatives = [] } = await api.get("/api/v1/rooms", {
      space_id,
      date: dateOf(starts_at),
      time: clock(starts_at),
      minutes: (Date.parse(ends_at) - Date.parse(starts_at)) / 60_000,
      people,
      here,
      user_id: ownerId,
    });
    places = items.length ? items.map((offer) => ({ ...offer, here })) : alternatives;
    node.hidden = !places.length;
    setOptions(
      select,
      places.map((place, at) => [String(at), nameOf(place)]),
      "0",
    );
    if (!places.length) return false;
    onPick(places[0]);
    node.scrollIntoView({ block: "center" });
    return true;
  }
  return { node, search };
}
