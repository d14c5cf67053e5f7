// The table import form. A file is validated and previewed first, then imported entirely or not at all.
// The administrator can let the doubtful rows of a staff list wait instead.

import { load } from "../../lib/components.js";
import { submitting } from "../../lib/dialog.js";
import { choice, choiceOf, controlRow, el, fill, noteLine } from "../../lib/dom.js";
import { fileDrop } from "../../lib/file_drop.js";
import { check, field, t, whenChanged } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { button, toast } from "../../lib/ui.js";
import { ImportJob, isLarge, needsJob } from "./import_job.js";
import { newcomersCard } from "./personal_invitations.js";
import { TableFile } from "./table_file.js";

const TABLES = ["people", "seats", "bookings", "assignments", "passes"];

/**
 * Build the import form. `spaces` is [[id, name]]. With `isFixed`, the table type `kind` cannot be changed and a file
 * is validated as soon as it is chosen.
 */
export function importForm({ spaces = [], kind = "people", spaceId = "", isFixed = false }) {
  return new ImportForm(new ImportOptions(spaces, kind, spaceId), isFixed).node;
}

const optionBox = (name) => el("input", { type: "checkbox", name });
const hintedOption = (key, input) => el("div", {}, check(t(key), input), noteLine(t(`${key}.hint`)));

/** The controls that say what a file holds and how to import it. */
class ImportOptions {
  constructor(spaces, kind, spaceId) {
    this.what = choiceOf(TABLES, (table) => t(`table.${table}`), kind, { name: "what" });
    this.space = choice([["", t("asTableSays")], ...spaces], spaceId, { name: "space" });
    this.history = optionBox("history");
    this.sync = optionBox("sync");
    this.hold = optionBox("hold");
    this.createGroups = optionBox("create_groups");
    this.controls = [this.what, this.space, this.history, this.sync, this.hold, this.createGroups];

    this.hint = el("p", { class: "note" });
    this.spaceField = field(translate("book.space"), this.space);
    this.historyField = hintedOption("importHistory", this.history);
    this.syncField = hintedOption("importSync", this.sync);
    this.isSpaceFixed = Boolean(spaceId);
    this.groupNames = []; // the new groups of the last dry run that had "create groups" checked
  }

  get table() {
    return this.what.value;
  }

  get path() {
    return this.table === "passes" ? "/api/v1/admin/passes/import" : "/api/v1/admin/import";
  }

  get allowsJob() {
    return !["passes", "assignments"].includes(this.table);
  }

  /** Show the controls of the chosen table type, and undo the choices that were about the last file. */
  reset() {
    this.historyField.hidden = this.table !== "bookings";
    this.syncField.hidden = this.table !== "people";
    this.spaceField.hidden = this.isSpaceFixed || ["people", "passes"].includes(this.table);
    this.createGroups.checked = true;
    this.hold.checked = false;
    this.hint.textContent = t(`importHint.${this.table}`);
  }

  /** Return the chosen options as request fields. */
  terms() {
    /** @type {Record<string, string | boolean>} */
    const terms = {};
    if (this.table === "passes") return terms;
    terms.what = this.table;
    if (this.table === "people") {
      terms.create_groups = this.createGroups.checked;
      terms.sync = this.sync.checked;
      terms.adopt = this.sync.checked;
      if (this.hold.checked) terms.hold = true;
    } else if (this.space.value) {
      terms.space_id = this.space.value;
    }
    if (this.table === "bookings" && this.history.checked) terms.history = true;
    return terms;
  }

  /** Offer to hold rows if a staff list has errors or questions below its header. */
  holdOffer({ rows, lines, reading, warnings = [] }) {
    if (this.table !== "people") return null;
    const doubts = [...lines, ...warnings.filter(({ code }) => code === "ambiguous-match")];
    const hasDoubtfulRow = rows > 0 && doubts.some(({ line }) => line > reading.header_line);
    return (this.hold.checked || hasDoubtfulRow) && check(t("importHold"), this.hold);
  }

  /** Offer to create the missing groups that the file names. */
  groupsOffer(preview) {
    if (this.createGroups.checked) this.groupNames = preview.new_groups ?? [];
    if (this.groupNames.length === 0) return null;
    return check(t("createGroups", { names: this.groupNames.join(", ") }), this.createGroups);
  }
}

/** Return whether importing the previewed file would store anything. */
function isWorthImporting(preview, terms) {
  if (preview.lines.length > 0) return false;
  const hasChanges = preview.added + preview.changed + preview.left > 0;
  return hasChanges || preview.held?.length > 0 || Boolean(terms.sync || terms.hold);
}

/** Takes a file through its preview to its import. */
class ImportForm {
  /** @param {ImportOptions} options */
  constructor(options, isFixed) {
    this.options = options;
    this.file = new TableFile(() => this.preview());
    this.checkButton = el("button", { text: t("checkFile") });
    this.report = el("div", { class: "table-report single-column", tabindex: -1 });
    this.generation = 0; // responses for an earlier file or earlier options are discarded
    /** @type {ImportJob | null} */
    this.job = null;
    this.listen(isFixed);
    this.node = this.render(isFixed);
  }

  listen(isFixed) {
    const { options, file } = this;
    const previewChosenFile = () => file.input.files?.length && this.preview();
    options.what.addEventListener("change", () => file.reset());
    for (const control of [options.what, options.space, options.history, file.input])
      whenChanged([control], () => this.reset());
    for (const box of [options.createGroups, options.hold])
      box.addEventListener("change", () => this.preview().then(() => box.focus()));
    options.sync.addEventListener("change", previewChosenFile);
    if (isFixed) file.input.addEventListener("change", previewChosenFile);
  }

  render(isFixed) {
    const { what, spaceField, hint, historyField, syncField } = this.options;
    const hasFields = !isFixed || !spaceField.hidden;
    return el(
      "form",
      { class: "admin-form card table-import", on: { submit: submitting(() => this.preview()) } },
      !isFixed && [el("h2", { text: t("import") }), noteLine(t("importHint"))],
      hasFields && el("div", { class: "table-fields" }, !isFixed && field(t("table"), what), spaceField),
      hint,
      historyField,
      syncField,
      fileDrop(this.file.input, t("importFormats")),
      !isFixed && controlRow(this.checkButton),
      this.report,
    );
  }

  reset() {
    this.abandonPreview();
    this.options.reset();
    fill(this.report);
  }

  abandonPreview() {
    this.job?.stop();
    this.job = null;
    this.generation += 1;
  }

  /** Show a dry run of the file: by one request or, if the file is too large for that, by a job. */
  preview() {
    return load(this.report, async () => {
      this.abandonPreview();
      const { options, file, generation } = this;
      const isCurrent = () => generation === this.generation;
      const chosen = file.input.files?.[0];
      const terms = options.terms();
      const isForJob = options.allowsJob && isLarge(chosen, options.table);
      const body = isForJob ? null : { ...terms, ...(await file.body()) };
      let preview = body && (await api.post(`${options.path}?dry_run=true`, body, { slow: true }));
      if (isCurrent() && options.allowsJob && (isForJob || needsJob(preview))) {
        this.job = new ImportJob(chosen, { ...terms, ...file.given() }, () => this.showStopped());
        preview = await this.runJob(this.job, { dryRun: true });
      }
      if (isCurrent()) this.showPreview(preview, terms, body);
    });
  }

  importFile(body) {
    return load(this.report, async () => {
      try {
        if (this.job) this.showResult(await this.runJob(this.job, { dryRun: false }));
        else this.showResult(await api.post(this.options.path, body, { slow: true }));
      } catch (problem) {
        if (problem.code !== "import-refused") throw problem;
        this.showResult(problem.body); // a concurrent change made the file invalid after the preview
      }
    });
  }

  /** Run the job and show its progress. Except in a dry run, the form is disabled meanwhile, apart from Stop. */
  async runJob(job, { dryRun }) {
    fill(this.report, job.node);
    this.report.removeAttribute("aria-busy"); // let screen readers announce the progress
    this.setDisabled(!dryRun);
    try {
      return await job.run(dryRun);
    } finally {
      if (!dryRun) this.setDisabled(false);
    }
  }

  setDisabled(isDisabled) {
    for (const control of [...this.options.controls, this.file.input, this.checkButton])
      control.disabled = isDisabled;
  }

  showPreview(preview, terms, body) {
    const importButton = button(t("importNow"), () => this.importFile(body), "main", {
      data: { act: "import" },
    });
    fill(
      this.report,
      this.file.report(preview, this.options.holdOffer(preview)),
      this.options.groupsOffer(preview),
      isWorthImporting(preview, terms) && controlRow(importButton),
    );
  }

  showResult(result) {
    const isImported = !result.lines?.length;
    fill(
      this.report,
      isImported && el("p", { class: "good", text: t("imported") }),
      this.file.report(result),
      isImported && this.options.table === "people" && newcomersCard().node,
    );
    if (this.report.isConnected) return;
    toast(isImported ? t("imported") : t("linesWrong", { count: result.lines.length }));
  }

  showStopped() {
    fill(
      this.report,
      !this.job?.dryRun && el("p", { class: "warn", role: "status", text: t("job.stopped") }),
    );
  }
}
