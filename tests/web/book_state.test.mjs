// The hours and the desk that Book offers, through taps, other users' bookings and requests.

import assert from "node:assert/strict";
import { test } from "node:test";
import { book, booking, DESKS, hours, load, MONDAY, open, SUNDAY, shown, TUESDAY } from "./support/book.mjs";

const AFTERNOON = { hours: "14:00-16:00" };
const WITH_BOOTH = [{ id: "A0", width: 180, height: 180 }, ...DESKS.map((id) => ({ id }))];

test("a day opens on the first free hour from 09:00, also if the address is invalid", () => {
  assert.equal(shown(open({ hours: "25:00-x" })), "choice A1 09-10");
  assert.equal(shown(open({}, { taken: DESKS.map((id) => booking(id, 9, 11)) })), "choice A1 11-12");
  assert.equal(shown(open({ date: SUNDAY })), "choice A1 16-17");
});

test("a day opens on her usual hours and desk, as far as her limits allow", () => {
  const habits = { times: ["10:00", "17:00"], usualSeatId: "A3" };
  assert.equal(shown(open({}, { habits })), "choice A3 10-17 usual-hours");
  assert.equal(shown(open({}, { habits, limits: { max_minutes: 120 } })), "choice A3 10-12 usual-hours");
});

test("without a pass, a day opens after the notice period and names the pass", () => {
  const refusals = Array.from({ length: 14 }, (_, at) => ({
    code: at < 10 ? "too-late-to-book" : "no-pass",
  }));
  const state = open({ date: SUNDAY }, { limits: { refusals } });
  assert.equal(shown(state), "choice A1 18-19 refusal");
  assert.equal(state.offer.notes[0].refusal.code, "no-pass");
  assert.equal(state.offer.isRefused, true);
  assert.equal(state.day.limits().earliest, state.hours.first);
});

for (const [chosen, noticeEnds, expected] of [
  ["09:00-20:00", 18, "choice A1 18-20 other-hours"],
  ["14:00-17:00", 18, "choice A1 18-21 other-hours"],
  ["16:00-19:00", 18, "choice A1 16-19 refusal"],
  ["14:00-17:00", 22, "choice A1 16-19 other-hours refusal"],
])
  test(`at 15:00 with a notice period until ${noticeEnds}:00, ${chosen} shows ${expected}`, () => {
    const refusals = Array.from({ length: noticeEnds - 8 }, () => ({ code: "too-late-to-book" }));
    assert.equal(shown(open({ date: SUNDAY, hours: chosen }, { limits: { refusals } })), expected);
  });

test("a favourite desk precedes her usual one", () => {
  const habits = { favourites: [{ space_id: "hq", seat_id: "A2" }], usualSeatId: "A3" };
  assert.equal(shown(open(AFTERNOON, { habits })), "choice A2 14-16");
});

test("devices are spread over equal desks, and none gets the booth", () => {
  const offered = [0, 1, 2, 3].map((seed) => open({}, { seats: WITH_BOOTH, seed }).offer.place.seat_id);
  assert.deepEqual(offered, ["A1", "A2", "A3", "A1"]);
});

test("a booth is listed after the desks, even if its name sorts first", () => {
  const { day, deskRows } = open({}, { seats: WITH_BOOTH });
  assert.deepEqual(
    deskRows.map((row) => day.rows[row].seat.id),
    [...DESKS, "A0"],
  );
});

test("the rest of today becomes the whole of another day", () => {
  const state = open({ date: SUNDAY });
  state.setHours(hours(15, 22), { starts: "00:00", ends: "24:00" });
  state.visit(MONDAY);
  load(state);
  assert.equal(shown(state), "choice A1 08-22");
});

test("a click on the timeline selects the length that she has set", () => {
  const state = open({}, { taken: [booking("A1", 15, 16)] });
  state.setHours(hours(9, 11), "length");
  state.pressCell(0, hours(15, 16).first);
  assert.equal(shown(state), "choice A2 15-17 other-desk");
});

test("a shorter day says that it cuts her hours, and the next day has them again", () => {
  const state = open({ hours: "19:00-21:00" }, { closes: 20 });
  assert.equal(shown(state), "choice A1 19-20 other-hours");
  state.visit(TUESDAY);
  load(state);
  assert.equal(shown(state), "choice A1 19-21");
});

test("her picked desk is replaced while it is taken, and only a replaced offer is a surprise", () => {
  const state = open({ ...AFTERNOON, desk: "hq/A3" });
  const surprises = [];
  state.onChange(({ isSurprise }) => surprises.push(isSurprise));
  state.apply([{ ...booking("A2", 15, 16), state: "taken" }]);
  state.apply([{ ...booking("A3", 15, 16), state: "taken" }]);
  assert.deepEqual(state.offer.notes, [
    { kind: "other-desk", wantedId: "A3", isLost: true, offeredId: "A1" },
  ]);
  state.apply([{ ...booking("A3", 15, 16), state: "free" }]);
  assert.equal(shown(state), "choice A3 14-16");
  state.pressSeat(0);
  assert.deepEqual(surprises, [false, true, true, false]);
});

test("a suggested desk stays on offer when a better one is freed", () => {
  const state = open(AFTERNOON, { taken: [booking("A1", 14, 16)] });
  load(state);
  assert.equal(shown(state), "choice A2 14-16");
});

test("full hours offer the nearest free ones, and still say that they are full once dismissed", () => {
  const state = open(AFTERNOON, { taken: DESKS.map((id) => booking(id, 13, 17)) });
  assert.deepEqual(state.offer.otherHours, [hours(11, 13), hours(17, 19)]);
  state.dismiss();
  assert.deepEqual([shown(state), state.offer.isFolded], ["full", true]);
  load(state);
  assert.equal(shown(state), "choice A1 14-16");
});

test("giving up a picked desk, or filtering it out, suggests another", () => {
  const state = open({ ...AFTERNOON, desk: "hq/A3" });
  state.dismiss();
  assert.equal(shown(state), "choice A1 14-16");
  state.pressSeat(2);
  state.filter(({ id }) => id === "A2");
  assert.equal(shown(state), "choice A2 14-16");
});

test("a day without an offer has a reason", () => {
  assert.equal(shown(open({}, { closes: 8 })), "none closed");
  assert.equal(shown(open({ date: SUNDAY }, { closes: 14 })), "none day-over");
  assert.equal(shown(open({}, { seats: [{ id: "R1", capacity: 4 }] })), "none no-desks");
  const state = open();
  state.filter(() => false);
  assert.equal(shown(state), "none no-match");
});

test("taps change nothing while a request is pending", () => {
  const state = open(AFTERNOON);
  state.setRequest({ mode: "pending", place: state.offer.place });
  state.setHours(hours(9, 11), "start");
  state.pressSeat(2);
  state.dismiss();
  assert.equal(shown(state), "pending A1 14-16");
  state.refused();
  assert.equal(shown(state), "choice A1 14-16");
});

test("the last date's desk is not on offer while another date loads", () => {
  const state = open(AFTERNOON);
  const { place } = state.offer;
  state.visit(TUESDAY);
  assert.equal(shown(state), "none loading");
  assert.equal(state.offers(place), false);
});

test("the repeat outlasts a lost race, and the person a booking too", () => {
  const state = open(AFTERNOON, { whom: "bob" });
  state.setRepeat("FREQ=WEEKLY");
  const { place } = state.offer;
  state.setRequest({ mode: "pending", place });
  state.apply([{ ...place, state: "taken" }]);
  state.refused("A1");
  assert.deepEqual(
    [shown(state), state.whom, state.repeat],
    ["choice A2 14-16 other-desk", "bob", "FREQ=WEEKLY"],
  );
  book(state);
  assert.deepEqual([state.whom, state.repeat], ["bob", ""]);
});

test("a booking that starts at once does not repeat", () => {
  const state = open({ date: SUNDAY });
  state.setRepeat("FREQ=WEEKLY");
  state.setHours(hours(15, 16), "start");
  assert.deepEqual([state.offer.place.here, state.repeat], [true, ""]);
});

test("a part of the screen cannot write the state's fields", () => {
  const state = open(AFTERNOON);
  assert.throws(() => Object.assign(state, { date: TUESDAY }), TypeError);
  state.choice.start = "09:00";
  assert.equal(state.choice.start, "14:00");
});

test("a lost desk is replaced by one with its features, also where the usual desk is free", () => {
  const attributes = ["monitor", "window"];
  const seats = [{ id: "A1" }, { id: "A2", attributes }, { id: "A3", attributes }];
  const state = open({ ...AFTERNOON, desk: "hq/A2" }, { seats, habits: { usualSeatId: "A1" } });
  load(state, { taken: [booking("A2", 14, 16)] });
  assert.equal(shown(state), "choice A3 14-16 other-desk");
  load(state, { taken: [booking("A2", 14, 16), booking("A3", 14, 16)] });
  assert.equal(shown(state), "choice A1 14-16 other-desk");
});
