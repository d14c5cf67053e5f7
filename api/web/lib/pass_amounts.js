// Texts for amounts of passes.

import { clusterNow } from "./clock.js";
import { PASS_UNITS_PER_DATE } from "./facts.js";
import { knows, translate } from "./i18n.js";
import { durationName, inWords } from "./time.js";

/** Return whether a pass of this unit pays for a whole date, and not for an hour. */
export const isPerDate = (unit) => PASS_UNITS_PER_DATE.includes(unit);

/** Return the unit that pays for a desk under a policy. */
export const deskUnit = (policy) => (policy?.desks_by_hour ? "desk_hour" : "day");

/** Format an amount of passes, such as "3 desk days" or "1 h 30 min of room time". */
export function amountText(amount, unit) {
  if (isPerDate(unit)) return translate("passes.days", { count: Math.abs(amount) });
  const minutes = Math.round(Math.abs(amount) * 60);
  const time = minutes ? durationName(minutes) : translate("book.duration-hours", { hours: 0 });
  return translate(`passes.time.${unit}`, { time });
}

export const renewalDay = (date) => inWords(date, { day: "numeric", month: "long" });

/** Return the sentence that names a day of renewal, with a leading space, or "" if there is none. */
export const renewalText = (date) =>
  date ? ` ${translate("passes.renews", { date: renewalDay(date) })}` : "";

/** Return the sentence that says why passes are lacking, or else when they renew. It has a leading space, or is "". */
export function shortageText({ shortage, renews_on: renewsOn }) {
  const key = `passes.shortage.${shortage?.reason}`;
  if (!knows(key)) return renewalText(renewsOn);
  const { date, unit } = shortage;
  return ` ${translate(key, { date: date && dayText(date), unit: unit && translate(`passes.unit.${unit}`) })}`;
}

/** Format the first or last day of passes. The year is named unless it is the current one. */
export function dayText(date) {
  const isThisYear = date.startsWith(String(new Date(clusterNow()).getFullYear()));
  return isThisYear ? renewalDay(date) : `${renewalDay(date)} ${date.slice(0, 4)}`;
}

/** Return the text of a `no-pass` refusal that names its unit. `left` is in days or minutes. */
export function shortfallText(refusal) {
  const { unit, left } = refusal;
  const amount = amountText(isPerDate(unit) ? left : left / 60, unit);
  return translate("passes.shortfall", { amount, renewal: shortageText(refusal) });
}
