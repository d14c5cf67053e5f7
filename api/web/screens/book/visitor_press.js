// Carries a visitor's press on Book across the log-in, which recreates the screen.
//
// The press belongs to the log-in that it has asked for, and to that visit to Book. If the new screen cannot take it, or
// the tab leaves the page, the user is told that nothing was booked. After a single sign-on, they are asked
// to press again.

import { translate } from "../../lib/i18n.js";
import { route } from "../../lib/route.js";
import { onDeparture, onUser, user } from "../../lib/session.js";
import { toast } from "../../lib/ui.js";
import { summaryOf } from "./sentences.js";

const INTERRUPTED = "interrupted-press"; // The sessionStorage key of the messages for the tab's next page.

/** @type {{ place: any, notBooked: string, nextStep: string, isLoggedIn: boolean } | null} */
let press = null;
let removeMessage = () => {};

const notBookedText = (place) => translate("outcome.not-booked", { what: summaryOf(place) });

/** Keep the confirmed seat and time, unless the promise of the log-in rejects. */
export async function keepPress(place, loggingIn) {
  const nextStep = translate("book.press-again", { what: summaryOf(place) });
  press = { place, notBooked: notBookedText(place), nextStep, isLoggedIn: false };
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

function showMessage(text, kind = "bad") {
  removeMessage = toast(text, { kind });
}

export const sayNotBooked = (place) => showMessage(notBookedText(place));

export const clearNotBooked = () => removeMessage();

/**
 * Return whether a press was still open when the tab left the previous page. The user may have signed on
 * since.
 */
export const hasInterruptedPress = () => INTERRUPTED in sessionStorage;

/** Report the press that was still open when the tab left the previous page. */
export function reportInterruptedPress() {
  const [notBooked, nextStep] = sessionStorage.getItem(INTERRUPTED)?.split("\n") ?? [];
  sessionStorage.removeItem(INTERRUPTED);
  if (nextStep && user() && route().path === "book") showMessage(nextStep, "warn");
  else if (notBooked) showMessage(notBooked);
}

addEventListener("pagehide", () => {
  if (press)
    sessionStorage.setItem(INTERRUPTED, `${press.notBooked}\n${press.isLoggedIn ? "" : press.nextStep}`);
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
