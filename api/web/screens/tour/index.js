// The demo's tour for first-time visitors: a few hints over the booking screen, each highlighting the element it
// describes. The tour ends when the user closes it or navigates away.

import { acts } from "../../lib/components.js";
import { byId, el, fill, find, findAll } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { go, hash } from "../../lib/route.js";
import { mayTry, needLogIn, tryAsMember, user } from "../../lib/session.js";
import { hasRooms } from "../../lib/spaces.js";
import { busy, iconButton } from "../../lib/ui.js";

// Each hint is [translation key, CSS selector]. The first visible element that matches is highlighted.
const HINTS = [
  ["tour.time", ".time-choice"],
  ["tour.choose", ".book-map, .book-row, .book-tile"],
  ["tour.book", "#login, #account"],
  ["tour.live", "#connection"],
  ["tour.cluster", "#nav [data-view=cluster], #account"],
];
// The last hint, if there are rooms. Its button leads to them.
const ROOMS_HINT = ["tour.rooms", "#nav [data-view=rooms], #try, #login"];

async function showRooms() {
  if (!user()) await (mayTry() ? tryAsMember() : needLogIn());
  go("rooms");
}

/** Redirect to the booking screen and start the tour there. The tour has no screen of its own. */
function show() {
  location.replace(hash("book"));
  // Start only after the redirect's hashchange event, because any later hashchange ends the tour.
  addEventListener("hashchange", () => begin(), { once: true });
}

function begin() {
  byId("tour")?.remove();
  const hints = hasRooms() ? [...HINTS, ROOMS_HINT] : HINTS;
  let at = 0;
  const box = el("section", { id: "tour", class: "card" });
  const mark = (node) => {
    find(document, ".tour-at")?.classList.remove("tour-at");
    node?.classList.add("tour-at");
    node?.scrollIntoView({ block: "nearest" });
  };
  const end = () => {
    mark(null);
    box.remove();
    removeEventListener("hashchange", end);
  };
  const draw = () => {
    const [text, what] = hints[at];
    const isLast = at === hints.length - 1;
    const isRooms = hints[at] === ROOMS_HINT;
    const title = translate("tour.title", { number: at + 1, count: hints.length });
    const next = () => {
      at += 1;
      if (isLast) end();
      else draw();
    };
    box.setAttribute("aria-label", title);
    box.classList.toggle("above", text === "tour.book"); // That hint is about the bar at the bottom.
    fill(
      box,
      el("h2", { tabindex: "-1", text: title }),
      el("p", { text: translate(text) }),
      acts(
        el("button", {
          type: "button",
          class: "main",
          text: translate(isRooms ? "tour.showRooms" : isLast ? "tour.end" : "tour.next"),
          on: { click: isRooms ? () => busy(null, showRooms) : next },
        }),
        iconButton("close", translate("ui.close"), end),
      ),
    );
    const point = () => {
      const node = findAll(document, what).find((each) => each.getClientRects().length > 0);
      if (node) mark(node);
      // The target is not visible yet, so retry in the next frame.
      else if (box.isConnected && hints[at]?.[0] === text) requestAnimationFrame(point);
    };
    mark(null);
    point();
    find(box, "h2").focus({ preventScroll: true });
  };
  box.addEventListener("keydown", ({ key }) => {
    if (key === "Escape") end();
  });
  byId("main").after(box);
  addEventListener("hashchange", end);
  draw();
}

export default { title: "tour.offer", path: "tour", needs: "nobody", show };
