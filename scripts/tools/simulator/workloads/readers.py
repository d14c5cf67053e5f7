"""Simulated readers of the event feed. Each follows one member, resumes on another, and records the events that it receives.

Readers start and resume through the code that serves HTTP streams (`api.delivery.events.hub.first_message`, `EventLog.after`).
They use their own random stream, so they do not change the run. The final check requires that each reader received exactly the
members' feed: no event is missing, duplicated, reordered or altered, and every event belongs to a committed entry.
"""

from itertools import pairwise

from deskraft.api.delivery.events.hub import first_message
from deskraft.statemachine.accounts.users.model import AccountErased
from deskraft.statemachine.event_log import BEGINNING, EventLog, EventPosition, LoggedEvent
from scripts.tools.members.virtual import ViolationError
from scripts.tools.simulator.events import stream
from scripts.tools.simulator.member import SimNode
lazy from scripts.tools.simulator.world import World

READERS = 4
READ_EVERY_SECONDS = 0.25
MOVE_SHARE = 0.2
BATCH_EVENTS = 8


class _Reader:
    """One feed reader: its current member, its position in the feed, and the events that it has received."""

    def __init__(self, number: int) -> None:
        self.name = f"reader {number}"
        self.node: SimNode | None = None
        self.boots = -1
        self.place: EventPosition = BEGINNING
        self.received: list[LoggedEvent] = []


class Readers:
    """All simulated feed readers of a run, and the check of the events that they received."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._rng = stream(world.seed, "readers")
        self._readers = [_Reader(number) for number in range(READERS)]
        self._complaints: list[str] = []
        self.moves = 0

    def start(self) -> None:
        """Start every reader at the beginning of the feed."""
        for reader in self._readers:
            self._later(reader)

    def _later(self, reader: _Reader) -> None:
        delay = self._rng.expovariate(1 / READ_EVERY_SECONDS)
        self._world.at(delay, lambda: self._turn(reader))

    def _turn(self, reader: _Reader) -> None:
        self._later(reader)
        node = reader.node
        lost = node is None or node.core is None or node.boots != reader.boots
        if lost or self._rng.random() < MOVE_SHARE:
            self._connect(reader)
        elif node is not None and node.core is not None and self._may_serve(node):
            self._read(reader, node.core.state.feed)

    def _may_serve(self, node: SimNode) -> bool:
        return node.core is not None and self._world.now >= node.paused_until

    def _connect(self, reader: _Reader) -> None:
        """Resume the reader on a random member, provided that the member has applied the entry at the reader's position."""
        reader.node = None
        node = self._world.nodes[self._rng.choice(self._world.ids)]
        core = node.core
        if core is None or not self._may_serve(node):
            return
        asked = reader.place
        if core.applied_index < asked[0]:
            return  # Retry later, as a real request would wait for its read index.
        begins, message = first_message(asked, core.state.feed)
        if b"event: reset" in message:
            self._complain(f"{reader.name} learns from {node.node_id} that its place {asked} is unknown")
            return
        reader.place, reader.node, reader.boots = begins, node, node.boots
        self.moves += 1

    @staticmethod
    def _read(reader: _Reader, feed: EventLog, limit: int = BATCH_EVENTS) -> None:
        batch = feed.after(reader.place, limit)
        reader.received += batch
        if batch:
            reader.place = batch[-1][:2]

    def _complain(self, text: str) -> None:
        self._complaints.append(text)

    def check(self, feed: EventLog) -> None:
        """Check each reader's events against `feed`, the converged members' feed. Raise ViolationError on a mismatch."""
        committed = self._world.checker.has_committed
        if feed.last is None:
            self._complain("it is empty")
        for reader in self._readers:
            self._read(reader, feed, len(feed))
            wanted = feed.after(BEGINNING, len(feed))
            if (received := _without_erased(reader.received, feed)) != (
                wanted := _without_erased(wanted, feed)
            ):
                self._complain(f"{reader.name} received {_departure(received, wanted)}")
            for index, position, _ in reader.received:
                if not committed(index):
                    self._complain(f"{reader.name} received {index}.{position}, which is not committed")
        if self._complaints:
            for text in self._complaints:
                self._world.note(text)
            raise ViolationError(f"the feed: {self._complaints[0]}")


def _without_erased(received: list[LoggedEvent], feed: EventLog) -> list[LoggedEvent]:
    """Return the events with since-erased users purged from them, so that they can be compared with the current feed."""
    erased = [
        event.user_id for _, _, event in feed.after(BEGINNING, len(feed)) if isinstance(event, AccountErased)
    ]
    if not erased or any(one[:2] >= other[:2] for one, other in pairwise(received)):
        return received
    kept = EventLog()
    for row in received:
        kept.append(row)
    for user_id in erased:
        kept.purge(user_id, addresses=True)
    return kept.after(BEGINNING, len(received))


def _departure(received: list[LoggedEvent], wanted: list[LoggedEvent]) -> str:
    for one, other in zip(received, wanted, strict=False):
        if one != other:
            return f"{one[0]}.{one[1]} where {other[0]}.{other[1]} stands"
    return f"{len(received)} events of {len(wanted)}"
