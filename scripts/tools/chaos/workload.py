"""The workload of a chaos run and its history. The HTTP clients are in `scripts.tools.chaos.clients`.

Each operation is recorded as an `Operation` of `scripts.tools.checkers.history`, the only input of the checkers. Each HTTP
request or library call is recorded as a `Call`, for the chart and for availability. Clients contend for a few seats. The target
day advances every few seconds and clients switch accounts every few hundred operations, which keeps each seat's and user's
history small enough for the linearizability search.
"""

import asyncio
import itertools
import math
import random
import time
from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace
from datetime import UTC, date, datetime, timedelta
from typing import Any, NamedTuple

from scripts.tools.checkers.history import (
    Answer,
    Book,
    Cancel,
    Listed,
    Operation,
    ReadSeat,
    ReadUser,
    Request,
)

SPACE = "storm"
SEATS = ("S1", "S2", "S3", "S4")
HOURS = 24
CELL_SECONDS = 300
SLOT_CELLS = 12
FIRST_DAY = datetime.now(UTC).date() + timedelta(days=10)
DAY_SECONDS = 15.0  # Interval after which the clients move on to booking the next day.
OPERATIONS_PER_ACCOUNT = 400  # After this many operations a client switches to a new account.
BEHIND_SECONDS = 1.0  # A client makes up at most this much lag, so that an outage is not followed by a flood.
LOG_INS_UNDER_ABUSE = (
    # Fraction of operations that are logins during an abuse fault. Otherwise logged-in clients would not notice blocked logins.
    0.02
)
ATTEMPT_SECONDS = 2.5  # The API's deadline for responding to any request.
ROOM_SPACE = "rooms"
OPEN_SPACE = "open"  # The space in which clients ask for any desk.
FIXED_SPACE = "fixed"  # The space used by the fixed-desk races.
SPACE_RULES: dict[str, Any] = {
    "id": SPACE,
    "name": "Storm",
    "timezone": "UTC",
    "opens": "00:00",
    "closes": "24:00",
    "slot_minutes": 60,
    "seats": list(SEATS),
}


class Call(NamedTuple):
    """One raw HTTP request or client library call. `node` is "" for a library call, and `status` is 0 if there was no response."""

    began: float
    seconds: float
    kind: str
    node: str
    status: int
    code: str
    final: bool  # Whether the request's outcome is known.
    write: bool

    @property
    def ended(self) -> float:
        """Return the time of the response or the failure."""
        return self.began + self.seconds

    @property
    def answered(self) -> bool:
        """Return whether the caller was served. An unknown outcome, a 401 and a 429 are no answers."""
        return self.final and self.status not in (401, 429)

    @property
    def result(self) -> str:
        """Return the status and error code as text."""
        return f"{self.status or 'no answer'} {self.code}".strip()


class KeyedWrite(NamedTuple):
    """A write that got a response, with the time at which its idempotency key was first sent."""

    user_id: str
    key: str
    path: str
    body: dict[str, Any]
    status: str
    sent_at: float


@dataclass
class History:
    """Everything that the clients recorded during a run. Times are seconds on this process's monotonic clock."""

    operations: list[Operation] = field(default_factory=list)
    calls: list[Call] = field(default_factory=list)
    # Requests sent in each second, including those to nodes that are down.
    asked: Counter[int] = field(default_factory=Counter)
    # Maps user id to login name. All users share one password.
    passwords: dict[str, str] = field(default_factory=dict)
    keys: list[KeyedWrite] = field(default_factory=list)
    # Violation messages for responses that the API contract does not allow.
    violations: list[str] = field(default_factory=list)
    # Number of revisits to earlier accounts whose cancelled bookings are old enough to be archived.
    archive_reads: int = 0

    def begin(self, process: str, request: Request, floor: int = 0) -> int:
        """Record the invocation of an operation and return its number."""
        number = len(self.operations)
        self.operations.append(
            Operation(number, process, time.monotonic(), math.inf, request, None, floor=floor)
        )
        return number

    def complete(
        self, number: int, answer: Answer, index: int, position: int = 0, request: Request | None = None
    ) -> None:
        """Record the response to operation `number`."""
        operation = self.operations[number]
        self.operations[number] = replace(
            operation,
            request=operation.request if request is None else request,
            returned=time.monotonic(),
            answer=answer,
            index=index,
            position=position,
        )


def cell_of(moment: datetime) -> int:
    """Return the number of five-minute cells from 1970 to `moment`."""
    return int(moment.timestamp()) // CELL_SECONDS


def cells_of_slots(slots: Iterable[int]) -> int:
    """Return the bitmap of the cells that these hourly slots cover. Slot 0 begins at bit 0."""
    bits = 0
    for slot in slots:
        bits |= ((1 << SLOT_CELLS) - 1) << (slot * SLOT_CELLS)
    return bits


def seat_name(seat: str, day: date) -> str:
    """Return the checker's name for a seat on one day. Days can be checked separately, because no booking in this workload
    crosses midnight.
    """
    return f"{seat}@{day.isoformat()}"


class Workload:
    """State shared by all chaos clients: the history, the day to book, and the stop signal."""

    def __init__(self, history: History, seed: int, pause_seconds: float) -> None:
        self.history = history
        self.seed = seed
        self.pause_seconds = pause_seconds
        self.began = time.monotonic()
        self.day_seconds = DAY_SECONDS
        # Time after which a cancelled booking may be archived and an idempotency key expires.
        self.settle_seconds = math.inf
        self.stopping = asyncio.Event()
        self.up: Callable[[str], bool] = lambda _node: True
        # Returns whether a disk-full fault is active or has just ended.
        self.short_of_disk_space: Callable[[], bool] = lambda: False
        self.abused: Callable[[], bool] = lambda: False  # Returns whether an abuse fault is active.

    def day(self) -> date:
        """Return the day that the clients are currently booking."""
        return FIRST_DAY + timedelta(days=int((time.monotonic() - self.began) / self.day_seconds))


class Worker:
    """One simulated user of the chaos workload. Subclasses implement the requests."""

    def __init__(self, workload: Workload, name: str) -> None:
        self.workload = workload
        self.name = name
        self.rng = random.Random(f"{workload.seed} {name}")
        self.floor = 0  # The highest log index seen in any response.
        self.sent = 0  # The minimum log index sent with the current read, or 0 for none.
        self.user_id = ""
        self.login = ""
        self.live: dict[str, tuple[str, date]] = {}  # Maps the id of each active booking to its seat and day.
        self._serial = itertools.count(1)

    async def work(self) -> None:
        """Run operations at a fixed average rate until the run stops. After slow responses, send faster to catch up."""
        due = time.monotonic()
        while not self.workload.stopping.is_set():
            self.login = f"{self.name}-{next(self._serial)}"
            await self.register(self.login)
            for _ in range(OPERATIONS_PER_ACCOUNT):
                if self.workload.stopping.is_set():
                    break
                await self._one()
                due = max(
                    due, time.monotonic() - BEHIND_SECONDS
                ) + self.workload.pause_seconds * self.rng.uniform(0.5, 1.5)
                await asyncio.sleep(max(0.0, due - time.monotonic()))

    async def _one(self) -> None:
        if self.workload.abused() and self.rng.random() < LOG_INS_UNDER_ABUSE:
            await self.log_in()
            return
        roll = self.rng.random()
        day = self.workload.day()
        if roll < 0.35 or (roll < 0.55 and not self.live):
            seat, hour = self.rng.choice(SEATS), self.rng.randrange(HOURS)
            await self._book(seat, day, hour)
        elif roll < 0.55:
            await self._cancel(self.rng.choice(sorted(self.live)))
        elif roll < 0.85:
            await self._read_availability(day)
        else:
            await self._list()

    async def _book(self, seat: str, day: date, hour: int) -> None:
        moment = datetime(day.year, day.month, day.day, hour, tzinfo=UTC)
        start = cell_of(moment)
        request = Book(self.user_id, seat_name(seat, day), start, start + SLOT_CELLS)
        number = self.workload.history.begin(self.name, request)
        ended = await self.book(seat, moment)
        if isinstance(ended, Committed):
            self.live[ended.booking] = seat, day
            self._complete(number, "ok", ended.index, ended.position, request._replace(booking=ended.booking))
        elif ended is not None:
            self._complete(number, ended.code, ended.index)

    async def _cancel(self, booking: str) -> None:
        seat, day = self.live.pop(booking)
        number = self.workload.history.begin(self.name, Cancel(self.user_id, seat_name(seat, day), booking))
        ended = await self.cancel(booking)
        if isinstance(ended, Committed):
            self._complete(number, "ok", ended.index, ended.position)
        elif ended is not None:
            self._complete(number, ended.code, ended.index)

    async def _read_availability(self, day: date) -> None:
        first = cell_of(datetime(day.year, day.month, day.day, tzinfo=UTC))
        history = self.workload.history
        self.choose_floor()
        numbers = {
            seat: history.begin(
                self.name, ReadSeat(seat_name(seat, day), first, HOURS * SLOT_CELLS), self.sent
            )
            for seat in SEATS
        }
        seen = await self.read_availability(day)
        if seen is None:
            return
        index, taken = seen
        for seat, number in numbers.items():
            self._complete(number, cells_of_slots(taken[seat]), index)

    def choose_floor(self) -> None:
        """Choose the minimum log index for the next read. By default do nothing, because the library sends its own and does not expose it."""

    async def _list(self) -> None:
        self.choose_floor()
        number = self.workload.history.begin(self.name, ReadUser(self.user_id), self.sent)
        seen = await self.read_bookings()
        if seen is not None:
            index, lines = seen
            self._complete(number, frozenset(lines), index)

    def _complete(
        self, number: int, answer: Answer, index: int, position: int = 0, request: Request | None = None
    ) -> None:
        self.floor = max(self.floor, index)
        self.workload.history.complete(number, answer, index, position, request)

    # Requests, implemented by subclasses.

    async def register(self, login: str) -> None:
        """Register a new account and log in with it."""
        raise NotImplementedError

    async def log_in(self) -> None:
        """Log in again with the current account, as if from another device."""
        raise NotImplementedError

    async def book(self, seat: str, moment: datetime) -> Committed | Rejected | None:
        """Book the seat at `moment`. Return the change, the rejection, or None if the outcome is unknown."""
        raise NotImplementedError

    async def cancel(self, booking: str) -> Committed | Rejected | None:
        """Cancel the booking. Return the change, the rejection, or None if the outcome is unknown."""
        raise NotImplementedError

    async def read_availability(self, day: date) -> tuple[int, dict[str, list[int]]] | None:
        """Return the response's log index and the taken slots of each seat, or None if the read failed."""
        raise NotImplementedError

    async def read_bookings(self) -> tuple[int, list[Listed]] | None:
        """Return the response's log index and all of this user's bookings, or None if there is no result to check."""
        raise NotImplementedError


@dataclass(frozen=True)
class Committed:
    """A committed booking or cancellation, with its log position."""

    booking: str
    index: int
    position: int


@dataclass(frozen=True)
class Rejected:
    """A write that the state machine rejected, with its error code and log index."""

    code: str
    index: int
