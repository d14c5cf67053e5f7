// A space's Questions tab, in which the owner edits what every booking is asked.

import { ValidationError } from "../../lib/components.js";
import { choiceOf, controlRow, el, fill, noteLine, stack } from "../../lib/dom.js";
import { mergedBy } from "../../lib/edits.js";
import { check, field, settings, t, textInput, whenChanged } from "../../lib/forms.js";
import { button } from "../../lib/ui.js";
import { MAX_ANSWER_CHARS } from "../answers/facts.js";
import { save } from "./common.js";
import { ASKED_FOR, MAX_QUESTION_CHARS, MAX_QUESTION_OPTIONS, MAX_QUESTIONS } from "./facts.js";

const KINDS = ["text", "tick", "list"]; // Indexed by the number of options.
const NEW_QUESTION = { name: "", hint: "", options: [], required: false, asked_for: "desks-and-rooms" };

/** Return a list's options, which are typed one on each line. Throws a ValidationError. */
function optionsIn(text, name) {
  const options = [...new Set(text.split("\n").map((line) => line.replaceAll(/\s+/g, " ").trim()))].filter(
    Boolean,
  );
  if (options.length < 2 || options.length > MAX_QUESTION_OPTIONS)
    throw new ValidationError(t("questions.optionCount", { name, limit: MAX_QUESTION_OPTIONS }));
  return options;
}

/** Build the fields of one question. `onRemove` is called by its Remove button. */
function questionFields(question, onRemove) {
  const storedKind = KINDS[question.options.length] ?? "list";
  const name = textInput("question", { required: true, maxlength: MAX_QUESTION_CHARS, value: question.name });
  const kind = choiceOf(KINDS, (value) => t(`questions.kind.${value}`), storedKind, { name: "kind" });
  const label = textInput("label", {
    required: true,
    maxlength: MAX_ANSWER_CHARS,
    value: storedKind === "tick" ? question.options[0] : t("questions.yes"),
  });
  const options = el("textarea", { name: "options", required: true, rows: 4 }, question.options.join("\n"));
  const askedFor = choiceOf(ASKED_FOR, (value) => t(`questions.for.${value}`), question.asked_for, {
    name: "asked_for",
  });
  const hint = textInput("hint", { value: question.hint });
  const required = el("input", { type: "checkbox", name: "required", checked: question.required });
  const labelField = field(t("questions.label"), label, t("questions.labelHint"));
  const optionsField = field(t("questions.options"), options);
  whenChanged([kind], () => {
    labelField.hidden = label.disabled = kind.value !== "tick";
    optionsField.hidden = options.disabled = kind.value !== "list";
  });
  const readOptions = () => {
    if (kind.value === "list") return optionsIn(options.value, name.value);
    return kind.value === "tick" ? [label.value.trim() || t("questions.yes")] : [];
  };
  return {
    node: el(
      "div",
      { class: "admin-question single-column" },
      field(t("questions.name"), name),
      controlRow(field(t("fieldKind"), kind), field(t("questions.askedFor"), askedFor)),
      labelField,
      optionsField,
      field(t("questions.hint"), hint),
      controlRow(check(t("questions.required"), required), button(t("remove"), onRemove, "quiet")),
    ),
    focus: () => name.focus(),
    read: () => ({
      name: name.value.trim(),
      hint: hint.value.trim(),
      options: readOptions(),
      required: required.checked,
      asked_for: askedFor.value,
    }),
  };
}

/** Throw a ValidationError unless each question has a name of its own. */
function checkNames(questions) {
  const names = questions.map(({ name }) => name.toLowerCase());
  if (names.includes("")) throw new ValidationError(t("questions.unnamed"));
  const repeated = questions.find((_, position) => names.indexOf(names[position]) < position);
  if (repeated) throw new ValidationError(t("questions.repeated", repeated));
}

/** Rethrow a refusal. Rules of an earlier version take no questions, and an older node does not know the field. */
function explainOlderRules(problem) {
  const isTooNew = problem.code === "not-yet" || problem.body?.errors?.[0]?.detail === "is not a known field";
  throw isTooNew ? new ValidationError(t("questions.notYet")) : problem;
}

export default function questionsTab(body, held, redraw) {
  const rows = new Set();
  const list = stack();
  const update = () => {
    more.disabled = rows.size >= MAX_QUESTIONS;
    list.hidden = !rows.size;
  };
  const add = (question) => {
    const row = questionFields(question, () => {
      rows.delete(row);
      row.node.remove();
      update();
      more.focus();
    });
    rows.add(row);
    list.append(row.node);
    update();
    return row;
  };
  const more = button(t("questions.add"), () => add(NEW_QUESTION).focus());
  const stored = () => held.space.questions ?? [];
  const loaded = stored();
  for (const question of loaded) add(question);
  update();
  const store = () => {
    const edited = [...rows].map((row) => row.read());
    checkNames(edited);
    const isChanged = JSON.stringify(edited) !== JSON.stringify(loaded);
    const patch = () => (isChanged ? { questions: mergedBy("name", loaded, edited, stored()) } : {});
    return save(held, { body: patch, title: t("tab.questions") }, redraw).catch(explainOlderRules);
  };
  const intro = noteLine(t("questions.intro", { limit: MAX_QUESTIONS }));
  fill(body, settings([intro, list, el("div", {}, more)], store));
}
