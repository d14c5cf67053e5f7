"""A fault in some runs: all members' disks become nearly full at once, and are freed again before the fault phase ends.

The free space is below the reserve of `node.raft.disk_space` but above zero, so no write fails. The checks are:

- Commands that grow the state are rejected and not applied, once members have had time to measure and report their free space.
- No other command is rejected for lack of space.
- Every request is eventually answered, which shows that the cluster has recovered.
"""

from deskraft.statemachine.dispatch import grows
from scripts.tools.members.virtual import ViolationError
from scripts.tools.simulator.disk import LARGE_DISK_BYTES
lazy from scripts.tools.simulator.workloads.clients import Operation
lazy from scripts.tools.simulator.world import World

BEGINS, ENDS = 0.25, 0.7  # When low disk space starts and ends, as fractions of the fault phase.
SEGMENTS_LEFT = 8
# Time for the leader to detect low space: the longest pause, a slow disk check and a heartbeat.
NOTICED_SECONDS = 6.0
FORGOTTEN_SECONDS = 6.0


class Scarcity:
    """Simulates low disk space on all members, and checks which commands are rejected meanwhile."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._began = self._ended = float("inf")
        self.free_bytes = LARGE_DISK_BYTES
        self.refused = 0

    def start(self) -> None:
        """Schedule the period of low disk space, if `Settings.scarce_disks` is set."""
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
        """Return whether any member reports low disk space, or did so recently enough that the leader's view may still show it."""
        return any(
            node.disk.reported_low or self._world.now < node.low_at + FORGOTTEN_SECONDS
            for node in self._world.nodes.values()
        )

    def refuses(self, operation: Operation) -> None:
        """Check that a "no-room" rejection was justified: the command grows the state, and disk space is or recently was low."""
        self.refused += 1
        now, low = self._world.now, self.lately_low()
        if not grows(operation.command):
            raise ViolationError(f"{operation.key} does not grow, and was refused for want of room")
        if not low and not self._began <= now < self._ended + FORGOTTEN_SECONDS:
            raise ViolationError(f"{operation.key} was refused for want of room that there is")

    def answers(self, operation: Operation) -> None:
        """Check that a command that grows the state did not succeed if it was invoked and answered while space was known to be low."""
        known = self._began + NOTICED_SECONDS
        if (
            known < operation.invoked_at
            and self._world.now < self._ended
            and operation.outcome is not None
            and operation.outcome.ok
            and grows(operation.command)
        ):
            raise ViolationError(f"{operation.key} made the state grow while no disk had its reserve")
