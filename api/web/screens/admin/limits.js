// Booking limits for a space, group or person. Every limit is off by default, and changing a limit never affects
// accepted bookings.

import { el } from "../../lib/dom.js";
import { folded, t } from "../../lib/forms.js";
import { LIMIT_CONTROLS } from "./facts.js";
import { numberSetting, sentenceText, switchSetting, UNITS } from "./sentences.js";

/**
 * The fields of a booking policy, in display order. A field without `units` is an on/off switch.
 * @type {Record<string, { units?: Record<string, number>, usual?: number, rare?: boolean, spaceOnly?: boolean }>}
 */
export const LIMITS = Object.fromEntries(
  Object.entries(LIMIT_CONTROLS).map(([name, control]) => [
    name,
    "units" in control ? { ...control, units: UNITS[control.units] } : control,
  ]),
);

/** Format one booking limit for display. */
export function limitText(name, value) {
  if (!value) return t("off");
  return value === true ? t(`rule.${name}`) : sentenceText(name, value, LIMITS[name].units);
}

/** Summarize the fields that a group's or person's limits set over `general`. A limit that is off in both is left out. */
export function limitsText(own, general) {
  const names = Object.keys(LIMITS).filter((name) => name in (own ?? {}));
  if (!names.length) return t("asOthers");
  const offText = (name) =>
    name === "passes_required" ? t("rule.without_passes") : `${t(`rule.${name}`)}: ${t("off")}`;
  const texts = names
    .filter((name) => own[name] || general[name])
    .map((name) => (own[name] ? limitText(name, own[name]) : offText(name)));
  return texts.join(" · ") || t("noLimits");
}

/**
 * Turn on "one seat at a time" when a desk begins to cost a pass, as the cluster would, and warn if it is turned off
 * again: one day pass would then cover any number of desks. `named` returns a field's current control, if the form
 * has the field.
 */
export function linkOneSeat(nodes, named, hasPaidZone) {
  const warning = el("p", { class: "note warn", role: "status" });
  const isOn = (name) => named(name)?.read();
  const update = () => {
    const isShared = isOn("passes_required") && !isOn("desks_by_hour") && !isOn("one_seat_at_a_time");
    warning.textContent = isShared ? t("severalSeats") : "";
    warning.hidden = !isShared;
    named("one_seat_at_a_time").node.append(warning);
  };
  const follow = ({ target }) => {
    const beginsPasses = target === named("passes_required")?.input && isOn("passes_required");
    const beginsDays = target === named("desks_by_hour")?.input && !isOn("desks_by_hour");
    if (beginsPasses || (beginsDays && (isOn("passes_required") || hasPaidZone)))
      named("one_seat_at_a_time").input.checked = true;
    update();
  };
  for (const node of nodes) node.addEventListener("input", follow);
  update();
}

/** Build the control for one field of a policy. */
export function limitSetting(name, value) {
  const { units, usual } = LIMITS[name];
  if (units) return numberSetting(name, value, { units, usual });
  return switchSetting(name, value, name === "desks_by_hour" ? t("desksByHourHint") : "");
}

/** Split the rows of a policy's form into the `common` ones and the `rare` ones, which are folded unless one `isShown`. */
export function arranged(rows, isShown) {
  const rare = rows.filter(({ name }) => LIMITS[name].rare);
  return {
    common: rows.filter((row) => !rare.includes(row)).map((row) => row.node),
    rare: folded(
      t("moreLimits"),
      el(
        "div",
        {},
        rare.map((row) => row.node),
      ),
      rare.some(isShown),
    ),
  };
}

/**
 * Build the form fields of a space's policy for desks or rooms. Returns the `common` fields, the `rare` fields, `read()`,
 * `requireOneSeat()` and `refusesOneSeat()`, which says whether the user has turned "one seat at a time" off.
 */
export function limitFields(
  policy,
  { ofSpace = false, hasPaidZone = false, without = /** @type {string[]} */ ([]) } = {},
) {
  /** @type {any[]} */
  const all = Object.keys(LIMITS)
    .filter((name) => (ofSpace || !LIMITS[name].spaceOnly) && !without.includes(name))
    .map((name) => limitSetting(name, policy?.[name]));
  const named = (wanted) => all.find(({ name }) => name === wanted);
  const oneSeat = named("one_seat_at_a_time");
  let isPressed = false;
  if (oneSeat) {
    linkOneSeat(
      all.map((setting) => setting.node),
      named,
      hasPaidZone,
    );
    oneSeat.input.addEventListener("input", () => {
      isPressed = true;
    });
  }
  return {
    ...arranged(all, (setting) => setting.read()),
    read: () => Object.fromEntries(all.map((setting) => [setting.name, setting.read()])),
    requireOneSeat: () => oneSeat.read() || oneSeat.input.click(),
    refusesOneSeat: () => isPressed && !oneSeat.read(),
  };
}
