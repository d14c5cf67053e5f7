"""The load of a `--requirements` run: people look at a day, book, read their history and cancel through the Python client.

The load is an open loop. Each call starts when it is due, whether or not earlier calls have returned, and is timed from then.
A slow cluster therefore gets no fewer requests, and a late generator can only make the result worse. The generator records its
own delay, so that a reader can tell the two apart. The chaos workload cannot judge latency, because its clients wait
for each response.
"""

import asyncio
import itertools
import random
import time
from collections.abc import Coroutine, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, timedelta
from itertools import batched
from typing import Any, NamedTuple

from deskraft.client._async_client import Client
from deskraft.client._transport import Answer
from deskraft.client.errors import DeskraftError, Refused
from deskraft.client.models import Booking
from scripts.tools.chaos import service
from scripts.tools.chaos.clients import log_position
from scripts.tools.chaos.faults.nemesis import InjectedFault
from scripts.tools.chaos.service import HEALED_SECONDS
from scripts.tools.chaos.workload import (
    FIRST_DAY,
    SLOT_CELLS,
    Call,
    History,
    cell_of,
    cells_of_slots,
    seat_name,
)
from scripts.tools.checkers.history import Book, Cancel, Listed, ReadSeat, ReadUser
from scripts.tools.checkers.models import TAKEN
from scripts.tools.cluster.raw import PASSWORD

SPACE = "coworking"
SEATS = [f"A{number}" for number in range(1, 51)]
HOURS = range(8, 22)
SPACE_RULES = {
    "id": SPACE,
    "name": "Coworking",
    "timezone": "UTC",
    "opens": f"{HOURS.start:02}:00",
    "closes": f"{HOURS.stop:02}:00",
    "slot_minutes": 60,
    "seats": SEATS,
}
DAYS = 7  # People book within this many days. The races use the days after them.
MIX = {"look": 50, "history": 20, "book": 17, "cancel": 13}  # Percent of the calls outside races.
RACERS = 5
CALLS_PER_RACE = 100  # Of this many calls, RACERS ask for one slot at the same moment.
HISTORY_PAGE = 200  # The API's largest page. Only a history that fits one page can be checked.
JOINING_AT_ONCE = 4

# The error responses that the client has received in the current call, including those that it retried.
_error_responses: ContextVar[list[Answer]] = ContextVar("error_responses")


class Slot(NamedTuple):
    """One hour of one seat."""

    seat: str
    starts_at: datetime

    @property
    def in_history(self) -> tuple[str, int]:
        """Return the seat and the first cell, as the history names them."""
        return seat_name(self.seat, self.starts_at.date()), cell_of(self.starts_at)


@dataclass
class Member:
    """One person, with a client and connections of their own."""

    login: str
    client: Client
    user_id: str = ""
    wanted: Slot | None = None  # A slot that was free when the person last looked.
    bookings: list[Booking] = field(default_factory=list)  # The bookings that the person may cancel.


def _slot(seat: str, day: date, hour: int) -> Slot:
    return Slot(seat, datetime(day.year, day.month, day.day, hour, tzinfo=UTC))


def _race_slots() -> Iterator[Slot]:
    for days in itertools.count(DAYS):
        for seat, hour in itertools.product(SEATS, HOURS):
            yield _slot(seat, FIRST_DAY + timedelta(days), hour)


def _listed(booking: Booking) -> Listed:
    seat, start = Slot(booking.seat_id, booking.starts_at).in_history
    return Listed(booking.id, booking.status, seat, start)


def _observed_client(urls: Sequence[str], rng: random.Random, attempts: list[tuple[str, float]]) -> Client:
    """Return a client that notes what its retries would hide.

    Each attempt's URL and moment go to `attempts`, and each 429 and 5xx to `_error_responses`.
    """
    client = Client(urls, random=rng)
    send = client._caller._send

    async def observed_send(url: str, *args: Any, **kwargs: Any) -> Answer:
        attempts.append((url, time.monotonic()))
        response = await send(url, *args, **kwargs)
        if response.status == 429 or response.status >= 500:
            _error_responses.get([]).append(response)
        return response

    client._caller._send = observed_send  # type: ignore[method-assign]  # The client has no public hook for its attempts.
    return client


class Load:
    """The people and their schedule. It records into `history`; `faults` is the run's growing list of faults."""

    def __init__(
        self,
        urls: Mapping[str, str],
        history: History,
        faults: Sequence[InjectedFault],
        *,
        people: int,
        seed: int,
    ) -> None:
        self._node_at = {url: node_id for node_id, url in urls.items()}
        self._history = history
        self._faults = faults
        self._rng = random.Random(seed)
        self._attempts: list[tuple[str, float]] = []
        self._members = [
            Member(
                f"member{number}",
                _observed_client(list(urls.values()), random.Random(f"{seed} {number}"), self._attempts),
            )
            for number in range(people)
        ]
        self._race_slots = _race_slots()
        self.races: list[Slot] = []
        self.lags_seconds: list[float] = []  # How long after it was due each call started.

    async def join(self) -> None:
        """Register all people and log them in. Raises DeskraftError."""
        for members in batched(self._members, JOINING_AT_ONCE, strict=False):
            await asyncio.gather(*map(self._join, members))

    async def _join(self, member: Member) -> None:
        user = await member.client.register(member.login, PASSWORD)
        await member.client.login(member.login, PASSWORD)
        member.user_id = user.id
        self._history.passwords[user.id] = member.login

    def sent_to_down_nodes(self) -> int:
        """Return how many attempts went to a node that was killed or hung."""
        sent = ((self._node_at.get(url, ""), moment) for url, moment in self._attempts)
        return service.sent_to_down_nodes(sent, self._faults)

    def people_on(self, url: str) -> int:
        """Return how many people's clients send their next call to this node."""
        return sum(member.client._servers.preferred == url for member in self._members)

    async def aclose(self) -> None:
        """Close all connections."""
        for member in self._members:
            await member.client.close()

    async def run(self, per_second: float, stopping: asyncio.Event) -> None:
        """Start calls at a fixed rate until `stopping` is set, and wait for all of them."""
        began = time.monotonic()
        members = itertools.cycle(self._members)
        started = 0
        async with asyncio.TaskGroup() as tasks:
            while not stopping.is_set():
                due = began + started / per_second
                if due > time.monotonic():
                    await asyncio.sleep(due - time.monotonic())
                # The loop's timers count whole milliseconds, so they may fire early.
                due = min(due, time.monotonic())
                is_race = started % CALLS_PER_RACE == 0
                calls = self._race(due) if is_race else [self._act(next(members), due)]
                for call in calls:
                    tasks.create_task(call)
                started += len(calls)

    def _race(self, due: float) -> list[Coroutine[None, None, object]]:
        """Return the calls of one race. The winner never cancels, so no second racer can win legitimately."""
        slot = next(self._race_slots)
        self.races.append(slot)
        return [self._book(member, slot, due) for member in self._rng.sample(self._members, RACERS)]

    async def _act(self, member: Member, due: float) -> None:
        (action,) = self._rng.choices(list(MIX), weights=list(MIX.values()))
        with suppress(DeskraftError):  # `_timed` has recorded the failure.
            if action == "history":
                await self._read_history(member, due)
            elif action == "cancel" and member.bookings:
                await self._cancel(member, due)
            elif action == "book":
                slot = member.wanted or self._random_slot()
                member.wanted = None
                if booking := await self._book(member, slot, due):
                    member.bookings.append(booking)
            else:
                await self._look(member, due)

    def _random_slot(self) -> Slot:
        day = FIRST_DAY + timedelta(self._rng.randrange(DAYS))
        return _slot(self._rng.choice(SEATS), day, self._rng.choice(HOURS))

    async def _look(self, member: Member, due: float) -> None:
        """Read a whole day. Only one of its seats enters the history, which keeps the generator cheap."""
        seat_id, starts_at = self._random_slot()
        day = starts_at.date()
        seat, first_cell = _slot(seat_id, day, HOURS.start).in_history
        number = self._history.begin(member.login, ReadSeat(seat, first_cell, len(HOURS) * SLOT_CELLS))
        with self._timed("look", due):
            availability = await member.client.availability(SPACE, day.isoformat())
        states = next(row.slots for row in availability.seats if row.id == seat_id)
        taken = [position for position, state in enumerate(states) if state != "free"]
        self._history.complete(number, cells_of_slots(taken), member.client.last_receipt[0])
        free_hours = [hour for hour, state in zip(HOURS, states, strict=True) if state == "free"]
        if free_hours:
            member.wanted = _slot(seat_id, day, self._rng.choice(free_hours))

    async def _book(self, member: Member, slot: Slot, due: float) -> Booking | None:
        seat, start = slot.in_history
        request = Book(member.user_id, seat, start, start + SLOT_CELLS)
        number = self._history.begin(member.login, request)
        try:
            with self._timed("book", due):
                booking = await member.client.book(SPACE, slot.seat, slot.starts_at)
        except Refused as refusal:
            self._history.complete(number, refusal.code, index=0)
            return None
        except DeskraftError:
            return None  # The outcome stays unknown in the history.
        index, position = log_position(booking.revision)
        self._history.complete(number, "ok", index, position, request._replace(booking=booking.id))
        return booking

    async def _cancel(self, member: Member, due: float) -> None:
        booking = member.bookings.pop(self._rng.randrange(len(member.bookings)))
        number = self._history.begin(member.login, Cancel(member.user_id, _listed(booking).seat, booking.id))
        try:
            with self._timed("cancel", due):
                cancelled = await member.client.cancel(booking.id)
        except Refused as refusal:
            self._history.complete(number, refusal.code, index=0)
            return
        self._history.complete(number, "ok", *log_position(cancelled.revision))

    async def _read_history(self, member: Member, due: float) -> None:
        number = self._history.begin(member.login, ReadUser(member.user_id))
        with self._timed("history", due):
            page = await member.client.history_page(limit=HISTORY_PAGE)
        if page.next is None:
            self._history.complete(number, frozenset(map(_listed, page.items)), member.client.last_receipt[0])

    @contextmanager
    def _timed(self, kind: str, due: float) -> Iterator[None]:
        """Record the call in the block. Only a success or "seat taken" is an answer.

        A call that met a 429 is unanswered even if its retry succeeded, and so is one that met a 5xx which no fault explains.
        """
        self.lags_seconds.append(time.monotonic() - due)
        responses: list[Answer] = []
        _error_responses.set(responses)
        is_write = kind in ("book", "cancel")
        call = Call(
            began=due, seconds=0.0, kind=kind, node="", status=200, code="", final=True, write=is_write
        )
        try:
            yield
        except Refused as refusal:
            call = call._replace(status=refusal.status, code=refusal.code, final=refusal.code == TAKEN)
            raise
        except DeskraftError as error:
            call = call._replace(status=0, code=type(error).__name__, final=False)
            raise
        finally:
            for response in responses:
                if response.status == 429 or not self._fault_explains(response, due):
                    call = call._replace(status=response.status, code=response.problem().code, final=False)
            self._history.calls.append(call._replace(seconds=time.monotonic() - due))

    def _fault_explains(self, response: Answer, due: float) -> bool:
        """Return whether the response came from a node that had a fault, or during the election after the leader's fault."""
        for fault in self._faults:
            is_recent = not fault.ended or due < fault.ended + HEALED_SECONDS
            if is_recent and self._node_at[response.server] in fault.members:
                return True
            if fault.led and due < fault.began + HEALED_SECONDS:
                return True
        return False
