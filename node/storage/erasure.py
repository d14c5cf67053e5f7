"""Schedules the removal of erased users' data from this member's disk.

The state forgets a person in one entry of the log. Journal and snapshots from before still hold name, addresses and password hash. So some time
after an erasure each member writes a snapshot, begins its journal anew from there, and removes everything older (`node.pipeline`).

- **Batching.** That happens PURGE_AFTER_MS after the first erasure that the disk still remembers, for all that have come until then:
  however many accounts are erased, a member writes at most one such snapshot in nearly that time.
- **In-flight requests.** Requests of that person may reach the log behind the erasure; they are refused there, and hold what was typed.
  None is left after SETTLED_MS. A snapshot ends with two entries of the log, and the journal begins with the same two, so both must be
  newer than that. In an idle cluster no such entries would come: the leader makes them (`wants_entry`).
- **A member that was offline** finds on its disk, or is sent, what the others have forgotten. It forgets at once, and is not ready while it
  holds something for longer than FORGOTTEN_WITHIN_MS.

All times are the log's. The name of the empty file `forgotten-<ms>.mark` says up to which erasure this disk has forgotten; without one it has
forgotten nothing, which costs no more than a snapshot that was not needed.
"""

from __future__ import annotations

from bisect import bisect_right
from typing import TYPE_CHECKING

from deskraft.node.raft.erased_entries import settled_ms
from deskraft.node.storage.disk import Disk
from deskraft.statemachine.state import State

if TYPE_CHECKING:
    from deskraft.node.raft.core import Core

PURGE_AFTER_MS = 30 * 60_000
FORGOTTEN_WITHIN_MS = 60 * 60_000  # what people are promised
_PREFIX, _SUFFIX = "forgotten-", ".mark"


class ErasureTracker:
    """Completed and pending erasures on one disk."""

    def __init__(self, disk: Disk) -> None:
        self._disk = disk
        self.through_ms = max(map(_ms_of, _marks(disk)), default=0)

    def _first_ms(self, state: State) -> int | None:
        """The time of the earliest erasure whose data is still on this disk, or None."""
        erased = state.accounts.erased_at_ms
        if not erased or erased[-1] <= self.through_ms:
            return None
        return erased[bisect_right(erased, self.through_ms)]

    def is_pending(self, state: State) -> bool:
        """Whether this disk still holds data of an erased user."""
        return self._first_ms(state) is not None

    def is_due(self, core: Core) -> bool:
        """Whether a snapshot of now should take the place of everything older."""
        first_ms = self._first_ms(core.state)
        return (
            first_ms is not None
            and core.now_ms() >= first_ms + PURGE_AFTER_MS
            and not core.state.is_erasing
            and settled_ms(core.journal, core.state, core.applied_index) >= first_ms
        )

    def is_overdue(self, core: Core) -> bool:
        """Whether the disk remembers somebody for longer than is promised."""
        first_ms = self._first_ms(core.state)
        return first_ms is not None and core.now_ms() > first_ms + FORGOTTEN_WITHIN_MS

    def forgotten(self, through_ms: int) -> None:
        """Record durably that no data remains of users erased up to then. Blocks."""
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
