// Finds a witness for the hang detection: a node whose response shows that the network works, and how slow it is.

import { pause } from "./clock.js";
import { fetchResponse } from "./network.js";

const TICK_MS = 10; // the page's own lag is sampled this often while a probe is in flight
const TASKS_PER_PROBE = 2; // a response waits for at most this many of the page's other tasks

/**
 * A node that has responded to a probe. `lineMs` is the elapsed time without the page's own delay.
 * @typedef {{ base: string, elapsedMs: number, lineMs: number }} Witness
 */

/**
 * Resolve with the first node that responds, or with null. Only the first node is probed, unless it fails or uses up
 * its head start. Then all the others are probed at once.
 * @type {(bases: string[], signal: AbortSignal, headStartMs: number) => Promise<Witness | null>}
 */
export async function findWitness([first, ...others], signal, headStartMs) {
  const firstProbe = timedProbe(first, signal);
  if (headStartMs) {
    // The second pause lets a response through that arrived during a long task.
    const late = pause(headStartMs).then(() => pause(0));
    const witness = await Promise.race([firstProbe, late]).catch(() => null);
    if (witness) return witness;
  }
  return Promise.any([firstProbe, ...others.map((base) => timedProbe(base, signal))]).catch(() => null);
}

/**
 * Probe a node, and reject unless it is alive.
 * @type {(base: string, signal: AbortSignal) => Promise<Witness>}
 */
async function timedProbe(base, signal) {
  const ticks = [performance.now()];
  const timer = setInterval(() => ticks.push(performance.now()), TICK_MS);
  try {
    const response = await fetchResponse(`${base}/livez`, { cache: "no-store", signal });
    if (!response.ok) throw new Error(`The probe got status ${response.status}.`);
  } finally {
    clearInterval(timer);
  }
  const endedAt = performance.now();
  const elapsedMs = endedAt - ticks[0];
  return { base, elapsedMs, lineMs: elapsedMs - ownDelayMs([...ticks, endedAt]) };
}

/** @type {(ticks: number[]) => number} */
function ownDelayMs(ticks) {
  const lagsMs = ticks.slice(1).map((tick, index) => Math.max(0, tick - ticks[index] - TICK_MS));
  const longestMs = lagsMs.sort((a, b) => b - a).slice(0, TASKS_PER_PROBE);
  return longestMs.reduce((sum, lagMs) => sum + lagMs);
}
