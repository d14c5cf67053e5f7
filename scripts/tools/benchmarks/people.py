"""Registers and logs in the benchmark's users, and audits their bookings at the end, all over the API.

The ledger records every confirmed booking. The audit reads the bookings back from the cluster and compares them with the
ledger: no confirmed booking may be missing or changed, and no seat may be booked twice.
"""

import asyncio
import json
from datetime import UTC, datetime
from typing import Any, NamedTuple

from scripts.tools.benchmarks.load import NOT_NOW
from scripts.tools.cluster.cluster import ProcessCluster

USERS = 100
# Concurrent sign-ins per node. With a longer password hashing queue, all may time out on a slow machine.
AT_ONCE = 4
ATTEMPTS = 200
PAGE_LIMIT = 100
RETRY_SECONDS = 0.2
INSTANT_FORMAT = "%Y-%m-%dT%H:%M:%SZ"

Slot = tuple[str, str, str]  # (space id, seat id, start time in UTC)


class SetupFailedError(Exception):
    """The cluster cannot be prepared for a measurement."""


class User(NamedTuple):
    """A logged-in user and the user's Authorization header."""

    login: str
    refresh_token: str
    header: bytes


class Requester:
    """A keep-alive HTTP connection for requests outside the closed-loop load, such as setup and audit."""

    def __init__(self, address: tuple[str, int], source: str = "") -> None:
        self._address = address
        self._source = (source, 0) if source else None  # The loopback address to connect from.
        self._streams: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None

    async def request(
        self, method: str, path: str, body: object = None, header: bytes = b""
    ) -> tuple[int, dict[str, Any]]:
        """Send a JSON request and return the status and decoded body, retrying on 429 and 503."""
        data = b"" if body is None else json.dumps(body).encode()
        status, answer = await self.patiently(compose(method, path, data, header))
        return status, json.loads(answer or b"{}")

    async def patiently(self, request: bytes) -> tuple[int, bytes]:
        """Send raw request bytes and return the status and body, retrying on 429 and 503."""
        for _ in range(ATTEMPTS):
            status, answer = await self.raw(request)
            if status not in NOT_NOW:
                return status, answer
            await asyncio.sleep(RETRY_SECONDS)
        raise SetupFailedError(
            f"{request.splitlines()[0]!r}: still {status} after {ATTEMPTS} attempts: {answer!r}"
        )

    async def raw(self, request: bytes) -> tuple[int, bytes]:
        """Send raw request bytes once and return the status and body. Raises OSError and EOFError."""
        if self._streams is None:
            self._streams = await asyncio.open_connection(*self._address, local_addr=self._source)
        reader, writer = self._streams
        writer.write(request)
        head = await reader.readuntil(b"\r\n\r\n")
        length = head.partition(b"ontent-Length: ")[2].partition(b"\r")[0]
        body = b"" if head[9:12] == b"204" else await reader.readexactly(int(length))
        if b"onnection: close" in head:
            self.close()
        return int(head[9:12]), body

    def close(self) -> None:
        """Close the connection. The next request reopens it."""
        if self._streams is not None:
            self._streams[1].close()
            self._streams = None


def compose(method: str, path: str, body: bytes, header: bytes) -> bytes:
    """Return the bytes of an HTTP request. `header` must consist of complete CRLF-terminated lines."""
    head = f"{method} {path} HTTP/1.1\r\nHost: bench\r\n".encode() + header
    if method in {"POST", "PUT", "PATCH"}:
        head += b"Content-Type: application/json\r\nContent-Length: %d\r\n" % len(body)
    return head + b"\r\n" + body


def _user(login: str, answer: dict[str, Any]) -> User:
    header = f"Authorization: Bearer {answer['access_token']}\r\n".encode()
    return User(login, answer["refresh_token"], header)


def credentials(number: int) -> dict[str, str]:
    """Return the login and password of the benchmark user `number`."""
    return {"login": f"bench-{number:03}", "password": f"a long pass phrase {number:03}"}


async def sign_in(addresses: list[tuple[str, int]], count: int = USERS) -> list[User]:
    """Register and log in `count` users. Each needs two argon2 hashes, which makes this the slow part of setup."""
    slots = [asyncio.Semaphore(AT_ONCE) for _ in addresses]

    async def one(number: int) -> User:
        async with slots[number % len(addresses)]:
            requester = Requester(addresses[number % len(addresses)])
            body = credentials(number)
            login = body["login"]
            status, answer = await requester.request("POST", "/api/v1/auth/register", body)
            # 409 means that an earlier attempt succeeded but its response timed out.
            if status not in (201, 409):
                raise SetupFailedError(f"{login} cannot register: {status} {answer}")
            status, answer = await requester.request("POST", "/api/v1/auth/login", body)
            if status != 200:
                raise SetupFailedError(f"{login} cannot log in: {status} {answer}")
            requester.close()
            return _user(login, answer)

    return list(await asyncio.gather(*map(one, range(count))))


async def renew(addresses: list[tuple[str, int]], users: list[User]) -> list[User]:
    """Return the users with refreshed tokens. Access tokens expire after 15 minutes."""

    async def some(first: int) -> list[tuple[int, User]]:
        requester = Requester(addresses[first])
        renewed = []
        for number in range(first, len(users), len(addresses)):
            body = {"refresh_token": users[number].refresh_token}
            status, answer = await requester.request("POST", "/api/v1/auth/refresh", body)
            if status != 200:
                raise SetupFailedError(f"{users[number].login} cannot renew: {status} {answer}")
            renewed.append((number, _user(users[number].login, answer)))
        requester.close()
        return renewed

    parts = await asyncio.gather(*map(some, range(len(addresses))))
    return [user for _, user in sorted(pair for part in parts for pair in part)]


class Ledger:
    """The bookings and cancellations that the cluster confirmed to the users."""

    def __init__(self, users: int = USERS) -> None:
        self.confirmed: list[dict[str, Slot]] = [{} for _ in range(users)]
        self.earlier: set[str] = set()  # Ids of bookings that existed before the load.
        self.cancelled: set[str] = set()
        self._sold: dict[Slot, str] = {}

    def booked(self, user: int, slot: Slot, booking_id: str) -> str | None:
        """Record a confirmed booking, and return a violation if the slot already has another booking.

        This assumes that a slot is requested only once, or by concurrent rivals of which only one may win, and is never rebooked.
        """
        other = self._sold.setdefault(slot, booking_id)
        self.confirmed[user][booking_id] = slot
        return None if other == booking_id else f"sold twice: {slot} to {other} and {booking_id}"

    def winner(self, slot: Slot) -> str | None:
        """Return the id of the booking that won the slot, or None."""
        return self._sold.get(slot)

    def total(self) -> int:
        """Return the number of confirmed bookings."""
        return len(self._sold)


async def audit(nodes: ProcessCluster, users: list[User], ledger: Ledger) -> list[str]:
    """Return the nodes that have exited, or else all differences between the nodes and from the ledger."""
    if exited := [f"{node.id} has exited:\n{node.tail()}" for node in nodes if not node.alive]:
        return exited
    try:
        await nodes.wait_until_equal()
    except (AssertionError, TimeoutError) as error:
        return [str(error)]
    return await read_back(nodes.addresses, users, ledger)


async def read_back(addresses: list[tuple[str, int]], users: list[User], ledger: Ledger) -> list[str]:
    """Read each user's bookings from the user's home server, and return the differences from the ledger."""
    violations: list[str] = []
    holders: dict[Slot, str] = {}

    async def some(first: int) -> None:
        requester = Requester(addresses[first])
        for number in range(first, len(users), len(addresses)):
            found = await bookings_of(requester, users[number])
            violations.extend(check(ledger, number, found, holders))
        requester.close()

    await asyncio.gather(*map(some, range(len(addresses))))
    return violations


async def bookings_of(requester: Requester, user: User) -> dict[str, dict[str, Any]]:
    """Fetch all of the user's bookings, keyed by id."""
    found: dict[str, dict[str, Any]] = {}
    cursor = ""
    while True:
        path = f"/api/v1/bookings?limit={PAGE_LIMIT}" + (f"&cursor={cursor}" if cursor else "")
        status, answer = await requester.request("GET", path, header=user.header)
        if status != 200:
            raise SetupFailedError(f"the bookings of {user.login} cannot be read: {status} {answer}")
        found.update((item["id"], item) for item in answer["items"])
        cursor = answer["next"]
        if not cursor:
            return found


def check(
    ledger: Ledger, number: int, found: dict[str, dict[str, Any]], holders: dict[Slot, str]
) -> list[str]:
    wrong = []
    result = ledger.confirmed[number]
    for booking_id in result:
        if booking_id not in found:
            wrong.append(f"lost: booking {booking_id} of {result[booking_id]} was confirmed and is gone")
    for booking_id, item in found.items():
        if booking_id in ledger.earlier:
            continue
        slot = result.get(booking_id)
        expected = "cancelled" if booking_id in ledger.cancelled else "confirmed"
        if slot is None:
            wrong.append(f"booking {booking_id} was never confirmed to anybody")
        elif (item["space_id"], item["seat_id"], _utc(item["starts_at"]), item["status"]) != (
            *slot,
            expected,
        ):
            wrong.append(f"changed: booking {booking_id} of {slot} ({expected}) is now {item}")
        elif expected == "confirmed" and holders.setdefault(slot, booking_id) != booking_id:
            wrong.append(f"doubled: {slot} is held by {holders[slot]} and {booking_id}")
    return wrong


def _utc(text: str) -> str:
    return datetime.fromisoformat(text).astimezone(UTC).strftime(INSTANT_FORMAT)
