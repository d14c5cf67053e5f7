"""A plain HTTP client that does not use Deskraft's client library and never retries implicitly.

`Raw.request` sends one request to one node and returns the response as is. `Raw.post_with_retries` retries a write with the
same idempotency key on successive nodes until the response is final, as docs/integrating/api.md prescribes, and raises
TimeoutError if that takes too long.
"""

import asyncio
import json
import random
import time
import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Self

import aiohttp

from scripts.tools.cluster.cluster import NodeProcess

PASSWORD = "a long pass phrase"
REQUEST_SECONDS = 4.0  # A healthy node responds within 2.5 seconds; a paused node never responds.
SETTLE_SECONDS = 30.0
RETRY_SECONDS = (0.01, 0.06)
Connection = tuple[asyncio.StreamReader, asyncio.StreamWriter]
PROBLEM = "urn:deskraft:problem:"


@dataclass(frozen=True)
class RawResponse:
    """An HTTP response with its decoded body and its latency."""

    status: int
    headers: Mapping[str, str]
    body: Any
    seconds: float

    @property
    def index(self) -> int:
        """Return the `Deskraft-Index` header as an integer. Raise KeyError if it is missing."""
        return int(self.headers["Deskraft-Index"])

    @property
    def code(self) -> str:
        """Return the problem code of an error response, or "" for any other response."""
        return str(self.body["type"]).removeprefix(PROBLEM) if self.status >= 400 else ""

    @property
    def final(self) -> bool:
        """Return whether a retry with the same idempotency key would get the same response."""
        return self.status < 500 and self.status != 429


class Raw:
    """A plain HTTP client for one user. It is anonymous unless it has a `token`; `sign_in` returns a logged-in client."""

    def __init__(
        self, session: aiohttp.ClientSession, token: str = "", user_id: str = "", device_token: str = ""
    ) -> None:
        self._session = session
        self.device_token = device_token
        self.token = token
        self.user_id = user_id

    async def request(
        self,
        node: NodeProcess,
        method: str,
        path: str,
        body: Any = None,
        *,
        data: bytes | None = None,
        key: str | None = None,
        min_index: int | None = None,
        headers: Mapping[str, str] | None = None,
        timeout_seconds: float = REQUEST_SECONDS,
    ) -> RawResponse:
        """Send one request. Raise aiohttp.ClientError, OSError or TimeoutError if no complete response arrives."""
        sent = {"Content-Type": "application/json"} if body is not None or data is not None else {}
        if self.token:
            sent["Authorization"] = f"Bearer {self.token}"
        if key is not None:
            sent["Idempotency-Key"] = key
        if min_index is not None:
            sent["Deskraft-Min-Index"] = str(min_index)
        sent.update(headers or {})
        payload = data if data is not None else None if body is None else json.dumps(body).encode()
        began = time.monotonic()
        async with self._session.request(
            method,
            node.url + path,
            data=payload,
            headers=sent,
            timeout=aiohttp.ClientTimeout(total=timeout_seconds),
        ) as response:
            raw = await response.read()
            seconds = time.monotonic() - began
            decoded = json.loads(raw) if raw and "json" in response.headers.get("Content-Type", "") else raw
            return RawResponse(response.status, response.headers.copy(), decoded, seconds)

    async def get(self, node: NodeProcess, path: str, **options: Any) -> RawResponse:
        """Send one GET request to the node."""
        return await self.request(node, "GET", path, **options)

    async def post(self, node: NodeProcess, path: str, body: Any = None, **options: Any) -> RawResponse:
        """Send one POST request to the node."""
        return await self.request(node, "POST", path, body, **options)

    async def post_with_retries(
        self,
        nodes: Sequence[NodeProcess],
        path: str,
        body: Any,
        key: str,
        *,
        rng: random.Random,
        timeout_seconds: float = SETTLE_SECONDS,
    ) -> RawResponse:
        """Retry a POST with the same idempotency key, each time on the next node, until the response is final."""
        give_up_at = time.monotonic() + timeout_seconds
        turn = rng.randrange(len(nodes))
        tries: list[str] = []
        while time.monotonic() < give_up_at:
            node = nodes[turn % len(nodes)]
            turn += 1
            try:
                response = await self.post(node, path, body, key=key)
            except (aiohttp.ClientError, TimeoutError, OSError) as error:
                tries.append(f"{node.id}: {type(error).__name__}")
            else:
                assert response.status in {503, 429} or response.status < 500, (node.id, response)
                if response.final:
                    return response
                tries.append(f"{node.id}: {response.code}")
            await asyncio.sleep(rng.uniform(*RETRY_SECONDS))
        raise TimeoutError(f"{path} with key {key} was not settled in {timeout_seconds} s: {tries[-20:]}")

    async def sign_in(self, nodes: Sequence[NodeProcess], login: str, *, rng: random.Random) -> Self:
        """Register a user, log in, and return a new client that has the user's token."""
        credentials = {"login": login, "password": PASSWORD}
        registered = await self.post_with_retries(
            nodes, "/api/v1/auth/register", credentials, _key(), rng=rng
        )
        assert registered.status == 201, registered
        tokens = await self.post_with_retries(nodes, "/api/v1/auth/login", credentials, _key(), rng=rng)
        assert tokens.status == 200, tokens
        return type(self)(
            self._session, tokens.body["access_token"], registered.body["id"], tokens.body["device_token"]
        )

    async def all_bookings(self, node: NodeProcess, *, stale: bool = False) -> list[dict[str, Any]]:
        """Return the user's entire booking history from one node, following all pages."""
        found: list[dict[str, Any]] = []
        query = "?limit=200" + ("&consistency=stale" if stale else "")
        path: str | None = f"/history{query}"
        while path is not None:
            page = await self.get(node, path)
            assert page.status == 200, page
            found += page.body["items"]
            path = f"/history{query}&cursor={page.body['next']}" if page.body["next"] else None
        return found


def _key() -> str:
    return uuid.uuid4().hex


def slot(day: str, hour: int, seat: str = "A1", space: str = "hq") -> dict[str, Any]:
    """Return the body of POST /api/v1/bookings for one hour, in Moscow time."""
    return {"space_id": space, "seat_id": seat, "starts_at": f"{day}T{hour:02}:00:00+03:00"}


async def one_request(node: NodeProcess) -> Connection:
    """Open a raw TCP connection to the node's API port."""
    return await asyncio.open_connection(*node.address)


def request_bytes(
    node: NodeProcess, method: str, path: str, token: str, body: Any = None, key: str | None = None
) -> bytes:
    """Serialize an HTTP/1.1 request with `Connection: close`, so that a test can control exactly when it is sent."""
    payload = b"" if body is None else json.dumps(body).encode()
    lines = [
        f"{method} {path} HTTP/1.1",
        f"Host: {node.api}",
        f"Authorization: Bearer {token}",
        "Connection: close",
        f"Content-Length: {len(payload)}",
    ]
    if body is not None:
        lines.append("Content-Type: application/json")
    if key is not None:
        lines.append(f"Idempotency-Key: {key}")
    return "\r\n".join(lines).encode() + b"\r\n\r\n" + payload


async def read_response(
    reader: asyncio.StreamReader, timeout_seconds: float = REQUEST_SECONDS
) -> RawResponse | None:
    """Read a raw connection until it closes and parse the response. Return None if the response is missing or incomplete."""
    began = time.monotonic()
    try:
        raw = await asyncio.wait_for(reader.read(), timeout_seconds)
    except OSError, TimeoutError:
        return None
    head, separator, body = raw.partition(b"\r\n\r\n")
    if not separator:
        return None
    first, *rest = head.decode("latin-1").split("\r\n")
    headers = dict(line.split(": ", 1) for line in rest)
    if len(body) != int(headers.get("Content-Length", "0")):
        return None
    return RawResponse(int(first.split()[1]), headers, json.loads(body or b"null"), time.monotonic() - began)
