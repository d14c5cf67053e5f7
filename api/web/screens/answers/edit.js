// The dialog that adds or changes the answers of a booking that has been made.

import { clusterNow } from "../../lib/clock.js";
import { el, noteLine, withTimes } from "../../lib/dom.js";
import { editSender } from "../../lib/edits.js";
import { form } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { api, bookingPath, seriesPath } from "../../lib/requests.js";
import { scopeBody, scopeField } from "../rooms/scope.js";
import { answerField } from "./fields.js";
import { answersOf, isAllowed, isTickBox, questionsFor } from "./questions.js";

/** @import { Question } from "./questions.js" */

/**
 * Return the booking's questions in a form that can show its stored answers. An option that has been deleted
 * is offered again, and the answer to a deleted question is a tick box, so that it can be removed.
 * @returns {Question[]}
 */
function editableQuestions(booking) {
  const answers = answersOf(booking);
  const current = questionsFor(booking).map((question) => {
    const text = answers.get(question.name) ?? "";
    let { options } = question;
    if (text && !isAllowed(question, text)) options = isTickBox(question) ? [text] : [text, ...options];
    // The missing answers can be added one at a time.
    return { ...question, options, required: question.required && text !== "" };
  });
  const deleted = [...answers]
    .filter(([name]) => !current.some((question) => question.name === name))
    .map(([name, text]) => ({ name, hint: translate("answers.deleted"), options: [text], required: false }));
  return [...current, ...deleted];
}

/**
 * Open the dialog for a booking, which it names by `what`. `series` is the result of `seriesOf`, if the change
 * may apply to other dates too. Resolve with undefined if the dialog is dismissed.
 */
export function editAnswers(booking, what, series = /** @type {any} */ (null)) {
  const fields = editableQuestions(booking).map((question, position) => ({
    name: question.name,
    ...answerField(question, position),
  }));
  for (const { name, write } of fields) write(answersOf(booking).get(name) ?? "");
  const scope = series && Date.parse(booking.starts_at) > clusterNow() ? scopeField(series) : null;
  const send = (answers) => {
    const dates = scope?.read() ?? "one";
    if (dates === "one") return api.post(bookingPath(booking.id, "note"), { answers });
    return api.patch(seriesPath(series.id), { answers, ...scopeBody(dates, booking) });
  };
  return form({
    title: translate("answers.title"),
    content: [
      el("p", {}, withTimes(what)),
      fields.map(({ node }) => node),
      scope?.node,
      noteLine(translate("answers.hint")),
    ],
    send: translate("admin.save"),
    work: editSender(() => Object.fromEntries(fields.map(({ name, read }) => [name, read()])), send),
  });
}
