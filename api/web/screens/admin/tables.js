// Import and export. A file is checked and previewed first, and then imported whole or not at all.

import { apiRequest } from "../../lib/api.js";
import { delimiter } from "../../lib/csv.js";
import { el } from "../../lib/dom.js";
import { saveFile } from "../../lib/download.js";
import { translate } from "../../lib/i18n.js";
import { busy, toast } from "../../lib/ui.js";
import { button, check, choice, field, fill, frame, load, spaceChoices, t } from "./common.js";
import { ImportJob, isLarge, needsJob } from "./import_job.js";
import { TableFile } from "./table_file.js";

const IMPORT = "/api/v1/admin/import";
const STATUSES = ["confirmed", "completed", "cancelled", "released", "requested", "declined"];

function importing(spaces) {
  const what = choice(
    ["people", "seats", "bookings", "assignments", "passes"].map((each) => [each, t(`table.${each}`)]),
    "people",
    { name: "what" },
  );
  const space = choice([["", t("asTableSays")], ...spaces], "", { name: "space" });
  const spaceField = field(t("space"), space);
  const hint = el("p", { class: "note" });
  const shown = el("div", { class: "table-report", tabindex: -1 });
  let latest = 0; // an answer about an earlier choice is dropped
  /** @type {ImportJob | null} */
  let job = null;
  const history = el("input", { type: "checkbox", name: "history" });
  const historyField = el(
    "div",
    {},
    check(t("importHistory"), history),
    el("p", { class: "note", text: t("importHistory.hint") }),
  );
  const finish = (done) => {
    const good = !done.lines?.length;
    fill(shown, good && el("p", { class: "good", text: t("imported") }), file.report(done));
    if (!shown.isConnected) toast(good ? t("imported") : t("linesWrong", { count: done.lines.length }));
  };
  const stopped = () =>
    fill(shown, !job?.dryRun && el("p", { class: "warn", role: "status", text: t("job.stopped") }));
  /** The form is locked while a job imports; "Stop" is outside the lock. */
  const runJob = async (running, dryRun) => {
    fill(shown, running.node);
    shown.removeAttribute("aria-busy"); // the progress is to be announced
    lock(!dryRun);
    try {
      return await running.run(dryRun);
    } finally {
      if (!dryRun) lock(false);
    }
  };
  const isPasses = () => what.value === "passes"; // they have a call of their own, and no jobs
  const path = () => (isPasses() ? "/api/v1/admin/passes/import" : IMPORT);
  const carryOut = (body) =>
    load(shown, async () => {
      try {
        finish(
          job ? await runJob(job, false) : (await apiRequest("POST", path(), { body, slow: true })).body,
        );
      } catch (problem) {
        if (problem.code !== "import-refused") throw problem;
        finish(problem.body); // somebody was quicker
      }
    });
  const look = () =>
    load(shown, async () => {
      const mine = clear();
      const chosen = file.input.files?.[0];
      const terms = {
        what: what.value,
        ...(space.value && what.value !== "people" ? { space_id: space.value } : {}),
        ...(history.checked && what.value === "bookings" ? { history: true } : {}),
      };
      const hasJobs = !isPasses() && what.value !== "assignments";
      const body = isPasses()
        ? await file.body()
        : hasJobs && isLarge(chosen)
          ? null
          : { ...terms, ...(await file.body()) };
      let found = body && (await apiRequest("POST", `${path()}?dry_run=true`, { body, slow: true })).body;
      if (mine === latest && hasJobs && (!found || needsJob(found))) {
        job = new ImportJob(chosen, { ...terms, ...file.given() }, stopped);
        found = await runJob(job, true);
      }
      if (mine !== latest) return;
      const work = !found.lines.length && found.added + found.changed > 0;
      const go = button(t("importNow"), () => carryOut(body), "main");
      fill(shown, file.report(found), work && el("div", { class: "row" }, go));
    });
  const clear = () => {
    job?.stop();
    job = null;
    latest += 1;
    return latest;
  };
  const lock = (locked) => {
    for (const each of [what, space, history, file.input, checkButton]) each.disabled = locked;
  };
  const file = new TableFile(look);
  const begin = () => {
    clear();
    historyField.hidden = what.value !== "bookings";
    spaceField.hidden = what.value === "people" || isPasses();
    hint.textContent = t(`importHint.${what.value}`);
    fill(shown);
  };
  what.addEventListener("change", () => file.reset());
  for (const each of [what, space, history, file.input]) each.addEventListener("change", begin);
  begin();
  const checkButton = el("button", { text: t("checkFile") });
  const submit = (event) => {
    event.preventDefault();
    busy(checkButton, look);
  };
  return el(
    "form",
    { class: "admin-form card table-import", on: { submit } },
    el("h2", { text: t("import") }),
    el("p", { class: "note", text: t("importHint") }),
    el("div", { class: "table-fields" }, field(t("table"), what), spaceField),
    hint,
    historyField,
    field(t("file"), file.input),
    el("div", { class: "row" }, checkButton),
    shown,
  );
}

function exporting(spaces) {
  const what = choice(
    ["people", "seats", "bookings", "assignments", "closures"].map((each) => [each, t(`table.${each}`)]),
    "bookings",
  );
  const space = choice([["", t("all")], ...spaces], "");
  const status = choice(
    [["", t("all")], ...STATUSES.map((each) => [each, translate(`history.${each}`)])],
    "",
  );
  const [from, to] = [el("input", { type: "date" }), el("input", { type: "date" })];
  const ofBookings = [field(t("from"), from), field(t("to"), to), field(translate("history.status"), status)];
  const spaceField = field(t("space"), space);
  const show = () => {
    spaceField.hidden = what.value === "people";
    for (const each of ofBookings) each.hidden = what.value !== "bookings";
  };
  what.addEventListener("change", show);
  show();
  const save = async (format) => {
    const given = {
      what: what.value,
      format,
      delimiter: delimiter(),
      ...(what.value === "people" ? {} : { space_id: space.value }),
      ...(what.value === "bookings" ? { from: from.value, to: to.value, status: status.value } : {}),
    };
    const query = new URLSearchParams(Object.entries(given).filter(([, value]) => value));
    const { body } = await apiRequest("GET", `/api/v1/admin/export?${query}`, { slow: true });
    saveFile(body, format === "csv" ? "text/csv" : body.type, `${what.value}.${format}`);
  };
  return el(
    "section",
    { class: "card table-report" },
    el("h2", { text: t("export") }),
    el("div", { class: "row admin-filters" }, field(t("table"), what), spaceField, ...ofBookings),
    el(
      "div",
      { class: "row" },
      button(t("saveWorkbook"), () => save("xlsx"), "main"),
      button(t("saveFile"), () => save("csv"), ""),
    ),
  );
}

export default {
  path: "admin/tables",
  title: "admin.tables",
  needs: "admin",
  hidden: true,
  show(container) {
    const body = frame(container, "tables", t("tables"));
    load(body, async () => {
      const { items } = (await apiRequest("GET", "/api/v1/admin/spaces")).body;
      const spaces = items.map((each) => [each.space.id, each.space.name]); // retired ones still have a history
      fill(body, importing(spaceChoices(items)), exporting(spaces));
    });
  },
};
