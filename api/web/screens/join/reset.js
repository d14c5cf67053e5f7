// The password reset screen: request a reset link by email, then set a new password through that link.

import { authOptions } from "../../lib/accounts.js";
import { card, loadInto } from "../../lib/components.js";
import { el, fill, quietLine, stack } from "../../lib/dom.js";
import { MAX_ADDRESS } from "../../lib/facts.js";
import { exactInput, field } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { go } from "../../lib/route.js";
import { needLogIn, user } from "../../lib/session.js";
import { problemText, toast } from "../../lib/ui.js";
import { formCard, newPasswordField } from "../account/password.js";
import { codeCard } from "./code.js";

const PATH = "/api/v1/auth/reset";

function resetRequestCard() {
  const login = exactInput("username", { maxlength: MAX_ADDRESS, autocomplete: "username" });
  const made = formCard(
    "reset",
    translate("app.forgot"),
    [quietLine(translate("reset.askHint")), field(translate("app.loginOrEmail"), login)],
    translate("join.send"),
    async () => {
      await api.post(PATH, { login: login.value }, { signed: false });
      fill(made, el("p", { role: "status", text: translate("reset.asked") }));
    },
  );
  return made;
}

/**
 * Build the forms that request a reset email and take its code, or an explanation if there is no such email.
 */
async function offerLink(refusedCode = "") {
  const options = await authOptions();
  const instead = options.passwords ? "reset.noMail" : "reset.noPasswords";
  return options.password_by_mail
    ? [resetRequestCard(), codeCard("reset", "code", refusedCode)]
    : card("reset", translate("app.forgot"), el("p", { text: translate(instead) }));
}

/** Build the notice about a refused link or code, and the ways to correct it or get another. */
const offerAnother = async (problem, code) =>
  stack(el("p", { class: "bad", role: "alert", text: problemText(problem) }), await offerLink(code));

/** Build the form for the new password, unless the link is known to be dead. */
async function openLink(code, body) {
  const problem = await api.post(`${PATH}/check`, { code }, { signed: false }).catch((error) => error);
  return problem.code === "reset-ended" ? offerAnother(problem, code) : chooseCard(code, body);
}

function chooseCard(code, body) {
  const password = newPasswordField();
  return formCard(
    "reset",
    translate("account.newPassword"),
    [quietLine(translate("reset.ends")), password.node],
    translate("account.change"),
    async () => {
      try {
        await api.post(`${PATH}/confirm`, { code, new_password: password.value() }, { signed: false });
      } catch (problem) {
        if (problem.code !== "reset-ended") throw problem;
        fill(body, await offerAnother(problem, code));
        return;
      }
      go("book");
      if (user()) toast(translate("reset.done"));
      else needLogIn({ logIn: translate("reset.done") }).catch(() => {});
    },
  );
}

export default {
  path: "reset",
  title: "account.newPassword",
  needs: "nobody",
  hidden: true,
  show(container, { code = "" }) {
    const body = el("div", { class: "panels" });
    container.append(el("h1", { text: translate("account.newPassword") }), body);
    loadInto(body, () => (code ? openLink(code, body) : offerLink()));
  },
};
