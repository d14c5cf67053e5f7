// The person for whom a deputy books. The choice lasts in this tab until log-out.

import { knows, translate } from "./i18n.js";
import { Listeners } from "./listeners.js";
import { ACTING, user } from "./session.js";

/** The listeners that are called when a person has withdrawn the user's right to book for them. */
export const withdrawals = new Listeners();

/** Return the ID of the represented person, or "" if the user books for themselves. */
export const actingFor = () => (user() && sessionStorage.getItem(ACTING)) || "";

/**
 * Translate a text that addresses the booking's owner as "you". A deputy who books for somebody gets its variant
 * in the third person.
 */
export const translateForOwner = (key, values = {}) =>
  translate(actingFor() && knows(`acting.${key}`) ? `acting.${key}` : key, values);

/** Make the next bookings for this person, or with "" for the user. */
export function actFor(id) {
  if (id) sessionStorage.setItem(ACTING, id);
  else sessionStorage.removeItem(ACTING);
}

/**
 * Return the user as `lib/policies.js` takes it, for a booking of `ownerId`. The user's role applies together with the
 * represented person's limits.
 */
export const booker = (ownerId = actingFor()) =>
  ownerId && ownerId === actingFor() ? { ...user(), isActing: true } : user();
