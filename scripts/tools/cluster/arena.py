"""The fixture for race tests: three real nodes, several users, and a record of acknowledged bookings.

Each round uses its own day, so rounds are independent. `Arena.at_once` sends concurrent requests through different nodes, in an
order determined by the seed. After a non-final response (a 503 or a lost connection), the request is retried with the same
idempotency key, as docs/integrating/api.md prescribes.

Acknowledged bookings are recorded in `Arena.acknowledged`. Afterwards `Arena.audit` checks on every node that each of them is
unchanged, that no other booking exists, that no seat is double-booked, and that all state digests are equal.
"""

import asyncio
import random
import uuid
from collections import Counter
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from contextlib import asynccontextmanager
from datetime import date, datetime, timedelta
from itertools import pairwise
from pathlib import Path
from typing import Any

import aiohttp

from scripts.tools.cluster.cluster import (
    ADMIN_LOGIN,
    ADMIN_PASSWORD,
    NodeProcess,
    ProcessCluster,
    running_cluster,
)
from scripts.tools.cluster.raw import PASSWORD, Raw, RawResponse, slot
from scripts.tools.seeds import seed_of_run

PEOPLE = 6
# A Monday about six weeks from now. Bookings more than three years ahead would block changes to their space.
FIRST_DAY = date.today() + timedelta(weeks=6, days=-date.today().weekday())
LATEST_START_SECONDS = 0.004  # The maximum delay between the first and the last request of a race.
READ_SECONDS = 20.0


class Arena:
    """A cluster with a logged-in administrator and users, and the bookings acknowledged to those users."""

    def __init__(self, cluster: ProcessCluster, seed: int) -> None:
        self.cluster = cluster
        self.rng = random.Random(seed)
        self.admin = Raw(cluster.session)
        self.people: list[Raw] = []
        self.acknowledged: dict[str, dict[str, str]] = {}  # user id -> booking id -> booking status
        # Counts the outcomes of races that have more than one valid outcome.
        self.ends: Counter[str] = Counter()
        self._days = 0

    @property
    def nodes(self) -> list[NodeProcess]:
        """Return all nodes of the cluster."""
        return list(self.cluster)

    async def fill(self) -> None:
        """Register the test users, and log them and the administrator in."""
        self.people = [await self.newcomer(f"person{number}") for number in range(PEOPLE)]
        await self.log_in_again()

    async def log_in_again(self) -> None:
        """Get new access tokens for the administrator and all test users."""
        await self.log_in(self.admin, ADMIN_LOGIN, ADMIN_PASSWORD)
        for number, person in enumerate(self.people):
            await self.log_in(person, f"person{number}")

    async def log_in(self, person: Raw, login: str, password: str = PASSWORD) -> None:
        """Log the user in and store the new access token in `person`."""
        credentials = {"login": login, "password": password}
        response = await person.post_with_retries(
            self.nodes, "/api/v1/auth/login", credentials, new_key(), rng=self.rng
        )
        assert response.status == 200, response
        person.token = response.body["access_token"]

    async def newcomer(self, login: str) -> Raw:
        """Register a new user and return a client that is logged in as that user."""
        person = await Raw(self.cluster.session).sign_in(self.nodes, login, rng=self.rng)
        self.acknowledged[person.user_id] = {}
        return person

    def fresh_day(self) -> str:
        """Return a date that no other round has used."""
        self._days += 1
        return (FIRST_DAY + timedelta(days=self._days)).isoformat()

    def shuffled_nodes(self) -> list[NodeProcess]:
        """Return the nodes in a random order determined by the seed."""
        return self.rng.sample(self.nodes, len(self.nodes))

    async def send(
        self, person: Raw, path: str, body: Any = None, *, via: NodeProcess | None = None, key: str = "", method: str = "POST"
    ) -> RawResponse:  # fmt: skip
        """Send a write to the node `via` (default: a random node), and record the bookings in the response.

        Retry on the same node with the same idempotency key until the response is final.
        """
        nodes = [via or self.rng.choice(self.nodes)]
        response = await send_with_retries(person, nodes, method, path, body, key or new_key(), self.rng)
        self.note(person, response)
        return response

    async def book(self, person: Raw, want: Mapping[str, Any], **options: Any) -> RawResponse:
        """Request a booking with `POST /api/v1/bookings` and return the response."""
        return await self.send(person, "/api/v1/bookings", want, **options)

    async def booked(self, person: Raw, want: Mapping[str, Any]) -> str:
        """Make an uncontended booking, assert that it succeeds, and return its id."""
        response = await self.book(person, want)
        assert response.status == 201, response
        return str(response.body["id"])

    def note(self, person: Raw, response: RawResponse) -> None:
        """Record the bookings in a successful response as acknowledged."""
        if response.status not in (200, 201) or not isinstance(response.body, dict):
            return
        for booking in (response.body, *response.body.get("items", ())):
            booking = booking.get("booking") or booking
            if "seat_label" in booking:  # Only booking objects have this field.
                self.acknowledged[booking["user_id"]][booking["id"]] = booking["status"]

    async def at_once(
        self, *calls: Callable[[], Any], spread_seconds: float = LATEST_START_SECONDS
    ) -> list[RawResponse]:
        """Send the requests concurrently and return their responses in the order of `calls`."""

        async def later(call: Callable[[], Any], seconds: float) -> RawResponse:
            await asyncio.sleep(seconds)
            response: RawResponse = await call()
            return response

        starts = [self.rng.uniform(0, spread_seconds) for _ in calls]
        return await asyncio.gather(
            *(later(call, seconds) for call, seconds in zip(calls, starts, strict=True))
        )

    async def everywhere(self, person: Raw, path: str) -> Any:
        """GET the path from every node, assert that all bodies are equal, and return the body."""
        bodies = [await read(person, node, path) for node in self.nodes]
        assert all(body == bodies[0] for body in bodies), f"the nodes differ on {path}: {bodies}"
        return bodies[0]

    async def booking(self, booking_id: str) -> dict[str, Any]:
        """Fetch the booking as the administrator, asserting that all nodes return the same data."""
        found: dict[str, Any] = await self.everywhere(self.admin, f"/api/v1/bookings/{booking_id}")
        return found

    async def kinds(self, booking_id: str) -> list[str]:
        """Return the kinds of the steps in the booking's history, asserting that all nodes return the same history."""
        steps = await self.everywhere(self.admin, f"/api/v1/bookings/{booking_id}/history")
        return [step["kind"] for step in steps["items"]]

    async def row(self, day: str, seat: str, space: str = "hq") -> list[str]:
        """Return the seat's slot states for the day as an anonymous caller sees them, asserting that all nodes return the same."""
        page = await self.everywhere(
            Raw(self.cluster.session), f"/api/v1/spaces/{space}/availability?date={day}"
        )
        return next((row["slots"] for row in page["seats"] if row["id"] == seat), [])

    async def waits(self, person: Raw, day: str) -> list[dict[str, Any]]:
        """Return the user's waitlist entries for the day, including fulfilled ones, asserting that all nodes return the same."""
        found = await self.everywhere(person, "/api/v1/waitlist")
        return [each for each in found["items"] if each["starts_at"].startswith(day)]

    async def audit(self, people: Sequence[Raw] = ()) -> None:
        """Assert that every node has exactly the acknowledged bookings, no seat is double-booked, and all state digests are equal."""
        await self.cluster.wait_until_equal()
        for node in self.nodes:
            held: list[tuple[str, str, datetime, datetime]] = []
            for person in [*self.people, *people]:
                kept = await person.all_bookings(node)
                assert {each["id"]: each["status"] for each in kept} == self.acknowledged[person.user_id], (
                    node.id
                )
                held += [
                    (
                        each["space_id"],
                        each["seat_id"],
                        datetime.fromisoformat(each["starts_at"]),
                        datetime.fromisoformat(each["ends_at"]),
                    )
                    for each in kept
                    if each["status"] == "confirmed"
                ]
            for one, other in pairwise(sorted(held)):
                assert one[:2] != other[:2] or one[3] <= other[2], f"{node.id}: held twice: {one}, {other}"


async def send_with_retries(
    person: Raw, nodes: Sequence[NodeProcess], method: str, path: str, body: Any, key: str, rng: random.Random
) -> RawResponse:
    """Send a request with any HTTP method, retrying with the same idempotency key until the response is final."""
    if method == "POST":
        return await person.post_with_retries(nodes, path, body, key, rng=rng)
    loop = asyncio.get_running_loop()
    give_up_at = loop.time() + READ_SECONDS
    while True:
        response = await person.request(nodes[0], method, path, body, key=key)
        if response.final:
            return response
        assert loop.time() < give_up_at, f"{method} {path} was not settled: {response}"
        await asyncio.sleep(0.02)


async def read(person: Raw, node: NodeProcess, path: str) -> Any:
    """GET the path and return the body. Retry on 429, 503 and connection errors for up to `READ_SECONDS`."""
    loop = asyncio.get_running_loop()
    give_up_at = loop.time() + READ_SECONDS
    while True:
        try:
            response = await person.get(node, path)
        except aiohttp.ClientError, TimeoutError, OSError:
            if loop.time() > give_up_at:
                raise
        else:
            if response.status == 200:
                return response.body
            assert response.status in (429, 503) and loop.time() < give_up_at, (
                f"{node.id}: {path}: {response}"
            )
        await asyncio.sleep(0.02)


def new_key() -> str:
    """Return a new random idempotency key."""
    return uuid.uuid4().hex


def place(day: str, hour: int = 10, seat: str = "A1", space: str = "hq") -> dict[str, Any]:
    """Return the request body for a one-hour booking."""
    return slot(day, hour, seat, space)


def order(response: RawResponse) -> tuple[int, int]:
    """Return the log index and the position within that entry at which the response's booking or space was changed."""
    index, position = response.body["revision"].split(".")
    return int(index), int(position)


def only(answers: Sequence[RawResponse], status: int) -> RawResponse:
    """Return the only response with this status, asserting that all other responses are 409."""
    right = [response for response in answers if response.status == status]
    assert len(right) == 1, [(response.status, response.code) for response in answers]
    assert {response.status for response in answers} <= {status, 409}, [
        (response.status, response.code) for response in answers
    ]
    return right[0]


@asynccontextmanager
async def running_arena(folder: Path, **options: Any) -> AsyncIterator[Arena]:
    """Start three nodes with logged-in users. On exit, audit all acknowledged bookings."""
    seed = seed_of_run()
    async with running_cluster(folder, **options) as cluster:
        arena = Arena(cluster, seed)
        await arena.fill()
        yield arena
        print(f"ends: {dict(arena.ends)}")
        await arena.audit()
        cluster.assert_no_traceback()
