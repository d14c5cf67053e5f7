// What can be done with a row: one main action, and a menu with the others.

import { el, find } from "./dom.js";
import { translate } from "./i18n.js";
import { busy } from "./ui.js";

const GAP_PIXELS = 4;

/**
 * `actions`: [{name, text, act, kind, primary}], of which the first that is `primary` stands in the row. `subject`
 * names the row for screen readers; `key` identifies it for `keepingFocus`.
 */
export function rowActions(subject, actions, key = subject) {
  const offered = actions.filter(Boolean);
  const primary = offered.find((action) => action.primary);
  const button = ({ name, text }, kind, click) =>
    el("button", {
      type: "button",
      class: kind,
      text,
      data: { act: name, name: `${key} ${name}` },
      "aria-label": `${text}: ${subject}`,
      on: { click },
    });
  const toggle = button({ name: "menu", text: translate("parts.actions") }, "quiet only", () => {});
  toggle.textContent = "⋯";
  const entry = (action) =>
    button(action, action.kind === "danger" ? "quiet danger" : "quiet", () => {
      menu.hidePopover();
      toggle.focus(); // a dialog returns the focus to what had it
      busy(toggle, action.act);
    });
  const entries = offered.filter((action) => action !== primary).map(entry);
  const menu = el("div", { class: "row-menu", popover: true }, entries);
  toggle.popoverTargetElement = menu;
  menu.addEventListener("beforetoggle", () => place(menu, toggle));
  return el(
    "div",
    { class: "row-actions" },
    primary && button(primary, primary.kind, ({ currentTarget }) => busy(currentTarget, primary.act)),
    entries.length > 0 && [toggle, menu],
  );
}

/** Below its button in the upper half of the window, above it in the lower. */
function place(menu, toggle) {
  const { top, bottom, right } = toggle.getBoundingClientRect();
  const isBelow = top < innerHeight / 2;
  menu.style.top = `${scrollY + (isBelow ? bottom + GAP_PIXELS : top - GAP_PIXELS)}px`;
  menu.style.left = `${scrollX + right}px`;
  menu.style.translate = isBelow ? "-100% 0" : "-100% -100%";
}

/** Redraw a list under the user's hands: an open menu stays open, and the focus stays on its button or in its row. */
export function keepingFocus(list, redraw) {
  const named = (name) => name && find(list, `[data-name="${CSS.escape(name)}"]`);
  const open = find(list, ":popover-open")?.previousSibling.dataset.name;
  const focused = find(list, ":focus")?.dataset.name;
  redraw();
  named(open)?.click();
  (named(focused) || named(focused?.replace(/\S+$/, "menu")))?.focus({ preventScroll: true });
}
