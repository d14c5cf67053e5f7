"""The newest archived bookings of the users who are logged in, read ahead so that their first page of history needs no thread and no disk.

The row at a position of a user's list changes only by redaction or loss. So what is kept may be incomplete, but never wrong.
"""

from __future__ import annotations

from itertools import islice

from msgspec import msgpack

from deskraft.statemachine.archive.rows import Row, decode_personal
from deskraft.statemachine.state import State

NEWEST_ROWS = 50  # for each user: a page of the default size
MAX_READ_AHEAD_SESSIONS = 2_048  # the latest
MAX_USER_BYTES = 16 << 10  # with long notes fewer rows are kept

_decode = msgpack.Decoder(dict[int, Row]).decode


def _is_booking_at(row: Row, position: int) -> bool:
    """A damaged index may name another row of the same user, and what is kept would outlive its repair."""
    personal = decode_personal(row.personal)
    return personal.position == position and personal.series is None


class NewestRows:
    """Used on the event loop only."""

    def __init__(self) -> None:
        self._kept: dict[str, tuple[int, bytes]] = {}  # by user: how many were archived, and rows by position
        self._due: list[str] = []
        self._planned_for: object = None
        self._given_up_at = 0  # of the state that the rows were read from

    def next_user(self, state: State) -> str | None:
        """Whose rows to read next; the latest login comes first. Drops the rows of those who have left."""
        if self._given_up_at != state.archive.given_up_at:
            self._kept, self._due, self._planned_for = {}, [], None
            self._given_up_at = state.archive.given_up_at
        sessions, archived = state.accounts.sessions, state.booking_positions.archived
        now = (next(reversed(sessions), None), len(sessions), state.archive.mark.rows)
        if not self._due and now != self._planned_for:
            self._planned_for = now
            latest = islice(reversed(sessions.values()), MAX_READ_AHEAD_SESSIONS)
            self._kept = {each.user_id: self._kept.get(each.user_id, (0, b"")) for each in latest}
            self._due = [each for each, (count, _) in reversed(self._kept.items()) if count != archived(each)]
        return self._due.pop() if self._due else None

    def keep(self, user_id: str, archived: int, found: list[tuple[int, Row | None]]) -> None:
        """`found` is newest first, and was read when the user had `archived` rows."""
        rows = {position: row for position, row in found if row is not None and _is_booking_at(row, position)}
        while len(data := msgpack.encode(rows)) > MAX_USER_BYTES:
            rows.popitem()
        self._kept[user_id] = archived, data

    def of(self, state: State, user_id: str) -> dict[int, Row]:
        """By position, without those that are redacted."""
        _, data = self._kept.get(user_id, (0, b""))
        rows = _decode(data) if data and self._given_up_at == state.archive.given_up_at else {}
        if not state.archive.mark.redactions:
            return rows
        shown = state.archive.view().redaction.applied(list(rows.values()))
        return {position: row for position, row in zip(rows, shown, strict=True) if row.owner}
