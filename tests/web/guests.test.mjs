import assert from "node:assert/strict";
import { test } from "node:test";
import { guestsOf } from "../../api/web/screens/rooms/guests.js";

const ANNA = ["Anna Li", "anna@example.org"];
const BORIS = ["Boris Wu", "boris@example.org"];
const bare = ([, address]) => [address, address];

for (const [text, guests] of [
  ["Anna Li <anna@example.org>; Boris Wu <boris@example.org>;", [ANNA, BORIS]],
  ["Anna Li <anna@example.org>, Boris Wu <boris@example.org>", [ANNA, BORIS]],
  ["Anna Li\tanna@example.org Boris Wu\tboris@example.org", [ANNA, BORIS]],
  ["anna@example.org (Anna Li), boris@example.org (Boris Wu)", [ANNA, BORIS]],
  ['"Anna, Li" <anna@example.org>, "Boris Wu" <mailto:boris@example.org>', [ANNA, BORIS]],
  ["anna@example.org boris@example.org", [bare(ANNA), bare(BORIS)]],
  ["anna@example.org,boris@example.org, Vera", [bare(ANNA), bare(BORIS), ["Vera", null]]],
  ["Vera; Boris Wu <boris@example.org>", [["Vera", null], BORIS]],
  ["Pat O'Neil <pat.o'neil@example.org>", [["Pat O'Neil", "pat.o'neil@example.org"]]],
  [" ; ", []],
  ["Anna Li, anna@example.org", [ANNA]],
  ["Li, Anna <anna@example.org>", [["Li Anna", ANNA[1]]]],
  [
    "Ivan Petrov, Olga Sidorova",
    [
      ["Ivan Petrov", null],
      ["Olga Sidorova", null],
    ],
  ],
  [
    "Ivan, Olga, Vera",
    [
      ["Ivan", null],
      ["Olga", null],
      ["Vera", null],
    ],
  ],
  ["Ivan Petrov, Anna Li <anna@example.org>", [["Ivan Petrov", null], ANNA]],
  ["Oleg oleg@gmail,com", [["Oleg", "oleg@gmail,com"]]],
  ["anna@example.org Vera boris@example.org", [bare(ANNA), ["Vera", null], bare(BORIS)]],
])
  test(`the pasted text ${text} names ${guests.length} guests`, () => {
    assert.deepEqual(
      guestsOf(text).map(({ name, email }) => [name, email]),
      guests,
    );
  });

const PEOPLE = [ANNA, ["Том", "tom@example.org"], ["Pat O'Neil", "pat.o'neil@example.org"], BORIS];

/** Yield each list of two to four people, with and without each person's name. */
function* tables() {
  for (let count = 2; count <= PEOPLE.length; count += 1)
    for (let named = 0; named < 2 ** count; named += 1)
      yield PEOPLE.slice(0, count).map(([name, address], at) => [named & (1 << at) ? name : "", address]);
}

for (const isNameFirst of [true, false])
  for (const betweenCells of ["\t", " ", ",", ", "])
    for (const betweenRows of [" ", "; "])
      test(`rows keep their pairs: ${JSON.stringify({ isNameFirst, betweenCells, betweenRows })}`, () => {
        for (const rows of tables()) {
          // Without tabs or semicolons, nothing shows which cell of a row is empty.
          if (betweenCells !== "\t" && betweenRows === " " && rows.some(([name]) => !name)) continue;
          const lines = rows.map((row) => (isNameFirst ? row : row.toReversed()).join(betweenCells));
          const text = lines.join(betweenRows).trim();
          assert.deepEqual(
            guestsOf(text).map(({ name, email }) => [name, email]),
            rows.map(([name, address]) => [name || address, address]),
            JSON.stringify(text),
          );
        }
      });
