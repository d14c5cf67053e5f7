"""A cache of logged-in users' newest archived bookings, prefetched so that their first history page needs no thread and no disk read.

The row at a position in a user's list changes only through redaction or loss, so the cache may be incomplete but is never wrong.
"""

from itertools import islice

from msgspec import msgpack

from deskraft.statemachine.archive.rows import Row, decode_personal
from deskraft.statemachine.state import State

NEWEST_ROWS = 50  # Rows cached per user: one page of the default size.
MAX_READ_AHEAD_SESSIONS = 2_048  # Prefetch only for the users of this many most recent sessions.
MAX_USER_BYTES = 16 << 10  # Cache size per user; fewer rows are cached if they have long notes.

_decode = msgpack.Decoder(dict[int, Row]).decode


def _is_booking_at(row: Row, position: int) -> bool:
    """Return whether the row is the booking at this position in its owner's list.

    A damaged index may point to another row of the same user, and that row would stay cached after the index is repaired.
    """
    personal = decode_personal(row.personal)
    return personal.position == position and personal.series is None


class NewestRows:
    """The cache of each logged-in user's newest archived rows. Use it only on the event loop."""

    def __init__(self) -> None:
        # By user id: the number of archived rows when cached, and the encoded rows by position.
        self._kept: dict[str, tuple[int, bytes]] = {}
        self._due: list[str] = []
        self._planned_for: object = None
        self._given_up_at = 0  # `archive.given_up_at` of the state that the cached rows were read from.

    def next_user(self, state: State) -> str | None:
        """Return the next user whose rows should be prefetched, latest login first. Evict the rows of users who have logged out."""
        if self._given_up_at != state.archive.given_up_at:
            self._kept, self._due, self._planned_for = {}, [], None
            self._given_up_at = state.archive.given_up_at
        sessions, archived = state.accounts.sessions, state.booking_positions.archived
        fingerprint = (next(reversed(sessions), None), len(sessions), state.archive.mark.rows)
        if not self._due and fingerprint != self._planned_for:
            self._planned_for = fingerprint
            latest = islice(reversed(sessions.values()), MAX_READ_AHEAD_SESSIONS)
            self._kept = {session.user_id: self._kept.get(session.user_id, (0, b"")) for session in latest}
            self._due = [
                user_id for user_id, (count, _) in reversed(self._kept.items()) if count != archived(user_id)
            ]
        return self._due.pop() if self._due else None

    def keep(self, user_id: str, archived: int, found: list[tuple[int, Row | None]]) -> None:
        """Cache the user's rows. `found` is newest first, and was read when the user had `archived` archived rows."""
        rows = {position: row for position, row in found if row is not None and _is_booking_at(row, position)}
        while len(data := msgpack.encode(rows)) > MAX_USER_BYTES:
            rows.popitem()
        self._kept[user_id] = archived, data

    def of(self, state: State, user_id: str) -> dict[int, Row]:
        """Return the user's cached rows by position, omitting redacted rows."""
        _, data = self._kept.get(user_id, (0, b""))
        rows = _decode(data) if data and self._given_up_at == state.archive.given_up_at else {}
        if not state.archive.mark.redactions:
            return rows
        shown = state.archive.view().redaction.applied(list(rows.values()))
        return {position: row for position, row in zip(rows, shown, strict=True) if row.owner}
