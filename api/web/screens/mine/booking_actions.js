// A member's actions on a booking, the same wherever it is shown: one button for the action that is due, and a menu.

import { saveFile } from "../../lib/download.js";
import { translate } from "../../lib/i18n.js";
import { api, bookingPath } from "../../lib/requests.js";
import { rowActions } from "../../lib/row_actions.js";
import { user } from "../../lib/session.js";
import { spaceOf } from "../../lib/spaces.js";
import { dateOf } from "../../lib/time.js";
import { editMeeting, roomOf } from "../rooms/attendees.js";
import { act, cancelBooking, checkIn, comingDates, decline, seriesOf, takeAnother } from "./actions.js";
import { checkInFrom, checkInUntil, loadMine } from "./data.js";
import { placeName } from "./labels.js";
import { openMove } from "./move.js";
import { writeOn } from "./notes.js";
import { extend, hasSlotsLeft, leaveEarly } from "./running.js";
import { extendSeries } from "./series.js";

// The first of these that a booking offers is its button.
const MOST_DUE_FIRST = ["anotherSeat", "checkIn", "leaveEarly", "decline", "cancel"];
const KINDS = { anotherSeat: "main", checkIn: "main", decline: "danger", cancel: "danger" };

/**
 * Build the button and the menu of a live booking. `changed` is called after an action. `data` is the result of
 * `loadMine`; without it, an action that depends on the booking's series loads it when pressed. `label` is that of
 * `rowActions`.
 * @param {any} booking
 * @param {{ changed: () => unknown, data?: any, label?: string }} options
 */
export function bookingActions(booking, { changed, data, label }) {
  const view = { reload: changed, data };
  const withSeries = (work) => async () => {
    const isOwn = booking.organiser || booking.user_id === user().id;
    view.data ??= await loadMine(isOwn ? "" : booking.user_id);
    return work();
  };
  const now = Date.now();
  const isOwner = !booking.organiser;
  const isAhead = isOwner && Date.parse(booking.starts_at) > now;
  const isRunning = isOwner && !isAhead && (booking.status === "confirmed" || booking.approved_place);
  const isHere = data?.checkedIn.has(booking.id);
  const mayLeave = isRunning && hasSlotsLeft(booking);
  const coming = data ? comingDates(view, booking) : [];
  const offered = {
    anotherSeat: isAhead && booking.seat_unavailable && (() => takeAnother(view, booking)),
    checkIn:
      !isHere && checkInFrom(booking) <= now && now < checkInUntil(booking) && (() => checkIn(view, booking)),
    attendees:
      isOwner &&
      roomOf(booking) &&
      withSeries(() => act(view, () => editMeeting(booking, seriesOf(view, booking)))),
    move:
      isAhead &&
      spaceOf(booking.space_id) &&
      withSeries(() => openMove(booking, changed, seriesOf(view, booking))),
    extend: isRunning && spaceOf(booking.space_id) && (() => extend(view, booking)),
    leaveEarly: mayLeave && (() => leaveEarly(view, booking)),
    extendSeries:
      coming.length && (() => act(view, () => extendSeries(data.series.get(booking.id).record, coming))),
    note: isOwner && (async () => (await writeOn(booking)) && changed()),
    calendar: () => saveCalendar(booking),
    decline: !isOwner && withSeries(() => decline(view, booking)),
    // A user who has checked in leaves early instead, unless the seat is out of service.
    cancel:
      isOwner &&
      !(mayLeave && isHere && !booking.seat_unavailable) &&
      withSeries(() => cancelBooking(view, booking)),
  };
  const due = MOST_DUE_FIRST.find((name) => offered[name]);
  const keys = { calendar: "calendar.add", cancel: roomOf(booking) ? "mine.cancelMeeting" : "mine.cancel" };
  const actions = Object.entries(offered).map(
    ([name, work]) =>
      work && {
        name,
        text: translate(keys[name] ?? `mine.${name}`),
        act: work,
        kind: KINDS[name],
        primary: name === due,
      },
  );
  return rowActions(placeName(booking), actions, label ? `${booking.id}-all` : booking.id, label);
}

async function saveCalendar(booking) {
  const body = await api.get(bookingPath(booking.id, "calendar"));
  saveFile(body, "text/calendar", `deskraft-${booking.seat_id}-${dateOf(booking.starts_at)}.ics`);
}
