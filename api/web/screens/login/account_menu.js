// The logged-in user's account menu in the header.

import { logOut } from "../../lib/accounts.js";
import { mayLeave, menu } from "../../lib/dialog.js";
import { el, fill, icon, quietLine } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { nameOf, user } from "../../lib/session.js";
import { button, toast } from "../../lib/ui.js";

/** Build the account menu. `entries()` is called whenever the menu opens, and returns its links as [view, class, icon]. */
export function accountMenu(entries, themeButton) {
  const opener = el(
    "button",
    {
      type: "button",
      class: "quiet",
      id: "account",
      "aria-label": `${translate("account.title")}: ${nameOf(user())}`,
    },
    icon("user"),
    el("span", { id: "who", text: nameOf(user()) }),
  );
  const own = el("div", { class: "links" });
  const out = button([icon("logout"), translate("app.logOut")], leave, "quiet", { id: "logout" });
  const panel = el("div", { class: "card panel" }, quietLine(user().login), own, themeButton, out);
  const link = ([view, kind, drawing]) =>
    el("a", { class: `button quiet ${kind}`, href: `#/${view.path}` }, icon(drawing), translate(view.title));
  return menu(opener, panel, { onOpen: () => fill(own, entries().map(link)) });
}

async function leave() {
  if (!(await mayLeave())) return;
  await logOut();
  toast(translate("app.bye"));
}
