"""A whole cluster in one process under virtual time: the shipped core, journal, snapshots and state machine; simulated clock, disk and network.

A seed decides everything: delays, crashes, torn writes, cut links, pauses, load. The same seed gives the same run.
`World.run` goes through a *safety* phase with faults and a *liveness* phase without, and checks all the time what is promised.

Where what is:

- `settings`: what a world may contain (with `scripts.tools.small_limits`, constants that are small in some);
- `events`: virtual time, the streams of chance, the trace and its hash;
- `plan` and `faults` (with `faults_network`, `faults_disk`): the faults of a run as a list made up before it begins, and what each kind does;
- `network`: connections between members; `disk` and `failpoints`: disks; `member`: one member, the driver around the shipped core;
- `driven_member`: a member with idle ticks, keepalives, the batching delay, and an `apply` that takes time;
- `archive`: bookings that settle within seconds, and reads across the seam;
- `scarcity`: disks that are all nearly full for a while;
- `life`: operators who change the membership;
- `upgrades`: members of two programs, and the moment when the cluster's version rises; `last_release`: the last release, which looks on;
- `loss`: how some worlds end: any number of disks is lost, and everybody starts again;
- `clients`: the load; `product` and `people`: another one, of the whole product, in a part of the worlds, with `promises` that are checked at the
  end;
  `checker`: what is checked all the time; `witness`: what the clients saw, checked at the end by `scripts.tools.checkers`;
- `outbox`: the shipped outbox, and sinks that it delivers events to;
- `campaign`: many seeds, one verdict (`./scripts/simulate`); `minimise`: the smallest plan with the same verdict;
  `recorder` and `picture`: a run in words and as a drawing.

`World` is what they all meet in: members reach time, network, check and settings through it.
"""

from __future__ import annotations

import random
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Protocol

from deskraft.node.raft import engine
from scripts.tools.members.virtual import ViolationError
from scripts.tools.simulator.archive import ARCHIVES_SOON, Archives
from scripts.tools.simulator.checker import Checker
from scripts.tools.simulator.driven_member import RESTS_SOON, DrivenNode
from scripts.tools.simulator.events import Timeline, Trace, stream
from scripts.tools.simulator.member import SimNode
from scripts.tools.simulator.nemesis.failpoints import Failpoints
from scripts.tools.simulator.nemesis.faults import Injector
from scripts.tools.simulator.nemesis.life import Life
from scripts.tools.simulator.nemesis.loss import Loss
from scripts.tools.simulator.nemesis.plan import Fault, make_plan
from scripts.tools.simulator.nemesis.scarcity import Scarcity
from scripts.tools.simulator.nemesis.upgrades import Upgrades
from scripts.tools.simulator.network import Network
from scripts.tools.simulator.outbox import Sinks
from scripts.tools.simulator.settings import Settings
from scripts.tools.simulator.witness import Witness
from scripts.tools.simulator.workloads.clients import Clients, Operation
from scripts.tools.simulator.workloads.product import Product
from scripts.tools.simulator.workloads.readers import Readers
from scripts.tools.simulator.workloads.visitors import Visitors
from scripts.tools.small_limits import TINY_BUDGET, limited

__all__ = ["Operation", "Settings", "ViolationError", "World"]


COMPARED_OFTEN = {  # members compare their states some times in a minute's run
    "deskraft.node.raft.consistency_check.CHECK_EVERY_ENTRIES": 128,
    "deskraft.node.raft.consistency_check.CHECK_AT_REST_SECONDS": 3,
}
SPEAKS_SELDOM = {  # half as often as the product; most messages of a cluster at rest say that all is as it was
    "deskraft.node.raft.engine.HEARTBEAT_SECONDS": 0.1,
    "deskraft.node.raft.core.HEARTBEAT_SECONDS": 0.4,
}
SHORT_RETENTION = {  # several times in a run, and everybody who was erased in it by its end
    "deskraft.node.raft.erased_entries.SETTLED_MS": 1_000,
    "deskraft.node.storage.erasure.PURGE_AFTER_MS": 4_000,
    "deskraft.node.storage.erasure.FORGOTTEN_WITHIN_MS": 10_000,
}
SPREAD_SECONDS = 2.0  # for the outbox's last entry to reach every member
CATCH_UP_SECONDS = 7.0  # longer than any pause of an outbox after the faults: a first retry waits up to six
CLOCK_READS_PER_LONG_TURN = 6  # at the clock, over which the time that it takes is spread


class Observer(Protocol):
    """Somebody who looks on, and changes nothing: `recorder.Recorder`."""

    def begins(self, world: World) -> None:
        """Before anything happens."""

    def observe(self, node: SimNode) -> None:
        """A member has made a step."""

    def died(self, node: SimNode) -> None:
        """A member's process has ended."""

    def sent(self, a: str, b: str, payload: bytes) -> None:
        """A message was put on its way."""

    def fault(self, fault: Fault, victim_id: str) -> None:
        """A fault of the plan begins."""


class World:
    """The cluster, its network, its clients and the checker."""

    def __init__(self, seed: int, settings: Settings | None = None, recorder: Observer | None = None) -> None:
        self.seed = seed
        self.settings = settings or Settings()
        self.recorder = recorder
        self.rng = stream(seed, "members")
        random.seed(f"{seed}/library")  # it draws its (unused) election deadlines from the global generator
        self.timeline = Timeline()
        self.at = self.timeline.at
        self._lag = self._lag_most = 0.0  # of the clock of the member whose turn takes long, while it does
        self.spent_seconds = 0.0  # in `apply`, by the member that is running
        engine.set_clock(self.clock)
        self.trace = Trace(self.timeline)
        self.note = self.trace.note
        self.initial_ids = [f"n{number + 1}" for number in range(self.settings.members)]
        self.ids = list(self.initial_ids)  # of all machines there have ever been
        self.nodes: dict[str, SimNode] = {}
        self.network = Network(self)
        self.connect_later = self.network.connect_later
        self.send = self.network.send
        self.checker = Checker(self)
        self.clients = Clients(self)
        self.faults = Injector(self)
        self.life = Life(self)
        self.plan = make_plan(seed, self.settings, self.initial_ids)
        self.installs = 0
        self.failpoints = Failpoints()
        self.witness = Witness(self)
        self.readers = Readers(self)
        every = self.settings.product_every_seconds
        self.product = (
            None
            if every is None
            else Product(
                self,
                every,
                front_desk=self.settings.front_desk,
                quotas=self.settings.quotas,
                passes=self.settings.passes,
                meetings=self.settings.meetings,
                programs=self.settings.programs,
                fixed_desks=self.settings.fixed_desks,
                second_factors=self.settings.second_factors,
            )
        )
        every = self.settings.visitors_every_seconds
        self.visitors = None if every is None else Visitors(self, every)
        self.sinks = Sinks(self)
        self.archives = Archives(self)
        self.scarcity = Scarcity(self)
        self.upgrades = Upgrades(self)
        self.calm = False
        for node_id in self.initial_ids:
            self.add_member(node_id)
        if recorder is not None:
            recorder.begins(self)

    @property
    def now(self) -> float:
        """Seconds since the beginning."""
        return self.timeline.now

    def clock(self) -> float:
        """What a member sees when it looks: usually `now`, because a turn takes no time."""
        if self._lag_most:
            self._lag = min(self._lag_most, self._lag + self._lag_most / CLOCK_READS_PER_LONG_TURN)
        return self.timeline.now + self._lag + self.spent_seconds

    @contextmanager
    def time_passes(self, seconds: float) -> Iterator[None]:
        """While this lasts, the clock goes on a little whenever somebody looks at it, by so much in all."""
        self._lag_most = seconds
        try:
            yield
        finally:
            self._lag = self._lag_most = 0.0

    @property
    def operations(self) -> list[Operation]:
        """The history."""
        return self.clients.operations

    @property
    def trace_hash(self) -> str:
        """Equal for equal runs."""
        return self.trace.hash

    def add_member(self, node_id: str) -> SimNode:
        """A machine with an empty disk, not started yet."""
        node = self.nodes[node_id] = (DrivenNode if self.settings.driven else SimNode)(self, node_id)
        node.disk.free_for_now_bytes = self.scarcity.free_bytes
        self.network.add_member(node_id)
        return node

    def check(self, node: SimNode) -> None:
        """After every step of a member."""
        if self.recorder is not None:
            self.recorder.observe(node)
        self.checker.check(node)
        self.upgrades.check(node)

    def links_of_dead(self, node_id: str, silent: bool = False) -> None:
        """A member's process ended; when the power went with it, no peer notices."""
        if self.recorder is not None:
            self.recorder.died(self.nodes[node_id])
        if silent:
            self.network.links_of_unpowered(node_id)
        else:
            self.network.links_of_dead(node_id)

    def run(self) -> None:
        """Both phases. Raises ViolationError."""
        purges = SHORT_RETENTION if self.settings.short_retention else {}
        archives = ARCHIVES_SOON if self.settings.archives else {}
        pace = RESTS_SOON if self.settings.driven else SPEAKS_SELDOM
        budget = TINY_BUDGET if self.settings.defers else {}
        limits = {**COMPARED_OFTEN, **pace, **purges, **archives, **budget, **self.settings.small_limits}
        with limited(limits), self.upgrades.news():
            self._run()

    def _run(self) -> None:
        self.faults.before_bootstrap()
        for node in self.nodes.values():
            node.boot()
        self.clients.start()
        self.readers.start()
        if self.product is not None:
            self.product.start()
        if self.visitors is not None:
            self.visitors.start()
        self.sinks.start()
        self.scarcity.start()
        self.archives.start()
        self.upgrades.start()
        self.faults.start(self.plan)
        if self.settings.loses_disks:
            loss = Loss(self)
            self.timeline.run_until(loss.at)
            loss.strike()
            return
        self.timeline.run_until(self.settings.fault_seconds)
        self.end_faults()
        self.life.finish()
        end = self.settings.fault_seconds + self.settings.calm_seconds
        self.timeline.run_until(end)
        # A receiver that was away for long has more to hear than fits into the calm.
        # And bad memory is a fault that outlasts the others: states are compared once the backlog is done and the cluster rests.
        latest = end + self.settings.calm_seconds
        while self.sinks.catching_up() or (self.life.has_bad_memory() and end < latest):
            end += CATCH_UP_SECONDS
            self.timeline.run_until(end)
        if self.sinks.settled_at > end - SPREAD_SECONDS:
            self.timeline.run_until(end + SPREAD_SECONDS)
        self.checker.end()
        if complaint := self.upgrades.complaint():
            raise ViolationError(complaint)
        self.witness.check()
        self.readers.check(
            next(node.core.state.feed for node in self.nodes.values() if node.core is not None)
        )
        if self.product is not None:
            self.checker.kept(self.product)
        if self.visitors is not None:
            self.checker.kept(self.visitors)
        self.sinks.check()

    def end_faults(self) -> None:
        """From now on nothing goes wrong by itself, and no client asks for anything new."""
        self.calm = True
        self.note("calm")
        self.failpoints.disarm()
        self.network.heal()
        for node in self.nodes.values():
            node.paused_until = node.slow_until = self.now
            node.skew_ms = 0
            node.disk.crash_in = None
            node.disk.full = node.disk.failing = node.disk.spoiling = False
            if node.stopped_because is not None and not node.no_place:
                raise ViolationError(f"{node.node_id} stopped without cause: {node.stopped_because}")

    def summary(self) -> str:
        """One line about the run."""
        answered = sum(1 for op in self.operations if op.outcome is not None)
        return (
            f"seed {self.seed}: {self.faults.kinds.total()} faults, {answered} operations, {self.clients.reads_checked} reads, "
            f"{len(self.checker.leaders)} terms with a leader, {self.installs} installs, {self.network.messages} messages, "
            f"{self.failpoints.crashed.total()} failpoints, checked in {self.witness.cpu_seconds * 1000:.0f} ms of CPU and "
            f"{self.witness.steps} steps, trace {self.trace_hash}"
        )
