// Password fields, the card with a form around them, and the change-password card. The fields allow pasting and are
// annotated for password managers. The server checks password strength, and the page shows a localized reason for a
// rejection.

import { acts, card, errorLine, reportIn, ValidationError } from "../../lib/components.js";
import { submitting } from "../../lib/dialog.js";
import { el } from "../../lib/dom.js";
import { MAX_PASSWORD, MIN_PASSWORD } from "../../lib/facts.js";
import { exactInput, field } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { user } from "../../lib/session.js";
import { button, problemText, toast } from "../../lib/ui.js";
import { guard } from "../../lib/unsaved.js";

const WEAK = {
  characters: "account.weakLength",
  bytes: "account.weakLength",
  login: "account.weakLogin",
  guess: "account.weakCommon",
  repeat: "account.weakRepeat",
}; // translation keys, by a keyword in the server's weak-password message

/** Build a password input with a button that shows or hides the password. */
export function passwordField(autocomplete, attributes = {}) {
  const input = exactInput(null, { type: "password", autocomplete, maxlength: 1024, ...attributes });
  const show = button(
    translate("admin.show"),
    () => {
      const shown = input.type === "text";
      input.type = shown ? "password" : "text";
      show.setAttribute("aria-pressed", String(!shown));
    },
    "quiet",
    { "aria-pressed": "false" },
  );
  return {
    input,
    field: el("span", { class: "with-button" }, input, show),
    value: () => input.value,
  };
}

/** Build the labelled field in which the user chooses a password. */
export function newPasswordField(label = translate("app.newPassword")) {
  const password = passwordField("new-password", {
    name: "new",
    minlength: MIN_PASSWORD,
    maxlength: MAX_PASSWORD,
  });
  return { ...password, node: field(label, password.field, translate("account.rule")) };
}

/**
 * Build a card with a form whose submit button is labelled `press`. Submitting calls `send()`, and any error is shown
 * below the fields.
 */
export function formCard(name, title, fields, press, send) {
  const notice = errorLine();
  const submit = submitting(() => reportIn(notice, send, reasonOf));
  return card(
    name,
    title,
    el(
      "form",
      { class: "stack", on: { submit } },
      fields,
      notice,
      acts(el("button", { type: "submit", class: "main", text: press })),
    ),
  );
}

/** Build the change-password card. `onChanged` is called after a change, which ends the user's other sessions. */
export function passwordCard(onChanged) {
  const old = passwordField("current-password", { name: "old" });
  const fresh = newPasswordField(translate("account.newPassword"));
  // The hidden username field is for password managers.
  const login = el("input", {
    type: "text",
    name: "username",
    autocomplete: "username",
    value: user().login,
    readonly: true,
    hidden: true,
  });
  const change = async () => {
    await api
      .post("/api/v1/me/password", { old_password: old.value(), new_password: fresh.value() })
      .catch((problem) => {
        (problem.code === "weak-password" ? fresh : old).input.focus();
        throw problem;
      });
    old.input.value = fresh.input.value = "";
    toast(translate("account.changed"), { isLasting: true });
    onChanged();
  };
  const made = formCard(
    "password",
    translate("app.password"),
    [login, field(translate("account.oldPassword"), old.field), fresh.node],
    translate("account.change"),
    change,
  );
  guard(made, () => fresh.value() !== ""); // check only the new password, as the current one may be autofilled
  return made;
}

/** Return the text of a form's error, with a localized reason if a password was rejected. */
function reasonOf(problem) {
  if (problem instanceof ValidationError) return problem.message;
  const detail = problem.body?.errors?.[0]?.detail || "";
  const word = Object.keys(WEAK).find((each) => detail.includes(each));
  return problem.code === "weak-password" && word ? translate(WEAK[word]) : problemText(problem);
}
