// Live cluster events. All subscribers on the page share one GET /api/v1/events stream. The server side is
// api/delivery/events/hub.py.
//
// After a disconnect, the stream resumes from the last event ID on any available node, without gaps or duplicates. It
// is read with fetch because EventSource cannot send an Authorization header. A hidden tab closes its stream, since
// browsers allow only a few connections per host, and resumes it when the tab is visible again.

import { attempt, doubt, firstIndex, heard, origins, Problem } from "./api.js";
import { onClock, pause } from "./clock.js";
import { MAX_FILTER_WORDS } from "./facts.js";
import { onHang, watched } from "./hang_detection.js";
import { Listeners, notify } from "./listeners.js";
import { abortWith, fetchResponse, NetworkFailure, received } from "./network.js";
import { bearer, fresh, hasLapsed, onReturn, onUser, renew, user } from "./session.js";

const SILENCE_MS = 40_000; // reconnect after this much silence; nodes send a heartbeat every 15 s
const PULSE_MS = 3_000; // the interval of `watchNode`
const PAUSE_MS = 300;
const MAX_PAUSE_MS = 3_000;
const PLACE = "place";

const followers = new Set();
const resets = new Listeners();
const reopened = new Listeners();
let place = sessionStorage.getItem(PLACE) || ""; // the last event ID, stored so that the stream resumes after a reload
/** @type {AbortController | null} */
let running = null;
let source = ""; // the node that serves the open stream
let asked = []; // the event types that the open stream requested
let restarting = false;
let begun = false;
let isRefused = false; // The stream has got 403 since it was last open.

/**
 * Subscribe to events. `types` are event types or their prefixes, as in `?type=`, such as `["deskraft.booking"]`.
 * `space` limits the events to one space ID. `onEvent(event)` receives each CloudEvent. Returns a function that
 * unsubscribes.
 */
export function follow(types, onEvent, { space = null } = {}) {
  const follower = { types, onEvent, space };
  followers.add(follower);
  const isCovered = types.every((type) => asked.some((prefix) => within(type, prefix)));
  if (!running || !isCovered) restart();
  return () => {
    followers.delete(follower);
    if (!followers.size) restart();
  };
}

/** Subscribe like `follow`, but skip events about other users, which administrators also receive. */
export const followOwn = (types, onEvent) =>
  follow(types, (event) => {
    if ([undefined, user()?.id].includes(event.data.user_id)) onEvent(event);
  });

/** Call `listener` when somebody stops showing where they sit. The event does not say who. */
export const onHiding = (listener) => follow(["deskraft.user.visibility-narrowed"], listener);

/** Call `listener` when events were missed, so that it can reload its data. Returns a function that unsubscribes. */
export const onReset = resets.add;

/** Have the screen read its data again after a change whose event may not have arrived yet. */
export const readAgain = () => resets.call();

/** Call `listener` whenever the event stream reconnects after a disconnect. */
export const onReopened = reopened.add;

/**
 * Send the stream's node a small request every few seconds, because the hang detection sees only requests, and a hung
 * node looks like a quiet one. This is for screens that stay open all day; it would drain a phone's battery. Returns a
 * function that stops the requests.
 */
export function watchNode() {
  const timer = setInterval(() => {
    if (source && origins().length > 1) attempt(source, "/livez", { cache: "no-store" });
  }, PULSE_MS);
  return () => clearInterval(timer);
}

/** Open the event stream. Earlier subscriptions are only collected, so that one request serves the whole first screen. */
export function beginToFollow() {
  begun = true;
  restart();
}

/** Reopen the stream for the current subscriptions and user. Calls in the same tick are batched into one restart. */
function restart() {
  if (restarting) return;
  restarting = true;
  queueMicrotask(() => {
    restarting = false;
    running?.abort();
    running = null;
    source = "";
    if (begun && followers.size && !document.hidden) {
      running = new AbortController();
      run(running);
    }
  });
}

onUser(restart);
onReturn(restart);
document.addEventListener("visibilitychange", restart);
addEventListener("pagehide", () => {
  sessionStorage.setItem(PLACE, place);
});
addEventListener("online", restart);
addEventListener("pageshow", (event) => {
  if (event.persisted) restart();
});
onClock("wake", restart); // after system sleep, the connection may be silently dead

function query() {
  const all = [...followers];
  asked = [...new Set(all.flatMap((each) => each.types))].sort();
  // A node accepts only so many types. Their families, such as "deskraft.user", are fewer.
  if (asked.length > MAX_FILTER_WORDS)
    asked = [...new Set(asked.map((type) => type.split(".", 2).join(".")))];
  const params = new URLSearchParams({ type: asked.join(",") });
  if (place) params.set("last_event_id", place);
  return params;
}

async function run(control) {
  let wait = PAUSE_MS;
  let wasCut = false;
  const failed = new Set(); // the nodes that have failed since a stream was last open
  while (!control.signal.aborted) {
    if (origins().every((origin) => failed.has(origin))) failed.clear();
    const [base] = origins().filter((origin) => !failed.has(origin));
    const cut = new AbortController();
    abortWith(cut, control.signal);
    const unsubscribe = onHang((hung) => {
      if (hung === base) cut.abort();
    });
    let timer = 0;
    const alive = () => {
      clearTimeout(timer);
      timer = setTimeout(() => cut.abort(), SILENCE_MS);
    };
    alive();
    try {
      if (!hasLapsed()) await fresh();
      if (hasLapsed()) return; // The stream restarts after the login or the logout.
      const opening = fetchResponse(`${base}/api/v1/events?${query()}`, {
        headers: { ...bearer(), Accept: "text/event-stream" },
        cache: "no-store",
        priority: "low", // the stream never ends, and page load does not depend on it
        signal: cut.signal,
      });
      const answer = await watched(base, origins, opening);
      if (!answer.ok) failed.add(base);
      if (answer.status === 401) await renew();
      else if (answer.status === 403) {
        // No events will come. The refusal of the screen's own read leads the user to the step that is
        // missing.
        if (!isRefused) resets.call();
        isRefused = true;
      } else if (answer.ok) {
        isRefused = false;
        source = base;
        failed.clear();
        heard();
        if (wasCut) reopened.call();
        for await (const message of messages(answer.body?.getReader(), alive)) {
          wait = PAUSE_MS;
          if (!control.signal.aborted) take(message);
        }
      } else doubt();
    } catch (error) {
      if (control.signal.aborted) return;
      if (error instanceof NetworkFailure || error instanceof Problem) {
        failed.add(base);
        doubt();
      } else reportError(error);
    } finally {
      if (!control.signal.aborted) source = "";
      clearTimeout(timer);
      unsubscribe();
      cut.abort();
    }
    wasCut = true;
    await pause(wait * (1 + Math.random())); // The jitter keeps the pages of a failed node from returning at once.
    wait = Math.min(2 * wait, MAX_PAUSE_MS);
  }
}

/**
 * Parse a stream of server-sent events and yield its messages. Implements the subset of WHATWG HTML 9.2.6 that the
 * nodes use.
 * @param {any} reader the reader of the response body
 * @param {() => void} alive called whenever data arrives
 */
async function* messages(reader, alive) {
  const decoder = new TextDecoder();
  for (let rest = ""; ;) {
    const { value, done } = await received(reader.read());
    if (done) return;
    alive();
    const blocks = (rest + decoder.decode(value, { stream: true })).split("\n\n");
    rest = blocks.pop() ?? "";
    for (const block of blocks) {
      /** @type {any} */
      const message = { event: "message", data: "" };
      for (const line of block.split("\n")) {
        const colon = line.indexOf(": ");
        if (colon > 0) message[line.slice(0, colon)] = line.slice(colon + 2);
      }
      yield message;
    }
  }
}

function take({ id, event, data }) {
  const begins = !place && id;
  const first = firstIndex();
  if (id) place = id;
  // A read may be stale if the first stream starts at a later log index.
  const startsAfterRead = begins && first !== null && Number(id.split(".")[0]) > first;
  if (event === "reset" || startsAfterRead) {
    resets.call();
  } else if (data) {
    const message = JSON.parse(data);
    for (const each of [...followers]) if (concerns(each, message)) notify(each.onEvent, message);
  }
}

/** Return whether the event type equals `whole` or has it as a dotted prefix. */
const within = (type, whole) => type === whole || type.startsWith(`${whole}.`);

function concerns({ types, space }, event) {
  if (!types.some((each) => within(event.type, each))) return false;
  if (!space) return true;
  const { space_id: one, places = [] } = event.data;
  return one === space || places.some((each) => each.space_id === space);
}
