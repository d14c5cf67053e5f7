"""Tests of what closures, outages and retired seats do to fixed desks and requests, before and from rules version 11."""

import pytest

from deskraft.statemachine.booking.approval.model import AnswerRequest
from deskraft.statemachine.booking.assignments.model import AssignmentAffected
from deskraft.statemachine.booking.bookings.model import BookingAffected
from deskraft.statemachine.imports.model import ImportSeats, SeatsOfSpace
from deskraft.statemachine.spaces.inventory.model import ChangeSeats
from deskraft.statemachine.spaces.spaces.model import (
    CLOSED,
    ChangeConsent,
    Outage,
    Policy,
    PutSeat,
    SeatDetails,
    SpaceChange,
    SpecialDays,
    ZoneRenaming,
    ZoneRules,
)
from scripts.tools.model.builders import FREE_CELL
from tests.statemachine.support.spaces import DATE, NO_CONSENT, FixedDeskOffice, affected, put_seat
from tests.statemachine.support.worlds import send_ok

OUTAGE = Outage(FREE_CELL, FREE_CELL + 600, "Leak")


def office_at(version: int) -> FixedDeskOffice:
    world = FixedDeskOffice()
    world.state.version = version
    return world


def emitted(world: FixedDeskOffice, kind: type) -> int:
    return sum(isinstance(event, kind) for _, event in world.applied.events)


@pytest.mark.parametrize("version", [10, 11])
def test_retiring_a_fixed_desk_needs_consent_from_rules_version_11(version: int) -> None:
    world = office_at(version)
    assert world.assign() == "ok"
    outcome = world.seat(retired=True)
    if version == 11:
        assert world.holds(FREE_CELL + 600)
        outcome = world.seat(consent=ChangeConsent(affected(outcome).token, "keep", ""), retired=True)
    assert outcome.ok and not world.holds(FREE_CELL + 600)


@pytest.mark.parametrize("version", [10, 11])
def test_import_ends_only_the_fixed_desks_that_it_names_from_rules_version_11(version: int) -> None:
    world = office_at(version)
    assert world.assign() == "ok"
    (desk,) = world.state.assignments.of_space("hq")
    room = SeatDetails("hq", desk.seat_id, "Room", kind="room", capacity=4)
    part = "hq", world.state.spaces.by_id["hq"].revision, (room,)
    outcome = world.admin(ImportSeats((SeatsOfSpace(*part),)))
    if version == 11:
        assert outcome.code == "rules-changed" and world.holds(FREE_CELL + 600)
        outcome = world.admin(ImportSeats((SeatsOfSpace(*part, ending=(desk.id,)),)))
    assert outcome.ok and not world.holds(FREE_CELL + 600)


@pytest.mark.parametrize(("version", "notices"), [(10, 0), (11, 1)])
def test_holder_is_notified_of_closures_and_outages_from_rules_version_11(version: int, notices: int) -> None:
    world = office_at(version)
    assert world.seat(outages=(OUTAGE,)).ok and world.assign() == "ok"
    assert emitted(world, AssignmentAffected) == notices
    assert world.revise(special_days=(SpecialDays(DATE + 9, DATE + 20, CLOSED, ""),)).ok
    assert emitted(world, AssignmentAffected) == notices
    assert world.seat(outages=(Outage(OUTAGE.start_cell, OUTAGE.end_cell + 1, ""),)).ok
    assert emitted(world, AssignmentAffected) == notices


@pytest.mark.parametrize(("version", "notices"), [(10, 0), (11, 1)])
def test_approval_of_a_broken_desk_notifies_its_owner_from_rules_version_11(
    version: int, notices: int
) -> None:
    world = office_at(version)
    assert world.revise(policy=Policy(approval_minutes=600)).ok
    send_ok(world, world.booking("b1", "A1", FREE_CELL))
    put_seat(world, outages=(OUTAGE,))
    assert world.admin(AnswerRequest("b1", True, "")).ok
    assert emitted(world, BookingAffected) == notices


@pytest.mark.parametrize(
    ("zone", "code"),
    [
        (ZoneRules("new", (), approval_minutes=5), "ok"),
        (ZoneRules("new", ("nobody",)), "malformed"),
        (ZoneRules("new", ()), "malformed"),
    ],
)
def test_rules_that_follow_a_zones_name_are_validated(zone: ZoneRules, code: str) -> None:
    world = office_at(11)
    revision, seat = world.state.spaces.by_id["hq"].revision, SeatDetails("hq", "A1", "A1", "new")
    assert world.admin(PutSeat(revision, False, seat, NO_CONSENT, ZoneRenaming((zone,), ()))).code == code


@pytest.mark.parametrize("version", [10, 11])
def test_change_of_many_seats_returns_the_spaces_revision_from_rules_version_11(version: int) -> None:
    world, seat = office_at(version), SeatDetails("hq", "A1", "Corner")
    spaces = world.state.spaces.by_id
    change = world.admin(ChangeSeats("hq", spaces["hq"].revision, (), (seat,), (), NO_CONSENT)).result
    assert isinstance(change, SpaceChange)
    assert (change.revision == spaces["hq"].revision) == (version == 11)
