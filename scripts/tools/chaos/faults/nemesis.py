"""The nemesis, as Jepsen calls it: the part of a chaos run that injects faults and records them.

A fault is a coroutine that takes the `Nemesis` (cluster, network and random generator) and a duration. It records its actions for
the timeline chart, and marks the members that it takes down, so that requests to them do not count against availability. Each
fault also repairs its own damage, even if the run is cancelled.
"""

import random
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import NamedTuple

from scripts.tools.chaos.consumers import Receiver
from scripts.tools.chaos.faults.testbed import FaultSetupError, Testbed
from scripts.tools.chaos.narration import say
from scripts.tools.chaos.proxy_network import Network
from scripts.tools.chaos.verdict import RunFindings
from scripts.tools.cluster.cluster import NodeProcess, ProcessCluster

READY_SECONDS = 60.0
DISK_SPACE_NOTICED_SECONDS = 5.0
HEAVY = ("heavy-member", "heavy-administrator")
# Faults that simulate abusive clients, not failures of the cluster.
ABUSES = (
    "log-in-burst",
    "hash-flood",
    "key-flood",
    "read-flood",
    "read-crowd",
    "slow-readers",
    *HEAVY,
)


@dataclass
class InjectedFault:
    """The record of one injected fault. Times are monotonic seconds."""

    kind: str
    members: tuple[str, ...]
    began: float
    ended: float = 0.0
    led: bool = False  # Whether the leader was among the affected members.
    down: bool = False  # Whether the affected members could not serve.


class CatchUp(NamedTuple):
    """The timeline of a member's catch-up from a backlog, in monotonic seconds.

    The backlog is complete at `quiet_at`, the member restarts at `started_at`, and it has caught up at `caught_up_at`.
    """

    member: str
    quiet_at: float
    started_at: float
    caught_up_at: float


@dataclass
class Nemesis:
    """The cluster and network that faults act on, and the record of the injected faults."""

    cluster: ProcessCluster
    network: Network
    rng: random.Random
    faults: list[InjectedFault] = field(default_factory=list)
    # For each member, the number of active faults that excuse it from responding.
    down: dict[str, int] = field(default_factory=dict)
    catch_ups: list[CatchUp] = field(default_factory=list)
    leader: str = ""  # The leader's id, as last seen by the status poller.
    receiver: Receiver | None = None  # The webhook receiver process.
    testbed: Testbed = field(default_factory=Testbed)
    # (member id, pid) of the unexpected exits that have already been reported.
    ended: set[tuple[str, int]] = field(default_factory=set)
    verdict: RunFindings = field(default_factory=RunFindings)  # Faults add the violations that they observe.
    # Successful requests of the heavy faults and the floods of reads, counted by method and path.
    heavy_requests: Counter[str] = field(default_factory=Counter)
    heavy_cancellations: int = 0  # Number of bookings that the heavy faults' requests cancelled.
    events: dict[str, str] = field(default_factory=dict)  # The `FaultKind.event` of each kind to announce.
    one_at_a_time: bool = False  # Whether a fault must leave all other members running.
    began: float = field(default_factory=time.monotonic)

    @property
    def injected(self) -> set[str]:
        """The kinds of the faults so far."""
        return {fault.kind for fault in self.faults}

    def say(self, text: str) -> None:
        """Print an event with the time since the load began."""
        say(self.began, text)

    def up(self, member: str) -> bool:
        """Return whether the member is expected to be reachable by clients and connected to a majority."""
        return not self.down.get(member)

    def short_of_disk_space(self) -> bool:
        """Return whether a disk-full fault is active, or ended so recently that the members may not have noticed."""
        now = time.monotonic()
        return any(
            each.kind in ("disk-full", "disks-full")
            and (not each.ended or now < each.ended + DISK_SPACE_NOTICED_SECONDS)
            for each in self.faults
        )

    def abused(self) -> bool:
        """Return whether an abuse fault is active. Heavy faults are excluded, because their latency must be measured with the
        usual request mix.
        """
        return any(
            each.kind in ABUSES and each.kind not in HEAVY and not each.ended
            for each in reversed(self.faults)
        )

    def victim(self, *, leader: bool | None = None) -> NodeProcess:
        """Pick a random healthy member: the leader if `leader` is True, a follower if False, and the leader half of the time if None."""
        nodes: list[NodeProcess] = [node for node in self.cluster if self.up(node.id) and node.running]
        if not nodes:
            raise FaultSetupError("no node is running")
        leading = [node for node in nodes if node.id == self.leader]
        others = [node for node in nodes if node.id != self.leader]
        if leader is None:
            leader = self.rng.random() < 0.5
        return self.rng.choice((leading if leader else others) or nodes)

    @contextmanager
    def injecting(
        self, kind: str, *members: str, down: bool = True, event: str = ""
    ) -> Iterator[InjectedFault]:
        """Announce a fault, record it for the duration of the `with` block, and mark its members as down if `down` is set.

        `event` replaces the kind's usual sentence.
        """
        if event := event or self.events.get(kind, ""):
            names = (f"{member} (the leader)" if member == self.leader else member for member in members)
            self.say(f"{kind}: {event.format(' and '.join(names))}")
        injected = InjectedFault(kind, members, time.monotonic(), led=self.leader in members, down=down)
        self.faults.append(injected)
        if down:
            for member in members:
                self.down[member] = self.down.get(member, 0) + 1
        try:
            yield injected
        finally:
            injected.ended = time.monotonic()
            if down:
                for member in members:
                    self.down[member] -= 1


async def ensure_running(nemesis: Nemesis, nodes: list[NodeProcess]) -> None:
    """Start any of `nodes` that are not running, and wait until all of them are ready."""
    for node in nodes:
        if not node.alive:
            node.start()
    await nemesis.cluster.wait_until_ready(nodes, READY_SECONDS, indexed=True)
