"""Transfers leadership away from a slow disk or a slow line.

There are three rules, each in its own module:
- `far_leader`: the leader is far from a majority.
- `thin_line`: the leader's entries are stuck on a thin line.
- `slow_disk`: the leader's disk is slow.

Every request waits for the leader's line. Every write also waits for the leader's sync, but only for the
fastest followers. The transfer is the one that an operator can request. Elections are not affected, so a slow
node still leads when it is needed.
"""

from collections.abc import Callable

from deskraft.node.health.far_leader import FarLeader
from deskraft.node.health.own_line import OwnLine
from deskraft.node.health.recent_syncs import RecentSyncs
from deskraft.node.health.slow_disk import SlowDisk
from deskraft.node.health.successors import Reports, has_spare_voter
from deskraft.node.health.thin_line import ThinLine
from deskraft.node.raft.core import Core


class SlowLeader:
    """Runs the three rules. `note` writes a line to the log."""

    def __init__(self, syncs: RecentSyncs, note: Callable[[str], None]) -> None:
        self._line = OwnLine()
        self._far_leader = FarLeader(self._line, note)
        self._thin_line = ThinLine(self._line, note)
        self._slow_disk = SlowDisk(syncs, self._thin_line, note)

    def check(self, core: Core, reports: Reports, now: float) -> None:
        """Compare the lines and the disks, and start a transfer if one is due.

        `reports` are those of this node and of the reachable peers.
        """
        self._line.record(core, has_spare_voter=has_spare_voter(core, reports))
        self._far_leader.check(core, reports, now)
        self._thin_line.check(core, reports, now)
        self._slow_disk.check(core, reports, now)
