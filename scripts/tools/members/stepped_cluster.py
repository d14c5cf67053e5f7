"""A cluster with a manual clock and on-demand message delivery; the base class for directed tests and scenarios."""

from typing import NamedTuple

from deskraft.node.raft import engine
from deskraft.node.raft import messages as m
from deskraft.node.raft.core import Core
from scripts.tools.members.virtual import SteppedMember, ViolationError

START_SECONDS = 100.0
STEP_SECONDS = 0.01
MESSAGE_LIMIT = 20_000  # More messages than this without a clock step count as a livelock.


class Packet(NamedTuple):
    """A message in flight."""

    sender: str
    receiver: str
    message: m.Message


class SteppedCluster[MemberT: SteppedMember]:
    """Stepped members and their connections. A connection is one-way: only the dialling member sends on it."""

    def __init__(self) -> None:
        self.now = START_SECONDS
        self.ids: list[str] = []
        self.nodes: dict[str, MemberT] = {}
        self.wire: list[Packet] = []  # Messages in flight, in send order.
        self.held: list[Packet] = []
        self.links: set[tuple[str, str]] = set()  # established connections
        self.blocked: set[tuple[str, str]] = set()  # routes that cannot be dialled
        self.leaders: dict[int, str] = {}  # The leader's id for each term.
        self._checked_at: dict[str, tuple[Core, int]] = {}
        engine.set_clock(self.clock)

    def clock(self) -> float:
        return self.now

    def core(self, node_id: str) -> Core:
        return self.nodes[node_id].alive

    def cores(self) -> list[Core]:
        """Return the cores of the running members."""
        return [node.core for node in self.nodes.values() if node.core is not None]

    def note(self, line: str) -> None:
        """Record a trace line. The default implementation discards it."""

    def turns(self) -> None:
        for node in self.nodes.values():
            node.turn()

    def deliver(self, packet: tuple[str, str, m.Message]) -> None:
        """Deliver one message and let the receiver send its replies."""
        sender, receiver, message = packet
        self.nodes[receiver].receive(sender, message)

    def flow(self, limit: int = MESSAGE_LIMIT) -> int:
        """Deliver in order until the wire is empty; return the number of messages."""
        for count in range(limit):
            if not self.wire:
                return count
            self.deliver(self.wire.pop(0))
        raise ViolationError(f"still talking after {limit} messages at one moment")

    def routes_of(self, node_id: str) -> list[tuple[str, str]]:
        """Return the (sender, receiver) routes between a member and every other member, in both directions."""
        others = [other for other in self.ids if other != node_id]
        return [route for other in others for route in ((node_id, other), (other, node_id))]

    def dial(self, a: str, b: str) -> bool:
        """Connect `a` to `b` with a handshake. Return False if `b` rejects `a` or either member is down."""
        dialler, listener = self.nodes[a].core, self.nodes[b].core
        if dialler is None or listener is None:
            return False
        introduction = dialler.introduction()
        verdict = listener.check_admission(introduction)
        dialler.greeted(b, verdict)
        if verdict.code:
            return False
        self.links.add((a, b))
        listener.introduced(a, introduction)
        dialler.link_up(b)
        return True

    def disconnect(self, a: str, b: str) -> None:
        """Break the connection from `a` to `b`, and notify both members."""
        self.links.discard((a, b))
        self.wire = [packet for packet in self.wire if packet[:2] != (a, b)]
        if (core := self.nodes[a].core) is not None:
            core.link_down(b)
        if (core := self.nodes[b].core) is not None:
            core.peer_silent(a)

    def maintain_links(self) -> None:
        """Close the connections that the configuration forbids and dial the members that it lists, as the real transport does."""
        for node_id, node in sorted(self.nodes.items()):
            core = node.core
            if core is None or node.frozen:
                continue
            if self._checked_at.get(node_id) != (core, core.configuration_version):
                self._checked_at[node_id] = (core, core.configuration_version)
                for a, b in sorted(self.links):
                    if b == node_id and core.check_admission(core.introductions[a]).code:
                        self.note(f"{b} closes the connection of {a}")
                        self.disconnect(a, b)
            for other in core.addresses():
                route = (node_id, other)
                if other in self.nodes and route not in self.links and route not in self.blocked:
                    self.dial(*route)

    def check(self, node: MemberT, /) -> None:
        """Check election safety after a member's turn: raise ViolationError if a term has two leaders."""
        if (core := node.core) is not None and core.guard.leading:
            first = self.leaders.setdefault(core.guard.term, node.node_id)
            if first != node.node_id:
                raise ViolationError(f"two leaders in term {core.guard.term}: {first} and {node.node_id}")
