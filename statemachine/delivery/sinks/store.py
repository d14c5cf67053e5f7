"""The outbox: sinks, their pending retries and dead letters. No rules here."""

from __future__ import annotations

from typing import Any

from msgspec.structs import replace

from deskraft.statemachine.delivery.sinks.model import EventPosition, Sink
from deskraft.statemachine.delivery.sinks.undelivered import DeadLetter, PendingRetry
from deskraft.statemachine.event_log import without_user
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.store.scan_meter import ScanMeter

LETTER_WORK = 30  # of finding an event in the feed and storing it


class OutboxStore:
    """Sinks with their held events and dead letters, each as they came."""

    def __init__(self, meter: ScanMeter) -> None:
        self._meter = meter
        self.sinks: dict[str, Sink] = {}
        self.held: dict[str, dict[EventPosition, PendingRetry]] = {}  # by sink; every sink has its own
        self.dead_letters: dict[str, dict[EventPosition, DeadLetter]] = {}  # the same; oldest first

    def put_sink(self, sink: Sink) -> None:
        """Add a sink, or replace the record."""
        self.sinks[sink.id] = sink
        self.held.setdefault(sink.id, {})
        self.dead_letters.setdefault(sink.id, {})

    def drop_sink(self, sink_id: str) -> None:
        """Forget a sink and all that is kept for it."""
        del self.sinks[sink_id], self.held[sink_id], self.dead_letters[sink_id]

    def put_held(self, held: PendingRetry) -> None:
        """Hold an event back, or replace the record."""
        self._meter.charge(LETTER_WORK)
        self.held[held.sink_id][held.place] = held

    def drop_held(self, sink_id: str, place: EventPosition) -> None:
        """Hold an event back no longer."""
        self._meter.charge(1)
        self.held[sink_id].pop(place, None)

    def put_dead_letter(self, letter: DeadLetter) -> None:
        """Keep what could not be delivered, as the newest."""
        self._meter.charge(LETTER_WORK)
        letters = self.dead_letters[letter.sink_id]
        letters.pop(letter.place, None)
        letters[letter.place] = letter

    def drop_dead_letter(self, sink_id: str, place: EventPosition) -> None:
        """Forget what could not be delivered."""
        self._meter.charge(1)
        del self.dead_letters[sink_id][place]

    def purge_user(self, user_id: str, *, addresses: bool) -> int:
        """Take a user out of what is still to be delivered, or was not. Returns how many rows it examined."""
        tables: list[dict[EventPosition, Any]] = [*self.held.values(), *self.dead_letters.values()]
        redacted: dict[int, Event] = {}  # by identity: sinks mostly hold the same events
        originals = []  # alive, so that no identity is used twice
        for rows in tables:
            for place, row in rows.items():
                event = redacted.get(id(row.event))
                if event is None:
                    event = redacted[id(row.event)] = without_user(row.event, user_id, addresses=addresses)
                    originals.append(row.event)
                if event is not row.event:
                    rows[place] = replace(row, event=event)
        return sum(map(len, tables))
