"""Tests of creating and changing spaces and seats, and of the effect on existing bookings."""

from typing import Any

import msgspec
import pytest

from deskraft.statemachine.booking.bookings.model import (
    Booking,
    BookingAffected,
    BookingCancelled,
    CancelBooking,
)
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.snapshot.codec import SnapshotError
from deskraft.statemachine.spaces.spaces.model import (
    ChangeConsent,
    CreateSpace,
    Hours,
    Outage,
    PutSeat,
    Seat,
    SeatDetails,
    SeatRevised,
    SpaceChange,
    SpaceRevised,
    SpaceRules,
    SpecialDays,
    hours_on,
)
from deskraft.statemachine.spaces.spaces.rules import without
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import FREE_CELL, HOUR, new_space
from scripts.tools.model.checker import complaints
from tests.statemachine.support.snapshots import frame_bodies, framed, rows_frame
from tests.statemachine.support.spaces import ATTIC, NO_CONSENT, Premises, affected


@pytest.fixture
def world() -> Premises:
    return Premises()


def change(outcome: Outcome) -> SpaceChange:
    assert outcome.ok, outcome
    assert isinstance(outcome.result, SpaceChange)
    return outcome.result


def test_created_space_can_be_booked(world: Premises) -> None:
    made = change(world.admin(CreateSpace(ATTIC)))
    assert (made.space_id, made.revision) == ("attic", world.state.spaces.by_id["attic"].revision)
    grid = world.grid((FREE_CELL, 4), space="attic", slot_cells=6)
    assert world.book("b1", "T1", space="attic", grid=grid).ok
    assert world.admin(CreateSpace(ATTIC)).code == "space-exists"
    assert (
        world.admin(CreateSpace(msgspec.structs.replace(ATTIC, id="x", slot_minutes=7))).code == "malformed"
    )
    assert [record.what for record in world.state.audit] == ["space-created"]


def test_only_admin_can_change_spaces_and_seats(world: Premises) -> None:
    details = SeatDetails("hq", "A1", "A1")
    commands: list[Command] = [
        CreateSpace(ATTIC),
        world.revision(name="Ours"),
        PutSeat(world.state.spaces.by_id["hq"].revision, False, details, NO_CONSENT),
    ]
    for command in commands:
        assert world.admin(command, user="ann").code == "forbidden"
        assert not world.applied.events
    assert len(world.state.audit) == 0


def test_space_change_increments_revision_and_invalidates_old_slot_grids(world: Premises) -> None:
    grid = world.grid()
    before = world.state.spaces.by_id["hq"].revision
    made = change(world.revise(name="Headquarters"))
    assert made.revision == world.state.spaces.by_id["hq"].revision != before
    assert world.state.spaces.by_id["hq"].name == "Headquarters"
    assert world.book(grid=grid).code == "rules-changed"
    assert world.book().ok
    assert world.revise(base_revision=before).code == "rules-changed"
    (record,) = world.state.audit
    assert (record.actor, record.what, record.subject) == ("root", "space-revised", "hq")
    assert isinstance(world.state.spaces.by_id["hq"].seats, tuple)


def test_closure_that_affects_bookings_requires_admin_confirmation_token(world: Premises) -> None:
    world.booked("b1")
    world.booked("b2", "A2")
    world.booked("b3", "A1", FREE_CELL + HOUR)
    closing = ((FREE_CELL, FREE_CELL + HOUR),)
    seen = affected(world.revise(closing=closing))
    assert seen.count == 2
    assert not world.applied.events
    assert world.cancel("b2").ok
    then = ChangeConsent(seen.token, "cancel", "a pipe has burst")
    seen = affected(world.revise(closing=closing, consent=then))
    assert seen.count == 1, "another list than the one that was looked at"
    done = change(
        world.revise(closing=closing, consent=ChangeConsent(seen.token, "cancel", "a pipe has burst"))
    )
    assert (done.affected, done.cancelled) == (1, 1)
    (cancelled,) = (event for _, event in world.applied.events if isinstance(event, BookingCancelled))
    assert (cancelled.booking.id, cancelled.by_user_id, cancelled.reason) == (
        "b1",
        "root",
        "a pipe has burst",
    )
    steps = world.state.bookings.steps_by_booking["b1"]
    assert (steps[-1].kind, steps[-1].by_user_id, steps[-1].reason) == (
        "cancelled",
        "root",
        "a pipe has burst",
    )
    assert world.state.bookings.by_id["b3"].status == "confirmed"
    assert not complaints(world.state)


def test_closure_with_keep_option_retains_bookings_and_notifies_owners(world: Premises) -> None:
    world.booked("b1")
    closing = ((FREE_CELL, FREE_CELL + HOUR),)
    seen = affected(world.revise(closing=closing))
    done = change(world.revise(closing=closing, consent=ChangeConsent(seen.token, "keep", "")))
    assert (done.affected, done.cancelled) == (1, 0)
    assert world.affected_ids(BookingAffected) == ["b1"]
    assert [type(event) for _, event in world.applied.events] == [SpaceRevised, BookingAffected]
    assert world.state.bookings.by_id["b1"].status == "confirmed"
    assert world.book("b2").code == "seat-taken", "nobody may overlap"


def test_closure_ignores_ended_bookings(world: Premises) -> None:
    world.booked("b1")
    world.now_ms += 3 * 3_600_000
    assert world.revise(closing=((FREE_CELL, FREE_CELL + HOUR),)).ok


def test_space_change_is_rejected_if_booking_ends_after_dates_checked_for_conflicts(world: Premises) -> None:
    world.booked("b1")
    assert world.revise(until_cell=FREE_CELL + HOUR - 1).code == "rules-changed"
    assert world.revise(until_cell=FREE_CELL + HOUR).ok


def test_retired_space_cannot_be_booked_until_restored(world: Premises) -> None:
    world.booked("b1")
    seen = affected(world.revise(retired=True))
    assert change(world.revise(retired=True, consent=ChangeConsent(seen.token, "keep", ""))).affected == 1
    assert world.book("b2", "A2").code == "unknown-space"
    assert world.cancel("b1").ok, "what was kept can be given back"
    assert world.revise(retired=False).ok
    assert world.book("b2", "A2").ok
    assert [record.what for record in world.state.audit] == ["space-retired", "space-restored"]


def test_seat_can_be_added_changed_retired_and_restored(world: Premises) -> None:
    assert world.seat(
        "N1", new=True, label="Nook", zone="attic", attributes=("monitor", "quiet"), x=3, y=4
    ).ok
    assert world.state.spaces.by_id["hq"].seats[-1] == Seat("N1", "Nook")
    assert world.seat("N1", new=True).code == "seat-exists"
    assert world.seat("N2").code == "unknown-seat"
    assert world.booked("b1", "N1").seat_id == "N1"
    assert world.seat("N1", label="Corner").ok
    assert [each.label for each in world.state.spaces.by_id["hq"].seats][-1] == "Corner"
    seen = affected(world.seat("N1", retired=True))
    assert world.seat("N1", ChangeConsent(seen.token, "keep", ""), retired=True).ok
    assert "N1" not in {seat.id for seat in world.state.spaces.by_id["hq"].seats}
    assert world.book("b2", "N1", FREE_CELL + HOUR).code == "unknown-seat"
    assert world.do(MoveBooking("x", world.booking("b1", "N1")), session="s-ann").code == "booking-changed"
    assert world.seat("N1", new=True).code == "seat-exists", "a retired seat keeps its id"
    assert world.cancel("b1").ok
    assert world.seat("N1", retired=False).ok
    assert world.book("b3", "N1").ok
    assert [record.subject for record in world.state.audit] == ["hq/N1"] * 4
    assert not complaints(world.state)


def test_retired_seat_is_not_offered_as_alternative(world: Premises) -> None:
    assert world.seat("A2", retired=True).ok
    world.booked("b1")
    offered = {each.seat_id for each in world.book("b2").alternatives}
    assert offered == {"A1", "A3", "A4", "A5"}


def test_out_of_service_seat_is_neither_booked_nor_offered(world: Premises) -> None:
    outage = Outage(FREE_CELL, FREE_CELL + HOUR, "a new chair")
    assert world.seat("A1", outages=(outage,)).ok
    refused = world.book("b1")
    assert refused.code == "out-of-service"
    assert [each.start_cell for each in refused.alternatives[:3]] == [
        FREE_CELL + HOUR,
        FREE_CELL - HOUR,
        FREE_CELL + 2 * HOUR,
    ]
    assert {each.seat_id for each in refused.alternatives[3:]} == {"A2", "A3", "A4"}
    world.booked("b2", "A2")
    assert "A1" not in {each.seat_id for each in world.book("b3", "A2").alternatives}
    moved = MoveBooking(world.state.bookings.by_id["b2"].revision, world.booking("b2", "A1"))
    assert world.do(moved, session="s-ann").code == "out-of-service"
    assert world.seat("A1", outages=()).ok
    assert world.book("b1").ok


def test_extending_seat_outage_affects_only_newly_covered_bookings(world: Premises) -> None:
    world.booked("b1")
    first = Outage(FREE_CELL, FREE_CELL + HOUR, "")
    seen = affected(world.seat("A1", outages=(first,)))
    assert world.seat("A1", ChangeConsent(seen.token, "keep", "so it is"), outages=(first,)).ok
    longer = Outage(FREE_CELL - 1, FREE_CELL + HOUR, "")
    assert world.seat("A1", outages=(longer,)).ok, "the booking has been looked at before"
    assert world.affected_ids(BookingAffected) == []
    assert isinstance(world.applied.events[0][1], SeatRevised)


def test_space_change_affecting_too_many_bookings_is_refused(
    world: Premises, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("deskraft.statemachine.spaces.spaces.rules.MAX_AFFECTED", 1)
    world.booked("b1")
    world.booked("b2", "A2")
    seen = affected(world.revise(retired=True))
    assert (
        world.revise(retired=True, consent=ChangeConsent(seen.token, "cancel", "")).code
        == "too-many-affected"
    )


@pytest.mark.parametrize(
    "wrong",
    [
        {"slot_minutes": 7},
        {"name": ""},
        {"week": (Hours(0, 60),)},
        {"week": (Hours(0, 1441),) * 7},
        {"special_days": (SpecialDays(5, 6, Hours(0, 0), ""), SpecialDays(6, 7, Hours(0, 0), ""))},
        {"special_days": (SpecialDays(5, 4, Hours(0, 0), ""),)},
        {"closing": ((5, 5),)},
        {"closing": ((5, 7), (6, 8))},
    ],
)
def test_invalid_space_revision_is_malformed(world: Premises, wrong: dict[str, Any]) -> None:
    assert world.revise(**wrong).code == "malformed"


def test_invalid_seat_details_are_malformed(world: Premises) -> None:
    for wrong in (
        {"label": ""},
        {"attributes": ("quiet", "monitor")},
        {"x": -1},
        {"outages": (Outage(5, 5, ""),)},
    ):
        assert world.seat("A1", **wrong).code == "malformed"


def test_rules_and_details_survive_a_snapshot(world: Premises) -> None:
    world.booked("b1", "A2")
    special = SpecialDays(738_000, 738_001, Hours(600, 720), "stocktaking")
    week = (*[Hours(480, 1320)] * 5, Hours(600, 1080), Hours(0, 0))
    assert world.revise(week=week, special_days=(special,)).ok
    seen = affected(world.seat("A2", retired=True))
    assert world.seat("A2", ChangeConsent(seen.token, "keep", ""), retired=True).ok
    assert world.seat("A3", outages=(Outage(FREE_CELL, FREE_CELL + 5, "paint"),)).ok
    other = Premises(restore(world.state.freeze().chunks()), populated=False)
    assert other.state.checksum() == world.state.checksum()
    assert other.state.spaces.rules == world.state.spaces.rules
    assert other.state.spaces.seat_details == world.state.spaces.seat_details
    other.now_ms, other.requests = world.now_ms, world.requests
    for one in (world, other):
        assert one.book("b2", "A3").code == "out-of-service"
        assert one.do(CancelBooking("b1"), scope="ann", session="s-ann").ok
    assert other.state.digest == world.state.digest
    assert not complaints(other.state)


def test_snapshot_with_invalid_space_or_seat_rows_is_rejected(world: Premises) -> None:
    assert world.revise(name="Other").ok
    chunks = frame_bodies(b"".join(world.state.freeze().chunks()))
    for table, rows, complaint in (
        ("space_rules", [SpaceRules("hq")] * 2, "duplicate space rules"),
        ("space_rules", [SpaceRules("none")], "rules for an unknown space"),
        ("seat_details", [SeatDetails("hq", "A1", "A1")] * 2, "duplicate seat details"),
        ("seat_details", [SeatDetails("none", "A1", "A1")], "seat details for an unknown space"),
        ("seat_details", [SeatDetails("hq", "Z9", "Z9")], "details for an unknown seat"),
        ("seat_details", [SeatDetails("hq", "A1", "A1", retired=True)], "details for an unknown seat"),
    ):
        with pytest.raises(SnapshotError, match=complaint):
            restore(framed([*chunks[:2], rows_frame(table, rows), *chunks[3:]]))


def test_opening_hours_come_from_special_days_then_weekday_then_default() -> None:
    week = tuple(Hours(60 * day, 1440) for day in range(7))
    special = (SpecialDays(10, 12, Hours(0, 0), ""), SpecialDays(20, 20, Hours(5, 10), ""))
    rules = SpaceRules("s", False, week, special)
    usual = Hours(480, 600)
    assert hours_on(SpaceRules("s"), usual, 8) == usual
    assert [hours_on(rules, usual, day) for day in (8, 9, 10, 12, 13, 20, 21)] == [
        week[0], week[1], Hours(0, 0), Hours(0, 0), week[5], Hours(5, 10), week[6],
    ]  # fmt: skip


def test_range_subtraction_matches_set_difference() -> None:
    for ranges, taken in (
        ([], [(1, 2)]),
        ([(0, 10)], []),
        ([(0, 10)], [(0, 10)]),
        ([(0, 10), (10, 20), (30, 40)], [(3, 4), (5, 12), (35, 50)]),
        ([(5, 6), (7, 9)], [(0, 8)]),
    ):
        left = without(ranges, taken)
        cells = {cell for start, end in ranges for cell in range(start, end)}
        assert {cell for start, end in left for cell in range(start, end)} == cells - {
            cell for start, end in taken for cell in range(start, end)
        }
        assert all(start < end for start, end in left)


def test_retiring_space_does_not_affect_other_space() -> None:
    world = Premises(spaces=(new_space(), new_space("loft", seats=("L1",))))
    assert world.revise(retired=True).ok
    booking = world.book("b1", "L1", space="loft", grid=world.grid(space="loft")).result
    assert isinstance(booking, Booking)


def test_time_zone_change_records_new_offsets(world: Premises) -> None:
    utc, tokyo = ((0, 0),), ((0, 9 * HOUR),)
    assert world.revise(timezone="Asia/Tokyo", offsets=(utc, tokyo)).ok
    assert [data.offsets for data in world.state.zone_data["Asia/Tokyo"]] == [tokyo]
