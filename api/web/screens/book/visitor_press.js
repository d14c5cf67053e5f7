// Carries a visitor's press on Book across the log-in, which recreates the screen.
//
// The press belongs to the log-in that it has asked for, and to that visit to Book. If the new screen cannot take it, the
// user is told that nothing was booked.

import { translate } from "../../lib/i18n.js";
import { route } from "../../lib/route.js";
import { onDeparture, onUser, user } from "../../lib/session.js";
import { toast } from "../../lib/ui.js";
import { summaryOf } from "./sentences.js";

/** @type {{ place: any, isLoggedIn: boolean } | null} */
let press = null;

/** Keep the confirmed seat and time, unless the promise of the log-in rejects. */
export async function keepPress(place, loggingIn) {
  press = { place, isLoggedIn: false };
  await loggingIn.catch((error) => {
    press = null;
    throw error;
  });
}

/** Return what the member confirmed before logging in, or a falsy value. */
export const unfinishedBooking = () => user() && press?.place;

/** Return `unfinishedBooking()` once. */
export function takePress() {
  const place = unfinishedBooking();
  if (place) press = null;
  return place;
}

export const sayNotBooked = (place) =>
  toast(translate("outcome.not-booked", { what: summaryOf(place) }), { kind: "bad" });

onUser((now, isDeliberate) => {
  if (!now || !press || press.isLoggedIn) return;
  if (isDeliberate && route().path === "book") press.isLoggedIn = true;
  else sayNotBooked(takePress());
});

addEventListener("hashchange", () => {
  if (unfinishedBooking() && route().path !== "book") sayNotBooked(takePress());
});

onDeparture(() => {
  press = null;
});
