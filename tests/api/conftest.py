"""Fixtures that serve the API of an in-memory single-node cluster, with cheap password hashing and a frozen clock."""

from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from functools import cache
from pathlib import Path
from typing import Any

import msgspec
import pytest
from aiohttp import ClientResponse, web
from aiohttp.test_utils import TestClient, TestServer
from aiohttp.web_runner import BaseRunner

from deskraft.api.app import SERVICES, build_app
from deskraft.api.auth.login_names import canonical_login
from deskraft.api.auth.password_hashing import Cost
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.tokens import AccessTokens
from deskraft.api.core.problems import MEDIA_TYPE, TYPE_PREFIX
from deskraft.api.core.routing.dispatcher import Dispatcher
from deskraft.api.core.routing.openapi import problems_of
from deskraft.api.core.transport.aiohttp_server import ApiRunner
from deskraft.api.core.uuid7 import uuid7
from deskraft.api.delivery.sinks.webhook_tools import WebhookTools
from deskraft.api.server.bootstrap import bootstrap_command
from deskraft.client._node_selection import NodeSelection
from deskraft.node.config.cluster_file import Bootstrap, Config, NodeAddress
from deskraft.node.config.keyring import Keyring
from deskraft.node.delivery.transports.ssrf_guard import AllowedHosts
from deskraft.statemachine.accounts.sessions.model import OpenSession, Session
from deskraft.statemachine.dispatch import grows
from deskraft.statemachine.limits import SESSION_MS
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.spaces.spaces.model import NewSpace, Seat
from tests.api.fake_replica import FakeReplica
from tests.api.lazy_routes import with_lazy_routes

CHEAP = Cost(memory_kib=8, passes=1, lanes=1)
PASSWORD = "correct horse"


def seats(*ids: str) -> tuple[Seat, ...]:
    return tuple(Seat(each, f"Desk {each}") for each in ids)


SPACES = (
    NewSpace("hq", "Коворкинг", "Europe/Moscow", 480, 1320, 60, seats("A1", "A2", "A3", "B1")),
    NewSpace("berlin", "Berlin", "Europe/Berlin", 0, 1440, 60, seats("D1", "D2")),
    NewSpace("kolkata", "Kolkata", "Asia/Kolkata", 540, 1080, 30, seats("K1")),
    NewSpace("howe", "Lord Howe", "Australia/Lord_Howe", 0, 1440, 30, seats("L1")),
    NewSpace("york", "New York", "America/New_York", 0, 1440, 60, seats("Y1", "D1")),
)
NODES = {
    f"n{number}": NodeAddress("127.0.0.1", 7000 + number, "127.0.0.1", 8000 + number) for number in (1, 2, 3)
}
BOOTSTRAP = Bootstrap("admin", "DESKRAFT_ADMIN_PASSWORD", SPACES)
CONFIG = Config("demo", NODES, Path("data"), Path("data/secret"), 50_000, BOOTSTRAP)
HOOK_HOST = "127.0.0.9"
HOOK_URL = f"https://{HOOK_HOST}/hook"
SECRET_LINE = "a secret of the tests that is long enough to be one"
SECRET = Keyring([SECRET_LINE])


class Node:
    """The node under test, with helpers for sending HTTP requests and creating users."""

    def __init__(self, client: TestClient[Any, Any], replica: FakeReplica) -> None:
        self.client = client
        self.replica = replica

    async def get(self, path: str, token: str | None = None, **headers: str) -> ClientResponse:
        return await self.client.get(path, headers=_headers(token, headers))

    async def post(
        self, path: str, body: Any = None, token: str | None = None, **headers: str
    ) -> ClientResponse:
        named = _headers(token, headers)
        if isinstance(body, bytes):
            named.setdefault("Content-Type", "application/json")
            return await self.client.post(path, data=body, headers=named)
        if body is None:
            return await self.client.post(path, headers=named)
        return await self.client.post(path, json=body, headers=named)

    async def register(self, login: str, password: str = PASSWORD) -> str:
        """Register a user and return the user's id."""
        answer = await self.post("/api/v1/auth/register", {"login": login, "password": password})
        assert answer.status == 201, await answer.text()
        return str((await answer.json())["id"])

    async def tokens(self, login: str, password: str = PASSWORD) -> dict[str, Any]:
        answer = await self.post("/api/v1/auth/login", {"login": login, "password": password})
        assert answer.status == 200, await answer.text()
        tokens: dict[str, Any] = await answer.json()
        return tokens

    async def user(self, login: str = "alice") -> str:
        """Register a user, log in and return the access token."""
        await self.register(login)
        return str((await self.tokens(login))["access_token"])

    async def admin(self) -> str:
        """Return an access token for the administrator. The session is opened directly, because the account has no valid password hash."""
        admin = self.replica.state.user_by_login_key("admin")
        assert admin is not None
        outcome = await self.replica.execute(
            OpenSession(uuid7(self.replica.now_ms()), admin.id, admin.password_hash, "", SESSION_MS),
            scope="login:admin",
            key=None,
            fingerprint=b"",
            session_id="",
            timeout_seconds=1.0,
        )
        assert isinstance(outcome.result, Session)
        return AccessTokens(SECRET, CONFIG.cluster).issue(outcome.result)

    async def patch(self, path: str, body: Any, token: str | None = None, **headers: str) -> ClientResponse:
        return await self.client.patch(path, json=body, headers=_headers(token, headers))

    async def put(self, path: str, body: Any, token: str | None = None, **headers: str) -> ClientResponse:
        return await self.client.put(path, json=body, headers=_headers(token, headers))

    async def delete(self, path: str, token: str | None = None) -> ClientResponse:
        return await self.client.delete(path, headers=_headers(token, {}))


def _headers(token: str | None, headers: dict[str, str]) -> dict[str, str]:
    named = {name.replace("_", "-"): value for name, value in headers.items()}
    if token is not None:
        named["Authorization"] = f"Bearer {token}"
    return named


async def expect_problem(answer: ClientResponse, status: int, code: str) -> dict[str, Any]:
    """Assert that the response is a problem document with this status and code, and return the parsed document."""
    text = await answer.text()
    assert (status, "application/problem+json") == (answer.status, answer.content_type), text
    problem: dict[str, Any] = await answer.json(content_type=None)
    assert code == problem["type"].rpartition(":")[2], text
    assert status == problem["status"]
    assert problem["title"] and problem["detail"]
    assert answer.headers["Deskraft-Index"].isdigit()
    return problem


async def bootstrap_cluster(replica: FakeReplica) -> None:
    login, login_key = canonical_login("admin")
    command = bootstrap_command("018f0000-0000-7000-8000-000000000000", login, login_key, "no hash", SPACES)
    outcome = await replica.execute(
        command, scope="birth", key="birth", fingerprint=b"", session_id="", timeout_seconds=1.0
    )
    assert outcome.ok


class _Server(TestServer):
    """An aiohttp test server that uses the production `ApiRunner`."""

    def __init__(self, app: web.Application, replica: FakeReplica) -> None:
        super().__init__(app)
        self._replica = replica

    async def _make_runner(self, **options: Any) -> BaseRunner:
        return ApiRunner(self.app, self._replica, **options)


_problems_of = cache(problems_of)


@pytest.fixture(autouse=True)
def clients_discover_no_nodes(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep clients from the addresses that the fake cluster reports, because the user's own demo may be running there."""
    monkeypatch.setattr(NodeSelection, "learn", lambda *_, **__: None)


@pytest.fixture(autouse=True)
def documented(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Fail any test in which a route returns a problem code that the OpenAPI document does not list for that route."""
    answer = Dispatcher._respond
    undocumented: set[str] = set()

    async def checked(dispatcher: Dispatcher, request: web.Request, began: float) -> web.StreamResponse:
        response = await answer(dispatcher, request, began)
        call = dispatcher._calls.get(request.method)
        if call is not None and isinstance(response, web.Response) and response.content_type == MEDIA_TYPE:
            assert isinstance(response.body, bytes)
            code = msgspec.json.decode(response.body)["type"].removeprefix(TYPE_PREFIX)
            if code != "internal" and code not in _problems_of(call).get(response.status, ()):
                undocumented.add(f"{call.method} {call.path}: {code}")
        return response

    execute = RequestContext.execute

    async def checked_command(context: RequestContext, command: Command, **terms: Any) -> Outcome:
        if grows(command) and "no-room" not in _problems_of(context.call).get(507, ()):
            undocumented.add(f"{context.call.method} {context.call.path}: no-room")
        return await execute(context, command, **terms)

    monkeypatch.setattr(Dispatcher, "_respond", checked)
    monkeypatch.setattr(RequestContext, "execute", checked_command)
    yield
    assert not undocumented


@pytest.fixture
def replica() -> FakeReplica:
    return FakeReplica()


@pytest.fixture
def released_rules(replica: FakeReplica) -> None:
    """Run rules version 4 from the start, for a test that lowers the version and so must have no newer fields in its state."""
    replica.state.version = 4


@pytest.fixture
def request_seconds() -> float:
    """Return the server's request timeout in seconds. The default suits a busy machine; timeout tests override it with a shorter value."""
    return 2.0


@pytest.fixture
async def node(replica: FakeReplica, request_seconds: float) -> AsyncIterator[Node]:
    await bootstrap_cluster(replica)
    async with serving(replica, request_seconds) as made:
        yield made


@pytest.fixture
def loopback_webhooks(node: Node) -> None:
    """Make the node accept `HOOK_URL`, so that a test needs no address outside this machine."""
    node.client.app[SERVICES].features[WebhookTools].allowed = AllowedHosts.of([HOOK_HOST])


@asynccontextmanager
async def serving(replica: FakeReplica, request_seconds: float) -> AsyncIterator[Node]:
    timeouts = {"budget_seconds": request_seconds * 2 / 3, "request_seconds": request_seconds}
    app = with_lazy_routes(lambda: build_app(replica, SECRET, CONFIG, "n1", password_cost=CHEAP, **timeouts))
    try:
        async with TestClient(_Server(app, replica)) as client:
            yield Node(client, replica)
    finally:
        replica.close_archive()
