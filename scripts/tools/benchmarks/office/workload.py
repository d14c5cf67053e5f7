"""The office workload: with booking policies enabled, users read a day, request suggestions, book a suggested seat, read their
history and cancel.
"""

import asyncio
import random
import zlib
from collections.abc import Sequence
from contextlib import closing
from datetime import UTC, datetime, timedelta
from itertools import batched
from typing import Any

import msgspec

from scripts.tools.benchmarks import cases
from scripts.tools.benchmarks.goals.table import OFFICE_CALLS
from scripts.tools.benchmarks.load import Request
from scripts.tools.benchmarks.over_http import quantile
from scripts.tools.benchmarks.people import INSTANT_FORMAT, Requester, SetupFailedError, compose
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, ProcessCluster

DAYS = 5
SLOT = timedelta(minutes=30)
SLOTS = 28  # Half-hour slots from 08:00 to 22:00.
OPENS = timedelta(hours=5)  # Opening time (08:00 in Moscow) as an offset from midnight UTC.
BOOKED_SLOTS = 8
BASKET = 20
STEADY_PER_SECOND = 450  # The fixed arrival rate, about a third of what three nodes serve on two cores.
CHECKED_EVERY = 50  # Validate only every 50th day response: decompressing all would take CPU from the nodes.
POLICY = {"horizon_days": 14, "one_seat_at_a_time": True, "daily_minutes": 480, "weekly_minutes": 2_400}

_OK = frozenset({200})
_CREATED_OR_TAKEN = frozenset({201, 409})


def space(seats: int) -> dict[str, Any]:
    """Return the cluster.yml entry for an office with `seats` seats."""
    return cases.space(f"office{seats}", seats) | {"opens": "08:00", "closes": "22:00", "slot_minutes": 30}


def start_of(world: cases.World, day: int, slot: int) -> str:
    """Return the UTC start time of a slot. `day` counts from the first benchmark day."""
    return (world.first_day + timedelta(days=day) + OPENS + slot * SLOT).strftime(INSTANT_FORMAT)


class Administrator:
    """An administrator's API client for benchmark setup. Its methods raise SetupFailedError."""

    def __init__(self, nodes: ProcessCluster) -> None:
        self._nodes = nodes
        self.header = b""  # The Authorization header, from the first request on.

    async def log_in(self) -> None:
        """Get a new access token."""
        login = {"login": ADMIN_LOGIN, "password": ADMIN_PASSWORD}
        with closing(Requester(self._nodes.addresses[0])) as requester:
            _, tokens = await requester.request("POST", "/api/v1/auth/login", login)
        self.header = f"Authorization: Bearer {tokens['access_token']}\r\n".encode()

    async def request(self, method: str, path: str, body: object = None) -> dict[str, Any]:
        """Send a request as the administrator and return the JSON body. Raises SetupFailedError unless it succeeds."""
        if not self.header:
            await self.log_in()
        with closing(Requester(self._nodes.addresses[0])) as requester:
            status, answer = await requester.request(method, path, body, self.header)
        if status >= 300:
            raise SetupFailedError(f"{method} {path}: {status} {answer}")
        return answer

    async def term(self) -> int:
        """Return the current Raft term, which is used to count elections."""
        return int((await self.request("GET", "/api/v1/cluster"))["term"])

    async def furnish(self, world: cases.World, seats: int) -> None:
        """Enable the booking policy, and give each seat one booking a day of random length, half the day on average."""
        office, rng, items = space(seats), random.Random(cases.SEED), []
        await self.request("PATCH", f"/api/v1/admin/spaces/{office['id']}", {"policy": POLICY})
        for day in range(DAYS):
            for seat_id in office["seats"]:
                if slots := rng.randint(0, SLOTS):
                    starts_at = start_of(world, day, rng.randint(0, SLOTS - slots))
                    items.append(
                        {"space_id": office["id"], "seat_id": seat_id, "starts_at": starts_at, "slots": slots}
                    )
        baskets = list(batched(items, BASKET, strict=False))

        async def book() -> None:
            while baskets:
                await self.request("POST", "/api/v1/bookings/basket", {"items": baskets.pop()})

        await asyncio.gather(*(book() for _ in range(10)))


class _Offer(msgspec.Struct):
    seat_id: str
    starts_at: datetime


class _Offers(msgspec.Struct):
    items: list[_Offer]


class _Person(msgspec.Struct):
    call: str = "day"
    date: str = ""
    slot: tuple[str, str, str] = ("", "", "")
    booking_id: str = ""


class Office(cases.Case):
    """Load script in which each user cycles through OFFICE_CALLS. A user who gets no suggestion, or loses the seat to another
    user, skips the cancellation.
    """

    def __init__(self, world: cases.World, seats: int) -> None:
        super().__init__(world)
        self._space_id = space(seats)["id"]
        self._seats = seats
        self._random = random.Random(cases.SEED)
        self._people = [_Person() for _ in world.users]
        self._offers = msgspec.json.Decoder(_Offers)
        self._days_read = 0
        # The name of each answered call, in the order of the tally's latencies.
        self._answered: list[str] = []

    def resume(self) -> None:
        """Begin another round. A booking from the last round is cancelled without looking for it in the history.

        The users also work in the other office between two rounds, which can push that booking off the history's first page.
        """
        for person in self._people:
            if person.call == "history" and person.booking_id:
                person.call = "cancel"

    def next(self, user: int) -> Request:
        """Return the request for the user's next call."""
        person = self._people[user]
        data = self._request(user, person)
        return Request(data, _CREATED_OR_TAKEN if person.call == "book" else _OK, None)

    def _request(self, user: int, person: _Person) -> bytes:
        world = self.world
        match person.call:
            case "day":
                person.date = world.hq_dates[self._random.randrange(DAYS)]
                path = f"/api/v1/spaces/{self._space_id}/availability?date={person.date}"
            case "suggestions":
                hour, half = divmod(16 + self._random.randint(0, SLOTS - BOOKED_SLOTS), 2)
                when = f"date={person.date}&time={hour:02}:{half * 30:02}&slots={BOOKED_SLOTS}"
                path = f"/api/v1/suggestions?space_id={self._space_id}&{when}"
            case "book":
                body = '{{"space_id":"{}","seat_id":"{}","starts_at":"{}","slots":{}}}'
                return world.post(user, "/api/v1/bookings", body.format(*person.slot, BOOKED_SLOTS).encode())
            case "history":
                path = "/history"
            case _:
                return world.post(user, f"/api/v1/bookings/{person.booking_id}/cancel", b"")
        gzip = b"Accept-Encoding: gzip\r\n" if person.call == "day" else b""
        return compose("GET", path, b"", world.users[user].header + gzip)

    def done(self, user: int, request: Request, status: int, body: bytes) -> str | None:
        """Validate the response and choose the user's next call."""
        person = self._people[user]
        self._answered.append(person.call)
        match person.call:
            case "day":
                person.call = "suggestions"
                return self._wrong_with_day(body)
            case "suggestions":
                person.call = "history"
                if offers := self._offers.decode(body).items:
                    offer = self._random.choice(offers)
                    starts_at = offer.starts_at.astimezone(UTC).strftime(INSTANT_FORMAT)
                    person.call, person.slot = "book", (self._space_id, offer.seat_id, starts_at)
            case "book":
                person.call = "history"
                if status != 201:
                    return None if b"seat-taken" in body else f"an offered seat was refused: {body[:200]!r}"
                person.booking_id = cases.booking_id(body) or ""
                self.world.ledger.confirmed[user][person.booking_id] = person.slot
            case "history":
                person.call = "cancel" if person.booking_id else "day"
                if person.booking_id.encode() not in body:
                    return f"booking {person.booking_id} is missing from the history"
            case _:
                self.world.ledger.cancelled.add(person.booking_id)
                person.call, person.booking_id = "day", ""
        return None

    def _wrong_with_day(self, body: bytes) -> str | None:
        self._days_read += 1
        if self._days_read % CHECKED_EVERY != 1:
            return None
        try:
            seats = zlib.decompress(body, 16 + zlib.MAX_WBITS).count(b'"label":')
        except zlib.error as error:
            return f"a day is not valid gzip: {error}"
        return None if seats == self._seats else f"a day has {seats} of {self._seats} seats"

    def p99_ms(self, latencies: Sequence[float]) -> dict[str, float]:
        """Return the p99 per call, given the latencies of the most recent responses. Raises RuntimeError if a call has no samples."""
        calls, self._answered = self._answered[len(self._answered) - len(latencies) :], []
        answers = list(zip(calls, latencies, strict=True))
        found = {}
        for call in OFFICE_CALLS:
            seconds = sorted(took for name, took in answers if name == call)
            if not seconds:
                raise RuntimeError(f"no call `{call}` was answered in a round: give it more --seconds")
            found[call] = quantile(seconds, 0.99) * 1000
        return found
