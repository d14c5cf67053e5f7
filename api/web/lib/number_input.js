// The field for hours and amounts. The native number input follows the browser's language and drops the characters that
// it does not expect, so an English Chromium reads "1,5" as 15.

import { el } from "./dom.js";
import { translate } from "./i18n.js";

// Spaces may separate thousands. A comma before three digits is refused, because "1,000" is 1 or 1000 by language.
const NUMBER = /^[-+]?(?:\d*|\d{1,3}(?: \d{3})+)(?:\.\d*|,\d{0,2})?$/;
const DOTTED_THOUSANDS = /^[-+]?[1-9]\d{0,2}\.\d{3}$/; // "1.000" is refused for the same reason.
const ARROWS = { ArrowUp: 1, ArrowDown: -1 };

/**
 * Return the number in a field's text, or NaN if the text is empty or no number.
 * @param {string} typed
 */
export function parseNumber(typed) {
  const text = typed.normalize("NFKC").trim();
  if (!NUMBER.test(text) || DOTTED_THOUSANDS.test(text)) return Number.NaN;
  return Number.parseFloat(text.replaceAll(" ", "").replace(",", "."));
}

/**
 * Build a number field, whose value `parseNumber` reads. Only a field that `isDecimal` accepts fractions. The other
 * options are attributes.
 * @param {{ min?: number, max?: number, isDecimal?: boolean } & Record<string, any>} options
 */
export function numberInput({ min = -Infinity, max = Infinity, isDecimal = false, ...attributes }) {
  const input = el("input", {
    inputmode: isDecimal ? "decimal" : "numeric",
    autocomplete: "off",
    ...attributes,
  });
  const validationError = () => {
    const number = parseNumber(input.value);
    if (Number.isNaN(number)) return input.value ? translate("number.unreadable") : "";
    if (!isDecimal && !Number.isInteger(number)) return translate("number.whole");
    if (number < min) return translate("number.min", { min });
    return number > max ? translate("number.max", { max }) : "";
  };
  const validate = () => input.setCustomValidity(validationError());
  input.addEventListener("input", validate);
  validate();
  // The arrow keys count up and down, as in the native input.
  input.addEventListener("keydown", (event) => {
    const next = parseNumber(input.value || "0") + ARROWS[event.key];
    if (Number.isNaN(next)) return;
    event.preventDefault();
    input.value = String(Math.min(max, Math.max(min, Number(next.toFixed(6)))));
    for (const type of ["input", "change"]) input.dispatchEvent(new Event(type, { bubbles: true }));
  });
  return input;
}
