// Admin forms for meeting rooms: the kind and capacity fields of a seat, and the tab with the room rules.

import { choice, el, fill, noteLine } from "../../lib/dom.js";
import { changedOf, field, settings, t, whenChanged } from "../../lib/forms.js";
import { numberInput, parseNumber } from "../../lib/number_input.js";
import { save } from "./common.js";
import { MAX_CAPACITY } from "./facts.js";
import { limitFields } from "./limits.js";
import { numberSetting, UNITS } from "./sentences.js";

export const USUAL_CAPACITY = 6;
// Limits that the room form omits. If a space requires passes, that setting also covers its rooms.
const FOR_DESKS = ["one_seat_at_a_time", "passes_required", "desks_by_hour"];

/**
 * Build the kind and capacity inputs, prefilled with the values that all `seats` share. `changesOf(seat)` returns the
 * changed properties for one seat.
 */
export function kindFields(seats) {
  const common = (name) => (seats.every((seat) => seat[name] === seats[0][name]) ? seats[0][name] : "");
  const isMixed = common("kind") === "";
  const kinds = ["desk", "room"].map((each) => [each, t(`kind.${each}`)]);
  const kind = choice(isMixed ? [["", t("desks.various")], ...kinds] : kinds, common("kind"), {
    name: "kind",
  });
  const capacity = numberInput({
    name: "capacity",
    min: 1,
    max: MAX_CAPACITY,
    value: common("capacity") ?? USUAL_CAPACITY,
    placeholder: common("capacity") === "" && t("desks.various"),
    required: seats.some((seat) => !seat.capacity),
  });
  const capacityField = field(t("column.capacity"), capacity, t("capacityHint"));
  const update = () => {
    capacityField.hidden = capacity.disabled = kind.value !== "room";
  };
  whenChanged([kind], update);
  return {
    nodes: [field(t("column.kind"), kind), capacityField],
    changesOf: (seat) =>
      changedOf(
        { kind: "desk", ...seat },
        {
          ...(kind.value && { kind: kind.value }),
          ...(kind.value === "room" && capacity.value && { capacity: parseNumber(capacity.value) }),
        },
      ),
  };
}

export default function roomRules(body, held, redraw) {
  const limits = limitFields(held.space.room_policy, { without: FOR_DESKS });
  const gap = numberSetting("room_gap_minutes", held.space.room_gap_minutes, {
    units: UNITS.time,
    usual: 15,
    max: 1440,
  });
  const [savedLimits, savedGap] = [limits.read(), gap.read()];
  const store = async () => {
    const policy = changedOf(savedLimits, limits.read());
    const patch = {
      ...(Object.keys(policy).length > 0 && { room_policy: policy }),
      ...(gap.read() !== savedGap && { room_gap_minutes: gap.read() }),
    };
    return save(held, { body: patch, title: t("tab.rooms") }, redraw);
  };
  const hint = noteLine(t("roomRulesHint"));
  fill(body, settings([hint, el("div", {}, gap.node, limits.common, limits.rare)], store));
}
