// Small pieces that several screens are made of: states as chips, cards, named fields, and what is shown
// while nothing is known yet or when it cannot be read.

import { el } from "./dom.js";
import { translate } from "./i18n.js";
import { problemText } from "./ui.js";

/** A state by colour, glyph and text. */
export const chip = (kind, glyph, text) =>
  el(
    "span",
    { class: `chip ${kind}` },
    el("span", { class: "glyph", "aria-hidden": "true", text: glyph }),
    text,
  );

/** While nothing is known yet. */
export const placeholder = (rows) =>
  el(
    "div",
    { class: "skeleton", role: "status" },
    el("span", { class: "unseen", text: translate("parts.loading") }),
    Array.from({ length: rows }, () => el("i", { "aria-hidden": "true" })),
  );

/** That it could not be read, and a button to try again. */
export const trouble = (problem, again) =>
  el(
    "div",
    { class: "empty", role: "alert" },
    el("p", { text: problemText(problem) }),
    el("button", { type: "button", class: "main", text: translate("parts.again"), on: { click: again } }),
  );

/** A field under its name. */
export const labelled = (text, field, ...hints) =>
  el("label", { class: "named" }, el("span", { text }), field, hints);

/** A part of a screen with a title of its own. */
export const card = (name, title, ...content) =>
  el(
    "section",
    { class: `card ${name}`, "aria-labelledby": `${name}-title` },
    el("h2", { id: `${name}-title`, text: title }),
    content,
  );
