"""The basic workload: clients that book, cancel and read through random members.

Clients retry with the same idempotency key when an outcome is unknown, and make both linearizable and stale reads. Each user
has one session, which moves between members and carries the highest log index that it has seen.
"""

from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass

import msgspec

from deskraft.node.raft.refusals import PROVISIONAL
from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.accounts.security_log.model import Origin
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.booking.bookings.model import Booking, BookSeat, CancelBooking, DayGrid
from deskraft.statemachine.cluster.bootstrap.model import BirthCluster
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command, Envelope, attributed, encode_envelope
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import NewSpace, Seat
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import needed
from scripts.tools.checkers.history import Book, Cancel, ReadSeat, ReadUser, Request
from scripts.tools.members.virtual import EPOCH_MS, ViolationError
from scripts.tools.simulator.events import stream
from scripts.tools.simulator.member import SimNode
from scripts.tools.simulator.settings import Settings
lazy from scripts.tools.simulator.world import World

BOOTSTRAP_AT = 1.5
READ_SHARE = 0.25
CANCEL_SHARE = 0.2
# The start of the first bookable day, in five-minute cells.
FIRST_DAY: int = (EPOCH_MS // 300_000 // 288 + 2) * 288
DAY_CELLS = 24 * 8
STALE_SHARE = 0.3  # The fraction of reads that allow stale data.
FLOOR_SHARE = 0.7  # The fraction of stale reads that require the highest index that their session has seen.
FLOOR_WAITS = 20  # How often a stale read retries to find a member that has reached its minimum index.
# Every linearizable read is checked against this many of the latest acknowledged operations; the final check covers all of them.
MUST_SEE = 100


@dataclass
class Operation:
    """One client operation of the history."""

    key: str
    kind: str
    command: Command
    invoked_at: float
    cell: int = 0
    seat: str = ""
    again: tuple[str, ...] = ("not-born", "rules-changed")  # Outcome codes that make the client retry.
    # The highest log index that any client had seen at invocation, for checking real-time order.
    floor: int = 0
    attempts: int = 0
    user: str = ""
    number: int = -1  # The operation's index in `Witness.history`, or -1 if it is not recorded there.
    outcome: Outcome | None = None
    done_at: float | None = None
    origin: Origin | None = None
    scope: str = ""  # The scope of the idempotency key.
    in_doubt: bool = False  # True once an attempt has had an unknown outcome.
    via: str = ""  # The member that gets every attempt; "" picks a random member each time.


def preparations(settings: Settings, now: float) -> Iterator[Operation]:
    """Yield the setup operations in order: bootstrap the cluster, then register and log in each user."""
    seats = tuple(Seat(f"A{number}", f"A{number}") for number in range(settings.seats))
    space = NewSpace("hq", "HQ", "UTC", 0, 1440, 60, seats)
    yield Operation("birth", "birth", BirthCluster("admin", "admin", "admin", "hash", (space,)), now)
    for user in users_of(settings):
        yield Operation(f"register-{user}", "register", RegisterUser(user, user, user, "hash"), now)
        yield Operation(f"login-{user}", "login", OpenSession(f"s-{user}", user, "hash", "", 10**10), now)


def users_of(settings: Settings) -> list[str]:
    """Return the ids of the basic workload's users."""
    return [f"u{number + 1}" for number in range(settings.users)]


class Clients:
    """The simulated clients, which submit operations with retries and check the responses."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._rng = stream(world.seed, "clients")
        self.operations: list[Operation] = []
        self._acknowledged: deque[Operation] = deque(maxlen=MUST_SEE)
        self.reads_checked = 0
        self.prepared = False  # True once every user has logged in.
        self._next_id = 0
        self._users = users_of(world.settings)

    def _new_id(self) -> int:
        self._next_id += 1
        return self._next_id

    def start(self) -> None:
        """Schedule the bootstrap and the users' logins, followed by the workload."""
        self._world.at(
            BOOTSTRAP_AT, lambda: self._prepare(preparations(self._world.settings, self._world.now))
        )

    def _prepare(self, left: Iterator[Operation]) -> None:
        operation = next(left, None)
        if operation is None:
            self.prepared = True
            self._operate()
        else:
            self.begin(operation, "x", "", lambda: self._prepare(left))

    def begin(
        self, operation: Operation, scope: str, session_id: str, then: Callable[[], None] | None = None
    ) -> None:
        """Submit an operation and retry until it has an outcome; then call `then`."""
        operation.scope = scope
        self._noted(operation)
        self._attempt(operation, scope, session_id, then)

    def _noted(self, operation: Operation) -> None:
        operation.floor = self._world.checker.newest_seen
        request = self._request_of(operation)
        if request is not None:
            operation.number = self._world.witness.asked(operation.user, request)
        self.operations.append(operation)

    @staticmethod
    def _request_of(operation: Operation) -> Request | None:
        """Return the operation as a history request, or None if the history omits it. A new booking's id is filled in from the response."""
        match operation.command:
            case BookSeat(space_id="hq", seat_id=seat, start_cell=cell, slots=slots, grid=grid):
                return Book(operation.user, seat, cell, cell + slots * grid.slot_cells)
            # Only this workload sets `seat`, so this skips the cancellations of the `product` workload.
            case CancelBooking(booking_id=booking) if operation.seat:
                return Cancel(operation.user, operation.seat, booking)
        return None

    def _some_node(self) -> SimNode:
        return self._world.nodes[self._rng.choice(self._world.ids)]

    def _attempt(
        self, operation: Operation, scope: str, session_id: str, then: Callable[[], None] | None
    ) -> None:
        """Make one attempt through a random node. Retry with the same idempotency key if the outcome is unknown or the node is unavailable."""
        world = self._world
        if world.checker.began_anew:
            return  # All disks were lost, so the cluster that this request was for no longer exists.
        operation.attempts += 1
        again = self._rng.uniform(0.05, 0.5)
        node = world.nodes[operation.via] if operation.via else self._some_node()

        def retry() -> None:
            self._attempt(operation, scope, session_id, then)

        if node.core is None or world.now < node.paused_until:
            world.at(again, retry)
            return
        request_id = self._new_id()
        command = operation.command
        # A real node generates a new booking id for every attempt that it receives.
        if isinstance(command, BookSeat):
            command = msgspec.structs.replace(
                command, booking_id=f"{command.booking_id}.{operation.attempts}"
            )
        version = node.core.state.version
        if needed(command, version) > version:  # `node.member` would reject this command with "not-yet".
            world.at(again, retry)
            return
        envelope = encode_envelope(
            attributed(
                Envelope(request_id, scope, operation.key, b"f", 86_400_000, 1 << 50, session_id, command),
                operation.origin if version > 1 else None,
            ),
            version,
        )
        finished = False

        def result(outcome: Outcome | None, failure: str) -> None:
            nonlocal finished
            if failure == "no-room":
                world.scarcity.refuses(operation)
            if finished:
                return
            finished = True
            operation.in_doubt |= failure in ("unknown", "lost")
            if outcome is None or outcome.code in operation.again:
                world.at(again, retry)
                return
            if operation.number >= 0 and node.core is not None:
                outcome = world.archives.resolved(node.core.state, command, outcome)
            self.answered(operation, outcome)
            if then is not None:
                then()

        node.results[request_id] = result
        if not node.core.execute(request_id, envelope, world.settings.request_seconds):
            world.at(again, retry)
            return
        world.at(0.0, node.turn)
        world.at(3.0, lambda: result(None, "lost"))  # Time out, in case the node crashes before responding.

    def answered(self, operation: Operation, outcome: Outcome) -> None:
        """Record and check an operation's outcome. Raise ViolationError if the operation already has a different outcome."""
        if operation.outcome is not None:
            if operation.outcome != outcome:
                raise ViolationError(f"{operation.key} was answered twice: {operation.outcome} and {outcome}")
            return
        operation.outcome, operation.done_at = outcome, self._world.now
        self._world.note(f"{operation.key} {outcome.code} at {outcome.index}.{outcome.position}")
        if operation.number >= 0:
            self._world.witness.answered(operation.number, outcome)
        self._world.checker.answered(operation, outcome.index)
        self._world.scarcity.answers(operation)
        if outcome.ok:
            self._acknowledged.append(operation)
        if self._world.settings.reads_after_answers and not self._world.calm:
            self._world.at(0.0, self._read_everywhere)

    def settle_refusals(self, state: State) -> None:
        """Raise ViolationError if an operation was carried out although its client got a final refusal.

        As the API guide says, an uncached refusal is not final after an attempt with an unknown outcome. That client repeats its
        key here, and so gets the cached outcome if there is one.
        """
        for operation in self.operations:
            refusal = operation.outcome
            if refusal is None or refusal.code not in PROVISIONAL:
                continue
            if (outcome := state.outcome_of(operation.scope, operation.key)) is None:
                continue
            if not operation.in_doubt:
                raise ViolationError(
                    f"{operation.key} was refused with {refusal.code}, and then got {outcome.code}"
                )
            operation.outcome = outcome

    def _read_everywhere(self) -> None:
        """Read from every running member now, to hit the brief window in which only one member has seen a commit.

        That member may be a follower, ahead of the leader. Reads at random times rarely fall into this window.
        """
        world = self._world
        for node in world.nodes.values():
            if node.core is not None and world.now >= node.paused_until:
                self._linearizable(node, -1)

    def _operate(self) -> None:
        world, rng = self._world, self._rng
        if world.calm:
            return
        world.at(rng.expovariate(1 / world.settings.operation_every_seconds), self._operate)
        roll = rng.random()
        if roll < READ_SHARE:
            self._read()
            return
        booked = [op for op in self._acknowledged if op.kind == "book"]
        if roll < READ_SHARE + CANCEL_SHARE and booked:
            target = rng.choice(booked)
            assert target.outcome is not None and isinstance(target.outcome.result, Booking)
            cancel = CancelBooking(target.outcome.result.id)
            key = f"k{len(self.operations)}"
            operation = Operation(
                key, "cancel", cancel, world.now, target.cell, target.seat, user=target.user
            )
            self.begin(operation, operation.user, f"s-{operation.user}")
        else:
            self.book()

    def book(self, via: str = "") -> Operation | None:
        """Start a booking of a random slot, through the member `via` if given. Return None if no running member has the space."""
        world, rng = self._world, self._rng
        number = len(self.operations)
        cell = FIRST_DAY + 12 * rng.randrange(DAY_CELLS)
        seat = f"A{rng.randrange(world.settings.seats)}"
        revision = self.revision()
        if revision is None:
            return None
        # Simulate a node that resolves the local day with different time zone data.
        shift = rng.choice(world.settings.zone_shifts)
        grid = DayGrid(revision, 12, ((FIRST_DAY + shift, DAY_CELLS),))
        command = BookSeat(f"b{number}", "hq", seat, cell + shift, 1, grid)
        user = rng.choice(self._users)
        operation = Operation(f"k{number}", "book", command, world.now, cell, seat, user=user, via=via)
        self.begin(operation, user, f"s-{user}")
        return operation

    def revision(self) -> str | None:
        """Return the revision of the space "hq" on any running member, or None if no member has the space yet."""
        for node in self._world.nodes.values():
            if node.core is not None and node.core.state.spaces.by_id:
                return node.core.state.spaces.by_id["hq"].revision
        return None

    def _read(self) -> None:
        rng = self._rng
        node = self._some_node()
        user = rng.choice(self._users)
        request = (
            ReadUser(user) if rng.random() < 0.3 else self._page(rng.randrange(self._world.settings.seats))
        )
        if rng.random() < STALE_SHARE:
            floor = self._world.witness.floors[user] if rng.random() < FLOOR_SHARE else 0
            self._stale(node, self._world.witness.asked(user, request, "stale", floor), floor, FLOOR_WAITS)
        elif node.core is not None and self._world.now >= node.paused_until:
            self._linearizable(node, self._world.witness.asked(user, request))

    @staticmethod
    def _page(seat: int) -> ReadSeat:
        """Return a request that reads one seat's occupancy on all days that this workload books."""
        days = -(-DAY_CELLS * 12 // CELLS_PER_DAY)
        return ReadSeat(f"A{seat}", FIRST_DAY, days * CELLS_PER_DAY)

    def _stale(self, node: SimNode, number: int, floor: int, waits: int) -> None:
        """Serve a stale read once a member has applied index `floor`, retrying on random members up to `waits` times."""
        world = self._world
        if node.core is None or world.now < node.paused_until or node.core.applied_index < floor:
            if waits:
                world.at(0.05, lambda: self._stale(self._some_node(), number, floor, waits - 1))
            return
        world.witness.read(number, node.core.state, node.core.applied_index, "hq")

    def read(self, node: SimNode, then: Callable[[], None]) -> None:
        """Start a linearizable read on the member, if it runs, and call `then` once the read has been served and checked."""
        if node.alive:
            self._linearizable(node, -1, then)

    def send_once(self, node: SimNode, command: Command, user: str) -> None:
        """Submit a user's command through a running member, without awaiting its outcome or repeating it."""
        assert node.core is not None
        request_id = self._new_id()
        envelope = Envelope(
            request_id, user, f"once{request_id}", b"f", 86_400_000, 1 << 50, f"s-{user}", command
        )
        data = encode_envelope(envelope, node.core.state.version)
        node.core.execute(request_id, data, self._world.settings.request_seconds)
        node.wake()

    def _linearizable(self, node: SimNode, number: int, then: Callable[[], None] = lambda: None) -> None:
        world = self._world
        assert node.core is not None
        token = self._new_id()
        must_see = tuple(self._acknowledged)
        floor = world.checker.newest_seen

        def check(state: State, _index: int) -> None:
            self.reads_checked += 1
            assert node.core is not None
            if number >= 0:
                world.witness.read(number, state, node.core.applied_index, "hq")
            world.checker.read(node, node.core.applied_index, floor)
            world.checker.must_hold(must_see, state, f"linearizable read on {node.node_id}")
            then()

        node.reads[token] = check
        node.core.read(token)
        world.at(0.0, node.turn)
