// A page that is open while the cluster is upgraded goes on with the program that it has. Once all members run
// another one, it is loaded anew: by itself while nobody uses it, else by a button in a quiet bar.
//
// It also goes on with the members that there were: its content security policy names them. When there are others, it
// is loaded anew while nobody uses it.

import { fetchFromOrigin, isAsking } from "./api.js";
import { byId, el } from "./dom.js";
import { onReopened } from "./event_stream.js";
import { translate } from "./i18n.js";

const LOOK_MS = 10_000; // while members are upgraded; up to twice that, so that not all pages ask at once
const UNUSED_MS = 60_000;
const RENEWED = "renewed"; // for which program and members: a page is loaded anew once for each
const TYPED = "textarea, input:not([type]), input[type=text], input[type=search], input[type=password]";

const { program: own, members: named = "" } = document.documentElement.dataset;
let usedAt = performance.now();
let timer = 0;

/** From now on. */
export function keepUpToDate() {
  for (const event of ["pointerdown", "keydown"])
    addEventListener(
      event,
      () => {
        usedAt = performance.now();
      },
      { capture: true, passive: true },
    );
  onReopened(look); // a node that is upgraded lets go of its streams
  document.addEventListener("visibilitychange", () => {
    if (!document.hidden && performance.now() - usedAt > UNUSED_MS) look();
  });
}

/** Ask the node that would serve the page anew. */
async function look() {
  clearTimeout(timer);
  const members = (await fetchFromOrigin("/api/v1/cluster"))?.members ?? [];
  const programs = new Set(members.map((each) => each.program));
  const [program] = programs;
  const addresses = sorted(members.map((each) => each.url));
  const isNew = programs.size === 1 && program && program !== own;
  const areOthers = programs.size === 1 && addresses !== sorted(named.split(" "));
  const state = `${program} ${addresses}`;
  if (programs.size === 1 && !isNew && !areOthers) return; // no upgrade, or one that was taken back
  if ((isNew || areOthers) && sessionStorage.getItem(RENEWED) === state) return;
  if ((isNew || areOthers) && !isUsed()) renew(state);
  else if (isNew) offer(state);
  timer = setTimeout(look, (areOthers ? UNUSED_MS : LOOK_MS) * (1 + Math.random()));
}

const sorted = (urls) => [...urls].sort().join(" ");

function renew(state) {
  sessionStorage.setItem(RENEWED, state);
  location.reload();
}

/** Whether somebody would lose something, or wonder. */
function isUsed() {
  const lately = !document.hidden && performance.now() - usedAt < UNUSED_MS;
  const typed = [...document.querySelectorAll(TYPED)].some(
    (/** @type {any} */ each) => each.value !== each.defaultValue,
  );
  return lately || typed || isAsking() || document.querySelector("dialog[open], [aria-busy=true]") !== null;
}

function offer(state) {
  if (byId("renewal")) return;
  const button = el("button", {
    type: "button",
    class: "quiet",
    text: translate("app.renew"),
    on: { click: () => renew(state) },
  });
  byId("main").before(el("p", { id: "renewal", role: "status" }, translate("app.renewed"), button));
}
