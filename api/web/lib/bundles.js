// Loads the bundles member.js and staff.js on demand, from any node that has them. The node that served the page may be
// down or run another release by then.
//
// The content security policy allows same-origin scripts, and these bundles by their hashes. The bundles can therefore
// come from any node, while no other cross-origin script can run.

import { fetchFile } from "./api.js";
import { byId, el } from "./dom.js";

/** @typedef {"member" | "staff"} Bundle */

/** @type {Map<Bundle, (views: any[]) => void>} */
const receivers = new Map();
/** @type {Map<Bundle, Promise<any[]>>} */
const loads = new Map();

/**
 * Pass on the views of a bundle that has run.
 * @param {Bundle} name
 */
export const deliverViews = (name, views) => receivers.get(name)?.(views);

/**
 * Load a bundle once and resolve with its views. Throws Problem if no node has the bundle; the next call retries.
 * @param {Bundle} name
 */
export function loadBundle(name) {
  const load = loads.get(name) ?? run(name);
  loads.set(name, load);
  load.catch(() => loads.delete(name));
  return load;
}

/**
 * The parts of the booking screen that a first visit does not need. member.js fills this in.
 * @type {typeof import("../screens/book/member_parts.js").default}
 */
export const memberParts = Object.create(null);

export const loadMemberParts = () => loadBundle("member").then(() => memberParts);

/** @param {Bundle} name */
async function run(name) {
  const views = new Promise((done) => receivers.set(name, done));
  const address = byId("app").dataset[name];
  const earlier = name === "staff" ? loadBundle("member") : null;
  const [text] = await Promise.all([address && fetchFile(address), earlier]);
  if (address) document.head.append(el("script", { type: "module", text }));
  else await import(`../${name}.js`); // `deskraft node --unbundled` serves the modules separately.
  return views;
}
