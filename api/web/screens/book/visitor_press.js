// Carries a visitor's press on Book across the log-in, which recreates the screen.
//
// The press belongs to the log-in that it has asked for, and to that visit to Book. If the new screen cannot take it, or
// the tab leaves the page as in a single sign-on, the user is told that nothing was booked.

import { translate } from "../../lib/i18n.js";
import { route } from "../../lib/route.js";
import { onDeparture, onUser, user } from "../../lib/session.js";
import { toast } from "../../lib/ui.js";
import { summaryOf } from "./sentences.js";

const INTERRUPTED = "interrupted-press"; // The sessionStorage key of the message for the tab's next page.

/** @type {{ place: any, notBooked: string, isLoggedIn: boolean } | null} */
let press = null;
let removeMessage = () => {};

const notBookedText = (place) => translate("outcome.not-booked", { what: summaryOf(place) });

/** Keep the confirmed seat and time, unless the promise of the log-in rejects. */
export async function keepPress(place, loggingIn) {
  press = { place, notBooked: notBookedText(place), isLoggedIn: false };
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

function showMessage(text) {
  removeMessage = toast(text, { kind: "bad" });
}

export const sayNotBooked = (place) => showMessage(notBookedText(place));

export const clearNotBooked = () => removeMessage();

/** Report the press that was still open when the tab left the previous page. */
export function reportInterruptedPress() {
  const text = sessionStorage.getItem(INTERRUPTED);
  sessionStorage.removeItem(INTERRUPTED);
  if (text) showMessage(text);
}

addEventListener("pagehide", () => {
  if (press) sessionStorage.setItem(INTERRUPTED, press.notBooked);
  press = null;
});

// The browser's Back button may resume this page without starting it again.
addEventListener("pageshow", ({ persisted }) => persisted && reportInterruptedPress());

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
