// Staff may book any seat for anybody. This module says which seats the person could not book alone.

import { clusterNow } from "../../lib/clock.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";

/** Return the names of the zones that are reserved for groups. All of them are closed to a guest. */
export const reservedZones = (space) =>
  space.zone_rules.filter(({ groups }) => groups.length).map(({ zone }) => zone);

/**
 * Resolve with the names of the zones that are closed to a member. If that is unknown, all reserved zones
 * count.
 */
export async function readClosedZones(space, member) {
  const reserved = reservedZones(space);
  if (!member || !reserved.length) return reserved;
  const path = `/api/v1/people/${encodeURIComponent(member.login)}`;
  const found = await api.get(path, { space_id: space.id }).catch(() => null);
  return found?.closed_zones ?? reserved;
}

/** Return those of the `closedZones` that have not yet opened to everybody for a booking from `startsAt`. */
export function stillClosed(space, closedZones, startsAt) {
  const isReleased = ({ release_minutes: minutes }) =>
    minutes > 0 && Date.parse(startsAt) - minutes * 60_000 <= clusterNow();
  return closedZones.filter(
    (zone) => !space.zone_rules.some((rule) => rule.zone === zone && isReleased(rule)),
  );
}

/** Append to a seat's `name` why the person could not simply book it. */
export function marked(name, space, seat, closedZones) {
  const rule = space.zone_rules.find(({ zone }) => zone === seat.zone);
  const marks = [
    closedZones.includes(seat.zone) && translate("book.state.reserved"),
    rule?.approval_minutes && translate("week.approval"),
  ];
  return [name, ...marks].filter(Boolean).join(" · ");
}
