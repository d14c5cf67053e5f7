// UI helpers used by every view: toasts, error messages, busy buttons and empty states.

import { translateForOwner } from "./acting.js";
import { Problem } from "./api.js";
import { byId, el, find, findAll, icon, withTimes } from "./dom.js";
import { REFUSALS_FOR_FRONT_DESK } from "./facts.js";
import { knows, translate } from "./i18n.js";
import { invalidText, markInvalid } from "./invalid_values.js";
import { shortfallText } from "./pass_amounts.js";
import { Dismissed, needLogIn } from "./session.js";
import { durationName, localMoment } from "./time.js";

const TOAST_MS = 6_000;
const ACTING_MS = 12_000; // longer display time for a toast with buttons or an error
const MAX_TOASTS = 3;

export const spinner = () => el("span", { class: "spinner", "aria-hidden": "true" });

/**
 * Show a toast, which disappears after a few seconds or on navigation. Returns a function that removes it.
 *
 * `kind` is "ok", "bad", "wait", or "warn" for a side effect of a success, which the next toast does not replace. `undo`
 * is the handler of an Undo button; with it, `text` must name the booking's owner. `actions` are further buttons. A
 * toast that `isLasting` stays until it is closed or removed.
 * @param {string} text
 * @param {{
 *   kind?: string,
 *   isLasting?: boolean,
 *   isPostscript?: boolean,
 *   undo?: (() => unknown) | null,
 *   actions?: { text: string, act: () => unknown }[],
 * }} options
 */
export function toast(
  text,
  { kind = "ok", isLasting = false, isPostscript = false, undo = null, actions = [] } = {},
) {
  const all = [...(undo ? [{ text: translate("ui.undo"), act: undo }] : []), ...actions];
  const isWarning = kind === "bad" || kind === "warn";
  const box = el(
    "div",
    { class: `toast ${kind}`, role: kind === "bad" ? "alert" : null, "data-lasting": isLasting },
    kind === "wait" ? spinner() : icon(isWarning ? "warning" : "check"),
    el("p", { data: { subject: text } }, withTimes(text)),
  );
  let timer = 0;
  const away = () => {
    clearTimeout(timer);
    box.remove();
  };
  const later = () => {
    clearTimeout(timer);
    if (isLasting || "working" in box.dataset) return;
    timer = setTimeout(away, all.length || isWarning ? ACTING_MS : TOAST_MS);
  };
  // A pressed toast shows that it is working until the action ends, or reports its result in another toast.
  const closing = (act) => async () => {
    if ("working" in box.dataset) return;
    box.dataset.working = "";
    clearTimeout(timer);
    try {
      await act();
    } finally {
      away();
    }
  };
  box.append(
    ...all.map((each) => button(each.text, closing(each.act), "quiet")),
    iconButton("close", translate("ui.close"), away),
  );
  // Pause the auto-dismiss timer while the toast is hovered or focused.
  for (const event of ["mouseenter", "focusin"]) box.addEventListener(event, () => clearTimeout(timer));
  for (const event of ["mouseleave", "focusout"]) box.addEventListener(event, later);
  const toasts = trayFor(kind, all.length > 0);
  if (isWarning)
    // Remove an earlier toast with the same text.
    for (const each of [...toasts.children]) if (each.querySelector("p").textContent === text) each.remove();
  // Remove earlier success toasts that have no actions, because two toasts cover half of a phone's screen. A postscript
  // adds to the result that they report.
  for (const each of isPostscript ? [] : [...toasts.querySelectorAll(".toast.ok")])
    if (!each.querySelector("button:not(.only)")) each.remove();
  for (const working of findAll(document, ".toast[data-working]")) working.remove();
  toasts.append(box);
  // Record the route one tick later, so that the toast survives the navigation or dialog close that it reports.
  setTimeout(() => {
    if (!isLasting) box.dataset.shownAt = location.hash;
  });
  for (const old of findAll(toasts, ".toast:not([data-lasting])").slice(0, -MAX_TOASTS)) old.remove();
  later();
  return away;
}

/**
 * Return the container for a new toast. A modal dialog covers the page's toasts, so errors and the results of its
 * buttons go into the dialog's own container. A toast with actions stays on the page, because inside a dialog its Undo
 * button would seem to belong to the dialog.
 */
function trayFor(kind, hasActions) {
  const top = findAll(document, "dialog:modal").at(-1);
  const isOwn = top && !hasActions && (kind === "bad" || "used" in top.dataset);
  return (isOwn && find(top, ".toasts")) || byId("toasts");
}

addEventListener("hashchange", () => {
  for (const each of findAll(document, ".toast[data-shown-at]"))
    if (each.dataset.shownAt !== location.hash) each.remove();
});

/** Return a localized message for an error. Errors other than Problem get a generic message. */
export function problemText(problem) {
  if (!(problem instanceof Problem)) return translate("problem.page");
  const { code, body } = problem;
  const namesValues = code === "invalid-body" && body.errors && !hasInvisible(body);
  return `${problem.subject} ${namesValues ? invalidText(problem) : refusalText(code, body)}`.trimStart();
}

/** Return the sentence that says how to reach a space's front desk, on a new line, or "" if it has no contact. */
export const contactText = (space) => (space?.contact ? `\n${translate("ui.contact", space)}` : "");

/** Return whether a problem refuses a text for an invisible character. The API has no code of its own for that. */
const hasInvisible = (body) => body?.errors?.some(({ detail }) => detail?.includes("bidirectional"));

/**
 * Return a localized message for a problem code and its details, such as those of one refused booking in a series.
 * `body.contact` is the contact line of the space.
 */
export function refusalText(code, body) {
  if (hasInvisible(body)) return translate("ui.invisible");
  const key = `problem.${code}`;
  if (knows(key))
    return reasonText(key, body) + (REFUSALS_FOR_FRONT_DESK.includes(code) ? contactText(body) : "");
  if (body.status === 503) return translate("problem.unavailable");
  if (code) console.error(`no words for "${key}"`); // A proxy's own error page has no code.
  return translate("problem.page");
}

/**
 * Return why one date of a series in `space` is refused. Its result names no groups, and may lack the quota
 * left.
 */
export function dateRefusalText(item, space) {
  const lacksFigures = item.code.startsWith("too-much") && !Number.isInteger(item.left);
  if (item.code === "reserved" || lacksFigures) return translate("series.notAllowed");
  return refusalText(item.code, { ...item, contact: space?.contact, limit: item.limit ?? undefined });
}

function reasonText(key, body) {
  if (body.unit) return shortfallText(body);
  const { limit, left, until, next_start: next, groups = [] } = body;
  const whose = groups.map((each) => each.name).join(", ");
  const times = { limitTime: durationName(limit ?? 0), leftTime: durationName(left ?? 0) };
  const text = translateForOwner(key, {
    limit,
    ...times,
    left,
    groups: whose,
    until: until ? localMoment(until) : "",
  });
  if ((limit === undefined && !whose) || !(until || next)) return text;
  return `${text} ${until ? translate("problem.again-from", { when: localMoment(until) }) : translate("problem.next-start", { when: localMoment(next) })}`;
}

/**
 * Removes the last refusal of a form, or of a control outside a form.
 * @type {WeakMap<Element, () => void>}
 */
const refusals = new WeakMap();

/** Show a refusal until the user tries `control`, or its form, again. */
export const toastRefusal = (control, text) =>
  refusals.set(control.form ?? control, toast(text, { kind: "bad" }));

/**
 * Run a button's async `work`, ignoring repeated clicks while it runs and showing errors as toasts. Resolves with the
 * result, or undefined if the work failed or was skipped.
 */
export async function busy(button, work) {
  if (button?.getAttribute("aria-busy") === "true") return undefined;
  button?.setAttribute("aria-busy", "true");
  refusals.get(button?.form ?? button)?.();
  try {
    return await work();
  } catch (error) {
    if (error instanceof Dismissed || error.name === "AbortError") return undefined;
    if (!(error instanceof Problem)) console.error(error);
    // The same button may next act on something else, which settles no unconfirmed write.
    if (button?.form || (button && error.code !== "outcome-unknown"))
      toastRefusal(button, problemText(error));
    else toast(problemText(error), { kind: "bad" });
    markInvalid(error);
    return undefined;
  } finally {
    button?.removeAttribute("aria-busy");
  }
}

/** Build a button that runs `work` through `busy`. `content` is a text or nodes, and `kind` the CSS class. */
export const button = (content, work, kind = "", attributes = {}) =>
  el(
    "button",
    { type: "button", class: kind, on: { click: (event) => busy(event.currentTarget, work) }, ...attributes },
    content,
  );

/** Build a button that shows only an icon, and has `label` as its name. */
export const iconButton = (name, label, work, attributes = {}) =>
  button(icon(name), work, "quiet only", { "aria-label": label, title: label, ...attributes });

/** Build a main button that only opens a dialog, and so is never held. */
export const openButton = (content, open, attributes = {}) =>
  button(content, open, "main", { "data-harmless": true, ...attributes });

export const logInButton = (attributes = {}) => openButton(translate("app.logIn"), needLogIn, attributes);

/** Build an empty-state message, with buttons or links for the next step. */
export const empty = (text, ...actions) => el("div", { class: "empty" }, el("p", { text }), actions);
