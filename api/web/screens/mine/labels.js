// Helpers that format a booking's day, duration and time zone.

import { el } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { isAfterLastDay, user } from "../../lib/session.js";
import { bookedSeat, inZone, seatName, spaceOf } from "../../lib/spaces.js";
import {
  dateOf,
  dayName,
  daysAfter,
  hoursName,
  inWords,
  momentName,
  spanName,
  today,
} from "../../lib/time.js";
import { hoursOn, specialDay } from "../book/day.js";

const YEARLESS_DAYS = 180; // A heading this near to today is clear without its year.

/** Return the time zone in which a booking or waitlist entry is displayed. */
export const zoneOf = (place) => place.timezone || spaceOf(place.space_id)?.timezone || "UTC";

/** Build a day heading such as "Tuesday, 1 December", marked as today or tomorrow according to the booking's time zone. */
export function dayTitle(place) {
  const [date, now] = [dateOf(place.starts_at), today(zoneOf(place))];
  const isFar = date < daysAfter(now, -YEARLESS_DAYS) || date > daysAfter(now, YEARLESS_DAYS);
  const name = inWords(date, {
    weekday: "long",
    day: "numeric",
    month: "long",
    ...(isFar && { year: "numeric" }),
  });
  const near = date === now ? "book.today" : date === daysAfter(now, 1) ? "parts.tomorrow" : null;
  return [
    el("span", { text: name[0].toUpperCase() + name.slice(1) }),
    near && el("span", { class: "near", text: ` ${translate(near)}` }),
  ];
}

/** Return a booking's length in slots, or 0 if the space is unknown or its current slot length does not divide the booking. */
export function slotsOf({ space_id: id, starts_at: from, ends_at: to }) {
  const slots = (Date.parse(to) - Date.parse(from)) / 60_000 / (spaceOf(id)?.slot_minutes || 1);
  return spaceOf(id) && Number.isInteger(slots) ? slots : 0;
}

/** Name a booking that the user has just acted on, briefly enough for a toast: "Desk A3, Dec 1, 10:00–12:00". */
export function briefName(booking) {
  const { starts_at: from, ends_at: to } = booking;
  return `${bookedSeat(booking)}, ${inWords(from, { day: "numeric", month: "short" })}, ${hoursName(from, to)}`;
}

/**
 * Format a seat and time range, such as "Desk A3, Dec 1, 2026, 10:00–12:00 (Moscow, UTC+3)". Accepts any object with
 * space_id, seat_id, starts_at and ends_at: a booking, a suggested alternative or an event's data.
 */
export function placeName(
  { space_id: spaceId, seat_id: seatId, seat_label: label = "", starts_at: from, ends_at: to },
  dayStyle = "medium",
) {
  const zone = spaceOf(spaceId)?.timezone || "UTC";
  const [begin, end] = [from, to].map((each) => inZone(each, zone));
  return `${seatId ? seatName(spaceId, seatId) : label || translate("mine.anySeat")}, ${dayName(begin, dayStyle)}, ${spanName(begin, end, zone)}`;
}

/** Report a booking that was just made, moved or restored by the text `key`, unless it awaits approval. */
export const placedText = (booking, key, what = placeName(booking)) =>
  translate(booking.status === "requested" ? "book.asked" : key, { what });

/** Name the other place of a pending change, beside the seat and time `shown`. */
export function changeText(request, shown) {
  const isRequested = ["seat_id", "starts_at", "ends_at"].every((key) => shown[key] === request[key]);
  return isRequested
    ? translate("mine.changeOf", { what: briefName(request.approved_place) })
    : translate("mine.changeAsked", { what: briefName(request) });
}

/** Say how the user's other seat affects a waitlist entry, or return "" if there is none. */
export function otherSeatNote({ paused, second_seat: isSecond }) {
  if (paused) return translate("mine.pausedHint");
  return isSecond ? translate("mine.secondSeat") : "";
}

/** Say that a kept booking lies in closed time, with the hours and the reason of its day. */
export function closedTimeText({ space_id: spaceId, starts_at: from }) {
  const [space, date] = [spaceOf(spaceId), dateOf(from)];
  const hours = space && hoursOn(space, date);
  const reason = space && specialDay(space, date)?.reason;
  return [
    hours
      ? translate("mine.otherHours", { hours: `${hours.opens}–${hours.closes}` })
      : translate("mine.closed"),
    reason && translate("history.because", { reason }),
  ]
    .filter(Boolean)
    .join(" ");
}

/** Say when a seat is out of service, and why. */
export const outageText = ({ starts_at: from, ends_at: to, reason }) =>
  [
    translate("mine.outage", { when: `${momentName(from)} – ${momentName(to)}` }),
    reason && translate("history.because", { reason }),
  ]
    .filter(Boolean)
    .join(" ");

export const lastDayText = (date) => translate("mine.lastDay", { date: dayName(date) });

/** Return whether the user's own booking, meeting or waitlist entry begins after the user's last day. */
export const outlastsMembership = (place) =>
  (place.user_id === user()?.id || Boolean(place.organiser)) && isAfterLastDay(dateOf(place.starts_at));
