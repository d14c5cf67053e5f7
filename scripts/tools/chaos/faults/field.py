"""The context in which faults are injected and recorded.

A fault is a coroutine that takes the `Field` (the cluster, its wires, chance) and how long to last. It notes what it does, so that the
picture can show it, and it says which members it takes down, so that requests to them are not counted against availability. Healing
is part of the fault and happens also when the storm is called off in the middle.
"""

from __future__ import annotations

import random
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import NamedTuple

from scripts.tools.chaos.consumers import Receiver
from scripts.tools.chaos.faults.stage import Stage
from scripts.tools.chaos.wires import Network
from scripts.tools.cluster.cluster import NodeProcess, ProcessCluster

READY_SECONDS = 60.0
DISK_SPACE_NOTICED_SECONDS = 5.0
HEAVY = ("heavy-member", "heavy-administrator")
# no fault of the cluster's: people who mean harm
ABUSES = (
    "log-in-burst",
    "hash-flood",
    "key-flood",
    "slow-readers",
    *HEAVY,
)


@dataclass
class Struck:
    """One fault that happened. Times are monotonic seconds."""

    kind: str
    members: tuple[str, ...]
    began: float
    ended: float = 0.0
    led: bool = False  # whether the member that led was among the victims


class Return(NamedTuple):
    """One that came back. Monotonic seconds: the others serve as usual without it, it is started, it has what they have."""

    member: str
    quiet_at: float
    started_at: float
    caught_up_at: float


@dataclass
class Field:
    """Where faults strike."""

    cluster: ProcessCluster
    network: Network
    rng: random.Random
    struck: list[Struck] = field(default_factory=list)
    # members that nobody may expect answers of: by how many faults
    down: dict[str, int] = field(default_factory=dict)
    returns: list[Return] = field(default_factory=list)
    leader: str = ""  # as last seen by the watcher
    receiver: Receiver | None = None  # of webhooks
    stage: Stage = field(default_factory=Stage)
    # processes that were seen to end without a fault
    ended: set[tuple[str, int]] = field(default_factory=set)
    wrong: list[str] = field(default_factory=list)  # what a fault itself has seen go wrong, in words
    heavy_requests: Counter[str] = field(default_factory=Counter)  # that were carried out, by method and path
    heavy_cancellations: int = 0  # bookings that those requests cancelled

    def up(self, member: str) -> bool:
        """Whether clients may count on that member to be reached and to reach a majority."""
        return not self.down.get(member)

    def short_of_disk_space(self) -> bool:
        """Whether disks are being filled, or have been emptied so lately that the members may not have noticed."""
        now = time.monotonic()
        return any(
            each.kind in ("disk-full", "disks-full")
            and (not each.ended or now < each.ended + DISK_SPACE_NOTICED_SECONDS)
            for each in self.struck
        )

    def abused(self) -> bool:
        """Whether somebody means harm now. Heavy faults do not count: their latency is compared with the usual mix of requests."""
        return any(
            each.kind in ABUSES and each.kind not in HEAVY and not each.ended
            for each in reversed(self.struck)
        )

    def victim(self, *, leader: bool | None = None) -> NodeProcess:
        """A member that is whole: any (one time in two whoever leads), the leader, or another."""
        nodes: list[NodeProcess] = [node for node in self.cluster if self.up(node.id) and node.running]
        leading = [node for node in nodes if node.id == self.leader]
        others = [node for node in nodes if node.id != self.leader]
        if leader is None:
            leader = self.rng.random() < 0.5
        return self.rng.choice((leading if leader else others) or nodes)

    @contextmanager
    def striking(self, kind: str, *members: str, down: bool = True) -> Iterator[Struck]:
        """Note a fault while it lasts."""
        struck = Struck(kind, members, time.monotonic(), led=self.leader in members)
        self.struck.append(struck)
        if down:
            for member in members:
                self.down[member] = self.down.get(member, 0) + 1
        try:
            yield struck
        finally:
            struck.ended = time.monotonic()
            if down:
                for member in members:
                    self.down[member] -= 1


async def again(at: Field, nodes: list[NodeProcess]) -> None:
    """Start those that do not run, and wait until all of these serve."""
    for node in nodes:
        if not node.alive:
            node.start()
    await at.cluster.wait_until_ready(nodes, READY_SECONDS, indexed=True)
