// The parts of the Rules form for zones and groups. Their dialogs edit a draft, which the form's Save stores.

import { el } from "../../lib/dom.js";
import { button, check, fill, folded, form, href, sent, t, whoseText } from "./common.js";
import { limitsText, promptForPolicy } from "./limits.js";
import { numberSetting, switchSetting, UNITS } from "./sentences.js";

/**
 * Rows with an Edit button each. `rows`: [{key, name}]; `stored()`: a Map of the values by key, as last read;
 * `edit(row, value)` resolves with a new value, null for none, or undefined.
 *
 * `read()` lays the draft over `stored()`, so another administrator's change of another row is kept, and so is
 * the order, which decides between two groups of one person.
 */
function draftList({ kind, rows, stored, describe, edit }) {
  const draft = new Map();
  const read = () => new Map([...new Map([...stored(), ...draft])].filter(([, value]) => value));
  const noted = el("input", { type: "hidden", value: JSON.stringify([...read()]) }); // makes the form unsaved
  const items = rows.map((row) => {
    const text = el("span", { text: describe(read().get(row.key)) });
    const open = async () => {
      const value = await edit(row, read().get(row.key));
      if (value === undefined) return;
      draft.set(row.key, value);
      fill(text, describe(value));
      noted.value = JSON.stringify([...read()]);
      noted.dispatchEvent(new Event("input", { bubbles: true }));
    };
    return el(
      "li",
      { data: { [kind]: row.key } },
      el("b", { text: row.name }),
      text,
      button(t("edit"), open, "quiet", { "aria-label": `${t("edit")}: ${row.name}` }),
    );
  });
  return { nodes: [items.length > 0 && el("ul", { class: "admin-list" }, items), noted], read };
}

/** Ask which groups a zone is for, and whether staff approves bookings there. */
async function promptForZone(zone, known, groups) {
  const ticks = groups.map(({ id }) =>
    el("input", { type: "checkbox", checked: known?.groups.some((group) => group.id === id) }),
  );
  const chosen = () => groups.filter((_, at) => ticks[at].checked);
  const time = { units: UNITS.longTime, usual: 1440 };
  const release = numberSetting("release_minutes", known?.release_minutes, { ...time, step: 5 });
  const hidden = switchSetting("hidden", known?.hidden);
  const approval = numberSetting("approval_minutes", known?.approval_minutes, time);
  const passes = switchSetting("passes_required", known?.passes_required);
  const reserved = el("fieldset", { "aria-label": t("groups") }, release.node, hidden.node);
  const update = () => {
    reserved.hidden = reserved.disabled = !chosen().length;
  };
  for (const each of ticks) each.addEventListener("change", update);
  update();
  const rule = await form({
    title: t("zoneOf", { zone }),
    send: t("done"),
    content: [
      el("p", { text: t(groups.length ? "zoneHint" : "zoneNeedsGroups") }),
      groups.length
        ? el(
            "div",
            {},
            groups.map((each, at) => check(each.name, ticks[at])),
          )
        : el("a", { href: href("groups"), text: t("groups") }),
      el("div", {}, reserved, approval.node, passes.node),
    ],
    work: async () => ({
      zone,
      groups: chosen(),
      ...(chosen().length ? { release_minutes: release.read(), hidden: hidden.read() } : {}),
      approval_minutes: approval.read(),
      passes_required: passes.read(),
    }),
  });
  return rule && (rule.groups.length || rule.approval_minutes || rule.passes_required ? rule : null);
}

/** Who may book in each zone. `read()` gives `zone_rules`. */
export function zoneRules(held, groups) {
  const stored = () => new Map(held.space.zone_rules.map((each) => [each.zone, each]));
  const names = [...new Set([...held.space.zones, ...stored().keys()])].sort();
  const { nodes, read } = draftList({
    kind: "zone",
    rows: names.map((name) => ({ key: name, name })),
    stored,
    describe: whoseText,
    edit: ({ name }, known) => promptForZone(name, known, groups),
  });
  const hint = el("p", { class: "note", text: t(names.length ? "zonesHint" : "noZones") });
  return {
    node: folded(t("zones"), [hint, nodes], stored().size > 0),
    read: () =>
      [...read().values()].map((each) => sent({ ...each, groups: each.groups.map((group) => group.id) })),
  };
}

/** Groups with limits of their own, which start as a copy of `general()`. `read()` gives `group_policies`. */
export function groupLimits(held, groups, general) {
  const stored = () => new Map(held.space.group_policies.map((each) => [each.group.id, each.policy]));
  const { nodes, read } = draftList({
    kind: "group",
    rows: groups.map(({ id, name }) => ({ key: id, name })),
    stored,
    describe: limitsText,
    edit: ({ name }, known) => promptForPolicy(name, known ?? general(), t("done")),
  });
  const hint = el("p", { class: "note", text: t(groups.length ? "groupLimitsHint" : "noGroups") });
  return {
    node: folded(t("groupLimits"), [hint, nodes], stored().size > 0),
    read: () => [...read()].map(([group, policy]) => ({ group, policy: sent(policy) })),
  };
}
