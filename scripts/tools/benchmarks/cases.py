"""Request scripts for the HTTP benchmark cases.

The cases use disjoint seats, so they cannot interfere with each other. All spaces are open around the clock. `hq` (50 seats, an
eighth booked) serves the reads, `arena` (20 seats) the comparison's check for double bookings, and the halls (10 spaces of 40 seats) the
uncontended bookings, each slot once. Every write carries an Idempotency-Key, as with the client library.
"""

import random
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from itertools import count, islice
from typing import Any

from scripts.tools.benchmarks.load import Request
from scripts.tools.benchmarks.people import INSTANT_FORMAT, USERS, Ledger, Slot, User, compose

HQ_DAYS = 7
HQ_SEATS = 50
HQ_HOURS = range(24)
HQ_TAKEN_EVERY = 8  # Booking every 8th slot gives 150 bookings a day, so every user has one each day.
HISTORY_ITEMS = 50  # Bookings per user: one full page of history.
ARENA_SEATS = 20
HALLS = 10
HALL_SEATS = 40
WRITE_SHARE = 0.1
HISTORY_SHARE = 0.3  # Fraction of the reads that fetch the history.
CANCEL_SHARE = 0.2  # Fraction of the writes that are cancellations.
SEED = 1  # A fixed seed makes the request mix reproducible.

_OK = frozenset({200})
_CREATED = frozenset({201})
_ID_AT = 7  # Offset of the booking id in a response body, which starts with {"id":".
_ID_END = _ID_AT + 36


def space(space_id: str, seats: int) -> dict[str, Any]:
    """Return the cluster.yml entry for a space that is open around the clock."""
    return {
        "id": space_id,
        "name": f"Коворкинг {space_id}",
        "timezone": "Europe/Moscow",
        "opens": "00:00",
        "closes": "24:00",
        "slot_minutes": 60,
        "seats": [f"S{number:02}" for number in range(1, seats + 1)],
    }


HALL_SPACES = [space(f"hall{number}", HALL_SEATS) for number in range(HALLS)]
SPACES = [space("hq", HQ_SEATS), space("arena", ARENA_SEATS), *HALL_SPACES]


def slots_of(space_ids: list[str], seats: int, hours: range, first_day: datetime) -> Iterator[Slot]:
    """Yield an endless sequence of slots, hour by hour from `first_day`."""
    for day in count():
        for hour in hours:
            begins = (first_day + timedelta(days=day, hours=hour)).strftime(INSTANT_FORMAT)
            for number in range(1, seats + 1):
                for space_id in space_ids:
                    yield space_id, f"S{number:02}", begins


class World:
    """State shared by the benchmark cases: the users, the free slots and the ledger of confirmed bookings."""

    def __init__(self, users: list[User]) -> None:
        self.users = users
        self.ledger = Ledger(len(users))
        self._keys = count(1)
        today = datetime.now(UTC).replace(hour=0, minute=0, second=0, microsecond=0)
        # Two days ahead is in the future, and bookable, in every time zone.
        self.first_day = today + timedelta(days=2)
        self.hall_slots = slots_of([f"hall{n}" for n in range(HALLS)], HALL_SEATS, range(24), self.first_day)
        self.arena_slots = slots_of(["arena"], ARENA_SEATS, range(24), self.first_day)
        self.hq_dates = [(self.first_day + timedelta(days=n)).date().isoformat() for n in range(HQ_DAYS)]

    def post(self, user: int, path: str, body: bytes) -> bytes:
        """Return the raw bytes of a POST request with a fresh idempotency key."""
        header = self.users[user].header + b"Idempotency-Key: bench-%d\r\n" % next(self._keys)
        return compose("POST", path, body, header)

    def booking(self, user: int, slot: Slot, expected: frozenset[int] = _CREATED) -> Request:
        """Build a request that books `slot` for `user`."""
        body = '{{"space_id":"{}","seat_id":"{}","starts_at":"{}"}}'.format(*slot)
        return Request(self.post(user, "/api/v1/bookings", body.encode()), expected, slot)

    def page(self, user: int, number: int) -> Request:
        """Build a request for one day of availability in the space `hq`."""
        path = f"/api/v1/spaces/hq/availability?date={self.hq_dates[number % HQ_DAYS]}"
        return Request(compose("GET", path, b"", self.users[user].header), _OK, b'{"space_id":"hq"')

    def history(self, user: int) -> Request:
        """Build a request for the user's newest bookings."""
        return Request(compose("GET", "/history", b"", self.users[user].header), _OK, b'{"items":[')


def booking_id(body: bytes) -> str | None:
    """Return the booking id from a response body, or None if the body is not a booking."""
    return body[_ID_AT:_ID_END].decode() if body.startswith(b'{"id":"') else None


class Case:
    """Base class of the load scripts. `check` is called once, after the load has ended."""

    may_fail = False

    def __init__(self, world: World) -> None:
        self.world = world

    def next(self, user: int) -> Request:
        """Return the user's next request (see `load.Script`)."""
        raise NotImplementedError

    def done(self, user: int, request: Request, status: int, body: bytes) -> str | None:
        """Validate a read response's prefix, or record a booking in the ledger. Return a violation or None."""
        if isinstance(request.tag, bytes):
            return None if body.startswith(request.tag) else f"not the page asked for: {body[:200]!r}"
        return self._booked(user, request, body)

    def _booked(self, user: int, request: Request, body: bytes) -> str | None:
        assert isinstance(request.tag, tuple)
        new_id = booking_id(body)
        return (
            self.world.ledger.booked(user, request.tag, new_id) if new_id else f"no booking: {body[:200]!r}"
        )

    def check(self) -> list[str]:
        """Return the violations that can only be detected after the load has ended."""
        return []


class Availability(Case):
    """Load script that reads the availability of the space `hq`, cycling through its days."""

    def __init__(self, world: World) -> None:
        super().__init__(world)
        self._requests = [[world.page(user, number) for number in range(HQ_DAYS)] for user in range(USERS)]
        self._number = 0

    def next(self, user: int) -> Request:
        """Return an availability request for the next day in the cycle."""
        self._number += 1
        return self._requests[user % USERS][self._number % HQ_DAYS]


class History(Case):
    """Load script that reads the newest page of each user's bookings."""

    def __init__(self, world: World) -> None:
        super().__init__(world)
        self._requests = [world.history(user) for user in range(USERS)]

    def next(self, user: int) -> Request:
        """Return the user's prebuilt history request."""
        return self._requests[user]


class Prepare(Case):
    """The slots of `hq` that are booked during setup, to give each user a full page of history."""

    def __init__(self, world: World) -> None:
        super().__init__(world)
        slots = slots_of(["hq"], HQ_SEATS, HQ_HOURS, world.first_day)
        self.slots = list(islice(slots, 0, USERS * HISTORY_ITEMS * HQ_TAKEN_EVERY, HQ_TAKEN_EVERY))


class Book(Case):
    """Load script that books a free slot with every request."""

    def next(self, user: int) -> Request:
        """Return a request that books the next free slot."""
        return self.world.booking(user, next(self.world.hall_slots))


class Mix(Case):
    """Load script of mostly reads, with some bookings and cancellations."""

    def __init__(self, world: World) -> None:
        super().__init__(world)
        self._random = random.Random(SEED)
        self._pages, self._histories = Availability(world), History(world)
        # Per user, the ids of this script's bookings that are not yet cancelled.
        self._own: list[list[str]] = [[] for _ in range(USERS)]

    def next(self, user: int) -> Request:
        """Return a randomly chosen read, booking or cancellation."""
        roll = self._random.random()
        if roll >= WRITE_SHARE:
            reads = self._histories if self._random.random() < HISTORY_SHARE else self._pages
            return reads.next(user)
        if self._own[user] and roll < WRITE_SHARE * CANCEL_SHARE:
            chosen = self._own[user].pop()
            path = f"/api/v1/bookings/{chosen}/cancel"
            return Request(self.world.post(user, path, b""), _OK, chosen)
        return self.world.booking(user, next(self.world.hall_slots))

    def done(self, user: int, request: Request, status: int, body: bytes) -> str | None:
        """Validate the response, and record bookings and cancellations in the ledger."""
        tag = request.tag
        if isinstance(tag, bytes):
            return None if body.startswith(tag) else f"not the page asked for: {body[:200]!r}"
        if isinstance(tag, str):
            self.world.ledger.cancelled.add(tag)
            return None if b'"status":"cancelled"' in body else f"not cancelled: {body[:200]!r}"
        wrong = self._booked(user, request, body)
        self._own[user].append(body[_ID_AT:_ID_END].decode())
        return wrong


class Constant(Case):
    """Load script for the constant-response baseline servers. It sends either reads or writes and ignores response bodies."""

    def __init__(self, world: World, kind: str) -> None:
        super().__init__(world)
        self._requests = [
            world.page(user, 0)._replace(tag=None)
            if kind == "read"
            else Request(world.booking(user, ("hall0", "S01", "2030-01-01T00:00:00Z")).data, _OK, None)
            for user in range(USERS)
        ]

    def next(self, user: int) -> Request:
        """Return the user's prebuilt request."""
        return self._requests[user]

    def done(self, user: int, request: Request, status: int, body: bytes) -> str | None:
        """Accept any response body."""
        return None


CASES: dict[str, type[Case]] = {
    "availability": Availability,
    "history": History,
    "book": Book,
    "mix": Mix,
}
