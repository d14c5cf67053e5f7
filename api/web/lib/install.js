// Progressive web app support: makes the page installable and lets it open offline.

import { BASE_PATH } from "./base_path.js";
import { byId, el } from "./dom.js";

/** Add the web app manifest. */
export function install() {
  document.head.append(el("link", { rel: "manifest", href: `${BASE_PATH}/manifest.json` }));
}

/** Register the service worker, with which the page can be reloaded while its node is down. */
export function registerWorker() {
  // Service workers need HTTPS or localhost. The page still works if registration fails.
  if (byId("app").dataset.member) navigator.serviceWorker?.register(`${BASE_PATH}/sw.js`).catch(() => {});
}
