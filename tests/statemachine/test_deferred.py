"""Tests that spreading a change over several log entries gives the same bookings, seats and passes as applying it at once."""

from collections import Counter
from functools import cache
from random import Random
from typing import get_args, get_type_hints

import pytest
from hypothesis import HealthCheck, given, settings
from msgspec import Struct
from msgspec.structs import replace

from deskraft.statemachine.booking.approval.model import AnswerRequest
from deskraft.statemachine.booking.assignments.model import (
    EVERY_WEEKDAY,
    NO_END,
    AssignSeat,
    NewAssignment,
    ReclaimDays,
    ReleaseDays,
)
from deskraft.statemachine.booking.bookings.model import BookingAffected, BookSeat, CancelBooking
from deskraft.statemachine.booking.checkin.model import CheckIn, SetCheckIn
from deskraft.statemachine.booking.front_desk.model import BookFor, WriteNote
from deskraft.statemachine.booking.moves.model import EndBooking, MoveBooking
from deskraft.statemachine.booking.passes.model import AccountKey, Adjustment, AdjustPasses, Lot
from deskraft.statemachine.booking.rooms.model import (
    BookRoom,
    DeclineMeeting,
    Invitations,
    Invitee,
    SetAttendees,
)
from deskraft.statemachine.booking.series.model import (
    AnswerSeries,
    BookSeries,
    CancelSeries,
    GiveUpDays,
    MoveSeries,
)
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist
from deskraft.statemachine.dispatch import RULES
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.inventory.model import ChangeSeats
from deskraft.statemachine.spaces.spaces.closing import EPOCH_DAY
from deskraft.statemachine.spaces.spaces.model import (
    Outage,
    Policy,
    PutSeat,
    Review,
    ReviseSpace,
    SeatDetails,
    SpaceRules,
    ZoneRules,
)
from deskraft.statemachine.state import State
from deskraft.statemachine.store.timers import CHANGE_DUE
from deskraft.statemachine.versions import VERSION
from scripts.tools.model import properties
from scripts.tools.model.builders import HOUR, HOUR_MS, OPEN_CELL, TODAY
from scripts.tools.model.logs import encoded, logs
from scripts.tools.model.passes import violations
from scripts.tools.small_limits import TINY_BUDGET, limited
from tests.statemachine.support.closures import closed_office
from tests.statemachine.support.offices import LargeOffice
from tests.statemachine.support.spaces import NO_CONSENT
from tests.statemachine.support.worlds import drain

SEATS, DAYS, PEOPLE = ("A0", "A1", "A2", "A3"), 6, ("ann", "bob", "cat")
ROOM, ON_REQUEST = "A3", "A2"
RULES_OF_HQ = SpaceRules("hq", zones=(ZoneRules("asked", (), approval_minutes=190),))
ROOM_DETAILS = SeatDetails("hq", ROOM, ROOM, kind="room", capacity=4)
UTC = ((0, 0),)
NO_BUDGET = {"deskraft.statemachine.budget.ENTRY_WORK": 1, "deskraft.statemachine.budget.COMMAND_WORK": 0}


def seeds(count):
    return [
        *range(count),
        *(pytest.param(seed, marks=pytest.mark.nightly) for seed in range(count, 10 * count)),
    ]


class HistoryBuilder(LargeOffice):
    """Generates a seed's bookings, space changes and commands. The random choices are the same whether work is deferred or not."""

    def __init__(self, seed, *, defers):
        self.rng, self.defers = Random(seed), defers
        self.notices, self.seen, self.accepted = Counter(), Counter(), []
        super().__init__(len(SEATS))
        self.person("cat")
        self.ok(PutSeat(self.revision, False, ROOM_DETAILS, NO_CONSENT), "root")
        self.ok(
            PutSeat(self.revision, False, SeatDetails("hq", ON_REQUEST, "Asked", "asked"), NO_CONSENT), "root"
        )
        assert self.set_rules(RULES_OF_HQ).ok
        self.ok(SetCheckIn("hq", 15), "root")
        for seat in SEATS:
            wants = [self.want(f"{seat}-{day}", seat, day, 5, 4) for day in range(DAYS)]
            guests = Invitations(tuple(map(Invitee, PEOPLE[1:]))) if seat == ROOM else None
            self.ok(BookSeries(seat, "daily", True, tuple(wants), invitations=guests), self.owner(seat))

    @property
    def revision(self):
        return self.state.spaces.by_id["hq"].revision

    def owner(self, seat):
        return PEOPLE[SEATS.index(seat) % len(PEOPLE)]

    def raw(self, payload):
        outcomes = super().raw(payload)
        self.notices.update(
            event.booking.id for _, event in self.applied.events if isinstance(event, BookingAffected)
        )
        return outcomes

    def send(self, command, user):
        """Send a command, and retry while it gets `busy`, as a node does."""
        envelope = self.envelope(command, session=f"s-{user}")
        self.seen["pending"] += bool(self.state.pending_changes.by_revision)
        for _ in range(1_000):
            (outcome,) = self.batch(envelope)
            if outcome.code != "busy":
                return outcome
            self.seen["busy"] += 1
        raise AssertionError(f"{command} never starts")

    def wait(self, duration_ms):
        """Fire the overdue deadlines, then advance the clock. A deadline that fires over a minute late counts as an outage and restarts."""
        timers = self.state.timers.due_ms
        while duration_ms and any(
            due_ms <= self.now_ms and not name.startswith(CHANGE_DUE) for name, due_ms in timers.items()
        ):
            self.batch()
        self.now_ms += duration_ms

    def change(self, *, is_first):
        rng = self.rng
        first = OPEN_CELL + rng.randrange(2) * CELLS_PER_DAY + rng.choice((0, 7)) * HOUR
        last = first + rng.randint(2, DAYS) * CELLS_PER_DAY
        consent = replace(NO_CONSENT, then=rng.choice(("cancel", "cancel", "keep")))
        closure = ReviseSpace(
            "hq", self.revision, "HQ", "Europe/Moscow", 60, RULES_OF_HQ, ((first, last),), MAX_CELL, consent
        )
        outage = SeatDetails("hq", "A1", "A1", outages=(Outage(first, last, ""),))
        seats = SeatDetails("hq", "A0", "A0", retired=True), replace(ROOM_DETAILS, capacity=2)
        change = rng.choice(
            (
                closure,
                closure,
                PutSeat(self.revision, False, outage, consent),
                ChangeSeats("hq", self.revision, (), seats, (), consent),
            )
        )
        if (rng.random() < 0.6 or is_first) and self.defers:
            change = replace(change, consent=replace(consent, review=Review(0, "", self.now_ms)))
        while (outcome := self.send(change, "root")).code == "affected-changed":
            change = replace(change, consent=replace(consent, token=outcome.result.token))
        assert outcome.ok

    def act(self):
        rng = self.rng
        seat, day = rng.choice(SEATS), rng.choice((0, rng.randrange(DAYS)))
        booking, owner = self.state.bookings.by_id[f"{seat}-{day}"], self.owner(seat)
        hour, hours = rng.choice(((6, 3), (5, 2), (5, 6), (10, 3)))
        want = self.want(booking.id, seat, rng.choice((day, day, DAYS + day)), hour, hours)
        move = MoveBooking(want=want, from_revision=booking.revision)
        days = ("hq", booking.start_cell, booking.start_cell + CELLS_PER_DAY)
        command, user = rng.choice(
            (
                *[(move, owner)] * 4,
                (MoveSeries(seat, (move,)), owner),
                (CancelBooking(booking.id), owner),
                (CancelSeries(seat, f"{seat}-{DAYS - 1}", ""), owner),
                (GiveUpDays((days,), ""), owner),
                (CheckIn(booking.id), owner),
                (EndBooking(booking.id), owner),
                (WriteNote(booking.id, "note"), owner),
                (AnswerRequest(booking.id, hour > 5), "root"),
                (AnswerSeries(seat, hour > 5, ""), "root"),
                (SetAttendees(f"{ROOM}-{day}", Invitations(())), self.owner(ROOM)),
                (DeclineMeeting(f"{ROOM}-{day}"), "bob"),
                (replace(want, booking_id=f"new-{len(self.accepted)}"), "root"),
            )
        )
        self.accepted.append((type(command).__name__, self.send(command, user).ok))

    def run(self):
        """Run the history and return its results. Today's bookings last from 11:00 to 15:00, and no-shows are released at 11:15."""
        self.now_ms += 3 * HOUR_MS - 60_000
        drain(self)
        for number in range(2):
            # Fire overdue deadlines first: a change does not wait for them, and would cancel a request that is about to expire.
            self.wait(1)
            self.change(is_first=number == 0)
            for _ in range(self.rng.choice((0, 4, 10))):
                self.wait(self.rng.choice((0, 0, 30_000)))
                self.act()
            self.wait(12 * 60_000 * self.rng.randrange(2))
            self.act()
        drain(self)
        assert not self.state.pending_changes.by_revision
        bookings = self.state.bookings.by_id.values()
        return (
            self.accepted,
            {
                booking.id: (booking.status, booking.seat_id, booking.start_cell, booking.end_cell)
                for booking in bookings
            },
            # Skip cancelled bookings and meetings: a kept booking needs no notice if it ends before the change reaches it, and
            # neither does a meeting that has shrunk to fit its room.
            {b.id: self.notices[b.id] for b in bookings if not b.cancelled_at_ms and b.seat_id != ROOM},
        )


@pytest.mark.parametrize("seed", seeds(20))
def test_deferred_space_change_gives_same_result_as_immediate_one(seed):
    expected = HistoryBuilder(seed, defers=False).run()
    with limited(TINY_BUDGET):
        history = HistoryBuilder(seed, defers=True)
        assert history.run() == expected
    assert history.seen["pending"]


def before_the_deadlines():
    """Return a history one second before today's approval request expires. No-shows are released 15 minutes after that."""
    history = HistoryBuilder(0, defers=True)
    history.now_ms += 3 * HOUR_MS - 1_000
    return history


@pytest.mark.parametrize("wait_ms", [1_000, 901_000], ids=["lapse", "release"])
def test_pending_cancellation_is_applied_before_booking_timer(wait_ms):
    history = before_the_deadlines()
    consent = replace(NO_CONSENT, then="cancel", review=Review(0, "", history.now_ms))
    closure = ReviseSpace(
        "hq",
        history.revision,
        "HQ",
        "Europe/Moscow",
        60,
        RULES_OF_HQ,
        ((0, MAX_CELL),),
        MAX_CELL,
        consent,
    )
    with limited(TINY_BUDGET):
        history.ok(closure, "root")
        history.now_ms += wait_ms
        drain(history)
    assert {booking.status for booking in history.state.bookings.by_id.values()} == {"cancelled"}


@pytest.mark.parametrize(
    ("command", "wait_ms"),
    [(AnswerRequest("A2-0", True), 1_000), (AnswerSeries("A2", True, ""), 1_000), (CheckIn("A0-0"), 901_000)],
)
def test_command_gets_busy_error_until_overdue_booking_deadline_is_processed(command, wait_ms, monkeypatch):
    history = before_the_deadlines()
    history.now_ms += wait_ms
    monkeypatch.setattr("deskraft.statemachine.upkeep.MAX_DUE_PER_ENTRY", 0)
    assert history.do(command, session="s-root").code == "busy"


def test_pending_closure_with_suspended_timer_does_not_block_commands():
    with limited(TINY_BUDGET):
        office = closed_office()
        office.state.steps.skip = {(office.state.index + 1, 0)}
        office.batch()
        assert office.state.timers.suspended
        assert office.set_rules(SpaceRules("hq")).ok


@cache
def holds(kind, wanted):
    """Return whether a value of type `kind` can contain a record of type `wanted`."""
    is_record = isinstance(kind, type) and issubclass(kind, Struct)
    parts = get_type_hints(kind).values() if is_record else get_args(kind)
    return kind is wanted or any(holds(part, wanted) for part in parts)


def test_every_command_that_takes_a_seat_serves_waitlist_first():
    assert {command for command, rule in RULES.items() if rule.places} == {
        command for command in RULES if holds(command, BookSeat)
    }
    assert all(rule.takes_dates for command, rule in RULES.items() if holds(command, NewAssignment))


@pytest.mark.parametrize("way", ["reclaim", "assign", "meeting"])
def test_freed_seat_cannot_be_taken_while_waitlist_processing_is_deferred(way, monkeypatch):
    office, date = LargeOffice(2), TODAY + EPOCH_DAY + 1
    office.ok(
        PutSeat(
            office.state.spaces.by_id["hq"].revision, False, replace(ROOM_DETAILS, seat_id="A1"), NO_CONSENT
        ),
        "root",
    )
    revision = office.state.spaces.by_id["hq"].revision
    desk = NewAssignment("desk", "hq", "A0", "ann", date, NO_END, EVERY_WEEKDAY)
    seat = "A1" if way == "meeting" else "A0"
    office.ok(
        *(
            (AssignSeat(desk, revision, UTC, NO_CONSENT), "root")
            if way == "reclaim"
            else (office.want("old", seat, 1), "ann")
        )
    )
    office.ok(JoinWaitlist("w", office.want("got", seat, 1)), "bob")
    take = {
        "reclaim": ReclaimDays("hq", "desk", date, date),
        "assign": AssignSeat(desk, revision, UTC, NO_CONSENT),
        "meeting": BookRoom(BookFor("ann", "", "", office.want("new", seat, 1)), Invitations(())),
    }[way]
    with (
        monkeypatch.context() as patch,
        limited(NO_BUDGET),
    ):
        patch.setattr("deskraft.statemachine.upkeep.MAX_DUE_PER_ENTRY", 0)
        office.ok(ReleaseDays("hq", "desk", date, date) if way == "reclaim" else CancelBooking("old"), "ann")
        assert office.status("w") == "waiting"
        assert not office.do(take, session="s-root").ok
    drain(office)
    assert office.status("w") == "promoted"


@pytest.mark.parametrize("seed", seeds(4))
def test_passes_expire_on_time_however_late_their_timers_fire(seed, monkeypatch):
    def run():
        rng, office, results = Random(seed), LargeOffice(3), []
        assert office.set_rules(SpaceRules("hq", policy=Policy(passes_required=True))).ok
        for step in range(60):
            user, name = rng.choice(("ann", "bob")), f"b{rng.randrange(step // 2 + 1)}"
            office.now_ms += rng.choice((0, 1, CELL_MS))
            lot = Lot(rng.randint(1, 2), 740_000 + step, office.now_ms + rng.randint(1, 2) * CELL_MS)
            key = AccountKey(user, "", "day")
            command, sender = rng.choice(
                (
                    (AdjustPasses((Adjustment("grant", key, lot),)), "root"),
                    (AdjustPasses((Adjustment("correct", key, Lot(-1), "typo"),)), "root"),
                    *[(office.want(name, f"A{step % 3}", 1 + step), user)] * 2,
                    (CancelBooking(name), user),
                )
            )
            results.append(office.do(command, session=f"s-{sender}").code)
            assert violations(office.state) == []
        return office, results

    prompt, expected = run()
    with monkeypatch.context() as patch:
        patch.setattr("deskraft.statemachine.upkeep.MAX_DUE_PER_ENTRY", 0)
        late, results = run()
    drain(late)
    drain(prompt)
    assert results == expected
    assert {"ok", "no-pass"} <= set(results)
    # Ignore `number`, because the order of ledger lines may differ.
    for key, account in prompt.state.passes.accounts.items():
        assert replace(late.state.passes.accounts[key], number=account.number) == account


@pytest.mark.system
def test_state_matches_reference_model_while_commands_get_busy_errors():
    codes = Counter()

    def newest():
        state = State()
        state.version = VERSION
        return state

    @settings(max_examples=30, deadline=None, suppress_health_check=list(HealthCheck))
    @given(logs())
    def agrees(batches):
        assert properties.departures(batches, newest) == []
        state = newest()
        for index, batch in enumerate(batches, 1):
            codes.update(outcome.code for *_, outcome in state.apply(index, encoded(batch)).results)

    with limited(NO_BUDGET):
        agrees()
    assert codes["busy"]
