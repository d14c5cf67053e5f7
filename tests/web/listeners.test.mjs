import assert from "node:assert/strict";
import { test } from "node:test";
import { Listeners } from "../../api/web/lib/listeners.js";

test("a listener that throws is reported, and the next one still runs", () => {
  const calls = [];
  globalThis.reportError = (error) => calls.push(error.message);
  const listeners = new Listeners();
  listeners.add(() => {
    throw new Error("broken");
  });
  listeners.add((value) => calls.push(value));
  listeners.call("offline");
  assert.deepEqual(calls, ["broken", "offline"]);
});
