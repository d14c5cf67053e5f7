// The hours above the front desk's seat grid, which stick below the page's header.
//
// The heading is outside the box of the seats, because nothing inside a box that scrolls sideways can stick to the window.

import { el, find } from "../../lib/dom.js";
import { shortTime } from "../../lib/time.js";
import { slotName } from "../book/labels.js";

/** Build the heading of these slots, with a mark on the one that includes `now`. It scrolls sideways with `seats`. */
export function hoursHeading(slots, now, seats) {
  const hours = slots.map((slot) =>
    el("span", { class: slot.from <= now && now < slot.to && "desk-now", text: shortTime(slotName(slot)) }),
  );
  const heading = el(
    "div",
    { class: "desk-heading", "aria-hidden": "true", tabindex: "-1" },
    el("div", { class: "desk-row" }, el("b"), hours),
  );
  scrollTogether(heading, seats);
  return heading;
}

function scrollTogether(one, other) {
  // The scroll event of the box that follows is ignored, because moving the first box back would stop a swipe.
  const positions = new Map();
  const link = (source, follower) =>
    source.addEventListener("scroll", () => {
      if (source.scrollLeft === positions.get(source)) return;
      follower.scrollLeft = source.scrollLeft;
      positions.set(source, source.scrollLeft).set(follower, follower.scrollLeft);
    });
  link(one, other);
  link(other, one);
}

/** Keep `--header` of `body` at the height of the page's header, which may wrap. Returns a function that stops this. */
export function followHeaderHeight(body) {
  const header = find(document, ".top");
  const observer = new ResizeObserver(() =>
    body.style.setProperty("--header", `${header.getBoundingClientRect().height}px`),
  );
  observer.observe(header);
  return () => observer.disconnect();
}
