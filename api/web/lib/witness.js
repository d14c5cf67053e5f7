// Finds a witness: a node whose response to a probe shows that it works, and how slow the network is.

import { pause } from "./clock.js";
import { fetchResponse } from "./network.js";

export const HEAD_START_MS = 100; // if a probe returns within this time, no further node is probed
const TICK_MS = 10; // the page's own lag is sampled this often while a probe is in flight
const TASKS_PER_PROBE = 2; // a response waits for at most this many of the page's other tasks

/**
 * A node that has responded to a probe. `lineMs` is the elapsed time without the page's own delay.
 * @typedef {{ base: string, elapsedMs: number, lineMs: number }} Witness
 */

/**
 * Resolve with the first node that responds, or with null. Only the first node is probed, unless it fails or uses up
 * its head start. Then all the others are probed at once.
 * @type {(bases: string[], signal: AbortSignal, headStartMs: number, path?: string) => Promise<Witness | null>}
 */
export async function findWitness([first, ...others], signal, headStartMs, path = "/livez") {
  const probe = (base) => timedProbe(base, path, signal);
  const firstProbe = probe(first);
  if (headStartMs) {
    // The second pause lets a response through that arrived during a long task.
    const late = pause(headStartMs).then(() => pause(0));
    const witness = await Promise.race([firstProbe, late]).catch(() => null);
    if (witness) return witness;
  }
  return Promise.any([firstProbe, ...others.map(probe)]).catch(() => null);
}

/**
 * Probe a node, and reject unless it reports success.
 * @type {(base: string, path: string, signal: AbortSignal) => Promise<Witness>}
 */
async function timedProbe(base, path, signal) {
  const ticks = [performance.now()];
  const timer = setInterval(() => ticks.push(performance.now()), TICK_MS);
  try {
    const response = await fetchResponse(base + path, { cache: "no-store", signal });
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
