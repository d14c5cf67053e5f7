// The file picker for imports, with a report of how the server parsed the file and controls to correct the parsing.

import { ValidationError } from "../../lib/components.js";
import { choice, el, optionsByName } from "../../lib/dom.js";
import { field, folded, t } from "../../lib/forms.js";
import { knows, translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { labelOf, spaceName, spaces } from "../../lib/spaces.js";
import { dataTable, tableRow } from "../../lib/table.js";
import { adminRow } from "./common.js";
import { DATE_FIELDS, DATE_ORDERS, ENCODINGS, MAX_FILE_BYTES, MAX_MAPPED_COLUMNS } from "./facts.js";

const ACCEPTED = ".csv,.tsv,.txt,.xls,.xlsx,text/csv";
const COUNTS = [
  "added",
  "changed",
  "left",
  "unchanged",
  "skipped",
  "as_guests",
  "guest",
  "system",
  "leaver",
  "held",
  "changed-since",
  "emails_paused",
];
const CHARGED = ["no-pass", "passes-charged"];
// The warnings of these questions are listed, so the question itself has only a label.
const LABELS = { "spent-passes": "file.spentPasses", "changed-since": "file.changedSince" };
const FLAGS = ["blocked", "retired"];

const fieldName = (name) => (knows(`admin.column.${name}`) ? t(`column.${name}`) : name);
const headingOf = ({ number, heading }) => heading || t("file.unnamed", { number });

function placeOf({ line, column, about }) {
  const place = column ? t("file.cell", { number: line, column }) : t("lineNumber", { number: line });
  return about ? `${place} (${about})` : place;
}

function lineText({ code, value, detail }) {
  if (code === "column-missing")
    return t("line.column-missing", { value: fieldName(value.replace(/_(id|at)$/, "")) });
  if (code === "unknown-space" && !value) return t("file.noSpace");
  if (code === "invalid-time" && !value) return t("line.missing-value");
  if (code === "unsupported-file" && value) return t("file.otherFormat", { value });
  if (["seat-taken", "seat-assigned"].includes(code) && value) return t("file.takenBy", { value });
  if (code === "too-many-rows")
    return t(`line.${code}`, { value: Number(value).toLocaleString(document.documentElement.lang) });
  return knows(`admin.line.${code}`) ? t(`line.${code}`, { value }) : detail;
}

function questionText(line) {
  if (line.question in LABELS) return t(LABELS[line.question]);
  if (["encoding", "plain-unit"].includes(line.question)) return lineText(line);
  return `${placeOf(line)}: ${lineText(line)}`;
}

export function base64Of(file) {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(String(reader.result).split(",")[1] ?? "");
    // Browsers refuse to read a file that has changed on disk since it was selected.
    reader.onerror = () => reject(new ValidationError(t("file.changed")));
    reader.readAsDataURL(file);
  });
}

export class TableFile {
  /** Create the file input. `recheck` is called whenever the user changes a parsing option. */
  constructor(recheck) {
    this.recheck = recheck;
    this.input = el("input", { type: "file", name: "file", accept: ACCEPTED, required: true });
    this.input.addEventListener("change", () => this.reset());
    /** @type {{columns?: Record<string, string>, date_order?: string, encoding?: string, sheet?: string, answers?: Record<string, string>, paid?: boolean}} */
    this.options = {};
    this.corrected = false;
    this.questions = new Map(); // Cached, because responses omit answered questions and the user may change an answer.
    this.groupNames = new Map();
    this.naming = Promise.resolve();
  }

  reset() {
    this.options = {};
    this.corrected = false;
    this.questions.clear();
    this.naming = this.readNames().catch(() => {}); // The preview can do with IDs.
  }

  /** Read the names of the groups and seats, which a preview gives by their IDs. */
  async readNames() {
    const [groups] = await Promise.all([api.get("/api/v1/admin/groups"), spaces()]);
    this.groupNames = new Map(optionsByName(groups.items));
  }

  /**
   * Return a row of the preview with names in place of IDs. A seat's ID stays if the file has it beside the
   * name.
   */
  withNames(row, reading) {
    if (row.action === "skipped") return row; // It has the file's own cells.
    const hasIds = ["seat", "label"].every((name) => reading?.columns.some(({ field }) => field === name));
    const groups = (ids) =>
      ids
        .split(", ")
        .map((id) => this.groupNames.get(id) ?? id)
        .join(", ");
    const { space, label } = row.values;
    const namers = { space: spaceName, seat: (id) => labelOf(space, id), group: groups, groups };
    const named = (values) =>
      Object.fromEntries(
        Object.entries(values)
          .filter(([name]) => name !== "seat" || !label || hasIds)
          .map(([name, text]) => [name, namers[name]?.(text) ?? text]),
      );
    return { ...row, values: named(row.values), before: named(row.before) };
  }

  /** Return the request fields with the base64-encoded file and the user's parsing options. */
  async body() {
    const file = this.input.files?.[0];
    if (!file) throw new ValidationError(t("file.changed"));
    if (file.size > MAX_FILE_BYTES)
      throw new ValidationError(t("line.file-too-large", { value: MAX_FILE_BYTES / 2 ** 20 }));
    await this.naming;
    return { file: await base64Of(file), ...this.given() };
  }

  /** Return the parsing options that the user has set, as request fields. */
  given() {
    return Object.fromEntries(Object.entries(this.options).filter(([, value]) => value));
  }

  /** Render the response to a dry run or an import, or the details of an `import-refused` error. `offer` follows the questions. */
  report({ lines = [], warnings = [], held = [], preview = [], reading = null, ...found }, offer) {
    const done = found.dry_run === false;
    const errors = lines.filter((line) => !line.question);
    const notes = warnings.filter((line) => done || !line.question || line.question in LABELS);
    const waiting = held.filter((line) => done || !line.question);
    for (const line of [...lines, ...held, ...warnings].reverse())
      if (line.question) this.questions.set(line.question, { ...line, blocks: !warnings.includes(line) });
    return el(
      "div",
      { class: "table-report single-column" },
      errors.length > 0 &&
        el("p", { class: "bad", role: "alert", text: t("linesWrong", { count: errors.length }) }),
      errors.length > 0 && lineList(errors, t("linesWrong", { count: errors.length })),
      errors.length < lines.length && el("p", { class: "warn", role: "alert", text: t("file.questions") }),
      lines.every((line) => line.code === "many-leavers") && counts({ ...found, ...found.skipped_by_reason }),
      found.ending_bookings + found.ending_fixed_desks > 0 &&
        el("p", {
          text: t("leaver.ending", { bookings: found.ending_bookings, desks: found.ending_fixed_desks }),
        }),
      !done && this.questionFields([...lines, ...held, ...warnings]),
      offer,
      waiting.length > 0 && el("p", { class: "warn", text: t("file.held") }),
      waiting.length > 0 && lineList(waiting, t("file.held")),
      reading && ignored(reading),
      notes.length > 0 && el("p", { class: "warn", text: t("file.warnings") }),
      notes.length > 0 && lineList(notes, t("file.warnings")),
      reading && !done && this.corrections(reading, lines),
      preview.length > 0 &&
        rows(
          preview.map((row) => this.withNames(row, reading)),
          done ? t(found.left ? "file.leftOrSkipped" : "file.skipped") : t("preview"),
        ),
    );
  }

  /** Build a dropdown that merges `change(value)` into the parsing options and then revalidates the file. */
  select(label, name, options, chosen, change) {
    const node = choice(options, chosen, { name });
    node.addEventListener("change", async () => {
      const around = node.form;
      Object.assign(this.options, change(node.value));
      this.corrected = true;
      await this.recheck();
      [...(around?.querySelectorAll("select") ?? [])].find((each) => each.name === name)?.focus();
    });
    return field(label, node);
  }

  questionFields(lines) {
    const answers = this.options.answers ?? {};
    const isOpen = (question) => question in answers || lines.some((line) => line.question === question);
    const choiceText = (question, name) => {
      if (name.startsWith("#")) return t("file.unnamed", { number: name.slice(1) });
      if (question.startsWith("returners-")) return t(`choice.returners.${name}`);
      return /^(column|address)-/.test(question) ? name : t(`choice.${name}`);
    };
    const fields = [...this.questions.values()]
      .filter((line) => isOpen(line.question))
      .sort((one, other) => one.line - other.line)
      .map((line) => {
        const { question, choices, samples, blocks } = line;
        const options = choices.map((name, at) => [
          name,
          samples ? `${samples[at]} (${name})` : choiceText(question, name),
        ]);
        const chosen = answers[question] ?? (blocks ? "" : choices[0]);
        return this.select(
          questionText(line),
          `answer-${question}`,
          chosen ? options : [["", t("choice.none")], ...options],
          chosen,
          (answer) => ({ answers: { ...answers, [question]: answer } }),
        );
      });
    if (this.options.paid || lines.some(({ code }) => CHARGED.includes(code))) {
      const options = [
        ["", t("choice.charge")],
        ["paid", t("choice.paid")],
      ];
      fields.push(
        this.select(t("file.paid"), "paid", options, this.options.paid ? "paid" : "", (paid) => ({
          paid: !!paid,
        })),
      );
    }
    return fields.length > 0 && el("div", { class: "table-questions" }, fields);
  }

  corrections(reading, lines) {
    const select = this.select.bind(this);
    const plain = (names) => [...new Set(names)].map((each) => [each, each]);
    const fields = [["", t("file.ignore")], ...reading.fields.map((each) => [each, fieldName(each)])];
    const columns = reading.columns.slice(0, MAX_MAPPED_COLUMNS);
    // Send the mapping of all columns, so that the server does not assign this column's previous field to another
    // column.
    const remapped = (column, name) => ({
      sheet: reading.sheet,
      columns: Object.fromEntries(
        columns.map((each) => [
          `#${each.number}`,
          each === column ? name : each.field === name ? "" : each.field,
        ]),
      ),
    });
    const orders = [["", t("file.asWritten")], ...DATE_ORDERS.map((each) => [each, t(`order.${each}`)])];
    const general = [
      reading.format === "xlsx"
        ? select(t("file.sheet"), "sheet", plain(reading.sheets), reading.sheet, (sheet) => ({
            sheet,
            columns: null,
            answers: null,
          }))
        : !this.questions.has("encoding") &&
          select(
            t("file.encoding"),
            "encoding",
            plain([reading.encoding, ...ENCODINGS]),
            reading.encoding,
            (encoding) => ({
              encoding,
            }),
          ),
      columns.some((each) => DATE_FIELDS.includes(each.field)) &&
        select(t("file.dateOrder"), "date_order", orders, reading.date_order, (order) => ({
          date_order: order,
        })),
    ];
    const mapping = columns.map((each) =>
      select(headingOf(each), `column-${each.number}`, fields, each.field, (name) => remapped(each, name)),
    );
    const open =
      this.corrected || lines.some((line) => !line.question) || columns.some((each) => !each.field);
    return [
      el("div", { class: "table-fields" }, general),
      folded(t("file.columns"), el("div", { class: "table-fields" }, mapping), open),
    ];
  }
}

function lineList(lines, label) {
  return el(
    "ul",
    { class: "admin-list table-lines", tabindex: 0, "aria-label": label },
    lines.map((each) =>
      adminRow({ code: each.code }, placeOf(each), "", el("span", { text: lineText(each) })),
    ),
  );
}

function counts(found) {
  const some = COUNTS.filter((each) => found[each]);
  return el(
    "div",
    { class: "table-counts", role: "status" },
    some.map((each) =>
      el("span", { class: "chip", data: { count: each }, text: t(`rows.${each}`, { count: found[each] }) }),
    ),
    !some.length && t("rows.none"),
  );
}

function ignored({ columns }) {
  const names = columns.filter((each) => !each.field).map(headingOf);
  return names.length > 0 && el("p", { class: "warn", text: t("file.ignored", { names: names.join(", ") }) });
}

function rows(preview, title) {
  const names = [...new Set(preview.flatMap((each) => Object.keys({ ...each.values, ...each.before })))];
  const word = (name, text = "") => {
    if (name === "attributes")
      return text.replace(/\w+/g, (each) =>
        knows(`book.has.${each}`) ? translate(`book.has.${each}`) : each,
      );
    if (name === "unit" && knows(`admin.choice.${text}`)) return t(`choice.${text}`);
    return FLAGS.includes(name) && text === "yes" ? t("yes") : text;
  };
  const cell = ({ values, before }, name) =>
    name in before
      ? el(
          "td",
          {},
          before[name] && [el("del", { text: word(name, before[name]) }), " "],
          values[name] && el("ins", { text: word(name, values[name]) }),
        )
      : el("td", { text: word(name, values[name]) });
  const action = ({ action, reason }) => {
    const why = knows(`admin.skip.${reason}`)
      ? t(`skip.${reason}`)
      : reason && translate(`history.${reason}`);
    return t(`action.${action}`) + (why ? `: ${why}` : "");
  };
  const headings = [t("file.line"), t("file.action"), ...names.map(fieldName)];
  const row = (line) =>
    tableRow([String(line.line || "–"), action(line), ...names.map((name) => cell(line, name))], {
      data: { action: line.action },
    });
  return [el("h3", { text: title }), dataTable(title, headings, preview.map(row), { wide: true })];
}
