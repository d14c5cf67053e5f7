// The one rule by which Book, Move and the front desk pick a desk for the user.

import { byName } from "../../lib/names.js";
import { boothTest } from "../../lib/plan/geometry.js";

const SEED = "book.seed";

/** Return this device's random number. It is stored, so that a reload suggests the same desk. */
export function deviceSeed() {
  localStorage[SEED] ??= Math.floor(Math.random() * 1e9);
  return Number(localStorage[SEED]);
}

/** Return the test of whether a seat has all the features of `model`. */
export const hasFeaturesOf = (model) => (seat) =>
  model.attributes.every((attribute) => seat.attributes.includes(attribute));

/** Return the tests that a good desk passes, the most important first. `model` is the desk to resemble, if any. */
function virtues(space, model, closedZones) {
  const approvalZones = space.zone_rules.filter((rule) => rule.approval_minutes).map((rule) => rule.zone);
  const paidZones = space.zone_rules.filter((rule) => rule.passes_required).map((rule) => rule.zone);
  const isBooth = boothTest(space.seats);
  const isOpen = (seat) => !closedZones.includes(seat.zone);
  const needsNoApproval = (seat) => !approvalZones.includes(seat.zone);
  const costsNoExtra = (seat) => space.policy.passes_required || !paidZones.includes(seat.zone);
  const isNoBooth = (seat) => !isBooth(seat);
  const sparesAccessible = (seat) => !seat.attributes.includes("accessible");
  if (!model) return [isOpen, needsNoApproval, costsNoExtra, isNoBooth, sparesAccessible];
  return [
    (seat) => isOpen(seat) || seat.zone === model.zone,
    (seat) => needsNoApproval(seat) || !needsNoApproval(model),
    (seat) => costsNoExtra(seat) || !costsNoExtra(model),
    (seat) => isNoBooth(seat) === isNoBooth(model),
    (seat) => sparesAccessible(seat) === sparesAccessible(model),
    hasFeaturesOf(model),
    ...model.attributes.map((attribute) => (seat) => seat.attributes.includes(attribute)),
    (seat) => seat.floor === model.floor,
    (seat) => seat.zone === model.zone,
  ];
}

/**
 * Return the best of the `free` seats of a space, or undefined if there is none. That is the first of `wantedIds` that
 * is free, or else a seat like the first of them. Devices pick differently among equally good seats, so that people who
 * book at the same moment rarely race for one desk.
 * @param {any} space
 * @param {any[]} free
 * @param {(string | undefined)[]} wantedIds
 * @param {{ seed?: number, closedZones?: string[] }} options `closedZones` are those in which only staff
 * could book for the person.
 */
export function bestDesk(space, free, wantedIds = [], { seed = deviceSeed(), closedZones = [] } = {}) {
  const byId = new Map(free.map((seat) => [seat.id, seat]));
  const wantedId = wantedIds.find((id) => byId.has(id));
  if (wantedId) return byId.get(wantedId);
  const modelId = wantedIds.find(Boolean);
  const model = space.seats.find(({ id }) => id === modelId);
  let best = free;
  for (const virtue of virtues(space, model, closedZones)) if (best.some(virtue)) best = best.filter(virtue);
  // The order of the labels depends on the language, and that of the IDs does not.
  return best.toSorted((one, other) => byName(one.id, other.id))[seed % best.length];
}
