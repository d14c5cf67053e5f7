// The spaces there are, read once and again when one changes; and how a booking is named to people.

import { apiRequest } from "./api.js";
import { follow, onReset } from "./event_stream.js";
import { onLanguage } from "./i18n.js";
import { onUser } from "./session.js";
import { dayName, localText, spanName, useZones } from "./time.js";

let reading = null;
let known = [];

const again = () => {
  reading = null;
};
follow(["deskraft.space", "deskraft.seat"], (event) => {
  if (event.type !== "deskraft.seat.state") again();
});
onReset(again);
if (document.documentElement.dataset.sample) onLanguage(again);
onUser(again); // some seats are shown to some people only

/** All spaces, as GET /api/v1/spaces tells them. */
export function spaces() {
  reading ??= apiRequest("GET", "/api/v1/spaces").then(
    (answer) => {
      known = answer.body.items;
      useZones(known.map((each) => each.timezone));
      return known;
    },
    (error) => {
      again();
      throw error;
    },
  );
  return reading;
}

/** How long one booking of a space may take for most people, in minutes; Infinity: as long as they like. */
export const longestMinutes = ({ policy }) =>
  Math.min(
    ...["longest_minutes", "daily_minutes", "weekly_minutes", "monthly_minutes"]
      .map((name) => policy[name])
      .filter(Boolean),
  );

/** The policy of a space for a user's group, or else for everybody, or that of a room; null for its staff. */
export function policyOf(space, who, seat) {
  if (!space || who?.role === "admin" || who?.staff_of.includes(space.id)) return null;
  if (seat?.capacity) return space.room_policy ?? {};
  const mine = (each) => who?.groups.some((group) => group.id === each.group.id);
  return space.group_policies.find(mine)?.policy || space.policy;
}

/**
 * Whether staff has to approve what one books on a seat, as far as the page knows: some people have rules of
 * their own.
 */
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

/** Whether a booking has its seat: it is confirmed, or waits for approval. */
export const isLive = ({ status }) => status === "confirmed" || status === "requested";

/** One that has been read; undefined when there is none of that id. */
export const spaceOf = (id) => known.find((each) => each.id === id);

// The own fields of a space. A member that is not upgraded yet tells of none.

export const fieldsOf = (space) => space?.seat_fields ?? [];

const amount = ({ unit }, value) => (unit ? `${value} ${unit}` : String(value));

/** What a seat has of them: ["Standing desk", "Screen: 27 in"]. */
export const fieldTexts = (space, seat) =>
  fieldsOf(space).flatMap((each) => {
    const value = seat.fields?.[each.id];
    if (value === undefined) return [];
    return [value === true ? each.name : `${each.name}: ${amount(each, value)}`];
  });

const partsOf = (condition) => /^([^=<>]+)(?:(=|>=|<=)(.*))?$/s.exec(condition) ?? [];

/** Whether a seat is as a condition wants it, such as "standing", "screen>=27" or "side=north". */
export function fits(seat, condition) {
  const [, id, sign, wanted] = partsOf(condition);
  const value = seat.fields?.[id];
  if (value === undefined) return false;
  if (sign === ">=") return value >= Number(wanted);
  if (sign === "<=") return value <= Number(wanted);
  return String(value) === (wanted ?? "true");
}

/** The same condition in words. */
export function conditionText(space, condition) {
  const [, id, sign, wanted] = partsOf(condition);
  const known = fieldsOf(space).find((each) => each.id === id);
  if (!known) return condition;
  const how = { ">=": "≥ ", "<=": "≤ " }[sign] ?? "";
  return sign ? `${known.name}: ${how}${amount(known, wanted)}` : known.name;
}

/** On which floors these seats stand, "" being the one without a name. */
export const floorsOf = (seats) =>
  [...new Set(seats.map((seat) => seat.floor ?? ""))].sort((one, other) =>
    one.localeCompare(other, undefined, { numeric: true }),
  );

/** The picture behind the plan of a floor, with its address; undefined when there is none. */
export function pictureOf(space, floor) {
  const found = (space.pictures ?? []).find((each) => (each.floor ?? "") === floor);
  if (!found) return undefined;
  const asked = new URLSearchParams({ floor, revision: found.revision });
  return { ...found, address: `/api/v1/spaces/${encodeURIComponent(space.id)}/picture?${asked}` };
}

/** What a seat is called. */
export const labelOf = (spaceId, seatId) =>
  spaceOf(spaceId)?.seats.find((each) => each.id === seatId)?.label || seatId;

/**
 * "A3, 1 дек. 2026 г., 10:00–12:00 (Москва, UTC+3)" of anything with space_id, seat_id, starts_at, ends_at: a
 * booking, an alternative, the data of an event.
 */
export function placeName({
  space_id: spaceId,
  seat_id: seatId,
  seat_label: label = "",
  starts_at: from,
  ends_at: to,
}) {
  const zone = spaceOf(spaceId)?.timezone || "UTC";
  const [begin, end] = [from, to].map((each) =>
    each.endsWith("Z") ? localText(Date.parse(each), zone) : each,
  ); // events are told in UTC
  return `${seatId ? labelOf(spaceId, seatId) : label}, ${dayName(begin)}, ${spanName(begin, end, zone)}`;
}
