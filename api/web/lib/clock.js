// The page's one clock. It compares the time once a second, because a long timer stands still while the machine sleeps.

import { notify } from "./listeners.js";

const TICK_MS = 1_000;
const MINUTE_MS = 60_000;
const WOKEN_MS = 6_000; // A longer gap between two ticks means that the machine was asleep.
// Minutes begin late on a page: after the cluster's minute has begun, and at different moments in different browsers.
const LAG_MS = 500 + Math.random() * 15_000;

const listeners = { tick: new Set(), minute: new Set(), wake: new Set() };
let clusterAheadMs = 0;
const minuteOf = (time) => Math.floor((time + clusterAheadMs - LAG_MS) / MINUTE_MS);
let last = Date.now();
let minute = minuteOf(last); // It is stored, because a response may correct the clock between two ticks.

/** Return the cluster's time in epoch milliseconds. Screens use it instead of the device's time, which may be wrong. */
export const clusterNow = () => Date.now() + clusterAheadMs;

/** Set the clock by the time of a response that has just arrived. */
export function setClusterTime(milliseconds) {
  clusterAheadMs = milliseconds - Date.now();
}

/**
 * Call `listener` every second, every minute, or after the machine has slept. Returns a function that unsubscribes.
 * @param {keyof typeof listeners} event
 * @param {() => unknown} listener
 */
export function onClock(event, listener) {
  listeners[event].add(listener);
  return () => listeners[event].delete(listener);
}

export const pause = (milliseconds) =>
  new Promise((done) => {
    setTimeout(done, milliseconds);
  });

setInterval(() => {
  const before = last;
  const minuteBefore = minute;
  last = Date.now();
  minute = minuteOf(last);
  const due = [
    ...(last - before > WOKEN_MS ? listeners.wake : []),
    ...(minute === minuteBefore ? [] : listeners.minute),
    ...listeners.tick,
  ];
  for (const listener of due) notify(listener);
}, TICK_MS);
