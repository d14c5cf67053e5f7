"""Tests that the checker of event feeds and webhook deliveries accepts correct histories and detects faulty ones."""

import asyncio
import json
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

import pytest

from scripts.tools.chaos import consumers
from scripts.tools.chaos.consumers import Consumers, Event, Receiver
from scripts.tools.chaos.faults import event_consumers
from scripts.tools.checkers.history import Book, Cancel, Listed, Operation, ReadUser

BOOKED = Event("7.0", "deskraft.booking.confirmed", "bookings/b1")
OTHER = Event("8.0", "deskraft.booking.confirmed", "bookings/b2")
CANCELLED = Event("10.1", "deskraft.booking.cancelled", "bookings/b1")
HISTORY = [BOOKED, OTHER, CANCELLED]


def _operations() -> list[Operation]:
    lines = frozenset(
        [Listed("b1", "cancelled", "S1@2027-01-04", 0), Listed("b2", "confirmed", "S2@2027-01-04", 0)]
    )
    asked: list[tuple[Any, Any]] = [
        (Book("u", "S1@2027-01-04", 0, 12, "b1"), "ok"),
        (Book("u", "S2@2027-01-04", 0, 12, "b2"), "ok"),
        (Cancel("u", "S1@2027-01-04", "b1"), "ok"),
        (ReadUser("u"), lines),
    ]
    return [
        Operation(number, "p", number, number + 0.5, request, answer)
        for number, (request, answer) in enumerate(asked)
    ]


def _consumers(folder: Path, delivered: list[Event]) -> Consumers:
    """Return consumers whose feed readers got the whole history and whose webhook receiver got `delivered`."""
    lines = [{"body": {"id": event.id, "subject": event.subject}} for event in delivered]
    (folder / "deliveries.jsonl").write_text(
        "\n".join(map(json.dumps, lines)) + '\n{"body": {"i', encoding="utf-8"
    )
    nobody = cast("Any", None)
    made = Consumers(nobody, nobody, Receiver("127.0.0.1", 1, folder), "0.0", list(HISTORY), list(HISTORY))
    made.kept = {"n1": list(HISTORY), "n2": list(HISTORY)}
    return made


def test_checker_accepts_correct_event_feed_and_webhook_deliveries(tmp_path: Path) -> None:
    """Repeated deliveries, a last line truncated by a kill, and a node that retains fewer events are all allowed."""
    made = _consumers(tmp_path, [BOOKED, OTHER, BOOKED, CANCELLED])
    made.kept["n2"] = HISTORY[1:]
    assert made.check(_operations()) == []
    assert (made.delivered, made.repeats) == (4, 1)


@pytest.mark.parametrize(
    ("change", "words"),
    [
        ("by_library[1:2] = []", "did not receive"),
        ("by_switching[1:2] = []", "did not receive"),
        ("by_switching.append(made.by_switching[0])", "after (10, 1)"),
        ("by_switching.reverse()", "after (8, 0)"),
        ("kept['n2'].append(Event('11.0', 'deskraft.booking.confirmed', 'bookings/b3'))", "which the feed of n2 has"),
        ("resets.append('told to begin anew')", "begin anew"),
    ],
)  # fmt: skip
def test_missing_duplicated_or_reordered_feed_events_are_reported(
    change: str, words: str, tmp_path: Path
) -> None:
    """The checker reports missing, duplicated and reordered events, and a reader that was sent a reset."""
    made = _consumers(tmp_path, HISTORY)
    exec(f"made.{change}", {"made": made, "Event": Event})
    assert any(words in violation for violation in made.check(_operations()))


@pytest.mark.parametrize(
    ("delivered", "words"),
    [
        ([BOOKED, OTHER], "never received 10.1"),
        ([CANCELLED, OTHER, BOOKED], "came after a later one"),
        ([*HISTORY, Event("12.0", "deskraft.booking.confirmed", "bookings/b9")], "never committed"),
    ],
)
def test_faulty_webhook_deliveries_are_reported(delivered: list[Event], words: str, tmp_path: Path) -> None:
    """The checker reports missing deliveries, reordered deliveries, and deliveries of events that never committed."""
    assert any(words in violation for violation in _consumers(tmp_path, delivered).check(_operations()))


def test_mismatch_between_responses_and_events_is_reported(tmp_path: Path) -> None:
    """Every acknowledged booking must have an event, and every event must have a booking."""
    operations = _operations()
    assert any("b2" in each for each in _consumers(tmp_path, HISTORY).check(operations[:3]))
    more = Operation(4, "p", 4.0, 4.5, Book("u", "S3@2027-01-04", 0, 12, "b4"), "ok")
    assert any(
        "0 events say that b4" in each for each in _consumers(tmp_path, HISTORY).check([*operations, more])
    )


def test_gaps_and_repeats_in_concurrent_streams_are_reported() -> None:
    """An event stream may start later or end earlier than another, but must have no gaps or repeats."""
    whole = [(7, 0), (8, 0), (8, 1), (10, 0)]
    assert event_consumers.find_violations("n1", [whole, whole[:2], whole[1:], []]) == []
    assert event_consumers.find_violations("n1", [whole, [(7, 0), (10, 0)]])
    assert event_consumers.find_violations("n1", [whole, [(7, 0), (7, 0)]])


def test_receiver_file_is_parsed_once_and_truncated_lines_are_skipped(tmp_path):
    receiver, path = Receiver("127.0.0.1", 1, tmp_path), tmp_path / "deliveries.jsonl"

    def ids_after(text):
        with path.open("a") as file:
            file.write(text)
        return [each["id"] for each in receiver.deliveries()]

    assert receiver.deliveries() == []
    assert ids_after('\n{"body": {"id": "1.0"}}\n{"body": {"id"') == ["1.0"]
    assert ids_after(': "2.0"}}\n{"body": {"i') == ["1.0", "2.0"]
    path.write_text(path.read_text().replace("1.0", "9.0"))  # Parsing the first line again would show this.
    assert ids_after('\n{"body": {"id": "3.0"}}') == ["1.0", "2.0", "3.0"]


@pytest.mark.parametrize(
    ("per_second", "seconds", "is_complete"), [(100, 12, True), (10, 36, False), (0.25, 36, False)]
)
async def test_catch_up_accepts_webhook_backlog_only_at_reasonable_rate(
    tmp_path, monkeypatch, per_second, seconds, is_complete
):
    """The deadline for these 1,200 events and the three in the feeds is just over 5 s plus 30 s.

    The slowest sink never pauses for 5 s.
    """
    made, now = _consumers(tmp_path, []), 0
    made.cluster = []
    events = [Event(f"{index}.0", BOOKED.type, f"bookings/b{index}") for index in range(1, 1201)]
    made.by_library = made.by_switching = events

    async def sleep(_):
        nonlocal now
        now += 1
        with (tmp_path / "deliveries.jsonl").open("a") as file:
            for event in events[int((now - 1) * per_second) : int(now * per_second)]:
                file.write("\n" + json.dumps({"body": {"id": event.id, "subject": event.subject}}))

    monkeypatch.setattr(consumers, "time", SimpleNamespace(monotonic=lambda: now))
    monkeypatch.setattr(consumers, "asyncio", SimpleNamespace(sleep=sleep, to_thread=asyncio.to_thread))
    await made.catch_up(within_seconds=5)
    assert now == seconds
    assert any("webhook: never received" in violation for violation in made.check([])) is not is_complete
