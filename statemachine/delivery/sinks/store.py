"""Storage for the outbox: sinks, their pending retries and dead letters. Contains no business rules."""

from typing import Any

from msgspec.structs import replace

from deskraft.statemachine.delivery.sinks.model import EventPosition, Sink
from deskraft.statemachine.delivery.sinks.undelivered import DeadLetter, PendingRetry
from deskraft.statemachine.event_log import without_user
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.store.scan_meter import ScanMeter

LETTER_WORK = 30  # Work units for finding an event in the feed and storing it as a retry or dead letter.


class OutboxStore:
    """Sinks with their pending retries and dead letters, each in insertion order."""

    def __init__(self, meter: ScanMeter) -> None:
        self._meter = meter
        self.sinks: dict[str, Sink] = {}
        # Pending retries by sink id; every sink has an entry.
        self.held: dict[str, dict[EventPosition, PendingRetry]] = {}
        # Dead letters by sink id, oldest first; every sink has an entry.
        self.dead_letters: dict[str, dict[EventPosition, DeadLetter]] = {}

    def put_sink(self, sink: Sink) -> None:
        """Add a sink, or replace the record."""
        self.sinks[sink.id] = sink
        self.held.setdefault(sink.id, {})
        self.dead_letters.setdefault(sink.id, {})

    def drop_sink(self, sink_id: str) -> None:
        """Delete a sink with its pending retries and dead letters."""
        del self.sinks[sink_id], self.held[sink_id], self.dead_letters[sink_id]

    def put_held(self, held: PendingRetry) -> None:
        """Add or replace an event's pending retry."""
        self._meter.charge(LETTER_WORK)
        self.held[held.sink_id][held.place] = held

    def drop_held(self, sink_id: str, place: EventPosition) -> None:
        """Delete an event's pending retry, if any."""
        self._meter.charge(1)
        self.held[sink_id].pop(place, None)

    def put_dead_letter(self, letter: DeadLetter) -> None:
        """Store a dead letter as the sink's newest."""
        self._meter.charge(LETTER_WORK)
        letters = self.dead_letters[letter.sink_id]
        letters.pop(letter.place, None)
        letters[letter.place] = letter

    def drop_dead_letter(self, sink_id: str, place: EventPosition) -> None:
        """Delete a dead letter."""
        self._meter.charge(1)
        del self.dead_letters[sink_id][place]

    def purge_user(self, user_id: str, *, addresses: bool) -> int:
        """Anonymise a user in all pending retries and dead letters. Return the number of rows examined."""
        tables: list[dict[EventPosition, Any]] = [*self.held.values(), *self.dead_letters.values()]
        # Cache keyed by `id(event)`, since sinks mostly hold the same event objects.
        redacted: dict[int, Event] = {}
        originals = []  # Keeps the original events alive, so that their `id()` values are not reused.
        for rows in tables:
            for place, row in rows.items():
                event = redacted.get(id(row.event))
                if event is None:
                    event = redacted[id(row.event)] = without_user(row.event, user_id, addresses=addresses)
                    originals.append(row.event)
                if event is not row.event:
                    rows[place] = replace(row, event=event)
        return sum(map(len, tables))
