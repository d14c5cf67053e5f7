// Which of a space's questions apply to a seat, and how a booking's answers read.

import { translate } from "../../lib/i18n.js";
import { isLive, spaceOf } from "../../lib/spaces.js";
import { roomOf } from "../rooms/attendees.js";

/** @typedef {{ name: string, hint: string, options: string[], required: boolean }} Question */

/**
 * Return the questions for the seat of a booking or a request. Without a seat, they are those for any desk.
 * @returns {Question[]}
 */
export function questionsFor(place) {
  const questions = spaceOf(place.space_id)?.questions ?? []; // A node of an earlier release sends none.
  const otherKind = questions.length > 0 && roomOf(place) ? "desks" : "rooms";
  return questions.filter((question) => question.asked_for !== otherKind);
}

/** @param {Question} question */
export const isTickBox = ({ options }) => options.length === 1;

/** @type {(question: Question, text: string) => boolean} */
export const isAllowed = ({ options }, text) => !options.length || options.includes(text);

/**
 * Return the answers of a booking or a waitlist entry. An object would also answer a question named
 * "constructor".
 * @returns {Map<string, string>}
 */
export const answersOf = (record) => new Map(Object.entries(record?.answers ?? {}));

export const answerText = (name, text) => `${name}: ${text}`;

/** Return a text for each answer of a booking or a waitlist entry. */
export const answerTexts = (record) => [...answersOf(record)].map(([name, text]) => answerText(name, text));

/** Return whether the reader can change a booking's answers. An attendee cannot, and a fixed desk has none. */
const isAnswerable = (booking) => isLive(booking) && !booking.organiser && !booking.assignment_id;

/** Return whether a booking has an answer to edit, or a question to answer. */
export const takesAnswers = (booking) =>
  isAnswerable(booking) && questionsFor(booking).length + answersOf(booking).size > 0;

/** Name the required questions that a booking has not answered, or return "". */
export function missingText(booking) {
  const names = questionsFor(booking)
    .filter(({ name, required }) => required && !answersOf(booking).has(name))
    .map(({ name }) => name);
  return names.length && isAnswerable(booking)
    ? translate("answers.missing", { names: names.join(", ") })
    : "";
}
