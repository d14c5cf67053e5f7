// Pieces that every view uses: what is said to people, and asked of them.

import { Problem } from "./api.js";
import { byId, el, find, findAll, icon } from "./dom.js";
import { knows, translate } from "./i18n.js";
import { Dismissed } from "./session.js";
import { durationName, localMoment } from "./time.js";

const TOAST_MS = 6_000;
const ACTING_MS = 12_000; // there is something to decide, or an error to read
const MAX_TOASTS = 3;

/**
 * Show a short message. `kind`: "ok" or "bad"; `undo`: what the button "Undo" does, and then `text` must name
 * whose booking it is; `actions`: [{text, act}]. It goes after some seconds, or on navigation. Returns a
 * function that removes it.
 *
 * @param {string} text
 * @param {{
 *   kind?: string,
 *   undo?: (() => unknown) | null,
 *   actions?: { text: string, act: () => unknown }[],
 * }} options
 */
export function toast(text, { kind = "ok", undo = null, actions = [] } = {}) {
  const all = [...(undo ? [{ text: translate("ui.undo"), act: undo }] : []), ...actions];
  const box = el(
    "div",
    { class: `toast ${kind}`, role: kind === "bad" ? "alert" : null },
    icon(kind === "bad" ? "warning" : "check"),
    el("p", { text }),
  );
  let timer = 0;
  const away = () => {
    clearTimeout(timer);
    box.remove();
  };
  const later = () => {
    clearTimeout(timer);
    timer = setTimeout(away, all.length || kind === "bad" ? ACTING_MS : TOAST_MS);
  };
  for (const each of all)
    box.append(
      el("button", {
        type: "button",
        class: "quiet",
        text: each.text,
        on: {
          click: () => {
            away();
            each.act();
          },
        },
      }),
    );
  box.append(
    el(
      "button",
      { type: "button", class: "quiet only", "aria-label": translate("ui.close"), on: { click: away } },
      icon("close"),
    ),
  );
  // Nothing goes away while it is read.
  for (const event of ["mouseenter", "focusin"]) box.addEventListener(event, () => clearTimeout(timer));
  for (const event of ["mouseleave", "focusout"]) box.addEventListener(event, later);
  const toasts = trayFor(kind, all.length > 0);
  if (kind === "bad")
    // The same trouble is told once.
    for (const each of [...toasts.children]) if (each.querySelector("p").textContent === text) each.remove();
  // What only says that something is done makes room for what is done next: two of them cover half of a phone.
  for (const each of [...toasts.querySelectorAll(".toast.ok")])
    if (!each.querySelector("button:not(.only)")) each.remove();
  toasts.append(box);
  // Noted a moment later, so that a toast survives the navigation or the closing that it reports.
  setTimeout(() => {
    box.dataset.shownAt = location.hash;
  });
  while (toasts.children.length > MAX_TOASTS) toasts.firstChild.remove();
  later();
  return away;
}

/**
 * A modal dialog covers the page's toasts, so it has a tray for its own: errors, and the results of its buttons.
 * A toast with actions stays on the page: under a dialog's title, its Undo would seem to belong to that dialog.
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

/** What went wrong, in words. */
export function problemText(problem) {
  return problem instanceof Problem ? refusalText(problem.code, problem.body) : translate("problem.page");
}

/** The same of a code and what came with it, such as one item of a series. */
export function refusalText(code, body) {
  const key = `problem.${code}`;
  const { limit, left, until, next_start: next, groups = [], detail, title } = body;
  if (!knows(key)) return detail || title || translate("problem.page");
  const whose = groups.map((each) => each.name).join(", ");
  const times = { limitTime: durationName(limit ?? 0), leftTime: durationName(left ?? 0) };
  const text = translate(key, {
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
 * Run what a button does: not twice at once, problems in words. Resolves with the result, or undefined when
 * it failed.
 */
export async function busy(button, work) {
  if (button?.getAttribute("aria-busy") === "true") return undefined;
  button?.setAttribute("aria-busy", "true");
  try {
    return await work();
  } catch (error) {
    if (error instanceof Dismissed || error.name === "AbortError") return undefined;
    if (!(error instanceof Problem)) console.error(error);
    toast(problemText(error), { kind: "bad" });
    return undefined;
  } finally {
    button?.removeAttribute("aria-busy");
  }
}

/** That there is nothing, and the buttons or links to the next step. */
export const empty = (text, ...actions) => el("div", { class: "empty" }, el("p", { text }), actions);
