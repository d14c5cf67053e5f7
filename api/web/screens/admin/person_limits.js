// A person's card of limits: their own limits in each space, and the period in which they are barred from booking.

import { rowButton } from "../../lib/components.js";
import { controlRow, el } from "../../lib/dom.js";
import { readFresh } from "../../lib/edits.js";
import { form, t } from "../../lib/forms.js";
import { groupPoliciesOf, inheritedPolicy, ownFields } from "../../lib/policies.js";
import { adminPath, api } from "../../lib/requests.js";
import { nameOf } from "../../lib/session.js";
import { spaces } from "../../lib/spaces.js";
import { nearMoment } from "../../lib/time.js";
import { button } from "../../lib/ui.js";
import { dateRange } from "../mine/assignments.js";
import { showWarnings } from "../passes/parts.js";
import { adminList, section } from "./common.js";
import { limitsText } from "./limits.js";
import { limitEdits, promptForLimits, setsAnything } from "./own_limits.js";

const save = (who, body) => api.post(adminPath("users", who.id, "limits"), body).then(showWarnings);

const ownIn = ({ policies }, space) =>
  ownFields(policies.find(({ space_id: id }) => id === space.id)?.policy);

/** Return, for each field that one of the person's groups sets, the group that decides it. */
function sourcesOf(space, who) {
  const entries = groupPoliciesOf(space, who).reverse();
  return Object.fromEntries(
    entries.flatMap(({ group, policy }) => Object.keys(ownFields(policy)).map((name) => [name, group])),
  );
}

async function edit(who, space) {
  const before = ownIn(who.limits, space);
  const after = await promptForLimits(`${nameOf(who)} · ${space.name}`, before, inheritedPolicy(space, who), {
    sources: sourcesOf(space, who),
    hasPaidZone: space.zone_rules.some((rule) => rule.passes_required),
  });
  if (!after) return;
  // The request lists every space with own limits, and an empty policy leaves a space as it is.
  const { limits } = await readFresh(adminPath("users", who.id));
  const others = limits.policies.filter(({ space_id: id }) => id !== space.id);
  const policies = others.map(({ space_id }) => ({ space_id, policy: {} }));
  const policy = limitEdits(before, after);
  if (setsAnything(ownIn(limits, space), policy)) policies.push({ space_id: space.id, policy });
  await save(who, { policies });
}

function spaceRow(who, space, draw) {
  const own = ownIn(who.limits, space);
  const deciding = Object.entries(sourcesOf(space, who)).filter(([name]) => !(name in own));
  const groups = groupPoliciesOf(space, who)
    .map(({ group }) => group)
    .filter((group) => deciding.some(([, source]) => source.id === group.id));
  const texts = [
    (Object.keys(own).length > 0 || !groups.length) && limitsText(own, inheritedPolicy(space, who)),
    groups.length > 0 && t("limitsOfGroups", { names: groups.map(({ name }) => name).join(", ") }),
  ];
  return el(
    "li",
    { data: { space: space.id } },
    el("b", { text: space.name }),
    el("span", { text: texts.filter(Boolean).join(" · ") }),
    rowButton(t("edit"), space.name, () => edit(who, space).then(draw), "quiet"),
  );
}

function promptForBan(who) {
  const days = dateRange();
  return form({
    title: t("bar"),
    danger: true,
    content: [el("p", { text: t("barHint") }), days.node],
    work: () => {
      const [first, last] = Object.values(days.read()).map((date) => new Date(`${date}T00:00`));
      last.setDate(last.getDate() + 1); // include the whole last day, in the browser's time zone
      return save(who, { barred: { starts_at: first.toISOString(), ends_at: last.toISOString() } });
    },
  });
}

/** Build the card. `draw` reads and shows the person again. */
export async function limitsCard(who, draw) {
  const { barred } = who.limits;
  const banText = barred
    ? t("barredFrom", { from: nearMoment(barred.starts_at), to: nearMoment(barred.ends_at) })
    : t("notBarred");
  const banButton = barred
    ? button(t("unbar"), () => save(who, { barred: null }).then(draw), "quiet", { "data-writes": true })
    : button(t("bar"), async () => (await promptForBan(who)) && draw(), "quiet");
  return section(
    t("personLimits"),
    "",
    adminList((await spaces()).map((space) => spaceRow(who, space, draw))),
    el("p", { text: banText }),
    controlRow(banButton),
  );
}
