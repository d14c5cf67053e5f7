// The line that says for whom a deputy is booking, and the check that the deputy may still do so.

import { actFor, actingFor } from "../../lib/acting.js";
import { el, fill } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { nameOf } from "../../lib/session.js";
import { button, toast } from "../../lib/ui.js";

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
