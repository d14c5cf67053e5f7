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
 * the order, which decides between two groups of one person. `refresh()` describes the rows anew.
 */
function draftList({ kind, rows, stored, describe, edit }) {
  const draft = new Map();
  const read = () => new Map([...new Map([...stored(), ...draft])].filter(([, value]) => value));
  const noted = el("input", { type: "hidden", value: JSON.stringify([...read()]) }); // makes the form unsaved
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
      draft.set(row.key, value);
      refresh();
      noted.value = JSON.stringify([...read()]);
      noted.dispatchEvent(new Event("input", { bubbles: true }));
    };
    return el(
      "li",
      { data: { [kind]: row.key } },
      el("b", { text: row.name }),
      texts.get(row.key),
      button(t("edit"), open, "quiet", { "aria-label": `${t("edit")}: ${row.name}` }),
    );
  });
  return { nodes: [items.length > 0 && el("ul", { class: "admin-list" }, items), noted], read, refresh };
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

/** Who may book in each zone. `read()` gives `zone_rules`. Calls `onPasses` when a zone starts to require them. */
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
      [...read().values()].map((each) => sent({ ...each, groups: each.groups.map((group) => group.id) })),
  };
}

/**
 * Groups with limits of their own, which start as a copy of `general()`. `read()` gives `group_policies`. When the
 * form turns passes on, these groups pay too, unless they are exempted explicitly.
 */
export function groupLimits(held, groups, general) {
  const paying = { passes_required: true, one_seat_at_a_time: true };
  const waived = new Set(); // the groups whose "Books without passes" was switched on here
  const follow = (id, policy) =>
    policy &&
    general().passes_required &&
    !held.space.policy.passes_required &&
    !waived.has(id) &&
    !policy.passes_required
      ? { ...policy, ...paying }
      : policy;
  const stored = () => new Map(held.space.group_policies.map((each) => [each.group.id, each.policy]));
  const { nodes, read, refresh } = draftList({
    kind: "group",
    rows: groups.map(({ id, name }) => ({ key: id, name })),
    stored,
    describe: (policy, id) => limitsText(follow(id, policy), general()),
    async edit({ key, name }, before) {
      const policy = await promptForPolicy(name, follow(key, before), general(), t("done"));
      if (policy && general().passes_required && !policy.passes_required) waived.add(key);
      return policy;
    },
  });
  const hint = el("p", { class: "note", text: t(groups.length ? "groupLimitsHint" : "noGroups") });
  return {
    node: folded(t("groupLimits"), [hint, nodes], stored().size > 0),
    read: () => [...read()].map(([group, policy]) => ({ group, policy: sent(follow(group, policy)) })),
    refresh,
  };
}
