// Fetches the screens of others.js when they are wanted, from whichever member has them: the one that served
// this page may be gone by then, or run another program.
//
// The content security policy allows scripts of the page's own origin, and besides this one text, by its
// hash. So it may come from any member, and nothing else may.

import { fetchFile } from "./api.js";
import { byId } from "./dom.js";

/** @type {(views: any[]) => void} */
let arrived = () => {};
/** @type {Promise<any[]>} */
const views = new Promise((done) => {
  arrived = done;
});
/** @type {Promise<void> | null} */
let fetching = null;

/** @type {Record<string, Function>} Functions that come with others.js. */
export const late = {};

/** Called by others.js with its views. */
export const deliver = (found) => arrived(found);

/** Those views; throws Problem when no member has them, and tries again when it is called again. */
export async function others() {
  fetching ??= run().catch((error) => {
    fetching = null;
    throw error;
  });
  await fetching;
  return views;
}

async function run() {
  const { others: address } = byId("app").dataset;
  if (!address) {
    await import("../others.js"); // served one by one: deskraft node --unbundled
    return;
  }
  const script = document.createElement("script");
  script.type = "module";
  script.textContent = await fetchFile(address);
  document.head.append(script);
}
