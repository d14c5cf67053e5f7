"""The fixture of race tests: three real nodes, several users, and a record of acknowledged bookings.

A round takes a day of its own, so rounds know nothing of each other. `Arena.at_once` lets requests go through different nodes in an
order that the seed decides, all under way together. An answer that is not final (a 503, a lost connection) is asked for again
with the same key, as docs/integrating/api.md prescribes.

What was answered is written down (`Arena.acknowledged`), and `Arena.audit` asks every node afterwards: each booking that was
acknowledged is there unchanged, nothing else is, no seat is held twice, and all members have one digest.
"""

from __future__ import annotations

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
# A Monday some weeks ahead: bookings of more than three years ahead would keep a space from being changed.
FIRST_DAY = date.today() + timedelta(weeks=6, days=-date.today().weekday())
LATEST_START_SECONDS = 0.004  # between the first and the last request of a race to be sent
READ_SECONDS = 20.0


class Arena:
    """The cluster, the administrator, people with tokens, and their acknowledged bookings."""

    def __init__(self, cluster: ProcessCluster, seed: int) -> None:
        self.cluster = cluster
        self.rng = random.Random(seed)
        self.admin = Raw(cluster.session)
        self.people: list[Raw] = []
        self.acknowledged: dict[str, dict[str, str]] = {}  # by user: status by booking id
        self.ends: Counter[str] = Counter()  # how races ended that may end either way
        self._days = 0

    @property
    def nodes(self) -> list[NodeProcess]:
        """All members."""
        return list(self.cluster)

    async def fill(self) -> None:
        """Let people in."""
        self.people = [await self.newcomer(f"person{number}") for number in range(PEOPLE)]
        await self.log_in_again()

    async def log_in_again(self) -> None:
        """New tokens for the administrator and the people."""
        await self.log_in(self.admin, ADMIN_LOGIN, ADMIN_PASSWORD)
        for number, person in enumerate(self.people):
            await self.log_in(person, f"person{number}")

    async def log_in(self, person: Raw, login: str, password: str = PASSWORD) -> None:
        """A new token for somebody."""
        credentials = {"login": login, "password": password}
        response = await person.post_with_retries(
            self.nodes, "/api/v1/auth/login", credentials, new_key(), rng=self.rng
        )
        assert response.status == 200, response
        person.token = response.body["access_token"]

    async def newcomer(self, login: str) -> Raw:
        """Somebody new, logged in."""
        person = await Raw(self.cluster.session).sign_in(self.nodes, login, rng=self.rng)
        self.acknowledged[person.user_id] = {}
        return person

    def fresh_day(self) -> str:
        """A day that no other round has used."""
        self._days += 1
        return (FIRST_DAY + timedelta(days=self._days)).isoformat()

    def shuffled_nodes(self) -> list[NodeProcess]:
        """The members in an order of the seed's choice."""
        return self.rng.sample(self.nodes, len(self.nodes))

    async def send(
        self, person: Raw, path: str, body: Any = None, *, via: NodeProcess | None = None, key: str = "", method: str = "POST"
    ) -> RawResponse:  # fmt: skip
        """A write through one node (any), repeated there with its key until the answer is final. Bookings are written down."""
        nodes = [via or self.rng.choice(self.nodes)]
        response = await send_with_retries(person, nodes, method, path, body, key or new_key(), self.rng)
        self.note(person, response)
        return response

    async def book(self, person: Raw, want: Mapping[str, Any], **options: Any) -> RawResponse:
        """`POST /api/v1/bookings`."""
        return await self.send(person, "/api/v1/bookings", want, **options)

    async def booked(self, person: Raw, want: Mapping[str, Any]) -> str:
        """The id of a booking that nobody competes for."""
        response = await self.book(person, want)
        assert response.status == 201, response
        return str(response.body["id"])

    def note(self, person: Raw, response: RawResponse) -> None:
        """Write down the bookings of an answer that is one."""
        if response.status not in (200, 201) or not isinstance(response.body, dict):
            return
        for booking in (response.body, *response.body.get("items", ())):
            booking = booking.get("booking") or booking
            if "seat_label" in booking:  # only bookings have it
                self.acknowledged[booking["user_id"]][booking["id"]] = booking["status"]

    async def at_once(
        self, *calls: Callable[[], Any], spread_seconds: float = LATEST_START_SECONDS
    ) -> list[RawResponse]:
        """The answers to requests that are under way together, in the order of `calls`."""

        async def later(call: Callable[[], Any], seconds: float) -> RawResponse:
            await asyncio.sleep(seconds)
            response: RawResponse = await call()
            return response

        starts = [self.rng.uniform(0, spread_seconds) for _ in calls]
        return await asyncio.gather(
            *(later(call, seconds) for call, seconds in zip(calls, starts, strict=True))
        )

    async def everywhere(self, person: Raw, path: str) -> Any:
        """What every node answers to a GET, and it is the same."""
        bodies = [await read(person, node, path) for node in self.nodes]
        assert all(body == bodies[0] for body in bodies), f"the nodes differ on {path}: {bodies}"
        return bodies[0]

    async def booking(self, booking_id: str) -> dict[str, Any]:
        """A booking, as all nodes return it to the administrator."""
        found: dict[str, Any] = await self.everywhere(self.admin, f"/api/v1/bookings/{booking_id}")
        return found

    async def kinds(self, booking_id: str) -> list[str]:
        """The history of a booking, as all nodes return it."""
        steps = await self.everywhere(self.admin, f"/api/v1/bookings/{booking_id}/history")
        return [step["kind"] for step in steps["items"]]

    async def row(self, day: str, seat: str, space: str = "hq") -> list[str]:
        """A seat on the page of the day, as all nodes draw it for a stranger."""
        page = await self.everywhere(
            Raw(self.cluster.session), f"/api/v1/spaces/{space}/availability?date={day}"
        )
        return next((row["slots"] for row in page["seats"] if row["id"] == seat), [])

    async def waits(self, person: Raw, day: str) -> list[dict[str, Any]]:
        """What somebody waits for on a day, or got by waiting, as all nodes return it."""
        found = await self.everywhere(person, "/api/v1/waitlist")
        return [each for each in found["items"] if each["starts_at"].startswith(day)]

    async def audit(self, people: Sequence[Raw] = ()) -> None:
        """Every acknowledged change holds on every node, nothing else is there, no seat is held twice, and digests are equal."""
        await self.cluster.wait_until_equal()
        for node in self.nodes:
            held: list[tuple[str, str, datetime, datetime]] = []
            for person in [*self.people, *people]:
                kept = await person.all_bookings(node)
                assert {each["id"]: each["status"] for each in kept} == self.acknowledged[person.user_id], (
                    node.id
                )
                held += [
                    (each["space_id"], each["seat_id"], *map(datetime.fromisoformat, (each["starts_at"], each["ends_at"])))
                    for each in kept
                    if each["status"] == "confirmed"
                ]  # fmt: skip
            for one, other in pairwise(sorted(held)):
                assert one[:2] != other[:2] or one[3] <= other[2], f"{node.id}: held twice: {one}, {other}"


async def send_with_retries(
    person: Raw, nodes: Sequence[NodeProcess], method: str, path: str, body: Any, key: str, rng: random.Random
) -> RawResponse:
    """`Raw.post_with_retries`, for any method."""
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
    """A GET, asked again while the node cannot say."""
    loop = asyncio.get_running_loop()
    give_up_at = loop.time() + READ_SECONDS
    while True:
        try:
            response = await person.get(node, path)
        except (aiohttp.ClientError, TimeoutError, OSError):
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
    """An idempotency key."""
    return uuid.uuid4().hex


def place(day: str, hour: int = 10, seat: str = "A1", space: str = "hq") -> dict[str, Any]:
    """The body of a booking of one hour."""
    return slot(day, hour, seat, space)


def order(response: RawResponse) -> tuple[int, int]:
    """Where in the log an answer to a change of one booking or space was decided."""
    index, position = response.body["revision"].split(".")
    return int(index), int(position)


def only(answers: Sequence[RawResponse], status: int) -> RawResponse:
    """The one answer with this status; every other one must be 409 and nothing else."""
    right = [response for response in answers if response.status == status]
    assert len(right) == 1, [(response.status, response.code) for response in answers]
    assert {response.status for response in answers} <= {status, 409}, [
        (response.status, response.code) for response in answers
    ]
    return right[0]


@asynccontextmanager
async def running_arena(folder: Path, **options: Any) -> AsyncIterator[Arena]:
    """Three nodes with people in them; at the end all that was acknowledged is audited."""
    seed = seed_of_run()
    async with running_cluster(folder, **options) as cluster:
        arena = Arena(cluster, seed)
        await arena.fill()
        yield arena
        print(f"ends: {dict(arena.ends)}")
        await arena.audit()
        cluster.assert_no_traceback()
