// The browser's part of WebAuthn. Options and credentials travel as JSON.

import { Problem } from "../../lib/api.js";

/** Whether this browser, at this address, can use the passkeys of a relying party. */
export const worksHere = (host) =>
  Boolean(globalThis.PublicKeyCredential?.parseRequestOptionsFromJSON) &&
  `.${location.hostname}`.endsWith(`.${host}`);

/** Browsers do not say whether the person has cancelled, or has no such passkey. */
async function credentialOf(asking) {
  try {
    return (await asking()).toJSON();
  } catch (error) {
    throw new Problem(400, { type: "passkey-failed", title: error.message });
  }
}

export const createPasskey = (options) =>
  credentialOf(() =>
    navigator.credentials.create({ publicKey: PublicKeyCredential.parseCreationOptionsFromJSON(options) }),
  );

export const getPasskey = (options) =>
  credentialOf(() =>
    navigator.credentials.get({ publicKey: PublicKeyCredential.parseRequestOptionsFromJSON(options) }),
  );
