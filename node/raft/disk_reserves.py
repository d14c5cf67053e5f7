"""Tracks from heartbeats which members still have their disk reserve (`node.storage.disk_space`).

A word counts for WORD_SECONDS. A member that is away for longer has no reserve that the others could rest on: what they commit until it
is back stands on their own disks alone.
"""

from __future__ import annotations

from collections.abc import Collection

WORD_SECONDS = 60.0  # longer than a restart takes


class Reserves:
    """The members' latest reports of disk space."""

    def __init__(self) -> None:
        self._words: dict[str, tuple[bool, float]] = {}  # whether it is low, and when that was said
        self._free_mib: dict[str, int] = {}
        self._lacking: set[str] = set()  # whose last word was that they are low

    def record(self, member_id: str, low: bool, now: float, free_mib: int = 0) -> None:
        """A member's word on its own disk."""
        self._words[member_id] = (low, now)
        if low:
            self._lacking.add(member_id)
        else:
            self._lacking.discard(member_id)
        self._free_mib[member_id] = free_mib

    def low(self, member_id: str) -> bool:
        """Whether its last word was that it has less than its reserve."""
        return self._words.get(member_id, (False, 0.0))[0]

    def free_mib(self, member_id: str) -> int | None:
        """The free space that the member last reported, in MiB; None without a report."""
        return self._free_mib.get(member_id) or None

    def suffice(self, voter_ids: Collection[str], now: float) -> bool:
        """Whether the state may grow: a quorum has its reserve, or nobody says that it lacks it."""
        if not self._lacking:
            return True  # as at most of the times when a leader asks, which is in every turn
        words = [
            self._words[voter_id][0]
            for voter_id in voter_ids
            if voter_id in self._words and now - self._words[voter_id][1] < WORD_SECONDS
        ]
        return not any(words) or words.count(False) > len(voter_ids) // 2
