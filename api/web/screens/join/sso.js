// The screen that explains a failed single sign-on. Transient failures, such as a leader change, are retried
// automatically. The screen also asks for confirmation before a sign-on that another site initiated.

import { BASE_PATH } from "../../lib/base_path.js";
import { el } from "../../lib/dom.js";
import { knows, translate } from "../../lib/i18n.js";
import { user } from "../../lib/session.js";

const PASSING = ["provider-unavailable", "unavailable"];
const TRIES = "sso-tries"; // The sessionStorage key for the timestamps of this tab's automatic retries.
const MAX_TRIES = 3;
const WITHIN_MS = 300_000;
const PAUSE_MS = 3_000;

function show(container, { problem = "", provider = "", confirm = "", next = "" }) {
  const start = /^[\w-]+$/.test(provider) && !user() ? `${BASE_PATH}/api/v1/auth/oidc/${provider}/start` : "";
  const tries = JSON.parse(sessionStorage.getItem(TRIES) ?? "[]").filter((at) => Date.now() - at < WITHIN_MS);
  const again = start && PASSING.includes(problem) && tries.length < MAX_TRIES;
  const failure = knows(`problem.${problem}`) ? `problem.${problem}` : "problem.sso-failed";
  const action = confirm ? "app.logIn" : "parts.again";
  if (confirm && !start) location.replace(next.startsWith("#/") ? next : "#/book");
  container.append(
    el("h1", { text: translate("sso.title") }),
    el(
      "div",
      { class: "empty", role: "alert" },
      el("p", { text: translate(confirm ? "sso.confirm" : failure) }),
      again && el("p", { text: translate("sso.retrying") }),
      el("a", {
        class: "button main",
        href: start ? `${start}?next=${encodeURIComponent(next)}` : "#/account?part=security",
        referrerpolicy: "origin",
        text: translate(start ? action : "account.title"),
      }),
    ),
  );
  if (!again) return undefined;
  const timer = setTimeout(() => {
    if (document.querySelector("dialog[open]")) return; // An open dialog means that the user is logging in another way.
    sessionStorage.setItem(TRIES, JSON.stringify([...tries, Date.now()]));
    location.replace(`${start}?retry=1`);
  }, PAUSE_MS);
  return () => clearTimeout(timer);
}

export default { path: "sso", title: "sso.title", needs: "nobody", hidden: true, show };
