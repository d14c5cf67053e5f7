// The page's minute event, while responses correct the clock.

import assert from "node:assert/strict";
import { mock, test } from "node:test";

mock.timers.enable({ apis: ["setInterval", "Date"], now: 30_000 }); // Half a minute exceeds the page's random lag.
const { clusterNow, onClock, setClusterTime } = await import("../../api/web/lib/clock.js");

/** Move the cluster's time by `milliseconds`, and count the minute events of the next two ticks. */
function minutesAfterCorrection(milliseconds) {
  const listener = mock.fn();
  const unsubscribe = onClock("minute", listener);
  setClusterTime(clusterNow() + milliseconds);
  mock.timers.tick(2_000);
  unsubscribe();
  return listener.mock.callCount();
}

test("a correction into another minute gives one minute event", () => {
  assert.equal(minutesAfterCorrection(60_000), 1);
  assert.equal(minutesAfterCorrection(-60_000), 1);
});

test("a correction within the minute gives no minute event", () => {
  assert.equal(minutesAfterCorrection(5_000), 0);
});
