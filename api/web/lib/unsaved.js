// Knows which forms hold changes that are not saved. `mayLeave` in dialog.js asks before they are lost.

import { findAll } from "./dom.js";

/** @type {WeakMap<Element, () => boolean>} */
const watched = new WeakMap();

const valuesIn = (root) =>
  JSON.stringify(
    findAll(root, ":is(input, select, textarea):not([readonly])").map((each) =>
      ["checkbox", "radio"].includes(each.type) ? each.checked : each.value,
    ),
  );

/** Warn before `root` is left while `isChanged()`. For editors whose state is not in fields. */
export function guard(root, isChanged) {
  watched.set(root, isChanged);
  root.setAttribute("data-guarded", "");
}

/** Warn before `root` is left while its fields differ from what they were at first, or at the last `saved()`. */
export function guardFields(root) {
  let before = valuesIn(root);
  let touched = false;
  // What the page fills in before the first touch is no change.
  const touch = ({ type }) => {
    if (!touched && type !== "input") before = valuesIn(root);
    touched = true;
  };
  for (const type of ["pointerdown", "keydown", "beforeinput", "input"])
    root.addEventListener(type, touch, true);
  const isChanged = () => touched && valuesIn(root) !== before;
  guard(root, isChanged);
  return {
    isChanged,
    saved() {
      touched = false;
      before = valuesIn(root);
    },
  };
}

/** The guarded elements inside `scope` that have unsaved changes. */
export function unsavedIn(scope = document.body) {
  return findAll(scope, "[data-guarded]").filter((root) => watched.get(root)?.());
}

addEventListener("beforeunload", (event) => {
  if (unsavedIn().length) event.preventDefault();
});
