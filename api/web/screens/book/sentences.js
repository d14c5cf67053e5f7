// Texts of the screens that book: about the space, the chosen time, and a refusal.

import { translateForOwner } from "../../lib/acting.js";
import { dayInWords } from "../../lib/date_picker.js";
import { translate } from "../../lib/i18n.js";
import { inZone, seatName, spaceName, spaceOf } from "../../lib/spaces.js";
import { dateOf, durationName, foreignZone, localText, spanName, timeName } from "../../lib/time.js";
import { refusalText } from "../../lib/ui.js";
import { hoursOn, specialDay } from "./day.js";
import { placeOf } from "./labels.js";

/** Return a booking's day and duration as text, such as "Tuesday, 24 November · 2 h". */
export function whenOf(space, { starts_at: from, ends_at: to }, dayOnly = false) {
  const day = dayInWords(dateOf(inZone(from, space.timezone)));
  if (dayOnly) return day;
  return `${day} · ${durationName(Math.round((Date.parse(to) - Date.parse(from)) / 60_000))}`;
}

/** Return the message for a result of `Day.refusal`. The next possible start is omitted, because the screen already shows it. */
export const reasonOf = (refusal) =>
  refusal.code
    ? refusalText(refusal.code, { ...refusal, next_start: null })
    : translateForOwner("book.at-most", { time: durationName(refusal.maxMinutes) });

/** Return why these cells of a day cannot be booked, or "". `isOwn` means that the user's own limits apply. */
export function obstacleText(day, { row, first, last }, isOwn = true) {
  if (day.has(row, first, last, "mine")) return translateForOwner("book.overlaps-own");
  if (!day.isVacant(row, first, last)) return unavailableText(day, day.rows[row].seat.id, { first, last });
  const refusal = isOwn && day.refusal(first, last, row);
  return refusal ? reasonOf(refusal) : "";
}

/** Return all that a booking is: "Desk A3 · Tuesday, 24 November · 10:00–12:00 · Riverside". */
export function summaryOf(place) {
  const space = spaceOf(place.space_id);
  const seat = place.seat_id && seatName(space.id, place.seat_id);
  const hours = spanName(place.starts_at, place.ends_at, space.timezone);
  return [seat, whenOf(space, place, true), hours, space.name].filter(Boolean).join(" · ");
}

/** Name a desk that the user has on this day. `isSecond` adds that the user is about to book another beside it. `name` is the represented person, if any. */
export function ownDeskText(day, own, isSecond, name = "") {
  const what = placeOf(day.space, day.date, own.booking ?? day.place(own.row, own.first, own.last), true);
  if (name) return translate(isSecond ? "book.second-desk-of" : "book.besides-of", { name, what });
  return translate(isSecond ? "book.second-desk" : "book.besides", { what });
}

/** Say that the user, or the represented person `name`, has this booking in another space. */
export const elsewhereText = (booking, name = "") =>
  translate(name ? "book.elsewhere-of" : "book.elsewhere", { name, space: spaceName(booking.space_id) });

/** Say that these slots are not the hours of the user's choice, or return "" if they are. */
export const otherHoursText = (choice, day, hours) =>
  choice.isMetBy(day, hours)
    ? ""
    : translate("book.other-hours", { hours: `${timeName(choice.start)}–${timeName(choice.end)}` });

/** Say why a seat cannot be had during these slots. The seat may be missing from the day. */
export function unavailableText(day, seatId, { first, last }) {
  const row = day.rowOf.get(seatId);
  const seat = seatName(day.space.id, seatId);
  const state = row === undefined ? "closed" : day.over(row, first, last);
  const isOut = state === "closed" || day.isOut(row, day.place(row, first, last));
  if (isOut) return translate("book.is-closed", { seat });
  if (state === "reserved") {
    const groups = day.whose(row)?.groups.map((group) => group.name);
    return translate("book.is-reserved", { seat, groups: groups?.join(", ") });
  }
  return translate("book.is-taken", { seat });
}

/** Return a space's address and its opening hours on a date, and its time zone if the browser has another. */
export function aboutSpace(space, date) {
  const hours = hoursOn(space, date);
  const zone = foreignZone(space.timezone, localText(Date.parse(`${date}T12:00Z`), space.timezone));
  const texts = [space.address];
  if (hours) texts.push(openingText(hours), hours.reason);
  if (zone) texts.push(translate("book.zone", { zone }));
  return texts.filter(Boolean).join(" · ");
}

function openingText({ opens, closes }) {
  if (opens === "00:00" && closes === "24:00") return translate("book.always-open");
  return translate("book.open", { hours: `${timeName(opens)}–${timeName(closes)}` });
}

/** Return why a space is closed on a date. */
export function closedText(space, date) {
  const special = specialDay(space, date);
  if (!special) return translate("book.shut-weekday");
  return special.reason ? translate("book.shut-because", { reason: special.reason }) : translate("book.shut");
}
