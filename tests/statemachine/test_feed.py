"""Tests of the event feed: order, eviction, reporting of evicted events, and snapshots."""

import itertools
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from deskraft.statemachine import event_log as feed_module
from deskraft.statemachine.accounts.registration.model import RegisterUser, UserRegistered
from deskraft.statemachine.booking.bookings.model import BookingCancelled, CancelBooking, SeatBooked
from deskraft.statemachine.cluster.bootstrap.model import ClusterBorn
from deskraft.statemachine.delivery.notifications.model import AddressConfirmed
from deskraft.statemachine.event_log import BEGINNING, EventLog, EventPosition
from deskraft.statemachine.protocol import encode_batch
from deskraft.statemachine.snapshot.frames import SnapshotError
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import World
from scripts.tools.model.logs import Batch, encoded, logs
from tests.search_length import examples
from tests.statemachine.support.snapshots import frame_bodies, framed, rows_frame


@pytest.fixture
def short(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(feed_module, "FEED_EVENTS_KEPT", 5)


def event(at_ms: int = 0) -> ClusterBorn:
    return ClusterBorn("root", at_ms)


def places(feed: EventLog, after: EventPosition = BEGINNING, limit: int = 1_000) -> list[EventPosition]:
    return [result[:2] for result in feed.after(after, limit)]


def test_feed_holds_every_event_in_log_order() -> None:
    world = World()
    feed = world.state.feed
    assert [type(result[2]) for result in feed.after(BEGINNING, 2)] == [
        type(result[2]) for result in feed.after((0, 7), 2)
    ]
    before = feed.last
    assert before is not None
    world.booked("b1")
    index = world.state.index
    world.batch(
        world.envelope(CancelBooking("b1"), session="s-ann"),
        world.envelope(world.booking("b2", "A2"), session="s-ann"),
    )
    assert [(result[:2], type(result[2])) for result in feed.after(before, 10)] == [
        ((index, 0), SeatBooked),
        ((index + 1, 0), BookingCancelled),
        ((index + 1, 1), SeatBooked),
    ]
    assert places(feed, (index, 0), 1) == [(index + 1, 0)]
    assert places(feed, (index, 99), 1) == [(index + 1, 0)]
    assert not places(feed, (index + 1, 1))
    assert not places(feed, (index + 9, 0))
    assert (feed.first, feed.last, feed.lost_through) == (places(feed)[0], (index + 1, 1), BEGINNING)
    world.book("b3")
    world.raw(b"no batch")
    world.raw(encode_batch(world.now_ms, []))
    assert places(feed)[-1] == (index + 2, 0), "refusals tell nothing"


def test_feed_omits_login() -> None:
    world = World()
    world.do(RegisterUser("eve", "Eve Example", "eve example", "a-secret-hash"))
    *_, (_, _, events) = world.state.feed.after(BEGINNING, 1_000)
    assert events == UserRegistered("eve", "", "user", world.now_ms)
    assert isinstance(world.applied.events[0][1], UserRegistered)
    assert world.applied.events[0][1].login == "Eve Example", "what happened is as it was"


def test_feed_evicts_oldest_events(short: None) -> None:
    feed = EventLog()
    assert (feed.first, feed.last, feed.lost_through, len(feed)) == (None, None, BEGINNING, 0)
    for index in range(1, 5):
        feed.extend(index, enumerate([event(), event()]))
    assert places(feed) == [(2, 1), (3, 0), (3, 1), (4, 0), (4, 1)]
    assert (feed.first, feed.last, feed.lost_through) == ((2, 1), (4, 1), (2, 0))
    assert [place for place in itertools.product(range(6), range(3)) if feed.has(place)] == [
        BEGINNING, (2, 0), (2, 1), (3, 0), (3, 1), (4, 0), (4, 1),
    ]  # fmt: skip


def test_feed_survives_snapshot_restore(short: None) -> None:
    world = World()
    for number in range(7):
        frozen = world.state.freeze()
        checksum, kept = world.state.checksum(), list(world.state.feed.after(BEGINNING, 99))
        world.booked(f"b{number}", start=world.grid().windows[0][0] + 12 * (5 + number))
        restored = restore(frozen.chunks())
        assert restored.checksum() == checksum
        assert restored.feed.after(BEGINNING, 99) == kept
    one, other = world.state.feed, restore(world.state.freeze().chunks()).feed
    assert (one.first, one.last, one.lost_through) == (other.first, other.last, other.lost_through)
    assert one.lost_through > BEGINNING
    assert len(other) == 5


def test_restored_event_feed_reuses_table_record_objects_instead_of_copies() -> None:
    world = World()
    world.booked("b1")
    restored = restore(world.state.freeze().chunks())
    *_, (_, _, events) = restored.feed.after(BEGINNING, 1_000)
    assert isinstance(events, SeatBooked)
    assert events.booking is restored.bookings.by_id["b1"]


@pytest.mark.system
@settings(max_examples=examples(nightly=60), deadline=None)
@given(logs(max_batches=6), st.integers(1, 12))
def test_feed_is_same_after_replay_and_after_restore(batches: list[Batch], cut: int) -> None:
    one, other = World(populated=False).state, World(populated=False).state
    result: list[Any] = []
    for index, batch in enumerate(batches, 1):
        applied = one.apply(index, encoded(batch))
        result += [(index, position) for position, _ in applied.events]
        other.apply(index, encoded(batch))
        if index % cut == 0:
            other = restore(other.freeze().chunks())
    assert places(one.feed) == result
    assert one.feed.after(BEGINNING, 10_000) == other.feed.after(BEGINNING, 10_000)
    assert one.checksum() == other.checksum()


@pytest.mark.parametrize(
    "rows",
    [
        [(5, 0, event()), (5, 0, event())],
        [(5, 1, event()), (5, 0, event())],
        [(5, 0, event()), (6, 0, None)],
        [(5, 0, None), (5, 0, event())],
        [(5, 0, None), (6, 0, None)],
        [(0, 0, None)],
        [(5, -1, event())],
    ],
)
def test_snapshot_with_misordered_feed_is_rejected(rows: list[Any]) -> None:
    world = World()
    *chunks, _, tail = frame_bodies(b"".join(world.state.freeze().chunks()))
    with pytest.raises(SnapshotError, match="event feed out of order"):
        restore(framed([*chunks, rows_frame("feed", rows), tail]))


@pytest.mark.parametrize("page_items", [1, 2, 3, 16])
@pytest.mark.usefixtures("short")
def test_one_log_entry_can_evict_several_pages_of_event_feed(
    monkeypatch: pytest.MonkeyPatch, page_items: int
) -> None:
    monkeypatch.setattr("deskraft.statemachine.store.paged_list.PAGE_ITEMS", page_items)
    feed = EventLog()
    added: list[EventPosition] = []
    for index, count in enumerate((6, 0, 1, 2, 3, 4, 5, 40, 1), 1):
        feed.extend(index, [(position, event()) for position in range(count)])
        added += [(index, position) for position in range(count)]
        assert [feed.lost_through, *places(feed)] == added[-6:]


@pytest.mark.usefixtures("short")
def test_recipients_events_are_read_newest_first_until_evicted_or_erased() -> None:
    feed = EventLog()
    for index, user_id in enumerate(("ann", "bob", "ann", "cyd", "bob", "ann"), 1):
        feed.append((index, 0, AddressConfirmed(user_id, 0)))
    assert [row[0] for row in feed.of_recipient("ann")] == [6, 3]
    assert not list(feed.of_recipient("dan"))

    reading = feed.of_recipient("bob")
    assert next(reading)[0] == 5
    feed.append((7, 0, event()))
    assert not list(reading), "the older event was evicted meanwhile"

    feed.purge("cyd")
    assert not list(feed.of_recipient("cyd"))
    feed.append(*((index, 0, event()) for index in range(8, 20)))
    assert list(feed._newest) == [""], "recipients without events take no memory"


def test_reading_a_recipients_events_skips_other_users_events(monkeypatch: pytest.MonkeyPatch) -> None:
    feed = EventLog()
    feed.append(
        *((index, 0, AddressConfirmed("bob" if index % 1_000 else "ann", 0)) for index in range(1, 3_001))
    )
    examined = []
    monkeypatch.setattr(feed_module, "recipient_of", lambda event: examined.append(event) or event.user_id)
    assert [row[0] for row in feed.of_recipient("ann")] == [3_000, 2_000, 1_000]
    assert len(examined) == 3


def test_restored_feed_finds_a_recipients_events() -> None:
    world = World()
    world.booked("b1")
    events = list(world.state.feed.of_recipient("ann"))
    assert isinstance(events[0][2], SeatBooked)
    assert list(restore(world.state.freeze().chunks()).feed.of_recipient("ann")) == events
