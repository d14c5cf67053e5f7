// Reloads the page after a cluster upgrade. An open page keeps running its release until all nodes run the same new
// release. It then reloads automatically if it is idle, and otherwise shows a bar with a reload button.
//
// An idle page also reloads after a membership change, because its content security policy lists the old nodes.

import { fetchFromOrigin, isAsking } from "./api.js";
import { byId, el, findAll } from "./dom.js";
import { onReopened } from "./event_stream.js";
import { translate } from "./i18n.js";
import { button } from "./ui.js";

const LOOK_MS = 10_000; // poll interval during an upgrade; jitter up to doubles it to spread the load
const UNUSED_MS = 60_000;
// sessionStorage key for the release and node list last reloaded for, which prevents a reload loop
const RENEWED = "renewed";
const TYPED = "textarea, input:not([type]), input[type=text], input[type=search], input[type=password]";

const { program: own, members: named = "" } = document.documentElement.dataset;
const isCached = "kept" in document.documentElement.dataset; // The service worker has served its copy.
let usedAt = performance.now();
let timer = 0;

/** Start watching for cluster upgrades and membership changes. */
export function keepUpToDate() {
  for (const event of ["pointerdown", "keydown"])
    addEventListener(
      event,
      () => {
        usedAt = performance.now();
      },
      { capture: true, passive: true },
    );
  if (isCached) timer = setTimeout(look, LOOK_MS); // The copy may be of an earlier release.
  onReopened(look); // upgrading a node drops its event streams, so check after a reconnect
  document.addEventListener("visibilitychange", () => {
    if (!document.hidden && performance.now() - usedAt > UNUSED_MS) look();
  });
}

/** Fetch the cluster status from the page's origin, and reload or offer a reload if the release or node list changed. */
async function look() {
  clearTimeout(timer);
  const members = (await fetchFromOrigin("/api/v1/cluster"))?.members ?? [];
  const programs = new Set(members.map((each) => each.program));
  const [program] = programs;
  const addresses = sorted(members.map((each) => each.url));
  const isNew = programs.size === 1 && program && program !== own;
  const areOthers = programs.size === 1 && addresses !== sorted(named.split(" "));
  const state = `${program} ${addresses}`;
  if (programs.size === 1 && !isNew && !areOthers) return; // no upgrade, or the upgrade was rolled back
  if ((isNew || areOthers) && !isCached && sessionStorage.getItem(RENEWED) === state) return;
  if ((isNew || areOthers) && !isUsed()) renew(state);
  else if (isNew) offer(state);
  timer = setTimeout(look, (areOthers ? UNUSED_MS : LOOK_MS) * (1 + Math.random()));
}

const sorted = (urls) => [...urls].sort().join(" ");

function renew(state) {
  sessionStorage.setItem(RENEWED, state);
  location.reload();
}

/** Return whether the user has typed into any text field. Fields that match the selector `except` are ignored. */
export const hasTyped = (except = ":not(*)") =>
  findAll(document, TYPED).some((field) => field.value !== field.defaultValue && !field.matches(except));

/** Return whether a reload would disturb the user: recent input, typed text, a request in flight or an open dialog. */
function isUsed() {
  const lately = !document.hidden && performance.now() - usedAt < UNUSED_MS;
  return (
    lately || hasTyped() || isAsking() || document.querySelector("dialog[open], [aria-busy=true]") !== null
  );
}

function offer(state) {
  if (byId("renewal")) return;
  const reload = button(translate("app.renew"), () => renew(state), "quiet");
  byId("main").before(el("p", { id: "renewal", role: "status" }, translate("app.renewed"), reload));
}
