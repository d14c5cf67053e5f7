// Renders the week's parts: the cards of today's bookings, and the row of one day.

import { linkButton, rowButton } from "../../lib/components.js";
import { dayInWords, weekdayOf } from "../../lib/date_picker.js";
import { el } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { hash } from "../../lib/route.js";
import { nameOf } from "../../lib/session.js";
import { labelOf, spaceOf } from "../../lib/spaces.js";
import { clock, dayName, hoursName, localText, timeName, today } from "../../lib/time.js";
import { button, refusalText } from "../../lib/ui.js";
import { face } from "../book/faces.js";
import { mayCancel } from "../book/results.js";
import { bookingActions } from "../mine/booking_actions.js";
import { checkInFrom, checkInUntil } from "../mine/data.js";
import { titleOf } from "../mine/rows.js";
import { amountText } from "../passes/parts.js";
import { roomOf } from "../rooms/attendees.js";

const MAX_FACES = 4; // More than one face beyond these is shown as a number.

const note = (text, kind = "") => text && el("small", { class: kind, text });
const elsewhere = (week, { space_id: id }) => id !== week.spaceId && spaceOf(id)?.name;

/** Return the cards of today's desk, or else of her next meeting, and of every other booking whose check-in is open. */
export function todayCards(week) {
  const { days, timezone } = week.data;
  const day = days.find(({ date }) => date === today(timezone));
  const isDue = (booking) => checkInFrom(booking) <= Date.now() && Date.now() < checkInUntil(booking);
  const first =
    day?.bookings.find((booking) => !roomOf(booking)) ?? (day?.fixed_desk ? null : day?.bookings[0]);
  const due = days.slice(0, 2).flatMap(({ bookings }) => bookings.filter(isDue));
  const shown = new Map([...due, ...(first ? [first] : [])].map((booking) => [booking.id, booking]));
  const card = (place, when, title, hint, actions) =>
    el(
      "div",
      { class: "week-card", data: { booking: place.id ?? "" } },
      el(
        "div",
        {},
        el(
          "small",
          {},
          translate("week.today"),
          [when, elsewhere(week, place)].map((text) => text && [" · ", el("span", { text })]),
        ),
        el("strong", { text: title }),
        note(hint),
      ),
      actions,
    );
  const cards = [...shown.values()].map((booking) =>
    card(
      booking,
      hoursName(booking.starts_at, booking.ends_at),
      titleOf(booking),
      hintOf(booking, isDue(booking)),
      bookingActions(booking, { changed: week.live.load }),
    ),
  );
  const fixed = !first && day?.fixed_desk;
  if (!fixed) return cards;
  const giveAway = linkButton(translate("assignments.giveAway"), hash("mine"));
  return [...cards, card(fixed, "", fixed.seat_label, translate("assignments.yours"), giveAway)];
}

function hintOf(booking, isDue) {
  if (booking.seat_unavailable) return translate(roomOf(booking) ? "rooms.unavailable" : "mine.noSeat");
  if (booking.status === "requested") return translate("history.requested");
  if (!booking.check_in_by) return "";
  const [first, last] = [localText(checkInFrom(booking), booking.timezone), booking.check_in_by].map(
    timeName,
  );
  return isDue ? translate("week.checkInBy", { time: last }) : translate("mine.checkInTime", { first, last });
}

/** Build a day's row. All of it leads to the day's plan, except its buttons and meetings. */
export function dayRow(week, day) {
  const { date, team } = day;
  const desk = day.bookings.find((booking) => !roomOf(booking));
  const names = team.map(nameOf);
  const isToday = date === today(week.data.timezone);
  const open = (event) => {
    if (!week.openDay) return;
    event.preventDefault();
    week.openDay(date);
  };
  const company = names.length ? `. ${translate("book.company")}: ${names.join(", ")}` : "";
  const faces = names.length > MAX_FACES + 1 ? names.slice(0, MAX_FACES) : names;
  return el(
    "li",
    { class: "week-day", data: { date } },
    el(
      "a",
      {
        class: "week-date",
        href: week.linkTo(date),
        title: names.join(", "),
        data: { name: `${date} menu` },
        on: { click: open },
      },
      el("small", { "aria-hidden": "true", text: isToday ? translate("week.today") : weekdayOf(date) }),
      el("b", { "aria-hidden": "true", text: String(Number(date.slice(8))) }),
      el("span", { class: "unseen", text: dayInWords(date) + company }),
    ),
    el(
      "div",
      { class: "week-about" },
      names.length > 0 &&
        el(
          "span",
          { class: "week-faces", "aria-hidden": "true" },
          faces.map(face),
          faces !== names && el("i", { class: "face", text: `+${names.length - faces.length}` }),
        ),
      !names.length && week.data.team_size > 0 && !day.refusal && note(translate("week.nobody")),
      desk ? deskNotes(week, desk) : offerNotes(week, day),
      day.bookings
        .filter((booking) => booking !== desk)
        .map((booking) =>
          el("a", {
            class: "week-meeting",
            href: hash("booking", { id: booking.id }),
            text: `${timeName(booking.starts_at)} ${booking.subject || booking.seat_label}`,
          }),
        ),
    ),
    desk && week.fresh.has(desk.id) && mayCancel(desk) && undoButton(week, day, desk),
    desk
      ? bookingActions(desk, {
          changed: week.live.load,
          label: `${desk.status === "requested" ? "…" : "✓"} ${desk.seat_label}`,
        })
      : offerButton(week, day),
  );
}

/** Return the hours of a booking or an offer if they differ from the week's hours, or else "". */
function oddHours({ hours }, { starts_at: from, ends_at: to }) {
  const [starts, ends] = [...hours.querySelectorAll("select")].map(({ value }) =>
    value.replace("24:", "00:"),
  );
  return clock(from) === starts && clock(to) === ends ? "" : hoursName(from, to);
}

const deskNotes = (week, desk) => [
  note([oddHours(week, desk), elsewhere(week, desk)].filter(Boolean).join(" · ")),
  note(desk.status === "requested" && translate("history.requested")),
  note(desk.seat_unavailable && translate("mine.noSeat"), "bad"),
];

/** Build Undo. It shares its `data-name` with the day's Book button, so that the focus passes between the two. */
function undoButton(week, { date }, desk) {
  const text = translate("ui.undo");
  return rowButton(
    text,
    `${desk.seat_label}, ${dayInWords(date)}`,
    () => week.undo(desk),
    "quiet week-undo",
    { data: { name: `${date} book` } },
  );
}

function offerNotes(week, { fixed_desk: fixed, time, offer, refusal, waiting }) {
  if (fixed)
    return note([translate("assignments.yours"), elsewhere(week, fixed)].filter(Boolean).join(" · "));
  if (waiting && !offer) return note(translate("book.waiting"));
  if (refusal)
    return note(
      refusal.code === "seat-taken"
        ? translate("week.full")
        : refusalText(refusal.code, { ...refusal, next_start: null, until: null }),
    );
  if (!offer) return null;
  const usual = week.data.usual_seat_id;
  const words = [
    usual && usual !== offer.seat_id && translate("week.usualTaken", { seat: labelOf(week.spaceId, usual) }),
    oddHours(week, time),
    offer.needs_approval && translate("week.approval"),
  ];
  return note(words.filter(Boolean).join(" · "));
}

function offerButton(week, day) {
  const { date, fixed_desk: fixed, time, offer, refusal, waiting } = day;
  const action = (text, act, label, cost) =>
    button([el("span", { text }), note(cost)], act, "week-book", {
      "aria-label": [text, cost, dayInWords(date), ...label].filter(Boolean).join(", "),
      data: { name: `${date} book` },
    });
  if (fixed) {
    const label = `${translate("assignments.yours")} ${fixed.seat_label}, ${dayName(date, "weekday")}`;
    return el("a", {
      class: "button week-own",
      href: hash("mine"),
      text: `✓ ${fixed.seat_label}`,
      title: label,
    });
  }
  if (offer) {
    const cost = offer.cost?.amount > 0 && amountText(offer.cost.amount, offer.cost.unit);
    const more = [
      hoursName(time.starts_at, time.ends_at),
      offer.needs_approval && translate("week.approval"),
    ];
    return action(translate("week.book", { seat: offer.seat_label }), () => week.book(day), more, cost);
  }
  return (
    refusal?.code === "seat-taken" && !waiting && action(translate("week.wait"), () => week.wait(day), [])
  );
}
