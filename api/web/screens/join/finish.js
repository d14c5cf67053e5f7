// The settings that the page stores in a new account: the topics of its emails, and its language. An account that needs
// a second factor accepts no settings before the enrolment, so the browser notes the unfinished joining until then.

import { keepLanguage } from "../../lib/account_locale.js";
import { JOINING } from "../../lib/accounts.js";
import { api } from "../../lib/requests.js";
import { user } from "../../lib/session.js";

const NOTIFICATIONS = "/api/v1/me/notifications";

/** Turn the usual topics on if a mailed invitation has confirmed an address, which the server stores without topics. */
async function turnOnTopics() {
  const { address, confirmed, kinds, language } = await api.get(NOTIFICATIONS);
  if (confirmed && !kinds.length) await api.put(NOTIFICATIONS, { address, language });
}

/** Store the settings of the account that has just been created. It works without them, so errors are ignored. */
export async function finishJoining() {
  localStorage.setItem(JOINING, user().id);
  try {
    await turnOnTopics();
  } catch (problem) {
    if (problem.code === "factor-setup-needed") return;
  }
  localStorage.removeItem(JOINING);
  await keepLanguage();
}

/** Finish a joining that has waited for the required second factor. */
export async function resumeJoining() {
  if (localStorage.getItem(JOINING) === user().id) await finishJoining();
}
