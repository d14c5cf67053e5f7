from __future__ import annotations

from msgspec.structs import replace

from deskraft.migration.rules0.feed import without_user
from deskraft.migration.rules0.sinks import DeadLetter, Held, Place, Sink
from deskraft.migration.rules0.table_base import TableBase


class OutboxTables(TableBase):
    def __init__(self) -> None:
        super().__init__()
        self.sinks: dict[str, Sink] = {}
        self.held: dict[str, dict[Place, Held]] = {}
        self.dead_letters: dict[str, dict[Place, DeadLetter]] = {}

    def put_sink(self, sink: Sink) -> None:
        self.sinks[sink.id] = sink
        self.held.setdefault(sink.id, {})
        self.dead_letters.setdefault(sink.id, {})

    def drop_sink(self, sink_id: str) -> None:
        del self.sinks[sink_id], self.held[sink_id], self.dead_letters[sink_id]

    def put_held(self, held: Held) -> None:
        self.held[held.sink_id][held.place] = held

    def drop_held(self, sink_id: str, place: Place) -> None:
        self.held[sink_id].pop(place, None)

    def put_dead_letter(self, letter: DeadLetter) -> None:
        letters = self.dead_letters[letter.sink_id]
        letters.pop(letter.place, None)
        letters[letter.place] = letter

    def drop_dead_letter(self, sink_id: str, place: Place) -> None:
        del self.dead_letters[sink_id][place]

    def forget_undelivered(self, user_id: str) -> None:
        for held_rows in self.held.values():
            for place, held in held_rows.items():
                held_rows[place] = replace(held, event=without_user(held.event, user_id))
        for letters in self.dead_letters.values():
            for place, letter in letters.items():
                letters[place] = replace(letter, event=without_user(letter.event, user_id))
