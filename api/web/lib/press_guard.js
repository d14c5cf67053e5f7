// Makes a press act on what the user saw when choosing it.
//
// A finger stays where it is while the page changes. So before each paint, this module compares the visible controls with
// those of the previous frame. A control that writes is *held* if it has taken another control's place or focus, or has
// changed its meaning: it is dimmed, and ignores finger, mouse and key for a moment.
//
// A screen only describes its controls:
// - A button writes if it is `.main` or `.danger`, a row's or a toast's action, or has `data-writes`.
//   A button with `data-harmless` only opens something, and is never held.
// - Its meaning is its name and its subject, which is its row or a `data-subject` beside it.

import { pause } from "./clock.js";
import { find, findAll } from "./dom.js";
import { ROW, rowKey } from "./row_focus.js";

const HOLD_MS = 1_000; // Longer than a slow double tap.
const FINGER_PIXELS = 8; // How far a second tap may stray from the first.
const EDGE_PIXELS = 4; // Controls that overlap by less only touch.

// The cells of a grid are left out, because there may be thousands.
const CONTROLS = ":is(button, a, summary):not([tabindex='-1'])";
const WRITING =
  "button:is(.main, .danger, [data-writes], [data-act]:not([data-act=menu]), .toast > :not(.only))";

/**
 * A control as it was displayed. `meaning` is "" unless the control writes.
 * @typedef {{ box: DOMRect, meaning: string }} Spot
 */

/** @type {Spot[]} The controls of the previous frame. */
let shown = [];
/** @type {Set<Spot>} The controls that have left their places a moment ago. */
const vacated = new Set();
/** @type {Spot & { node: Element, at: number, isRepeat: boolean, isIgnored?: boolean } | null} The last press of a finger or the mouse, until a key is pressed. */
let finger = null;
/** @type {{ node: Element | null, meaning: string }} The focus of the previous frame. */
let focus = { node: null, meaning: "" };
/** @type {Element | undefined} The dialog of the previous frame. */
let topDialog;
/** @type {{ field: Element | null, meaning: string }} The field that was last typed in, and its submit button then. */
let typed = { field: null, meaning: "" };
let scroll = { top: 0, height: 0 }; // The position and length of the previous frame's page or dialog.
/** @type {Set<{ meaning: string }>} A hold belongs to a meaning, so that it outlasts a redraw. */
const holds = new Set();

let frame = 0;
let hasChanged = false; // The DOM has changed since the previous frame.
let isByUser = false; // That change is the direct result of the user's input.

/** Return a text that stays the same as long as a control writes the same, or "" if the node does not write. */
function meaningOf(node) {
  if (!node?.matches(WRITING)) return "";
  const owner = node.closest(`${ROW}, :has(> [data-subject])`);
  const subject = owner && (find(owner, ":scope > [data-subject]")?.dataset.subject ?? rowKey(owner));
  const dialog = node.closest("dialog")?.getAttribute("aria-labelledby");
  const { name, writes } = node.dataset;
  return JSON.stringify([dialog, subject, name, writes, node.ariaLabel ?? node.textContent]);
}

/** Return whether a press can reach a node, which a toast, a menu or a dialog may cover. */
function isReachable(node, { left, top, width, height }) {
  if (!width || top > innerHeight || top + height < 0) return false;
  const isOnTop = (part) => node.contains(document.elementFromPoint(left + width / 2, top + height * part));
  return [0.5, 0.1, 0.9].some(isOnTop);
}

/** @returns {Spot[]} */
const visibleSpots = () =>
  findAll(document, CONTROLS).flatMap((node) => {
    const box = node.getBoundingClientRect();
    return !node.disabled && isReachable(node, box) ? { box, meaning: meaningOf(node) } : [];
  });

/** @type {(one: Spot, other: Spot) => boolean} */
const overlap = ({ box: one }, { box: other }) =>
  Math.min(one.right, other.right) - Math.max(one.left, other.left) > EDGE_PIXELS &&
  Math.min(one.bottom, other.bottom) - Math.max(one.top, other.top) > EDGE_PIXELS;

/** @type {(one: Spot, other: Spot) => boolean} */
const isSame = (one, other) =>
  one.meaning === other.meaning && one.box.x === other.box.x && one.box.y === other.box.y;

const nextKey = () => new Promise((done) => addEventListener("keydown", done, { capture: true, once: true }));

/**
 * Hold the writing controls that stand where another control stood. After the user's own input, such as a tap that opens
 * a menu, the user expects the change, and only the finger's place counts, until a key is pressed.
 * @param {Spot[]} spots
 */
function holdDisplacing(spots) {
  const left = shown.filter((before) => !spots.some((spot) => isSame(spot, before)));
  const earlier = [...shown, ...vacated, ...(finger ? [finger] : [])];
  for (const spot of spots) {
    if (!spot.meaning || (isByUser && !(finger && overlap(spot, finger)))) continue;
    const wasHere = shown.some((before) => before.meaning === spot.meaning && overlap(before, spot));
    const others = (wasHere ? left : earlier).filter((other) => other.meaning !== spot.meaning);
    if (!others.some((other) => overlap(other, spot))) continue;
    holdMeaning(spot.meaning, isByUser ? Promise.race([pause(HOLD_MS), nextKey()]) : pause(HOLD_MS));
  }
  if (isByUser) return;
  for (const spot of left) vacated.add(spot);
  pause(HOLD_MS).then(() => {
    for (const spot of left) vacated.delete(spot);
  });
}

/** Compare the page with its previous frame. */
function compare() {
  cancelAnimationFrame(frame);
  const spots = visibleSpots();
  const node = document.activeElement;
  const meaning = meaningOf(node);
  const dialog = findAll(document, "dialog:modal").at(-1);
  isByUser ||= dialog !== topDialog; // A dialog opens and closes on request, even if that takes a while.
  const { scrollTop, scrollHeight } = dialog ?? document.documentElement;
  // The user has scrolled, unless the page has moved itself because its length has changed.
  const isScrolled = !isByUser && scrollTop !== scroll.top && scrollHeight === scroll.height;
  if (hasChanged && !isScrolled) holdDisplacing(spots);
  const inheritsFocus = meaning !== focus.meaning && (node === focus.node || !focus.node?.isConnected);
  if (meaning && inheritsFocus && !isByUser) holdMeaning(meaning, pause(HOLD_MS));
  shown = spots;
  focus = { node, meaning };
  topDialog = dialog;
  scroll = { top: scrollTop, height: scrollHeight };
  frame = 0;
  hasChanged = false;
  isByUser = false;
  markHeld();
}

function compareBeforePaint() {
  frame ||= requestAnimationFrame(compare);
}

/** Mark the held controls. They are not `disabled`, which would take their focus away. */
function markHeld() {
  const meanings = new Set([...holds].map(({ meaning }) => meaning));
  for (const node of findAll(document, meanings.size ? `${WRITING}, [data-held]` : "[data-held]")) {
    const isHeld = meanings.has(meaningOf(node)) && !node.hasAttribute("data-harmless");
    if (isHeld === node.hasAttribute("data-held") || (isHeld && node.ariaDisabled === "true")) continue;
    node.toggleAttribute("data-held", isHeld);
    node.ariaDisabled = isHeld ? "true" : null;
  }
}

/** @type {(meaning: string, until: Promise<unknown>) => void} */
function holdMeaning(meaning, until) {
  const hold = { meaning };
  holds.add(hold);
  Promise.allSettled([until]).then(() => {
    holds.delete(hold);
    markHeld();
  });
}

/**
 * Hold the writing controls in `container` for a moment, or until a promise settles. This is for a reason that a
 * comparison of frames cannot find.
 * @type {(container: Element, until?: Promise<unknown>) => void}
 */
export function holdControls(container, until = pause(HOLD_MS)) {
  for (const node of findAll(container, WRITING)) holdMeaning(meaningOf(node), until);
  markHeld();
}

/** Let the current press of a finger or the mouse write nothing, even if it outlasts a hold. */
export function ignorePress() {
  if (finger?.meaning) finger.isIgnored = true;
}

/** Return whether the last press was the second of a double tap. */
export const isSecondTap = () => Boolean(finger?.isRepeat);

function ignore(event) {
  event.preventDefault();
  event.stopImmediatePropagation();
}

/** Attribute the coming changes of this frame to the user, who has asked for them. */
export function expectChange() {
  if (hasChanged) compare();
  isByUser = true;
  compareBeforePaint();
}

/** @type {(type: string, listener: (event: any) => unknown) => void} */
const listen = (type, listener) => addEventListener(type, listener, true);

listen("input", ({ target: field }) => {
  typed = { field, meaning: meaningOf(field.form && find(field.form, "button:not([type=button])")) };
});

/** Return whether Enter in the last edited field made this click. The button's place does not matter then. */
const submitsTyped = ({ detail, target }) =>
  !detail && document.activeElement === typed.field && meaningOf(target) === typed.meaning;

// A tap, a click, Enter and Space all end in this event.
listen("click", (event) => {
  if (event.isTrusted) expectChange();
  if (event.detail && finger?.isIgnored) ignore(event);
  if (event.target.closest("[data-held]") && !submitsTyped(event)) ignore(event);
});

listen("pointerdown", ({ clientX: x, clientY: y, target, timeStamp: at }) => {
  compare(); // The page may have scrolled since the previous frame.
  expectChange();
  const box = new DOMRect(x - FINGER_PIXELS, y - FINGER_PIXELS, 2 * FINGER_PIXELS, 2 * FINGER_PIXELS);
  const spot = { box, meaning: meaningOf(target.closest("button")) };
  const isRepeat = finger !== null && overlap(finger, spot) && at - finger.at < HOLD_MS;
  finger = { ...spot, node: target, at, isRepeat };
});

// A browser drops the click of a mouse whose button is redrawn between down and up.
listen("pointerup", ({ button, pointerType, target }) => {
  expectChange();
  if (pointerType !== "mouse" || button || !finger?.meaning || finger.node.isConnected) return;
  const successor = target.closest("button");
  if (meaningOf(successor) === finger.meaning) successor.click();
});

// A key that is held down acts once. It still repeats in a text, and Space still scrolls the page.
listen("keydown", (event) => {
  const { key, repeat, target } = event;
  const isPress =
    key === "Enter" ? !target.matches("textarea") : key === " " && target.matches("button, [role=gridcell]");
  if (repeat && isPress) return ignore(event);
  expectChange();
  finger = null;
});

listen("pointermove", ({ buttons }) => buttons && expectChange());
for (const type of ["input", "change", "hashchange", "popstate"]) listen(type, expectChange);
for (const type of ["scroll", "resize", "focusin", "animationend"]) listen(type, compareBeforePaint);

new MutationObserver(() => {
  hasChanged = true;
  compareBeforePaint();
}).observe(document.body, { subtree: true, childList: true, attributes: true });
