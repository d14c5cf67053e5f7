"""Tests of outbox scheduling: events are delivered at least once, in order and only once committed, and a failing destination
affects no other destination.
"""

import itertools
import random
from datetime import UTC, datetime

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from deskraft.node.delivery import sink_scheduler as dispatch_module
from deskraft.node.delivery.cloudevents import to_public_event
from deskraft.node.delivery.mail.monthly_report import month_at
from deskraft.node.delivery.outbox import Abandon, Outbox
from deskraft.node.delivery.sink_scheduler import LAZY_EVENTS, MAX_AHEAD, MAX_ATTEMPTS, MAX_WIDTH
from deskraft.node.delivery.transports import Delivered, Delivery, PermanentFailure, Rejected, Result, Retry
from deskraft.statemachine import gates
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.users.model import EraseAccount
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.delivery.notifications.model import ConfirmAddress, SetNotifications
from deskraft.statemachine.delivery.notifications.rules import is_urgent
from deskraft.statemachine.delivery.sinks import rules
from deskraft.statemachine.delivery.sinks.model import ReplayLetters, ReviseWebhook, SetSink, SinkKind
from deskraft.statemachine.limits import MAX_HELD_EVENTS
from scripts.tools.members.outbox_world import HANGS, Desk, book, misordered, wanted, with_hooks
from scripts.tools.model.builders import FREE_CELL, HOUR, World
from tests.search_length import examples


def test_events_are_delivered_once_and_cursor_advances() -> None:
    world = with_hooks("hook")
    desk = Desk(world)
    places = [book(world) for _ in range(20)]
    desk.run(2)
    assert desk.heard == [("hook", place) for place in places]
    sink = world.state.outbox.sinks["hook"]
    assert (sink.cursor, sink.delivered) == (places[-1], 20)
    assert desk.commands <= 8, "several deliveries share one command"
    index, commands = world.state.index, desk.commands
    desk.run(60)
    assert (world.state.index, desk.commands) == (index, commands), "waiting costs no entries"


@pytest.mark.slow
def test_confirmation_code_mail_skips_backlog_and_is_sent_once() -> None:
    world = World()
    desk = Desk(world, wants={"mail": lambda *_: True})
    desk.outbox.is_urgent["mail"] = is_urgent
    desk.run(1)
    backlog, before = [book(world) for _ in range(2 * MAX_AHEAD)], len(desk.heard)
    outcome = world.do(SetNotifications("ann@example.org", "en", (), 0), scope="ann", session="s-ann")
    desk.run(20)
    assert [place for _, place in desk.heard[before:]] == [(outcome.index, outcome.position), *backlog]
    assert world.state.outbox.sinks["mail"].cursor == world.state.feed.last


def test_events_beyond_read_index_are_not_delivered() -> None:
    world = with_hooks("hook")
    known = [world.state.index]
    desk = Desk(world, read_index=lambda: known[0])
    place = book(world)
    desk.run(5)
    assert desk.tried == []
    known[0] = world.state.index
    desk.run(1)
    assert desk.heard == [("hook", place)]


def test_non_leader_delivers_no_events_and_discards_its_delivery_queue() -> None:
    world = with_hooks("hook")
    outbox = Outbox({"webhook": lambda *_: True}, lambda *_: {}, random.Random(1))
    assert outbox.turn(False, world.state, world.now_ms, 0.0) == []
    assert outbox.turn(True, world.state, world.now_ms, 0.0) != []
    assert outbox.turn(False, world.state, world.now_ms, 0.1) == [Abandon()]
    assert outbox.turn(False, world.state, world.now_ms, 0.2) == []
    assert outbox.dispatches == {}


@pytest.mark.system
def test_failing_event_blocks_only_later_events_about_same_entity() -> None:
    """The failing event is retried with growing backoff, measured in log time, until it becomes a dead letter."""
    world = with_hooks("hook")
    first, other = book(world), book(world)
    world.cancel("b0")
    second = (world.state.index, 0)

    def respond(delivery: Delivery) -> Result:
        return Retry("HTTP 500") if delivery.place == first else Delivered()

    desk = Desk(world, respond)
    desk.run(2)
    assert desk.heard == [("hook", other)]
    assert set(world.state.outbox.held["hook"]) == {first, second}
    assert world.state.outbox.sinks["hook"].cursor == second, "the cursor is not held up"
    row = world.state.outbox.held["hook"][first]
    assert (row.attempts, row.why) == (1, "HTTP 500")
    attempts = [desk.now]
    for _ in range(MAX_ATTEMPTS - 1):
        before = len(desk.tried)
        while len(desk.tried) == before:
            desk.turn(5)
            assert desk.now - attempts[-1] < 8 * 3600
        attempts.append(desk.now)
        desk.run(1)
    pauses = [late - early for early, late in itertools.pairwise(attempts)]
    assert pauses[4] > 4 * pauses[2] and pauses[-1] > 4 * 3600
    desk.run(1)
    assert list(world.state.outbox.dead_letters["hook"]) == [first]
    assert desk.heard == [("hook", other), ("hook", second)], "the rest of the subject goes on"
    desk.answer = lambda _: Delivered()
    # A day has passed and the first admin session has expired, so open another.
    assert world.do(OpenSession("later", "root", "hash-root", "", 10**10), scope="login:root").ok
    assert world.do(ReplayLetters("hook", ()), scope="root", session="later").ok
    desk.run(1)
    assert desk.heard[-1] == ("hook", first)
    assert (world.state.outbox.held["hook"], world.state.outbox.dead_letters["hook"]) == ({}, {})


@pytest.mark.parametrize("failure", [Retry("HTTP 500"), Retry("refused", away=True), HANGS])
def test_changed_url_is_tried_at_once_but_another_change_keeps_the_backoff(failure: Result | str) -> None:
    world = with_hooks("hook")
    place = book(world)
    desk = Desk(world, lambda _: failure)
    while len(desk.tried) < 6:
        desk.turn(1)
    desk.run(1)
    desk.answer = lambda _: Delivered()
    url = world.state.outbox.sinks["hook"].webhook.url
    assert world.do(ReviseWebhook("hook", url, "Doors", (), ()), session="s-root").ok
    desk.run(1)
    assert desk.heard == []
    assert world.do(ReviseWebhook("hook", f"{url}new", "Doors", (), ()), session="s-root").ok
    desk.run(10 if failure is HANGS else 1)  # An attempt in flight ends first.
    assert desk.heard == [("hook", place)]


def test_rejected_event_becomes_dead_letter_without_retry() -> None:
    world = with_hooks("hook")
    place = book(world)
    desk = Desk(world, lambda _: Rejected("no such\nmailbox"))
    desk.run(1)
    assert world.state.outbox.dead_letters["hook"][place].why == "no such mailbox"
    assert len(desk.tried) == 1


@pytest.mark.slow
def test_unreachable_destination_adds_no_log_entries_and_gets_its_events_later() -> None:
    world = with_hooks("hook")
    places = [book(world) for _ in range(30)]
    desk = Desk(world, lambda _: Retry("no route", away=True))
    desk.run(1)
    sink = world.state.outbox.sinks["hook"]
    assert (sink.why, sink.cursor < places[0]) == ("no route", True)
    index = world.state.index
    desk.run(3600, step=1)
    assert world.state.index == index, "an hour away, and nothing in the log"
    assert 40 <= len(desk.tried) <= 90, "asked about once a minute"
    assert world.state.outbox.held["hook"] == {}
    desk.answer = lambda _: Delivered()
    desk.run(80)
    assert [place for _, place in desk.heard] == places
    assert (world.state.outbox.sinks["hook"].troubled_ms, world.state.outbox.sinks["hook"].why) == (0, "")


def test_suspected_outage_keeps_its_start_while_another_event_gets_a_turn() -> None:
    world = with_hooks("hook")
    first, second = book(world), book(world)
    desk = Desk(world, lambda _: Retry("over the limit", away=True))
    desk.run(600, step=1)
    began_ms = world.state.outbox.sinks["hook"].troubled_ms
    desk.answer = lambda delivery: Retry("over the limit", away=True, counts=delivery.place == first)
    desk.run(200, step=1)
    assert world.state.outbox.held["hook"][first].attempts > 1
    assert world.state.outbox.sinks["hook"].troubled_ms == began_ms > 0
    desk.answer = lambda delivery: (
        Retry("over the limit", away=True, counts=True) if delivery.place == first else Delivered()
    )
    desk.run(75, step=1)
    assert [place for _, place in desk.heard] == [second]


@pytest.mark.parametrize("away", [False, True])
def test_jitter_never_shortens_retry_after(away: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(dispatch_module, "JITTER", (0.5, 0.5))
    world = with_hooks("hook")
    book(world)
    desk = Desk(world, lambda _: Retry("answered 429", 60_000, away=away))
    desk.run(59, step=1)
    assert len(desk.tried) == 1
    desk.run(10, step=1)
    assert len(desk.tried) == 2


def test_retries_keep_their_delays_while_log_time_stands_still() -> None:
    """Log time stands still after the clocks of a majority ran ahead and were corrected."""
    world = with_hooks("hook")
    place = book(world)
    desk = Desk(world, lambda delivery: Retry("answered 500") if delivery.attempt < 3 else Delivered())
    frozen_ms = world.now_ms
    attempts_by_second = []
    for _ in range(30):
        for _ in range(10):
            world.now_ms = frozen_ms - 100
            desk.turn(0.1)
        attempts_by_second.append(len(desk.tried))
    # The delays are 5 s and 15 s, each within a fifth.
    assert [attempts_by_second[second] for second in (2, 7, 14, 29)] == [1, 2, 2, 3]
    assert (desk.heard, world.state.outbox.held["hook"]) == ([("hook", place)], {})
    assert world.state.now_ms == frozen_ms


def test_permanently_failed_destination_is_not_retried_until_reenabled() -> None:
    world = with_hooks("hook")
    place = book(world)
    desk = Desk(world, lambda _: PermanentFailure("HTTP 410"))
    desk.run(60)
    assert (len(desk.tried), world.state.outbox.sinks["hook"].state) == (1, "disabled")
    desk.answer = lambda _: Delivered()
    assert world.do(SetSink("hook", "active"), session="s-root").ok
    desk.run(1)
    assert desk.heard == [("hook", place)]


def test_reenabled_destination_is_not_disabled_by_failure_of_earlier_attempt() -> None:
    """The destination is re-enabled before the outbox runs again, and an attempt that was already in flight then fails with HTTP 410 too."""
    world = with_hooks("hook")
    desk = Desk(world)
    book(world)
    desk.run(1)
    places = [book(world), book(world)]
    desk.answer = lambda delivery: HANGS if delivery.place == places[1] else PermanentFailure("HTTP 410")
    while world.state.outbox.sinks["hook"].state == "active":
        desk.turn()
    assert [(flight.place, type(result)) for _, flight, result in desk.pending] == [(places[1], Retry)]
    late = desk.pending.pop()[1]
    assert world.do(SetSink("hook", "active"), session="s-root").ok
    desk.answer = lambda _: Delivered()
    desk.turn()
    desk.outbox.delivered(late, PermanentFailure("HTTP 410"), desk.now)
    desk.run(1)
    sink = world.state.outbox.sinks["hook"]
    assert sink.state == "active"
    assert desk.heard[1:] == [("hook", place) for place in places]


def test_erased_user_is_omitted_from_pending_deliveries() -> None:
    """The user is omitted even from events that the outbox read before the erasure, while the destination was unreachable."""
    world = with_hooks("hook")
    places = [book(world) for _ in range(3)]
    desk = Desk(world, lambda _: Retry("no route", away=True))
    desk.run(1)
    assert world.do(EraseAccount("hash-ann"), session="s-ann").ok
    named: list[str] = []

    def respond(delivery: Delivery) -> Result:
        named.extend(to_public_event(delivery.event).users)
        return Delivered()

    desk.answer = respond
    desk.run(80)
    assert [place for _, place in desk.heard[:3]] == places
    assert named == []


@pytest.mark.system
def test_broken_destination_delays_no_other_destination_and_uses_bounded_memory(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """With one hanging, one failing and one unreachable destination, the healthy destination still receives every event promptly."""
    monkeypatch.setattr(dispatch_module, "MAX_HELD_EVENTS", 20)
    monkeypatch.setattr(rules, "MAX_HELD_EVENTS", 20)
    world = with_hooks("hanging", "failing", "away", "well")

    def respond(delivery: Delivery) -> Result | str:
        match delivery.sink.id:
            case "hanging":
                return HANGS
            case "failing":
                return Retry("HTTP 500")
            case "away":
                return Retry("no route", away=True)
        return Delivered()

    desk = Desk(world, respond)
    for _ in range(60):
        for _ in range(12):
            book(world)
        events = [row[:2] for row in world.state.feed.after(world.state.outbox.sinks["well"].cursor, 10**6)]
        desk.run(0.6)
        heard = {place for sink_id, place in desk.heard if sink_id == "well"}
        assert {place for place in events if place in wanted(world, (0, 0))} <= heard
        for dispatch in desk.outbox.dispatches.values():
            assert len(dispatch._flying) <= MAX_WIDTH
            assert dispatch.kept <= 2 * MAX_AHEAD + 20 + MAX_WIDTH
        assert all(len(rows) <= 20 for rows in world.state.outbox.held.values())
    desk.run(600, step=1)
    assert len(world.state.outbox.held["failing"]) == 20
    assert world.state.outbox.sinks["failing"].cursor < wanted(world, (0, 0))[40], "its cursor has stopped"
    assert world.state.outbox.sinks["well"].delivered == 720


@pytest.mark.system
@pytest.mark.parametrize("kind", ["mail", "webhook"])
def test_failing_events_of_one_account_do_not_block_mail_to_others(
    monkeypatch: pytest.MonkeyPatch, kind: SinkKind
) -> None:
    """Bob's event follows more of Ann's failing events than the scheduler reads ahead. Webhooks have no per-account quota, so
    there it waits.
    """
    monkeypatch.setattr(dispatch_module, "MAX_HELD_EVENTS", 20)
    monkeypatch.setattr(dispatch_module, "MAX_AHEAD", 16)
    monkeypatch.setattr(rules, "MAX_HELD_EVENTS", 20)
    world = with_hooks("webhook") if kind == "webhook" else World()
    world.state.version = gates.OUTBOX_SHARES
    outbox = world.state.outbox
    desk = Desk(
        world,
        lambda sent: Retry("450") if "ann" in to_public_event(sent.event).users else Delivered(),
        wants={kind: lambda _sink, _position, event, _state: hasattr(event, "booking")},
    )
    desk.run(1)
    failing = [book(world) for _ in range(60)]
    desk.run(30)
    assert (len(outbox.held[kind]), len(outbox.dead_letters[kind])) == (20, 0), "no other account waits"
    booked = world.book("of-bob", "A1", FREE_CELL - HOUR, user="bob")
    assert booked.ok
    desk.run(30)
    if kind == "webhook":
        assert (desk.heard, outbox.dead_letters[kind]) == ([], {})
        return
    assert desk.heard == [(kind, (booked.index, booked.position))]
    assert sorted([*outbox.held[kind], *outbox.dead_letters[kind]]) == failing
    assert list(outbox.held[kind])[:10] == failing[:10]


@pytest.mark.system
def test_cursor_advances_past_filtered_out_events_only_in_batches() -> None:
    world = with_hooks("hook")
    desk = Desk(world, wants={"webhook": lambda *_: False})
    for _ in range(3):
        book(world)
    desk.run(30)
    assert desk.commands == 0
    while len(world.state.feed.after(world.state.outbox.sinks["hook"].cursor, 10**6)) <= LAZY_EVENTS:
        book(world)
    desk.run(1)
    assert desk.commands == 1
    assert world.state.outbox.sinks["hook"].cursor == world.state.feed.last
    assert MAX_HELD_EVENTS >= MAX_WIDTH


@pytest.mark.system
@settings(deadline=None, max_examples=examples(nightly=60))
@given(data=st.data())
def test_delivery_is_at_least_once_and_ordered_across_leader_changes(data: st.DataObject) -> None:
    """Every destination eventually receives every event, and the events of each booking arrive in log order, ignoring duplicates.

    Meanwhile leaders crash between any two outbox iterations, commands or their responses are lost, and destinations fail,
    hang, become unreachable and recover.
    """
    rng = random.Random(data.draw(st.integers(0, 2**32)))
    world = with_hooks("one", "two")
    start = {sink_id: sink.cursor for sink_id, sink in world.state.outbox.sinks.items()}
    calm = False

    def respond(delivery: Delivery) -> Result | str:
        if calm:
            return Delivered()
        results: list[Result | str] = [
            Delivered(),
            Delivered(),
            Retry("500"),
            Retry("away", away=True),
            HANGS,
            Retry("", 90_000),
        ]
        return rng.choice(results)

    desk = Desk(
        world,
        respond,
        loses=lambda: not calm and rng.random() < 0.2,
        unheard=lambda: not calm and rng.random() < 0.2,
    )
    for _ in range(rng.randrange(20, 120)):
        fate = rng.random()
        if fate < 0.3:
            book(world)
        elif fate < 0.4 and world.state.bookings.by_id:
            world.cancel(rng.choice(list(world.state.bookings.by_id)))
        elif fate < 0.45:
            desk.begin()
        desk.turn(rng.choice([0.05, 0.05, 1, 11, 70]))
    calm = True
    desk.run(2 * 24 * 3600, step=1800)
    desk.run(60)
    for sink_id, cursor in start.items():
        heard = [place for name, place in desk.heard if name == sink_id]
        assert sorted(set(heard)) == wanted(world, cursor)
        assert (world.state.outbox.held[sink_id], world.state.outbox.dead_letters[sink_id]) == ({}, {})
    assert misordered(world.state, desk.heard) == []


def test_monthly_report_is_triggered_once_month_ends_in_all_time_zones() -> None:
    """The leader triggers the report once, at noon UTC on the first, even across a leader change. Reports need rules version 2."""
    world = World(version=1)
    january = month_at(world.now_ms)
    desk = Desk(world)
    for version in (1, 2):
        if version > 1:
            assert world.do(RaiseVersion(version)).ok
            assert world.do(SetNotifications("a@example.org", "en", (), 0, "", january), session="s-root").ok
            assert world.do(ConfirmAddress("a@example.org"), session="s-root").ok
        desk.run(1)
        assert desk.commands == 0
    world.now_ms = int(datetime(2027, 2, 1, 11, 59, tzinfo=UTC).timestamp()) * 1000
    desk.run(1)
    assert desk.commands == 0
    world.now_ms += 60_000
    desk.run(1)
    desk.begin()
    desk.run(1)
    assert desk.commands == 1
    assert world.state.notifications.settings["root"].report_month == january + 1
