// What the screens of the door have in common: how a seat is now, in words, and a QR code.

import { el, svg } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { clock, dateOf, dayName, daysAfter, hoursName, today } from "../../lib/time.js";

const MARGIN = 4; // squares of white around a code, without which cameras do not find it

/** The date and the clock of an end: midnight is that of the day before it. */
const endOf = (instant) =>
  clock(instant) === "00:00" ? [daysAfter(dateOf(instant), -1), "24:00"] : [dateOf(instant), clock(instant)];

export const endClock = (instant) => endOf(instant)[1];

/** "Free until 14:00"; only "free" when that lasts beyond today. */
export function stateName({ state, until }, zone) {
  const [date, time] = until ? endOf(until) : [];
  const isToday = date === today(zone);
  if (!date || state === "reserved" || (state === "free" && !isToday)) return translate(`door.${state}`);
  return translate(`door.${state}Until`, { until: isToday ? time : `${dayName(date, "weekday")}, ${time}` });
}

/** "Then 14:00–15:00 A. L."; null where nothing is booked. */
export function nextName({ next }, zone) {
  if (!next) return null;
  const day = dateOf(next.starts_at) > today(zone) ? `${dayName(next.starts_at, "weekday")}, ` : "";
  return translate("door.next", {
    next: `${day}${hoursName(next.starts_at, next.ends_at)} ${next.who || ""}`.trim(),
  });
}

/** A code as a node tells it: {link, size, path}. */
export function qrCode({ link, size, path }) {
  const side = size + 2 * MARGIN;
  return svg(
    "svg",
    { class: "qr", viewBox: `${-MARGIN} ${-MARGIN} ${side} ${side}`, role: "img", "aria-label": link },
    svg("path", { d: path }),
  );
}

/** Where the code of a space or seat is asked for. */
export const codePath = (spaceId, seatId) =>
  `/api/v1/spaces/${encodeURIComponent(spaceId)}/qr${seatId ? `?seat_id=${encodeURIComponent(seatId)}` : ""}`;

/** Free and taken by colour, glyph and word. */
export const KINDS = {
  free: ["good", "●"],
  taken: ["warn", "■"],
  closed: ["", "×"],
  reserved: ["", "/"],
  mine: ["mine", "★"],
};

export const headline = (title, ...more) =>
  el("header", { class: "view-head" }, el("h1", { text: title }), ...more);
