// Detects a node that has hung, so that its requests move to another node long before they time out. A node has hung if
// it ignores a health probe while another node responds twice. client/_hang_detection.py explains the method.

import { SITE } from "./base_path.js";
import { pause } from "./clock.js";
import { Listeners } from "./listeners.js";
import { abortWith, fetchResponse } from "./network.js";
import { findWitness, HEAD_START_MS } from "./witness.js";

const SUSPECT_MS = 200; // a node is probed after this much silence
const SUSPECT_ROUND_TRIPS = 1.5; // or, on a slow line, after this many of its usual round trips
const ROUND_TRIP_SAMPLES = 5; // the usual round trip is the fastest of this many latest responses and probes
const MIN_GRACE_MS = 500; // the least time that a node gets to respond to the probe
const GRACE_ROUND_TRIPS = 4; // the probe may need a new TCP and TLS connection
const PROBE_MS = 3_000;

const hangs = new Listeners();
const monitors = new Map();

/** Call `listener(hung, responding)` with two nodes' origins when a node hangs. Returns a function that unsubscribes. */
export const onHang = hangs.add;

/**
 * Wait for a response from the node `base`, and meanwhile compare that node with the others of `origins()`.
 * @type {<T>(base: string, origins: () => string[], response: Promise<T>) => Promise<T>}
 */
export function watched(base, origins, response) {
  if (!monitors.has(base)) monitors.set(base, new Monitor(base, origins));
  return monitors.get(base).watch(response);
}

/** Probes one node on behalf of all the requests that wait for it. */
class Monitor {
  waiting = 0;
  timer = 0;
  /** @type {AbortController | null} */
  probes = null;
  /** @type {number[]} */
  samplesMs = [];
  usualMs = 0; // the usual round trip

  constructor(base, origins) {
    this.base = base;
    this.origins = origins;
  }

  get suspectMs() {
    return Math.max(SUSPECT_MS, SUSPECT_ROUND_TRIPS * this.usualMs);
  }

  noteRoundTrip(startedAt) {
    this.samplesMs = [...this.samplesMs, performance.now() - startedAt].slice(-ROUND_TRIP_SAMPLES);
    this.usualMs = Math.min(...this.samplesMs);
  }

  /** Return the time that the node gets for its probe, given how long the probe of another node took. */
  graceMs({ elapsedMs, lineMs }) {
    const isUsual = lineMs < GRACE_ROUND_TRIPS * this.usualMs; // the rest went into a new connection
    const roundTripMs = isUsual ? Math.min(elapsedMs, this.usualMs) : lineMs;
    const waitedMs = this.suspectMs - SUSPECT_MS;
    return Math.max(MIN_GRACE_MS, GRACE_ROUND_TRIPS * roundTripMs) - waitedMs;
  }

  async watch(response) {
    const startedAt = performance.now();
    this.waiting += 1;
    if (this.waiting === 1) this.checkAfter(this.suspectMs);
    try {
      const result = await response;
      this.noteRoundTrip(startedAt);
      this.checkAfter(this.suspectMs);
      return result;
    } finally {
      this.waiting -= 1;
      if (!this.waiting) this.stop();
    }
  }

  stop() {
    clearTimeout(this.timer);
    this.probes?.abort();
    this.probes = null;
  }

  checkAfter(intervalMs) {
    this.stop();
    this.timer = setTimeout(() => this.check(intervalMs), intervalMs);
  }

  async check(intervalMs) {
    const others = this.origins().filter((origin) => origin !== this.base);
    if (!others.length) return;
    const probes = new AbortController();
    abortWith(probes, AbortSignal.timeout(PROBE_MS));
    this.probes = probes;
    const startedAt = performance.now();
    const responding = await Promise.race([
      reaction(this.base, probes.signal),
      this.keepsResponding(others, probes.signal),
    ]);
    if (this.probes !== probes) return; // A response has arrived meanwhile.
    this.checkAfter(2 * intervalMs); // The interval grows, so that waiting pages add little load to a busy node.
    if (responding) hangs.call(this.base, responding);
    else this.noteRoundTrip(startedAt); // Slow requests on a fast line must not pass for a slow line.
  }

  /** Resolve with a responding node if one responds both at the start and at the end of the grace period, or with null. */
  async keepsResponding(bases, signal) {
    await pause(HEAD_START_MS);
    const probedAt = performance.now() - HEAD_START_MS;
    // No node responds within a head start on a slow line, so all are probed at once there.
    const headStartMs = this.usualMs > HEAD_START_MS ? 0 : HEAD_START_MS;
    const ask = (first) => findWitness([...new Set([first, ...bases])], signal, headStartMs);
    // The page moves to the witness, so a random choice spreads the hung node's pages over the other nodes.
    const witness = await ask(bases[Math.floor(Math.random() * bases.length)]);
    if (!witness) return null;
    await pause(probedAt + this.graceMs(witness) - performance.now());
    return (await ask(witness.base))?.base ?? null;
  }
}

/** Resolve with null when the node reacts to a probe. A refusal counts too: a stopping node finishes its requests. */
async function reaction(base, signal) {
  // Slow requests may hold all six connections to a host. Requests with and without credentials use separate connections
  // (Fetch Standard, "Connections"), so the probe is of the kind that API requests are not.
  const credentials = base === SITE ? "omit" : "include";
  await Promise.allSettled([
    fetchResponse(`${base}/livez`, { cache: "no-store", mode: "no-cors", credentials, signal }),
  ]);
  return null;
}
