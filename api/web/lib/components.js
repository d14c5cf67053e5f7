// Small pieces that several screens are made of: states as chips, cards, named fields, and what is shown
// while nothing is known yet or when it cannot be read.

import { el, icon } from "./dom.js";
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

// Amber waits for someone, green is in order, and grey is over.
const STATUSES = {
  requested: ["warn", "…"],
  late: ["warn", "!"],
  confirmed: ["good", "●"],
  fixed: ["good", "●"],
  here: ["good filled", "✓"],
  completed: ["", "✓"],
  cancelled: ["", "×"],
  declined: ["", "×"],
  released: ["", "⊘"],
};

/** The status of a booking. */
export const statusChip = (status, text) => chip(STATUSES[status][0], STATUSES[status][1], text);

/** The title of a screen, and its buttons. */
export const pageHead = (title, ...actions) =>
  el("header", { class: "view-head" }, el("h1", { text: title }), el("div", { class: "acts" }, actions));

/** A choice between views of the same data. `options`: [[value, text, icon]]; a phone shows only the icon, if there is one. */
export function segmented(label, options, chosen, onChange) {
  const buttons = options.map(([value, text, drawing]) => {
    const click = ({ currentTarget }) => {
      for (const button of buttons) button.setAttribute("aria-pressed", String(button === currentTarget));
      onChange(value);
    };
    return el(
      "button",
      { type: "button", value, "aria-pressed": String(value === chosen), on: { click } },
      drawing && icon(drawing),
      el("span", { text }),
    );
  });
  return el("div", { class: "segmented", role: "group", "aria-label": label }, buttons);
}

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
