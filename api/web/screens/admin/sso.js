// The single sign-on admin screen: identity providers, users awaiting approval, and the accounts that may still log in
// with a password.

import { load, ValidationError } from "../../lib/components.js";
import { mayLeave, stillWanted } from "../../lib/dialog.js";
import { choice, choiceOf, controlRow, el, fill, noteLine, optionsByName } from "../../lib/dom.js";
import { merged, readFresh, rebased } from "../../lib/edits.js";
import {
  check,
  confirmForm,
  exactInput,
  field,
  fieldset,
  folded,
  form,
  settings,
  t,
} from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { numberInput, parseNumber } from "../../lib/number_input.js";
import { api } from "../../lib/requests.js";
import { hash } from "../../lib/route.js";
import { nearMoment } from "../../lib/time.js";
import { button, toast } from "../../lib/ui.js";
import { adminList, frame, readGroups, section } from "./common.js";
import { FIRST_LOG_INS } from "./facts.js";
import { beginTest, testResult } from "./sso_test.js";

const PATH = "/api/v1/admin/sso";
const CLAIMS = ["login_claim", "mail_claim", "verified_claim", "groups_claim"];
const ADDRESSES = {
  redirect_uri: "Redirect URI",
  backchannel_logout_uri: "Back-channel logout URI",
  frontchannel_logout_uri: "Front-channel logout URI",
}; // The labels are not translated, to match the providers' own terms.
// Matches a placeholder that is left in a preset's issuer URL.
const PLACEHOLDER = /\/(TENANT-ID|ORG|HOST|REALM|SLUG)\b/;
const NEW = {
  scopes: ["openid", "profile", "email"],
  login_claim: "preferred_username",
  mail_claim: "email",
  groups_claim: "groups",
  verified_claim: "",
  trusted_domains: [],
  groups: {},
  session_hours: 24,
};

const words = (text) => text.split(/[\s,]+/).filter(Boolean);
const input = (name, value, more = {}) => exactInput(name, { value, required: false, ...more });

/** Build the provider preset dropdown. Choosing a preset fills in the other fields of the form. */
function presetField(presets) {
  const hint = el("small", { "aria-live": "polite" });
  const select = choice([["", t("sso.preset.other")], ...optionsByName(presets)], "");
  let before = { id: "", name: "", issuer: "" };
  select.addEventListener("change", () => {
    const preset = presets.find(({ id }) => id === select.value) ?? { ...NEW, id: "", name: "", issuer: "" };
    const named = (name) => /** @type {HTMLInputElement} */ (select.form?.elements.namedItem(name));
    for (const name of CLAIMS) named(name).value = preset[name];
    named("scopes").value = preset.scopes.join(" ");
    // Do not overwrite an id, name or issuer that the administrator has typed.
    for (const name of ["id", "name", "issuer"]) {
      const each = named(name);
      if (!each.value || each.value === before[name]) each.value = preset[name];
    }
    before = preset;
    hint.textContent = preset.id && t(`sso.preset.${preset.id}`);
  });
  return el("label", { class: "field" }, el("span", { text: t("sso.preset") }), select, hint);
}

/** Resolve with the settings of the stored provider, with the edits that lead from `loaded` to `edited`. */
async function onStoredProvider(loaded, edited) {
  const stored = (await readFresh(PATH)).providers.find(({ id }) => id === loaded.id);
  if (!stored) throw new ValidationError(translate("problem.provider-not-found"));
  const bodyOf = (provider) => Object.fromEntries(Object.keys(edited).map((name) => [name, provider[name]]));
  return merged(bodyOf(loaded), edited, bodyOf(stored));
}

/** Open the dialog that adds or edits an identity provider, and resolve with the saved provider. */
async function edit(now, presets = []) {
  const groups = await stillWanted(readGroups());
  const mapped = groups.map(({ id }) => input(null, now.groups[id]));
  const line = (name, more = {}, hint = "") => field(t(`sso.${name}`), input(name, now[name], more), hint);
  const fixed = { required: true, readonly: Boolean(now.id) };
  return form({
    title: now.name ?? t("sso.add"),
    send: t("save"),
    content: [
      !now.id && presetField(presets),
      field(t("sso.name"), input("name", now.name, { required: true })),
      line("id", { ...fixed, pattern: "[a-z][a-z0-9_\\-]{0,31}", placeholder: "corp" }, t("sso.idHint")),
      line("issuer", { ...fixed, type: "url" }, !now.id && t("sso.issuerHint")),
      line("client_id", { required: true }),
      line("client_secret", {
        type: "password",
        autocomplete: "new-password",
        placeholder: now.secret === "set" ? "••••••••" : null,
      }),
      line(
        "trusted_domains",
        { value: now.trusted_domains.join(", "), placeholder: "example.org" },
        t("sso.trustedHint"),
      ),
      field(
        t("sso.first_login"),
        choiceOf(FIRST_LOG_INS, (each) => t(`sso.${each}`), now.first_login, { name: "first_login" }),
      ),
      line("required_group"),
      line("admin_group"),
      ...groups.map(({ name }, at) => field(t("sso.group", { name }), mapped[at])),
      folded(t("sso.advanced"), [
        line("scopes", { value: now.scopes.join(" ") }),
        ...CLAIMS.map((each) =>
          line(each, each === "verified_claim" ? { placeholder: "email_verified" } : { required: true }),
        ),
        field(
          t("sso.session_hours"),
          numberInput({ name: "session_hours", value: now.session_hours, min: 1, max: 720, required: true }),
        ),
      ]),
    ],
    work: async (shape) => {
      const { id, ...given } = Object.fromEntries(new FormData(shape));
      if (!now.id && PLACEHOLDER.test(String(given.issuer)))
        throw new ValidationError(t("sso.issuerUnfinished"));
      const body = {
        ...given,
        client_secret: given.client_secret || null,
        scopes: words(given.scopes),
        trusted_domains: words(given.trusted_domains),
        session_hours: parseNumber(String(given.session_hours)),
        groups: Object.fromEntries(
          groups.map((each, at) => [each.id, mapped[at].value]).filter(([, name]) => name),
        ),
      };
      const provider = now.id ? await onStoredProvider(now, body) : { ...body, is_new: true };
      return await api.put(`${PATH}/providers/${id}`, provider);
    },
  });
}

function providerCard(each, act, warning) {
  const remove = () =>
    confirmForm(
      each.name,
      t("sso.removeHint"),
      () => api.delete(`${PATH}/providers/${each.id}`),
      t("remove"),
    );
  return el(
    "section",
    { class: "card admin-form", data: { provider: each.id } },
    el("h2", { text: each.name }),
    each.secret === "lost" && el("p", { class: "bad", text: t("sso.lost") }),
    warning && el("p", { class: "bad", role: "alert", text: t("sso.unchecked") }),
    warning && el("p", { class: "admin-answer", text: warning }),
    noteLine(t("sso.addresses")),
    Object.entries(ADDRESSES).map(([name, label]) =>
      field(label, input(name, each[name], { readonly: true })),
    ),
    controlRow(
      button(t("sso.test"), async () => (await mayLeave()) && beginTest(each)),
      act(t("edit"), () => edit(each)),
      act(t("remove"), remove),
    ),
  );
}

/**
 * Build an applicant's row. One press approves an applicant into an unused imported account, if it is
 * preselected.
 */
function applicantRow(each, act) {
  const path = `${PATH}/applicants/${each.id}`;
  const unverified = each.unverified_addresses.map((address) => t("sso.unverified", { address }));
  const address = [each.address, ...unverified].filter(Boolean).join(", ") || t("sso.noAddress");
  const who = [address, each.provider, each.subject, nearMoment(each.created_at)].join(" · ");
  const { account } = each;
  const isImported = account?.status === "unused" && each.preselected === "link";
  const holder =
    account &&
    t(`sso.holder.${each.preselected === "link" && !isImported ? "proved" : account.status}`, {
      name: [account.display_name, account.login].filter(Boolean).join(", "),
    });
  const admit = (login, existing) => api.post(`${path}/approve`, { login, existing });
  const approve = () => {
    const logins = { link: account?.login ?? "", create: each.login };
    const login = input("login", logins[each.preselected] ?? "", { required: true });
    const option = (value) => {
      const checked = value === each.preselected;
      const radio = el("input", { type: "radio", name: "account", value, checked, required: true });
      radio.addEventListener("change", () => {
        login.value = logins[value];
      });
      return check(t(`sso.account.${value}`), radio);
    };
    return form({
      title: each.login,
      send: translate("desk.do.approve"),
      content: [
        el("p", { text: who }),
        holder && el("p", { text: holder }),
        fieldset(translate("account.title"), option("link"), option("create")),
        field(translate("app.login"), login),
      ],
      work: (shape) => admit(login.value, new FormData(shape).get("account") === "link"),
    });
  };
  return el(
    "li",
    { class: "admin-applicant" },
    el("b", { text: each.display_name || each.login }),
    el("span", { class: "note", text: who }),
    holder && el("span", { text: holder }),
    controlRow(
      isImported &&
        act(t("sso.approveAs", { login: account.login }), () => admit(account.login, true), "main"),
      act(isImported ? t("sso.otherAccount") : translate("desk.do.approve"), approve),
      act(translate("desk.do.decline"), () => api.delete(path), "quiet", { "data-writes": true }),
    ),
  );
}

function passwords(named, redraw) {
  const logins = input("logins", named.join(", "));
  return settings(field(t("sso.breakGlass"), logins, t("sso.breakGlassHint")), async () => {
    const edits = { logins: logins.value.match(/[^\s,](?:[^,]*[^\s,])?/g) ?? [] };
    const bodyOf = (record) => ({ logins: record.break_glass });
    await api.put(`${PATH}/break-glass`, await rebased(PATH, { break_glass: named }, bodyOf, edits));
    toast(t("saved"));
    await redraw();
  });
}

function show(container, { code = "" }) {
  if (code) history.replaceState(history.state, "", hash("admin/sso")); // Remove the single-use code from the URL.
  const result = code && testResult(code);
  const act = (text, work, kind = "quiet", attributes = {}) =>
    button(text, async () => (await mayLeave()) && work().then(draw), kind, attributes);
  const body = frame(
    container,
    "sso",
    act(t("sso.add"), async () => edit(NEW, (await api.get(PATH)).presets), "main", {
      "data-harmless": true,
    }),
  );
  const draw = (saved) =>
    load(body, async () => {
      const { providers, applicants, break_glass: named } = await api.get(PATH);
      fill(
        body,
        result,
        applicants.length > 0 &&
          section(t("sso.waiting"), "", adminList(applicants.map((each) => applicantRow(each, act)))),
        providers.map((each) => providerCard(each, act, saved?.id === each.id && saved.warning)),
        providers.length ? passwords(named, draw) : el("p", { text: t("sso.none") }),
      );
    });
  draw();
}

export default { path: "admin/sso", show };
