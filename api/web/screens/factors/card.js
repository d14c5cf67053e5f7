// The card for the user's second factors: the list, enrolment and recovery codes.

import { acts, item, itemList, loadingCard, riskyButton, rowButton } from "../../lib/components.js";
import { confirmDialog, dialog, whenClosed } from "../../lib/dialog.js";
import { byId, clear, el, find, quietLine } from "../../lib/dom.js";
import { saveFile } from "../../lib/download.js";
import { field, form, textInput } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { dayName } from "../../lib/time.js";
import { button, toast } from "../../lib/ui.js";
import { passwordField } from "../account/password.js";
import { lastUsed } from "../account/tokens.js";
import { qrCode } from "../door/parts.js";
import { resumeJoining } from "../join/finish.js";
import { createPasskey, worksHere } from "./passkeys.js";
import { codeInput } from "./prove.js";

const ME = "/api/v1/me";

/** Build the second factors card, which loads its content asynchronously. `onAdded` is called after a factor is enrolled. */
export const factorsCard = (onAdded) => loadingCard("factors", (reload) => content(reload, onAdded));

async function content(reload, onAdded) {
  const changing = (work) => async () => {
    if (!(await work())) return;
    await reload();
    find(document, ".factors .stack > .acts button")?.focus();
  };
  const own = await api.get(`${ME}/factors`);
  const [host, enrolled] = [own.passkey_host, own.items.length > 0];
  return [
    own.required && !enrolled && el("p", { role: "status", text: translate("factors.required") }),
    own.items.some((each) => each.needs_review) &&
      el("p", { class: "warn", role: "status", text: translate("factors.review") }),
    enrolled && itemList(own.items.map((each) => row(each, changing))),
    enrolled && el("p", { text: translate("factors.left", { left: own.recovery_codes_left }) }),
    acts(
      worksHere(host) &&
        button(
          translate("factors.addPasskey"),
          changing(() => enrol("passkey", own, onAdded)),
        ),
      button(
        translate("factors.addApp"),
        changing(() => enrol("totp", own, onAdded)),
      ),
      enrolled && button(translate("factors.renew"), changing(renewCodes)),
    ),
    !worksHere(host) && quietLine(translate(host ? "factors.elsewhere" : "problem.no-passkeys", { host })),
  ];
}

function row(factor, changing) {
  const { name, kind } = factor;
  const path = `${ME}/factors/${factor.id}`;
  const facts = [
    translate(kind === "totp" ? "factors.app" : "factors.passkey"),
    translate("factors.addedOn", { when: dayName(factor.created_at) }),
    lastUsed(factor),
  ];
  return item(
    {},
    name,
    [],
    facts.join(" · "),
    acts(
      factor.needs_review &&
        rowButton(
          translate("factors.keep"),
          name,
          changing(() => api.post(`${path}/keep`)),
        ),
      riskyButton(
        translate("admin.remove"),
        name,
        translate("factors.removeSure", { name }),
        changing(() => api.delete(path)),
      ),
    ),
  );
}

async function enrol(kind, own, onAdded) {
  clear(byId("toasts")); // Clear any "second factor required" error toast, which would otherwise stay on screen.
  const title = translate(kind === "totp" ? "factors.addApp" : "factors.addPasskey");
  const name = textInput("name", { required: true, maxlength: 100, autofocus: true });
  const password = passwordField("current-password");
  const add = ({ ticket }, proof) => api.post(`${ME}/factors`, { ticket, name: name.value, ...proof });
  const first = await form({
    title,
    send: translate("book.continue"),
    content: [
      field(translate("factors.name"), name),
      own.password_needed && field(translate("factors.password"), password.field),
      !own.items.length && quietLine(translate("factors.first")),
    ],
    work: async () => {
      const setup = await api.post(`${ME}/factor-setup`, { kind, password: password.value() });
      return setup.passkey ? add(setup, { passkey: await createPasskey(setup.passkey) }) : setup;
    },
  });
  const added = first?.qr ? await scan(title, first, add) : first;
  if (!added) return false;
  if (own.required && !own.items.length) resumeJoining();
  if (added.recovery_codes.length) await showCodes(added);
  toast(translate("factors.added"));
  onAdded();
  return true;
}

function scan(title, setup, add) {
  const code = codeInput({ inputmode: "numeric" });
  return form({
    title,
    send: translate("factors.confirm"),
    content: [
      el("p", { text: translate("factors.scan") }),
      el("a", { href: setup.qr.link }, qrCode({ ...setup.qr, link: translate("factors.open") })),
      el("p", { class: "factor-secret" }, el("code", { text: setup.secret.match(/.{4}/g).join(" ") })),
      field(translate("factors.appCode"), code),
    ],
    work: () => add(setup, { code: code.value }),
  });
}

async function renewCodes() {
  return (
    (await confirmDialog(translate("factors.renewSure"))) &&
    showCodes(await api.post(`${ME}/recovery-codes`, {}))
  );
}

function showCodes({ recovery_codes: codes }) {
  const save = () => {
    saveFile(`${codes.join("\n")}\n`, "text/plain", "deskraft-recovery-codes.txt");
    return false;
  };
  const box = dialog({
    title: translate("factors.codes"),
    sticky: true,
    content: el(
      "div",
      {},
      el("p", { text: translate("factors.codesHint") }),
      el(
        "ul",
        { class: "factor-secret" },
        codes.map((text) => el("li", {}, el("code", { text }))),
      ),
    ),
    actions: [
      { text: translate("factors.download"), act: save },
      { text: translate("factors.saved"), kind: "main" },
    ],
  });
  return whenClosed(box);
}
