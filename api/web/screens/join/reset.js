// The password reset screen: request a reset link by email, then set a new password through that link.

import { authOptions } from "../../lib/accounts.js";
import { card, loadInto } from "../../lib/components.js";
import { el, fill } from "../../lib/dom.js";
import { MAX_ADDRESS } from "../../lib/facts.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { go } from "../../lib/route.js";
import { needLogIn } from "../../lib/session.js";
import { toast } from "../../lib/ui.js";
import { formCard, newPasswordField } from "../account/password.js";
import { exactInput, field } from "../admin/forms.js";

const PATH = "/api/v1/auth/reset";

function resetRequestCard() {
  const login = exactInput("username", { maxlength: MAX_ADDRESS, autocomplete: "username" });
  const made = formCard(
    "reset",
    translate("app.forgot"),
    [
      el("p", { class: "quiet", text: translate("reset.askHint") }),
      field(translate("app.loginOrEmail"), login),
    ],
    translate("join.send"),
    async () => {
      await api.post(PATH, { login: login.value }, { signed: false });
      fill(made, el("p", { role: "status", text: translate("reset.asked") }));
    },
  );
  return made;
}

/** Build the form that requests a reset link, or an explanation if reset by email is unavailable. */
async function offerLink() {
  const options = await authOptions();
  const instead = options.passwords ? "reset.noMail" : "reset.noPasswords";
  return options.password_by_mail
    ? resetRequestCard()
    : card("reset", translate("app.forgot"), el("p", { text: translate(instead) }));
}

function chooseCard(code) {
  const password = newPasswordField();
  return formCard(
    "reset",
    translate("account.newPassword"),
    [el("p", { class: "quiet", text: translate("reset.ends") }), password.node],
    translate("account.change"),
    async () => {
      await api.post(`${PATH}/confirm`, { code, new_password: password.value() }, { signed: false });
      toast(translate("reset.done"));
      go("book");
      needLogIn().catch(() => {});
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
    if (code) body.append(chooseCard(code));
    else loadInto(body, offerLink);
  },
};
