from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from deskraft.migration.rules0.commands import Envelope
from deskraft.migration.rules0.limits import MAX_FAILURE_ROWS, MAX_FAILURES_NOTED, MAX_ID_CHARS
from deskraft.migration.rules0.outcomes import Outcome
from deskraft.migration.rules0.people_commands import NoteFailures
from deskraft.migration.rules0.people_events import LogInsFailed
from deskraft.migration.rules0.records import Failures

if TYPE_CHECKING:
    from deskraft.migration.rules0.tables import Entry, Tables
FORGET_MS = 3600 * 1000
MAX_COUNT = 1000


class Terms(NamedTuple):
    free: int
    base_ms: int
    cap_ms: int


TERMS = {"d": Terms(5, 2000, 60000), "n": Terms(5, 2000, 60000), "l": Terms(20, 1000, 15000)}


def note_failures(tables: Tables, entry: Entry, _envelope: Envelope, command: NoteFailures) -> Outcome:
    noted = command.failures
    if not 0 < len(noted) <= MAX_FAILURES_NOTED or not all(_is_sound(*each) for each in noted):
        return entry.refuse("malformed")
    for key, count in noted:
        before = tables.failures.get(key)
        known = before.count if before is not None else 0
        tables.put_failures(Failures(key, min(MAX_COUNT, known + count), entry.now_ms))
    while len(tables.failures) > MAX_FAILURE_ROWS:
        tables.drop_oldest_failures()
    position = entry.record(LogInsFailed(len(noted), entry.now_ms))
    return Outcome("ok", entry.index, position)


def expire(tables: Tables) -> None:
    rows = tables.failures
    while rows and rows[next(iter(rows))].last_ms + FORGET_MS <= tables.now_ms:
        tables.drop_oldest_failures()


def _is_sound(key: str, count: int) -> bool:
    return 1 < len(key) <= MAX_ID_CHARS and key[0] in TERMS and (0 < count <= MAX_COUNT)
