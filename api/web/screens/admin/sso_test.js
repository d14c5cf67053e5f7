// The single sign-on test login: redirects to a provider, then shows the returned claims and the outcome that a real
// login would have.

import { BASE_PATH } from "../../lib/base_path.js";
import { load } from "../../lib/components.js";
import { controlRow, el, fill, noteLine } from "../../lib/dom.js";
import { folded, t } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { button } from "../../lib/ui.js";
import { readGroups, section } from "./common.js";

const PATH = "/api/v1/admin/sso";

export async function beginTest(provider) {
  location.assign(BASE_PATH + (await api.post(`${PATH}/providers/${provider.id}/test`, {})).path);
}

const facts = (rows) =>
  el(
    "dl",
    { class: "admin-facts" },
    rows.flatMap(([name, value]) => [el("dt", { text: name }), el("dd", { text: value })]),
  );

const claimList = (title, claims, open) =>
  Object.keys(claims).length > 0 &&
  folded(
    title,
    facts(
      Object.entries(claims).map(([name, value]) => [
        name,
        typeof value === "string" ? value : JSON.stringify(value),
      ]),
    ),
    open,
  );

const accountFacts = (account, groups) =>
  facts([
    [translate("app.login"), account.login],
    [t("sso.test.name"), account.display_name || "—"],
    [t("sso.test.address"), account.address ?? "—"],
    [t("role"), t(account.role === "admin" ? "invite.as.admin" : "invite.as.member")],
    [
      t("groups"),
      account.groups.map((id) => groups.find((each) => each.id === id)?.name ?? id).join(", ") || "—",
    ],
  ]);

/** Build the card that shows the test login's result. `code` comes from the URL of the redirect back to the page. */
export function testResult(code) {
  const body = el("div", { "aria-live": "polite" }, el("p", { text: t("sso.test.asking") }));
  load(body, async () => {
    const groups = await readGroups();
    const report = await api.post(`${PATH}/test-result`, { code }, { slow: true });
    const isGood = ["logs-in", "gets-account"].includes(report.outcome);
    fill(
      body,
      el(
        "p",
        { class: isGood ? null : "bad", data: { outcome: report.outcome } },
        el("b", { text: t(`sso.test.${report.outcome}`) }),
      ),
      report.error && el("p", { class: "admin-answer", text: report.error }),
      report.account && accountFacts(report.account, groups),
      report.notes.map((each) => noteLine(t(`sso.test.${each}`))),
      claimList(t("sso.test.idToken"), report.id_token, true),
      claimList(t("sso.test.userinfo"), report.userinfo, false),
      controlRow(button(t("sso.test.again"), () => beginTest({ id: report.provider }))),
    );
  });
  return section(t("sso.test.title"), "admin-form admin-report", noteLine(t("sso.test.hint")), body);
}
