// The Cluster tab combines the verdicts of all nodes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { distinctFailures, reportCollector, withSlowLines } from "../../api/web/screens/cluster/readings.js";

const problems = (kind, ...ids) => ids.map((id) => ({ node_id: id, kind }));
const expiring = (id) => ({ expiries: [{ node_id: id, setting: "tls" }] });
const idsOf = (expiries) => expiries.map((expiry) => expiry.node_id);

test("behind a shared proxy, each node's certificates stay listed between its answers", () => {
  const collect = reportCollector("expiries");
  collect({ n3: expiring("n1") }, false, 0);
  collect({ n1: { expiries: [] } }, false, 2_000);
  assert.deepEqual(idsOf(collect({ n1: expiring("n2") }, false, 4_000)), ["n1", "n2"]);
  assert.deepEqual(idsOf(collect({ n1: expiring("n2") }, false, 61_000)), ["n2"]);
});

test("a node that misses a poll keeps its certificates, and a renewal removes them", () => {
  const collect = reportCollector("expiries");
  collect({ n1: expiring("n1"), n2: expiring("n2") }, true, 0);
  assert.deepEqual(idsOf(collect({ n1: null, n2: { expiries: [] } }, true, 2_000)), ["n1"]);
});

test("a slow line replaces that node's other problems, but no other node's", () => {
  const common = { state: "degraded", may_fail: 0 };
  const n1 = { ...common, problems: [...problems("clock", "n3"), ...problems("clock", "n2")] };
  const n2 = { ...common, problems: problems("slow-link", "n3"), condition: { slow_lines: ["n3"] } };
  const combined = withSlowLines(n1, { n1, n2, n3: null });
  assert.deepEqual(combined.problems, [...problems("slow-line", "n3"), ...problems("clock", "n2")]);
});

test("a node that is down is not blamed for its line", () => {
  const n1 = { state: "degraded", problems: problems("down", "n3"), condition: { slow_lines: ["n3"] } };
  assert.deepEqual(withSlowLines(n1, { n1 }), n1);
});

test("a sink's failure is listed once, and a damaged archive file for each node", () => {
  const reports = ["n1", "n2"].flatMap((id) => [
    { kind: "sink-failing", subject: "mail", node_id: id },
    { kind: "archive", subject: "file", node_id: id },
  ]);
  const kinds = distinctFailures(reports).map((failure) => failure.kind);
  assert.deepEqual(kinds, ["archive", "archive", "sink-failing"]);
});
