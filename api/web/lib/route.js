// Client-side routing. Routes are URL hashes such as #/book?space=hq&date=2026-12-01.

import { replaceAddress } from "./back.js";

let shownHash = ""; // The URL hash of the view on the screen. A navigation changes the URL before the view.

/** Navigate to a view: `go("book", {space: "hq"})`. */
export function go(path, parameters = {}) {
  location.hash = hash(path, parameters);
}

/** Return the URL hash of a view, for use in links. */
export function hash(path, parameters = {}) {
  const query = new URLSearchParams(
    Object.entries(parameters).filter(([, value]) => value !== null && value !== undefined),
  );
  return `#/${path}${query.size ? `?${query}` : ""}`;
}

/**
 * Update the URL with the view's current parameters, without re-rendering. Does nothing if the user is already
 * navigating elsewhere, even within the view. A `date` that is `today` is left out, so that the address still
 * means today tomorrow.
 */
export function note(path, parameters, today = "") {
  const date = parameters.date === today ? null : parameters.date;
  if (location.hash !== shownHash || !["", path].includes(route().path)) return;
  replaceAddress(hash(path, { ...parameters, date }));
  shownHash = location.hash;
}

/** Return `route()` for the view that is about to be shown, which may then update the URL with `note`. */
export function enterRoute() {
  shownHash = location.hash;
  return route();
}

/** Parse the current URL hash into {path, parameters}. */
export function route() {
  const [path, query = ""] = location.hash.replace(/^#\/?/, "").split("?");
  return { path, parameters: Object.fromEntries(new URLSearchParams(query)) };
}
