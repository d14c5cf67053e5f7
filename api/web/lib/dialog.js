// Dialogs, menus, and the confirmation prompt for unsaved changes.

import { closeOnBack } from "./back.js";
import { byId, el, find, findAll, withTimes } from "./dom.js";
import { translate } from "./i18n.js";
import { holdControls, isSecondTap } from "./press_guard.js";
import { route } from "./route.js";
import { Dismissed, user } from "./session.js";
import { busy, button, iconButton } from "./ui.js";
import { guardFields, unsavedIn } from "./unsaved.js";

// Selector for the button of a submission in progress, which may itself navigate and must not be interrupted.
const SENDING = ":is(form button:not([type=button]), footer button)[aria-busy=true]";

/**
 * Build a drop-down menu in which `button` toggles `panel`. Escape, choosing an item or clicking outside closes the
 * panel. `onOpen()` is called just before the panel opens.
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

let dialogs = 0; // The number of dialogs that have been opened or asked for.
/** The dialogs whose next "close" event is not their end, so that their owners must not receive it. */
const steppingAside = new WeakSet();

/** Put the open dialog, if any, aside until `next` closes. Closing it meanwhile ends it as usual. */
function replaceOpenDialog(next) {
  const box = findAll(document, "dialog[open]").at(-1);
  if (!box) return;
  const focused = find(box, ":focus");
  steppingAside.add(box);
  box.close();
  box.close = () => box.dispatchEvent(new Event("close"));
  next.addEventListener("close", () => {
    delete box.close;
    if (!box.isConnected) return;
    box.showModal();
    focused?.focus();
  });
}

/**
 * Open a modal <dialog> and return the element, which fires "close" when it closes.
 *
 * - `actions` are the footer buttons. A click closes the dialog unless `act(dialog)` returns false or throws.
 * - `guarded`: confirm before Escape, Back, the close button or an outside click discards edited fields.
 * - `sticky`: ignore outside clicks, Escape and Back, for content that is shown only once.
 * - `backDiscards`: let Back close it without a question, where only a few taps can be lost.
 * - `over`: show it on top of an open dialog, which only a login or a confirmation may do. Any other dialog takes the
 *   open one's place, and that one returns afterwards.
 * @param {{
 *   title: string,
 *   content: any,
 *   over?: boolean,
 *   guarded?: boolean,
 *   sticky?: boolean,
 *   backDiscards?: boolean,
 *   actions?: { text: string, kind?: string, act?: (dialog: HTMLDialogElement) => unknown }[],
 * }} parts
 */
export function dialog({
  title,
  content,
  actions = [],
  guarded = false,
  sticky = false,
  over = false,
  backDiscards = false,
}) {
  dialogs += 1;
  const heading = el("h2", { id: `dialog-${dialogs}` }, withTimes(title));
  const buttons = actions.map(({ text, kind, act = () => true }) =>
    button(text, async () => ((await act(box)) ?? true) && box.close(), kind),
  );
  const dismiss = async () => {
    if (await mayLeave(box)) box.close();
  };
  const tray = el("div", { class: "toasts", "aria-live": "polite" });
  const shut = iconButton("close", translate("ui.close"), dismiss, {
    class: "quiet only shut",
    "data-writes": sticky,
  });
  const box = el(
    "dialog",
    { "aria-labelledby": heading.id, closedby: sticky && "none" },
    el("header", {}, heading, shut),
    tray,
    content,
    buttons.length ? el("footer", {}, buttons) : null,
  );
  if (guarded) guardFields(content);
  if (guarded && !sticky) box.dataset.openedAt = location.hash; // `navigate` closes the dialog on a route change
  // Closing moves successes, their warnings and brand-new toasts to the page; older errors are removed with the dialog.
  // The "close" event is too late for this: it can wait for the next frame, when no toast is brand-new any more.
  new MutationObserver(() => {
    if (!box.open)
      byId("toasts").append(...findAll(tray, ".toast:is(.ok, .warn), .toast:not([data-shown-at])"));
  }).observe(box, { attributeFilter: ["open"] });
  box.addEventListener("close", (event) => {
    if (steppingAside.delete(box)) event.stopImmediatePropagation();
    else box.remove();
  });
  if (!over) replaceOpenDialog(box);
  const onCloseRequest = (event) => {
    if (!sticky && !unsavedIn(box).length) return;
    event.preventDefault();
    if (!sticky) dismiss();
  };
  box.addEventListener(
    "cancel",
    (event) => event.target === box && event.cancelable && onCloseRequest(event),
  );
  // Browsers let a page prevent only one "cancel" event in a row, so intercept Escape before it triggers that event.
  box.addEventListener("keydown", (event) => {
    if (event.key === "Escape" && !event.defaultPrevented) onCloseRequest(event);
  });
  // The pointerdown target. A text selection that ends outside the dialog must not count as an outside click, and
  // neither must a repeat of the tap that has opened the dialog.
  /** @type {EventTarget | null} */
  let pressed = null;
  box.addEventListener("pointerdown", (event) => {
    pressed = isSecondTap() ? null : event.target;
  });
  box.addEventListener("click", (event) => event.target === box && pressed === box && !sticky && dismiss());
  box.addEventListener("click", () => box.setAttribute("data-used", ""), true);
  const onBack = backDiscards ? () => box.close() : dismiss;
  box.addEventListener("close", sticky ? ignoreBack() : closeOnBack(onBack));
  document.body.append(box);
  box.showModal();
  if (sticky) holdControls(box); // A repeat of the press that has opened it must not close it.
  return box;
}

/**
 * Let Back do nothing, until the returned function is called. Chromium's own button skips the history entries that a page
 * adds without a gesture, so a second press may leave the site. The browser then asks first, as it does for a reload.
 */
function ignoreBack() {
  const askFirst = (event) => event.preventDefault();
  addEventListener("beforeunload", askFirst);
  const renew = () => {
    release();
    release = closeOnBack(renew);
  };
  let release = closeOnBack(renew);
  return () => {
    release();
    removeEventListener("beforeunload", askFirst);
  };
}

/**
 * Note that a dialog may open after a read. The returned function says whether it still may: it must not cover another
 * dialog or screen for which the user has asked since, or open for another user.
 */
export function reserveDialog() {
  dialogs += 1;
  const [turn, path, userId] = [dialogs, route().path, user()?.id];
  return () => turn === dialogs && path === route().path && userId === user()?.id;
}

/** Resolve with the result of a read that a dialog needs before it opens. Throw `Dismissed` if it may no longer open. */
export async function stillWanted(reading) {
  const mayOpen = reserveDialog();
  const result = await reading;
  if (!mayOpen()) throw new Dismissed();
  return result;
}

/** Resolve when a dialog has closed. */
export const whenClosed = (box) => new Promise((done) => box.addEventListener("close", done));

const requiredIn = (root) =>
  findAll(root, ":required:not([type=file])").filter((field) => field.offsetParent);

/**
 * Bring the next step after a submit into view: a refused field, an error, or an empty field that was not
 * there before.
 */
function showNextStep(section, namesBefore) {
  const newField = requiredIn(section).find(({ name, value }) => !value && !namesBefore.includes(name));
  const step = find(section, "[aria-invalid=true]") ?? find(section, "[role=alert]:not(:empty)") ?? newField;
  if (step === newField) step?.focus({ preventScroll: true });
  step?.scrollIntoView({ block: "nearest" });
}

/**
 * Return a form's `submit` listener, which runs `work` while the form's button is busy, and then shows the
 * next step.
 */
export const submitting = (work) => async (event) => {
  event.preventDefault();
  const section = event.target.closest("dialog, .card") ?? event.target; // `work` may replace the form.
  const names = requiredIn(section).map((field) => field.name);
  await busy(event.submitter, work);
  showNextStep(section, names);
};

/**
 * Ask a question on top of any open dialog. `answers` are its buttons, as [value, text, kind]. Resolves with the chosen
 * value, or with undefined if the dialog is dismissed.
 */
export async function ask(title, content, answers) {
  let chosen;
  const actions = answers.map(([value, text, kind]) => ({
    text,
    kind,
    act: () => {
      chosen = value;
    },
  }));
  await whenClosed(dialog({ title, content, actions, over: true }));
  return chosen;
}

/** Resolve with whether `scope` may be closed or redrawn. Prompts the user if it has unsaved changes. */
export async function mayLeave(scope = document.body) {
  if (!unsavedIn(scope).length) return true;
  return confirmDialog(translate("ui.unsavedHint"), {
    danger: true,
    title: translate("ui.unsaved"),
    confirm: translate("ui.discard"),
    refuse: translate("ui.keepEditing"),
  });
}

/** Return whether a dialog is open or a form has unsaved changes. */
export const isEditing = () => Boolean(find(document, "dialog")) || unsavedIn().length > 0;

let asking = false;

/** Handle a `hashchange` event by calling `show`, unless the user chooses to stay and keep their unsaved changes. */
export async function navigate({ oldURL }, show) {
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
}

/**
 * Show a confirmation dialog and resolve with true if the user confirms, else false. `danger` marks an irreversible
 * action; `confirm` and `refuse` are the button labels.
 */
export async function confirmDialog(
  text,
  {
    danger = false,
    title = translate("ui.sure"),
    confirm = translate("ui.yes"),
    refuse = translate("ui.no"),
    content = /** @type {Node | null} */ (null),
  } = {},
) {
  const answers = [
    [false, refuse],
    [true, confirm, danger ? "danger" : "main"],
  ];
  return Boolean(await ask(title, el("div", {}, el("p", {}, withTimes(text)), content), answers));
}
