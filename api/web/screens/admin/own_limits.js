// The dialog for the limits of a group or person. Each field shows the value in force, and is inherited until it is edited.

import { el, fill, noteLine } from "../../lib/dom.js";
import { check, form, t } from "../../lib/forms.js";
import { button } from "../../lib/ui.js";
import { arranged, LIMITS, limitSetting, linkOneSeat } from "./limits.js";
import { switchSetting } from "./sentences.js";

const ONE_SEAT = "one_seat_at_a_time";

/** Return the request's `policy` that leads from the set fields `before` to `after`. Null makes a field inherit. */
export function limitEdits(before, after) {
  const edited = Object.keys({ ...before, ...after }).filter((name) => before[name] !== after[name]);
  return Object.fromEntries(edited.map((name) => [name, after[name] ?? null]));
}

/** Return whether any field is still set after `edits` are applied to the set fields `stored`. */
export const setsAnything = (stored, edits) =>
  Object.values({ ...stored, ...edits }).some((value) => value !== null);

/** Build the "Books without passes" switch, the inverse of `passes_required`. */
function waiverSetting(isRequired) {
  const waiver = switchSetting("without_passes", !isRequired, t("withoutPassesHint"));
  return { ...waiver, read: () => !waiver.read() };
}

/** Build one field: its control, and a line that says where an inherited value comes from, or offers to inherit again. */
function inheritingRow(name, own, inherited, source) {
  const node = el("div");
  const status = el("p", { class: "note admin-origin" });
  const row = { name, node, setting: /** @type {any} */ (null), isPinned: name in own };
  const isSet = () => row.isPinned || Number(row.setting.read()) !== Number(inherited ?? 0);
  const show = (value) => {
    row.setting = name === "passes_required" && inherited ? waiverSetting(value) : limitSetting(name, value);
    row.setting.node.append(status);
    fill(node, row.setting.node);
  };
  const inherit = () => {
    row.isPinned = false;
    show(inherited);
    node.dispatchEvent(new Event("input", { bubbles: true }));
    node.querySelector("input")?.focus();
  };
  const reset = button(t("inherit"), inherit, "quiet", { "aria-description": t(`rule.${name}`) });
  const origin = el("span", { text: source ? t("inheritedFrom", source) : t("inheritedFromSpace") });
  status.append(origin, reset);
  const refresh = () => {
    origin.hidden = isSet();
    reset.hidden = !isSet();
  };
  show(name in own ? own[name] : inherited);
  return Object.assign(row, { isSet, refresh });
}

/**
 * Prompt for the limits of a group or person, which set the fields `own` over `general`. `sources` maps a field of
 * `general` to the group that it comes from. Resolves with the fields that are set, or undefined if the dialog is dismissed.
 */
export async function promptForLimits(
  title,
  own,
  general,
  { sources = {}, hasPaidZone = false, send = t("save") },
) {
  const rows = Object.keys(LIMITS)
    .filter((name) => !LIMITS[name].spaceOnly)
    .map((name) => inheritingRow(name, own, general[name], sources[name]));
  const named = (wanted) => rows.find(({ name }) => name === wanted);
  linkOneSeat(
    rows.map(({ node }) => node),
    (name) => named(name)?.setting,
    hasPaidZone,
  );
  const { common, rare } = arranged(rows, (row) => row.isSet() || row.setting.read());
  const limits = el("fieldset", { "aria-label": t("ownLimits") }, common, rare);
  const refresh = () => {
    for (const row of rows) row.refresh();
  };
  limits.addEventListener("input", ({ target }) => {
    // The cluster would turn an inherited "one seat at a time" on again with passes.
    const oneSeat = named(ONE_SEAT);
    if (oneSeat && target === oneSeat.setting.input && !oneSeat.setting.read()) oneSeat.isPinned = true;
    refresh();
  });
  refresh();
  const hasOwn = el("input", { type: "checkbox", checked: true });
  hasOwn.addEventListener("change", () => {
    limits.hidden = limits.disabled = !hasOwn.checked;
  });
  const read = () => rows.filter((row) => row.isSet()).map(({ name, setting }) => [name, setting.read()]);
  return form({
    title,
    send,
    content: [check(t("ownLimits"), hasOwn), noteLine(t("ownLimitsHint")), limits],
    work: async () => Object.fromEntries(hasOwn.checked ? read() : []),
  });
}
