"""An in-process cluster for directed tests: the test advances the clock and delivers, holds, drops or duplicates each message.

Sent messages queue in `wire`. `run` delivers all of them; a test that needs a specific order calls `deliver`. No call waits in real time.
"""

import random
from collections.abc import Callable

from deskraft.node.pipeline import Pipeline
from deskraft.node.raft import engine
from deskraft.node.raft import messages as m
from deskraft.node.raft.core import Core
from deskraft.node.raft.effects import Changed
from deskraft.node.raft.membership import Change, ConfigurationAt
from deskraft.node.storage.data_directory import Opened
from deskraft.node.storage.wal import scan_journal
from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command, Envelope, encode_envelope
from deskraft.statemachine.versions import VERSION
from scripts.tools.members.stepped_cluster import STEP_SECONDS, Packet, SteppedCluster
from scripts.tools.members.virtual import SteppedMember, initial_configuration
from scripts.tools.model import builders

BOOTSTRAP_COMMAND = builders.bootstrap_command()
AFTER_BOOTSTRAP = 1 << 50


def envelope(
    request_id: int,
    command: Command,
    *,
    scope: str = "x",
    key: str | None = None,
    fingerprint: bytes = b"f",
) -> bytes:
    name = key or f"key {request_id}"
    return encode_envelope(
        Envelope(request_id, scope, name, fingerprint, 86_400_000, AFTER_BOOTSTRAP, "", command)
    )


def register(name: str, padding: str = "") -> RegisterUser:
    return RegisterUser(name, name, name, f"hash {padding}")


class HarnessNode(SteppedMember):
    """A test member that writes a snapshot only when `snapshot` is called, so that a restart replays its whole log."""

    def __init__(self, table: Table, node_id: str, configuration: ConfigurationAt) -> None:
        super().__init__(node_id, table.clock, configuration)
        self.table = table
        self.segment_bytes = table.segment_bytes

    @property
    def frames(self) -> list[bytes]:
        """Return the frame payloads in the on-disk write-ahead log."""
        scanned = scan_journal(self.disk, self.segment_bytes)
        return [payload for _, _, segment in scanned for payload in segment.payloads]

    def open_storage(self, segment_bytes: int) -> Opened:
        opened = super().open_storage(segment_bytes)
        opened.state.version = self.table.version
        return opened

    def boot(self) -> Core:
        core = super().boot()
        assert self.pipeline is not None
        self.pipeline.snapshot = lambda **_: ""  # type: ignore[method-assign]  # disable automatic snapshots
        return core

    def snapshot(self) -> None:
        assert self.pipeline is not None
        Pipeline.snapshot(self.pipeline)

    def drain(self) -> None:
        """Sync and release the effects of a direct call to the core, without running a turn, so that no timer fires."""
        assert self.pipeline is not None
        self.pipeline._collect(self.alive)
        self.sync()

    def make_rng(self) -> random.Random:
        return random.Random(self.table.rng.getrandbits(64))

    def send(self, peer_id: str, payload: bytes) -> None:
        self.table.sent(self.node_id, peer_id, m.decode(payload))

    def turned(self, applied: bool) -> None:
        self.table.check(self)
        super().turned(applied)

    def execute(
        self,
        request_id: int,
        command: Command,
        timeout_seconds: float = 5.0,
        key: str | None = None,
        scope: str = "x",
    ) -> bool:
        return self.alive.execute(
            request_id, envelope(request_id, command, scope=scope, key=key), timeout_seconds
        )


class Table(SteppedCluster[HarnessNode]):
    """A test cluster: its members, a manual clock and the messages in flight."""

    def __init__(
        self,
        members: int = 3,
        seed: int = 1,
        *,
        segment_bytes: int = SteppedMember.segment_bytes,
        version: int = VERSION,
    ) -> None:
        super().__init__()
        self.segment_bytes = segment_bytes  # A WAL frame may fill at most half a segment.
        self.version = version  # The rules and protocol version that the cluster starts with.
        self.rng = random.Random(seed)
        self.ids = [f"n{number + 1}" for number in range(members)]
        self.latency_seconds = 0.0
        self._on_the_way: list[tuple[float, Packet]] = []
        self.hold: Callable[[str, str, m.Message], bool] = lambda _a, _b, _message: False
        self.links = {(a, b) for a in self.ids for b in self.ids if a != b}
        # If true, dial the members in the configuration and close the links that it forbids, as the production driver does.
        self.maintains_links = False
        # Every message sent, as (time, sender, receiver, message).
        self.log: list[tuple[float, str, str, m.Message]] = []
        random.seed(seed)
        self.nodes = {
            node_id: HarnessNode(self, node_id, initial_configuration(self.ids)) for node_id in self.ids
        }
        for node in self.nodes.values():
            node.boot()
        for a, b in sorted(self.links):
            self.dial(a, b)

    # Network control.

    def sent(self, a: str, b: str, message: m.Message) -> None:
        self.log.append((self.now, a, b, message))
        if (a, b) not in self.links:
            return
        item = Packet(a, b, message)
        if self.hold(a, b, message):
            self.held.append(item)
        elif self.latency_seconds:
            self._on_the_way.append((self.now + self.latency_seconds, item))
        else:
            self.wire.append(item)

    def take(self, kind: type, a: str | None = None, b: str | None = None) -> list[Packet]:
        """Remove the matching in-flight messages from `wire` and return them, so that the test can delay or drop them."""
        taken = [
            item
            for item in self.wire
            if isinstance(item[2], kind) and a in (None, item[0]) and b in (None, item[1])
        ]
        self.wire = [item for item in self.wire if not any(item is other for other in taken)]
        return taken

    def run(self, seconds: float, until: Callable[[], bool] | None = None) -> bool:
        """Advance the clock and deliver messages. Return True as soon as `until` holds, or False after `seconds`."""
        end = self.now + seconds
        while True:
            if self.maintains_links:
                self.maintain_links()
            self.turns()
            while self._on_the_way and self._on_the_way[0][0] <= self.now:
                self.wire.append(self._on_the_way.pop(0)[1])
            self.flow()
            if until is not None and until():
                return True
            if self.now >= end:
                return False
            self.now += STEP_SECONDS

    def cut(self, *pairs: tuple[str, str]) -> None:
        """Silently drop all messages on the given (sender, receiver) routes; neither side is notified."""
        self.links -= set(pairs)
        self.blocked |= set(pairs)
        self.wire = [item for item in self.wire if (item[0], item[1]) in self.links]
        self._on_the_way = [due for due in self._on_the_way if due[1][:2] in self.links]

    def isolate(self, *node_ids: str) -> None:
        """Silently partition the given members from the rest of the cluster."""
        self.cut(*((a, b) for a, b in self.links if (a in node_ids) != (b in node_ids)))

    def heal(self) -> None:
        """Unblock all routes. Connections that stayed open carry new messages again; dropped messages stay lost."""
        self.blocked.clear()
        if not self.maintains_links:
            self.links = {(a, b) for a in self.ids for b in self.ids if a != b}

    def wipe(self, node_id: str) -> None:
        """Wipe the disk of a stopped member, so that it restarts with an empty disk."""
        node = self.nodes[node_id]
        assert node.core is None
        node.wipe()

    def join(self, node_id: str, through: str, *, wants_vote: bool = True) -> Core:
        """Boot a newly added member with the applied configuration of the member `through`."""
        node = self.nodes[node_id] = HarnessNode(self, node_id, self.core(through).applied_membership)
        node.wants_vote = wants_vote
        self.ids = sorted({*self.ids, node_id})
        self.blocked = {way for way in self.blocked if node_id not in way}
        return node.boot()

    def break_links(self, node_id: str) -> None:
        """Break all connections of a member, and notify both ends."""
        for route in self.routes_of(node_id):
            self.cut(route)
            self.disconnect(*route)

    def connect(self, node_id: str) -> None:
        """Reconnect a member to all other members, in both directions."""
        for route in self.routes_of(node_id):
            if self.dial(*route):
                self.blocked.discard(route)

    def crash(self, node_id: str) -> None:
        """Crash a member: its unsynced data is lost and its connections break."""
        self.nodes[node_id].pipeline = None
        self.break_links(node_id)

    def restart(self, node_id: str) -> Core:
        core = self.nodes[node_id].boot()
        self.connect(node_id)
        return core

    # Test helpers.

    def leader(self) -> Core | None:
        """Return the running leader with the highest term, or None."""
        leading = [core for core in self.cores() if core.guard.leading]
        return max(leading, key=lambda core: core.guard.term, default=None)

    def leads(self, node_id: str) -> bool:
        """Return whether the member is the running leader with the highest term."""
        core = self.leader()
        return core is not None and core.node_id == node_id

    def elect(self, node_id: str | None = None) -> Core:
        """Run until all members have applied a leader's no-op entry, and return the leader.

        If `node_id` is given, also transfer leadership to that member.
        """

        def settled() -> bool:
            core = self.leader()
            return core is not None and core.own_term_applied() and self.agreed()

        assert self.run(10.0, settled), "no leader in 10 s"
        if node_id is not None:
            for _ in range(20):
                core = self.leader()
                assert core is not None
                if core.node_id == node_id:
                    break
                core.guard.engine.transferLeadership(engine.Peer(node_id))
                self.nodes[core.node_id].turn()
                self.run(0.2)
                assert self.run(10.0, settled)
        leader = self.leader()
        assert leader is not None
        assert node_id in (None, leader.node_id)
        return leader

    def change(self, node_id: str, change: Change, seconds: float = 3.0) -> Changed:
        """Request a membership change through a member and return the result. Retry for `seconds` while no leader responds."""
        end = self.now + seconds
        node = self.nodes[node_id]
        while True:
            request_id = self.rng.getrandbits(40)
            node.alive.change(request_id, change)
            self.run(0.5, lambda request_id=request_id: request_id in node.changes)  # type: ignore[misc]  # mypy cannot infer a lambda with a default
            ended = node.changes.get(request_id, Changed(request_id, "silence", "", 0))
            if ended.code not in ("not-leader", "silence") or self.now >= end:
                return ended

    def agreed(self) -> bool:
        """Return whether all running members have the same term, applied index, last log index and state digest."""
        points = {
            (core.guard.term, core.applied_index, core.journal.last_index, core.state.digest)
            for core in self.cores()
        }
        return len(points) == 1

    def followers(self, leader: Core) -> list[str]:
        return [node_id for node_id in self.ids if node_id != leader.node_id]

    def execute(self, node_id: str, request_id: int, command: Command, key: str | None = None) -> Outcome:
        """Submit a command to a member, run the cluster until the command completes, and return its outcome."""
        node = self.nodes[node_id]
        assert node.execute(request_id, command, key=key)
        assert self.run(5.0, lambda: request_id in node.answers or request_id in node.failures)
        return node.answers[request_id]

    def bootstrapped(self, node_id: str | None = None) -> Core:
        """Elect a leader, apply the bootstrap command on all members, and return the leader."""
        leader = self.elect(node_id)
        assert self.execute(leader.node_id, 1, BOOTSTRAP_COMMAND).ok
        assert self.run(2.0, self.agreed)
        return leader
