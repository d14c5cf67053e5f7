// Reloads the cluster screen when a node has joined, because the page's content security policy lets it ask only the
// nodes that existed when it was loaded. Other screens can wait until they are idle (lib/renewal.js).

import { isWriting, origins } from "../../lib/api.js";
import { SITE } from "../../lib/base_path.js";
import { find } from "../../lib/dom.js";

const RELOADED = "reloaded-for"; // sessionStorage key for the nodes last reloaded for, which prevents a reload loop
const allowed = (document.documentElement.dataset.members ?? "").split(" ");

/** Reload if the node that serves the page has answered this poll, and lists a node that the page may not ask. */
export function reloadForNewMembers({ answers, bases }) {
  const ownId = Object.keys(bases).find((id) => bases[id] === SITE);
  if (!ownId || origins().length === 1) return; // Behind a shared proxy, the page asks only the proxy.
  const urls = answers[ownId].members.map((member) => member.url);
  const added = urls.filter((url) => !allowed.includes(url)).join(" ");
  if (added === sessionStorage.getItem(RELOADED) || isWriting() || find(document, "dialog[open]")) return;
  sessionStorage.setItem(RELOADED, added);
  if (added) location.reload();
}
