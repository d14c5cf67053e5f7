// The desk that the page picks must be right for every device's seed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { bestDesk } from "../../api/web/screens/book/best_desk.js";

const seat = (id, zone = null) => ({ id, zone, attributes: [] });
const [open, paid, asked, reserved] = [
  seat("Z1"),
  seat("L1", "Lounge"),
  seat("Q1", "Quiet"),
  seat("E1", "Board"),
];
const neighbour = seat("E2", "Board");
const space = {
  policy: {},
  seats: [open, paid, asked, reserved, neighbour],
  zone_rules: [
    { zone: "Board", groups: [{ id: "execs" }] },
    { zone: "Quiet", groups: [], approval_minutes: 60 },
    { zone: "Lounge", groups: [], passes_required: true },
  ],
};

function picks(free, wantedIds, closedZones) {
  const pick = (_, seed) => bestDesk(space, free, wantedIds, { seed, closedZones }).id;
  return [...new Set(Array.from({ length: 60 }, pick))].sort();
}

test("a desk that the person could book alone comes first, also in place of a taken one", () => {
  const ranking = [open, paid, asked, reserved];
  for (const [at, best] of ranking.entries())
    for (const wantedIds of [[], at > 0 ? [open.id] : []])
      assert.deepEqual(picks(ranking.slice(at), wantedIds, ["Board"]), [best.id]);
});

test("a member of the zone's group gets its desk before one that needs approval", () => {
  assert.deepEqual(picks([asked, reserved], [], []), ["E1"]);
});

test("a person whom staff seated in a reserved zone stays in it", () => {
  assert.deepEqual(picks([open, neighbour], [reserved.id], ["Board"]), ["E2"]);
});
