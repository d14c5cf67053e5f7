// Pieces that every view uses: what is said to people, and asked of them.

import { Problem } from "./api.js";
import { byId, el, find, findAll, icon } from "./dom.js";
import { knows, say } from "./i18n.js";
import { Dismissed } from "./session.js";
import { durationName, localMoment } from "./time.js";
import { guardFields, unsavedIn } from "./unsaved.js";

const TOAST_MS = 6_000;
const ACTING_MS = 12_000; // there is something to decide, or an error to read
const MAX_TOASTS = 3;
const SENDING = ":is(form button:not([type=button]), footer button)[aria-busy=true]"; // may itself lead on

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
  const all = [...(undo ? [{ text: say("ui.undo"), act: undo }] : []), ...actions];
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
      { type: "button", class: "quiet only", "aria-label": say("ui.close"), on: { click: away } },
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

/**
 * Let a button open and close a panel beside it: Escape, a choice and a tap elsewhere close it. `onOpen()` is
 * told before it opens.
 */
export function menu(button, panel, { onOpen = () => {} } = {}) {
  const isOpen = () => button.getAttribute("aria-expanded") === "true";
  const turn = (open) => {
    if (open) onOpen();
    button.setAttribute("aria-expanded", String(open));
    panel.hidden = !open;
  };
  const elsewhere = (event) => {
    if (!box.isConnected) document.removeEventListener("pointerdown", elsewhere);
    else if (!box.contains(event.target)) turn(false);
  };
  button.addEventListener("click", () => turn(!isOpen()));
  panel.addEventListener("click", (event) => {
    if (event.target.closest("a, button")) turn(false);
  });
  const box = el(
    "div",
    {
      class: "menu",
      on: {
        keydown: (event) => {
          if (event.key === "Escape" && isOpen()) {
            turn(false);
            button.focus();
          }
        },
      },
    },
    button,
    panel,
  );
  document.addEventListener("pointerdown", elsewhere);
  turn(false);
  return box;
}

/** What went wrong, in words. */
export function problemText(problem) {
  return problem instanceof Problem ? refusalText(problem.code, problem.body) : say("problem.page");
}

/** The same of a code and what came with it, such as one item of a series. */
export function refusalText(code, body) {
  const key = `problem.${code}`;
  const { limit, left, until, next_start: next, groups = [], detail, title } = body;
  if (!knows(key)) return detail || title || say("problem.page");
  const whose = groups.map((each) => each.name).join(", ");
  const times = { limitTime: durationName(limit ?? 0), leftTime: durationName(left ?? 0) };
  const said = say(key, { limit, ...times, left, groups: whose, until: until ? localMoment(until) : "" });
  if ((limit === undefined && !whose) || !(until || next)) return said;
  return `${said} ${until ? say("problem.again-from", { when: localMoment(until) }) : say("problem.next-start", { when: localMoment(next) })}`;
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

let dialogs = 0;

/**
 * A native dialog. `actions`: [{text, kind, act(dialog)}]: the dialog closes unless `act` returns false.
 * Returns the element; its "close" event comes when it goes. `guarded`: ask before changed fields are lost to
 * Escape, the cross or a click outside. `sticky`: a click outside does nothing, for what is shown only once.
 *
 * @param {{
 *   title: string,
 *   content: any,
 *   guarded?: boolean,
 *   sticky?: boolean,
 *   actions?: { text: string, kind?: string, act?: (dialog: HTMLDialogElement) => unknown }[],
 * }} parts
 */
export function dialog({ title, content, actions = [], guarded = false, sticky = false }) {
  dialogs += 1;
  const heading = el("h2", { text: title, id: `dialog-${dialogs}` });
  const buttons = actions.map(({ text, kind = "", act = () => true }) => {
    const button = el("button", { type: "button", class: kind, text });
    button.addEventListener("click", async () => {
      if (await busy(button, async () => (await act(box)) ?? true)) box.close();
    });
    return button;
  });
  const dismiss = async () => {
    if (await mayLeave(box)) box.close();
  };
  const tray = el("div", { class: "toasts", "aria-live": "polite" });
  const shut = el(
    "button",
    {
      type: "button",
      class: "quiet only shut",
      "aria-label": say("ui.close"),
      on: { click: dismiss },
    },
    icon("close"),
  );
  const box = el(
    "dialog",
    { "aria-labelledby": heading.id },
    el("header", {}, heading, shut),
    tray,
    content,
    buttons.length ? el("footer", {}, buttons) : null,
  );
  if (guarded) guardFields(content);
  if (guarded && !sticky) box.dataset.openedAt = location.hash; // a form goes with its screen
  box.addEventListener("close", () => {
    // Results are still to be read; earlier errors go with the dialog.
    byId("toasts").append(...findAll(tray, ".toast.ok, .toast:not([data-shown-at])"));
    box.remove();
  });
  box.addEventListener("cancel", (event) => {
    if (event.target !== box || !event.cancelable || !unsavedIn(box).length) return;
    event.preventDefault();
    dismiss();
  });
  // Browsers let a page refuse only one "cancel" in a row, so Escape is taken before it becomes one.
  box.addEventListener("keydown", (event) => {
    if (event.key !== "Escape" || event.defaultPrevented || !unsavedIn(box).length) return;
    event.preventDefault();
    dismiss();
  });
  let pressed = null; // selecting text and letting go outside is no click outside
  box.addEventListener("pointerdown", (event) => {
    pressed = event.target;
  });
  box.addEventListener("click", (event) => event.target === box && pressed === box && !sticky && dismiss());
  box.addEventListener("click", () => box.setAttribute("data-used", ""), true);
  document.body.append(box);
  box.showModal();
  return box;
}

/** Whether `scope` may be closed or redrawn. Asks first when it holds unsaved changes. */
export async function mayLeave(scope = document.body) {
  if (!unsavedIn(scope).length) return true;
  return confirmDialog(say("ui.unsavedHint"), {
    danger: true,
    title: say("ui.unsaved"),
    confirm: say("ui.discard"),
    refuse: say("ui.keepEditing"),
  });
}

/** Call `show` for each new address, unless the user chooses to stay with their unsaved changes. */
export function onNavigation(show) {
  let asking = false;
  addEventListener("hashchange", async ({ oldURL }) => {
    if (asking) return;
    if (unsavedIn().some((each) => !find(each, SENDING))) {
      asking = true;
      const leaves = await mayLeave();
      asking = false;
      if (!leaves) return history.pushState(null, "", oldURL);
    }
    for (const each of findAll(document, "dialog[data-opened-at]"))
      if (each.dataset.openedAt !== location.hash && !find(each, SENDING)) each.close();
    show();
  });
}

/**
 * Ask before something is done. Resolves with true or false. `danger`: it cannot be undone; `confirm`: what
 * the button says.
 */
export function confirmDialog(
  text,
  {
    danger = false,
    title = say("ui.sure"),
    confirm = say("ui.yes"),
    refuse = say("ui.no"),
    content = null,
  } = {},
) {
  return new Promise((resolve) => {
    let yes = false;
    const act = () => {
      yes = true;
    };
    const actions = [{ text: refuse }, { text: confirm, kind: danger ? "danger" : "main", act }];
    const box = dialog({ title, content: el("div", {}, el("p", { text }), content), actions });
    box.addEventListener("close", () => resolve(yes));
  });
}

/**
 * That there is nothing, and what to do about it.
 *
 * @type {(text: string, action?: Node | null) => HTMLElement}
 */
export const empty = (text, action = null) => el("div", { class: "empty" }, el("p", { text }), action);
