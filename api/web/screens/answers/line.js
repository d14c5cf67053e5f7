// The answers on a screen that books with one press: a line that shows them, and opens the form.

import { stillWanted } from "../../lib/dialog.js";
import { el, noteLine, refill, setText, withTimes } from "../../lib/dom.js";
import { form } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { Dismissed, user } from "../../lib/session.js";
import { button } from "../../lib/ui.js";
import { Draft } from "./draft.js";
import { AnswerFields, answersBody } from "./fields.js";
import { answersOf, answerText } from "./questions.js";
import { isUnseen } from "./seen.js";

/** @import { Question } from "./questions.js" */

// The longest answer fits with its name, and a phone's bar leaves room for the desks.
const MAX_LINE_CHARS = 150;

export class AnswerLine {
  #draft = new Draft();
  #memberId = "";
  #text = el("p");
  #button = button("", () => this.#openForm(translate("admin.save")), "quiet");
  node = el("div", { class: "answers-line", hidden: true }, this.#text, this.#button);

  constructor() {
    this.#draft.onPrefill = () => this.#draw();
  }

  /**
   * Show the answers for a seat. `whom` is the ID of a represented person, or "". Return the line, or null if
   * the seat has no questions.
   */
  show(place, whom = "") {
    const memberId = whom || user()?.id;
    if (memberId !== this.#memberId) this.#draft.entered.clear();
    this.#memberId = memberId;
    this.#draft.choose(place, memberId);
    this.#draw();
    return this.node.hidden ? null : this.node;
  }

  /** Begin with the answers of a waitlist entry, as if the user had entered them. `whom` is as for `show`. */
  takeFrom(entry, whom) {
    this.show(entry, whom);
    this.#draft.entered = answersOf(entry);
  }

  /** Read the prefilled answers again, because the member's bookings have changed. */
  refresh() {
    this.#draft.readEarlier();
  }

  /** Begin the answers of the next booking. */
  reset() {
    this.#draft.entered.clear();
    this.refresh();
    this.#draw();
  }

  /**
   * Resolve with the request's field for a press that books. The form opens only if a required answer is
   * missing; it names the booking by `what`, and its button reads `send`. Throws Dismissed if the user leaves it.
   */
  async ask(place, whom, what, send = translate("book.confirm")) {
    this.show(place, whom);
    const draft = this.#draft;
    const isMissing = ({ name, required }) => required && !texts.get(name);
    let texts = this.#seenTexts();
    if (draft.questions.some(isMissing)) texts = await this.#openForm(send, what);
    return answersBody(draft.questions, texts);
  }

  #seenTexts() {
    const draft = this.#draft;
    const parts = /** @type {HTMLElement[]} */ ([...this.#text.children]);
    const seen = parts.filter((part) => !isUnseen(part)).map((part) => part.dataset.question);
    const questions = draft.questions.filter(
      (question) => !draft.isPrefilled(question) || seen.includes(question.name),
    );
    return new Map(questions.map((question) => [question.name, draft.textOf(question)]));
  }

  async #openForm(send, what = "") {
    await stillWanted(this.#draft.reading);
    const fields = new AnswerFields(this.#draft.copy());
    const texts = await form({
      title: translate("answers.title"),
      content: [what && el("p", {}, withTimes(what)), fields.node, noteLine(translate("answers.hint"))],
      send,
      work: () => fields.texts(),
    });
    if (!texts) throw new Dismissed();
    this.#draft.entered = texts;
    this.#draw();
    return texts;
  }

  #draw() {
    const draft = this.#draft;
    const { questions } = draft;
    const answered = questions.filter((question) => draft.textOf(question));
    const ordered = [...new Set([...answered, ...questions])];
    let length = 0;
    const parts = ordered
      .map((question) => this.#part(question))
      .filter((part) => {
        length += part.textContent.length;
        return length <= MAX_LINE_CHARS;
      });
    const count = questions.length - parts.length;
    const more = count > 0 && el("span", { text: translate("admin.andMore", { count }) });
    refill(this.#text, this.#memberId, parts, more);
    setText(this.#button, translate(answered.length ? "book.change" : "answers.answer"));
    this.node.hidden = !questions.length;
  }

  /** @param {Question} question */
  #part(question) {
    return el("span", {
      text: answerText(question.name, this.#draft.textOf(question) || "—"),
      data: { question: question.name },
      "data-unseen": this.#draft.isPrefilled(question),
    });
  }
}
