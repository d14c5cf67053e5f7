// The form fields that describe a grant of passes: a pack or a monthly plan.

import { ValidationError } from "../../lib/components.js";
import { choiceOf, el, noteLine } from "../../lib/dom.js";
import { PASS_UNITS } from "../../lib/facts.js";
import { check, field, folded, textInput, whenChanged } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { numberInput, parseNumber } from "../../lib/number_input.js";
import { isPerDate } from "../../lib/pass_amounts.js";
import { dateInput } from "../../lib/pickers.js";
import { earliestToday } from "../../lib/time.js";

export const fieldPair = (...fields) => el("div", { class: "passes-fields" }, fields);

export const amountInput = () =>
  numberInput({ name: "amount", required: true, min: 0, max: 100_000, isDecimal: true });

export function amountOf(input, unit) {
  const amount = parseNumber(input.value);
  if (!(amount > 0 && Number.isInteger(isPerDate(unit) ? amount : amount * 4)))
    throw new ValidationError(translate("passes.amountWrong"));
  return amount;
}

/**
 * Return the chosen start of a plan. Throws a ValidationError unless it lies within a year. For today, it returns
 * undefined, because a cluster that holds rules version 9 refuses `starts_on`.
 */
function startOf({ value }) {
  const date = earliestToday();
  if (!value || value === date) return undefined;
  const inAYear = `${Number(date.slice(0, 4)) + 1}${date.slice(4)}`;
  if (value < date || value > inAYear) throw new ValidationError(translate("passes.startsOnWrong"));
  return value;
}

/**
 * Build the fields, starting from `preset.unit` and `preset.amount`. With `preset.isBrief`, the unit is fixed and the
 * optional fields are folded. `read()` returns the grant's body without its holder.
 */
export function grantFields(preset) {
  const unit = choiceOf(PASS_UNITS, (name) => translate(`passes.unit.${name}`), preset.unit, {
    name: "unit",
  });
  const amount = amountInput();
  amount.value = preset.amount ?? "";
  const monthly = el("input", { type: "checkbox", name: "monthly" });
  const monthlyHint = noteLine(translate("passes.monthlyHint"));
  const validUntil = dateInput({ name: "valid_until" });
  const validity = field(translate("passes.expires"), validUntil, translate("passes.expiresHint"));
  const startsOn = dateInput({ name: "starts_on" });
  const start = field(translate("passes.startsOn"), startsOn, translate("passes.startsOnHint"));
  const reason = textInput("reason", { required: false });
  whenChanged([monthly], () => {
    validity.hidden = monthly.checked;
    monthlyHint.hidden = !monthly.checked;
    start.hidden = !monthly.checked;
  });
  const plan = check(translate("passes.monthly"), monthly);
  const details = [
    monthlyHint,
    start,
    validity,
    field(translate("passes.note"), reason, translate("passes.noteHint")),
  ];
  return {
    nodes: preset.isBrief
      ? [
          fieldPair(field(translate(`passes.unit.${preset.unit}`), amount), plan),
          folded(translate("passes.details"), details),
        ]
      : [
          fieldPair(field(translate("passes.amount"), amount), field(translate("passes.what"), unit)),
          plan,
          details,
        ],
    /** @returns {any} */
    read: () => ({
      unit: unit.value,
      amount: amountOf(amount, unit.value),
      reason: reason.value,
      ...(monthly.checked
        ? { repeat: "monthly", pays_for: "own-month", starts_on: startOf(startsOn) }
        : { valid_until: validUntil.value || undefined }),
    }),
  };
}
