"""The cluster member used in scenarios: a `SteppedMember` with deterministic timers that reports results to the `World`."""

import random

from deskraft.node.raft import messages as m
from deskraft.node.raft.core import Core
from deskraft.node.raft.effects import Changed, CommandResult, Fail, ReadReady
from deskraft.node.raft.log import RaftLog
from deskraft.node.raft.membership import ConfigurationAt
from deskraft.node.storage.snapshot_files import SnapshotHead
from deskraft.statemachine.state import State
from scripts.tools.members.stepped_cluster import Packet
from scripts.tools.members.virtual import SteppedMember, ViolationError
lazy from scripts.tools.scenarios.world import World


class Patience(random.Random):
    """A deterministic random source for timeouts: the earlier a member is in `World.patience`, the shorter its timeouts."""

    def __init__(self, world: World, node_id: str) -> None:
        super().__init__(node_id)
        self._world, self._node_id = world, node_id

    def uniform(self, a: float, b: float) -> float:
        order = self._world.patience
        place = order.index(self._node_id) if self._node_id in order else len(order)
        return a + (b - a) * (place + 1) / (len(order) + 2)


class _TrimmingCore(Core):
    """A core that keeps no log entries from before a snapshot, so that a lagging follower soon needs the snapshot."""

    def trim(self, index: int) -> None:
        self.journal.trim_to(index)


class Member(SteppedMember):
    """A scenario member that reports its messages, results and failures to the `World`."""

    def __init__(self, world: World, node_id: str, configuration: ConfigurationAt) -> None:
        super().__init__(node_id, world.clock, configuration)
        self.world = world
        self.ungated = world.ungated
        self.answers, self.failures, self.changes = world.answers, world.failures, world.changes

    def wall_ms(self) -> int:
        return self.world.wall_ms()

    def make_rng(self) -> random.Random:
        return Patience(self.world, self.node_id)

    def core_factory(self) -> type[Core]:
        return _TrimmingCore

    def make_core(self, journal: RaftLog, state: State, head: SnapshotHead | None) -> Core:
        core = super().make_core(journal, state, head)
        self.world.tamper(core)
        return core

    def send(self, peer_id: str, payload: bytes) -> None:
        self.world.sent(Packet(self.node_id, peer_id, m.decode(payload)))

    def perform(self, effect: CommandResult | Fail | ReadReady | Changed) -> None:
        super().perform(effect)
        if isinstance(effect, ReadReady):
            self.world.reads[effect.token] = visible(self.alive.state)

    def turned(self, applied: bool) -> None:
        self.world.check(self)
        super().turned(applied)

    def note(self, message: str) -> None:
        self.world.note(f"{self.node_id}: {message}")

    def stopped(self, message: str, cause: BaseException) -> None:
        try:
            super().stopped(message, cause)
        except Exception as defect:
            raise ViolationError(f"{self.node_id}: {message}") from defect
        self.world.crash(self.node_id)
        self.world.note(f"{self.node_id} stops: {message}")


def visible(state: State) -> frozenset[str]:
    """Return the ids of the confirmed bookings and the users that a read of this state would see."""
    confirmed = (booking.id for booking in state.bookings.by_id.values() if booking.status == "confirmed")
    return frozenset([*confirmed, *state.accounts.users])
