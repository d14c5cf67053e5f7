// Labels for seats and times on the booking screen. Times in events are in UTC, and are converted to the space's time
// zone for display.

import { translateForOwner } from "../../lib/acting.js";
import { weekdayOf } from "../../lib/date_picker.js";
import { el } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { fieldTexts, inZone, seatName, spaceName, spaceOf } from "../../lib/spaces.js";
import { dateOf, dayName, hoursName, offsetOf, spanName, timeName } from "../../lib/time.js";

/**
 * Return a label such as "Desk A3 · 10:00–12:00 (Moscow, UTC+3)". The day is included if it differs from `date`, and `short`
 * omits the time zone.
 */
export function placeOf(space, date, place, short = false) {
  const seat = place.seat_id
    ? seatName(place.space_id || space.id, place.seat_id)
    : translate("book.any-seat");
  const isHere = !place.space_id || place.space_id === space.id;
  const name = isHere ? seat : `${seat}, ${spaceName(place.space_id)}`;
  const { timezone } = spaceOf(place.space_id) ?? space;
  const [from, to] = [place.starts_at, place.ends_at].map((each) => inZone(each, timezone));
  const span = short ? hoursName(from, to) : spanName(from, to, timezone);
  const other = dateOf(from) === date ? "" : `${dayName(from, "weekday")} · `;
  return `${name} · ${other}${span}`;
}

/** Return `placeOf` for the space and date of Book's state. */
export const whatOf = ({ space, date }, place, short = false) => placeOf(space, date, place, short);

/** Return a seat's features as text, such as "Hall · monitor · Screen: 27 in". */
export const featuresOf = (space, seat) =>
  [
    seat.capacity && translate("book.room-for", { count: seat.capacity }),
    seat.zone,
    ...seat.attributes.map((each) => translate(`book.has.${each}`)),
    ...fieldTexts(space, seat),
  ]
    .filter(Boolean)
    .join(" · ");

/** Build the list that explains the colours of these states. A screen reader gets each desk's state in words instead. */
export const legendOf = (states) =>
  el(
    "ul",
    { class: "plain", "aria-hidden": "true" },
    states.map((state) =>
      el("li", {}, el("i", { data: { key: state } }), translateForOwner(`book.state.${state}`)),
    ),
  );

/** Build a checkbox that looks like a chip. `input` has its attributes. */
export const checkChip = (text, input) =>
  el("label", { class: "book-chip" }, el("input", { type: "checkbox", ...input }), text);

/** Name a slot of a Day by its start, with the weekday or the UTC offset where the time alone is ambiguous. */
export const slotName = ({ starts_at: start, isOnLaterDate, needsOffset }) =>
  [isOnLaterDate && weekdayOf(start), timeName(start), needsOffset && offsetOf(start)]
    .filter(Boolean)
    .join(" ");
