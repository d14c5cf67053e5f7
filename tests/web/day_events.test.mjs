import assert from "node:assert/strict";
import { test } from "node:test";
import { placesOf } from "../../api/web/screens/book/day.js";

const place = (seat_id, starts_at, ends_at) => ({ seat_id, starts_at, ends_at });

test("the time that a seated person leaves on the old desk stays taken", () => {
  const data = {
    ...place("A2", "13:00", "16:00"),
    user_id: "ann",
    before: place("A1", "12:00", "16:00"),
    earlier: place("A1", "12:00", "13:00"),
  };
  assert.deepEqual(
    placesOf({ type: "deskraft.booking.moved", data }, "bob").map((each) => [
      each.seat_id,
      each.ends_at,
      each.state,
    ]),
    [
      ["A1", "16:00", "free"],
      ["A1", "13:00", "taken"],
      ["A2", "16:00", "taken"],
    ],
  );
});
