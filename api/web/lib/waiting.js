// The note below the header that says why a screen may not be current: a slow request, or data that could not be renewed.
// It floats, so nothing moves under a finger when it appears. An outage itself is announced only by the header.

import { isConnected, onAsking, onConnection } from "./api.js";
import { byId, el, fill, findAll, icon } from "./dom.js";
import { translate } from "./i18n.js";
import { dateOf, localText, momentName, timeName, today, withFallbackZone, zoneHere } from "./time.js";
import { spinner } from "./ui.js";

const SLOW_MS = 400;
const GAP_PIXELS = 4;
const GAP_MS = 50; // Requests that follow each other this closely count as one wait.

const note = el("p", { id: "waiting", popover: "manual" });

/** @type {Map<object, { readAt: number, hasFailed: boolean }>} The data on the screen, by the object that reads it. */
const shownData = new Map();
let isAsking = false;
let isSlow = false;
let slowTimer = 0;
let idleTimer = 0;

/** Record that `reader` shows data from the cluster's time `readAt`, and whether it has failed to read newer data. */
export function setShownData(reader, readAt, hasFailed = false) {
  shownData.set(reader, { readAt, hasFailed });
  draw();
}

export function clearShownData(reader) {
  shownData.delete(reader);
  draw();
}

function content() {
  const old = [...shownData.values()].filter(({ hasFailed }) => hasFailed || !isConnected());
  if (!old.length) return isSlow && isConnected() ? [spinner(), translate("parts.waiting")] : [];
  const since = localText(Math.min(...old.map(({ readAt }) => readAt)), zoneHere());
  const when = withFallbackZone(dateOf(since) === today(zoneHere()) ? timeName(since) : momentName(since));
  return [icon("warning"), translate(isConnected() ? "parts.since" : "parts.updated", { when })];
}

function draw() {
  const nodes = content();
  if (!nodes.length) note.remove();
  else if (!note.isConnected || nodes.at(-1) !== note.textContent) {
    note.role = nodes.at(-1) === translate("parts.waiting") ? null : "status";
    byId("main").append(fill(note, nodes));
    note.showPopover(); // A popover lies above the dialogs that are open.
  }
}

/** Move the note below the connection warning and the toasts that it would cover. */
function avoidMessages() {
  if (!note.isConnected) return;
  note.style.top = "";
  for (const message of findAll(document, "#connection:not([data-state=live]), .toast")) {
    const [own, other] = [note, message].map((node) => node.getBoundingClientRect());
    const covers = own.top < other.bottom && other.top < own.bottom && other.left < own.right;
    if (covers) note.style.top = `${other.bottom + GAP_PIXELS}px`;
  }
}

function setSlow(value) {
  isSlow = value;
  draw();
}

function endWait() {
  isAsking = false;
  clearTimeout(slowTimer);
  setSlow(false);
}

onAsking((count) => {
  clearTimeout(idleTimer);
  if (!count) idleTimer = setTimeout(endWait, GAP_MS);
  else if (!isAsking) slowTimer = setTimeout(setSlow, SLOW_MS, true);
  isAsking = true;
});

// A new screen replaces the content of the main area.
if (byId("main")) new MutationObserver(draw).observe(byId("main"), { childList: true });
new MutationObserver(avoidMessages).observe(document.body, { childList: true, subtree: true });

onConnection(draw);
