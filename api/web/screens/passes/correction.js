// The dialog in which staff correct a balance, or one pack or month of it.

import { choiceOf, el, find } from "../../lib/dom.js";
import { check, field, fieldset, form, textInput } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { amountText } from "../../lib/pass_amounts.js";
import { api } from "../../lib/requests.js";
import { daysAfter } from "../../lib/time.js";
import { amountInput, amountOf, fieldPair } from "./grant_fields.js";
import { holderOf, holderText, termsText } from "./parts.js";

/** Return the parts of a balance, as {text, terms}. `terms` are the fields by which a correction names the part. */
function partsOf({ lots, plan, unit }) {
  const lastDay = plan && !plan.starts_on && daysAfter(plan.renews_on, -1);
  // The month of an any-date plan has no first date, so only its expiry tells it from a pack.
  const isMonth = (lot) =>
    Boolean(lot.valid_from) || (plan?.pays_for === "any-date" && lot.expires_on === lastDay);
  const part = (kind, lot, terms) => {
    const name = translate(`passes.part.${kind}`, { amount: amountText(lot.amount, unit) });
    const text = `${name} · ${termsText(lot) || translate("passes.noExpiry")}`;
    return { text, terms: { applies_to: kind, ...terms } };
  };
  const parts = lots.map((lot) =>
    isMonth(lot)
      ? part("month", lot, { valid_until: lot.valid_until ?? lastDay })
      : part("pack", lot, { expires_on: lot.expires_on, valid_until: lot.valid_until }),
  );
  if (lastDay && !lots.some(isMonth)) parts.unshift(part("month", { amount: 0, valid_until: lastDay }));
  return parts;
}

/** Build the choice of a part. Where there are several, staff must choose. `read()` returns the chosen part's terms. */
function partChoice(balance) {
  const parts = partsOf(balance);
  const hasDates = balance.lots.some(termsText);
  if (!hasDates && !balance.plan) return { node: null, read: () => ({}) };
  const whole = { text: translate("passes.part.whole"), terms: {} };
  const options = [...parts, whole];
  const radios = options.map((option, value) => {
    const checked = option === whole && parts.length < 2;
    return check(option.text, el("input", { type: "radio", name: "part", value, required: true, checked }));
  });
  const node = fieldset(translate("passes.part"), radios);
  return { node, read: () => options[Number(find(node, ":checked").value)].terms };
}

/** Open the dialog. Resolves with the correction's ledger entry, or with nothing if the dialog is dismissed. */
export function correct(balance) {
  const { unit } = balance;
  const signName = (sign) => translate(sign < 0 ? "passes.take" : "admin.add");
  const sign = choiceOf([-1, 1], signName, -1, { name: "sign" });
  const amount = amountInput();
  const part = partChoice(balance);
  const reason = textInput("reason", { required: true });
  return form({
    title: translate("passes.correctOf", { name: holderText(balance) }),
    send: translate("passes.correct"),
    content: [
      el("p", { text: translate("passes.left", { amount: amountText(balance.balance, unit) }) }),
      fieldPair(field(translate("passes.change"), sign), field(translate(`passes.unit.${unit}`), amount)),
      part.node,
      field(translate("admin.reason"), reason, translate("passes.reasonHint")),
    ],
    work: async () => {
      const body = {
        ...holderOf(balance),
        ...part.read(),
        unit,
        amount: Number(sign.value) * amountOf(amount, unit),
        reason: reason.value,
      };
      return await api.post("/api/v1/admin/passes/corrections", body);
    },
  });
}
