// Booking limits for a space, group or person. Every limit is off by default, and changing a limit never affects
// accepted bookings.

import { el } from "../../lib/dom.js";
import { check, folded, form, t } from "./forms.js";
import { numberSetting, sentenceText, switchSetting, UNITS } from "./sentences.js";

const HOUR = 60;

/** The fields of a booking policy, in display order. A field without `units` is an on/off switch. */
export const LIMITS = {
  horizon_days: { units: UNITS.days, usual: 30 },
  weekly_minutes: { units: UNITS.time, usual: 20 * HOUR },
  live_bookings: { units: UNITS.bookings, usual: 10 },
  longest_minutes: { units: UNITS.time, usual: 8 * HOUR },
  one_seat_at_a_time: {},
  approval_minutes: { units: UNITS.longTime, usual: 24 * HOUR },
  passes_required: {},
  desks_by_hour: {},
  daily_minutes: { units: UNITS.time, usual: 8 * HOUR, rare: true },
  monthly_minutes: { units: UNITS.time, usual: 80 * HOUR, rare: true },
  daily_bookings: { units: UNITS.bookings, usual: 2, rare: true },
  notice_minutes: { units: UNITS.longTime, usual: HOUR, rare: true },
  cancel_cutoff_minutes: { units: UNITS.longTime, usual: HOUR, rare: true },
  gap_minutes: { units: UNITS.longTime, usual: 30, rare: true },
  one_seat_everywhere: { rare: true, spaceOnly: true },
};

/** Format one booking limit for display. */
export function limitText(name, value) {
  if (!value) return t("off");
  return value === true ? t(`rule.${name}`) : sentenceText(name, value, LIMITS[name].units);
}

/**
 * Summarize a group's or person's policy, which overrides `general`. Without a policy, the text says that the general
 * limits apply.
 */
export function limitsText(policy, general) {
  if (!policy) return t("asOthers");
  const texts = Object.keys(LIMITS)
    .filter((name) => policy[name])
    .map((name) => limitText(name, policy[name]));
  if (general?.passes_required && !policy.passes_required) texts.unshift(t("rule.without_passes"));
  return texts.join(" · ") || t("noLimits");
}

/**
 * Turn on "one seat at a time" when passes are turned on, and warn if it is turned off again: one day pass would then
 * cover any number of desks.
 */
function linkOneSeat(oneSeat, passes, byHour) {
  const warning = el("p", { class: "note warn", role: "status" });
  const update = () => {
    warning.textContent = passes.read() && !byHour.read() && !oneSeat.read() ? t("severalSeats") : "";
    warning.hidden = !warning.textContent;
  };
  const follow = () => {
    if (passes.read()) oneSeat.input.checked = true;
    update();
  };
  oneSeat.node.append(warning);
  oneSeat.input.addEventListener("change", update);
  byHour.input.addEventListener("change", update);
  passes.input.addEventListener("input", follow);
  update();
}

/** Build the "Books without passes" switch, the inverse of `passes_required`, for overriding a policy that requires passes. */
function waiverSetting(policy) {
  const waiver = switchSetting("without_passes", !policy?.passes_required, t("withoutPassesHint"));
  return { ...waiver, name: "passes_required", read: () => !waiver.read() };
}

/**
 * Build the form fields of a policy. Returns the `common` fields, the `rare` fields (collapsed unless any is set),
 * `read()` and `requireOneSeat()`. Set `waivable` if the policy overrides another that requires passes.
 */
export function limitFields(
  policy,
  { ofSpace = false, waivable = false, without = /** @type {string[]} */ ([]) } = {},
) {
  /** @type {any[]} */
  const all = Object.entries(LIMITS)
    .filter(([name, limit]) => (ofSpace || !("spaceOnly" in limit)) && !without.includes(name))
    .map(([name, limit]) => {
      if ("units" in limit) return numberSetting(name, policy?.[name], limit);
      if (name === "desks_by_hour") return switchSetting(name, policy?.[name], t("desksByHourHint"));
      return waivable && name === "passes_required"
        ? waiverSetting(policy)
        : switchSetting(name, policy?.[name]);
    });
  const named = (wanted) => all.find(({ name }) => name === wanted);
  const [oneSeat, passes] = [named("one_seat_at_a_time"), named("passes_required")];
  if (oneSeat && passes) linkOneSeat(oneSeat, passes, named("desks_by_hour"));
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
    requireOneSeat: () => oneSeat.read() || oneSeat.input.click(),
  };
}

/**
 * Prompt for a policy that overrides `general`, prefilled from `policy` or else from `general`. Resolves with the new
 * policy, null to remove the override, or undefined if the dialog is dismissed.
 */
export async function promptForPolicy(title, policy, general, send = t("save")) {
  const own = el("input", { type: "checkbox", checked: true });
  const { common, rare, read } = limitFields(policy ?? general, { waivable: general?.passes_required });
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
