// A colleague's initials in a colour of their own, the same on the week, on the plan and in the lists.

import { el, svg } from "../../lib/dom.js";

const HUES = 8; // The number of colours in faces.css.

/** Return the first letters of a name's first and last word, or the first two letters of a single word. */
function initialsOf(name) {
  const words = (name.match(/[\p{L}\p{N}][\p{L}\p{N}\p{M}'’]*/gu) ?? [name]).map((word) => [...word]);
  const letters = words.length > 1 ? [words[0][0], words.at(-1)[0]] : words[0].slice(0, 2);
  return letters.join("").toUpperCase();
}

const hueOf = (name) => [...name].reduce((sum, letter) => (sum * 3 + letter.codePointAt(0)) % 9973, 0) % HUES;

export const face = (name) =>
  el("i", { class: "face", "aria-hidden": "true", text: initialsOf(name), data: { hue: hueOf(name) } });

/** Build the initials for the middle of a desk on the plan, in the units of `drawDesk` times `scale`. */
export const deskFace = (name, scale) =>
  svg(
    "g",
    { class: "desk-face", "data-hue": hueOf(name), transform: `scale(${scale})` },
    svg("circle", { r: 40 }),
    svg("text", { text: initialsOf(name) }),
  );
