// A space's Rules tab: limits, check-in, zones, groups and day parts, in one form with a single Save button.

import { errorMessage, ValidationError } from "../../lib/components.js";
import { el, fill, find, noteLine, stack } from "../../lib/dom.js";
import { mergedBy } from "../../lib/edits.js";
import { changedOf, clockInput, clockOf, endClockOf, field, folded, settings, t } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { button, toast } from "../../lib/ui.js";
import { change } from "./common.js";
import { groupLimits, zoneRules } from "./exceptions.js";
import { MAX_DAY_PARTS, MAX_GRACE_MINUTES } from "./facts.js";
import { limitFields } from "./limits.js";
import { numberSetting, UNITS } from "./sentences.js";

const CHECK_IN = { units: UNITS.time, usual: 15, max: MAX_GRACE_MINUTES };

/** Build the editor for day parts: named time ranges, such as "Morning", that users can book as a unit. */
function dayParts(known) {
  const list = stack();
  const count = () => {
    more.disabled = list.children.length >= MAX_DAY_PARTS;
  };
  const row = ({ name, starts, ends }) => {
    const remove = () => {
      line.remove();
      count();
      more.focus();
    };
    const line = el(
      "div",
      { class: "row admin-line" },
      field(t("name"), el("input", { name: "part", required: true, maxlength: 64, value: name })),
      field(translate("book.from"), clockInput(starts, translate("book.from"), { name: "starts" })),
      field(t("partEnds"), clockInput(ends, t("partEnds"), { name: "ends" })),
      button(t("remove"), remove, "quiet"),
    );
    return line;
  };
  const add = () => {
    const line = row({ name: "", starts: "", ends: "" });
    list.append(line);
    find(line, "input").focus();
    count();
  };
  const more = button(t("addDayPart"), add);
  list.append(...known.map(row));
  count();
  const read = () =>
    [...list.children].map((line) => {
      const [name, from, to] = ["part", "starts", "ends"].map((each) => find(line, `[name=${each}]`).value);
      const [starts, ends] = [clockOf(from), endClockOf(to)];
      if (ends <= starts) throw new ValidationError(t("endsTooEarly", { name }));
      return { name, starts, ends };
    });
  const hint = noteLine(t("dayPartsHint"));
  return { node: folded(t("dayParts"), [hint, list, el("div", {}, more)], known.length > 0), read };
}

export default async function rules(body, held, redraw) {
  const checkInPath = `/spaces/${encodeURIComponent(held.id)}/checkin`;
  const [checkInRule, groups] = await Promise.all([
    api.get(`/api/v1${checkInPath}`),
    api.get("/api/v1/admin/groups"),
  ]);
  const hasPaidZone = held.space.zone_rules.some((rule) => rule.passes_required);
  const limits = limitFields(held.space.policy, { ofSpace: true, hasPaidZone });
  const checkIn = numberSetting("grace", checkInRule.grace_minutes, CHECK_IN);
  const zones = zoneRules(held, groups.items, limits.requireOneSeat);
  const ofGroups = groupLimits(held, groups.items, limits.read);
  const parts = dayParts(held.space.day_parts);
  const read = () => ({
    policy: limits.read(),
    zone_rules: zones.read(),
    group_policies: ofGroups.read(),
    day_parts: parts.read(),
  });
  let saved = read();
  let savedGrace = checkIn.read();

  /** Build a request body with only the settings edited in this form, so that concurrent changes to other settings are kept. */
  const patch = (names) => {
    const now = read();
    now.policy = changedOf(saved.policy, now.policy);
    now.day_parts = mergedBy("name", saved.day_parts, now.day_parts, held.space.day_parts);
    const edits = Object.fromEntries(names.map((name) => [name, now[name]]));
    // Without this, the cluster would turn the limit on together with passes.
    if (limits.refusesOneSeat()) edits.policy = { ...now.policy, one_seat_at_a_time: false };
    return edits;
  };

  // The check-in rule is saved by a second request, which can fail after the first request has succeeded.
  const store = async () => {
    const [names, grace] = [Object.keys(changedOf(saved, read())), checkIn.read()];
    if (!names.length && grace === savedGrace) return toast(t("nothingChanged"));
    if (names.length) {
      if (!(await change(held, { body: () => patch(names), title: t("tab.rules") }))) return null;
      saved = read();
    }
    if (grace !== savedGrace) {
      try {
        await api.post(`/api/v1/admin${checkInPath}`, { grace_minutes: grace });
      } catch (problem) {
        // Only a 4xx is a definite refusal; after any other error the change may have been applied.
        const isRefused = problem.status >= 400 && problem.status < 500;
        if (!isRefused) savedGrace = Number.NaN;
        if (!names.length) throw problem;
        throw new ValidationError(
          `${t(isRefused ? "checkInNotSaved" : "checkInUnknown")} ${errorMessage(problem)}`,
        );
      }
    }
    toast(t("saved"));
    return redraw();
  };
  const content = [
    noteLine(t("rulesHint")),
    el(
      "div",
      { on: { change: ofGroups.refresh } },
      limits.common,
      checkIn.node,
      limits.rare,
      zones.node,
      ofGroups.node,
      parts.node,
    ),
  ];
  fill(body, settings(content, store));
}
