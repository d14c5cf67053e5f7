"""Disk space: each member's reserve, and when the state must stop growing.

Members with similar disks fill them at the same rate, and a member whose disk is full stops. A cluster that
accepted all writes would therefore lose all members at about the same time, with no way to free space. Like
etcd's NOSPACE alarm, this module prevents that:

- a member with less free space than its *reserve* alerts operators (log, metrics, status) and the other
  members (heartbeat);
- while fewer than a quorum of the voters have their reserve, the leader rejects commands that would grow the
  state (`grows` in `statemachine.registry`). Reads, cancellations, log-outs and commands that free space
  continue, using the reserve;
- the restriction is lifted automatically, at a threshold somewhat above the reserve, so that it does not
  flap.

The reserve is the space that a member needs to keep running without growing: two more snapshots (one written,
one fetched), the journal until the next snapshot, and LAST_SEGMENTS journal segments that snapshots may never
use.
"""

from collections.abc import Callable
from typing import NamedTuple

from deskraft.node.storage import snapshot_files
from deskraft.node.storage.disk import Disk

SNAPSHOT_GROWTH = 1.25  # The next snapshot is estimated at this multiple of the last snapshot's size.
# Journal segments reserved for writes until the next snapshot; see `SNAPSHOT_JOURNAL_BYTES` in
# `node.pipeline`.
JOURNAL_SEGMENTS = 8
LAST_SEGMENTS = 4  # Free space, in journal segments, that only the journal may use.
# The low-space condition clears only when the free space reaches this multiple of the reserve.
REGAINED = 1.25
MEASURE_SECONDS = 1.0
WARN_AGAIN_SECONDS = 10.0  # Interval between repeated warnings that a write is waiting for disk space.


class Measured(NamedTuple):
    """The free space on a disk, and the size of the newest snapshot on it."""

    free_bytes: int
    snapshot_bytes: int


class DiskSpace:
    """A member's free disk space, as of the last call of `note`.

    Only `measure` accesses the disk, so that a hung file system cannot block the event loop.
    """

    def __init__(
        self, disk: Disk, segment_bytes: int, monotonic: Callable[[], float], alarm: Callable[[str], None]
    ) -> None:
        self._disk = disk
        self._segment_bytes = segment_bytes
        self._monotonic = monotonic
        self._alarm = alarm
        self._warned_at: dict[str, float] = {}
        self.low = False  # True if the free space is below the reserve.
        self.note(self.measure())

    def measure(self) -> Measured:
        """Read the free space and the size of the newest snapshot from the disk. Blocks."""
        last = snapshot_files.published(self._disk)[-1:]
        return Measured(
            free_bytes=self._disk.free_bytes(), snapshot_bytes=sum(map(self._disk.size_bytes, last))
        )

    def note(self, measured: Measured) -> None:
        """Store a measurement, and raise an alarm when the free space drops below the reserve."""
        self._measured = measured
        was_low = self.low
        self.low = measured.free_bytes < self.reserve_bytes * (REGAINED if was_low else 1)
        if self.low and not was_low:
            self._alarm(
                f"the disk has {measured.free_bytes >> 20} MiB left, less than the reserve of {self.reserve_bytes >> 20}: free some space; when "
                "fewer than a quorum of the nodes have their reserve, the cluster refuses writes that add data"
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
        """Return "" if a file of this size fits without using the journal's reserved space.

        Otherwise return a message that explains the shortage, and report it periodically as an alarm.
        """
        required_bytes = size_bytes + LAST_SEGMENTS * self._segment_bytes
        if self.free_bytes >= required_bytes:
            self._warned_at.pop(what, None)
            return ""
        why = (
            f"the disk has {self.free_bytes >> 20} MiB left, and {what} waits until there are {required_bytes >> 20}: free some space "
            "before the journal fills the rest and this node stops"
        )
        now = self._monotonic()
        if now >= self._warned_at.get(what, float("-inf")) + WARN_AGAIN_SECONDS:
            self._warned_at[what] = now
            self._alarm(why)
        return why
