// Keeps the idempotency key of each write whose outcome is unknown, so that another press repeats that very write.
//
// A key belongs to the dialog, or else the screen, in which the user pressed. It ends with a definite answer, or with
// its dialog or screen: an equal write from a newly opened dialog is a new sale. Keys stay in memory, because a request
// may hold a password.

import { byId, findAll } from "./dom.js";

/** @type {WeakMap<Node, Map<string, string>>} The keys of each dialog or screen, by request. */
const keysByPlace = new WeakMap();

/** Return the topmost dialog, or else the screen. */
export const activePlace = () =>
  findAll(document, "dialog[open]").at(-1) ?? byId("main")?.firstChild ?? document.body;

/**
 * Look up a write that the active dialog or screen is about to send. `request` has everything that identifies the write.
 * `earlierKey` is set if the write repeats an unconfirmed one.
 */
export function trackWrite(request) {
  const place = activePlace();
  const keys = keysByPlace.get(place) ?? new Map();
  keysByPlace.set(place, keys);
  const text = JSON.stringify(request);
  const earlierKey = keys.get(text);
  return {
    earlierKey,
    unconfirmed: (key) => keys.set(text, key),
    refused: () => keys.delete(text),
    done() {
      keys.delete(text);
      // A screen outlasts its presses. After "pause" and "resume", another "pause" must not get the stored answer.
      if (!earlierKey && !(place instanceof HTMLDialogElement)) keys.clear();
    },
  };
}

/** @type {WeakMap<Node, { text: string, consent: object }>} */
const consents = new WeakMap();

/** Keep the user's consent to the side effects of an unconfirmed `change`, because its repetition must have the same body. */
export const keepConsent = (change, consent) =>
  consents.set(activePlace(), { text: JSON.stringify(change), consent });

/** Remove the kept consent, and return it if it was given for this `change`. */
export function takeConsent(change) {
  const kept = consents.get(activePlace());
  consents.delete(activePlace());
  return kept?.text === JSON.stringify(change) ? kept.consent : undefined;
}
