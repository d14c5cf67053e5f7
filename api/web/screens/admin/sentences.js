// Form controls for a setting: a switch plus a sentence with a number field, such as "At most [20] [hours] a week".

import { choiceOf, el, noteLine } from "../../lib/dom.js";
import { check, t } from "../../lib/forms.js";
import { locale, translate } from "../../lib/i18n.js";
import { numberInput, parseNumber } from "../../lib/number_input.js";

const MAX_STORED = 100_000; // Upper limit for any number in a policy.
const GAP = "\n"; // Placeholder that marks the position of the input fields in a translated sentence.

/** Unit sets, smallest unit first. Each value is the size of that unit, measured in the stored unit. */
export const UNITS = {
  time: { minutes: 1, hours: 60 },
  longTime: { minutes: 1, hours: 60, days: 1440 },
  days: { days: 1 },
  months: { months: 1 },
  bookings: { bookings: 1 },
};

/**
 * Convert a stored number to the largest unit that divides it evenly, or to quarter hours: 150 minutes are
 * 2.5 hours.
 */
function inUnits(stored, units) {
  const step = (unit) => (unit === "hours" && stored > units.hours ? units.hours / 4 : units[unit]);
  const [unit] = Object.keys(units)
    .filter((each) => stored % step(each) === 0)
    .slice(-1);
  return { count: stored / units[unit], unit };
}

function amountText(stored, units) {
  const { count, unit } = inUnits(stored, units);
  return `${count.toLocaleString(locale())}\u00a0${t(`unit.${unit}`, { count })}`;
}

/** Return a setting's sentence as plain text, with the amount filled in. */
export const sentenceText = (name, stored, units) =>
  t(`rule.${name}.sentence`, { value: amountText(stored, units) });

/** Build a setting's row: a labelled switch, followed by the `detail` element and an optional hint. */
function row(name, isOn, detail, hint) {
  const input = el("input", { type: "checkbox", role: "switch", checked: isOn });
  const node = el(
    "div",
    { class: "admin-rule", data: { rule: name } },
    check(t(`rule.${name}`), input),
    detail,
    hint && noteLine(hint),
  );
  return { input, node };
}

/** Build the control for an on/off setting. */
export function switchSetting(name, isOn, hint = "") {
  const { input, node } = row(name, isOn, null, hint);
  return { name, node, input, read: () => input.checked };
}

/**
 * Build the control for a numeric setting. `stored`, `usual` (the default when the switch is turned on), `max`, `step`
 * and the result of `read()` are in the smallest unit; 0 means that the setting is off.
 */
export function numberSetting(name, stored, { units, usual, max = MAX_STORED, step = 1, hint = "" }) {
  const title = t(`rule.${name}`);
  const { count, unit: chosen } = inUnits(stored || usual, units);
  const number = numberInput({
    name,
    value: count.toLocaleString(locale(), { useGrouping: false }),
    isDecimal: true,
    "aria-label": `${title}: ${translate("passes.amount")}`,
  });
  const names = Object.keys(units);
  const unit = choiceOf(names, () => "", chosen, {
    name: `${name}_unit`,
    "aria-label": `${title}: ${t("fieldUnit")}`,
  });
  const onlyUnit = el("span");
  const [before, after] = t(`rule.${name}.sentence`, { value: GAP }).split(GAP);
  const fields = el("span", { class: "admin-amount" }, number, names.length > 1 ? unit : onlyUnit);
  const sentence = el("p", { class: "admin-sentence" }, before, fields, after);
  const { input, node } = row(name, stored > 0, sentence, hint);
  const exact = () => Number((parseNumber(number.value) * units[unit.value]).toFixed(6));
  const validationError = () => {
    if (number.value && Number.isNaN(exact())) return translate("number.unreadable");
    if (!(exact() >= step && exact() <= max)) {
      const largest = units[unit.value];
      const highest = max >= largest ? max - (max % largest) : max;
      return t("amountRange", { min: amountText(step, units), max: amountText(highest, units) });
    }
    return exact() % step ? t("amountStep", { step: amountText(step, units) }) : "";
  };
  const update = () => {
    sentence.hidden = number.disabled = !input.checked;
    for (const option of unit.options)
      option.text = t(`unit.${option.value}`, { count: parseNumber(number.value) || 0 });
    onlyUnit.textContent = unit.options[0].text;
    number.setCustomValidity(validationError());
  };
  node.addEventListener("input", update);
  update();
  return { name, node, read: () => (input.checked ? exact() : 0) };
}
