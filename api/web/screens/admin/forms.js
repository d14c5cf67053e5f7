// Fields, form dialogs and settings forms. The administration is made of them, and other screens borrow some.

import { Problem } from "../../lib/api.js";
import { dialog } from "../../lib/dialog.js";
import { el } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { Dismissed } from "../../lib/session.js";
import { busy, problemText, toast } from "../../lib/ui.js";
import { guardFields } from "../../lib/unsaved.js";

export const t = (key, values) => translate(`admin.${key}`, values);

/** A mistake in what was typed, told in its own words. */
export class ValidationError extends Error {}

export function errorMessage(error) {
  if (error instanceof ValidationError) return error.message;
  if (!(error instanceof Problem)) console.error(error);
  const places = (error.body?.errors || []).map(({ pointer, detail }) => `${pointer.slice(1)}: ${detail}`);
  return places.length ? places.join("; ") : problemText(error);
}

/** Put this inside instead of what was there. */
export const fill = (node, ...children) => {
  node.replaceChildren(...children.flat().filter(Boolean));
  return node;
};

const nameOf = (node) => node.getAttribute("aria-label") || node.textContent;

/**
 * Draw what has to be asked for; what goes wrong is told in its place, with a button to try again. Whoever
 * works by keyboard stays where they were: at what has the same name now, or else at the beginning of the
 * part.
 */
export async function load(body, work) {
  const focused = body.contains(document.activeElement) ? document.activeElement : null;
  body.setAttribute("aria-busy", "true");
  try {
    await work();
  } catch (problem) {
    if (problem.name === "AbortError") return;
    const again = el("button", {
      class: "quiet",
      type: "button",
      text: t("again"),
      on: { click: () => load(body, work) },
    });
    fill(body, el("p", { class: "bad", role: "alert", text: errorMessage(problem) }), again);
  } finally {
    body.removeAttribute("aria-busy");
    if (focused && !focused.isConnected)
      (
        [...body.querySelectorAll("a, button")].find((each) => nameOf(each) === nameOf(focused)) || body
      ).focus();
  }
}

export const button = (text, work, kind = "quiet", more = {}) =>
  el("button", {
    type: "button",
    class: kind,
    text,
    on: { click: (event) => busy(event.currentTarget, work) },
    ...more,
  });

export const field = (label, input, hint) =>
  el("label", { class: "field" }, el("span", { text: label }), input, hint && el("small", { text: hint }));

export const check = (label, input) => el("label", { class: "check" }, input, el("span", { text: label }));

export const choice = (options, chosen, more = {}) =>
  el(
    "select",
    more,
    ...options.map(([value, text]) => el("option", { value, text, selected: value === chosen })),
  );

/** "9", "9:30", "0930", "6pm" as "09:00", "09:30", "18:00"; whatever else somebody types stays as it is. */
export function clockOf(text) {
  const found = /^(\d{1,2})(?:[:.]?(\d\d))?\s*(?:([ap])\.?m\.?)?$/i.exec(text.trim());
  if (!found) return text;
  const [, hours, minutes = "00", half] = found;
  const hour = half ? (Number(hours) % 12) + (half.toLowerCase() === "p" ? 12 : 0) : Number(hours);
  return `${String(hour).padStart(2, "0")}:${minutes}`;
}

/** A time of day, always of 24 hours: the browser's own field would follow the language. */
export function clockInput(value, label, more = {}) {
  const input = el("input", {
    class: "clock",
    value,
    "aria-label": label,
    required: true,
    inputmode: "numeric",
    maxlength: 17,
    placeholder: "08:00",
    pattern: "([01][0-9]|2[0-3]):[0-5][05]|24:00",
    ...more,
  });
  input.addEventListener("change", () => {
    // A range fills the next time field too.
    const [first, last] = input.value.split(/[-–—]/);
    const fields = [...(input.form?.querySelectorAll("input.clock") ?? [])];
    const next = last && fields[fields.indexOf(input) + 1];
    if (next instanceof HTMLInputElement) next.value = clockOf(last);
    input.value = clockOf(next ? first : input.value);
  });
  // The browser would say it in its own language.
  input.addEventListener("input", () => input.setCustomValidity(""));
  input.addEventListener("invalid", () => input.setCustomValidity(t("clockHint")));
  return input;
}

/**
 * A dialog with a form. `work` is run when it is sent; the dialog stays, with the problem in it, when that
 * fails. Resolves with what `work` answered, or undefined when the dialog was dismissed; after a null it
 * stays open.
 *
 * @param {{
 *   title: string,
 *   content: any,
 *   send: string,
 *   danger?: boolean,
 *   leave?: boolean,
 *   work?: (shape: HTMLFormElement) => Promise<any>,
 * }} parts
 * @returns {Promise<any>}
 */
export function form({ title, content, send, danger = false, leave = true, work = async () => true }) {
  return new Promise((resolve) => {
    let answer;
    const bad = el("p", { class: "bad", role: "alert", hidden: true });
    const pressed = el("button", { class: danger ? "danger" : "main", text: send });
    const shape = el(
      "form",
      { class: "admin-form" },
      content,
      el(
        "div",
        { class: "row end admin-send" },
        bad,
        leave &&
          el("button", {
            type: "button",
            class: "quiet",
            text: t("dismiss"),
            on: { click: () => box.close() },
          }),
        pressed,
      ),
    );
    shape.addEventListener("invalid", unfold, true);
    const box = dialog({ title, content: shape, guarded: true, sticky: !leave });
    box.addEventListener("close", () => resolve(answer), { once: true });
    shape.addEventListener("submit", (event) => {
      event.preventDefault();
      busy(pressed, async () => {
        bad.hidden = true;
        try {
          const made = await work(shape);
          if (made === null) return;
          answer = made;
          box.close();
        } catch (problem) {
          if (problem instanceof Dismissed) return;
          bad.textContent = errorMessage(problem);
          bad.hidden = false;
        }
      });
    });
  });
}

/**
 * The one form of a screen, with its one Save. It shows when it has unsaved changes and warns before they are
 * lost. `work` saves them; they stay unsaved when it throws or resolves with null. A form whose button has
 * another `label` saves nothing, and does not warn.
 */
export function settings(content, work, more = [], label = "") {
  const pressed = el("button", { class: "main", text: label || t("save") });
  const bad = el("p", { class: "bad", role: "alert", hidden: true });
  const state = el("span", { class: "note admin-unsaved", "aria-live": "polite" });
  const shape = el(
    "form",
    { class: "admin-form card" },
    content,
    el("div", { class: "admin-save" }, bad, el("div", { class: "row" }, pressed, more, state)),
  );
  const fields = label ? null : guardFields(shape);
  const mark = () => {
    const text = fields?.isChanged() ? translate("ui.unsaved") : "";
    if (state.textContent !== text) state.textContent = text;
  };
  for (const type of ["input", "change", "click"]) shape.addEventListener(type, mark);
  // The browser cannot point at a wrong field that is folded away.
  shape.addEventListener("invalid", unfold, true);
  shape.addEventListener("submit", (event) => {
    event.preventDefault();
    busy(pressed, async () => {
      bad.hidden = true;
      try {
        if ((await work(shape)) !== null) fields?.saved();
      } catch (problem) {
        if (problem instanceof Dismissed) return;
        bad.textContent = errorMessage(problem);
        bad.hidden = false;
      }
      mark();
    });
  });
  return shape;
}

/** Open the folded part that holds an invalid field. */
export const unfold = ({ target }) => target.closest("details")?.setAttribute("open", "");

/** Rare settings, folded away unless `open`. */
export const folded = (title, content, open = false) =>
  el("details", { class: "admin-more", open }, el("summary", { text: title }), el("div", {}, content));

/**
 * What of `after` differs from `before`: only that is sent, so that what somebody else has changed besides
 * stays.
 */
export const changedOf = (before, after) =>
  Object.fromEntries(
    Object.entries(after).filter(([key, value]) => JSON.stringify(value) !== JSON.stringify(before[key])),
  );

/** A text to pass on, with a button that copies it. */
export function copyField(title, secret) {
  const shown = el("input", {
    readonly: true,
    value: secret,
    class: "secret",
    "aria-label": title,
    on: { focus: () => shown.select() },
  });
  const copy = async () => {
    if (navigator.clipboard) await navigator.clipboard.writeText(secret);
    else {
      // A page by plain HTTP from another machine has no clipboard.
      shown.focus();
      document.execCommand("copy");
    }
    toast(t("copied"));
  };
  return el("div", { class: "row" }, shown, button(t("copy"), copy, ""));
}

/** Something that is shown this once: a password, a secret. */
export function showOnce(title, text, secret, send = t("kept")) {
  return form({
    title,
    content: [el("p", { text }), copyField(title, secret)],
    send,
    leave: false,
  });
}
