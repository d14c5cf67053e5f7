"""Tests that a frozen view stays byte-identical to the state at its index, whatever entries are applied while it is read."""

import gc
from collections.abc import Callable
from random import Random
from typing import Any

import pytest
from hypothesis import HealthCheck, Phase, find, given, settings
from hypothesis import strategies as st

from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.accounts.sessions.model import CloseSession, OpenSession, RotateSession
from deskraft.statemachine.accounts.store import AccountStore
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.bookings.store import MAX_DAY_TUPLE, BookingStore
from deskraft.statemachine.snapshot import codec
from deskraft.statemachine.state import State, restore
from deskraft.statemachine.store import frozen_view, paged_list
from deskraft.statemachine.store.paged_list import Pages
from deskraft.statemachine.store.pre_images import LivingViews
from scripts.tools.model.builders import FREE_CELL, HOUR, MONTH_MS, TODAY, World, new_space, state_at
from scripts.tools.model.logs import Batch, encoded, logs
from tests.search_length import examples


@pytest.fixture
def small(monkeypatch: pytest.MonkeyPatch) -> None:
    """Shrink pages to three items, runs to two and chunks to a few rows, so that boundaries occur often."""
    for module in (paged_list, frozen_view):
        monkeypatch.setattr(module, "RUN_ITEMS", 2)
    monkeypatch.setattr(paged_list, "PAGE_ITEMS", 3)
    monkeypatch.setattr(frozen_view, "USERS_EXAMINED", 2)
    monkeypatch.setattr(codec, "CHUNK_BYTES", 150)


def written(state: State) -> bytes:
    return b"".join(state.freeze().chunks())


def departures(batches: list[Batch], steps: list[int]) -> list[str]:
    """Apply a log, freezing a view before each entry and reading a few chunks of each view between entries.

    Return a message for each view whose bytes differ from a snapshot that was written at once at the same index.
    """
    state, twin = state_at(), state_at()
    found: list[str] = []
    views = []
    for index, batch in enumerate(batches, 1):
        whole = written(twin)
        views.append((index - 1, state.freeze().chunks(), bytearray(), whole))
        state.apply(index, encoded(batch))
        twin.apply(index, encoded(batch))
        for number, (_, chunks, got, _) in enumerate(views):
            for _ in range(steps[(index + number) % len(steps)]):
                got += next(chunks, b"")
    for index, chunks, got, whole in views:
        got += b"".join(chunks)
        if got != whole:
            found.append(f"the view of entry {index} differs")
    return found


STEPS = st.lists(st.integers(0, 6), min_size=1, max_size=5)
QUICK = settings(
    max_examples=examples(nightly=60),
    deadline=None,
    suppress_health_check=[
        HealthCheck.too_slow,
        HealthCheck.data_too_large,
        # The fixture only sets constants, which are the same for every example.
        HealthCheck.function_scoped_fixture,
    ],
)


@pytest.mark.system
@QUICK
@given(logs(), STEPS)
def test_concurrent_snapshot_views_are_unaffected_by_later_log_entries(
    small: None, batches: list[Batch], steps: list[int]
) -> None:
    assert departures(batches, steps) == []


@pytest.mark.system
@QUICK
@given(logs())
def test_equal_states_have_equal_bytes(small: None, batches: list[Batch]) -> None:
    """A state built from the whole log serialises to the same bytes as a state restored from a snapshot before each entry."""
    straight, broken = state_at(), state_at()
    for index, batch in enumerate(batches, 1):
        straight.apply(index, encoded(batch))
        broken = restore(broken.freeze().chunks())
        broken.apply(index, encoded(batch))
        assert written(straight) == written(broken)


def _without_events(change: Callable[..., None]) -> Callable[..., None]:
    """Wrap a store method so that it does not notify the frozen views."""

    def changed(store: AccountStore | BookingStore, *arguments: object) -> None:
        views, store._views = store._views, LivingViews()
        change(store, *arguments)
        store._views = views

    return changed


def _keep_the_last(accounts: AccountStore, user_id: str, keep: Any = AccountStore._keep_sessions) -> None:
    for view in accounts._views.all():
        view.sessions_before.pop(user_id, None)
    keep(accounts, user_id)


@pytest.mark.system
@pytest.mark.parametrize(
    ("store", "method", "planted"),
    [
        (BookingStore, "end", _without_events(BookingStore.end)),
        (AccountStore, "put_user", _without_events(AccountStore.put_user)),
        (AccountStore, "_keep_sessions", lambda *_: None),
        (AccountStore, "_keep_sessions", _keep_the_last),
        (AccountStore, "drop_session", _without_events(AccountStore.drop_session)),
    ],
    ids=["no-bookings", "no-users", "no-sessions", "the-last-sessions", "no-sessions-at-their-end"],
)
def test_planted_copy_on_write_bug_is_detected(
    small: None, monkeypatch: pytest.MonkeyPatch, store: type, method: str, planted: Callable[..., None]
) -> None:
    monkeypatch.setattr(store, method, planted)

    def parted(batches: list[Batch]) -> bool:
        try:
            return bool(departures(batches, [1]))
        except KeyError:  # The view refers to a deleted row.
            return True

    search = settings(max_examples=400, deadline=None, phases=[Phase.generate], database=None)
    # The fixed seed keeps the search the same in the nightly run.
    assert find(logs(), parted, settings=search, random=Random(0))


def test_abandoned_view_is_released_without_garbage_collection() -> None:
    world = World()
    world.booked("b1")
    chunks = world.state.freeze().chunks()
    kept = world.state.freeze()
    next(chunks)
    assert len(world.state.views.all()) == 2
    del chunks  # Abandon the partly read view.
    assert len(world.state.views.all()) == 1, "known by reference count alone, no collection is needed"
    world.cancel("b1")
    (view,) = world.state.views.all()
    assert set(view.bookings_before) == {"b1"}
    del view, kept
    assert world.state.views._refs == []


@pytest.mark.slow
def test_creating_snapshot_view_copies_no_rows() -> None:
    """A view holds only references to pages, and applying an entry adds only the replaced rows to it."""
    seats = tuple(f"S{number}" for number in range(50))
    world = World(spaces=(new_space(seats=seats),))
    for number in range(2_000):
        start = FREE_CELL + HOUR * (number // 50)
        grid = world.grid((start, 14))
        assert world.book(f"b{number}", seats[number % 50], start, grid=grid).ok
    view = world.state.freeze()
    assert {name: table.length for name, table in view.tables.items() if table.length} == {
        "spaces": 1,
        "users": 3,
        "sessions": 3,
        "bookings": 2_000,
        "outcomes": len(world.state.idempotency.outcomes),
        "feed": len(world.state.feed),
    }
    ids, _, bookings = view.tables["bookings"].runs.args  # type: ignore[attr-defined]  # The arguments that the view iterates over.
    assert len(ids._full) == 2_000 // paged_list.PAGE_ITEMS
    assert bookings is world.state.bookings.by_id
    world.do(RegisterUser("eve", "eve", "eve", "h"))
    world.do(OpenSession("s-eve", "eve", "h", "new", MONTH_MS))
    world.do(RotateSession("s-bob", 0, MONTH_MS))
    world.do(CloseSession(), session="s-bob")
    world.cancel("b0")
    assert set(view.bookings_before) == {"b0"}
    assert set(view.users_before) == {"eve"}, "a user who came later is not walked"
    assert {user: len(had) for user, had in view.sessions_before.items()} == {"eve": 0, "bob": 1}


@pytest.mark.system
def test_snapshot_writer_yields_regularly_while_scanning_users_without_sessions() -> None:
    world = World()
    for first in range(0, 5_000, 100):
        world.batch(
            *(world.envelope(RegisterUser(f"u{n}", f"u{n}", f"u{n}", "h")) for n in range(first, first + 100))
        )
    chunks = list(world.state.freeze().chunks())
    # The first and the last batch of users yield no empty chunk: they have rows or are incomplete.
    assert chunks.count(b"") >= 5_000 // frozen_view.USERS_EXAMINED - 2
    assert restore(chunks).checksum() == world.state.checksum()


def test_day_index_with_many_bookings_survives_restore() -> None:
    """The per-day index keeps its order and its container type, both above and below `MAX_DAY_TUPLE`."""
    world = World(spaces=(new_space(seats=tuple(f"S{number}" for number in range(30))),))
    ids = [f"b{number}" for number in range(3 * MAX_DAY_TUPLE)]
    for number, booking_id in enumerate(ids):
        world.booked(booking_id, f"S{number}")
    state = world.state
    while ids:
        assert list(state.user_bookings_on_day("ann", TODAY)) == ids
        again = restore(state.freeze().chunks())
        assert again.bookings.live_by_day == state.bookings.live_by_day
        assert {type(value) for value in again.bookings.live_by_day[TODAY].values()} == {
            type(value) for value in state.bookings.live_by_day[TODAY].values()
        }
        world.cancel(ids.pop(len(ids) // 2))
    assert state.user_bookings_on_day("ann", TODAY) == ()


@pytest.mark.system
@given(st.lists(st.sampled_from(["add", "add", "add", "take", "look"]), max_size=60))
@settings(suppress_health_check=[HealthCheck.function_scoped_fixture])
def test_pages_behave_like_queue_with_immutable_views(small: None, steps: list[str]) -> None:
    queue: Pages[int] = Pages()
    plain: list[int] = []
    views = []
    for number, step in enumerate(steps):
        if step == "add":
            queue.append(number)
            plain.append(number)
        elif step == "look":
            views.append((queue.view(), list(plain)))
        elif plain:
            queue.drop_first()
            del plain[0]
        assert (len(queue), list(queue), queue.first()) == (len(plain), plain, plain[0] if plain else None)
        assert len(queue._full) <= len(plain) // 3 + 1, "pages that have been taken go"
    for view, was in views:
        assert [item for run in view.runs() for item in run] == was
        assert len(view) == len(was)


def test_full_pages_are_not_tracked_by_garbage_collector() -> None:
    queue: Pages[str] = Pages()
    for number in range(3 * paged_list.PAGE_ITEMS):
        queue.append(str(number))
    gc.collect()
    assert not any(gc.is_tracked(page) for page in queue._full)


def test_restored_command_results_reuse_table_record_objects_instead_of_copies() -> None:
    """Records are shared as in a state that applied the log. An outcome whose booking has changed since keeps the old record."""
    world = World()
    world.do(world.booking("b1"), scope="ann", session="s-ann", key="k1")
    world.do(world.booking("b2", "A2"), scope="ann", session="s-ann", key="k2")
    world.cancel("b2")
    state = restore(world.state.freeze().chunks())
    first, second = state.outcome_of("ann", "k1"), state.outcome_of("ann", "k2")
    assert first is not None
    assert first.result is state.bookings.by_id["b1"]
    assert second is not None
    assert isinstance(second.result, Booking)
    assert second.result.status == "confirmed"
    assert state.checksum() == world.state.checksum()


def test_items_are_dequeued_in_order_across_pages(small: None) -> None:
    pages = Pages[int]()
    pages.extend(range(8))
    for item in range(8):
        assert pages.first() == item
        pages.drop_first()
    assert pages.first() is None


def test_item_that_is_purged_twice_leaves_the_queue_once() -> None:
    first, second = object(), object()
    queue: Pages[object] = Pages()
    queue.extend([first, second])
    queue.purge(first)
    queue.purge(first)
    assert (len(queue), list(queue)) == (1, [second])
    queue.drop_first()
    assert (len(queue), queue.first()) == (0, None)
