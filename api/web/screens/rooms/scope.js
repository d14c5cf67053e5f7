// Which dates of a series a change is for: "one", "rest" (this and later ones) or "all".

import { translate } from "../../lib/i18n.js";
import { choice, field } from "../admin/forms.js";

/** The scopes that differ for a booking with `earlier` and `later` upcoming dates, as [scope, text]. */
export const scopesOf = ({ earlier, later }) => [
  ["one", translate("mine.onlyThis")],
  ...(earlier && later ? [["rest", translate("mine.thisAndLater", { count: later + 1 })]] : []),
  ["all", translate("rooms.allDates", { count: earlier + later + 1 })],
];

/** A list of them. */
export function scopeField(series, chosen) {
  const select = choice(scopesOf(series), chosen, { name: "scope" });
  return { node: field(translate("rooms.scope"), select), read: () => select.value };
}

/** What a request for a series says of the scope. */
export const scopeBody = (scope, booking) => (scope === "rest" ? { from_booking_id: booking.id } : {});

export const seriesPath = ({ id }) => `/api/v1/series/${encodeURIComponent(id)}`;
