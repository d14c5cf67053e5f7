// What a member does with their own bookings on the booking screen: move, cancel, undo, and join the waitlist.

import { ask } from "../../lib/api.js";
import { el } from "../../lib/dom.js";
import { say } from "../../lib/i18n.js";
import { hash } from "../../lib/route.js";
import { busy, toast } from "../../lib/ui.js";
import { only, wish } from "./requests.js";

/** POST an action to a booking, a series or a waitlist entry; resolves with the answer. */
export const post = async (kind, id, action, body = {}) =>
  (await ask("POST", `/api/v1/${kind}/${encodeURIComponent(id)}/${action}`, { body })).body;

/** "For Ada" when a booking or a waitlist entry is for someone whom the user represents; else undefined. */
export function forOther(screen, { user_id: id = "" }) {
  const person = screen.finder.represents.find((each) => each.id === id);
  return person && say("book.for-other", { login: person.login });
}

export function showOwn(screen, booking) {
  const { bar } = screen;
  const whose = say(booking.status === "requested" ? "book.own-asked" : "book.own");
  const isRunning = booking.status === "confirmed" && Date.parse(booking.starts_at) <= Date.now();
  bar.show(
    "own",
    bar.title(bar.what(booking), `${whose} · ${bar.when(booking)}`),
    isRunning
      ? el("a", { class: "button main", href: hash("mine"), text: say("book.manage") })
      : [
          bar.button("book.move", () => startMove(screen, booking), ""),
          bar.button("book.cancel", () => busy(null, () => cancel(screen, booking, true)), "danger"),
        ],
    bar.shut("book.close"),
  );
  bar.tell(`${whose}: ${bar.what(booking)}`);
  bar.read();
}

export async function cancel(screen, booking, offerUndo) {
  screen.selection.release();
  const was = await post("bookings", booking.id, "cancel");
  screen.feed.remove(was);
  const undo = offerUndo ? () => screen.actions.take(was) : null;
  toast(say("book.cancelled", { what: screen.what(was) }), { undo });
}

function startMove({ actions, bar, day, selection, stage }, booking) {
  selection.release();
  actions.setMoving(booking);
  const cells = day.cells(booking);
  if (cells) selection.setHours(cells.first, cells.last);
  bar.moving(booking);
  stage.focus();
}

export async function moveBack(screen, now, before) {
  screen.selection.release();
  const place = { seat_id: before.seat_id, starts_at: before.starts_at, slots: screen.day.slotsOf(before) };
  const back = await post("bookings", before.id, "move", place);
  screen.feed.put(now, "free");
  screen.feed.add(back);
  toast(say("book.back", { what: screen.what(back) }));
}

/**
 * Without `seat_id`, any desk will do that has what `having` names. Whoever gets the desk, at once or later,
 * hears it from the event.
 */
export async function joinWaitlist(screen, place, whom) {
  const body = { ...wish(place, whom), ...(place.seat_id ? {} : only(place.having)) };
  const entry = (await ask("POST", "/api/v1/waitlist", { body })).body;
  const undo = () =>
    busy(null, async () => {
      await post("waitlist", entry.id, "leave");
      toast(say("book.left"));
    });
  const [what, person] = [screen.what(entry), forOther(screen, body)];
  const text = say(person ? "book.in-line-for" : "book.in-line", { what, person, ahead: entry.position - 1 });
  if (entry.status !== "promoted") toast(text, { undo });
  if (screen.gone) return;
  screen.selection.release();
  await screen.feed.load();
}
