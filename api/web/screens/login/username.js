// What the forms that create an account do about its username: they state the rule, and ask about an email address.

import { dialog, whenClosed } from "../../lib/dialog.js";
import { el } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { holdControls } from "../../lib/press_guard.js";
import { Dismissed } from "../../lib/session.js";
import { button } from "../../lib/ui.js";

/** Ask whether to log in with an address. Resolve with false for a new account, and throw Dismissed without an answer. */
async function askAboutAddress(login) {
  let logsIn;
  const answer = (text, value) => {
    const choose = () => {
      logsIn = value;
      box.close();
    };
    return button(text, choose, "", { "data-writes": true });
  };
  // The text takes the focus and the buttons are held, so that a repeated Enter or tap does not answer.
  const content = el(
    "div",
    { class: "stack login-address" },
    el("p", { tabindex: -1, autofocus: true, text: translate("login.address.text", { login }) }),
    answer(translate("app.logIn"), true),
    answer(translate("login.address.create"), false),
  );
  const box = dialog({ title: translate("login.address.title"), content, over: true });
  holdControls(box);
  await whenClosed(box);
  if (logsIn === undefined) throw new Dismissed();
  return logsIn;
}

export class NewUsername {
  /** The line that states the rule after a refusal. It belongs directly below the field. */
  rule = el("p", { class: "bad", role: "alert", hidden: true });
  confirmedAddress = "";

  /** @param {HTMLInputElement} input */
  constructor(input) {
    this.input = input;
    input.addEventListener("input", () => this.showRule(false));
    input.addEventListener("invalid", () => this.showRule(input.validity.tooShort));
  }

  showRule(isShown) {
    this.rule.hidden = !isShown;
    this.rule.textContent = isShown ? translate("problem.invalid-login") : "";
    this.input.ariaInvalid = isShown ? "true" : null;
  }

  /** Rethrow the error of a registration. A refused username gets its rule instead, and the error becomes Dismissed. */
  explain = (problem) => {
    if (problem.code !== "invalid-login") throw problem;
    this.showRule(true);
    this.input.focus();
    throw new Dismissed();
  };

  /**
   * Resolve with whether the user means to log in, because a member's address as a username would start a second account.
   * The form must not find that out by trying a log-in: newcomers would use up the failed log-ins of a shared IP address.
   */
  async meansLogIn() {
    const login = this.input.value.normalize("NFKC").trim();
    if (!login.includes("@") || login === this.confirmedAddress) return false;
    const logsIn = await askAboutAddress(login);
    if (!logsIn) this.confirmedAddress = login;
    return logsIn;
  }
}
