"""The cluster that a scenario runs on. Its clock, network and disks advance only when a step says so.

Runs are deterministic: messages queue on `wire` in send order, and timeouts are not random (`member.Patience`). After every
turn, `World.check` verifies the safety invariants: one leader per term, immutable committed entries, and one state digest per
index.
"""

import random
import time
from collections.abc import Callable
from typing import Any

from deskraft.node import pipeline
from deskraft.node.raft import engine
from deskraft.node.raft import messages as m
from deskraft.node.raft.core import Core
from deskraft.node.raft.effects import Changed
from deskraft.node.raft.log import Entry
from deskraft.node.raft.proposals import Failure
from deskraft.statemachine.outcomes import Outcome
from scripts.tools.members.stepped_cluster import START_SECONDS, STEP_SECONDS, Packet, SteppedCluster
from scripts.tools.members.virtual import NEVER, ViolationError, initial_configuration
from scripts.tools.model.builders import NOW_MS
from scripts.tools.scenarios.member import Member


class World(SteppedCluster[Member]):
    """A scenario's cluster: its members, the clock and the messages in flight."""

    def __init__(self, tamper: Callable[[Core], None] | None = None) -> None:
        super().__init__()
        self.patience: list[str] = []
        self.holds: list[Callable[[Packet], bool]] = []
        # Connections that have lost a message without either end noticing; `heal` reopens them.
        self.torn: set[tuple[str, str]] = set()
        self.answers: dict[int, Outcome] = {}
        self.failures: dict[int, Failure] = {}
        self.reads: dict[int, frozenset[str]] = {}
        self.changes: dict[int, Changed] = {}
        self.trace: list[str] = []
        self.describe: Callable[[m.Message], str] = str
        self.tamper = tamper or (lambda _core: None)
        self.ungated = False  # Planted defect: release effects before their WAL frames are durable.
        self.check_digests = True
        self._committed: dict[int, tuple[str, Entry]] = {}
        self._checked: dict[str, int] = {}
        self._digests: dict[int, tuple[str, bytes]] = {}
        self._patched: list[tuple[Any, str, Any]] = []
        # Disable the early first snapshot, so that printed logs start at their first entry.
        self.patch(pipeline, "FIRST_SNAPSHOT_ENTRIES", NEVER)
        # Seeds the Raft library's own election timers, which have no effect while its peers are hidden.
        random.seed(0)

    def patch(self, module: Any, name: str, value: Any) -> None:
        """Override a module constant of the production code until `close` is called."""
        self._patched.append((module, name, getattr(module, name)))
        setattr(module, name, value)

    def close(self) -> None:
        """Restore the patched constants and the Raft library's process-wide clock."""
        while self._patched:
            setattr(*self._patched.pop())
        engine.set_clock(time.monotonic)

    def found(self, count: int) -> None:
        """Create, boot and connect `count` members with empty disks."""
        self.ids = [f"n{number + 1}" for number in range(count)]
        self.patience = self.patience or list(self.ids)
        self.nodes = {node_id: Member(self, node_id, initial_configuration(self.ids)) for node_id in self.ids}
        for member in self.nodes.values():
            member.boot()
        self.maintain_links()

    def wall_ms(self) -> int:
        """Return the true wall-clock time in milliseconds, without any member's skew."""
        return NOW_MS + round((self.now - START_SECONDS) * 1000)

    def note(self, line: str) -> None:
        self.trace.append(f"{(self.now - START_SECONDS) * 1000:6.0f} ms  {line}")

    # Message delivery.

    def sent(self, packet: Packet) -> None:
        way = (packet.sender, packet.receiver)
        if way in self.blocked or way not in self.links:
            self.torn |= {way} & self.links
            return
        (self.held if any(rule(packet) for rule in self.holds) else self.wire).append(packet)

    def take(self, wanted: Callable[[Packet], bool]) -> list[Packet]:
        """Remove the in-flight packets that match `wanted`, and return them in order."""
        taken = [packet for packet in self.wire if wanted(packet)]
        self.wire = [packet for packet in self.wire if not wanted(packet)]
        return taken

    def deliver(self, packet: tuple[str, str, m.Message]) -> None:
        sender, receiver, message = packet
        if self.nodes[receiver].frozen:
            self.held.append(Packet(*packet))
        elif self.nodes[receiver].core is not None:
            self.note(f"{sender} -> {receiver}  {self.describe(message)}")
            super().deliver(packet)

    def run(self, seconds: float, until: Callable[[], bool] | None = None, *, flowing: bool = True) -> bool:
        """Advance the clock by up to `seconds`, stopping early once `until` holds. Return False if `until` was given and never held."""
        end = self.now + seconds
        while True:
            self.maintain_links()
            self.turns()
            if flowing:
                self.flow()
            if until is not None and until():
                return True
            if self.now >= end - STEP_SECONDS / 2:
                return until is None
            self.now += STEP_SECONDS

    # Routes and connections. A connection is one-way: only the dialling member sends on it.

    def cut(self, ways: set[tuple[str, str]]) -> None:
        """Silently drop all messages on the given (sender, receiver) routes; neither side is notified."""
        lost = self.take(lambda packet: (packet.sender, packet.receiver) in ways)
        self.torn |= {(packet.sender, packet.receiver) for packet in lost}
        self.blocked |= ways

    def heal(self) -> None:
        """Unblock all routes, and reopen every connection that lost a message, since TCP never skips data."""
        self.blocked.clear()
        for a, b in sorted(self.torn):
            self.disconnect(a, b)
            self.dial(a, b)
        self.torn.clear()

    def disconnect(self, a: str, b: str) -> None:
        self.held = [packet for packet in self.held if packet[:2] != (a, b)]
        super().disconnect(a, b)

    def break_links(self, node_id: str) -> None:
        """Break all connections of a member, notify both ends, and block reconnection."""
        for way in self.routes_of(node_id):
            self.blocked.add(way)
            self.torn.discard(way)
            self.disconnect(*way)

    def connect(self, node_id: str) -> None:
        """Unblock a member's routes, and reconnect it to all running members."""
        for way in self.routes_of(node_id):
            self.blocked.discard(way)
            self.torn.discard(way)
            if way not in self.links:
                self.dial(*way)

    def crash(self, node_id: str) -> None:
        """Crash a member: its unsynced data is lost and its connections break."""
        self.nodes[node_id].pipeline = None
        for way in self.routes_of(node_id):
            self.torn.discard(way)
            self.disconnect(*way)

    def restart(self, node_id: str) -> None:
        """Boot a member from its disk and reconnect it."""
        self._checked.pop(node_id, None)
        self.nodes[node_id].boot()
        self.connect(node_id)

    def join(self, node_id: str, through: str, *, wants_vote: bool) -> None:
        """Boot a new member with the applied configuration of the member `through`."""
        placed = self.core(through).applied_membership
        self.ids = sorted({*self.ids, node_id})
        member = self.nodes[node_id] = Member(self, node_id, placed)
        member.wants_vote = wants_vote
        self.restart(node_id)

    # Safety invariants.

    def check(self, member: Member, /) -> None:
        """Check election safety, immutable committed entries, and equal states at equal indexes (figure 3 of the Raft paper)."""
        core = member.core
        if core is None:
            return
        super().check(member)
        for index in range(
            max(self._checked.get(member.node_id, 1), core.journal.first_index), core.guard.commit_index + 1
        ):
            entry = core.journal.entry_at(index)
            witness, known = self._committed.setdefault(index, (member.node_id, entry))
            if known != entry:
                raise ViolationError(
                    f"entry {index} was committed on {witness} with term {known[2]}, and {member.node_id} commits "
                    f"another one there, of term {entry[2]}"
                )
            self._checked[member.node_id] = index
        witness, digest = self._digests.setdefault(core.applied_index, (member.node_id, core.state.digest))
        if self.check_digests and digest != core.state.digest:
            raise ViolationError(f"{witness} and {member.node_id} differ at entry {core.applied_index}")
