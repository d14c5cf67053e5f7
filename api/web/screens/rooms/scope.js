// The scope of a change to a series: "one" date, the "rest" (this and later dates) or "all" dates.

import { choice } from "../../lib/dom.js";
import { field } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";

/**
 * Return the distinct scopes, as [scope, text], for a booking with `earlier` and `later` other upcoming dates in its series.
 * A series of desks can only be changed from a date onwards.
 */
export function scopesOf({ earlier, later, isDesk = false }) {
  const count = earlier + later + 1;
  return [
    ["one", translate("mine.onlyThis")],
    ...(isDesk || (earlier && later) ? [["rest", translate("mine.thisAndLater", { count: later + 1 })]] : []),
    ...(isDesk ? [] : [["all", translate(count > 1 ? "rooms.allDates" : "rooms.thisAndNew", { count })]]),
  ];
}

/**
 * Build the dropdown that selects which dates of a series to change. It starts on the date that the user has
 * opened.
 */
export function scopeField(series) {
  const select = choice(scopesOf(series), "one", { name: "scope" });
  return { node: field(translate("rooms.scope"), select), read: () => select.value };
}

/** Return the request fields that restrict a series change to the scope. */
export const scopeBody = (scope, booking) => (scope === "rest" ? { from_booking_id: booking.id } : {});
