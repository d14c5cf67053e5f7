// The admin screen for API clients: service accounts with their tokens, and the keys that sign access tokens.

import { card, linkButton, loadInto } from "../../lib/components.js";
import { choiceOf, controlRow, el, noteLine } from "../../lib/dom.js";
import { check, confirmForm, exactInput, field, form, t } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { numberInput, parseNumber } from "../../lib/number_input.js";
import { api } from "../../lib/requests.js";
import { nearMoment } from "../../lib/time.js";
import { button, openButton } from "../../lib/ui.js";
import { createToken, tokenList } from "../account/tokens.js";
import { NewUsername } from "../login/username.js";
import { adminList, adminRow, frame, href } from "./common.js";

const SERVICES = "/api/v1/admin/service-accounts";
const KEYS = "/api/v1/admin/keys";

function add() {
  const login = exactInput("login");
  const username = new NewUsername(login);
  const description = el("input", { name: "description", maxlength: 200 });
  const admin = el("input", { type: "checkbox" });
  const deputy = el("input", { type: "checkbox" });
  // An account is either an administrator or a deputy.
  admin.addEventListener("change", () => (deputy.checked = false));
  deputy.addEventListener("change", () => (admin.checked = false));
  return form({
    title: t("programs.add"),
    send: t("save"),
    content: [
      field(translate("app.login"), login),
      username.rule,
      field(t("description"), description),
      check(translate("account.admin"), admin),
      check(t("programs.asDeputy"), deputy),
    ],
    work: () => {
      const role = admin.checked ? "admin" : "user";
      const account = { login: login.value.trim(), description: description.value, role };
      if (deputy.checked) account.as_deputy = true;
      return api.post(SERVICES, account).catch(username.explain);
    },
  });
}

function serviceCard(each, draw) {
  const owner = { path: `${SERVICES}/${each.id}/tokens`, role: each.role, changed: draw };
  const remove = () =>
    confirmForm(
      each.login,
      t("programs.removeHint"),
      () => api.delete(`${SERVICES}/${each.id}`),
      t("remove"),
    );
  const isIdleBot = each.as_deputy && each.staff_of?.length === 0;
  const notes = [
    each.description,
    each.role === "admin" && translate("account.admin"),
    each.as_deputy && t("programs.asDeputy"),
    each.blocked && t("blocked"),
  ];
  return card(
    `service-${each.id}`,
    each.login,
    noteLine(notes.filter(Boolean).join(" · ")),
    isIdleBot && el("p", { class: "warn", text: t("programs.noStaff") }),
    tokenList(each.tokens, owner),
    controlRow(
      isIdleBot && linkButton(t("makeStaff"), href("people", { id: each.id })),
      button(translate("tokens.new"), () => createToken(owner), "quiet"),
      button(t("remove"), () => remove().then(draw), "quiet"),
    ),
  );
}

function rotate(newest = { algorithm: "EdDSA", max_age_days: 90 }) {
  const algorithm = choiceOf(["EdDSA", "HS256"], (each) => each, newest.algorithm);
  const days = numberInput({
    min: 0,
    max: 366,
    value: String(newest.max_age_days),
    required: true,
  });
  const revoke = el("input", { type: "checkbox" });
  return form({
    title: t("keys.rotate"),
    content: [
      field(t("keys.algorithm"), algorithm),
      field(t("keys.days"), days),
      check(t("keys.revoke"), revoke),
    ],
    work: () =>
      api.post(`${KEYS}/rotate`, {
        algorithm: algorithm.value,
        max_age_days: parseNumber(days.value),
        revoke: revoke.checked,
      }),
  });
}

function keysCard(keys, draw) {
  const row = (each) =>
    adminRow(
      { status: each.status },
      `${each.algorithm} ${each.id.slice(0, 8)}`,
      `${t(`keys.${each.status}`)} · ${nearMoment(each.signs_from)}`,
    );
  return card(
    "signing-keys",
    t("keys"),
    noteLine(t("keys.hint")),
    keys.length ? adminList(keys.map(row)) : el("p", { text: t("keys.none") }),
    controlRow(button(t("keys.rotate"), () => rotate(keys.at(-1)).then(draw), "quiet")),
  );
}

function show(container) {
  const body = frame(
    container,
    "programs",
    openButton(t("programs.add"), () => add().then(draw)),
  );
  const draw = loadInto(body, async (redraw) => {
    const [services, keys] = await Promise.all([api.get(SERVICES), api.get(KEYS)]);
    const cards = services.items.map((each) => serviceCard(each, redraw));
    return [
      noteLine(t("programs.hint")),
      el("div", { class: "panels" }, cards, keysCard(keys.signing_keys, redraw)),
    ];
  });
}

export default { path: "admin/programs", show };
