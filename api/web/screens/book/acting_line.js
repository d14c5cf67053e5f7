// The line that says for whom a deputy is booking, and the check that the deputy may still do so.

import { actFor, actingFor, withdrawals } from "../../lib/acting.js";
import { el, fill } from "../../lib/dom.js";
import { followOwn, onReset } from "../../lib/event_stream.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { nameOf, onUser } from "../../lib/session.js";
import { button, toast } from "../../lib/ui.js";

let knownIds = []; // The represented people whom the screens offer.

/** Fetch the people for whom the user may book, as [{id, login}]. */
export async function represented() {
  const { represents } = await api.get("/api/v1/me/deputies");
  knownIds = represents.map(({ id }) => id);
  return represents;
}

/** Remove a person from the open screen as soon as that person withdraws the right to book. */
export function followWithdrawals() {
  const check = async () => {
    const before = knownIds;
    const people = before.length > 0 && (await represented().catch(() => null));
    if (!people || before.every((id) => knownIds.includes(id))) return;
    checkActing(people);
    withdrawals.call();
  };
  followOwn(["deskraft.user.choices-changed"], check);
  onReset(check);
  onUser((current) => {
    if (!current) knownIds = [];
  });
}

/** Go back to the user's own bookings, because the represented person has withdrawn the right to book. */
export function stopActing() {
  actFor("");
  toast(translate("book.acting-ended"), { kind: "bad", isLasting: true });
}

/** Stop acting for a person who is not among the people whom the user `represents`. */
export function checkActing(represents) {
  if (actingFor() && !represents.some(({ id }) => id === actingFor())) stopActing();
}

/** Build the line, which `draw()` updates. `onStop()` is called when the user wants to book for themselves again. */
export function actingLine(represents, onStop) {
  const node = el("p", { class: "book-acting" });
  const draw = () => {
    const person = represents.find(({ id }) => id === actingFor());
    node.hidden = !person;
    fill(
      node,
      person && [
        el("strong", { text: translate("book.acting", { name: nameOf(person) }) }),
        button(translate("book.acting-stop"), onStop, "quiet"),
      ],
    );
  };
  draw();
  return { node, draw };
}
