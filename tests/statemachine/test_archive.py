"""Tests of archiving: which bookings leave the state and when, and how archived bookings still count for the rules."""

import random
from collections.abc import Callable

import pytest
from msgspec.structs import replace

from deskraft.statemachine.accounts.users.model import ERASED, EraseAccount
from deskraft.statemachine.archive.rows import booking_of, chained, decode_personal
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.series.model import BookSeries, CancelSeries
from deskraft.statemachine.limits import ARCHIVE_AFTER_MS
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import Policy, SpaceRules
from deskraft.statemachine.state import restore
from deskraft.statemachine.store.paged_list import SplicedPages
from scripts.tools.model.builders import DAY_MS, FREE_CELL, HOUR, OPEN_CELL, SEATS, World
from scripts.tools.small_limits import limited
from tests.statemachine.support.archives import after

LATER = FREE_CELL + 20 * CELLS_PER_DAY


@pytest.fixture
def world() -> World:
    return World()


def owners(world: World) -> dict[str, str]:
    view = world.state.archive.view()
    rows = view.redaction.applied(list(view.pending))
    assert not rows or chained(view.hashes[0], rows) == view.hashes[-1]
    return {each.id: each.user_id for each in map(booking_of, rows) if each}


def test_ended_and_cancelled_bookings_are_archived_by_later_entry(world: World) -> None:
    world.booked("ahead", start=LATER, grid=world.grid((LATER, 1)))
    over = world.booked("over")
    world.booked("cancelled", "A2", start=LATER, grid=world.grid((LATER, 1)))
    world.cancel("cancelled")
    world.now_ms = over.end_cell * CELL_MS + ARCHIVE_AFTER_MS - 1
    after(world, 0)
    assert list(owners(world)) == ["cancelled"]
    after(world, 1)
    state = world.state
    assert list(state.bookings.by_id) == ["ahead"] and state.booking_count == 3
    assert [decode_personal(row.personal).position for row in state.archive.view().pending] == [2, 1]
    assert not state.seat_cells("hq", "A1", FREE_CELL // CELLS_PER_DAY)
    assert state.due_ms is None
    assert (world.cancel("over").code, world.cancel("ahead", user="bob").code) == (
        "not-live",
        "booking-not-found",
    )


def test_archive_sweep_is_bounded_and_resumes_after_restore(world: World) -> None:
    for seat in SEATS:
        world.booked(f"ahead-{seat}", seat, start=LATER, grid=world.grid((LATER, 1)))
        world.booked(seat, seat)
    frozen, checksum = world.state.freeze(), world.state.checksum()
    with limited({"deskraft.statemachine.limits.ARCHIVE_STEP": 2}):
        after(world, 9)
        other = World(restore(world.state.freeze().chunks()), populated=False)
        other.now_ms = world.now_ms
        for rows in (4, 6, 6):
            world.batch()
            other.batch()
            assert world.state.archive.mark.rows == rows
            assert other.state.checksum() == world.state.checksum()
    assert frozen.checksum() == checksum


def test_different_archived_row_gives_different_digest(world: World) -> None:
    booking = world.booked()
    other = World(restore(world.state.freeze().chunks()), populated=False)
    other.state.bookings.by_id["b1"] = replace(booking, revision="1.1")
    for each in (world, other):
        after(each, 9)
    assert other.state.digest != world.state.digest


@pytest.mark.parametrize(
    ("policy", "code"),
    [(Policy(monthly_minutes=120), "too-much-that-month"), (Policy(gap_minutes=25 * 1440), "too-close")],
)
def test_limits_count_past_bookings_despite_archiving(world: World, policy: Policy, code: str) -> None:
    world.booked("b1", "A1")
    world.booked("b2", "A2")
    assert world.set_rules(SpaceRules("hq", policy=policy)).ok
    after(world, 9)
    assert bool(owners(world)) == bool(policy.monthly_minutes)
    grid = replace(world.grid((LATER, 1)), month=(OPEN_CELL, LATER + HOUR))
    assert world.book("b3", start=LATER, grid=grid).code == code
    after(world, 50)
    assert not world.state.archive.usage and not world.state.bookings.by_id


def test_snapshot_in_progress_is_unaffected_by_later_quota_usage(world: World) -> None:
    booking = world.booked()
    after(world, 9)
    archive, views = world.state.archive, []
    changes: tuple[Callable[[], None], ...] = (
        lambda: archive.add_usage(booking),
        lambda: archive.add_usage(replace(booking, user_id="another")),
        lambda: archive.purge_usage(booking.user_id, [booking.space_id]),
    )
    for change in changes:
        views.append((world.state.freeze(), world.state.checksum()))
        change()
        assert all(view.checksum() == checksum != world.state.checksum() for view, checksum in views)


def test_series_is_deleted_when_its_last_booking_is_archived(world: World) -> None:
    items = (world.booking("b1"), world.booking("b2", start=LATER, grid=world.grid((LATER, 1))))
    assert world.do(BookSeries("s1", "rule", True, items), session="s-ann").ok
    after(world, 9)
    assert world.do(CancelSeries("s1", "b1", "moved away"), session="s-ann").ok
    after(world, 9)
    assert world.state.bookings.by_id["b2"].status == "cancelled"
    after(world, 3)
    assert not world.state.series.by_id and not world.state.bookings.steps._gone
    assert world.do(CancelSeries("s1", "", ""), session="s-ann").code == "not-live"


def test_reused_booking_id_does_not_keep_series_alive(world: World) -> None:
    grid = world.grid((LATER, 1))
    items = (world.booking("b1"), world.booking("b2", start=LATER, grid=grid))
    assert world.do(BookSeries("s1", "rule", True, items), session="s-ann").ok
    after(world, 9)
    world.booked("b1", "A2", user="bob", start=LATER, grid=grid)
    after(world, 20)
    assert not world.state.series.by_id


def test_guest_name_is_never_archived(world: World) -> None:
    assert world.do(BookFor("", "Vera", "", world.booking()), session="s-root").ok
    after(world, 9)
    assert not owners(world)
    after(world, 25)
    assert owners(world) == {"b1": ERASED}
    assert b"Vera" not in world.state.archive.view().pending[0].personal


def test_erasing_account_keeps_archive_hash_chain_valid(world: World) -> None:
    world.booked("ahead", start=LATER, grid=world.grid((LATER, 1)))
    world.booked("b1")
    world.booked("b2", "A2", user="bob")
    after(world, 9)
    assert world.do(EraseAccount("hash-ann"), session="s-ann").ok
    after(world, 0)
    assert owners(world) == {"b1": ERASED, "b2": "bob"}
    assert not world.state.booking_positions.pinned and not world.state.archive.used_cells(
        "ann", "hq", 0, LATER
    )


@pytest.mark.slow
def test_old_bookings_are_anonymised_automatically_after_retention_period(world: World) -> None:
    world.booked()
    assert world.set_rules(SpaceRules("hq", keep_history_months=-1)).code == "malformed"
    assert world.set_rules(SpaceRules("hq", keep_history_months=1)).ok
    for day in range(1, 34):
        assert world.state.due_ms == world.now_ms + DAY_MS
        after(world, 1)
        assert (owners(world).get("b1") == ERASED) == (day > 31)
    events = [event for _, _, event in world.state.feed.after((0, 0), 100)]
    assert [event.booking.user_id for event in events if hasattr(event, "booking")] == [ERASED]


def test_paged_list_matches_plain_list_under_random_appends_and_splices() -> None:
    rng, pages, model = random.Random(1), SplicedPages[int](), list[int]()
    with limited({"deskraft.statemachine.store.paged_list.PAGE_ITEMS": 4}):
        for number in range(600):
            view, before = pages.view(), model.copy()
            pages.append(number)
            model.append(number)
            if rng.random() < 0.2:
                first = rng.randrange(len(model))
                some = pages.slice(first, rng.randrange(12))
                assert some == model[first : first + len(some)]
                pages.splice(first, len(some), some[1::2])
                model[first : first + len(some)] = some[1::2]
            assert list(pages) == model and len(pages) == len(model)
            assert [each for run in view.runs() for each in run] == before


def test_archive_sweep_waits_for_running_erasure(world: World) -> None:
    for seat in ("A1", "A2", "A3"):
        world.booked(seat, seat)
    with limited({"deskraft.statemachine.accounts.users.erasure.ERASE_STEP": 1}):
        world.now_ms += 6 * DAY_MS
        assert world.do(EraseAccount("hash-ann"), session="s-ann").ok
        world.now_ms += 2 * DAY_MS
        for _ in range(3):
            world.batch()
    assert world.state.archive.mark.rows == 3
    assert "ann" not in {row.owner for row in world.state.archive.view().pending}
