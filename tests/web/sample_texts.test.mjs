// A demo's page translates the sample texts in every response.

import assert from "node:assert/strict";
import { test } from "node:test";

globalThis.document = { documentElement: { lang: "ru", dataset: { sample: '[["Hall", "Зал"]]' } } };
const { translated } = await import("../../api/web/lib/sample_texts.js");

test("only sample texts are translated", () => {
  assert.deepEqual(translated({ zones: ["Hall", "Loft"] }), { zones: ["Зал", "Loft"] });
});

test("a downloaded workbook stays whole", () => {
  const workbook = new Blob(["PK"]);
  assert.equal(translated(workbook), workbook);
});
