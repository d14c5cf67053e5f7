// What a dialog or a seat's page is about to book.

import { el, fill, withTimes } from "../../lib/dom.js";
import { spaceOf } from "../../lib/spaces.js";
import { dateOf } from "../../lib/time.js";
import { placeOf } from "./labels.js";
import { whenOf } from "./sentences.js";
import { termsText } from "./terms.js";

/** Build the lines that stand by a form's Book button. `cost` is a `costLine` or null. */
export function summaryLines(cost) {
  const what = el("b");
  const when = el("p", { class: "quiet" });
  const terms = el("p", { class: "quiet" });
  const node = el("div", { class: "book-summary", "aria-live": "polite" }, what, when, cost?.node, terms);
  return {
    node,
    /** Show a seat and time with its terms, or with the `obstacle` to booking it. */
    show(place, obstacle = "") {
      const space = spaceOf(place.space_id);
      fill(what, withTimes(placeOf(space, dateOf(place.starts_at), place)));
      what.hidden = !place.seat_id;
      when.textContent = `${whenOf(space, place)} · ${space.name}`;
      node.dataset.subject = `${what.textContent} ${when.textContent}`;
      terms.textContent = obstacle || termsText(place);
      terms.className = obstacle ? "warn" : "quiet";
    },
  };
}
