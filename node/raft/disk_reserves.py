"""Tracks from heartbeats which members have their reserve of free disk space (`node.storage.disk_space`).

A report is valid for WORD_SECONDS. A member that is absent for longer does not count as having its reserve,
because entries committed during its absence are stored only on the other members' disks.
"""

from collections.abc import Collection

WORD_SECONDS = 60.0  # How long a node's report of its disk space stays valid; longer than a restart takes.


class Reserves:
    """The members' latest reports of disk space."""

    def __init__(self) -> None:
        self._reported_at: dict[str, float] = {}  # When each member last reported.
        self._free_mib: dict[str, int] = {}
        self._lacking: set[str] = set()  # Members whose last report was low disk space.

    def record(self, member_id: str, low: bool, now: float, free_mib: int = 0) -> None:
        """Record a member's report of its free disk space."""
        self._reported_at[member_id] = now
        if low:
            self._lacking.add(member_id)
        else:
            self._lacking.discard(member_id)
        self._free_mib[member_id] = free_mib

    def low(self, member_id: str) -> bool:
        """Return whether the member last reported less free disk space than its reserve."""
        return member_id in self._lacking

    def free_mib(self, member_id: str) -> int | None:
        """Return the free space that the member last reported, in MiB, or None without a report."""
        return self._free_mib.get(member_id) or None

    def suffice(self, voter_ids: Collection[str], now: float) -> bool:
        """Return whether the state may grow.

        It may if a quorum has its disk reserve, or if no voter has recently reported low disk space.
        """
        if not self._lacking:
            return True  # Fast path: the leader calls this in every turn.
        low_flags = [
            voter_id in self._lacking
            for voter_id in voter_ids
            if voter_id in self._reported_at and now - self._reported_at[voter_id] < WORD_SECONDS
        ]
        return not any(low_flags) or low_flags.count(False) > len(voter_ids) // 2
