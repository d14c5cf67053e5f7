"""In a part of the worlds the disks of all members fill together, and are emptied again before the faults end.

What is left is less than the reserve of `node.raft.disk_space` and more than nothing: no write fails. Checked is what the product promises
then. What would grow is refused and not carried out, once the members have had time to measure and report it; nothing else is refused
for want of room; and in the end everything is answered, so the cluster has come back.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from deskraft.statemachine.dispatch import grows
from scripts.tools.members.virtual import ViolationError
from scripts.tools.simulator.disk import LARGE_DISK_BYTES

if TYPE_CHECKING:
    from scripts.tools.simulator.workloads.clients import Operation
    from scripts.tools.simulator.world import World

BEGINS, ENDS = 0.25, 0.7  # of the time with faults
SEGMENTS_LEFT = 8
NOTICED_SECONDS = 6.0  # the longest pause, a look at a slow disk, and a heartbeat
FORGOTTEN_SECONDS = 6.0


class Scarcity:
    """The lack of room, and what is promised meanwhile."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._began = self._ended = float("inf")
        self.free_bytes = LARGE_DISK_BYTES
        self.refused = 0

    def start(self) -> None:
        """Let it happen, in the worlds that have it."""
        settings = self._world.settings
        if settings.scarce_disks:
            left = SEGMENTS_LEFT * settings.segment_bytes
            self._world.at(BEGINS * settings.fault_seconds, lambda: self._leave(left))
            self._world.at(ENDS * settings.fault_seconds, lambda: self._leave(LARGE_DISK_BYTES))

    def _leave(self, free_bytes: int) -> None:
        self.free_bytes = free_bytes
        if free_bytes < LARGE_DISK_BYTES:
            self._began = self._world.now
        else:
            self._ended = self._world.now
        self._world.note(f"all disks have {free_bytes} bytes left")
        for node in self._world.nodes.values():
            node.disk.free_for_now_bytes = free_bytes

    def lately_low(self) -> bool:
        """Whether some disk lacks room, or did so recently that a leader may not have heard otherwise."""
        return any(
            node.disk.reported_low or self._world.now < node.low_at + FORGOTTEN_SECONDS
            for node in self._world.nodes.values()
        )

    def refuses(self, operation: Operation) -> None:
        """An attempt was refused for want of room."""
        self.refused += 1
        now, low = self._world.now, self.lately_low()
        if not grows(operation.command):
            raise ViolationError(f"{operation.key} does not grow, and was refused for want of room")
        if not low and not self._began <= now < self._ended + FORGOTTEN_SECONDS:
            raise ViolationError(f"{operation.key} was refused for want of room that there is")

    def answers(self, operation: Operation) -> None:
        """An operation was carried out: one that grows, and was first asked for when all knew, may not be before there is room again."""
        known = self._began + NOTICED_SECONDS
        if (
            known < operation.invoked_at
            and self._world.now < self._ended
            and operation.outcome is not None
            and operation.outcome.ok
            and grows(operation.command)
        ):
            raise ViolationError(f"{operation.key} made the state grow while no disk had its reserve")
