// The ticket that takes the place of the form after a booking: where and when, the desk on the plan, and the way back.

import { el, icon, withTimes } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { isPlaced } from "../../lib/plan/geometry.js";
import { api, bookingPath } from "../../lib/requests.js";
import { bookedSeat, isLive, spaceOf } from "../../lib/spaces.js";
import { dateOf, foreignZone, hoursName, timeName } from "../../lib/time.js";
import { busy } from "../../lib/ui.js";
import { mayCancel, mayMoveBack, termsOf } from "../mine/terms.js";
import { featuresOf } from "./labels.js";
import { actionsOf, cancel, forOther, moveBack } from "./own_booking.js";
import { Plan } from "./plan.js";

const logIndexOf = ({ revision }) => Number(revision.split(".")[0]);

/** Show a booking that was just made. After a move, `moved` is its previous state. `isHere` means that it began at once. */
export function showTicket(screen, booking, { moved = /** @type {any} */ (null), isHere = false } = {}) {
  const { bar, selection } = screen;
  const space = spaceOf(booking.space_id);
  const seat = space.seats.find(({ id }) => id === booking.seat_id);
  const zone = foreignZone(space.timezone, booking.starts_at);
  const next = nextStep(bar, booking, isHere);
  const heading = headingOf(booking, moved);
  const features = seat && featuresOf(space, seat);
  bar.show(
    "done",
    el("header", {}, heading, actionsOf(screen, booking, "⋯")),
    fact("calendar", bar.when(booking), [zone, forOther(screen, booking), ...termsOf(booking)]),
    fact("map", space.name, [space.address, space.contact]),
    features && fact("seat", features, [seat.floor]),
    next && el("p", { class: booking.check_in_by ? "warn" : "quiet" }, withTimes(next)),
    planOf(screen.day, booking),
    el(
      "footer",
      {},
      wayBack(screen, booking, moved),
      bar.button("book.finish", () => selection.startOver(), "main"),
    ),
  );
  bar.refresh = () => busy(null, () => followBooking(screen, booking));
  bar.showMessage([heading.textContent, bar.when(booking), space.name, next].filter(Boolean).join(". "));
  bar.read();
  scrollTo(0, 0);
}

/** Redraw or close the ticket if its booking has changed elsewhere, for example by an approval. */
async function followBooking(screen, shown) {
  const { bar, day, feed, selection } = screen;
  if (forOther(screen, shown) || day.index <= logIndexOf(shown)) return;
  const { refresh } = bar;
  const current = feed.bookings.get(shown.id) ?? (await api.get(bookingPath(shown.id)));
  const isClosed = screen.gone || bar.refresh !== refresh;
  if (isClosed) return;
  if (!isLive(current)) selection.startOver();
  else if (current.revision !== shown.revision) {
    if (!day.cells(current)) await screen.visit(dateOf(current.starts_at));
    if (screen.gone) return;
    selection.dismiss();
    screen.finish();
    showTicket(screen, current);
  }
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
function nextStep(bar, booking, isHere) {
  if (booking.approved_place) return translate("mine.ifDeclined", { what: bar.what(booking.approved_place) });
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

function wayBack(screen, booking, moved) {
  const { bar } = screen;
  if (moved)
    return mayMoveBack(booking, moved) && bar.button("ui.undo", () => moveBack(screen, booking, moved), "");
  return mayCancel(booking) && bar.button("book.cancel", () => cancel(screen, booking), "danger");
}
