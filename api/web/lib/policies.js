// Which of a space's booking policies applies to a user. The cluster decides; the page only predicts.

import { spaceOf } from "./spaces.js";

/** Return the fields that a group's or user's limits set, as the API shows them. The other fields are inherited. */
export function ownFields(limits) {
  const { inherited = {}, one_seat_everywhere: _, ...fields } = limits ?? {};
  return Object.fromEntries(Object.entries(fields).filter(([name]) => !(name in inherited)));
}

/** Return the entries of a space's `group_policies` for a user's groups. An earlier entry goes over a later one. */
export const groupPoliciesOf = (space, who) =>
  space.group_policies.filter(({ group }) => who?.groups.some(({ id }) => id === group.id));

/** Return the policy that a user has in a space without personal limits: the groups' limits over the space's. */
export function inheritedPolicy(space, who) {
  const ofGroups = groupPoliciesOf(space, who).map(({ policy }) => ownFields(policy));
  return Object.assign({}, space.policy, ...ofGroups.reverse());
}

/** Return a user's policy for a space's desks: the personal limits over the inherited ones, or those of the represented person. */
export const deskPolicy = (space, who) => ({
  ...inheritedPolicy(space, who),
  ...ownFields(who?.own_policies?.find((own) => own.space_id === space.id)?.policy),
  ...(who?.isActing && space.represented_policy),
});

/**
 * Return the policy that applies to a user and seat: the room policy for a room, else the user's desk policy.
 * Returns null for administrators and the space's staff.
 */
export function policyOf(space, who, seat) {
  if (!space || who?.role === "admin" || who?.staff_of.includes(space.id)) return null;
  if (seat?.capacity) return space.room_policy ?? {};
  return deskPolicy(space, who);
}

/** Return whether the user's booking of this seat would need staff approval. */
export function isApproved({ space_id: id, seat_id: seatId }, who) {
  const space = spaceOf(id);
  const seat = space?.seats.find((each) => each.id === seatId);
  const policy = policyOf(space, who, seat);
  if (!policy) return false;
  const zone = seat?.zone;
  return Boolean(
    policy.approval_minutes || space.zone_rules.find((each) => each.zone === zone)?.approval_minutes,
  );
}
