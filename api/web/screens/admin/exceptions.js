// The zone and group sections of the Rules form. Their dialogs edit a draft, which is stored when the form is saved.

import { rowButton } from "../../lib/components.js";
import { el, fill } from "../../lib/dom.js";
import { merged } from "../../lib/edits.js";
import { translate } from "../../lib/i18n.js";
import { filled } from "../../lib/requests.js";
import {
  adminList,
  adminRow,
  checkboxes,
  checkedIn,
  folded,
  form,
  href,
  t,
  whenChanged,
  whoseText,
} from "./common.js";
import { limitsText, promptForPolicy } from "./limits.js";
import { numberSetting, switchSetting, UNITS } from "./sentences.js";

/**
 * Build a list of rows, each with an Edit button that changes a draft value. `rows` is [{key, name}]. `stored()`
 * returns a Map of the last loaded values by key. `edit(row, value)` resolves with the new value, null to remove it, or
 * undefined to cancel.
 *
 * `read()` returns `stored()` overlaid with the draft. This preserves another administrator's changes to other fields,
 * and the order, which sets the priority for a user in two groups. `refresh()` updates the rows' descriptions.
 */
function draftList({ kind, rows, stored, describe, edit }) {
  const draft = new Map();
  const loaded = new Map(); // the stored value from which each draft began
  const edited = () =>
    [...draft].map(([key, value]) => [key, merged(loaded.get(key), value, stored().get(key))]);
  const read = () =>
    new Map([...new Map([...stored(), .../** @type {any[]} */ (edited())])].filter(([, value]) => value));
  // A hidden input mirrors the draft, so that the form detects unsaved changes.
  const noted = el("input", { type: "hidden", value: JSON.stringify([...read()]) });
  const texts = new Map(rows.map(({ key }) => [key, el("span")]));
  const refresh = () => {
    const values = read();
    for (const [key, text] of texts) fill(text, describe(values.get(key), key));
  };
  refresh();
  const items = rows.map((row) => {
    const open = async () => {
      const value = await edit(row, read().get(row.key));
      if (value === undefined) return;
      loaded.set(row.key, stored().get(row.key));
      draft.set(row.key, value);
      refresh();
      noted.value = JSON.stringify([...read()]);
      noted.dispatchEvent(new Event("input", { bubbles: true }));
    };
    return adminRow(
      { [kind]: row.key },
      row.name,
      null,
      texts.get(row.key),
      rowButton(t("edit"), row.name, open, "quiet"),
    );
  });
  return { nodes: [items.length > 0 && adminList(items), noted], read, refresh };
}

/** Prompt for a zone's rule: which groups may book there, and whether bookings need staff approval or passes. */
async function promptForZone(zone, known, groups) {
  const ticks = el(
    "div",
    {},
    checkboxes(
      "groups",
      groups.map(({ id, name }) => [id, name]),
      known?.groups.map(({ id }) => id),
    ),
  );
  const chosen = () => groups.filter(({ id }) => checkedIn(ticks).includes(id));
  const time = { units: UNITS.longTime, usual: 1440 };
  const release = numberSetting("release_minutes", known?.release_minutes, { ...time, step: 5 });
  const hidden = switchSetting("hidden", known?.hidden);
  const approval = numberSetting("approval_minutes", known?.approval_minutes, time);
  const passes = switchSetting("passes_required", known?.passes_required);
  const reserved = el("fieldset", { "aria-label": t("groups") }, release.node, hidden.node);
  const update = () => {
    reserved.hidden = reserved.disabled = !chosen().length;
  };
  whenChanged([ticks], update);
  const rule = await form({
    title: t("zoneOf", { zone }),
    send: translate("book.finish"),
    content: [
      el("p", { text: t(groups.length ? "zoneHint" : "zoneNeedsGroups") }),
      groups.length ? ticks : el("a", { href: href("groups"), text: t("groups") }),
      el("div", {}, reserved, approval.node, passes.node),
    ],
    work: async () => ({
      zone,
      groups: chosen().map(({ id, name }) => ({ id, name })),
      release_minutes: (chosen().length && release.read()) || 0,
      hidden: chosen().length > 0 && hidden.read(),
      approval_minutes: approval.read() || 0,
      passes_required: passes.read(),
    }),
  });
  return rule && (rule.groups.length || rule.approval_minutes || rule.passes_required ? rule : null);
}

/**
 * Build the section for per-zone booking rules. `read()` returns `zone_rules`. `onPasses` is called when a zone is
 * changed to require passes.
 */
export function zoneRules(held, groups, onPasses) {
  const stored = () => new Map(held.space.zone_rules.map((each) => [each.zone, each]));
  const names = [...new Set([...held.space.zones, ...stored().keys()])].sort();
  const { nodes, read } = draftList({
    kind: "zone",
    rows: names.map((name) => ({ key: name, name })),
    stored,
    describe: (rule) => whoseText(rule),
    async edit({ name }, before) {
      const rule = await promptForZone(name, before, groups);
      if (rule?.passes_required && !before?.passes_required) onPasses();
      return rule;
    },
  });
  const hint = el("p", { class: "note", text: t(names.length ? "zonesHint" : "noZones") });
  return {
    node: folded(t("zones"), [hint, nodes], stored().size > 0),
    read: () =>
      [...read().values()].map((each) => filled({ ...each, groups: each.groups.map((group) => group.id) })),
  };
}

/**
 * Build the section for per-group limits, which start as a copy of `general()`. `read()` returns `group_policies`. If
 * the form turns on passes for the space, these groups require passes too, unless they are explicitly exempted.
 */
export function groupLimits(held, groups, general) {
  const paying = { passes_required: true, one_seat_at_a_time: true };
  const waived = new Set(); // IDs of the groups for which "Books without passes" was turned on in this form
  const follow = (id, policy) =>
    policy &&
    general().passes_required &&
    !held.space.policy.passes_required &&
    !waived.has(id) &&
    !policy.passes_required
      ? { ...policy, ...paying, desks_by_hour: general().desks_by_hour }
      : policy;
  const stored = () => new Map(held.space.group_policies.map((each) => [each.group.id, each.policy]));
  const { nodes, read, refresh } = draftList({
    kind: "group",
    rows: groups.map(({ id, name }) => ({ key: id, name })),
    stored,
    describe: (policy, id) => limitsText(follow(id, policy), general()),
    async edit({ key, name }, before) {
      const policy = await promptForPolicy(name, follow(key, before), general(), translate("book.finish"));
      if (policy && general().passes_required && !policy.passes_required) waived.add(key);
      return policy;
    },
  });
  const hint = el("p", { class: "note", text: t(groups.length ? "groupLimitsHint" : "noGroups") });
  return {
    node: folded(t("groupLimits"), [hint, nodes], stored().size > 0),
    read: () => [...read()].map(([group, policy]) => ({ group, policy: filled(follow(group, policy)) })),
    refresh,
  };
}
