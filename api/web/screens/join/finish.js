// Stores the page's language in a new account. An account that needs a second factor accepts no settings before the
// enrolment, so the browser notes the unfinished joining until then.

import { saveLocale } from "../../lib/account_locale.js";
import { JOINING } from "../../lib/accounts.js";
import { apiLanguage } from "../../lib/i18n.js";
import { user } from "../../lib/session.js";

/** Store the language of the account that has just been created. It works without one, so errors are ignored. */
export async function finishJoining() {
  localStorage.setItem(JOINING, user().id);
  try {
    await saveLocale({ language: apiLanguage() });
  } catch (problem) {
    if (problem.code === "factor-setup-needed") return;
  }
  localStorage.removeItem(JOINING);
}

/** Finish a joining that has waited for the required second factor. */
export async function resumeJoining() {
  if (localStorage.getItem(JOINING) === user().id) await finishJoining();
}
