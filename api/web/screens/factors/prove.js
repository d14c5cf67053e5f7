// Second factor verification: the second step of a login, passkey-only login, and step-up authentication.

import { factors } from "../../lib/api.js";
import { errorLine, reportIn } from "../../lib/components.js";
import { dialog, submitting, whenClosed } from "../../lib/dialog.js";
import { byId, clear, el, quietLine } from "../../lib/dom.js";
import { exactInput, field } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { go } from "../../lib/route.js";
import { BROWSER, Dismissed, signIn } from "../../lib/session.js";
import { button, problemText } from "../../lib/ui.js";
import { getPasskey, worksHere } from "./passkeys.js";

const AUTH = "/api/v1/auth";

/** @type {Promise<boolean> | null} */
let steppingUp = null;

export const codeInput = (more = {}) =>
  exactInput("code", { maxlength: 64, autocomplete: "one-time-code", ...more });

/**
 * Prompt for a code or a passkey until `send` succeeds, then resolve with true. Resolve with false if the user closes
 * the dialog first.
 */
async function prove(hint, readOptions, send) {
  const { totp, passkey } = await readOptions();
  const usable = passkey && worksHere(passkey.rpId);
  clear(byId("toasts")); // Clear existing toasts, which would otherwise be moved into the dialog.
  const code = codeInput();
  const notice = errorLine();
  const submit = el("button", {
    type: "submit",
    class: usable ? "" : "main",
    text: translate("factors.confirm"),
  });
  const explain = (problem) => {
    code.select();
    return problem.code === "too-many-attempts" ? translate("factors.wait") : problemText(problem);
  };
  const attempt = (proof) => () =>
    reportIn(
      notice,
      async () => {
        await send(await proof());
        box.close("done");
      },
      explain,
    );
  // Fetch a new challenge on each click, because the previous one may have expired while the dialog was open.
  const byPasskey = button(
    translate("app.passkey"),
    attempt(async () => ({ passkey: await getPasskey((await readOptions()).passkey) })),
    "main",
  );
  const form = el(
    "form",
    { class: "stack", on: { submit: submitting(attempt(() => ({ code: code.value }))) } },
    el("p", { text: hint }),
    usable ? byPasskey : passkey && el("p", { text: translate("factors.elsewhere", { host: passkey.rpId }) }),
    field(translate(totp ? "factors.anyCode" : "factors.recoveryCode"), code),
    notice,
    submit,
    quietLine(translate("factors.lost")),
  );
  const box = dialog({ title: translate("factors.prove"), content: form, over: true });
  (usable ? byPasskey : code).focus();
  await whenClosed(box);
  return box.returnValue === "done";
}

/**
 * Complete a login with a second factor or, if there is no `ticket`, log in with a passkey alone. Throws Problem or
 * Dismissed.
 */
export async function logInByFactor(ticket) {
  const options = () => api.post(`${AUTH}/factor/options`, { ticket }, { signed: false });
  const send = (proof) => signIn(`${BROWSER}/factor`, { ticket, ...proof });
  if (!ticket) await send({ passkey: await getPasskey((await options()).passkey) });
  else if (!(await prove(translate("factors.logInHint"), options, send))) throw new Dismissed();
  offerReview().catch(() => {}); // Errors can be ignored, because the Account screen shows the same list.
}

/** Redirect to the factors screen if any factor needs review after a password reset, since an attacker may have added it. */
async function offerReview() {
  const { items } = await api.get("/api/v1/me/factors");
  if (items.some((each) => each.needs_review)) go("factor");
}

/** Prompt for step-up authentication. Concurrent requests share one dialog. */
function stepUp() {
  steppingUp ??= prove(
    translate("factors.stepUpHint"),
    () => api.post(`${AUTH}/step-up/options`),
    (body) => api.post(`${AUTH}/step-up`, body),
  ).finally(() => {
    steppingUp = null;
  });
  return steppingUp;
}

Object.assign(factors, { logIn: logInByFactor, stepUp });
