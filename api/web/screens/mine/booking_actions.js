// A member's actions on a booking, the same wherever it is shown: one button for the action that is due, and a menu.

import { clusterNow } from "../../lib/clock.js";
import { find } from "../../lib/dom.js";
import { saveFile } from "../../lib/download.js";
import { translate } from "../../lib/i18n.js";
import { api, bookingPath } from "../../lib/requests.js";
import { rowActions } from "../../lib/row_actions.js";
import { user } from "../../lib/session.js";
import { spaceOf } from "../../lib/spaces.js";
import { dateOf } from "../../lib/time.js";
import { editAnswers } from "../answers/edit.js";
import { missingText, takesAnswers } from "../answers/questions.js";
import { editMeeting, roomOf } from "../rooms/attendees.js";
import { act, cancelBooking, checkIn, comingDates, decline, seriesOf, takeAnother } from "./actions.js";
import { isCheckInOpen, loadMine } from "./data.js";
import { placeName } from "./labels.js";
import { openMove } from "./move.js";
import { writeOn } from "./notes.js";
import { endsAtClosing, extend, guardExtend, hasSlotsLeft, leaveEarly } from "./running.js";
import { extendSeries } from "./series.js";
import { mayCancel } from "./terms.js";

const HOUR_MS = 3_600_000;
const KINDS = { anotherSeat: "main", checkIn: "main", decline: "danger", cancel: "danger" };

/**
 * Build the button and the menu of a live booking. `changed` is called after an action. `data` is the result of
 * `loadMine`; without it, an action that depends on the booking's series loads it when pressed. `label` is that of
 * `rowActions`.
 * @param {any} booking
 * @param {{ changed: () => unknown, data?: any, label?: string }} options
 */
export function bookingActions(booking, { changed, data, label }) {
  const offered = offeredActions({ reload: changed, data }, booking);
  const due = mostDueFirst(booking).find((name) => offered.has(name));
  const keys = { calendar: "calendar.add", cancel: roomOf(booking) ? "mine.cancelMeeting" : "mine.cancel" };
  const actions = [...offered].map(([name, work]) => ({
    name,
    text: translate(keys[name] ?? `mine.${name}`),
    act: work,
    kind: KINDS[name],
    primary: name === due,
  }));
  const node = rowActions(placeName(booking), actions, label ? `${booking.id}-all` : booking.id, label);
  if (offered.has("extend")) guardExtend(find(node, "[data-act=extend]"), booking);
  return node;
}

/** Return the actions that may be the booking's button. */
function mostDueFirst(booking) {
  const urgent = ["anotherSeat", "checkIn", missingText(booking) && "answers"];
  if (clusterNow() < Date.parse(booking.starts_at)) return [...urgent, "decline", "cancel"];
  const isLastHour = Date.parse(booking.ends_at) - clusterNow() <= HOUR_MS;
  return [...urgent, isLastHour && "extend", "leaveEarly"];
}

/** Return the actions that the booking allows now, as a map from name to function, in the order of the menu. */
function offeredActions(view, booking) {
  const withSeries = (work) => async () => {
    const isOwn = booking.organiser || booking.user_id === user().id;
    view.data ??= await loadMine(isOwn ? "" : booking.user_id);
    return work(seriesOf(view, booking));
  };
  const isOwner = !booking.organiser;
  const isAhead = isOwner && Date.parse(booking.starts_at) > clusterNow();
  const isRunning = isOwner && !isAhead && (booking.status === "confirmed" || booking.approved_place);
  const isHere = booking.checked_in;
  const hasSpace = Boolean(spaceOf(booking.space_id));
  const mayLeave = isRunning && hasSlotsLeft(booking);
  // A user who has checked in leaves early instead of cancelling, unless the seat is out of service.
  const leavesInstead = mayLeave && isHere && !booking.seat_unavailable;
  const coming = view.data ? comingDates(view, booking) : [];

  const edit = (series) => {
    // On a series' only coming date, the scope decides whether an extension continues the change.
    const id = view.data.series.get(booking.id)?.record.id;
    return act(view, () => editMeeting(booking, series ?? (id && { id, earlier: 0, later: 0 })));
  };
  const answer = (series) => act(view, () => editAnswers(booking, placeName(booking), series));
  const move = (series) => openMove(booking, view.reload, series);
  const addDates = () => act(view, () => extendSeries(view.data.series.get(booking.id).record, coming));
  const cancel = () => cancelBooking(view, booking);
  const refuse = () => decline(view, booking);
  const writeNote = async () => {
    if (await writeOn(booking)) await view.reload();
  };

  const offered = new Map();
  if (isAhead && booking.seat_unavailable) offered.set("anotherSeat", () => takeAnother(view, booking));
  if (!isHere && isCheckInOpen(booking)) offered.set("checkIn", () => checkIn(view, booking));
  if (isOwner && roomOf(booking)) offered.set("attendees", withSeries(edit));
  if (isAhead && hasSpace) offered.set("move", withSeries(move));
  if (isRunning && hasSpace && !endsAtClosing(booking)) offered.set("extend", () => extend(view, booking));
  if (mayLeave) offered.set("leaveEarly", () => leaveEarly(view, booking));
  if (coming.length) offered.set("extendSeries", addDates);
  if (takesAnswers(booking)) offered.set("answers", withSeries(answer));
  if (isOwner) offered.set("note", writeNote);
  offered.set("calendar", () => saveCalendar(booking));
  if (!isOwner) offered.set("decline", withSeries(refuse));
  if (isOwner && !leavesInstead && mayCancel(booking)) offered.set("cancel", withSeries(cancel));
  return offered;
}

async function saveCalendar(booking) {
  const body = await api.get(bookingPath(booking.id, "calendar"));
  saveFile(body, "text/calendar", `deskraft-${booking.seat_id}-${dateOf(booking.starts_at)}.ics`);
}
