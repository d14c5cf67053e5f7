// The one form in which every way to book asks a space's questions.

import { ValidationError } from "../../lib/components.js";
import { choiceOf, el, fill, noteLine } from "../../lib/dom.js";
import { check, field, fieldset, textInput } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { filled } from "../../lib/requests.js";
import { Draft } from "./draft.js";
import { MAX_ANSWER_CHARS } from "./facts.js";
import { isTickBox } from "./questions.js";
import { isUnseen, setUnseen } from "./seen.js";

/** @import { Question } from "./questions.js" */

const MAX_DROPDOWN_CHARS = 24; // A dropdown on a narrow phone cuts longer options, which may then look alike.
const NO_ANSWER = "—";

/**
 * Build the field of a question: a text, a tick box or a list. `control()` returns the element that shows the
 * answer. Inputs are named by the question's `position`, because a name such as "submit" would hide a property
 * of the form.
 * @param {Question} question
 * @param {number} position
 */
export function answerField(question, position, label = question.name) {
  const { hint, options, required } = question;
  const name = `answer-${position}`;
  if (isTickBox(question) || options.some((option) => option.length > MAX_DROPDOWN_CHARS))
    return boxesField(question, name, label);
  const input = options.length
    ? choiceOf(["", ...options], (option) => option || NO_ANSWER, "", { name, required })
    : textInput(name, { maxlength: MAX_ANSWER_CHARS, required });
  return {
    node: field(label, input, hint),
    control: () => input,
    read: () => input.value.trim(),
    write(text) {
      input.value = text;
    },
  };
}

/**
 * Build a tick box, or the radio buttons of a list.
 * @param {Question} question
 */
function boxesField(question, name, label) {
  const { hint, options, required } = question;
  const type = isTickBox(question) ? "checkbox" : "radio";
  const values = type === "radio" && !required ? ["", ...options] : options;
  const boxes = values.map((value) => el("input", { type, name, value, required }));
  const rows = boxes.map((box) => el("div", {}, check(box.value || NO_ANSWER, box)));
  const checked = () => boxes.find((box) => box.checked);
  return {
    node: fieldset(label, rows, hint && noteLine(hint)),
    control: () => checked() ?? boxes[0],
    read: () => checked()?.value ?? "",
    write(text) {
      for (const box of boxes) box.checked = box.value === text;
    },
  };
}

/**
 * Return the request's field for these answers. A seat without questions gets none, because a node of an
 * earlier release refuses it.
 * @type {(questions: Question[], texts: Map<string, string>) => { answers?: Record<string, string> }}
 */
export const answersBody = (questions, texts) =>
  questions.length ? { answers: filled(Object.fromEntries(texts)) } : {};

/** The fields of a dialog that books. They are hidden while the seat has no questions. */
export class AnswerFields {
  node = el("div", { class: "stack", hidden: true });
  /** @type {(ReturnType<typeof answerField> & { question: Question, origin: HTMLElement })[]} */
  #fields = [];

  constructor(draft = new Draft()) {
    this.draft = draft;
    draft.onPrefill = () => this.#draw();
    this.#draw();
  }

  /** Ask the questions for a seat. `memberId` is the member whose answers are prefilled, if any. */
  show(place, memberId = "") {
    this.draft.choose(place, memberId);
    this.#draw();
  }

  #draw() {
    const { draft } = this;
    const { questions } = draft;
    if (JSON.stringify(questions) !== JSON.stringify(this.#fields.map(({ question }) => question))) {
      this.#fields = questions.map((question, position) => this.#build(question, position));
      fill(
        this.node,
        this.#fields.map(({ node }) => node),
      );
      this.node.hidden = !questions.length;
    }
    for (const { question, control, origin, read, write } of this.#fields) {
      const text = draft.textOf(question);
      origin.hidden = !draft.isPrefilled(question);
      if (text === read()) continue;
      write(text);
      setUnseen(control(), draft.isPrefilled(question));
    }
  }

  /** @type {(question: Question, position: number) => any} */
  #build(question, position) {
    const { name, required } = question;
    const parts = answerField(question, position, required ? name : translate("answers.optional", { name }));
    const origin = el("small", { class: "note", text: translate("answers.prefilled") });
    parts.node.append(origin);
    parts.node.addEventListener("input", () => {
      this.draft.entered.set(name, parts.read());
      setUnseen(parts.control(), false);
      origin.hidden = true;
    });
    return { ...parts, question, origin };
  }

  /**
   * Return the texts of the fields, without the prefilled ones that have not been on the screen. Throws a
   * ValidationError, and shows the field, if a required answer is not among them.
   */
  texts() {
    this.#draw(); // The questions may have changed while the dialog was open.
    const lacking = this.#fields.find(
      ({ control, question, read }) => question.required && (isUnseen(control()) || !read()),
    );
    if (lacking) {
      const { control, question, read } = lacking;
      control().focus({ preventScroll: true });
      control().scrollIntoView({ block: "center" });
      throw new ValidationError(translate(read() ? "answers.check" : "answers.needed", question));
    }
    const seen = this.#fields.filter(({ control }) => !isUnseen(control()));
    return new Map(seen.map(({ question, read }) => [question.name, read()]));
  }

  /** Return the request's field for `texts()`. */
  read() {
    return answersBody(this.draft.questions, this.texts());
  }
}
