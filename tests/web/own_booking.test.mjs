// What Book offers and says when the chosen hours meet a desk that the member already has.

import assert from "node:assert/strict";
import { test } from "node:test";
import { book, booking, hours, load, nameOf, open, SUNDAY, shown, TUESDAY } from "./support/book.mjs";

const AFTERNOON = { hours: "14:00-16:00" };
const own = [booking("A2", 14, 16)];

for (const [chosen, expected] of [
  ["14:00-16:00", "own A2 14-16 seated"],
  ["15:00-16:00", "own A2 14-16 seated"],
  ["15:00-18:00", "choice A1 15-18 own-desk"],
  ["13:00-17:00", "choice A1 13-17 own-desk"],
  ["16:00-18:00", "choice A2 16-18"],
])
  test(`${chosen} beside her booking of 14:00-16:00 shows ${expected}`, () => {
    assert.equal(shown(open({ hours: chosen }, { own })), expected);
  });

test("closing or reloading a ticket shows its booking", () => {
  const state = open(AFTERNOON);
  const made = book(state);
  assert.equal(shown(state), "done A1 14-16");
  const { date, hours, desk } = state.choice.parameters;
  assert.equal(desk, null);
  assert.equal(shown(open({ date, hours }, { own: [made] })), "own A1 14-16 seated");
  state.dismiss();
  assert.equal(shown(state), "own A1 14-16 seated");
});

test("the choice follows a ticket that moves to other hours or another date", () => {
  const state = open(AFTERNOON);
  book(state);
  state.updateTicket(booking("A1", 18, 19));
  assert.equal(state.choice.parameters.hours, "18:00-19:00");
  const moved = booking("A3", 9, 12, TUESDAY);
  state.updateTicket(moved);
  load(state, { own: [moved] });
  assert.equal(shown(state), "done A3 09-12");
  state.dismiss();
  assert.equal(shown(state), "own A3 09-12 seated");
});

test("a move to overlapping hours keeps her desk, unless it is taken or she picks another", () => {
  const state = open({ hours: "15:00-18:00" }, { own });
  assert.equal(nameOf(state.offer.move.place), "A2 15-18");
  assert.ok(state.offers(state.offer.move.place));
  state.pressSeat(2);
  assert.equal(nameOf(state.offer.move.place), "A3 15-18");
  const blocked = open({ hours: "15:00-18:00" }, { own, taken: [booking("A2", 17, 18)] });
  assert.equal(nameOf(blocked.offer.move.place), "A1 15-18");
});

for (const chosen of ["15:00-16:00", "16:00-19:00"])
  test(`a desk at ${chosen} beside her running one is called a second desk, and offers no move`, () => {
    const { offer } = open(
      { date: SUNDAY, hours: chosen, desk: "hq/A1" },
      { own: [booking("A2", 9, 18, SUNDAY)] },
    );
    assert.deepEqual(
      offer.notes.map((note) => [nameOf(note.own.booking), note.isSecond]),
      [["A2 09-18", true]],
    );
    assert.equal(offer.move, undefined);
  });

test("a fixed desk is shown, and named before a second desk", () => {
  const state = open(AFTERNOON, { fixed: "A3" });
  assert.equal(shown(state), "own seated");
  state.pressSeat(0);
  assert.equal(shown(state), "choice A1 14-16 own-desk");
});

test("with one desk at a time, her booking leads to other hours, and a fixed desk to the refusal", () => {
  const limits = { refusals: Array.from({ length: 8 }, () => ({ code: "seated-elsewhere" })) };
  const state = open(AFTERNOON, { own, limits });
  assert.equal(shown(state), "own A2 14-16 one-desk");
  state.pressSeat(0);
  assert.equal(shown(state), "choice A1 14-16 one-desk own-desk");
  assert.equal(state.offer.isRefused, true);
  const assigned = open({ ...AFTERNOON, desk: "hq/A1" }, { fixed: "A3", limits });
  assert.equal(shown(assigned), "choice A1 14-16 refusal own-desk");
});

test("full hours name her overlapping booking and offer to move it", () => {
  const state = open({ hours: "15:00-17:00" }, { own, taken: [booking("A1", 8, 22), booking("A3", 8, 22)] });
  assert.equal(shown(state), "full own-desk");
  assert.equal(nameOf(state.offer.move.place), "A2 15-17");
});

test("her own desk is not called taken", () => {
  assert.equal(shown(open({ hours: "15:00-18:00", desk: "hq/A2" }, { own })), "choice A1 15-18 own-desk");
});

test("her room and her guest's desk do not seat her, but a tap opens them", () => {
  const seats = [{ id: "A1" }, { id: "A2" }, { id: "R1", capacity: 4 }];
  const state = open(AFTERNOON, {
    seats,
    own: [booking("R1", 14, 16), { ...own[0], guest: { name: "Ada" } }],
  });
  assert.equal(shown(state), "choice A1 14-16");
  state.pressSeat(2);
  assert.equal(shown(state), "own R1 14-16");
  state.dismiss();
  assert.equal(shown(state), "choice A1 14-16");
});

test("a deputy's own desk and limits do not concern the person for whom she books", () => {
  const state = open({ ...AFTERNOON, desk: "hq/A1" }, { own, limits: { max_minutes: 60 } });
  assert.equal(shown(state), "choice A1 14-16 refusal own-desk");
  state.setWhom("bob");
  assert.equal(state.isFrozen, true);
  const forBob = open(AFTERNOON);
  state.setDay(forBob.day, forBob.bookings);
  assert.equal(shown(state), "choice A1 14-16");
  assert.deepEqual([state.offer.isRefused, state.isFrozen], [false, false]);
});

test("a cancellation replaces her booking by an offer", () => {
  const state = open(AFTERNOON, { own });
  state.apply([{ ...own[0], state: "free" }], { endedId: own[0].id });
  assert.equal(shown(state), "choice A1 14-16");
});

test("her booking in another space is named while it overlaps", () => {
  const elsewhere = { ...booking("A1", 14, 16), space_id: "annex" };
  const state = open({ hours: "16:00-17:00" }, { own: [elsewhere] });
  assert.equal(shown(state), "choice A1 16-17");
  state.setHours(hours(15, 16), "start");
  assert.equal(shown(state), "choice A1 15-16 elsewhere");
  state.apply([], { endedId: elsewhere.id });
  assert.equal(shown(state), "choice A1 15-16");
});

test("all hours and desks of a day get a free desk or a reason, and name each overlapping booking", () => {
  const held = [booking("A1", 9, 11), booking("A2", 11, 12), booking("A2", 14, 16)];
  const taken = [booking("A1", 15, 20), booking("A3", 12, 17)];
  for (let from = 8; from < 22; from += 1)
    for (let to = from + 1; to <= 22; to += 1)
      for (const row of [undefined, 0, 1, 2]) {
        const state = open({}, { own: held, taken });
        state.choose({ row, ...hours(from, to) });
        const { offer } = state;
        const time = booking("", from, to);
        const meets = (other) => other.starts_at < time.ends_at && time.starts_at < other.ends_at;
        const named = [offer, ...offer.notes].flatMap((part) => part.own?.booking ?? []);
        assert.deepEqual(named, held.filter(meets), `${from}-${to} in row ${row}`);
        const busyIds = new Set([...held, ...taken].filter(meets).map((other) => other.seat_id));
        if (offer.mode === "full") assert.equal(busyIds.size, 3);
        else if (offer.mode !== "own") assert.ok(!busyIds.has(offer.place.seat_id));
      }
});
