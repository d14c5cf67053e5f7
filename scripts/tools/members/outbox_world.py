"""A test driver that runs the outbox on a single state machine, with scripted sinks and virtual time."""

import random
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from deskraft.node.delivery.cloudevents import to_public_event
from deskraft.node.delivery.outbox import Abandon, Confirm, Deliver, Execute, Outbox
from deskraft.node.delivery.sink_scheduler import Flight
from deskraft.node.delivery.transports import DELIVERY_SECONDS, Delivered, Delivery, Result, Retry
from deskraft.statemachine.delivery.sinks.model import CreateWebhook, Sink, SinkKind
from deskraft.statemachine.event_log import EventPosition
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.state import State
from scripts.tools.model.builders import FREE_CELL, HOUR, World

HANGS = "hangs"
Answer = Callable[[Delivery], Result | str]  # Returning HANGS makes the delivery time out.


def only_bookings(_sink: Sink, _place: EventPosition, event: Event, _state: State) -> bool:
    return hasattr(event, "booking")


@dataclass
class Desk:
    """A simulated leader and its outbox. `heard` lists every event that a sink accepted, in order, including duplicates."""

    world: World
    answer: Answer = lambda _: Delivered()
    seed: int = 0
    now: float = 0.0
    heard: list[tuple[str, EventPosition]] = field(default_factory=list)
    tried: list[tuple[str, EventPosition, int]] = field(default_factory=list)
    commands: int = 0
    loses: Callable[[], bool] = lambda: False  # Returns True to drop the next command before the log.
    unheard: Callable[[], bool] = lambda: False  # Returns True to lose the outcome of an applied command.
    read_index: Callable[[], int | None] | None = None
    wants: Mapping[SinkKind, Callable[[Sink, EventPosition, Event, State], bool]] = field(
        default_factory=lambda: {"webhook": only_bookings}
    )

    def __post_init__(self) -> None:
        self.begin()

    def begin(self) -> None:
        """Start a fresh outbox, as after a leader change: only the replicated state carries over."""
        self.outbox = Outbox(self.wants, lambda place, event: {"id": place}, random.Random(self.seed))
        self.pending: list[tuple[float, Flight, Result]] = []

    def turn(self, seconds: float = 0.05) -> None:
        """Advance the clock, complete the deliveries that are due, and perform the outbox's next actions."""
        self.now += seconds
        self.world.now_ms += int(seconds * 1000)
        for at, flight, result in [each for each in self.pending if each[0] <= self.now]:
            self.pending.remove((at, flight, result))
            self.outbox.delivered(flight, result, self.now)
        state = self.world.state
        for action in self.outbox.turn(True, state, self.world.now_ms, self.now):
            match action:
                case Deliver():
                    self._try(action.flight, action.delivery)
                case Execute():
                    sink_id, command = action.sink_id, action.command
                    self.commands += 1
                    good = (
                        not self.loses() and self.world.do(command, scope="outbox:").ok and not self.unheard()
                    )
                    self.outbox.executed(sink_id, good, self.now)
                case Confirm():
                    self.outbox.confirmed(state.index if self.read_index is None else self.read_index())
                case Abandon():
                    raise AssertionError("this one leads")

    def _try(self, flight: Flight, delivery: Delivery) -> None:
        self.tried.append((flight.sink_id, flight.place, flight.attempt))
        result = self.answer(delivery)
        if isinstance(result, str):
            self.pending.append((self.now + DELIVERY_SECONDS, flight, Retry("no end within 10 s")))
            return
        if isinstance(result, Delivered):
            self.heard.append((flight.sink_id, flight.place))
        self.pending.append((self.now + 0.01, flight, result))

    def run(self, seconds: float, step: float = 0.05) -> None:
        for _ in range(int(seconds / step)):
            self.turn(step)


def with_hooks(*names: str) -> World:
    world = World()
    for name in names:
        hook = CreateWebhook(name, "https://hooks.example/", "", (), (), f"kid.{name}")
        assert world.do(hook, session="s-root").ok
    return world


def book(world: World) -> EventPosition:
    """Make one more booking and return the position of its event."""
    number = len(world.state.bookings.by_id)
    start = FREE_CELL + HOUR * (number // 6)
    outcome = world.book(f"b{number}", f"A{1 + number % 6}", start, grid=world.grid((start, 14)))
    assert outcome.ok, outcome
    return outcome.index, outcome.position


def wanted(world: World, after: EventPosition) -> list[EventPosition]:
    """Return the positions of the booking events after `after`, all of which a booking sink must receive."""
    return [row[:2] for row in world.state.feed.after(after, 10**6) if hasattr(row[2], "booking")]


def misordered(state: State, heard: list[tuple[str, EventPosition]]) -> list[str]:
    """Describe each event whose first delivery came after that of a later event with the same sink and subject."""
    events = {row[:2]: row[2] for row in state.feed.after((0, 0), 10**6)}
    latest: dict[tuple[str, str], EventPosition] = {}
    found = []
    for sink_id, place in dict.fromkeys(heard):
        subject = (sink_id, to_public_event(events[place]).subject)
        if place < latest.get(subject, (0, 0)):
            found.append(f"{sink_id}: {place} after {latest[subject]}")
        latest[subject] = max(place, latest.get(subject, (0, 0)))
    return found
