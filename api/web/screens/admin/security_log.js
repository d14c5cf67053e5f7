// The admin view of all users' security log records, with filters and downloads of the log and its receipt.

import { submitting } from "../../lib/dialog.js";
import { choice, el } from "../../lib/dom.js";
import { saveFile } from "../../lib/download.js";
import { field, t } from "../../lib/forms.js";
import { knows, translate } from "../../lib/i18n.js";
import { allPages } from "../../lib/pages.js";
import { api } from "../../lib/requests.js";
import { go } from "../../lib/route.js";
import { button } from "../../lib/ui.js";
import { isGeneratedId, recordList } from "../account/security_log.js";
import { frame, href } from "./common.js";

const PATH = "/api/v1/admin/security-log";
const KINDS = ["not-me", "log-in-failed", "logged-in", "registered", "password-recovered", "token-made"];

async function saveAll() {
  const lines = (await allPages(PATH)).items.map((each) => `${JSON.stringify(each)}\n`);
  saveFile(lines.reverse().join(""), "application/x-ndjson", "security-log.ndjson");
}

async function saveReceipt() {
  saveFile(JSON.stringify(await api.get(`${PATH}/receipt`)), "application/json", "receipt.json");
}

function person({ what, subject, subject_login, subject_display_name: name }) {
  // The other records name their subject in their sentence.
  const isDeleted = isGeneratedId(subject) && knows(`security.what.${what}`);
  const text = name || subject_login || (isDeleted && translate("security.deleted"));
  return text ? el("a", { href: href("security", { user_id: subject }), text }) : null;
}

function show(container, { user_id = "", what = "", address = "" }) {
  const body = frame(container, "security", [
    button(translate("security.export"), saveAll, "quiet"),
    button(translate("security.receipt"), saveReceipt, "quiet"),
  ]);
  const kind = choice(
    [["", t("all")], ...KINDS.map((each) => [each, translate(`security.what.${each}`)])],
    what,
  );
  const from = el("input", { type: "search", value: address, maxlength: 64 });
  const submit = submitting(() =>
    go("admin/security", { user_id, what: kind.value, address: from.value.trim() }),
  );
  body.append(
    el(
      "form",
      { class: "row filters", on: { submit } },
      field(t("kind"), kind),
      field(translate("security.address"), from),
      el("button", { text: t("show") }),
    ),
    recordList(PATH, { user_id, what, address }, person),
  );
}

export default { path: "admin/security", show };
