// Loads the bundles controls.js, timeline.js, others.js, staff.js and admin.js on demand, from any node that has them.
// The node that served the page may be down or run another release by then.
//
// The content security policy allows same-origin scripts, and these bundles by their hashes. The bundles can therefore
// come from any node, while no other cross-origin script can run.

import { fetchFile } from "./api.js";
import { byId } from "./dom.js";

// the bundle that each bundle depends on, as in api/static_site.py
const RUNS_AFTER = { others: "controls", staff: "others", admin: "staff" };

/** @type {Record<string, (views: any[]) => void>} */
const arrived = {};
/** @type {Record<string, Promise<any[]> | null>} */
const fetching = {};

/**
 * Registry in which the lazily loaded bundles publish their functions and classes.
 * @type {Record<string, any>}
 */
export const late = {};

/** Signal that a bundle has run, and pass on its views. Each lazily loaded bundle calls this. */
export const deliver = (found, name = "others") => arrived[name](found);

/** Load a bundle once and resolve with its views. Throws Problem if no node has the bundle; the next call retries. */
export function others(name = "others") {
  fetching[name] ??= run(name).catch((error) => {
    fetching[name] = null;
    throw error;
  });
  return fetching[name];
}

/** Start loading controls.js in advance. A failure is ignored here and reported when the controls are needed. */
export function prefetchControls() {
  others("controls").catch(() => {});
}

/** Prefetch controls.js when the user starts to interact with the page. */
export function prefetchControlsOnInput() {
  for (const type of ["mousemove", "pointerdown", "keydown", "focusin"]) {
    const listener = (event) => {
      // Chromium reports a move of zero pixels when a page appears under a resting mouse pointer.
      if (type === "mousemove" && !event.movementX && !event.movementY) return;
      removeEventListener(type, listener, true);
      prefetchControls();
    };
    addEventListener(type, listener, { capture: true, passive: true });
  }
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
  } else await import(`../${name}.js`); // modules are served separately by `deskraft node --unbundled`
  return views;
}
