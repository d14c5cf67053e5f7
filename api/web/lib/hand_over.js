// Session failover for when the host that owns the session cookie is down (api/accounts/sessions/hand_over.py). Right
// after login, the browser generates a non-exportable key. Nodes on other hosts issue access tokens in exchange for a
// signature by that key.
//
// Web Crypto is available only over HTTPS or on localhost. Elsewhere the user has to log in again.

import { hex, origins } from "./api.js";
import { BASE_PATH } from "./base_path.js";
import { api } from "./requests.js";
import { BROWSER, fetchFromOrigin, handOverBy, home, isRemembered, onUser, PAGE, user } from "./session.js";

const ECDSA = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
const STORE = "hand-over";

const result = (request) =>
  new Promise((done, failed) => {
    request.onsuccess = () => done(request.result);
    request.onerror = () => failed(request.error);
  });

/** Run one request on the IndexedDB store. IndexedDB is the only storage that can hold a non-exportable key. */
async function stored(use) {
  const opening = indexedDB.open(STORE + BASE_PATH);
  opening.onupgradeneeded = () => opening.result.createObjectStore(STORE);
  const database = await result(opening);
  try {
    return await result(use(database.transaction(STORE, "readwrite").objectStore(STORE)));
  } finally {
    database.close();
  }
}

/**
 * Generate a key pair, register its public key with the session, and store the returned grant. Only a new session gets
 * a grant; an older session keeps its stored grant.
 */
async function bind() {
  const id = user()?.id;
  if (!id || !isRemembered()) return; // without "Keep me logged in", no key may outlive the browser session
  const { publicKey, privateKey } = await crypto.subtle.generateKey(ECDSA, false, ["sign"]);
  const { body } = await fetchFromOrigin(`${BROWSER}/key`, {
    public_key: hex(await crypto.subtle.exportKey("raw", publicKey)),
  });
  if (body) await stored((store) => store.put({ id, grant: body.grant, privateKey }, STORE));
}

/**
 * Sign a server challenge with the stored key to get an access token without the cookie. Resolves with null if there is
 * no key for this user or the session has ended.
 */
async function prove() {
  const kept = await stored((store) => store.get(STORE));
  if (!kept || kept.id !== user()?.id) return null;
  const post = (path, body) => api.post(`${BROWSER}/${path}`, body, { headers: PAGE, signed: false });
  const { challenge } = await post("challenge", {});
  const signature = await crypto.subtle.sign(ECDSA, kept.privateKey, new TextEncoder().encode(challenge));
  return post("hand-over", { grant: kept.grant, challenge, signature: hex(signature) });
}

/** Enable session failover, if the page is in a secure context and the nodes run on more than one host. */
export function prepareHandOver() {
  if (!isSecureContext || home().length === origins().length) return;
  // If storage is unavailable or the nodes are too old for hand-over, log a warning and rely on the cookie alone.
  const without = (error) => console.warn("no hand-over of the session:", error);
  handOverBy(() => prove().catch(without));
  onUser(() => bind().catch(without));
  bind().catch(without);
}
