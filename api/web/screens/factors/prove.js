// Showing a factor: the second step of a log-in, a log-in by a passkey alone, and the step-up.

import { apiRequest, factors } from "../../lib/api.js";
import { labelled } from "../../lib/components.js";
import { dialog } from "../../lib/dialog.js";
import { byId, clear, el } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { go } from "../../lib/route.js";
import { BROWSER, Dismissed, signIn } from "../../lib/session.js";
import { busy, problemText } from "../../lib/ui.js";
import { getPasskey, worksHere } from "./passkeys.js";

const AUTH = "/api/v1/auth";

/** @type {Promise<boolean> | null} */
let steppingUp = null;

export const codeInput = (more = {}) =>
  el("input", {
    name: "code",
    required: true,
    maxlength: 64,
    autocomplete: "one-time-code",
    autocapitalize: "none",
    spellcheck: "false",
    ...more,
  });

/** A dialog that stays until `send` has taken a code or a passkey. Resolves with false when it is closed before. */
async function prove(hint, readOptions, send) {
  const { totp, passkey } = await readOptions();
  const usable = passkey && worksHere(passkey.rpId);
  clear(byId("toasts")); // they would move into the dialog
  const code = codeInput();
  const notice = el("p", { class: "problem", role: "alert" });
  const submit = el("button", {
    type: "submit",
    class: usable ? "" : "main",
    text: translate("factors.confirm"),
  });
  const attempt = (button, proof) =>
    busy(button, async () => {
      notice.textContent = "";
      try {
        await send(await proof());
        box.close("done");
      } catch (problem) {
        notice.textContent =
          problem.code === "too-many-attempts" ? translate("factors.wait") : problemText(problem);
        code.select();
      }
    });
  const byPasskey = el("button", { type: "button", class: "main", text: translate("app.passkey") });
  // A new challenge each time: the dialog may have been open for long.
  byPasskey.addEventListener("click", () =>
    attempt(byPasskey, async () => ({ passkey: await getPasskey((await readOptions()).passkey) })),
  );
  const form = el(
    "form",
    { class: "stack" },
    el("p", { text: hint }),
    usable ? byPasskey : passkey && el("p", { text: translate("factors.elsewhere", { host: passkey.rpId }) }),
    labelled(translate(totp ? "factors.anyCode" : "factors.recoveryCode"), code),
    notice,
    submit,
    el("p", { class: "quiet", text: translate("factors.lost") }),
  );
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    attempt(submit, () => ({ code: code.value }));
  });
  const box = dialog({ title: translate("factors.prove"), content: form });
  (usable ? byPasskey : code).focus();
  await new Promise((done) => {
    box.addEventListener("close", done);
  });
  return box.returnValue === "done";
}

/** Finish the log-in of a ticket; without one, log in by a passkey. Throws Problem or Dismissed. */
export async function logInByFactor(ticket) {
  const options = async () =>
    (await apiRequest("POST", `${AUTH}/factor/options`, { body: { ticket }, signed: false })).body;
  const send = (proof) => signIn(`${BROWSER}/factor`, { ticket, ...proof });
  if (!ticket) await send({ passkey: await getPasskey((await options()).passkey) });
  else if (!(await prove(translate("factors.logInHint"), options, send))) throw new Dismissed();
  offerReview().catch(() => {}); // Account shows the same list
}

/** After a password reset, lead to the factors that somebody else may have added. */
async function offerReview() {
  const { items } = (await apiRequest("GET", "/api/v1/me/factors")).body;
  if (items.some((each) => each.needs_review)) go("factor");
}

/** One dialog for all requests that wait. */
function stepUp() {
  steppingUp ??= prove(
    translate("factors.stepUpHint"),
    async () => (await apiRequest("POST", `${AUTH}/step-up/options`)).body,
    (body) => apiRequest("POST", `${AUTH}/step-up`, { body }),
  ).finally(() => {
    steppingUp = null;
  });
  return steppingUp;
}

Object.assign(factors, { logIn: logInByFactor, stepUp });
