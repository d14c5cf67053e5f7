// The texts of the cluster screen: the verdict, expiring certificates, the facts beside it, and the recent events.

import { el, fill, icon, quietLine, refill } from "../../lib/dom.js";
import { AUTHORITY_SETTING, NEW_AUTHORITY_PAGE, RENEWAL_PAGE } from "../../lib/facts.js";
import { knows, language, translate } from "../../lib/i18n.js";
import { localMoment, localText, timeName, zoneHere, zoneName } from "../../lib/time.js";

const SHOWN_SIGHTINGS = 12;
const LOOKS = { healthy: "well", attention: "worn", degraded: "worn", uncertain: "worn", unknown: "worn" };
const REMEDY_PAGES = { authority: NEW_AUTHORITY_PAGE, certificate: RENEWAL_PAGE };
const UNIT_SECONDS = { day: 86_400, hour: 3_600, minute: 60, second: 1 };

/** Show the name of a verdict's state in `box`, with a text that explains it. */
export function drawHealth(box, state, text) {
  const title = translate(`cluster.state.${state}`);
  if (box.textContent === title + text) return; // Screen readers would announce an unchanged message again.
  box.dataset.health = LOOKS[state] ?? "down";
  fill(
    box,
    el("p", {}, icon(state === "healthy" ? "check" : "warning"), el("strong", { text: title })),
    quietLine(text),
  );
}

/** Explain a node's verdict: the problems first, and then how many nodes may fail. */
export function verdictText(verdict) {
  const kinds = Map.groupBy(verdict.problems, (problem) => problem.kind);
  const sentences = [...kinds].map(([kind, problems]) =>
    translate(`cluster.problem.${kind}`, { who: problems.map((problem) => problem.node_id).join(", ") }),
  );
  // Only administrators see which disks are low.
  if (verdict.condition?.low_disks && !kinds.has("disk-low"))
    sentences.push(translate("cluster.lowDisks", { number: verdict.condition.low_disks }));
  if (verdict.leader_losses)
    sentences.push(translate("cluster.leaderLosses", { number: verdict.leader_losses }));
  if (verdict.time_ahead_seconds)
    sentences.push(translate("cluster.timeAhead", { gap: durationName(verdict.time_ahead_seconds) }));
  return [...sentences, toleranceText(verdict)].join(" ");
}

function toleranceText(verdict) {
  if (verdict.clock_alarm) return translate("cluster.clockJumpHint");
  if (verdict.state === "uncertain") return translate("cluster.uncertainHint");
  if (verdict.voters_up < verdict.majority) return translate("cluster.downHint", { count: verdict.majority });
  if (verdict.condition?.disks_full) return translate("cluster.disksFullHint");
  if (verdict.state === "unavailable")
    return translate(verdict.condition?.not_serving.length ? "cluster.failingHint" : "cluster.electing");
  if (verdict.may_fail) return translate("cluster.wellHint", { count: verdict.may_fail });
  if (verdict.voters_up > verdict.majority) return translate("cluster.halfWorkingHint");
  return translate(verdict.problems.length ? "cluster.edgeHint" : "cluster.noSpareHint");
}

function durationName(seconds) {
  const unit = Object.keys(UNIT_SECONDS).find((name) => seconds >= 2 * UNIT_SECONDS[name]) ?? "second";
  const format = new Intl.NumberFormat(language(), { style: "unit", unit, unitDisplay: "long" });
  return format.format(Math.round(seconds / UNIT_SECONDS[unit]));
}

/** Warn of the nodes' expiring certificates, in one paragraph for each remedy. */
export function drawExpiries(box, expiries) {
  const earliestFirst = expiries.toSorted(
    (one, other) => Date.parse(one.ends_at) - Date.parse(other.ends_at),
  );
  const byKind = Map.groupBy(earliestFirst, ({ setting }) =>
    setting === AUTHORITY_SETTING ? "authority" : "certificate",
  );
  const paragraphs = [...byKind].map(([kind, group]) =>
    el(
      "p",
      { class: group.some((expiry) => expiry.has_expired) ? "bad" : "warn" },
      `${expiryText(kind, group)} ${translate(`cluster.${kind}.remedy`)} `,
      el("code", { text: REMEDY_PAGES[kind] }),
    ),
  );
  refill(box, [], paragraphs); // Screen readers would announce a replaced paragraph again.
}

/** Return one sentence for each minute at which certificates of this kind end, with the nodes that have them. */
function expiryText(kind, expiries) {
  const byMoment = Map.groupBy(expiries, (expiry) => localMoment(expiry.ends_at));
  const sentences = [...byMoment].map(([when, group]) => {
    const who = [...new Set(group.map((expiry) => expiry.node_id))].sort().join(", ");
    const tense = group[0].has_expired ? "expired" : "expires";
    return translate(`cluster.${kind}.${tense}`, { who, when });
  });
  return sentences.join(" ");
}

/** Fill the list beside the verdict. `agreed` says whether the digests match at the log index `at`. */
export function drawFacts(facts, now, agreed, at) {
  const behindIds = now.members.filter((member) => member.isBehind).map((member) => member.id);
  const copies = behindIds.length && agreed !== "differ" ? "behind" : (agreed ?? "unknown");
  const hint = copies !== "equal" && translate(`cluster.${agreed ? copies : "unknown"}Hint`, { index: at });
  const text = translate(`cluster.${copies}`, { who: behindIds.join(", ") });
  const leader = fact(translate("cluster.leaderTitle"), now.leaderId ?? translate("cluster.nobody"));
  fill(facts, leader, fact(translate("cluster.digests"), text, hint, copies));
}

/** Fill the folded list with the numbers that only an upgrade or a bug report needs. */
export function drawInternals(facts, now) {
  const unknown = translate("cluster.unknown");
  fill(
    facts,
    ["version", "term", "commit"].map((name) => fact(translate(`cluster.${name}`), now[name])),
    fact(translate("cluster.page"), document.documentElement.dataset.program || unknown),
    now.members.map((member) =>
      fact(member.id, member.program ? translate("cluster.runs", member) : unknown),
    ),
  );
}

function fact(title, value, hint, copies) {
  const more = hint && el("small", { class: "quiet", text: hint });
  const details = el("dd", { class: "numbers", "data-copies": copies }, String(value), more);
  return el("div", {}, el("dt", { text: title }), details);
}

/** Fill `box` with the events that one node has observed. */
export function drawSightings(box, { node_id: id, items }) {
  const zone = zoneHere();
  const hint = translate("cluster.seenHint", { id, zone: zoneName(zone, localText(Date.now(), zone)) });
  // A node of a later release may report other kinds.
  const known = items.filter(({ kind }) => knows(`cluster.saw.${kind}`));
  const rows = known.slice(0, SHOWN_SIGHTINGS).map((sighting) => sightingRow(sighting, zone));
  fill(box, quietLine(hint), el("ol", { class: "sightings plain" }, ...rows));
}

function sightingRow({ at, kind, member_id: id }, zone) {
  const time = timeName(localText(Date.parse(at), zone).slice(11, 19));
  return el(
    "li",
    { data: { kind } },
    el("time", { class: "numbers quiet", datetime: at, text: time }),
    el("span", { text: translate(`cluster.saw.${kind}`, { id }) }),
  );
}
