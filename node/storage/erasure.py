"""Schedules the removal of erased users' data from this member's disk.

One log entry deletes a user from the state, but older journal segments and snapshots still contain the name,
addresses and password hash. So some time after an erasure each member *purges* its disk: it writes a
snapshot, restarts its journal from there, and deletes all older files (`node.pipeline`).

- **Batching.** A purge runs PURGE_AFTER_MS after the oldest unpurged erasure, and covers all erasures up to
  then. So however many accounts are erased, a member writes at most about one such snapshot in that interval.
- **In-flight requests.** The user's requests may reach the log after the erasure. They are rejected, but
  still contain the user's input. None can arrive after SETTLED_MS. A snapshot ends with two log entries, and
  the journal begins with the same two, so both entries must be newer than that. In an idle cluster the leader
  proposes such entries (`wants_entry`).
- **A member that was offline** may have or receive data that the other members have already purged. It purges
  immediately, and reports that it is not ready while it holds data erased more than FORGOTTEN_WITHIN_MS ago.

All times are log times. The name of the empty file `forgotten-<ms>.mark` records up to which time erasures
are purged from this disk. If the file is missing, nothing counts as purged, which costs at most one
unnecessary snapshot.
"""

from bisect import bisect_right

from deskraft.node.raft.erased_entries import settled_ms
from deskraft.node.storage.disk import Disk
from deskraft.statemachine.state import State
lazy from deskraft.node.raft.core import Core

PURGE_AFTER_MS = 30 * 60_000
# Users are promised that an erased account's data is removed from the disks within this time.
FORGOTTEN_WITHIN_MS = 60 * 60_000
_PREFIX = "forgotten-"
_SUFFIX = ".mark"


class ErasureTracker:
    """Completed and pending erasures on one disk."""

    def __init__(self, disk: Disk) -> None:
        self._disk = disk
        self.through_ms = max(map(_ms_of, _marks(disk)), default=0)

    def _first_ms(self, state: State) -> int | None:
        """Return the time of the earliest erasure whose data is still on this disk, or None."""
        erased = state.accounts.erased_at_ms
        if not erased or erased[-1] <= self.through_ms:
            return None
        return erased[bisect_right(erased, self.through_ms)]

    def is_pending(self, state: State) -> bool:
        """Return whether this disk still holds data of an erased user."""
        return self._first_ms(state) is not None

    def is_due(self, core: Core) -> bool:
        """Return whether it is time to purge erased data: to write a snapshot and delete all older files."""
        first_ms = self._first_ms(core.state)
        return (
            first_ms is not None
            and core.now_ms() >= first_ms + PURGE_AFTER_MS
            and not core.state.is_erasing
            and settled_ms(core.journal, core.state, core.applied_index) >= first_ms
        )

    def is_overdue(self, core: Core) -> bool:
        """Return whether the disk has held an erased user's data for longer than FORGOTTEN_WITHIN_MS."""
        first_ms = self._first_ms(core.state)
        return first_ms is not None and core.now_ms() > first_ms + FORGOTTEN_WITHIN_MS

    def forgotten(self, through_ms: int) -> None:
        """Record durably that the disk has no data of users erased up to `through_ms`. Blocks."""
        old = _marks(self._disk)
        self._disk.create(f"{_PREFIX}{through_ms:015d}{_SUFFIX}").close()
        for name in old:
            if _ms_of(name) != through_ms:
                self._disk.remove(name)
        self._disk.sync_directory()
        self.through_ms = through_ms


def _marks(disk: Disk) -> list[str]:
    return [name for name in disk.names() if name.startswith(_PREFIX) and name.endswith(_SUFFIX)]


def _ms_of(name: str) -> int:
    return int(name[len(_PREFIX) : -len(_SUFFIX)])
