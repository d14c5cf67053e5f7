// The ticket that takes the place of the form after a booking: where and when, the desk on the plan, and the way back.

import { el, icon, withTimes } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { isPlaced } from "../../lib/plan/geometry.js";
import { api, bookingPath } from "../../lib/requests.js";
import { bookedSeat, isLive, logIndexOf, spaceOf } from "../../lib/spaces.js";
import { foreignZone, hoursName, timeName } from "../../lib/time.js";
import { button } from "../../lib/ui.js";
import { answerTexts } from "../answers/questions.js";
import { mayCancel, mayMoveBack, termsOf } from "../mine/terms.js";
import { featuresOf, whatOf } from "./labels.js";
import { actionsOf, cancel, moveBack } from "./own_booking.js";
import { Plan } from "./plan.js";
import { whenOf } from "./sentences.js";

/** Build the ticket. After a move, `moved` is the booking's previous state. `isHere` means that it began at once. */
export function ticketView({ booking, moved, isWaitKept, isHere }, context) {
  const { close, member, state } = context;
  const space = spaceOf(booking.space_id);
  const seat = space.seats.find(({ id }) => id === booking.seat_id);
  const zone = foreignZone(space.timezone, booking.starts_at);
  const next = nextStep(state, booking, isHere);
  const heading = headingOf(booking, moved);
  const [features, ...details] = [seat && featuresOf(space, seat), seat?.floor].filter(Boolean);
  const when = whenOf(space, booking);
  const answers = answerTexts(booking);
  const nodes = [
    el("header", {}, heading, actionsOf(context, booking, "⋯")),
    fact("calendar", when, [zone, member.forOther(booking), ...termsOf(booking)]),
    fact("map", space.name, [space.address, space.contact]),
    features && fact("seat", features, details),
    answers.length > 0 && fact("list", translate("answers.title"), answers),
    next && el("p", { class: booking.check_in_by ? "warn" : "quiet" }, withTimes(next)),
    planOf(state.day, booking),
    el(
      "footer",
      {},
      !isWaitKept && wayBack(context, booking, moved),
      button(translate("book.finish"), close, "main"),
    ),
  ];
  return { nodes, spoken: [heading.textContent, when, space.name, next].filter(Boolean).join(". ") };
}

/** Update or close the ticket if its booking has changed elsewhere, for example by an approval. */
export async function followTicket(state, member) {
  const { bookings, day, offer } = state;
  const shown = offer.booking;
  if (offer.mode !== "done" || member.forOther(shown) || day.index <= logIndexOf(shown)) return;
  const current = bookings.find(({ id }) => id === shown.id) ?? (await api.get(bookingPath(shown.id)));
  if (state.offer !== offer) return;
  if (!isLive(current)) state.dismiss();
  else if (current.revision !== shown.revision) state.updateTicket(current);
}

function headingOf(booking, moved) {
  const isRequest = booking.status === "requested";
  let key = moved ? "book.moved" : "book.done";
  if (isRequest) key = "book.asked";
  const what = `${bookedSeat(booking)} · ${hoursName(booking.starts_at, booking.ends_at)}`;
  return el(
    "h2",
    { tabindex: "-1" },
    el("span", { class: isRequest ? "book-mark waits" : "book-mark" }, icon(isRequest ? "clock" : "check")),
    el("small", { text: translate(key, { what: "" }) }),
    el("b", {}, withTimes(what)),
  );
}

function fact(drawing, text, details) {
  const lines = details.filter(Boolean).map((detail) => el("small", { class: "quiet", text: detail }));
  return el("p", { class: "ticket-fact" }, icon(drawing), el("span", { text }), lines);
}

/** Say what happens next, or return "". */
function nextStep(state, booking, isHere) {
  if (booking.approved_place)
    return translate("mine.ifDeclined", { what: whatOf(state, booking.approved_place) });
  if (booking.status === "requested") return translate("book.asked-hint");
  if (booking.check_in_by) return translate("book.check-in-by", { time: timeName(booking.check_in_by) });
  return isHere ? translate("mine.checkInDone") : "";
}

/** Draw the desk's floor with the other desks dimmed, or return null if the desk is on no plan. */
function planOf(day, booking) {
  const cells = day.cells(booking);
  if (!cells || !isPlaced(day.rows[cells.row].seat)) return null;
  const plan = new Plan(() => {});
  plan.render(day);
  plan.draw(cells, cells.row, (row) => row === cells.row);
  return el("div", { class: "ticket-plan", inert: true }, plan.view.node);
}

function wayBack(context, booking, moved) {
  if (moved)
    return (
      mayMoveBack(booking, moved) &&
      button(translate("mine.takeBack"), () => moveBack(context, booking, moved), "", { "data-writes": true })
    );
  return mayCancel(booking) && button(translate("book.cancel"), () => cancel(context, booking), "danger");
}
