// Dialogs and menus, and the question before unsaved changes are lost.

import { byId, el, find, findAll, icon } from "./dom.js";
import { translate } from "./i18n.js";
import { busy } from "./ui.js";
import { guardFields, unsavedIn } from "./unsaved.js";

const SENDING = ":is(form button:not([type=button]), footer button)[aria-busy=true]"; // may itself lead on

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
      "aria-label": translate("ui.close"),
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
  return confirmDialog(translate("ui.unsavedHint"), {
    danger: true,
    title: translate("ui.unsaved"),
    confirm: translate("ui.discard"),
    refuse: translate("ui.keepEditing"),
  });
}

let asking = false;

/** Call `show` for a `hashchange`, unless the user chooses to stay with their unsaved changes. */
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
 * Ask before something is done. Resolves with true or false. `danger`: it cannot be undone; `confirm`: what
 * the button says.
 */
export function confirmDialog(
  text,
  {
    danger = false,
    title = translate("ui.sure"),
    confirm = translate("ui.yes"),
    refuse = translate("ui.no"),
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
