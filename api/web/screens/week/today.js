// The cards above the week: today's desk, and the bookings whose check-in is open.

import { linkButton } from "../../lib/components.js";
import { el } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { hash } from "../../lib/route.js";
import { bookedSeat } from "../../lib/spaces.js";
import { hoursName, timeName, today } from "../../lib/time.js";
import { bookingActions } from "../mine/booking_actions.js";
import { isCheckInOpen } from "../mine/data.js";
import { closedTimeText } from "../mine/labels.js";
import { checkInTimeText, titleOf } from "../mine/rows.js";
import { roomOf } from "../rooms/attendees.js";
import { elsewhere, note } from "./days.js";

/**
 * Build the cards of the bookings that need a check-in. A full week adds today's desk, or else the next meeting. A card
 * stays after its check-in, so that no other button moves under the finger.
 */
export function todayCards(week) {
  const { days, timezone } = week.data;
  const near = days.flatMap((day) => day.bookings);
  for (const booking of near.filter(isCheckInOpen)) week.askedToCheckIn.add(booking.id);
  const bookings = near.filter(
    (booking) => isCheckInOpen(booking) || (booking.checked_in && week.askedToCheckIn.has(booking.id)),
  );
  const day = week.isWanted ? days.find(({ date }) => date === today(timezone)) : null;
  const desk = day?.bookings.find((booking) => !roomOf(booking));
  const fixed = !desk && day?.fixed_desk;
  if (!fixed && day?.bookings.length) bookings.push(desk ?? day.bookings[0]);
  const distinct = new Map(bookings.map((booking) => [booking.id, booking]));
  const cards = [...distinct.values()].map((booking) => bookingCard(week, booking));
  if (fixed && !fixed.unavailable) cards.push(fixedCard(week, fixed));
  return cards;
}

const bookingCard = (week, booking) =>
  card(week, booking, {
    title: titleOf(booking),
    hint: hintOf(booking),
    actions: bookingActions(booking, { changed: week.live.load }),
  });

const fixedCard = (week, fixed) =>
  card(week, fixed, {
    title: bookedSeat(fixed),
    hint: translate("assignments.yours"),
    actions: linkButton(translate("assignments.giveAway"), hash("mine")),
  });

function card(week, place, { title, hint, actions }) {
  const hours = place.starts_at && hoursName(place.starts_at, place.ends_at);
  const text = [
    note([translate("week.today"), hours, elsewhere(week, place)]),
    el("strong", { text: title }),
    note([hint]),
  ];
  return el("div", { class: "week-card", data: { booking: place.id ?? "" } }, el("div", {}, text), actions);
}

function hintOf(booking) {
  if (booking.seat_unavailable) return translate(roomOf(booking) ? "rooms.unavailable" : "mine.noSeat");
  if (booking.space_closed) return closedTimeText(booking);
  if (booking.status === "requested") return translate("history.requested");
  if (isCheckInOpen(booking)) return translate("week.checkInBy", { time: timeName(booking.check_in_by) });
  if (booking.check_in_by) return checkInTimeText(booking);
  return booking.checked_in ? `✓ ${translate("mine.here")}` : "";
}
