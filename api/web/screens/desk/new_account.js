// Leads the front desk to the way in which a walk-in gets an account here, and so can buy passes.

import { authOptions } from "../../lib/accounts.js";
import { dialog, whenClosed } from "../../lib/dialog.js";
import { el } from "../../lib/dom.js";
import { copyField } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { isAdmin } from "../../lib/session.js";
import { invite } from "../admin/invitations.js";

/**
 * Invite the person, which only administrators can do. Other staff get the address at which people register themselves.
 * @param {string} name
 * @returns {Promise<string>} the name to look for, which the invitation may have corrected
 */
export async function offerAccount(name) {
  if (isAdmin()) return (await invite(name))?.display_name ?? name;
  await explainRegistration();
  return name;
}

async function explainRegistration() {
  const { registration } = await authOptions();
  const title = translate("desk.newAccount");
  const isOpen = ["open", "domain"].includes(registration);
  const content = el(
    "div",
    { class: "admin-form" },
    el("p", { text: translate(isOpen ? "desk.registerAt" : "desk.askForInvitation") }),
    isOpen && copyField(title, location.origin + location.pathname),
  );
  await whenClosed(dialog({ title, content, actions: [{ text: translate("book.finish"), kind: "main" }] }));
}
