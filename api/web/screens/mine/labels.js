// How one's own bookings are described: their day, length and zone.

import { el } from "../../lib/dom.js";
import { locale, translate } from "../../lib/i18n.js";
import { spaceOf } from "../../lib/spaces.js";
import { dateOf, daysAfter, today } from "../../lib/time.js";

/** The zone that a booking or a place in a line is told in. */
export const zoneOf = (place) => place.timezone || spaceOf(place.space_id)?.timezone || "UTC";

/** "Tuesday, 1 December", with "today" or "tomorrow" where it is that in its zone. */
export function dayTitle(place) {
  const [date, now] = [dateOf(place.starts_at), today(zoneOf(place))];
  /** @type {Intl.DateTimeFormatOptions} */
  const fields = {
    weekday: "long",
    day: "numeric",
    month: "long",
    ...(date.slice(0, 4) === now.slice(0, 4) ? {} : { year: "numeric" }),
  };
  const name = new Intl.DateTimeFormat(locale(), { ...fields, timeZone: "UTC" }).format(
    new Date(`${date}T00:00Z`),
  );
  const near = date === now ? "parts.today" : date === daysAfter(now, 1) ? "parts.tomorrow" : null;
  return [
    el("span", { text: name[0].toUpperCase() + name.slice(1) }),
    near && el("span", { class: "near", text: translate(near) }),
  ];
}

/** How many slots a booking takes; 0 when the space cuts its days otherwise by now. */
export function slotsOf({ space_id: id, starts_at: from, ends_at: to }) {
  const slots = (Date.parse(to) - Date.parse(from)) / 60_000 / (spaceOf(id)?.slot_minutes || 1);
  return spaceOf(id) && Number.isInteger(slots) ? slots : 0;
}

/** "1 h 30 min". */
export function durationText(minutes) {
  const [hours, rest] = [Math.floor(minutes / 60), minutes % 60];
  return [hours && translate("parts.hours", { hours }), rest && translate("parts.minutes", { minutes: rest })]
    .filter(Boolean)
    .join(" ");
}
