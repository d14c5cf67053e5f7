// Actions on a booking: check in, change desks, decline, cancel it or the rest of its series, and undo that.

import { clusterNow } from "../../lib/clock.js";
import { ask, confirmDialog, stillWanted } from "../../lib/dialog.js";
import { el, withTimes } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { api, bookingPath, seriesPath, waitlistPath } from "../../lib/requests.js";
import { Dismissed, user } from "../../lib/session.js";
import { isLive } from "../../lib/spaces.js";
import { clock, dateOf } from "../../lib/time.js";
import { problemText, toast } from "../../lib/ui.js";
import { sendBooking } from "../outcome/index.js";
import { confirmExpired, confirmRefund } from "../passes/refund.js";
import { roomOf } from "../rooms/attendees.js";
import { scopeBody, scopesOf } from "../rooms/scope.js";
import { cancellationText } from "../rooms/unmailed.js";
import { seriesKey } from "./data.js";
import { briefName, otherSeatNote, placedText, placeName, slotsOf } from "./labels.js";
import { giveUpSeats } from "./waits.js";

/** Run a button's action, then reload the list even if the request was rejected. */
export const act = (view, work) => work().finally(view.reload);

export function checkIn(view, booking) {
  return act(view, async () => {
    await api.post(bookingPath(booking.id, "checkin"), {});
    toast(translate("mine.checkInDone"));
  });
}

/** Move a booking whose seat is out of service to the best free seat at the same time, without prompting. */
export function takeAnother(view, booking) {
  return act(view, async () => {
    const { items } = await api.get("/api/v1/suggestions", {
      space_id: booking.space_id,
      date: dateOf(booking.starts_at),
      time: clock(booking.starts_at),
      slots: slotsOf(booking) || 1,
      booking_id: booking.id,
    });
    if (!items.length) {
      toast(translate("mine.noOther"), { kind: "bad" });
      return;
    }
    const seat = { seat_id: items[0].seat_id };
    const body = await sendBooking(bookingPath(booking.id, "move"), seat, { ...booking, ...seat });
    toast(placedText(body, "mine.moved"));
  });
}

/** Return the listed bookings of a booking's series, in order; none if it has no series. */
export function comingDates(view, booking) {
  const record = view.data.series.get(booking.id)?.record;
  return record ? view.data.bookings.filter(({ id }) => view.data.series.get(id)?.record === record) : [];
}

/**
 * Return a booking's series with the counts of its other upcoming dates, as {id, earlier, later, isDesk}, or null if there are
 * none. A desk series can only be changed from a date onwards, so `earlier` is 0 for desks.
 */
export function seriesOf(view, booking) {
  const dates = comingDates(view, booking).filter((date) => Date.parse(date.starts_at) > clusterNow());
  const start = Date.parse(booking.starts_at);
  const later = dates.filter((date) => Date.parse(date.starts_at) > start).length;
  const earlier = roomOf(booking) ? dates.filter((date) => Date.parse(date.starts_at) < start).length : 0;
  const id = view.data.series.get(booking.id)?.record.id;
  return earlier || later ? { id, earlier, later, isDesk: !roomOf(booking) } : null;
}

/** Resolve with the text of a question about cancelling: the booking and, for a meeting, who is told. */
const textOf = async (booking) =>
  roomOf(booking) ? stillWanted(cancellationText(placeName(booking))) : placeName(booking);

/** Ask before cancelling a meeting, because its attendees are told at once. Resolve with true if the booking may be cancelled. */
const confirmMeeting = async (booking) =>
  confirmDialog(await textOf(booking), {
    danger: true,
    title: translate("mine.cancelMeeting"),
    confirm: translate("mine.cancelMeeting"),
    refuse: translate("rooms.keep"),
  });

/** Ask before a cancellation that Undo may not reverse: the booking has begun, or its seat is out of service. */
function confirmCancel(booking) {
  if (roomOf(booking)) return confirmMeeting(booking);
  const hasBegun = Date.parse(booking.starts_at) <= clusterNow();
  if (!hasBegun && !booking.seat_unavailable) return true;
  return confirmDialog(translate("terms.cancelSure", { what: placeName(booking) }), {
    danger: true,
    confirm: translate("book.cancel"),
    refuse: translate("passes.refund.keep"),
  });
}

const datesInScope = (view, booking, scope) =>
  comingDates(view, booking).filter(
    (date) => scope === "all" || Date.parse(date.starts_at) >= Date.parse(booking.starts_at),
  );

export async function cancelBooking(view, booking) {
  const series = seriesOf(view, booking);
  /** @type {any} */
  let scope = "one";
  if (series) {
    scope = await promptForScope(
      translate(series.earlier ? "rooms.cancelWhich" : "mine.whichTitle"),
      await textOf(booking),
      scopesOf(series),
    );
  } else if (!(await confirmCancel(booking))) return;
  if (scope === "one") await cancelOne(view, booking);
  else if (scope && (await confirmExpired(datesInScope(view, booking, scope)))) {
    const send = () => cancelRest(view, series, scopeBody(series?.earlier ? scope : "rest", booking));
    await giveUpSeats(datesInScope(view, booking, scope), send);
  }
}

/**
 * Ask the user which dates of a series an action applies to. `scopes` lists the options as [scope, text]. Resolve with
 * the chosen scope, or with undefined if dismissed.
 */
const promptForScope = (title, text, scopes) =>
  ask(title, el("p", {}, withTimes(text)), [
    [undefined, translate("mine.keep")],
    ...scopes.toReversed().map((scope) => [...scope, "danger"]),
  ]);

/**
 * Cancel one booking, and resolve with {cancelled, isWaitKept}. If the cluster does not answer, the error
 * names the booking, because the user may have moved on.
 */
export async function sendCancel(booking) {
  const path = bookingPath(booking.id, "cancel");
  const send = async (isWaitKept) => ({ cancelled: await api.post(path, {}), isWaitKept });
  try {
    return await giveUpSeats([booking], send);
  } catch (problem) {
    if (problem.status === 503) problem.subject = translate("mine.cancelling", { what: placeName(booking) });
    throw problem;
  }
}

function cancelOne(view, booking) {
  return act(view, async () => {
    const refund = await confirmRefund(booking);
    if (refund === null) return;
    const { cancelled, isWaitKept } = await sendCancel(booking);
    toast(`${translate("mine.cancelled", { what: briefName(cancelled) })} ${refund}`.trim(), {
      actions: booking.seat_unavailable || isWaitKept ? [] : [undoOf(cancelled, view.reload)],
    });
  });
}

/**
 * Return a toast's Undo action, which takes a change of `booking` back by the request `send()`, and reports that with
 * the text `told`. By default it restores a cancelled booking, with its title, attendees and charge. `changed` is called
 * afterwards, also if the booking's earlier place has been taken meanwhile.
 */
export function undoOf(
  booking,
  changed,
  told = "mine.takenAgain",
  send = () => sendBooking(bookingPath(booking.id, "restore"), {}, booking),
) {
  const what = placeName(booking);
  const act = async () => {
    try {
      toast(placedText(await send(), told, what));
    } catch (problem) {
      if (problem instanceof Dismissed) return;
      const text =
        problem.code === "seat-taken" ? translate("mine.goneMeanwhile", { what }) : problemText(problem);
      toast(text, { kind: "bad" });
    }
    await changed();
  };
  return { text: translate("mine.takeBack"), act };
}

export async function decline(view, booking) {
  const { length: count } = view.data.bookings.filter(
    (other) =>
      seriesKey(view.data, other) === seriesKey(view.data, booking) &&
      Date.parse(other.ends_at) > clusterNow(),
  );
  /** @type {any} */
  const scope =
    count > 1
      ? await promptForScope(
          translate("rooms.declineWhich"),
          placeName(booking),
          scopesOf({ earlier: 0, later: count - 1 }),
        )
      : await confirmDialog(translate("rooms.declineSure", { what: placeName(booking) }), {
          danger: true,
          confirm: translate("mine.decline"),
        });
  if (!scope) return;
  await act(view, async () => {
    await api.post(bookingPath(booking.id, "attendees/decline"), scope === "all" ? { series: true } : {});
    toast(translate("rooms.declineDone"));
  });
}

const cancelRest = (view, series, from) =>
  act(view, () => api.post(seriesPath(series.id, "cancel"), from).then(reportCancelled));

/** Say how many bookings a request has cancelled, and for how many it came too late. */
export function reportCancelled({ cancelled, kept: { length: kept } }) {
  toast(
    translate("mine.cancelledMany", { count: cancelled.length }) +
      (kept ? ` ${translate("mine.kept", { count: kept })}` : ""),
    { kind: kept ? "bad" : "ok" },
  );
}

/** Cancel the series that were just booked, each as {id, items}, and resolve with their cancelled bookings. */
export async function undoSeries(...series) {
  const bookings = series.flatMap(({ items }) => items.flatMap((item) => item.booking ?? []));
  const send = () => Promise.all(series.map(({ id }) => api.post(seriesPath(id, "cancel"), {})));
  const answers = await giveUpSeats(bookings, send);
  const cancelled = answers.flatMap((answer) => answer.cancelled);
  reportCancelled({ cancelled, kept: answers.flatMap((answer) => answer.kept) });
  return cancelled;
}

/**
 * Report a new waitlist entry by `text`, with an Undo, and warn if its user has another seat for that time.
 */
export function toastJoined(entry, text) {
  const note = otherSeatNote(entry);
  toast(`${text} ${note}`.trim(), { kind: note ? "warn" : "ok", undo: () => leaveWaitlist(entry) });
}

/** Leave a waitlist. If the entry has become a booking meanwhile, the booking stays, and the toast says so. */
export async function leaveWaitlist(entry) {
  await api.post(waitlistPath(entry.id, "leave"), {});
  const booking = await bookingFrom(entry).catch(() => null);
  if (booking) toast(translate("book.left-booked", { what: briefName(booking) }), { kind: "warn" });
  else toast(translate("book.left"));
}

/** Resolve with the live booking that has fulfilled a waitlist entry, if any. */
async function bookingFrom(entry) {
  const { space_id, user_id, starts_at: start } = entry;
  const whose = user_id === user()?.id ? { role: "owner" } : { user_id };
  const { items } = await api.get("/api/v1/bookings", {
    space_id,
    from: dateOf(start),
    to: dateOf(start),
    ...whose,
  });
  return items
    .filter((booking) => isLive(booking) && Date.parse(booking.created_at) >= Date.parse(entry.created_at))
    .find((booking) => booking.starts_at === start && booking.seat_id === (entry.seat_id ?? booking.seat_id));
}
