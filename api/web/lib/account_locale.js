// Keeps the page's language and time format in step with the account, which the emails follow.

import { apiLanguage, KEPT, language, switchLanguage } from "./i18n.js";
import { api } from "./requests.js";
import { onUser, user } from "./session.js";
import { browserTimeFormat, useTimeFormat } from "./time.js";

const PATH = "/api/v1/me/locale";

export const saveLocale = (body) => api.patch(PATH, body, { isBackground: true });

/** Store the page's language in an account that has just joined. The account works even if this fails. */
export const keepLanguage = () => saveLocale({ language: apiLanguage() }).catch(() => {});

async function adopt() {
  if (!user()) return useTimeFormat("");
  const body = await api.get(PATH);
  useTimeFormat(body.time_format === "auto" ? "" : body.time_format);
  if (body.joining) await keepLanguage();
  // The language of joining applies in every browser in which the user has not chosen one.
  else if (body.language && body.language !== language() && !localStorage.getItem(KEPT))
    await switchLanguage(body.language);
  if (body.browser_time_format !== browserTimeFormat())
    await saveLocale({ browser_time_format: browserTimeFormat() });
}

export function followAccountLocale() {
  // Errors are ignored: the browser's own settings then apply, and the next visit tries again.
  const attempt = () => adopt().catch(() => {});
  onUser(attempt);
  attempt();
}
