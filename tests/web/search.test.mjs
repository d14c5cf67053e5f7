import assert from "node:assert/strict";
import { test } from "node:test";
import { searchFor } from "../../api/web/lib/search.js";

const CASES = [
  ["", "Vera Orlova", true],
  ["rlov", "Vera Orlova", true],
  ["Orlova Vera", "Vera Orlova", true],
  ["orlova,  v.", "Vera Orlova", true],
  ["Reed Vera", "Vera Orlova-Reed", true],
  ["Семенов Пётр", "Петр Ильич Семёнов", true],
  ["Orlova Anna", "Vera Orlova", false],
  ["Desk 1", "Desk 21", false],
  ["-", "Vera Orlova", false],
];

for (const [query, text, isFound] of CASES)
  test(`"${query}" ${isFound ? "finds" : "does not find"} "${text}"`, () => {
    assert.equal(searchFor(query)(text), isFound);
  });
