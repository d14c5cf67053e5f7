"""The production outbox in simulated clusters, with sinks that fail, hang, go offline and recover while leaders crash.

Every member drives a `node.delivery.outbox.Outbox` in virtual time, as `node.delivery.runner` does; all members share the
simulated sinks. During the run, the outbox's memory use must stay bounded. At the end of the fault-free phase, each sink must
have received exactly the committed events (ignoring duplicates by id), in log order for each subject, and no event may still
await a retry. Dead letters are allowed only for an account that used more than its share of a full retry table.

Sinks fail for a few seconds at a time, and an event fails only on its first attempt, so that the retry backoffs fit into the
fault-free phase.
"""

from deskraft.node.delivery.cloudevents import to_public_event
from deskraft.node.delivery.outbox import Abandon, Confirm, Deliver, Execute, Outbox
from deskraft.node.delivery.sink_scheduler import MAX_AHEAD, MAX_WIDTH
from deskraft.node.delivery.transports import Delivered, Result, Retry
from deskraft.statemachine import limits
from deskraft.statemachine.accounts.users.model import ERASED
from deskraft.statemachine.delivery.sinks.eviction import account_of
from deskraft.statemachine.delivery.sinks.model import Settle, SinkChanged
from deskraft.statemachine.event_log import EventPosition
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command, Envelope, Event, encode_envelope
from deskraft.statemachine.state import State
from scripts.tools.members.virtual import ViolationError
from scripts.tools.simulator.events import stream
from scripts.tools.simulator.member import SimNode
lazy from scripts.tools.simulator.world import World

POLL_SECONDS = 0.1
# The backoff cap for an offline sink; production's minute would outlast the fault-free phase.
AWAY_CAP_SECONDS = 4.0
TIME_LIMIT_SECONDS = 3.0  # The timeout of a delivery attempt; production uses ten seconds.
ANSWER_SECONDS = 2.0
LOST_ANSWER_SHARE = 0.05  # The probability that a sink accepts an event but its response is lost.
PHASE_SECONDS = (0.5, 3.0)
# The bound on events in an outbox's memory. It uses the production limits, even in runs with small limits.
MAX_KEPT = MAX_AHEAD + limits.MAX_HELD_EVENTS + MAX_WIDTH
MODES = ("well", "well", "failing", "hanging", "away")
KINDS = ("mail", "broker")  # The sinks that the leader opens automatically.


class Sinks:
    """The simulated event sinks. `heard` lists every event that they received, in order."""

    def __init__(self, world: World) -> None:
        self._world = world
        self.rng = stream(world.seed, "sinks")
        self.heard: list[tuple[str, EventPosition, Event]] = []
        # Each event's subject as a leader first saw it, which is usually before any erasure anonymised it.
        self._subjects: dict[EventPosition, str] = {}
        self._noted: EventPosition = (0, 0)
        self._last_count = 0  # The length of `heard` at the previous `catching_up` call.
        self._modes = dict.fromkeys(KINDS, "well")
        self._tokens = 0
        self.settled_at = float("-inf")  # When a leader last proposed to record its delivery progress.
        # The (sink, event) pairs that may become dead letters.
        self._over_share: set[tuple[str, EventPosition]] = set()

    def start(self) -> None:
        """Start switching the sinks between failure modes at random, if this run has sinks."""
        if self._world.settings.sinks:
            self._change()

    def _change(self) -> None:
        if self._world.calm:
            self._modes = dict.fromkeys(KINDS, "well")
            return
        self._modes = {kind: self.rng.choice(MODES) for kind in KINDS}
        self._world.at(self.rng.uniform(*PHASE_SECONDS), self._change)

    def attend(self, node: SimNode) -> None:
        """Start an outbox for a member that has just booted, if this run has sinks."""
        if self._world.settings.sinks:
            desk = Desk(self, node)
            self._world.at(self.rng.uniform(0, POLL_SECONDS), desk.tick)

    def token(self) -> int:
        """Return a request id that is unique within this run."""
        self._tokens += 1
        return 10**9 + self._tokens

    def request(self, action: Deliver) -> tuple[float, Result]:
        """Simulate one delivery attempt, and return the sink's response time in seconds and its result."""
        sink_id, place = action.delivery.sink.id, action.flight.place
        mode = "well" if self._world.calm else self._modes[sink_id]
        soon = self.rng.uniform(0.001, 0.1)
        if mode == "away":
            return soon, Retry("away", away=True)
        if mode == "failing" and action.flight.attempt == 1:
            return soon, Retry("fails")
        if mode == "hanging" and action.flight.attempt == 1:
            return TIME_LIMIT_SECONDS, Retry("hangs")
        self.heard.append((sink_id, place, action.flight.event))
        if self.rng.random() < LOST_ANSWER_SHARE and action.flight.attempt == 1 and not self._world.calm:
            return TIME_LIMIT_SECONDS, Retry("hangs")
        return soon, Delivered()

    def note(self, state: State) -> None:
        """Record the subjects of the new events in a leader's state, before an erasure can anonymise them."""
        for index, position, event in state.feed.after(self._noted, 10**9):
            self._noted = (index, position)
            self._subjects[self._noted] = to_public_event(event).subject

    def note_settlement(self, state: State, command: Settle) -> None:
        """Permit a mail dead letter if its account still fills half of a full retry table while another account's event waits."""
        self.settled_at = self._world.now
        held = state.outbox.held[command.sink_id]
        if not command.buried or command.sink_id != "mail" or len(held) < limits.MAX_HELD_EVENTS:
            return
        cursor = state.outbox.sinks[command.sink_id].cursor
        waiting = {account_of(event) for *_, event in state.feed.after(cursor, 10**9)} - {""}
        for position in held.keys() & {letter.place for letter in command.buried}:
            account = account_of(held[position].event)
            older = sum(other < position and account_of(row.event) == account for other, row in held.items())
            if account and waiting - {account} and 2 * older >= len(held):
                self._over_share.add((command.sink_id, position))

    def catching_up(self) -> bool:
        """Return whether a sink is still behind and some event has been delivered since the previous call."""
        before, self._last_count = self._last_count, len(self.heard)
        leaders = (
            n.core.state for n in self._world.nodes.values() if n.core is not None and n.core.guard.leading
        )
        state = next(leaders, None)
        behind = state is not None and any(
            sink.cursor != state.feed.last or state.outbox.held[kind]
            for kind, sink in state.outbox.sinks.items()
        )
        return behind and self._last_count > before

    def check(self) -> None:
        """Check the deliveries to every sink at the end of the run, and raise ViolationError if they are wrong."""
        if not self._world.settings.sinks:
            return
        state = next(
            node.core.state
            for node in self._world.nodes.values()
            if node.core is not None and node.core.guard.leading
        )
        for kind in KINDS:
            if kind not in state.outbox.sinks:
                raise ViolationError(f"the sink {kind} was never opened")
            self._check(state, kind)

    def _check(self, state: State, kind: str) -> None:
        heard: dict[EventPosition, Event] = {}
        for sink_id, place, event in self.heard:
            if sink_id == kind and not _same(heard.setdefault(place, event), event):
                raise ViolationError(f"{kind} received two things under the name {place}")
        committed = {row[:2]: row[2] for row in state.feed.after((0, 0), 10**9)}
        begins = next(
            (
                place[0]
                for place, event in committed.items()
                if isinstance(event, SinkChanged) and (event.sink_id, event.what) == (kind, "opened")
            ),
            0,
        )
        expected = {
            place: event for place, event in committed.items() if kind == "broker" or place[0] >= begins
        }
        sink = state.outbox.sinks[kind]
        if sink.cursor != state.feed.last or state.outbox.held[kind] or sink.missed:
            raise ViolationError(
                f"{kind} is not caught up with: {sink.cursor} of {state.feed.last}, {len(state.outbox.held[kind])} held back"
            )
        letters = state.outbox.dead_letters[kind]
        for place, letter in letters.items():
            if (kind, place) not in self._over_share:
                raise ViolationError(f"{kind} gave up {place} without cause: {letter.why}")
        for place, event in expected.items():
            if place not in heard and place not in letters:
                raise ViolationError(f"{kind} never received {place}: {type(event).__name__}")
        for place, event in heard.items():
            if place not in committed or not _same(committed[place], event):
                raise ViolationError(f"{kind} received {place}, which was never committed")
        # Several erased users share the subject `users/erased`, so check the order per original subject.
        latest: dict[tuple[str, str], EventPosition] = {}
        for place, event in heard.items():
            reported, subject = to_public_event(event).subject, self._subjects[place]
            if subject == f"users/{ERASED}":
                continue  # The user was erased before any leader recorded the subject.
            if place < latest.get((reported, subject), (0, 0)):
                raise ViolationError(
                    f"{kind} received {reported}, which was {subject}, in another order than that of the log"
                )
            latest[reported, subject] = place


def _same_type(one: object, other: object) -> bool:
    # A separate function, because mypy needs seconds to narrow two event unions.
    return type(one) is type(other)


def _same(one: Event, other: Event) -> bool:
    """Return whether two events have the same type and time. User ids are ignored, because an erasure may have anonymised them."""
    return (
        _same_type(one, other)
        and one.at_ms == other.at_ms
        and to_public_event(one).type == to_public_event(other).type
    )


class Desk:
    """Drives the outbox of one member process; the simulated counterpart of `node.delivery.runner`."""

    def __init__(self, sinks: Sinks, node: SimNode) -> None:
        self._sinks = sinks
        self._node = node
        self._world = node.world
        self._pipeline = node.pipeline
        wants = dict.fromkeys(KINDS if self._world.settings.sinks else (), lambda *_: True)
        self.outbox = Outbox(wants, lambda *_: {}, sinks.rng, AWAY_CAP_SECONDS)  # type: ignore[arg-type]  # KINDS holds valid sink kinds
        self._leading = 0  # Incremented when leadership ends, to discard responses from earlier terms.

    def tick(self) -> None:
        """Run one outbox turn and schedule the next, for as long as this process is running."""
        node, core = self._node, self._node.core
        if node.pipeline is not self._pipeline or core is None:
            return
        self._world.at(POLL_SECONDS, self.tick)
        if node.paused:
            return
        leads = core.own_term_applied() and not core.draining
        if leads:
            self._sinks.note(core.state)
        for action in self.outbox.turn(leads, core.state, core.now_ms(), self._world.now):
            match action:
                case Deliver():
                    self._deliver(action)
                case Execute():
                    self._execute(action.sink_id, action.command)
                case Confirm():
                    self._confirm()
                case Abandon():
                    self._leading += 1
        for dispatch in self.outbox.dispatches.values():
            if dispatch.kept > MAX_KEPT:
                raise ViolationError(f"the outbox of {node.node_id} keeps {dispatch.kept} events")

    def _later(self, seconds: float, action: object) -> None:
        """Schedule `action`, but drop it if the process crashes or loses leadership first. A paused process runs it on resuming."""
        leading = self._leading
        assert callable(action)

        def act() -> None:
            if self._node.pipeline is not self._pipeline or self._leading != leading:
                return
            if self._node.paused:
                self._world.at(self._node.paused_until - self._world.now, act)
                return
            action()

        self._world.at(seconds, act)

    def _deliver(self, action: Deliver) -> None:
        seconds, result = self._sinks.request(action)
        self._later(seconds, lambda: self.outbox.delivered(action.flight, result, self._world.now))

    def _execute(self, sink_id: str, command: Command) -> None:
        node, core = self._node, self._node.core
        assert core is not None
        if isinstance(command, Settle):
            self._sinks.note_settlement(core.state, command)
        request_id = self._sinks.token()
        ended: list[bool] = []

        def end(good: bool) -> None:
            if not ended:
                ended.append(good)
                self.outbox.executed(sink_id, good, self._world.now)

        def result(outcome: Outcome | None, _failure: str) -> None:
            end(outcome is not None and outcome.ok)

        node.results[request_id] = result
        key = f"outbox-{request_id}"
        envelope = Envelope(request_id, "outbox:", key, b"", 15_000, core.now_ms() + 7_000, "", command)
        if not core.execute(request_id, encode_envelope(envelope, core.state.version), ANSWER_SECONDS):
            end(False)
        self._later(0.0, node.turn)
        self._later(ANSWER_SECONDS + 1, lambda: end(False))

    def _confirm(self) -> None:
        node, core = self._node, self._node.core
        assert core is not None
        token = self._sinks.token()
        ended: list[int | None] = []

        def end(index: int | None) -> None:
            if not ended:
                ended.append(index)
                self.outbox.confirmed(index)

        node.reads[token] = lambda _state, index: end(index)
        core.read(token)
        self._later(0.0, node.turn)
        self._later(ANSWER_SECONDS, lambda: end(None))
