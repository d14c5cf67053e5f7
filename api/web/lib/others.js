// Fetches controls.js, timeline.js, others.js and admin.js when they are wanted, from whichever member has them: the one
// that served this page may be gone by then, or run another program.
//
// The content security policy allows scripts of the page's own origin, and besides these texts, by their
// hashes. So they may come from any member, and nothing else may.

import { fetchFile } from "./api.js";
import { byId } from "./dom.js";

const RUNS_AFTER = { others: "controls", admin: "others" }; // as in api/static_site.py

/** @type {Record<string, (views: any[]) => void>} */
const arrived = {};
/** @type {Record<string, Promise<any[]> | null>} */
const fetching = {};

/** @type {Record<string, any>} What comes with those files. */
export const late = {};

/** Called by each file with its views. */
export const deliver = (found, name = "others") => arrived[name](found);

/** The views of a file; throws Problem when no member has it, and tries again when it is called again. */
export function others(name = "others") {
  fetching[name] ??= run(name).catch((error) => {
    fetching[name] = null;
    throw error;
  });
  return fetching[name];
}

/** They are about to be needed. If they cannot be fetched now, that is reported when they are. */
export function prefetchControls() {
  others("controls").catch(() => {});
}

async function run(name) {
  const views = new Promise((done) => {
    arrived[name] = done;
  });
  const address = byId("app").dataset[name];
  const earlier = RUNS_AFTER[name];
  const [text] = await Promise.all([address && fetchFile(address), earlier && others(earlier)]);
  if (address) {
    const script = document.createElement("script");
    script.type = "module";
    script.textContent = text;
    document.head.append(script);
  } else await import(`../${name}.js`); // served one by one: deskraft node --unbundled
  return views;
}
