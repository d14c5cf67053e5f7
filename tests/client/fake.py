"""A fake HTTP node for client tests. It returns scripted responses and records the requests it receives."""

import asyncio
import socket
import ssl
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from typing import Any

from aiohttp import web

from deskraft.wire.spaces import WEEKDAYS
from scripts.tools.ports import free_port

ANSWER_INDEX = 7

ME: dict[str, Any] = {"id": "u1", "login": "ada", "role": "user", "staff_of": []}
BOOKING: dict[str, Any] = {
    "id": "b1",
    "space_id": "hq",
    "seat_id": "A1",
    "user_id": "u1",
    "starts_at": "2026-12-01T10:00:00+03:00",
    "ends_at": "2026-12-01T11:00:00+03:00",
    "status": "confirmed",
    "seat_label": "A1",
    "timezone": "Europe/Moscow",
    "created_at": "2026-11-22T12:00:00Z",
    "cancelled_at": None,
    "revision": "7.0",
    "guest": None,
    "note": None,
    "something_new": True,
}
SPACE: dict[str, Any] = {
    "id": "hq",
    "name": "Коворкинг на Мясницкой",
    "timezone": "Europe/Moscow",
    "opens": "08:00",
    "closes": "11:00",
    "slot_minutes": 60,
    "seats": [{"id": "A1", "label": "A1"}, {"id": "A2", "label": "A2 у окна"}],
    "revision": "3.0",
    "hours": {day: {"opens": "08:00", "closes": "11:00"} for day in WEEKDAYS},
    "special_days": [],
    "zones": [],
    "policy": {
        "horizon_days": None,
        "longest_minutes": None,
        "live_bookings": None,
        "daily_bookings": None,
        "one_seat_at_a_time": False,
        "cancel_cutoff_minutes": None,
    },
}


@dataclass
class Seen:
    """A request received by the fake node."""

    method: str
    path: str
    query: dict[str, str]
    headers: dict[str, str]
    body: Any


@dataclass
class FakeNode:
    """A scripted HTTP server. `answers` maps "METHOD /path" to responses that are returned in order; the last response repeats."""

    url: str
    answers: dict[str, list[Callable[[], web.StreamResponse]]] = field(default_factory=dict)
    seen: list[Seen] = field(default_factory=list)
    delay_seconds: float = 0.0  # Simulated round-trip latency.
    work_seconds: float = 0.0  # Further delay of every request but the health probe.
    silent: bool = False  # Accept requests but never respond, like a suspended process.

    def on(self, call: str, *answers: Callable[[], web.StreamResponse]) -> None:
        """Set the responses for `call`, given as "METHOD /path"."""
        self.answers[call] = list(answers)

    def asked(self, call: str) -> list[Seen]:
        """Return the requests received for `call` ("METHOD /path"), in order."""
        return [seen for seen in self.seen if f"{seen.method} {seen.path}" == call]

    async def handle(self, request: web.Request) -> web.StreamResponse:
        body = await request.json() if request.can_read_body else None
        headers = {name.lower(): value for name, value in request.headers.items()}
        self.seen.append(Seen(request.method, request.path, dict(request.query), headers, body))
        await asyncio.sleep(self.delay_seconds)
        if self.silent:
            await asyncio.sleep(60)
        if request.path == "/livez":
            return web.json_response({"status": "alive"})
        await asyncio.sleep(self.work_seconds)
        answers = self.answers.get(f"{request.method} {request.path}")
        if answers is None:
            return problem(404, "not-found")()
        return (answers.pop(0) if len(answers) > 1 else answers[0])()


def ok(body: Any, status: int = 200, index: int = ANSWER_INDEX) -> Callable[[], web.StreamResponse]:
    """Return a factory for a successful JSON response with a Deskraft-Index header."""
    return lambda: web.json_response(body, status=status, headers={"Deskraft-Index": str(index)})


def no_content() -> web.StreamResponse:
    """Return an empty 204 response."""
    return web.Response(status=204)


def problem(
    status: int, code: str, retry_after: int | None = None, **members: Any
) -> Callable[[], web.StreamResponse]:
    """Return a factory for an application/problem+json error response."""
    body = {"type": f"urn:deskraft:problem:{code}", "title": code, "status": status, "detail": f"({code})"}
    headers = {} if retry_after is None else {"Retry-After": str(retry_after)}
    return lambda: web.json_response(
        body | members, status=status, headers=headers, content_type="application/problem+json"
    )


def tokens(name: str, expires_in: float = 900) -> Callable[[], web.StreamResponse]:
    """Return a factory for a login response with the tokens `access-<name>` and `refresh-<name>`."""
    body = {
        "access_token": f"access-{name}",
        "token_type": "Bearer",
        "expires_in": expires_in,
        "refresh_token": f"refresh-{name}",
    }
    return ok(body)


def cluster(node_id: str, apis: Sequence[str], leader: str | None = "n1", **changed: Any) -> dict[str, Any]:
    """Build the body of GET /api/v1/cluster as reported by `node_id`, with one member for each address in `apis`."""
    members = [
        {
            "id": f"n{i}",
            "raft": f"127.0.0.1:700{i}",
            "api": api,
            "role": None,
            "reachable": True,
            "match_index": None,
        }
        for i, api in enumerate(apis, start=1)
    ]
    role = "leader" if node_id == leader else "follower"
    body: dict[str, Any] = {
        "cluster": "demo",
        "node_id": node_id,
        "role": role,
        "leader_id": leader,
        "term": 3,
    }
    body |= {"commit_index": 9, "applied_index": 9, "digest": "00ff", "members": members}
    return body | changed


def voting_cluster(node_id: str, apis: Sequence[str]) -> dict[str, Any]:
    """Build the same body as an administrator gets it, with a vote for each member."""
    body = cluster(node_id, apis)
    return body | {"members": [member | {"voter": True} for member in body["members"]]}


def free_url() -> str:
    """Return a loopback URL with no listener."""
    return f"http://127.0.0.1:{free_port()}"


@asynccontextmanager
async def fake_node(tls: ssl.SSLContext | None = None) -> AsyncIterator[FakeNode]:
    """Run a fake node on a free loopback port. With `tls`, it serves HTTPS only."""
    listening = socket.create_server(("127.0.0.1", 0))
    url = f"http{'s' if tls else ''}://127.0.0.1:{listening.getsockname()[1]}"
    node = FakeNode(url)
    node.on("GET /api/v1/cluster", ok(cluster("n1", [url.partition("://")[2]])))
    application = web.Application()
    application.router.add_route("*", "/{rest:.*}", node.handle)
    runner = web.AppRunner(application, shutdown_timeout=0.1)
    await runner.setup()
    await web.SockSite(runner, listening, ssl_context=tls).start()
    try:
        yield node
    finally:
        await runner.cleanup()
