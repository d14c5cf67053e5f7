// Form fields, form dialogs and settings forms.

import { errorLine, reportIn, rowButton } from "./components.js";
import { dialog, submitting, whenClosed } from "./dialog.js";
import { controlRow, el, findAll, setText } from "./dom.js";
import { translate } from "./i18n.js";
import { timeName } from "./time.js";
import { button, toast } from "./ui.js";
import { guardFields } from "./unsaved.js";

export const t = (key, values) => translate(`admin.${key}`, values);

export const field = (label, input, hint) =>
  el("label", { class: "field" }, el("span", { text: label }), input, hint && el("small", { text: hint }));

/** Build a group of fields with a heading. */
export const fieldset = (legend, ...content) => el("fieldset", {}, el("legend", { text: legend }), content);

/** Build the input for a short text such as a reason or a note. */
export const textInput = (name, attributes = {}) =>
  el("input", { name, maxlength: 200, autocomplete: "off", ...attributes });

/** Build the input for a person's full name. */
export const fullNameInput = (value = "") =>
  textInput("display_name", { maxlength: 100, value, autocomplete: "name" });

/** Build the field for the reason that the people affected by a change are told. */
export const reasonField = (input = textInput("reason")) => field(t("reason"), input, t("reasonHint"));

/** Call `update` now, and whenever one of the fields changes. */
export function whenChanged(fields, update) {
  for (const each of fields) each.addEventListener("change", update);
  update();
}

/** Build the input for a username, an address or a code, which the browser must leave as it is typed. */
export const exactInput = (name, attributes = {}) =>
  el("input", {
    name,
    required: true,
    autocomplete: "off",
    autocapitalize: "none",
    spellcheck: "false",
    ...attributes,
  });

/** Return the values of the checked boxes in `node`. */
export const checkedIn = (node) => findAll(node, ":checked").map((box) => box.value);

/** Build a checkbox for each of `options`, which is [[value, text]]. */
export const checkboxes = (name, options, chosen = /** @type {any[]} */ ([])) =>
  options.map(([value, text]) =>
    check(text, el("input", { type: "checkbox", name, value, checked: chosen.includes(value) })),
  );

export const check = (label, input) => el("label", { class: "check" }, input, el("span", { text: label }));

/** Normalize a typed time to HH:MM: "9" to "09:00", "0930" to "09:30", "6pm" to "18:00". Other text is returned unchanged. */
export function clockOf(text) {
  const found = /^(\d{1,2})(?:[:.]?(\d\d))?\s*(?:([ap])\.?m\.?)?$/i.exec(text.trim());
  if (!found) return text;
  const [, hours, minutes = "00", half] = found;
  const hour = half ? (Number(hours) % 12) + (half.toLowerCase() === "p" ? 12 : 0) : Number(hours);
  return `${String(hour).padStart(2, "0")}:${minutes}`;
}

/** Normalize a typed end time like `clockOf`. Midnight becomes "24:00". */
export const endClockOf = (text) => clockOf(text).replace(/^00:00$/, "24:00");

/** Return a typed time in the reader's format, or unchanged if it is no time. */
const retyped = (text) =>
  /^([01]\d|2[0-3]):\d\d$|^24:00$/.test(clockOf(text)) ? timeName(clockOf(text)) : text;

/** Build a time input, whose value `clockOf` reads. The native one ignores the user's time format, and has no 24:00. */
export function clockInput(value, label, more = {}) {
  const input = el("input", {
    class: "clock",
    value: timeName(value),
    "aria-label": label,
    required: true,
    inputmode: "numeric",
    maxlength: 17,
    placeholder: timeName("08:00"),
    pattern: "([01][0-9]|2[0-3]):[0-5][05]|24:00|(1[0-2]|[1-9]):[0-5][05] [AP]M",
    ...more,
  });
  input.addEventListener("change", () => {
    // If the user typed a range such as "9-18", put its end into the next time input.
    const [first, last] = input.value.split(/[-–—]/);
    const fields = [...(input.form?.querySelectorAll("input.clock") ?? [])];
    const next = last && fields[fields.indexOf(input) + 1];
    if (next instanceof HTMLInputElement) next.value = retyped(last);
    input.value = retyped(next ? first : input.value);
  });
  // Use a custom validation message, because the built-in message is in the browser's language, not the page's.
  input.addEventListener("input", () => input.setCustomValidity(""));
  input.addEventListener("invalid", () => input.setCustomValidity(t("clockHint")));
  return input;
}

/**
 * Open a dialog with a form, and run `work` on submit. Resolves with the result of `work`, or undefined if the dialog
 * is dismissed. The dialog stays open if `work` throws, in which case it shows the error, or if `work` returns null. A
 * `work` without a result counts as true. The submit button repeats the title, unless `send` is given.
 * `summary` stays in view with the buttons.
 * @param {{
 *   title: string,
 *   content: any,
 *   summary?: Node,
 *   send?: string,
 *   danger?: boolean,
 *   leave?: boolean,
 *   dismiss?: string,
 *   work?: (shape: HTMLFormElement) => any,
 * }} parts
 * @returns {Promise<any>}
 */
export async function form({
  title,
  content,
  summary,
  send = title,
  danger = false,
  leave = true,
  dismiss = t("dismiss"),
  work = () => {},
}) {
  let answer;
  const bad = errorLine();
  const finish = async () => {
    const made = await work(shape);
    if (made === null) return;
    answer = made ?? true;
    box.close();
  };
  const shape = el(
    "form",
    { class: "admin-form", on: { submit: submitting(() => reportIn(bad, finish)) } },
    content,
    el(
      "div",
      { class: "row end admin-send" },
      summary,
      bad,
      leave && button(dismiss, () => box.close(), "quiet"),
      el("button", { class: danger ? "danger" : "main", text: send }),
    ),
  );
  const box = dialog({ title, content: shape, guarded: true, sticky: !leave });
  await whenClosed(box);
  return answer;
}

const submitButton = (node) => node.closest("form")?.querySelector(".admin-send > :last-child");

/** Change the text of the submit button of the open `form` that contains `node`. */
export const labelSending = (node, text) => submitButton(node)?.replaceChildren(text);

/** Enable or disable the submit button of the open `form` that contains `node`. */
export function allowSending(node, isAllowed) {
  const submit = submitButton(node);
  if (submit) submit.disabled = !isAllowed;
}

/** Ask before the irreversible `work`, as `form` does. */
export const confirmForm = (title, text, work, send = title) =>
  form({ title, content: el("p", { text }), send, danger: true, work });

/**
 * Build a screen's settings form with a single Save button. The form indicates unsaved changes and warns before they
 * are lost. `work` saves the changes; they stay unsaved if it throws or resolves with null. A custom button `label`
 * marks a form that saves nothing, and turns the warning off.
 */
export function settings(content, work, label = "") {
  const pressed = el("button", { class: "main", text: label || t("save") });
  const bad = errorLine();
  const state = el("span", { class: "note admin-unsaved", "aria-live": "polite" });
  const shape = el(
    "form",
    { class: "admin-form card" },
    content,
    el("div", { class: "admin-save" }, bad, controlRow(pressed, state)),
  );
  const fields = label ? null : guardFields(shape);
  const mark = () => setText(state, fields?.isChanged() ? translate("ui.unsaved") : "");
  for (const type of ["input", "change", "click"]) shape.addEventListener(type, mark);
  const save = async () => (await work(shape)) !== null && fields?.saved();
  shape.addEventListener(
    "submit",
    submitting(() => reportIn(bad, save).then(mark)),
  );
  return shape;
}

// Expand the section around an invalid field, because the browser cannot focus a collapsed field.
addEventListener(
  "invalid",
  (/** @type {any} */ { target }) => target.closest("details")?.setAttribute("open", ""),
  true,
);

/** Build a collapsible section for rarely used settings, collapsed unless `open` is true. */
export const folded = (title, content, open = false) =>
  el("details", { class: "admin-more", open }, el("summary", { text: title }), el("div", {}, content));

/**
 * Return the properties of `after` that differ from `before`. Sending only these preserves concurrent changes to other
 * properties.
 */
export const changedOf = (before, after) =>
  Object.fromEntries(
    Object.entries(after).filter(([key, value]) => JSON.stringify(value) !== JSON.stringify(before[key])),
  );

/** Build a read-only text field with a Copy button. */
export function copyField(title, secret, ...more) {
  const shown = el("input", {
    readonly: true,
    value: secret,
    class: "secret",
    "aria-label": title,
    on: { focus: () => shown.select() },
  });
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(secret);
    } catch {
      // The Clipboard API may be denied, and is unavailable over plain HTTP, except on localhost.
      shown.focus();
      document.execCommand("copy");
    }
    toast(t("copied"));
  };
  return controlRow(shown, rowButton(t("copy"), title, copy), more);
}

/** Open a dialog that shows a password or other secret that cannot be displayed again. */
export function showOnce(title, text, secret, send = t("kept"), ...more) {
  return form({
    title,
    content: [el("p", { text }), copyField(title, secret), more],
    send,
    leave: false,
  });
}
