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
])
  test(`the pasted text ${text} names ${guests.length} guests`, () => {
    assert.deepEqual(
      guestsOf(text).map(({ name, email }) => [name, email]),
      guests,
    );
  });
