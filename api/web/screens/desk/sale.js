// The part of the front desk's booking dialog that sells passes to a member whose balance is too low.
//
// The sale and the booking are two requests. A sale stands even if the booking is then refused, because the member has
// paid; the dialog says so, and does not sell again.

import { ValidationError } from "../../lib/components.js";
import { el, fill, find } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { parseNumber } from "../../lib/number_input.js";
import { amountText } from "../../lib/pass_amounts.js";
import { api } from "../../lib/requests.js";
import { nameOf } from "../../lib/session.js";
import { dateOf } from "../../lib/time.js";
import { grantFields } from "../passes/grant_fields.js";

const PASSES = "/api/v1/admin/passes";

/**
 * Return the least pack that makes a cost affordable. Unpaid bookings take it first. Hours are sold in
 * quarters.
 */
const shortfallOf = ({ amount, balance, left = balance, unpaid = 0 }) =>
  Math.ceil(Math.round((amount + unpaid - left) * 60) / 15) / 4;

async function hasOwnPlan(userId, unit) {
  const { items } = await api.get(PASSES, { user_id: userId });
  return items.some((balance) => balance.unit === unit && balance.plan && !balance.group);
}

export class Sale {
  fieldset = el("fieldset", { class: "desk-sale", hidden: true });
  receipt = el("p", { role: "status", data: { sold: "" }, hidden: true });
  unpaidNote = el("p", { class: "note", data: { unpaid: "" }, hidden: true });
  /** @type {any} The member, unit, shortfall and fields of the sale on offer, or null. */
  offer = null;
  /** @type {string | null} The last grant, as JSON, if its outcome is unknown. */
  attempt = null;

  /** Offer a sale to this member if `cost` is beyond the member's balance, and withdraw the offer otherwise. */
  update(cost, userId) {
    if (!cost && this.offer?.userId === userId) return; // Keep what was typed while no desk is chosen.
    if (!cost || cost.affordable) return this.withdraw();
    const { unit } = cost;
    const shortfall = shortfallOf(cost);
    if (this.offer?.userId !== userId || this.offer.unit !== unit) {
      this.offer = {
        userId,
        unit,
        shortfall,
        fields: grantFields({ unit, amount: shortfall, isBrief: true }),
      };
      const legend = el("legend", { text: translate("desk.sale") });
      fill(this.fieldset, legend, this.unpaidNote, this.offer.fields.nodes);
      this.fieldset.hidden = false;
    }
    // The suggested amount follows the hours, but an amount that staff have typed stays.
    const amount = find(this.fieldset, "[name=amount]");
    if (parseNumber(amount.value) === this.offer.shortfall) amount.value = shortfall;
    this.offer.shortfall = shortfall;
    // A plan's later months may pay for the unpaid bookings.
    this.offer.leastPlan = shortfallOf({ ...cost, unpaid: 0 });
    this.unpaidNote.hidden = !cost.unpaid;
    this.unpaidNote.textContent = translate("desk.sale.unpaid", {
      amount: amountText(cost.unpaid ?? 0, unit),
    });
  }

  withdraw() {
    this.offer = null;
    fill(this.fieldset).hidden = true;
  }

  /** Grant the passes on offer to `person`, if any. Throws a ValidationError if they would not pay for `place`. */
  async complete(person, place) {
    if (!this.offer || this.offer.userId !== person.id) return;
    const { unit, shortfall, leastPlan, fields } = this.offer;
    const body = { ...fields.read(), user_id: person.id };
    const least = body.repeat ? leastPlan : shortfall;
    if (body.amount < least)
      throw new ValidationError(translate("desk.sale.tooFew", { amount: amountText(least, unit) }));
    const date = dateOf(place.starts_at);
    if (body.valid_until < date || body.starts_on > date)
      throw new ValidationError(translate("desk.sale.tooShort"));
    const text = JSON.stringify(body);
    // A second plan would grant nothing before the next renewal.
    if (this.attempt !== text && body.repeat && (await hasOwnPlan(person.id, unit)))
      throw new ValidationError(translate("desk.sale.hasPlan"));
    await api.post(PASSES, body).catch((problem) => {
      this.attempt = problem.code === "outcome-unknown" ? text : null;
      throw problem;
    });
    this.attempt = null;
    this.withdraw();
    const sold = { name: nameOf(person), amount: amountText(body.amount, unit) };
    this.receipt.textContent = translate(body.repeat ? "desk.sale.soldPlan" : "desk.sale.sold", sold);
    this.receipt.hidden = false;
  }
}
