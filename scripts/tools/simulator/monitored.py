"""A simulated cluster whose nodes run the production health checks, so that a test can read the verdict and act on it."""

from itertools import count
from typing import Any

from deskraft.api.core.routing.dispatcher import REQUEST_SECONDS
from deskraft.node.health.monitor import CHECK_SECONDS, HealthMonitor
from deskraft.node.health.status import cluster_status
from deskraft.node.member import PROBE_SECONDS
from deskraft.node.storage.disk_watch import LIMITS
from deskraft.statemachine.booking.bookings.model import BookSeat, DayGrid
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command, Envelope, encode_envelope
from deskraft.wire.cluster import ClusterStatus, VerdictView
from deskraft.wire.verdict import verdict_of
from scripts.tools.simulator.driven_member import DrivenNode
from scripts.tools.simulator.settings import Settings
from scripts.tools.simulator.workloads.clients import BOOTSTRAP_AT, DAY_CELLS, FIRST_DAY, preparations
from scripts.tools.simulator.world import World

SLOT_CELLS = 12
STEP_SECONDS = 0.01
FIRST_REQUEST_ID = 1 << 40  # Above the ids of the simulator's own clients.


class MonitoredNode(DrivenNode):
    """A simulated node with the health checks and the read probe that `node.member` runs."""

    def __init__(self, world: World, node_id: str) -> None:
        super().__init__(world, node_id)
        self.lines: list[str] = []  # The log lines of the health checks.
        self._tokens = count(FIRST_REQUEST_ID)

    def _start(self) -> None:
        super()._start()
        assert self.pipeline is not None
        self._sync_count = 0
        self._sync_seconds = self._write_began_at = 0.0
        self._read_at = float("-inf")
        self.health = HealthMonitor(self.pipeline, self._reads_work, self.lines.append)
        self._later(self.world.rng.uniform(0, CHECK_SECONDS), self._check)

    def _work_journal(self) -> None:
        if not self._journal_busy:
            self._write_began_at = self.world.now
        super()._work_journal()

    def _synced(self, number: int) -> None:
        self._sync_count += 1
        self._sync_seconds += self.world.now - self._write_began_at
        super()._synced(number)

    def _reads_work(self) -> bool:
        return self.world.now - self._read_at <= 3 * PROBE_SECONDS

    def _check(self) -> None:
        assert self.core is not None
        asked_at = self.world.now

        def answered(*_: object) -> None:
            if self.world.now - asked_at <= PROBE_SECONDS:
                self._read_at = self.world.now

        self.health.check(asked_at, self._sync_count, self._sync_seconds)
        token = next(self._tokens)
        self.reads[token] = answered
        self.core.read(token)
        self.wake()
        self._later(CHECK_SECONDS, self._check)

    def status(self) -> ClusterStatus:
        assert self.core is not None
        return cluster_status(self.core, "desks")

    def verdict(self) -> VerdictView:
        """Return the node's own verdict, which the cluster screen and the metrics show."""
        alarms = VerdictView("unknown", 0, "", condition=self.health.condition())
        return verdict_of([self.status()], [alarms], asked_all=False)


class MonitoredWorld(World):
    """A world of `MonitoredNode`s."""

    def __init__(self, seed: int, settings: Settings) -> None:
        self.monitored: list[MonitoredNode] = []
        self._numbers = count()
        super().__init__(seed, settings)

    @classmethod
    def founded(cls, members: int, seed: int = 1, **sizes: Any) -> MonitoredWorld:
        """Return an idle cluster with the production timeouts, in which a user has logged in.

        `sizes` are further fields of its `Settings`.
        """
        world = cls(seed, Settings(members=members, faults=(), users=1, seats=40, limits=LIMITS, **sizes))
        for node in world.monitored:
            node.boot()
        world.wait(BOOTSTRAP_AT)
        for operation in preparations(world.settings, world.now):
            assert world._succeeds(world.leader, operation.command, "")
        world.wait(CHECK_SECONDS)
        return world

    def make_node(self, node_id: str) -> MonitoredNode:
        self.monitored.append(MonitoredNode(self, node_id))
        return self.monitored[-1]

    @property
    def running(self) -> list[MonitoredNode]:
        return [node for node in self.monitored if node.alive and not node.paused]

    @property
    def leader(self) -> MonitoredNode:
        leaders = [node for node in self.running if node.status().role == "leader"]
        return max(leaders, key=lambda node: node.status().term)

    @property
    def followers(self) -> list[MonitoredNode]:
        return [node for node in self.running if node is not self.leader]

    def wait(self, seconds: float) -> None:
        self.timeline.run_until(self.now + seconds)

    def verdict(self) -> VerdictView:
        """Return the verdict of `deskraft cluster status`."""
        return verdict_of([node.status() for node in self.running], [node.verdict() for node in self.running])

    def book(self, node: MonitoredNode) -> bool:
        """Book a free slot through the node. Return whether it was confirmed within a request's deadline."""
        number = next(self._numbers)
        slot, seat = divmod(number, self.settings.seats)
        grid = DayGrid(self.clients.revision() or "", SLOT_CELLS, ((FIRST_DAY, DAY_CELLS),))
        command = BookSeat(f"b{number}", "hq", f"A{seat}", FIRST_DAY + slot * SLOT_CELLS, 1, grid)
        return self._succeeds(node, command, "s-u1")

    def _succeeds(self, node: MonitoredNode, command: Command, session_id: str) -> bool:
        if node.core is None:
            return False
        request_id = FIRST_REQUEST_ID + next(self._numbers)
        envelope = Envelope(request_id, "u1", str(request_id), b"f", 86_400_000, 1 << 50, session_id, command)
        outcomes: list[Outcome | None] = []
        node.results[request_id] = lambda outcome, _: outcomes.append(outcome)
        node.core.execute(request_id, encode_envelope(envelope, node.core.state.version), REQUEST_SECONDS)
        node.wake()
        deadline = self.now + REQUEST_SECONDS
        while not outcomes and self.now < deadline:
            self.wait(STEP_SECONDS)
        return any(outcome is not None and outcome.ok for outcome in outcomes)
