// The booking limits of a space, a group or a person. Each is off until it is set, and none touches accepted
// bookings.

import { el } from "../../lib/dom.js";
import { check, folded, form, t } from "./forms.js";
import { numberSetting, sentenceText, switchSetting, UNITS } from "./sentences.js";

const HOUR = 60;

/** The fields of a policy, in the order shown. One without units is on or off. */
export const LIMITS = {
  horizon_days: { units: UNITS.days, usual: 30 },
  weekly_minutes: { units: UNITS.time, usual: 20 * HOUR },
  live_bookings: { units: UNITS.bookings, usual: 10 },
  longest_minutes: { units: UNITS.time, usual: 8 * HOUR },
  one_seat_at_a_time: {},
  approval_minutes: { units: UNITS.longTime, usual: 24 * HOUR },
  passes_required: {},
  daily_minutes: { units: UNITS.time, usual: 8 * HOUR, rare: true },
  monthly_minutes: { units: UNITS.time, usual: 80 * HOUR, rare: true },
  daily_bookings: { units: UNITS.bookings, usual: 2, rare: true },
  notice_minutes: { units: UNITS.longTime, usual: HOUR, rare: true },
  cancel_cutoff_minutes: { units: UNITS.longTime, usual: HOUR, rare: true },
  gap_minutes: { units: UNITS.longTime, usual: 30, rare: true },
  one_seat_everywhere: { rare: true, spaceOnly: true },
};

/** One limit in words. */
export function limitText(name, value) {
  if (!value) return t("off");
  return value === true ? t(`rule.${name}`) : sentenceText(name, value, LIMITS[name].units);
}

/** The limits of a group or a person; without any they are those of everybody. */
export function limitsText(policy) {
  if (!policy) return t("asOthers");
  const set = Object.keys(LIMITS).filter((name) => policy[name]);
  return set.map((name) => limitText(name, policy[name])).join(" · ") || t("noLimits");
}

/** The settings of a policy: the `common` ones, the `rare` ones folded away unless one is on, and `read()`. */
export function limitFields(policy, { ofSpace = false, without = /** @type {string[]} */ ([]) } = {}) {
  const all = Object.entries(LIMITS)
    .filter(([name, limit]) => (ofSpace || !("spaceOnly" in limit)) && !without.includes(name))
    .map(([name, limit]) =>
      "units" in limit ? numberSetting(name, policy?.[name], limit) : switchSetting(name, policy?.[name]),
    );
  const rare = all.filter(({ name }) => LIMITS[name].rare);
  return {
    common: all.filter((each) => !rare.includes(each)).map((each) => each.node),
    rare: folded(
      t("moreLimits"),
      el(
        "div",
        {},
        rare.map((each) => each.node),
      ),
      rare.some((each) => each.read()),
    ),
    read: () => Object.fromEntries(all.map((each) => [each.name, each.read()])),
  };
}

/**
 * Ask for a policy that counts instead of another, starting from `policy`. Resolves with it, with null for none,
 * or undefined when dismissed.
 */
export async function promptForPolicy(title, policy, send = t("save")) {
  const own = el("input", { type: "checkbox", checked: true });
  const { common, rare, read } = limitFields(policy);
  const limits = el("fieldset", { "aria-label": t("ownLimits") }, common, rare);
  own.addEventListener("change", () => {
    limits.hidden = limits.disabled = !own.checked;
  });
  const answer = await form({
    title,
    send,
    content: [check(t("ownLimits"), own), el("p", { class: "note", text: t("ownLimitsHint") }), limits],
    work: async () => ({ policy: own.checked ? read() : null }),
  });
  return answer?.policy;
}
