// Keeps the session when the host that has its cookie is down (api/accounts/sessions/hand_over.py). Right after a log-in the
// browser makes a key that no script can export; members on other hosts give tokens for its signature.
//
// Browsers have such keys for pages by HTTPS and from this machine. Elsewhere one logs in again.

import { apiRequest, origins } from "./api.js";
import { BROWSER, fetchFromOrigin, handOverBy, home, isRemembered, onUser, PAGE, user } from "./session.js";

const ECDSA = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
const STORE = "hand-over";

const hex = (bytes) => [...new Uint8Array(bytes)].map((each) => each.toString(16).padStart(2, "0")).join("");

const result = (request) =>
  new Promise((done, failed) => {
    request.onsuccess = () => done(request.result);
    request.onerror = () => failed(request.error);
  });

/** One request to IndexedDB, the only storage that takes a key without showing it. */
async function stored(use) {
  const opening = indexedDB.open(STORE);
  opening.onupgradeneeded = () => opening.result.createObjectStore(STORE);
  const database = await result(opening);
  try {
    return await result(use(database.transaction(STORE, "readwrite").objectStore(STORE)));
  } finally {
    database.close();
  }
}

/** A session that is not new gets no grant, and keeps the one it has. */
async function bind() {
  const id = user()?.id;
  if (!id || !isRemembered()) return; // a key would outlast the closing of the browser
  const { publicKey, privateKey } = await crypto.subtle.generateKey(ECDSA, false, ["sign"]);
  const { body } = await fetchFromOrigin(`${BROWSER}/key`, {
    public_key: hex(await crypto.subtle.exportKey("raw", publicKey)),
  });
  if (body) await stored((store) => store.put({ id, grant: body.grant, privateKey }, STORE));
}

/** What the cookie would be exchanged for; null without a key, or when its session has ended. */
async function prove() {
  const kept = await stored((store) => store.get(STORE));
  if (!kept || kept.id !== user()?.id) return null;
  const post = async (path, body) =>
    (await apiRequest("POST", `${BROWSER}/${path}`, { body, headers: PAGE, signed: false })).body;
  const { challenge } = await post("challenge", {});
  const signature = await crypto.subtle.sign(ECDSA, kept.privateKey, new TextEncoder().encode(challenge));
  return post("hand-over", { grant: kept.grant, challenge, signature: hex(signature) });
}

/** From now on, where members are on several hosts. */
export function prepareHandOver() {
  if (!isSecureContext || home().length === origins().length) return;
  // Without storage, or with members that are not upgraded yet, the cookie is all there is.
  const without = (error) => console.warn("no hand-over of the session:", error);
  handOverBy(() => prove().catch(without));
  onUser(() => bind().catch(without));
  bind().catch(without);
}
