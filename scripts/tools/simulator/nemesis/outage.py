"""The liveness check of runs with `Settings.distance`: a bare majority must work while the other members stay broken.

For the whole run, each link has its own round trip and bandwidth and loses packets, and each disk has its own sync time. After
the random faults, the largest possible minority breaks for good. It usually includes the leader, whose last entries reach only
some of the survivors. A majority of the members must then serve a booking and a read, and keep its leader: idle, under load,
and while a floor plan is uploaded. That majority need not be the survivors, because a leader that has lost only some links may
rightly stay, and nothing is relayed.

Healing every fault before asking for a leader would hide a majority that cannot elect one by itself. (TigerBeetle, "Simulation
Testing For Liveness", 2023.)
"""

import math
from collections.abc import Callable
from itertools import combinations

from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.limits import MAX_PICTURE_BYTES
from deskraft.statemachine.spaces.pictures.model import AddPicturePart
from deskraft.statemachine.versions import VERSION
from scripts.tools.members.virtual import ViolationError
from scripts.tools.simulator.events import stream
from scripts.tools.simulator.nemesis.faults_network import cut_paths
from scripts.tools.simulator.workloads.clients import Operation
lazy from deskraft.node.raft.core import Core
lazy from scripts.tools.simulator.member import SimNode
lazy from scripts.tools.simulator.settings import Distance
lazy from scripts.tools.simulator.world import World

# A "deaf" member only sends, so it asks for pre-votes forever. A "mute" member only receives.
# A member that is "partly" so has lost only some of those links.
BREAKDOWNS = ("crash", "power_loss", "pause", "isolate", "deaf", "mute", "partly_deaf", "partly_mute")
LEADER_SHARE = 0.8  # The fraction of outages that include the leader.
UNEQUAL_LOGS_SHARE = 0.7
RESTART_SHARE = 0.2  # The fraction of outages at whose start a survivor restarts.
FAULTS_END_SECONDS = 6.0  # A fault that began before the calm may still crash a member for this long.
RECOVERY_SECONDS = (
    30.0  # The time allowed after the random faults, in which the users may still have to register.
)
FAILOVER_SECONDS = 10.0  # The time allowed from the outage until a majority has booked and read.
IDLE_SECONDS = 5.0  # Long enough for the leader to change to keepalives.
LOAD_SECONDS = 5.0
SETTLE_SECONDS = 2.0  # Long enough for the election that a lost packet may start.
PLAN_PARTS = 2
ATTEMPT_SECONDS = 3.0  # The interval between two attempts to store a part.
FAST_LINE_FACTOR = 50  # A fast line has this many times the bandwidth of the thinnest.
STEP_SECONDS = 0.01


class Outage:
    """Sets a run's lasting conditions when it is created. `run` breaks a minority and checks the majority."""

    def __init__(self, world: World, distance: Distance) -> None:
        self._world = world
        self._rng = stream(world.seed, "outage")
        self._distance = distance
        self._survivors: list[SimNode] = []
        self._partly_cut: list[SimNode] = []
        for a, b in combinations(world.ids, 2):
            one_way_seconds = self._up_to(distance.round_trip_seconds) / 2
            bandwidth = distance.bytes_per_second / max(self._up_to(1.0), 1 / FAST_LINE_FACTOR)
            for link in (world.network.links[a, b], world.network.links[b, a]):
                link.delay_seconds, link.loss = one_way_seconds, distance.loss
                link.bandwidth = bandwidth
            world.note(f"the round trip between {a} and {b} is {one_way_seconds * 2000:.0f} ms")
            world.note(f"the line between {a} and {b} carries {bandwidth / 1000:.0f} KB/s")
        for node in world.nodes.values():
            node.disk_seconds = self._up_to(distance.sync_seconds)
            world.note(f"a sync of {node.node_id} takes {node.disk_seconds * 1000:.0f} ms")

    def _up_to(self, limit: float) -> float:
        """Return a random value up to `limit`. Both ends of the range are frequent."""
        return self._rng.choice((0.0, self._rng.uniform(0.0, limit), limit, limit))

    def run(self) -> None:
        """Break a minority for good. Raise ViolationError unless a majority books, reads, and keeps its leader."""
        world = self._world
        self._survivors = list(world.nodes.values())
        world.timeline.run_until(world.now + FAULTS_END_SECONDS)
        self._await(self._has_recovered, RECOVERY_SECONDS, "the cluster did not recover from the faults")
        self._break_minority()
        serving = self._await_majority()
        if self._partly_cut:
            # A member that misses the leader grants every pre-vote, so one lost packet may rightly change the leader.
            for link in world.network.links.values():
                link.loss = 0.0
            world.timeline.run_until(world.now + SETTLE_SECONDS)
            serving = self._await_majority()
        leadership = self._leadership()
        world.timeline.run_until(world.now + IDLE_SECONDS)
        self._upload_plan(self._rng.choice(serving))
        bookings = self._book_for(LOAD_SECONDS, serving)
        self._await(
            lambda: all(map(_is_answered, bookings)), FAILOVER_SECONDS, "the majority stopped booking"
        )
        if not leadership or self._leadership() != leadership:
            raise ViolationError(f"the majority did not keep its leader: {leadership}, then {self._roles()}")
        self._await(
            lambda: all(map(_has_plan, serving)), FAILOVER_SECONDS, "the majority did not store the plan"
        )
        newest = max(self._cores(), key=lambda core: core.applied_index)
        world.checker.must_hold(world.operations, newest.state, "after the outage")

    def _await(self, condition: Callable[[], bool], seconds: float, violation: str) -> None:
        world = self._world
        deadline = world.now + seconds
        while not condition():
            if world.now >= deadline:
                raise ViolationError(f"{violation} within {seconds:g} s: {self._roles()}")
            world.timeline.run_until(world.now + STEP_SECONDS)

    def _has_recovered(self) -> bool:
        are_running = all(
            node.core is not None and node.core.state.version == VERSION for node in self._survivors
        )
        return are_running and self._world.clients.prepared and self._leader() is not None

    def _leader(self) -> SimNode | None:
        leaders = [node for node in self._survivors if node.core is not None and node.core.own_term_applied()]
        return leaders[0] if len(leaders) == 1 else None

    def _cores(self) -> list[Core]:
        return [node.core for node in self._survivors + self._partly_cut if node.core is not None]

    def _leadership(self) -> dict[str, int]:
        """Return the newest leader with its term, or {}. A partly cut leader may not know yet that it was replaced."""
        terms = {core.node_id: core.guard.term for core in self._cores() if core.guard.leading}
        return {node_id: term for node_id, term in terms.items() if term == max(terms.values())}

    def _roles(self) -> dict[str, str]:
        return {
            core.node_id: f"{core.role} in term {core.guard.term} at entry {core.journal.last_index}"
            for core in self._cores()
        }

    def _break_minority(self) -> None:
        world, rng = self._world, self._rng
        leader = self._leader()
        assert leader is not None
        nodes = rng.sample(self._survivors, len(self._survivors))
        if rng.random() < LEADER_SHARE:
            nodes.sort(key=lambda node: node is not leader)
        count = (len(nodes) - 1) // 2
        victims, self._survivors = nodes[:count], nodes[count:]
        if leader in victims and rng.random() < UNEQUAL_LOGS_SHARE:
            self._make_logs_unequal(leader)
        for victim in victims:
            self._break(victim, rng.choice(BREAKDOWNS))
        if rng.random() < RESTART_SHARE:
            world.faults.crash(rng.choice(self._survivors), STEP_SECONDS)

    def _make_logs_unequal(self, leader: SimNode) -> None:
        """Let the leader's last entry reach only some of the survivors."""
        world, rng = self._world, self._rng
        for node in rng.sample(self._survivors, rng.randrange(1, len(self._survivors))):
            world.network.links[leader.node_id, node.node_id].frozen_until = math.inf
        world.clients.book(leader.node_id)
        world.timeline.run_until(
            world.now + leader.disk_seconds + self._distance.round_trip_seconds / 2 + STEP_SECONDS
        )

    def _break(self, victim: SimNode, breakdown: str) -> None:
        world, victim_id = self._world, victim.node_id
        world.note(f"{victim_id} stays broken: {breakdown}")
        world.faults.kinds[f"lasting_{breakdown}"] += 1
        world.faults.stay_down.add(victim_id)
        inbound = [(a, b) for a, b in world.network.links if b == victim_id]
        outbound = [(b, a) for a, b in inbound]
        match breakdown:
            case "crash" | "power_loss":
                victim.crash(silent=breakdown == "power_loss")
            case "pause":
                victim.paused_until = math.inf
            case "partly_deaf" | "partly_mute":
                self._partly_cut.append(victim)
                pairs = inbound if breakdown == "partly_deaf" else outbound
                some_pairs = self._rng.sample(pairs, self._rng.randrange(1, len(pairs)))
                world.note(f"these links stay cut: {some_pairs}")
                cut_paths(world, some_pairs, math.inf, self._rng)
            case _:
                pairs = {"isolate": inbound + outbound, "deaf": inbound, "mute": outbound}[breakdown]
                cut_paths(world, pairs, math.inf, self._rng)

    def _await_majority(self) -> list[SimNode]:
        """Wait until a majority of the members have each served a booking and a read, and return these members."""
        world = self._world
        bookings = {node: world.clients.book(node.node_id) for node in self._survivors + self._partly_cut}
        have_read: set[SimNode] = set()

        def read(node: SimNode) -> None:
            if node not in have_read:
                world.clients.read(node, lambda: have_read.add(node))
                world.at(world.settings.request_seconds, lambda: read(node))

        def serving() -> list[SimNode]:
            return [node for node, booking in bookings.items() if _is_answered(booking) and node in have_read]

        for node in bookings:
            read(node)
        majority = len(world.nodes) // 2 + 1
        self._await(
            lambda: len(serving()) >= majority, FAILOVER_SECONDS, "the majority did not book and read"
        )
        return serving()

    def _upload_plan(self, node: SimNode) -> None:
        """Log the administrator in, and send a floor plan's parts through the member, each until the member has stored it."""
        world = self._world
        session = OpenSession("s-admin", "admin", "hash", "", 10**10)
        login = Operation("login-admin", "login", session, world.now, via=node.node_id)
        parts = [AddPicturePart(self._rng.randbytes(MAX_PICTURE_BYTES)) for _ in range(PLAN_PARTS)]

        def send_missing_part() -> None:
            if not _has_plan(node):
                world.clients.send_once(node, parts[_stored_parts(node)], "admin")
                world.at(ATTEMPT_SECONDS, send_missing_part)

        world.clients.begin(login, "x", "", send_missing_part)

    def _book_for(self, seconds: float, nodes: list[SimNode]) -> list[Operation | None]:
        """Start bookings through random ones of these members at the run's usual rate."""
        world, rng = self._world, self._rng
        bookings = []
        end = world.now + seconds
        while world.now < end:
            bookings.append(world.clients.book(rng.choice(nodes).node_id))
            world.timeline.run_until(world.now + rng.expovariate(1 / world.settings.operation_every_seconds))
        return bookings


def _is_answered(booking: Operation | None) -> bool:
    return booking is not None and booking.outcome is not None


def _stored_parts(node: SimNode) -> int:
    return 0 if node.core is None else len(node.core.state.spaces.picture_parts)


def _has_plan(node: SimNode) -> bool:
    return _stored_parts(node) == PLAN_PARTS
