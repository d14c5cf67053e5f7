"""The workload of a chaos run and its history. The HTTP clients are in `scripts.tools.chaos.clients`.

Every operation becomes an `Operation` of `scripts.tools.checkers.history`, which checkers know nothing but; a row of `Call` is one
HTTP request or one call of the library, for the picture and for availability. Seats are contended: few of them, on a day that moves on every
few seconds, so that no part of the history grows beyond what a search can decide; people are new every few hundred operations for the same reason.
"""

from __future__ import annotations

import asyncio
import itertools
import math
import random
import time
from collections import Counter
from collections.abc import Callable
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
DAY_SECONDS = 15.0  # after so long people want another day
OPERATIONS_PER_PERSON = 400  # then somebody new comes
BEHIND_SECONDS = 1.0  # so much of the pace is made up for, no more: an outage is not followed by a flood
LOG_INS_UNDER_ABUSE = (
    0.02  # share of what people do then: who has a session would not notice that nobody can get one
)
ATTEMPT_SECONDS = 2.5  # every request is answered within that
HEAVY_SPACE = "heavy"  # of the heavy member and administrator
ROOM_SPACE = "rooms"
FIXED_SPACE = "fixed"  # of the races for a fixed desk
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
    """One request, or one call of the library. `node` is "" for the library; `status` is 0 when there was no answer."""

    began: float
    seconds: float
    kind: str
    node: str
    status: int
    code: str
    final: bool  # whether the outcome is known
    write: bool


class Keyed(NamedTuple):
    """A write that was answered, and when its idempotency key was first sent."""

    user_id: str
    key: str
    path: str
    body: dict[str, Any]
    status: str
    sent_at: float


@dataclass
class Diary:
    """Everything that was seen. Times are seconds of the monotonic clock of this process."""

    operations: list[Operation] = field(default_factory=list)
    calls: list[Call] = field(default_factory=list)
    # second -> requests, those to nodes that are down too
    asked: Counter[int] = field(default_factory=Counter)
    passwords: dict[str, str] = field(default_factory=dict)  # user id -> login
    keys: list[Keyed] = field(default_factory=list)
    strange: list[str] = field(default_factory=list)  # answers that no document allows
    looks_back: int = 0  # at accounts whose cancelled bookings have settled

    def begin(self, process: str, request: Request, floor: int = 0) -> int:
        """An operation is asked; its number."""
        number = len(self.operations)
        self.operations.append(
            Operation(number, process, time.monotonic(), math.inf, request, None, floor=floor)
        )
        return number

    def complete(
        self, number: int, answer: Answer, index: int, position: int = 0, request: Request | None = None
    ) -> None:
        """It has been answered."""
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
    """Five-minute cells since 1970."""
    return int(moment.timestamp()) // CELL_SECONDS


def seat_name(seat: str, day: date) -> str:
    """Seats are checked day by day: bookings of this load do not cross midnight."""
    return f"{seat}@{day.isoformat()}"


class Storm:
    """What all people share: the seats that they want now, and when to stop."""

    def __init__(self, diary: Diary, seed: int, pause_seconds: float) -> None:
        self.diary = diary
        self.seed = seed
        self.pause_seconds = pause_seconds
        self.began = time.monotonic()
        self.settle_seconds = math.inf  # until a cancelled booking may be archived, and a key is forgotten
        self.stopping = asyncio.Event()
        self.up: Callable[[str], bool] = lambda _node: True
        self.short_of_disk_space: Callable[[], bool] = lambda: (
            False
        )  # whether the disks are, or were a moment ago
        self.abused: Callable[[], bool] = lambda: False  # whether somebody means harm now

    def day(self) -> date:
        """The day that people want now."""
        return FIRST_DAY + timedelta(days=int((time.monotonic() - self.began) / DAY_SECONDS))


class Person:
    """One client at work. Subclasses say how it speaks."""

    def __init__(self, storm: Storm, name: str) -> None:
        self.storm = storm
        self.name = name
        self.rng = random.Random(f"{storm.seed} {name}")
        self.floor = 0  # the newest index that an answer has shown
        self.sent = 0  # what goes along with the read under way
        self.user_id = ""
        self.login = ""
        self.live: dict[str, tuple[str, date]] = {}  # booking -> seat and day
        self._serial = itertools.count(1)

    async def work(self) -> None:
        """Ask until the storm is over, at a pace that slow answers do not lower: what was not asked in time is asked soon after."""
        due = time.monotonic()
        while not self.storm.stopping.is_set():
            self.login = f"{self.name}-{next(self._serial)}"
            await self.introduce(self.login)
            for _ in range(OPERATIONS_PER_PERSON):
                if self.storm.stopping.is_set():
                    break
                await self._one()
                due = max(
                    due, time.monotonic() - BEHIND_SECONDS
                ) + self.storm.pause_seconds * self.rng.uniform(0.5, 1.5)
                await asyncio.sleep(max(0.0, due - time.monotonic()))

    async def _one(self) -> None:
        if self.storm.abused() and self.rng.random() < LOG_INS_UNDER_ABUSE:
            await self.log_in()
            return
        roll = self.rng.random()
        day = self.storm.day()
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
        number = self.storm.diary.begin(self.name, request)
        ended = await self.book(seat, moment)
        if isinstance(ended, Made):
            self.live[ended.booking] = seat, day
            self._complete(number, "ok", ended.index, ended.position, request._replace(booking=ended.booking))
        elif ended is not None:
            self._complete(number, ended.code, ended.index)

    async def _cancel(self, booking: str) -> None:
        seat, day = self.live.pop(booking)
        number = self.storm.diary.begin(self.name, Cancel(self.user_id, seat_name(seat, day), booking))
        ended = await self.cancel(booking)
        if isinstance(ended, Made):
            self._complete(number, "ok", ended.index, ended.position)
        elif ended is not None:
            self._complete(number, ended.code, ended.index)

    async def _read_availability(self, day: date) -> None:
        first = cell_of(datetime(day.year, day.month, day.day, tzinfo=UTC))
        diary = self.storm.diary
        self.choose_floor()
        numbers = {
            seat: diary.begin(self.name, ReadSeat(seat_name(seat, day), first, HOURS * SLOT_CELLS), self.sent)
            for seat in SEATS
        }
        seen = await self.read_availability(day)
        if seen is None:
            return
        index, taken = seen
        for seat, number in numbers.items():
            bits = 0
            for slot in taken[seat]:
                bits |= ((1 << SLOT_CELLS) - 1) << (slot * SLOT_CELLS)
            self._complete(number, bits, index)

    def choose_floor(self) -> None:
        """What the next read carries along. The library always sends what it has seen, and does not expose it."""

    async def _list(self) -> None:
        self.choose_floor()
        number = self.storm.diary.begin(self.name, ReadUser(self.user_id), self.sent)
        seen = await self.list()
        if seen is not None:
            index, lines = seen
            self._complete(number, frozenset(lines), index)

    def _complete(
        self, number: int, answer: Answer, index: int, position: int = 0, request: Request | None = None
    ) -> None:
        self.floor = max(self.floor, index)
        self.storm.diary.complete(number, answer, index, position, request)

    # How it speaks.

    async def introduce(self, login: str) -> None:
        """Register and log in as somebody new."""
        raise NotImplementedError

    async def log_in(self) -> None:
        """Log in once more, as on another device."""
        raise NotImplementedError

    async def book(self, seat: str, moment: datetime) -> Made | No | None:
        """None: it is not known what became of it."""
        raise NotImplementedError

    async def cancel(self, booking: str) -> Made | No | None:
        """As above."""
        raise NotImplementedError

    async def read_availability(self, day: date) -> tuple[int, dict[str, list[int]]] | None:
        """The taken slots of each seat, and the index; None: no answer."""
        raise NotImplementedError

    async def list(self) -> tuple[int, list[Listed]] | None:
        """All bookings of this person, and the index."""
        raise NotImplementedError


@dataclass(frozen=True)
class Made:
    """A change."""

    booking: str
    index: int
    position: int


@dataclass(frozen=True)
class No:
    """A refusal that the log decided."""

    code: str
    index: int
