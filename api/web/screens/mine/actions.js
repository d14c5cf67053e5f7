// What the buttons of My bookings do: check in, change desks, cancel one booking or the rest of its series.

import { apiRequest } from "../../lib/api.js";
import { dialog } from "../../lib/dialog.js";
import { el } from "../../lib/dom.js";
import { apiLanguage, translate } from "../../lib/i18n.js";
import { placeName } from "../../lib/spaces.js";
import { clock, dateOf } from "../../lib/time.js";
import { busy, problemText, toast } from "../../lib/ui.js";
import { inviteeOf } from "../rooms/attendees.js";
import { slotsOf } from "./labels.js";

/** Run what a button does; then the list is read anew, whether the cluster agreed or knew better. */
export const act = (view, button, work) => busy(button, () => work().finally(view.reload));

export const path = (booking, what) => `/api/v1/bookings/${encodeURIComponent(booking.id)}/${what}`;

export function checkIn(view, booking, button) {
  return act(view, button, async () => {
    await apiRequest("POST", path(booking, "checkin"), { body: {} });
    // A booking from before check-in was asked for has no line of it in its history.
    view.here.add(booking.id);
    toast(translate("mine.checkInDone"));
  });
}

/** The seat is out of service: the best free one at the same time, with one press. */
export function takeAnother(view, booking, button) {
  return act(view, button, async () => {
    const asked = new URLSearchParams({
      space_id: booking.space_id,
      date: dateOf(booking.starts_at),
      time: clock(booking.starts_at),
      slots: String(slotsOf(booking) || 1),
      booking_id: booking.id,
    });
    const { items } = (await apiRequest("GET", `/api/v1/suggestions?${asked}`)).body;
    if (!items.length) {
      toast(translate("mine.noOther"), { kind: "bad" });
      return;
    }
    const { body } = await apiRequest("POST", path(booking, "move"), { body: { seat_id: items[0].seat_id } });
    toast(translate("mine.moved", { what: placeName(body) }));
  });
}

/** The series of a booking when it has later ones, and how many: {id, later}, or null. */
export function laterOf(view, booking) {
  const series = view.data.series.get(booking.id);
  const later = series
    ? series.record.booking_ids.filter((id) => view.data.starts.get(id) > Date.parse(booking.starts_at))
        .length
    : 0;
  return later ? { id: series.record.id, later } : null;
}

export async function cancelBooking(view, booking, button) {
  const series = laterOf(view, booking);
  const choice = series ? await promptForScope(booking, series.later) : "one";
  if (series && choice === "rest") await cancelRest(view, series.id, booking, button);
  if (choice === "one") await cancelOne(view, booking, button);
}

/** "one", "rest", or null: neither. */
function promptForScope(booking, later) {
  return new Promise((resolve) => {
    let choice = null;
    const choose = (text, kind, chosen) => ({
      text,
      kind,
      act: () => {
        choice = chosen;
      },
    });
    const actions = [
      choose(translate("mine.keep"), "", null),
      choose(translate("mine.thisAndLater", { count: later + 1 }), "danger", "rest"),
      choose(translate("mine.onlyThis"), "danger", "one"),
    ];
    dialog({
      title: translate("mine.whichTitle"),
      content: el("p", { text: placeName(booking) }),
      actions,
    }).addEventListener("close", () => resolve(choice));
  });
}

function cancelOne(view, booking, button) {
  return act(view, button, async () => {
    const { body } = await apiRequest("POST", path(booking, "cancel"), { body: {} });
    const slots = slotsOf(body);
    const again = slots && Date.parse(body.starts_at) > Date.now(); // what has begun cannot be booked
    toast(translate("mine.cancelled", { what: placeName(body) }), {
      actions: again ? [{ text: translate("mine.takeBack"), act: () => takeAgain(view, body, slots) }] : [],
    });
  });
}

/** The seat has been free for everybody since, so this is a new booking of the same place. */
async function takeAgain(view, booking, slots) {
  const { space_id, seat_id, starts_at, note, subject } = booking;
  const texts = { ...(note ? { note } : {}), ...(subject ? { subject } : {}) };
  const attendees = (booking.attendees ?? []).filter((each) => each.status === "invited").map(inviteeOf);
  if (attendees.length) Object.assign(texts, { attendees, language: apiLanguage() });
  try {
    await apiRequest("POST", "/api/v1/bookings", { body: { space_id, seat_id, starts_at, slots, ...texts } });
    toast(translate("mine.takenAgain", { what: placeName(booking) }));
  } catch (problem) {
    const gone = ["seat-taken", "out-of-service"].includes(problem.code);
    toast(gone ? translate("mine.goneMeanwhile", { what: placeName(booking) }) : problemText(problem), {
      kind: "bad",
    });
  }
  await view.reload();
}

function cancelRest(view, seriesId, booking, button) {
  return act(view, button, async () => {
    const { body } = await apiRequest("POST", `/api/v1/series/${encodeURIComponent(seriesId)}/cancel`, {
      body: { from_booking_id: booking.id },
    });
    const kept = body.kept.length;
    toast(
      translate("mine.cancelledMany", { count: body.cancelled.length }) +
        (kept ? ` ${translate("mine.kept", { count: kept })}` : ""),
      { kind: kept ? "bad" : "ok" },
    );
  });
}
