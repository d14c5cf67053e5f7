"""Tests of approving room bookings and series: the cells that a request holds, and the effects of each answer."""

from itertools import combinations, product

import pytest

from deskraft.statemachine.accounts.choices.model import SetDeputies
from deskraft.statemachine.booking.approval import closure_replay, held_places
from deskraft.statemachine.booking.approval.model import AnswerRequest, BookingApproved, OpenRequest
from deskraft.statemachine.booking.bookings.history import is_checked_in
from deskraft.statemachine.booking.bookings.model import Alternative, Booking, BookingAffected
from deskraft.statemachine.booking.checkin.model import CheckIn, SetCheckIn
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.passes.model import AccountKey, Adjustment, AdjustPasses, Lot
from deskraft.statemachine.booking.rooms.limits import held_capacity
from deskraft.statemachine.booking.series.model import AnswerSeries, BookSeries
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.keys import day_name
from deskraft.statemachine.limits import MAX_CELL, MAX_REASON_CHARS
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import Policy, PutSeat, ReviseSpace, SeatDetails, SpaceRules
from deskraft.statemachine.store.timers import REQUEST_DUE
from deskraft.statemachine.versions import VERSION
from scripts.tools.model.builders import HOUR, HOUR_MS, TODAY
from scripts.tools.model.checker import complaints
from scripts.tools.model.snapshot_roundtrip import differences
from tests.statemachine.support.offices import LargeOffice
from tests.statemachine.support.spaces import NO_CONSENT
from tests.statemachine.support.worlds import drain

ANSWERS = ("approve", "decline", "lapse")


class Rooms(LargeOffice):
    """An office in which A0 and A1 are rooms, unless `kind` is "desk". Staff has an hour to answer a request."""

    def __init__(self, kind="room", **policy):
        super().__init__(2)
        for seat in ("A0", "A1") if kind == "room" else ():
            details = SeatDetails("hq", seat, seat, kind="room", capacity=4)
            self.ok(PutSeat(self.state.spaces.by_id["hq"].revision, False, details, NO_CONSENT), "root")
        limits = Policy(approval_minutes=60, **policy)
        assert self.set_rules(SpaceRules("hq", **{"room_policy" if kind == "room" else "policy": limits})).ok

    def approved(self, want):
        self.ok(want, "ann")
        self.answer("approve", want.booking_id)

    def request_move(self, want):
        self.ok(MoveBooking(self.get(want.booking_id).revision, want), "ann")
        assert self.get(want.booking_id).status == "requested"

    def answer(self, answer, booking_id="b"):
        if answer == "lapse":
            self.now_ms = self.state.requests.open[booking_id].due_ms
            drain(self)
        else:
            self.ok(AnswerRequest(booking_id, answer == "approve"), "root")

    def get(self, booking_id="b"):
        return self.state.bookings.by_id[booking_id]

    def events(self):
        return [type(event) for _, event in self.applied.events]

    def assert_consistent(self):
        assert complaints(self.state) == differences(self.state) == []


def cells(*places):
    return sorted(
        (place.space_id, place.seat_id, cell)
        for place in places
        for cell in range(place.start_cell, place.end_cell)
    )


def test_move_request_also_holds_approved_time_outside_requested_range():
    ranges = list(combinations(range(5), 2))
    for seat, approved_range, requested in product(
        (("hq", "A0"), ("hq", "A1"), ("loft", "A0")), ranges, ranges
    ):
        booking = Booking("b", "hq", "A0", "ann", *requested, "requested", 0, 0, "1.0")
        approved = Alternative(*seat, *approved_range)
        extra = held_places.held_besides(booking, approved)
        assert cells(*extra) == sorted(set(cells(approved)) - set(cells(booking)))
        assert all(place.start_cell < place.end_cell for place in extra)


def test_occupying_taken_time_or_unknown_seat_is_rejected():
    state = LargeOffice(1).state
    place = Alternative("hq", "A0", TODAY * CELLS_PER_DAY, TODAY * CELLS_PER_DAY + 1)
    assert held_places.occupy(state, (place,))
    assert not held_places.occupy(state, (place,))
    assert not held_places.occupy(state, (Alternative("hq", "unknown", 0, 1),))


@pytest.mark.parametrize("answer", ANSWERS)
@pytest.mark.parametrize(
    "target", [("A0", 1, 5, 2), ("A0", 1, 3, 4), ("A1", 2, 4, 2)], ids=["later", "longer", "other-day"]
)
def test_pending_move_holds_both_times_and_staff_decision_frees_one(target, answer):
    rooms = Rooms()
    rooms.approved(rooms.want("b", "A0", 1, 4, 2))
    before = rooms.get()
    rooms.request_move(rooms.want("b", *target))
    requested = rooms.get()
    assert held_places.approved_booking(rooms.state, requested).start_cell == before.start_cell
    assert rooms.do(rooms.want("early", "A0", 1, 4), session="s-root").code == "seat-taken"
    rooms.assert_consistent()

    rooms.answer(answer)
    expected = requested if answer == "approve" else before
    assert (rooms.get().status, cells(rooms.get())) == ("confirmed", cells(expected))
    requests = rooms.state.requests
    assert (requests.open, requests.approved_by_user, requests.approved_by_seat) == ({}, {}, {})
    assert REQUEST_DUE + "b" not in rooms.state.timers.due_ms
    rooms.assert_consistent()
    for seat, day, hour in product(("A0", "A1"), (1, 2), range(3, 8)):
        want = rooms.want(f"{seat}-{day}-{hour}", seat, day, hour)
        assert rooms.do(want, session="s-root").ok == (("hq", seat, want.start_cell) not in cells(expected))


def test_changing_time_held_by_booking_invalidates_cached_views_of_that_day():
    state = LargeOffice(1).state
    places = (Alternative("hq", "A0", TODAY * CELLS_PER_DAY, TODAY * CELLS_PER_DAY + 1),)
    for change in (held_places.occupy, held_places.vacate):
        state.changes.index += 1
        change(state, places)
        assert state.changes.of(day_name("hq", TODAY)) == state.changes.index


def test_approving_or_declining_one_move_keeps_other_pending_moves_indexed():
    rooms = Rooms()
    for day, name in enumerate("bc", 1):
        rooms.approved(rooms.want(name, "A0", day))
        rooms.request_move(rooms.want(name, "A1", day, 5))
    rooms.answer("approve")
    requests = rooms.state.requests
    assert list(requests.approved_of("ann")) == list(requests.approved_by_seat["hq", "A0"]) == ["c"]
    assert requests.pending_change_count == 1


@pytest.mark.parametrize(("answer", "moved"), list(product(("approve", "decline"), (False, True))))
def test_staff_decision_is_audited_once_and_opposite_decision_is_refused(answer, moved):
    rooms = Rooms()
    if moved:
        rooms.approved(rooms.want("b", "A0", 1))
        rooms.request_move(rooms.want("b", "A0", 1, 5))
    else:
        rooms.ok(rooms.want("b", "A0", 1), "ann")
    audited = len(list(rooms.state.audit))
    rooms.answer(answer)
    answered = rooms.get()
    rooms.answer(answer)
    assert (rooms.events(), rooms.get()) == ([], answered)
    assert [record.what for record in list(rooms.state.audit)[audited:]] == [f"request-{answer}d"]
    if not moved or answer == "approve":  # Skip the declined move, because it leaves a confirmed booking.
        assert rooms.do(AnswerRequest("b", answer != "approve"), session="s-root").code == "not-requested"


@pytest.mark.parametrize("excess", [0, 1])
@pytest.mark.parametrize("kind", [AnswerRequest, AnswerSeries])
def test_reason_above_the_length_limit_is_refused(kind, excess):
    rooms = Rooms()
    rooms.ok(BookSeries("b", "daily", True, (rooms.want("b", "A0", 1),)), "ann")
    outcome = rooms.do(kind("b", True, "x" * (MAX_REASON_CHARS + excess)), session="s-root")
    assert (outcome.code, rooms.get().status) == (
        ("malformed", "requested") if excess else ("ok", "confirmed")
    )


def test_approved_move_offers_the_old_time_to_the_waitlist():
    rooms = Rooms()
    rooms.approved(rooms.want("b", "A0", 1))
    rooms.request_move(rooms.want("b", "A0", 2))
    rooms.ok(JoinWaitlist("w", rooms.want("waited", "A0", 1)), "bob")
    rooms.answer("approve")
    assert rooms.status("w") == "promoted"


def test_approving_move_gives_owner_waitlisted_seat_that_old_time_had_blocked():
    rooms = Rooms("desk", one_seat_at_a_time=True)
    rooms.ok(rooms.want("other", "A1", 1), "root")
    rooms.ok(JoinWaitlist("w", rooms.want("waited", "A1", 1)), "ann")
    rooms.approved(rooms.want("b", "A0", 1))
    rooms.request_move(rooms.want("b", "A0", 2))
    assert rooms.cancel("other", user="root").ok
    assert rooms.status("w") == "waiting"
    rooms.answer("approve")
    assert rooms.status("w") == "promoted"


@pytest.mark.parametrize("answer", ANSWERS)
def test_approved_or_declined_move_consumes_only_one_day_pass(answer):
    rooms = Rooms("desk", passes_required=True)
    rooms.ok(AdjustPasses((Adjustment("grant", AccountKey("ann", "", "day"), Lot(2)),)), "root")
    rooms.approved(rooms.want("b", "A0", 1))
    rooms.request_move(rooms.want("b", "A0", 2))
    rooms.answer(answer)
    assert [rooms.do(rooms.want(f"c{day}", "A0", day), session="s-ann").code for day in (3, 4)] == [
        "ok",
        "no-pass",
    ]
    assert rooms.cancel("b").ok
    rooms.ok(rooms.want("d", "A0", 5), "ann")


@pytest.mark.parametrize("early_ms", [0, 1])
def test_approval_checks_the_user_in_once_the_booking_has_begun(early_ms):
    rooms = Rooms()
    rooms.ok(SetCheckIn("hq", 10), "root")
    want = rooms.want("b", "A0", 0, 4, 2)
    rooms.now_ms = want.start_cell * CELL_MS - early_ms
    rooms.ok(BookFor("", "", "", want, here=not early_ms), "ann")
    rooms.answer("approve")
    assert is_checked_in(rooms.state, rooms.get()) == (not early_ms)
    assert ("b" in rooms.state.check_ins.expected) == bool(early_ms)


def test_approved_extension_keeps_the_check_in_deadline():
    rooms = Rooms()
    rooms.ok(SetCheckIn("hq", 10), "root")
    rooms.approved(rooms.want("b", "A0", 0, 4))
    rooms.now_ms = rooms.get().start_cell * CELL_MS + 1
    rooms.request_move(rooms.want("b", "A0", 0, 4, 2))
    rooms.ok(SetCheckIn("hq", 30), "root")
    deadline = rooms.state.check_ins.expected["b"]
    rooms.answer("approve")
    assert rooms.events() == [BookingApproved]
    assert rooms.state.check_ins.expected["b"] == deadline


@pytest.mark.parametrize(("hour", "code"), [(4, "ok"), (3, "booking-requested")])
def test_check_in_during_pending_move_requires_new_start_within_approved_time(hour, code):
    rooms = Rooms()
    rooms.ok(SetCheckIn("hq", 10), "root")
    rooms.approved(rooms.want("b", "A0", 0, 4))
    rooms.now_ms = rooms.want("b", "A0", 0, hour).start_cell * CELL_MS - 60_000
    rooms.request_move(rooms.want("b", "A0", 0, hour, 3))
    assert rooms.do(CheckIn("b"), session="s-ann").code == code


@pytest.mark.parametrize("small_room", ["A0", "A1"])
def test_pending_move_limits_attendees_to_the_smaller_of_both_rooms(small_room):
    rooms = Rooms()
    rooms.state.spaces.put_details(SeatDetails("hq", small_room, small_room, kind="room", capacity=2))
    rooms.approved(rooms.want("b", "A0", 1))
    rooms.request_move(rooms.want("b", "A1", 2))
    assert held_capacity(rooms.state, rooms.get()) == 2


@pytest.mark.parametrize(("gap_minutes", "hour", "code"), [(30, 3, "ok"), (30, 6, "room-gap"), (0, 6, "ok")])
def test_gap_between_meetings_ignores_moved_bookings_own_old_time(gap_minutes, hour, code):
    rooms = Rooms()
    rules = SpaceRules("hq", room_policy=Policy(approval_minutes=60), room_gap_minutes=gap_minutes)
    assert rooms.set_rules(rules).ok
    rooms.approved(rooms.want("b", "A0", 1, 4))
    rooms.ok(rooms.want("other", "A0", 1, 7), "bob")
    rooms.request_move(rooms.want("b", "A1", 2))
    move = MoveBooking(rooms.get().revision, rooms.want("b", "A0", 1, hour))
    assert rooms.do(move, session="s-ann").code == code


# Answering a whole series.


@pytest.mark.parametrize("approved", [False, True])
def test_deciding_on_series_changes_only_dates_awaiting_approval(approved):
    for earlier in product((None, "approve", "decline"), repeat=2):
        rooms = Rooms()
        rooms.ok(
            BookSeries("s", "daily", True, tuple(rooms.want(f"b{day}", "A0", day) for day in (1, 2))), "ann"
        )
        answers = dict(zip(("b1", "b2"), earlier, strict=True))
        for booking_id, answer in answers.items():
            if answer:
                rooms.answer(answer, booking_id)
        outcome = rooms.do(AnswerSeries("s", approved, ""), session="s-root")
        still_open = [booking_id for booking_id, answer in answers.items() if not answer]
        assert [item.booking.id for item in outcome.result.items] == still_open
        assert outcome.position == max(0, len(still_open) - 1)
        for booking_id, answer in answers.items():
            confirmed = answer == "approve" if answer else approved
            assert rooms.get(booking_id).status == ("confirmed" if confirmed else "declined")


@pytest.mark.parametrize("day", [1, 2])
def test_approving_series_gives_owner_their_waitlisted_seat_on_any_date(day):
    rooms = Rooms("desk", one_seat_at_a_time=True)
    rooms.ok(rooms.want("other", "A1", day), "root")
    rooms.ok(JoinWaitlist("w", rooms.want("waited", "A1", day)), "ann")
    rooms.ok(BookSeries("s", "daily", True, tuple(rooms.want(f"b{n}", "A0", n) for n in (1, 2))), "ann")
    rooms.ok(AnswerSeries("s", True, ""), "root")
    for number in (1, 2):
        rooms.request_move(rooms.want(f"b{number}", "A0", number, 5))
    assert rooms.cancel("other", user="root").ok
    assert rooms.status("w") == "waiting"
    rooms.ok(AnswerSeries("s", True, ""), "root")
    assert rooms.status("w") == "promoted"


def test_series_approval_keeps_owners_waitlist_position():
    """After the first date is approved, Ann is still blocked by the second date. That cached decision must not be reused."""
    rooms = Rooms("desk")
    rooms.ok(rooms.want("other", "A1", 2), "root")
    rooms.ok(BookSeries("s", "daily", True, tuple(rooms.want(f"b{n}", "A0", n) for n in (1, 2))), "ann")
    rooms.ok(AnswerSeries("s", True, ""), "root")
    for number in (1, 2):
        rooms.request_move(rooms.want(f"b{number}", "A0", number, 5))
    rooms.ok(JoinWaitlist("first", rooms.want("for-ann", "", 2)), "ann")
    rooms.ok(JoinWaitlist("second", rooms.want("for-bob", "A0", 2)), "bob")
    assert rooms.set_rules(SpaceRules("hq", policy=Policy(approval_minutes=60, one_seat_at_a_time=True))).ok
    assert rooms.cancel("other", user="root").ok
    rooms.ok(AnswerSeries("s", True, ""), "root")
    assert (rooms.get("for-ann").seat_id, rooms.status("second")) == ("A0", "waiting")


def test_only_staff_can_approve_or_decline_series():
    rooms = Rooms()
    rooms.ok(BookSeries("s", "daily", True, (rooms.want("b", "A0", 1),)), "ann")

    def code(user, series_id="s"):
        return rooms.do(AnswerSeries(series_id, True, ""), session=f"s-{user}").code

    assert (code("ann"), code("bob"), code("root", "unknown")) == ("forbidden", *["series-not-found"] * 2)
    rooms.ok(SetDeputies(("bob",)), "ann")
    assert (code("bob"), rooms.get().status) == ("forbidden", "requested")


# Closures during a pending move.


@pytest.mark.parametrize("closed", [False, True])
def test_declined_move_notifies_owner_if_original_time_was_closed_before_rules_version_13(closed):
    rooms = Rooms()
    rooms.state.version = 12
    rooms.approved(rooms.want("b", "A0", 1))
    start = rooms.get().start_cell + (0 if closed else HOUR)
    rooms.request_move(rooms.want("b", "A0", 2))
    space = rooms.state.spaces.by_id["hq"]
    closing = ((start, start + HOUR),)
    rooms.ok(
        ReviseSpace(
            "hq", space.revision, "HQ", space.timezone, 60, SpaceRules("hq"), closing, MAX_CELL, NO_CONSENT
        ),
        "root",
    )
    rooms.answer("decline")
    assert (BookingAffected in rooms.events()) == closed


def mark(state, places, closing):
    """Store a pending move for each (user, original seat and time), then close the ranges `closing` of "hq".

    Return the users whose original time is flagged as closed, and the work charged.
    """
    for number, (user, place) in enumerate(places):
        state.requests.put(OpenRequest(f"{user}-{number}", HOUR_MS, approved=place))
        state.requests.note_approved(user, f"{user}-{number}", place)
    context = ApplyContext(state.index + 1, state.now_ms)
    closure_replay.mark_closed(state, context, "hq", lambda _days: closing)
    marked = [
        name.partition("-")[0] for name, request in state.requests.open.items() if request.approved_closed
    ]
    return marked, context.work


def test_closure_flags_only_pending_moves_whose_original_time_it_closes():
    state = LargeOffice(1).state
    places = [("ann", Alternative("hq", "A0", 2, 5)), ("bob", Alternative("loft", "A0", 2, 5))]
    for bounds in (bounds for count in (0, 2, 4) for bounds in combinations(range(8), count)):
        closing = list(zip(bounds[::2], bounds[1::2], strict=True))
        overlaps = any(first < 5 and last > 2 for first, last in closing)
        assert mark(state, places, closing) == (["ann"] * overlaps, 2 * closure_replay.PLACE_WORK), closing


@pytest.mark.parametrize(
    ("version", "users", "marked", "ranked"),
    [
        (3, "aab", "aab", 0),
        (3, "aaab", "", 0),
        (VERSION, "aab", "aab", 0),
        (VERSION, "aaab", "b", 2),
        (VERSION, "ccbba", "bba", 3),
        (VERSION, "abcd", "", 0),
    ],
)
def test_closure_with_too_many_pending_moves_to_check_skips_users_who_have_most(
    monkeypatch, version, users, marked, ranked
):
    monkeypatch.setattr(closure_replay, "MAX_PENDING_CHANGES_EXAMINED", 3)
    places = [(user, Alternative("hq", "A0", 2, 5)) for user in users]
    work = ranked + len(marked) * closure_replay.PLACE_WORK
    assert mark(LargeOffice(1, version).state, places, [(0, 9)]) == (list(marked), work)
