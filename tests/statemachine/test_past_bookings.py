"""Tests of importing past bookings as history."""

import pytest
from msgspec.structs import replace

from deskraft.statemachine.archive.rows import decode_personal
from deskraft.statemachine.imports.model import History, ImportBookings, PastBooking
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.versions import needed
from scripts.tools.model.builders import FREE_CELL, HOUR, NOW_CELL
from tests.statemachine.support.bookings import import_item, import_result, world_for_imports
from tests.statemachine.support.worlds import assert_valid_and_restorable, send_as


def past(number, days_ago, user="root"):
    start = NOW_CELL - days_ago * CELLS_PER_DAY
    return PastBooking(f"p{number}", "hq", "A1", start, start + HOUR, 1, user)


def history(*bookings, checked_at=0, entropy=b"entropy"):
    return ImportBookings((), History(bookings, checked_at, entropy))


def test_old_imported_bookings_are_archived_in_order_and_count_in_quotas():
    world = world_for_imports()
    state = world.state
    assert send_as(world, ImportBookings((import_item(world, "root", 1),))).ok
    events = len(state.feed)

    assert import_result(send_as(world, history(past(1, 400), past(2, 20), past(3, 2)))).added == 3

    assert [decode_personal(row.personal).position for row in state.archive.view().pending] == [1, 2]
    assert (list(state.bookings.by_id), state.booking_positions.pinned) == (["i1", "p3"], {"i1": 0})
    assert state.archive.used_cells("root", "hq", 0, NOW_CELL) == HOUR
    assert len(state.feed) == events
    assert_valid_and_restorable(world)


def test_import_is_refused_if_another_import_ran_since_its_validation():
    world = world_for_imports()
    assert send_as(world, history(past(1, 400))).ok
    assert send_as(world, history(past(2, 400))).code == "rules-changed"
    assert send_as(world, history(past(2, 399), checked_at=1)).ok


def test_archive_salts_depend_on_command_entropy():
    salts = set()
    for entropy in (b"one", b"two"):
        world = world_for_imports()
        send_as(world, history(past(1, 400), past(2, 399), entropy=entropy))
        salts |= {decode_personal(row.personal).salt for row in world.state.archive.view().pending}
    assert len(salts) == 4


@pytest.mark.parametrize(
    ("wrong", "code"),
    [
        ({}, "seat-taken"),
        ({"seat_id": "nowhere"}, "unknown-seat"),
        ({"seat_id": "A2", "user_id": "nobody"}, "user-not-found"),
        ({"start_cell": FREE_CELL, "end_cell": FREE_CELL + 1}, "booking-not-begun"),
    ],
)
def test_history_import_is_atomic(wrong, code):
    world = world_for_imports()
    assert import_result(send_as(world, history(past(1, 400), replace(past(2, 400), **wrong)))).refused == (
        (1, code),
    )
    assert world.state.archive.mark.rows == world.state.archive.mark.imports == 0


@pytest.mark.parametrize(
    "wrong",
    [
        {"end_cell": 0},
        {"end_cell": NOW_CELL},
        {"booking_id": ""},
        {"guest": "too"},
        {"note": "x" * 201},
        {"created_at_ms": -1},
    ],
)
def test_invalid_past_booking_is_malformed(wrong):
    assert send_as(world_for_imports(), history(replace(past(1, 400), **wrong))).code == "malformed"


def test_history_import_requires_rules_version_3():
    assert (needed(history(past(1, 400)), 2), needed(ImportBookings(()), 2)) == (3, 2)
