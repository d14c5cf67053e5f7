"""A whole cluster in one process: the production core, WAL, snapshots and state machine on a simulated clock, disk and network.

The seed determines all delays, crashes, torn writes, partitions, pauses and load, so the same seed gives the same run.
`World.run` runs a *safety* phase with faults and then a *liveness* phase without faults (the "calm"), and checks the invariants
throughout.

The simulator's modules:

- `settings`: the parameters of a run (`scripts.tools.small_limits` shrinks production constants in some runs);
- `events`: virtual time, the random streams, the trace and its hash;
- `plan` and `faults` (with `faults_network`, `faults_disk`): the fault plan, generated in advance, and each fault's effect;
- `triggers`: the events that some faults wait for;
- `network`: connections between members;
- `disk` and `failpoints`: lossy disks, and crashes at named disk calls;
- `member`: the simulated driver around one member's production core;
- `driven_member`: a member with idle ticks, keepalives, the batching delay, and an `apply` that takes time;
- `monitored`: members that also run the health checks, for the tests of the verdict;
- `archive`: bookings that are archived within seconds, and reads that span the state and the archive;
- `scarcity`: disks that are all nearly full for a while;
- `life`: operators who change the membership;
- `upgrades`: rolling upgrades and the cluster version raise; `last_release`: the last release's code as an oracle;
- `loss`: the loss of any number of disks and a full restart, which ends some runs;
- `outage`: distant members, of which a minority stays broken while the majority must work, in some runs;
- `clients`: the basic workload;
- `product` and `people`: a workload that uses all features, in some runs; `promises` checks it at the end;
- `checker`: the invariants that are checked continuously;
- `witness`: the client history, which `scripts.tools.checkers` checks at the end;
- `outbox`: the production outbox and simulated event sinks;
- `campaign`: runs many seeds (`./scripts/simulate`); `minimise`: shrinks a failing fault plan;
- `recorder` and `picture`: a run as a text trace and as a chart.

`World` connects these parts: members reach the clock, the network, the checker and the settings through it.
"""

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
from scripts.tools.simulator.nemesis.bad_memory import BadMemory
from scripts.tools.simulator.nemesis.disk_loss import Loss
from scripts.tools.simulator.nemesis.failpoints import Failpoints
from scripts.tools.simulator.nemesis.faults import Injector
from scripts.tools.simulator.nemesis.low_disk_space import Scarcity
from scripts.tools.simulator.nemesis.membership import Life
from scripts.tools.simulator.nemesis.outage import Outage
from scripts.tools.simulator.nemesis.plan import Fault, make_plan
from scripts.tools.simulator.nemesis.triggers import Triggers
from scripts.tools.simulator.nemesis.upgrades import Upgrades
from scripts.tools.simulator.network import Network
from scripts.tools.simulator.outbox import Sinks
from scripts.tools.simulator.settings import Settings
from scripts.tools.simulator.witness import Witness
from scripts.tools.simulator.workloads.clients import Clients, Operation
from scripts.tools.simulator.workloads.housekeeping import Housekeeping
from scripts.tools.simulator.workloads.product import Product
from scripts.tools.simulator.workloads.readers import Readers
from scripts.tools.simulator.workloads.sso import Visitors
from scripts.tools.small_limits import TINY_BUDGET, limited

__all__ = ["Operation", "Settings", "ViolationError", "World"]


COMPARED_OFTEN = {  # Make members compare their full states several times in a one-minute run.
    "deskraft.node.raft.consistency_check.CHECK_EVERY_ENTRIES": 128,
    "deskraft.node.raft.consistency_check.CHECK_AT_REST_SECONDS": 3,
}
# Halve the production heartbeat rate, because heartbeats are most of an idle cluster's messages.
SPEAKS_SELDOM = {
    "deskraft.node.raft.engine.APPEND_PERIOD_SECONDS": 0.1,
    "deskraft.node.raft.core.HEARTBEAT_SECONDS": 0.4,
}
# Purge disks several times per run, so that every account erased in a run is purged by its end.
SHORT_RETENTION = {
    "deskraft.node.raft.erased_entries.SETTLED_MS": 1_000,
    "deskraft.node.storage.erasure.PURGE_AFTER_MS": 4_000,
    "deskraft.node.storage.erasure.FORGOTTEN_WITHIN_MS": 10_000,
}
AWAITS_ABSENT = {"deskraft.node.snapshot_transfer.MIN_SPARED_SNAPSHOT_BYTES": 0}
SPREAD_SECONDS = 2.0  # The time allowed for the outbox's last log entry to reach every member.
CATCH_UP_SECONDS = 7.0  # Longer than any outbox backoff after the faults end; a first retry waits up to 6 s.
# A sink may take this many times as long to work off its backlog as the faults lasted. Without a limit, any trickle would pass.
MAX_CATCH_UP_FACTOR = 20
CLOCK_READS_PER_LONG_TURN = 6  # A long turn's duration is spread over this many reads of the clock.


class Observer(Protocol):
    """A read-only observer of a simulation, implemented by `recorder.Recorder`."""

    def begins(self, world: World) -> None:
        """Attach the observer to the simulation before the run starts."""

    def observe(self, node: SimNode) -> None:
        """Record a member's state after one of its steps."""

    def died(self, node: SimNode) -> None:
        """Record that a member's process has stopped."""

    def sent(self, a: str, b: str, payload: bytes) -> None:
        """Record a message sent from `a` to `b`."""

    def fault(self, fault: Fault, victim_id: str) -> None:
        """Record the start of a planned fault."""


class World:
    """The cluster, its network, its clients and the checker."""

    def __init__(self, seed: int, settings: Settings | None = None, recorder: Observer | None = None) -> None:
        self.seed = seed
        self.settings = settings or Settings()
        self.recorder = recorder
        self.rng = stream(seed, "members")
        # The Raft library draws its (unused) election deadlines from the global generator.
        random.seed(f"{seed}/library")
        self.timeline = Timeline()
        self.at = self.timeline.at
        # During a long turn: how far the member's clock has advanced, and the turn's total length.
        self._lag = self._lag_most = 0.0
        self.spent_seconds = 0.0  # The time that the currently running member has spent in `apply`.
        engine.set_clock(self.clock)
        self.trace = Trace(self.timeline)
        self.note = self.trace.note
        self.initial_ids = [f"n{number + 1}" for number in range(self.settings.members)]
        self.ids = list(self.initial_ids)  # The ids of all members ever created, including removed members.
        self.nodes: dict[str, SimNode] = {}
        self.network = Network(self)
        self.connect_later = self.network.connect_later
        self.send = self.network.send
        self.checker = Checker(self)
        self.clients = Clients(self)
        self.faults = Injector(self)
        self.triggers = Triggers(self)
        self.life = Life(self)
        self.bad_memory = BadMemory(self)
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
        self.housekeeping = Housekeeping(self) if self.settings.housekeeping else None
        self.sinks = Sinks(self)
        self.archives = Archives(self)
        self.scarcity = Scarcity(self)
        self.upgrades = Upgrades(self)
        self.calm = False
        for node_id in self.initial_ids:
            self.add_member(node_id)
        distance = self.settings.distance
        self.outage = None if distance is None else Outage(self, distance)
        if recorder is not None:
            recorder.begins(self)

    @property
    def now(self) -> float:
        """Return the simulated seconds since the start of the run."""
        return self.timeline.now

    def clock(self) -> float:
        """Return the running member's monotonic time: `now`, plus any time spent in a long turn or in `apply`."""
        if self._lag_most:
            self._lag = min(self._lag_most, self._lag + self._lag_most / CLOCK_READS_PER_LONG_TURN)
        return self.timeline.now + self._lag + self.spent_seconds

    @contextmanager
    def time_passes(self, seconds: float) -> Iterator[None]:
        """Within this context, advance the clock a little on every read, by at most `seconds` in total."""
        self._lag_most = seconds
        try:
            yield
        finally:
            self._lag = self._lag_most = 0.0

    @property
    def operations(self) -> list[Operation]:
        """Return all client operations, in the order of invocation."""
        return self.clients.operations

    @property
    def trace_hash(self) -> str:
        """Return a hash of the run so far, which is equal for identical runs."""
        return self.trace.hash

    def make_node(self, node_id: str) -> SimNode:
        """Create the kind of node that the settings ask for."""
        return (DrivenNode if self.settings.driven else SimNode)(self, node_id)

    def add_member(self, node_id: str) -> SimNode:
        """Create a member with an empty disk and its network links, without starting it."""
        node = self.nodes[node_id] = self.make_node(node_id)
        node.disk.free_for_now_bytes = self.scarcity.free_bytes
        self.network.add_member(node_id)
        return node

    def check(self, node: SimNode) -> None:
        """Notify the recorder and check the invariants. Called after every step of a member."""
        if self.recorder is not None:
            self.recorder.observe(node)
        self.checker.check(node)
        self.upgrades.check(node)
        self.triggers.observe(node)

    def links_of_dead(self, node_id: str, silent: bool = False) -> None:
        """Break the connections of a crashed member. With `silent` (a power cut), they stay half-open on its peers."""
        if self.recorder is not None:
            self.recorder.died(self.nodes[node_id])
        if silent:
            self.network.links_of_unpowered(node_id)
        else:
            self.network.links_of_dead(node_id)

    def run(self) -> None:
        """Run the fault phase, the fault-free phase and the final checks. Raise ViolationError if an invariant is violated."""
        purges = SHORT_RETENTION if self.settings.short_retention else {}
        archives = ARCHIVES_SOON if self.settings.archives else {}
        pace = RESTS_SOON if self.settings.driven else SPEAKS_SELDOM
        if self.outage is not None:
            pace = {}  # Liveness depends on the production intervals.
        budget = TINY_BUDGET if self.settings.defers else {}
        limits = {**COMPARED_OFTEN, **pace, **purges, **archives, **budget, **self.settings.small_limits}
        limits |= AWAITS_ABSENT if self.settings.awaits_absent else {}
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
        if self.housekeeping is not None:
            self.housekeeping.start()
        self.sinks.start()
        self.scarcity.start()
        self.archives.start()
        self.upgrades.start()
        self.faults.start(self.plan)
        if self.settings.loses_disks:
            loss = Loss(self)
            self.timeline.run_until(loss.at)
            self.witness.check()  # This comes first, because the loss of every disk legitimately ends the history.
            loss.strike()
            return
        self.timeline.run_until(self.settings.fault_seconds)
        self.end_faults()
        if self.outage is not None:
            self.outage.run()
            self.witness.check()
            return
        self.life.finish()
        self.bad_memory.attend()
        end = self.settings.fault_seconds + self.settings.calm_seconds
        self.timeline.run_until(end)
        # Extend the fault-free phase while a sink works off a long backlog, or while memory corruption is unresolved.
        # Corruption outlasts the other faults, because members compare states only after the backlog is done and the cluster is
        # idle.
        latest = end + self.settings.calm_seconds
        while self.sinks.catching_up() or self.bad_memory.needs_time(latest):
            if self.sinks.catching_up() and end > latest + MAX_CATCH_UP_FACTOR * self.settings.fault_seconds:
                raise ViolationError("a sink is too slow to work off its backlog")
            end += CATCH_UP_SECONDS
            self.timeline.run_until(end)
        if self.sinks.settled_at > end - SPREAD_SECONDS:
            self.timeline.run_until(end + SPREAD_SECONDS)
        self.checker.end()
        if complaint := self.upgrades.complaint():
            raise ViolationError(complaint)
        self.witness.check()
        state = next(node.core.state for node in self.nodes.values() if node.core is not None)
        self.readers.check(state.feed)
        self.clients.settle_refusals(state)
        if self.product is not None:
            self.checker.kept(self.product)
        if self.visitors is not None:
            self.checker.kept(self.visitors)
        self.sinks.check()

    def end_faults(self) -> None:
        """Start the fault-free phase: heal the faults and stop new requests. Raise ViolationError if a member stopped without cause."""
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
        """Return a one-line summary of the run's statistics."""
        answered = sum(1 for op in self.operations if op.outcome is not None)
        return (
            f"seed {self.seed}: {self.faults.kinds.total()} faults, {answered} operations, {self.clients.reads_checked} reads, "
            f"{len(self.checker.leaders)} terms with a leader, {self.installs} installs, {self.network.messages} messages, "
            f"{self.failpoints.crashed.total()} failpoints, checked in {self.witness.cpu_seconds * 1000:.0f} ms of CPU and "
            f"{self.witness.steps} steps, trace {self.trace_hash}"
        )
