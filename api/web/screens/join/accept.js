// Accepting a personal invitation: the owner of an imported account sets its password, is logged in and lands on the
// booking screen.

import { keepLanguage } from "../../lib/account_locale.js";
import { logIn } from "../../lib/accounts.js";
import { el, quietLine } from "../../lib/dom.js";
import { field } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { go } from "../../lib/route.js";
import { nameOf } from "../../lib/session.js";
import { formCard, newPasswordField } from "../account/password.js";

export function acceptCard(code, account) {
  const { login, email } = account;
  const password = newPasswordField();
  let isAccepted = false; // If the login fails, a retry must not accept the invitation again.
  return formCard(
    "join",
    translate("join.welcome", { name: nameOf(account) }),
    [
      quietLine(translate(email ? "join.chooseWithEmail" : "join.choose", { email })),
      field(
        translate("app.login"),
        el("input", { name: "username", value: login, readonly: true, autocomplete: "username" }),
      ),
      password.node,
    ],
    translate("join.start"),
    async () => {
      const body = { code, password: password.value() };
      if (!isAccepted) await api.post("/api/v1/auth/invitation/accept", body, { signed: false });
      isAccepted = true;
      await logIn(login, body.password);
      go("book");
      await keepLanguage();
    },
  );
}
