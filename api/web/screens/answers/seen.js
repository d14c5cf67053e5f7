// Records which prefilled answers have been on the screen, because only those are sent.
//
// The page looks after an answer is drawn, and when a press, a key or a scroll begins. An answer that arrives
// during a press, or stays under a dialog's buttons or outside the window, has not been seen.

import { findAll, painted } from "../../lib/dom.js";

const INSET_PIXELS = 4; // Keeps a probe clear of an element's rounded edge.

let isPressing = false;

/** Mark an element as showing an answer that the user has yet to see, or remove the mark. */
export function setUnseen(node, isUnseen) {
  node.toggleAttribute("data-unseen", isUnseen);
}

export const isUnseen = (node) => node.hasAttribute("data-unseen");

/** Return whether all lines of an element are inside the window, with nothing on top of them. */
function isOnScreen(node) {
  const lines = [...node.getClientRects()];
  const isUncovered = ({ left, width, top, bottom }) =>
    [top + INSET_PIXELS, bottom - INSET_PIXELS].every((y) =>
      node.contains(document.elementFromPoint(left + width / 2, y)),
    );
  return lines.length > 0 && lines.every(isUncovered);
}

function markSeen() {
  if (isPressing) return;
  for (const node of findAll(document, "[data-unseen]").filter(isOnScreen)) setUnseen(node, false);
}

/** Look for prefilled answers once the current changes are on the screen. */
export const markSeenAfterPaint = () => painted().then(markSeen);

/** @type {(types: string[], listener: (event: Event) => void) => void} */
function listen(types, listener) {
  for (const type of types) addEventListener(type, listener, { capture: true, passive: true });
}

listen(["pointerdown", "keydown", "wheel", "scroll"], markSeen);
listen(["pointerdown", "pointerup", "pointercancel"], ({ type }) => {
  isPressing = type === "pointerdown";
});
