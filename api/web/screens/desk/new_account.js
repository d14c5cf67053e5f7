// Leads the front desk to the way in which a walk-in gets an account here, and so can buy passes.

import { authOptions } from "../../lib/accounts.js";
import { el } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { isAdmin } from "../../lib/session.js";
import { form, showOnce } from "../admin/forms.js";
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
  const send = translate("book.finish");
  if (["open", "domain"].includes(registration))
    return showOnce(title, translate("desk.registerAt"), location.origin + location.pathname, send);
  return form({ title, content: el("p", { text: translate("desk.askForInvitation") }), send, leave: false });
}
