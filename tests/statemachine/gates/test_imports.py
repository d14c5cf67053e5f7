"""Tests of renamed floors and of what a second import needs, before and from rules version 13."""

import pytest
from msgspec.structs import replace

from deskraft.statemachine.archive.sweep import MONTH_DAYS
from deskraft.statemachine.booking.assignments.model import EndAssignment
from deskraft.statemachine.imports.model import ImportSeats, SeatsOfSpace
from deskraft.statemachine.spaces.pictures.model import AddPicturePart, PictureChanged, PutPicture, part_id
from deskraft.statemachine.spaces.spaces.model import CLOSED, Hours, SeatDetails, SpaceRules, SpecialDays
from scripts.tools.model.builders import DAY_MS, World
from tests.statemachine.support.spaces import DATE, DESK, FixedDeskOffice
from tests.statemachine.support.worlds import assert_valid_and_restorable, drain, send_ok

SHORT_DAY = SpecialDays(DATE + 5, DATE + 5, Hours(540, 900), "")


def import_floors(world, floors):
    """Give the seats A1, A2 and so on one floor each."""
    seats = tuple(SeatDetails("hq", f"A{at}", "Desk", floor=floor) for at, floor in enumerate(floors, 1))
    revision = world.state.spaces.by_id["hq"].revision
    send_ok(world, ImportSeats((SeatsOfSpace("hq", revision, seats),)), "root")


def world_with_pictures(floors, version=13):
    """A1 and A2 are on floor 1, and A3 is on floor 2. Each picture holds its floor's first name."""
    world = World(version=version)
    import_floors(world, "112")
    for floor in floors:
        send_ok(world, AddPicturePart(floor.encode()), "root")
        parts = (part_id(floor.encode()),)
        send_ok(world, PutPicture("hq", floor, "image/png", 800, 600, 16, b"", parts), "root")
    return world


def pictures_of(world):
    assert_valid_and_restorable(world)
    spaces = world.state.spaces
    return {picture.floor: spaces.chunks_of(picture)[0].decode() for picture in spaces.all_pictures()}


@pytest.mark.parametrize(("version", "floor", "announced"), [(12, "1", []), (13, "G", ["G", "1"])])
def test_picture_follows_its_renamed_floor(version, floor, announced):
    world = world_with_pictures("1", version)
    import_floors(world, "GG")
    events = [event for _, event in world.applied.events if isinstance(event, PictureChanged)]
    assert [event.floor for event in events] == announced
    assert pictures_of(world) == {floor: "1"}


@pytest.mark.parametrize(
    ("pictures", "floors", "expected"),
    [
        pytest.param("12", "221", {"2": "1", "1": "2"}, id="swapped"),
        pytest.param("12", "223", {"2": "1", "3": "2"}, id="shifted"),
        pytest.param("1", "G1", {"1": "1"}, id="one seat stays"),
        pytest.param("1", "GH", {"1": "1"}, id="split"),
        pytest.param("1", "22", {"1": "1"}, id="merged"),
        pytest.param("123", "223", {"1": "1", "2": "2", "3": "3"}, id="the new name has a picture"),
    ],
)
def test_picture_moves_only_with_a_whole_floor_and_replaces_none(pictures, floors, expected):
    world = world_with_pictures(pictures)
    import_floors(world, floors)
    assert pictures_of(world) == expected


def office_with_withdrawn_desk(version=13):
    world = FixedDeskOffice()
    world.state.version = version
    assert world.assign(first_day=DATE + 5) == "ok"
    send_ok(world, EndAssignment("hq", DESK.id), "root")
    return world


@pytest.mark.parametrize(("version", "rows"), [(12, 0), (13, 1)])
def test_fixed_desk_that_never_began_is_remembered(version, rows):
    world = office_with_withdrawn_desk(version)
    assert not world.state.assignments.by_id
    assert len(world.state.past.withdrawn_desks.of("ann")) == rows
    assert_valid_and_restorable(world)


def test_retention_period_deletes_a_withdrawn_desk():
    world = office_with_withdrawn_desk()
    assert world.set_rules(SpaceRules("hq", keep_history_months=1)).ok
    for days, rows in ((MONTH_DAYS - 2, 1), (4, 0)):
        world.now_ms += days * DAY_MS
        drain(world)
        assert len(world.state.past.withdrawn_desks.rows) == rows


@pytest.mark.parametrize(("version", "stored"), [(12, []), (13, [(SHORT_DAY,)])])
def test_only_replaced_special_hours_are_stored(version, stored):
    world = World(version=version)
    assert world.book("b1").ok
    holiday = SpecialDays(DATE + 6, DATE + 6, CLOSED, "")
    for special_days in ((SHORT_DAY,), (SHORT_DAY, holiday), (replace(SHORT_DAY, hours=CLOSED),), ()):
        assert world.set_rules(SpaceRules("hq", special_days=special_days)).ok
    assert [row.opening.special_days for row in world.state.past.replaced_openings.of("hq")] == stored
    assert_valid_and_restorable(world)
