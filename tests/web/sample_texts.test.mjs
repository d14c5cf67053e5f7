// A demo's page translates the sample texts in every response.

import assert from "node:assert/strict";
import { test } from "node:test";

globalThis.document = { documentElement: { lang: "ru", dataset: { sample: '[["Hall", "Зал"]]' } } };
const { translated } = await import("../../api/web/lib/sample_texts.js");

test("only sample texts are translated", () => {
  assert.deepEqual(translated({ zones: ["Hall", "Loft"] }), { zones: ["Зал", "Loft"] });
});

test("an answer follows the name of its question, in a response and in a request", () => {
  const stored = { questions: [{ name: "Hall" }], answers: { Hall: "Hall", Plate: "B 1" }, ids: { Hall: 1 } };
  const shown = { questions: [{ name: "Зал" }], answers: { Зал: "Зал", Plate: "B 1" }, ids: { Hall: 1 } };
  assert.deepEqual(translated(stored), shown);
  assert.deepEqual(translated(shown, "en"), stored);
});

test("a downloaded workbook stays whole", () => {
  const workbook = new Blob(["PK"]);
  assert.equal(translated(workbook), workbook);
});
