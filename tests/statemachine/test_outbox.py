"""Tests of the outbox state: no event is reported twice or skipped, a stale delivery runner changes nothing, and tables are bounded.

A settlement is the command with which a delivery runner reports the results of its deliveries.
"""

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec import structs

from deskraft.statemachine import event_log as feed_module
from deskraft.statemachine.accounts.users.model import EraseAccount
from deskraft.statemachine.booking.bookings.model import SeatBooked
from deskraft.statemachine.delivery.sinks import eviction, eviction_replay
from deskraft.statemachine.delivery.sinks import rules as sinks
from deskraft.statemachine.delivery.sinks.model import (
    DropLetters,
    HoldBack,
    Letters,
    MoveToDeadLetter,
    OpenSink,
    RemoveSink,
    ReplayLetters,
    ReviseWebhook,
    RotateWebhook,
    SetSink,
    Sink,
    SinkChanged,
)
from deskraft.statemachine.event_log import EventPosition
from deskraft.statemachine.limits import MAX_DEAD_LETTERS, MAX_HELD_EVENTS, MAX_SINKS
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import FREE_CELL, HOUR, World
from tests.statemachine.support.outbox import HOOK, settle, sink_of


def with_hook() -> World:
    world = World()
    assert world.do(HOOK, session="s-root").ok
    return world


def booked(world: World, count: int) -> list[EventPosition]:
    """Make `count` bookings and return the feed positions of their events."""
    places = []
    for _ in range(count):
        number = len(world.state.bookings.by_id)
        outcome = world.book(f"b{number}", f"A{1 + number % 6}", FREE_CELL + HOUR * (number // 6))
        assert outcome.ok
        places.append((outcome.index, outcome.position))
    return places


def test_new_webhook_starts_at_end_of_feed_and_is_audited() -> None:
    world = with_hook()
    sink = sink_of(world)
    newest = world.state.feed.last
    assert newest is not None and sink.cursor < newest, "the event of its own making comes after it"
    assert (sink.state, sink.kind, sink.turn, sink.revision) == (
        "active",
        "webhook",
        0,
        f"{sink.cursor[0] + 1}.0",
    )
    (place,) = booked(world, 1)
    assert [row[:2] for row in world.state.feed.after(sink.cursor, 9)] == [(place[0] - 1, 0), place]
    assert [(record.what, record.actor) for record in world.state.audit] == [("sink-created", "root")]


def test_registering_configured_delivery_destination_twice_changes_nothing() -> None:
    world = World()
    assert world.do(OpenSink("broker", "broker", True), scope="outbox:").ok
    assert sink_of(world, "broker").cursor == (0, 0), "everything that is kept"
    assert world.do(OpenSink("mail", "mail", False), scope="outbox:").ok
    mail = sink_of(world, "mail")
    newest = world.state.feed.last
    assert newest is not None and mail.cursor == (newest[0] - 1, 0), "from now on"
    assert world.do(OpenSink("mail", "mail", True), scope="outbox:").ok
    assert sink_of(world, "mail") == mail
    for bad in (OpenSink("mail", "broker", True), OpenSink("x", "webhook", True), OpenSink("", "mail", True)):
        assert world.do(bad, scope="outbox:").code == "malformed"


def test_delivery_report_updates_cursor_and_rows_atomically_and_once() -> None:
    """Two delivery runners report results based on the same version (`turn`) of the sink. The second report is refused,
    whatever its content.
    """
    world = with_hook()
    one, two, three = booked(world, 3)
    before = sink_of(world)
    held = (HoldBack(two, 1, world.now_ms + 5_000, "HTTP 500"),)
    buried = (MoveToDeadLetter(three, 1, "too large"),)
    first = settle(before, three, delivered=1, held=held, buried=buried)
    assert world.do(first, scope="outbox:").ok
    sink = sink_of(world)
    assert (sink.cursor, sink.turn, sink.delivered) == (three, 1, 1)
    assert world.state.outbox.held["hook"][two].event == world.state.feed.after(one, 1)[0][2]
    assert list(world.state.outbox.dead_letters["hook"]) == [three]
    events = len(world.state.feed)
    assert world.do(settle(before, three, delivered=3), scope="outbox:").code == "outbox-moved"
    assert sink_of(world) == sink
    assert len(world.state.feed) == events, "a settlement is no event: it would have to be settled, for ever"
    assert world.do(settle(sink, sink.cursor, taken=(two,)), scope="outbox:").ok
    assert (sink_of(world).delivered, world.state.outbox.held["hook"]) == (2, {})


@pytest.mark.parametrize(
    "more",
    [
        {"delivered": -1},
        {"taken": ((1, 0), (1, 0))},
        {"held": (HoldBack((10**6, 0), 1, 1, ""),)},
        {"held": (HoldBack((1, 0), -1, 1, ""),)},
        {"buried": (MoveToDeadLetter((1, 0), 1, "x" * 201),)},
        {"trouble": "x" * 201},
        {"cursor": (10**6, 0)},
    ],
)
def test_malformed_delivery_report_changes_nothing(more: dict[str, object]) -> None:
    world = with_hook()
    sink = sink_of(world)
    cursor = more.pop("cursor", sink.cursor)
    assert world.do(settle(sink, cursor, **more), scope="outbox:").code == "malformed"  # type: ignore[arg-type]
    assert sink_of(world) == sink


def test_delivery_error_keeps_first_failure_time_and_is_cleared_by_success() -> None:
    world = with_hook()
    assert world.do(settle(sink_of(world), sink_of(world).cursor, trouble="no route"), scope="outbox:").ok
    began_ms = world.now_ms
    world.now_ms += 60_000
    assert world.do(settle(sink_of(world), sink_of(world).cursor, trouble="still none"), scope="outbox:").ok
    assert (sink_of(world).troubled_ms, sink_of(world).why) == (began_ms, "still none")
    (place,) = booked(world, 1)
    assert world.do(settle(sink_of(world), place, delivered=1), scope="outbox:").ok
    assert (sink_of(world).troubled_ms, sink_of(world).why) == (0, "")


def test_webhook_reported_as_gone_is_disabled_until_admin_enables_it() -> None:
    world = with_hook()
    assert world.do(settle(sink_of(world), sink_of(world).cursor, gone="HTTP 410"), scope="outbox:").ok
    assert (sink_of(world).state, sink_of(world).why) == ("disabled", "HTTP 410")
    event = world.applied.events[0][1]
    assert isinstance(event, SinkChanged) and event.what == "disabled"
    assert world.do(SetSink("hook", "disabled"), session="s-root").code == "malformed"
    assert world.do(SetSink("hook", "active"), session="s-root").ok
    assert (sink_of(world).state, sink_of(world).why) == ("active", "")
    assert world.do(SetSink("hook", "paused"), session="s-root").ok
    assert [record.what for record in world.state.audit] == ["sink-created", "sink-resumed", "sink-paused"]


def test_events_evicted_from_feed_count_as_missed_and_advance_cursor(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A stalled sink counts exactly the evicted events that it did not receive. A sink that kept up misses none."""
    for module in (feed_module, sinks):
        monkeypatch.setattr(module, "FEED_EVENTS_KEPT", 10)
    world = World()
    assert world.do(OpenSink("broker", "broker", True), scope="outbox:").ok
    events = len(world.state.feed.after((0, 0), 99))
    assert events == 10 or sink_of(world, "broker").missed == 0
    assert world.do(HOOK, session="s-root").ok
    missed_by_hand = 0
    for _ in range(12):
        kept_before = {row[:2] for row in world.state.feed.after(sink_of(world, "broker").cursor, 99)}
        (place,) = booked(world, 1)
        assert world.do(settle(sink_of(world), place, delivered=1), scope="outbox:").ok
        kept_after = {row[:2] for row in world.state.feed.after((0, 0), 99)}
        missed_by_hand += len(kept_before - kept_after)
    late, prompt = sink_of(world, "broker"), sink_of(world)
    assert (late.missed, late.cursor) == (missed_by_hand, world.state.feed.lost_through)
    assert missed_by_hand >= 10
    assert prompt.missed == 0


def test_the_last_delivered_event_is_not_counted_as_missed(monkeypatch: pytest.MonkeyPatch) -> None:
    """One entry evicts the last delivered event from the feed together with the next event."""
    for module in (feed_module, sinks):
        monkeypatch.setattr(module, "FEED_EVENTS_KEPT", 10)
    world = with_hook()
    (delivered,) = booked(world, 1)
    assert world.do(settle(sink_of(world), delivered, delivered=1), scope="outbox:").ok
    missed, *_ = booked(world, 9)
    later = (world.booking(f"late-{seat}", seat, FREE_CELL + 5 * HOUR) for seat in ("A1", "A2"))
    world.batch(*(world.envelope(booking, session="s-ann") for booking in later))
    assert (sink_of(world).missed, sink_of(world).cursor) == (1, missed)


def test_outbox_tables_are_bounded(monkeypatch: pytest.MonkeyPatch) -> None:
    """A full retry table refuses the delivery report, a full dead letter table evicts and counts the oldest, and sinks are limited."""
    monkeypatch.setattr(sinks, "MAX_HELD_EVENTS", 2)
    monkeypatch.setattr(eviction_replay, "MAX_DEAD_LETTERS", 2)
    monkeypatch.setattr(eviction, "MAX_DEAD_LETTERS", 2)
    world = with_hook()
    places = booked(world, 3)
    held = tuple(HoldBack(place, 1, 1, "") for place in places)
    assert world.do(settle(sink_of(world), places[2], held=held), scope="outbox:").code == "outbox-moved"
    assert world.state.outbox.held["hook"] == {}
    buried = tuple(MoveToDeadLetter(place, 1, "") for place in places)
    assert world.do(settle(sink_of(world), places[2], buried=buried), scope="outbox:").ok
    assert (list(world.state.outbox.dead_letters["hook"]), sink_of(world).dropped) == (places[1:], 1)
    for number in range(MAX_SINKS - 1):
        assert world.do(structs.replace(HOOK, sink_id=f"h{number}"), session="s-root").ok
    assert world.do(structs.replace(HOOK, sink_id="more"), session="s-root").code == "too-many-sinks"
    assert world.do(OpenSink("mail", "mail", False), scope="outbox:").code == "too-many-sinks"
    assert MAX_HELD_EVENTS >= 100 and MAX_DEAD_LETTERS >= 100


def test_replaying_and_dropping_dead_letters_is_audited() -> None:
    world = with_hook()
    places = booked(world, 3)
    buried = tuple(MoveToDeadLetter(place, 12, "HTTP 500") for place in places)
    assert world.do(settle(sink_of(world), places[2], buried=buried), scope="outbox:").ok
    outcome = world.do(ReplayLetters("hook", (places[1], (9, 9))), session="s-root")
    assert outcome.result == Letters("hook", 1)
    (row,) = world.state.outbox.held["hook"].values()
    assert (row.place, row.attempts, row.due_ms) == (places[1], 0, world.now_ms)
    assert world.do(DropLetters("hook", (places[0],)), session="s-root").result == Letters("hook", 1)
    assert world.do(ReplayLetters("hook", ()), session="s-root").result == Letters("hook", 1)
    assert (world.state.outbox.dead_letters["hook"], set(world.state.outbox.held["hook"])) == (
        {},
        set(places[1:]),
    )
    assert world.do(DropLetters("hook", ()), session="s-root").result == Letters("hook", 0)
    assert [record.what for record in world.state.audit][1:] == [
        "sink-replayed",
        "sink-dropped",
        "sink-replayed",
    ]


def keys_of(world: World, after_ms: int = 0) -> tuple[str, ...]:
    """Return the ids of the keys that sign the webhook's deliveries `after_ms` from now."""
    webhook = sink_of(world).webhook
    assert webhook is not None
    return webhook.keys_at(world.now_ms + after_ms)


def test_previous_webhook_key_stays_valid_during_overlap() -> None:
    world = with_hook()
    assert world.do(RotateWebhook("hook", "kid.2", 60_000), session="s-root").ok
    assert keys_of(world) == ("kid.2", "kid.1")
    assert keys_of(world, 60_000) == ("kid.2",)
    assert world.do(RotateWebhook("hook", "kid.3", 60_000), session="s-root").ok
    assert keys_of(world) == ("kid.3", "kid.2"), "the oldest ends"
    assert world.do(RotateWebhook("hook", "kid.4", 0), session="s-root").ok
    assert keys_of(world) == ("kid.4",)
    revised = ReviseWebhook("hook", "https://other.example/", "", (), ("hq",))
    assert world.do(revised, session="s-root").ok
    assert keys_of(world) == ("kid.4",)


ADMINISTRATIVE: list[Command] = [
    HOOK,
    ReviseWebhook("hook", "https://a.example/", "", (), ()),
    RotateWebhook("hook", "k", 1),
    SetSink("hook", "paused"),
    RemoveSink("hook"),
    ReplayLetters("hook", ()),
    DropLetters("hook", ()),
]


@pytest.mark.parametrize("command", ADMINISTRATIVE, ids=lambda command: type(command).__name__)
def test_only_admin_can_manage_event_delivery_destinations(command: Command) -> None:
    world = with_hook()
    assert world.do(command, session="s-ann").code == "forbidden"
    assert world.do(command).code == "unauthenticated"
    assert list(world.state.outbox.sinks) == ["hook"]
    if command is not HOOK:
        assert world.do(structs.replace(command, sink_id="x"), session="s-root").code == "sink-not-found"
    assert world.do(OpenSink("mail", "mail", False), scope="outbox:").ok
    if isinstance(command, ReviseWebhook | RotateWebhook):
        assert world.do(structs.replace(command, sink_id="mail"), session="s-root").code == "not-a-webhook"


def test_erasure_anonymises_pending_retries_and_dead_letters() -> None:
    world = with_hook()
    one, two = booked(world, 2)
    held, buried = (HoldBack(one, 1, 1, ""),), (MoveToDeadLetter(two, 1, ""),)
    assert world.do(settle(sink_of(world), two, held=held, buried=buried), scope="outbox:").ok
    assert world.do(EraseAccount("hash-ann"), session="s-ann").ok
    events = [row.event for row in world.state.outbox.held["hook"].values()]
    events += [row.event for row in world.state.outbox.dead_letters["hook"].values()]
    assert [event.booking.user_id for event in events if isinstance(event, SeatBooked)] == ["erased"] * 2
    assert restore(world.state.freeze().chunks()).checksum() == world.state.checksum()


@pytest.mark.system
@given(data=st.data())
def test_random_delivery_reports_account_for_every_event(data: st.DataObject) -> None:
    """Apply random delivery reports, some of them stale, and restore the state between them.

    Every event must end up delivered, or else in exactly one of the feed, the retry table and the dead letter table.
    """
    world = with_hook()
    start = sink_of(world).cursor
    delivered: set[EventPosition] = set()
    stale = settle(sink_of(world), sink_of(world).cursor)
    for _ in range(data.draw(st.integers(1, 8))):
        booked(world, data.draw(st.integers(0, 3)))
        sink = sink_of(world)
        waiting = [row[:2] for row in world.state.feed.after(sink.cursor, 99)]
        passed = waiting[: data.draw(st.integers(0, len(waiting)))]
        held_before = sorted(world.state.outbox.held["hook"])
        choose = st.sampled_from(["deliver", "hold", "bury", "wait"])
        fates = {place: data.draw(choose) for place in held_before} | {
            place: data.draw(choose.filter(lambda fate: fate != "wait")) for place in passed
        }
        of = {
            fate: [place for place, each in fates.items() if each == fate]
            for fate in ("deliver", "hold", "bury")
        }
        command = settle(
            sink,
            passed[-1] if passed else sink.cursor,
            delivered=len([place for place in of["deliver"] if place in passed]),
            taken=tuple(place for place in of["deliver"] if place in held_before),
            held=tuple(HoldBack(place, 1, 5, "") for place in of["hold"]),
            buried=tuple(MoveToDeadLetter(place, 2, "") for place in of["bury"]),
        )
        if data.draw(st.booleans()):
            assert world.do(stale, scope="outbox:").code == (
                "ok" if stale.turn == sink.turn else "outbox-moved"
            )
            if stale.turn == sink.turn:
                # The earlier delivery report matched the sink's version and was applied, so the new report is outdated.
                continue
        assert world.do(command, scope="outbox:").ok
        delivered |= set(of["deliver"])
        stale = command
        if data.draw(st.booleans()):
            assert world.do(ReplayLetters("hook", ()), session="s-root").ok
        world.state = restore(world.state.freeze().chunks())
    state = world.state
    everything = {row[:2] for row in state.feed.after(start, 999)}
    kinds = [
        {row[:2] for row in state.feed.after(sink_of(world).cursor, 999)},
        set(state.outbox.held["hook"]),
        set(state.outbox.dead_letters["hook"]),
    ]
    left = set().union(*kinds)
    assert sum(map(len, kinds)) == len(left), "each in one place"
    assert left | delivered == everything
    assert sink_of(world).delivered == len(delivered) or stale.turn == 0


def test_stored_command_result_containing_webhook_survives_snapshot_restore() -> None:
    """A retry after the restore returns the same outcome."""
    world = World()
    outcome = world.do(HOOK, session="s-root", key="mine")
    assert isinstance(outcome, Outcome) and isinstance(outcome.result, Sink)
    again = World(restore(world.state.freeze().chunks()), populated=False)
    again.now_ms = world.now_ms
    assert again.do(HOOK, session="s-root", key="mine") == outcome
