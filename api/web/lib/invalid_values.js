// Explains an `invalid-body` problem in the page's words. The API names the value by a JSON Pointer, and
// gives the reason only in English.

import { find, findAll } from "./dom.js";
import { language, translate } from "./i18n.js";

/**
 * The API's reasons that a form can meet, as [name of the text, pattern]. The first match counts, and its
 * group is the text's `limit`.
 * @type {[string, RegExp][]}
 */
const REASONS = [
  ["email", /email address/],
  ["twice", /twice|duplicates/],
  ["other-account", /another account/],
  ["past", /today or a later date/],
  ["span", /at most (\d+) days/],
  ["order", /must (?:not be before|be after (?!today))/],
  ["no-weekday", /must include a day/],
  ["overlap", /overlaps/],
  ["date", /must be a date|must be after today/],
  ["long", /(?:`str` of length <=|have 1 to|have at most(?! \d+ attendees)|longer than) (\d+)/],
  ["many", /(?:`array` of length <=|(?:contain|have|but|^) ?at most|series more than) (\d+)/],
  ["missing", /is (?:missing|blank|required)|length >= 1$|at least one/],
  ["low", /(?:` >=|or at least) (-?\d+)/],
  ["high", /` <= (\d+)/],
  ["zero", /more than 0|not be 0/],
  ["domain", /a domain/],
  ["private-host", /webhook_allow/],
  ["tenant", /\{tenantid\}/],
  ["issuer", /names the issuer (\S+)/],
  ["template", /(?:is not one of|not part of) (\{.*)/],
  ["picture", /PNG or JPEG of at most (\d+)/],
];

const stepsOf = ({ pointer }) => pointer.split("/").slice(1);
// The API's form of an instant is not what the user has typed.
const isName = (value) => typeof value === "string" && !/^$|^\d{4}-\d\d-\d\dT/.test(value);
const isIndex = (step) => /^\d+$/.test(step);

/** Return the field of the topmost dialog, or else of the screen, that holds a refused value or its list. */
function fieldOf(error) {
  const name = stepsOf(error).find((_, at, steps) => at === steps.length - 1 || isIndex(steps[at + 1]));
  const root = findAll(document, "dialog:modal").at(-1) ?? document;
  const fields = findAll(root, ":is(input, select, textarea)[name]").filter((field) => field.name === name);
  return fields.length === 1 ? fields[0] : null;
}

/**
 * Name a refused value as the user knows it: an item of a list by its content, and anything else by its
 * label.
 */
function subjectOf(error, sent) {
  const steps = stepsOf(error);
  const valueAt = (path) => path.reduce((part, step) => part?.[step], sent);
  if (steps.some(isIndex)) {
    const item = valueAt(steps.slice(0, steps.findLastIndex(isIndex) + 1));
    const names = [item?.name ?? item?.label ?? item?.zone, valueAt(steps)];
    return [...new Set(names)].filter(isName).join(", ");
  }
  const label = fieldOf(error)?.labels[0];
  return label && find(label, "span")?.textContent;
}

function reasonOf({ detail }) {
  for (const [name, pattern] of REASONS) {
    const match = pattern.exec(detail);
    if (match) return translate(`invalid.${name}`, { limit: match[1] });
  }
  // An English reader can use the API's own reason, unless it has the names of fields or types.
  const isReadable = language() === "en" && !/[`_]/.test(detail);
  return isReadable ? `${detail}.` : translate("invalid.other");
}

/** Say which values of the request's body `sent` were refused, and why. */
export function invalidText({ body, sent }) {
  // The page checks answers itself, so their questions must have changed since it read them.
  if (body.errors.some((error) => stepsOf(error)[0] === "answers")) return translate("answers.changed");
  const sentenceOf = (error) =>
    translate("invalid.sentence", {
      subject: subjectOf(error, sent) || translate("invalid.unnamed"),
      reason: reasonOf(error),
    });
  return [...new Set(body.errors.map(sentenceOf))].join(" ");
}

/** Mark the fields whose values a problem refuses, until the user edits them. */
export function markInvalid(problem) {
  if (problem.code !== "invalid-body") return;
  for (const field of (problem.body.errors ?? []).map(fieldOf).filter(Boolean)) {
    field.setAttribute("aria-invalid", "true");
    for (const type of ["input", "submit"])
      field.form?.addEventListener(type, () => field.removeAttribute("aria-invalid"), { once: true });
  }
}
