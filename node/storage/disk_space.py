"""Disk space: each member's reserve, and when the state must stop growing.

Members that are alike fill their disks together, and a member whose disk is full stops. So a cluster that took everything until the end
would lose all its members at about the same time, with nothing left to make room with. etcd answers this with its NOSPACE alarm, and so do we:

- a member with less than its *reserve* alerts operators (log, metrics, status) and the other members (heartbeat);
- while fewer than a quorum of the voters have theirs, the leader puts nothing into the log that would make the state grow
  (`grows` in `statemachine.registry`). Reading, cancelling, logging out and whatever makes room go on, out of the reserve;
- the restriction lifts automatically, somewhat above the reserve, so that it does not flap.

The reserve is what a member needs to go on without growing: two more snapshots (one that it writes, one that it fetches), the journal until a
snapshot lets it drop the oldest part, and LAST_SEGMENTS that no snapshot ever takes.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from deskraft.node.storage import snapshot_files
from deskraft.node.storage.disk import Disk

SNAPSHOT_GROWTH = 1.25  # the next snapshot may be larger than the last by so much
JOURNAL_SEGMENTS = 8  # until the next snapshot: see `SNAPSHOT_JOURNAL_BYTES` in `node.pipeline`
LAST_SEGMENTS = 4  # for the journal alone
REGAINED = 1.25  # times the reserve: only then a member has it again
MEASURE_SECONDS = 1.0
WARN_AGAIN_SECONDS = 10.0  # that something waits for room


class Measured(NamedTuple):
    """The free space on a disk, and the size of the newest snapshot on it."""

    free_bytes: int
    snapshot_bytes: int


class DiskSpace:
    """One member's own disk, as of the last `note`. Nothing but `measure` asks the disk: a file system that hangs must not hold up the loop."""

    def __init__(
        self, disk: Disk, segment_bytes: int, monotonic: Callable[[], float], alarm: Callable[[str], None]
    ) -> None:
        self._disk = disk
        self._segment_bytes = segment_bytes
        self._monotonic = monotonic
        self._alarm = alarm
        self._warned_at: dict[str, float] = {}
        self.low = False  # less than the reserve is left
        self.note(self.measure())

    def measure(self) -> Measured:
        """Look at the disk. Blocks."""
        last = snapshot_files.published(self._disk)[-1:]
        return Measured(self._disk.free_bytes(), sum(map(self._disk.size_bytes, last)))

    def note(self, measured: Measured) -> None:
        """Check what was measured; losing the reserve is an alarm."""
        self._measured = measured
        was_low = self.low
        self.low = measured.free_bytes < self.reserve_bytes * (REGAINED if was_low else 1)
        if self.low and not was_low:
            self._alarm(
                f"the disk has {measured.free_bytes >> 20} MiB left, less than the reserve of {self.reserve_bytes >> 20}: free some space; when "
                "fewer than a quorum of the members have their reserve, the cluster refuses writes that add data"
            )

    @property
    def free_bytes(self) -> int:
        """The free space last measured."""
        return self._measured.free_bytes

    @property
    def snapshot_bytes(self) -> int:
        """The estimated size of the next snapshot."""
        return int(SNAPSHOT_GROWTH * self._measured.snapshot_bytes)

    @property
    def reserve_bytes(self) -> int:
        """The space that should stay free."""
        return 2 * self.snapshot_bytes + (JOURNAL_SEGMENTS + LAST_SEGMENTS) * self._segment_bytes

    def shortage(self, what: str, size_bytes: int) -> str:
        """Why a file of that size must wait, as a message that is reported periodically; "" if it fits beside the space kept for the journal."""
        wanted_bytes = size_bytes + LAST_SEGMENTS * self._segment_bytes
        if self.free_bytes >= wanted_bytes:
            self._warned_at.pop(what, None)
            return ""
        why = (
            f"the disk has {self.free_bytes >> 20} MiB left, and {what} waits until there are {wanted_bytes >> 20}: free some space "
            "before the journal fills the rest and this member stops"
        )
        now = self._monotonic()
        if now >= self._warned_at.get(what, float("-inf")) + WARN_AGAIN_SECONDS:
            self._warned_at[what] = now
            self._alarm(why)
        return why
