// The zone and group sections of the Rules form. Their dialogs edit a draft, which is stored when the form is saved.

import { rowButton, ValidationError } from "../../lib/components.js";
import { el, fill, noteLine, optionsByName } from "../../lib/dom.js";
import { merged } from "../../lib/edits.js";
import { checkboxes, checkedIn, folded, form, t, whenChanged } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { ownFields } from "../../lib/policies.js";
import { filled } from "../../lib/requests.js";
import { adminList, adminRow, href, whoseText } from "./common.js";
import { limitsText } from "./limits.js";
import { limitEdits, promptForLimits, setsAnything } from "./own_limits.js";
import { numberSetting, switchSetting, UNITS } from "./sentences.js";

/**
 * Build a list of rows, each with an Edit button that changes a draft value. `rows` is [{key, name}]. `stored()`
 * returns a Map of the last loaded values by key. `edit(row, value)` resolves with the new value, null to remove it, or
 * undefined to cancel. `storedKey(key)` is a row's key in `stored()`, if another administrator can rename it.
 *
 * `read()` returns `stored()` overlaid with the draft. This preserves another administrator's changes to other fields,
 * and the order, which sets the priority for a user in two groups. `refresh()` updates the rows' descriptions.
 */
function draftList({ kind, rows, stored, describe, edit, storedKey = (key) => key }) {
  const draft = new Map();
  const loaded = new Map(); // the stored value from which each draft began
  const edited = () =>
    [...draft].map(([key, value]) => [
      storedKey(key),
      merged(loaded.get(key), value, stored().get(storedKey(key))),
    ]);
  const read = () =>
    new Map([...new Map([...stored(), .../** @type {any[]} */ (edited())])].filter(([, value]) => value));
  // A hidden input mirrors the draft, so that the form detects unsaved changes.
  const noted = el("input", { type: "hidden", value: JSON.stringify([...read()]) });
  const texts = new Map(rows.map(({ key }) => [key, el("span")]));
  const refresh = () => {
    const values = read();
    for (const [key, text] of texts) fill(text, describe(values.get(storedKey(key)), key));
  };
  refresh();
  const items = rows.map((row) => {
    const open = async () => {
      const value = await edit(row, read().get(storedKey(row.key)));
      if (value === undefined) return;
      loaded.set(row.key, stored().get(storedKey(row.key)));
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
      optionsByName(groups),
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
 * Return what a zone of the space `before` is called in the space `now`. Return null if its desks have
 * scattered, or have joined a zone that was there already.
 */
function nameNow(zone, before, now) {
  const ids = new Set(before.seats.filter((seat) => seat.zone === zone).map((seat) => seat.id));
  if (!ids.size || now.zones.includes(zone)) return zone;
  const [name, ...others] = new Set(now.seats.filter((seat) => ids.has(seat.id)).map((seat) => seat.zone));
  return name && !others.length && !before.zones.includes(name) ? name : null;
}

/**
 * Build the section for per-zone booking rules. `read()` returns `zone_rules`. `onPasses` is called when a zone is
 * changed to require passes.
 */
export function zoneRules(held, groups, onPasses) {
  const stored = () => new Map(held.space.zone_rules.map((each) => [each.zone, each]));
  const names = [...new Set([...held.space.zones, ...stored().keys()])].sort();
  const loadedSpace = held.space;
  const { nodes, read } = draftList({
    kind: "zone",
    rows: names.map((name) => ({ key: name, name })),
    stored,
    storedKey: (zone) => nameNow(zone, loadedSpace, held.space),
    describe: (rule) => whoseText(rule),
    async edit({ name }, before) {
      const rule = await promptForZone(name, before, groups);
      if (rule?.passes_required && !before?.passes_required) onPasses();
      return rule;
    },
  });
  const hint = noteLine(t(names.length ? "zonesHint" : "noZones"));
  return {
    node: folded(t("zones"), [hint, nodes], stored().size > 0),
    read: () =>
      [...read()].map(([zone, rule]) => {
        if (zone === null) throw new ValidationError(t("zoneGone", rule));
        return filled({ ...rule, zone, groups: rule.groups.map((group) => group.id) });
      }),
  };
}

/** Build the section for per-group limits, which go over `general()`. `read()` returns `group_policies` with only the edits. */
export function groupLimits(held, groups, general) {
  const stored = () =>
    new Map(held.space.group_policies.map(({ group, policy }) => [group.id, ownFields(policy)]));
  const loaded = stored();
  const edits = new Map();
  const { nodes, read, refresh } = draftList({
    kind: "group",
    rows: groups.map(({ id, name }) => ({ key: id, name })),
    stored,
    describe: (own) => limitsText(own, general()),
    async edit({ key, name }, before) {
      const hasPaidZone = held.space.zone_rules.some((rule) => rule.passes_required);
      const own = await promptForLimits(name, before ?? {}, general(), {
        hasPaidZone,
        send: translate("book.finish"),
      });
      if (own) edits.set(key, limitEdits(loaded.get(key) ?? {}, own));
      return own;
    },
  });
  const isKept = (group) => !edits.has(group) || setsAnything(stored().get(group), edits.get(group));
  const hint = noteLine(t(groups.length ? "groupLimitsHint" : "noGroups"));
  return {
    node: folded(t("groupLimits"), [hint, nodes], stored().size > 0),
    read: () => [...read().keys()].filter(isKept).map((group) => ({ group, policy: edits.get(group) ?? {} })),
    refresh,
  };
}
