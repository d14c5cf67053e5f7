// Helpers shared by the door screens: seat status texts and QR codes.

import { svg } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { clock, dateOf, dayName, daysAfter, endName, hoursName, today } from "../../lib/time.js";

const MARGIN = 4; // The QR code's quiet zone, in modules. Cameras need this white border to detect the code.

/** Split an end time into [date, time]. Midnight belongs to the day that it ends. */
const endOf = (instant) => [
  daysAfter(dateOf(instant), clock(instant) === "00:00" ? -1 : 0),
  endName(instant),
];

/** Return a seat's state as text, such as "Free until 14:00". The time is omitted if the seat stays free beyond today. */
export function stateName({ state, until }, zone) {
  const [date, time] = until ? endOf(until) : [];
  const isToday = date === today(zone);
  if (!date || state === "reserved" || (state === "free" && !isToday)) return translate(`door.${state}`);
  return translate(`door.${state}Until`, { until: isToday ? time : `${dayName(date, "weekday")}, ${time}` });
}

/** Return a seat's next booking as text, such as "Then 14:00–15:00 A. L.", or null if there is none. */
export function nextName({ next }, zone) {
  if (!next) return null;
  const day = dateOf(next.starts_at) > today(zone) ? `${dayName(next.starts_at, "weekday")}, ` : "";
  return translate("door.next", {
    next: `${day}${hoursName(next.starts_at, next.ends_at)} ${next.who || ""}`.trim(),
  });
}

/** Render a QR code from the API's {link, size, path} as an SVG element. */
export function qrCode({ link, size, path }) {
  const side = size + 2 * MARGIN;
  return svg(
    "svg",
    { class: "qr", viewBox: `${-MARGIN} ${-MARGIN} ${side} ${side}`, role: "img", "aria-label": link },
    svg("path", { d: path }),
  );
}

/** Return the API path of the QR code for a space or one of its seats. */
export const codePath = (spaceId, seatId) =>
  `/api/v1/spaces/${encodeURIComponent(spaceId)}/qr${seatId ? `?seat_id=${encodeURIComponent(seatId)}` : ""}`;

/** The colour class and glyph for each seat state, so that states are not distinguished by colour alone. */
export const KINDS = {
  free: ["good", "●"],
  taken: ["warn", "■"],
  closed: ["", "×"],
  reserved: ["", "/"],
  mine: ["mine", "★"],
};
