"""The cluster of a scenario: its clock, network and disks advance only on command.

Nothing is left to chance. Messages lie on `wire` in the order in which they were sent; timers do not draw (`member.Patience`). What no
step of a scenario may ever break is checked after every turn (`World.check`): one leader in a term, committed entries stay as they are,
one digest at one index.
"""

from __future__ import annotations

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
    """All members, the clock, and what is on the way."""

    def __init__(self, tamper: Callable[[Core], None] | None = None) -> None:
        super().__init__()
        self.patience: list[str] = []
        self.holds: list[Callable[[Packet], bool]] = []
        # ways on which something was lost that nobody has noticed yet
        self.torn: set[tuple[str, str]] = set()
        self.answers: dict[int, Outcome] = {}
        self.failures: dict[int, Failure] = {}
        self.reads: dict[int, frozenset[str]] = {}
        self.changes: dict[int, Changed] = {}
        self.trace: list[str] = []
        self.describe: Callable[[m.Message], str] = str
        self.tamper = tamper or (lambda _core: None)
        self.ungated = False  # a control: effects leave before what they rest on is on the disk
        self.check_digests = True
        self._committed: dict[int, tuple[str, Entry]] = {}
        self._checked: dict[str, int] = {}
        self._digests: dict[int, tuple[str, bytes]] = {}
        self._patched: list[tuple[Any, str, Any]] = []
        # so that logs are shown from their first entry
        self.patch(pipeline, "FIRST_SNAPSHOT_ENTRIES", NEVER)
        random.seed(0)  # the library's own timers; they never fire, because it sees nobody then

    def patch(self, module: Any, name: str, value: Any) -> None:
        """Another value for a constant of the shipped code, until `close`."""
        self._patched.append((module, name, getattr(module, name)))
        setattr(module, name, value)

    def close(self) -> None:
        """Put back what holds for the whole process."""
        while self._patched:
            setattr(*self._patched.pop())
        engine.set_clock(time.monotonic)

    def found(self, count: int) -> None:
        """That many members, new and connected."""
        self.ids = [f"n{number + 1}" for number in range(count)]
        self.patience = self.patience or list(self.ids)
        self.nodes = {node_id: Member(self, node_id, initial_configuration(self.ids)) for node_id in self.ids}
        for member in self.nodes.values():
            member.boot()
        self.maintain_links()

    def wall_ms(self) -> int:
        """What a right clock shows."""
        return NOW_MS + round((self.now - START_SECONDS) * 1000)

    def note(self, line: str) -> None:
        self.trace.append(f"{(self.now - START_SECONDS) * 1000:6.0f} ms  {line}")

    # Messages.

    def sent(self, packet: Packet) -> None:
        way = (packet.sender, packet.receiver)
        if way in self.blocked or way not in self.links:
            self.torn |= {way} & self.links
            return
        (self.held if any(rule(packet) for rule in self.holds) else self.wire).append(packet)

    def take(self, wanted: Callable[[Packet], bool]) -> list[Packet]:
        """Take these off the wire, in order."""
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
        """Time passes; True as soon as the condition holds."""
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

    # Ways and connections. A connection is one-way: whoever dials sends.

    def cut(self, ways: set[tuple[str, str]]) -> None:
        """What is sent on these ways is lost, and nobody notices."""
        lost = self.take(lambda packet: (packet.sender, packet.receiver) in ways)
        self.torn |= {(packet.sender, packet.receiver) for packet in lost}
        self.blocked |= ways

    def heal(self) -> None:
        """All ways are open; a connection that lost something breaks and is made anew, as TCP does it."""
        self.blocked.clear()
        for a, b in sorted(self.torn):
            self.disconnect(a, b)
            self.dial(a, b)
        self.torn.clear()

    def disconnect(self, a: str, b: str) -> None:
        self.held = [packet for packet in self.held if packet[:2] != (a, b)]
        super().disconnect(a, b)

    def break_links(self, node_id: str) -> None:
        """All connections of a member break, everybody notices, and none can be made for now."""
        for way in self.routes_of(node_id):
            self.blocked.add(way)
            self.torn.discard(way)
            self.disconnect(*way)

    def connect(self, node_id: str) -> None:
        """All connections of a member are made anew, to those that live."""
        for way in self.routes_of(node_id):
            self.blocked.discard(way)
            self.torn.discard(way)
            if way not in self.links:
                self.dial(*way)

    def crash(self, node_id: str) -> None:
        """A process dies with all that was not on its disk."""
        self.nodes[node_id].pipeline = None
        for way in self.routes_of(node_id):
            self.torn.discard(way)
            self.disconnect(*way)

    def restart(self, node_id: str) -> None:
        """A process starts with what is on its disk, and connects."""
        self._checked.pop(node_id, None)
        self.nodes[node_id].boot()
        self.connect(node_id)

    def join(self, node_id: str, through: str, *, wants_vote: bool) -> None:
        """A new member starts with the configuration that another one shows it."""
        placed = self.core(through).applied_membership
        self.ids = sorted({*self.ids, node_id})
        member = self.nodes[node_id] = Member(self, node_id, placed)
        member.wants_vote = wants_vote
        self.restart(node_id)

    # What must never be.

    def check(self, member: Member, /) -> None:
        """Election safety, committed entries stay, equal states at equal indexes (the Raft paper, figure 3)."""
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
