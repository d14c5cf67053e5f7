"""Tests of the asynchronous client against fake nodes: failover, idempotency keys, read-your-writes and token refresh."""

import asyncio
import socket
import time
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from datetime import UTC, datetime
from random import Random
from typing import Any

import pytest
import pytest_asyncio
from aiohttp import web

from deskraft.client._async_client import Client
from deskraft.client.errors import BadAnswer, NoNodeAnswers, OutcomeUnknown, Refused, Unauthenticated
from deskraft.client.models import Session
from tests.client.fake import (
    ANSWER_INDEX,
    BOOKING,
    ME,
    SPACE,
    FakeNode,
    cluster,
    fake_node,
    free_url,
    no_content,
    ok,
    problem,
    tokens,
)

STARTS = datetime(2026, 12, 1, 7, tzinfo=UTC)
BOOK = "POST /api/v1/bookings"
REFRESH = "POST /api/v1/auth/refresh"


class _First:
    """A deterministic stand-in for `random.Random`: it picks the first item and the midpoint, so tests can predict which node
    is tried first.
    """

    def choice(self, items: list[str]) -> str:
        return items[0]

    def uniform(self, low: float, high: float) -> float:
        return (low + high) / 2


def _client(*urls: str, **options: Any) -> Client:
    return Client(urls, random=_First(), **options)  # type: ignore[arg-type]  # `_First` implements only part of `Random`.


def _session(name: str = "old", seconds: float = 900) -> Session:
    return Session("ada", f"access-{name}", time.time() + seconds, f"refresh-{name}", f"key-{name}")


@pytest_asyncio.fixture
async def nodes() -> AsyncIterator[list[FakeNode]]:
    """Three fake nodes."""
    async with AsyncExitStack() as stack:
        yield [await stack.enter_async_context(fake_node()) for _ in range(3)]


def _introduce(nodes: list[FakeNode]) -> None:
    """Make the nodes report one consistent membership, in which they are n1, n2, and so on."""
    apis = [node.url.removeprefix("http://") for node in nodes]
    for number, node in enumerate(nodes, start=1):
        node.on("GET /api/v1/cluster", ok(cluster(f"n{number}", apis)))


def _cut() -> web.StreamResponse:
    """Abort the connection after receiving the request, like a node killed mid-request."""
    raise ConnectionAbortedError


async def test_refused_connection_fails_over_without_backoff(
    nodes: list[FakeNode], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The client tries the next node immediately and keeps using that node for later calls."""
    # A 60 s backoff would be noticed even on the slowest machine.
    monkeypatch.setattr("deskraft.client._transport.FIRST_PAUSE_SECONDS", 60.0)
    nodes[0].on("GET /api/v1/spaces", ok({"items": [SPACE], "next": None}))
    async with _client(free_url(), nodes[0].url) as client:
        await client.cluster_as_seen_by(nodes[0].url)  # Warm up connections and imports.
        assert [space.id for space in await client.spaces()] == ["hq"]
        await client.spaces()
    assert len(nodes[0].asked("GET /api/v1/spaces")) == 2


async def test_retries_reuse_idempotency_key(nodes: list[FakeNode]) -> None:
    """Retries after a 502, an unknown outcome and an unavailable node share one key. The next write gets a new key."""
    nodes[0].on(BOOK, lambda: web.Response(status=502, text="<html>"))
    nodes[1].on(BOOK, problem(503, "outcome-unknown", retry_after=1))
    nodes[2].on(BOOK, problem(503, "unavailable", retry_after=1), ok(BOOKING, 201))
    async with _client(*(node.url for node in nodes), session=_session()) as client:
        booking = await client.book("hq", "A1", STARTS)
        await client.book("hq", "A1", STARTS)
    assert booking.starts_at.isoformat() == "2026-12-01T10:00:00+03:00"
    seen = [request for node in nodes for request in node.asked(BOOK)]
    keys = [request.headers["idempotency-key"] for request in seen]
    assert len(set(keys)) == 2
    assert len(keys) > 4
    first = {"space_id": "hq", "seat_id": "A1", "starts_at": "2026-12-01T07:00:00+00:00", "slots": 1}
    assert all(request.body == first for request in seen)


async def test_unresponsive_node_is_tried_only_once(nodes: list[FakeNode]) -> None:
    """After one attempt times out, the client avoids that node for a while."""
    nodes[0].silent = True
    nodes[1].on(BOOK, problem(503, "unavailable"), problem(503, "unavailable"), ok(BOOKING, 201))
    async with _client(nodes[0].url, nodes[1].url, session=_session(), attempt_seconds=0.3) as client:
        assert (await client.book("hq", "A1", STARTS)).id == "b1"
        assert (await client.book("hq", "A1", STARTS)).id == "b1"
    assert len(nodes[0].asked(BOOK)) == 1
    assert (
        nodes[0].asked(BOOK)[0].headers["idempotency-key"]
        == nodes[1].asked(BOOK)[0].headers["idempotency-key"]
    )


async def test_requests_carry_highest_seen_index_for_read_your_writes(nodes: list[FakeNode]) -> None:
    """The Deskraft-Min-Index header never decreases, even if a later response has a lower index."""
    nodes[0].on(BOOK, ok(BOOKING, 201, index=41))
    nodes[0].on("GET /api/v1/bookings/b1", ok(BOOKING, index=40))
    async with _client(nodes[0].url, session=_session()) as client:
        await client.book("hq", "A1", STARTS)
        await client.booking("b1")
        await client.booking("b1")
        assert client.min_index == 41
    assert "deskraft-min-index" not in nodes[0].asked(BOOK)[0].headers
    reads = nodes[0].asked("GET /api/v1/bookings/b1")
    assert [read.headers["deskraft-min-index"] for read in reads] == ["41", "41"]


async def test_client_discovers_other_nodes_from_one_server(nodes: list[FakeNode]) -> None:
    """When the only configured server becomes unavailable, the client fails over to the members that it listed."""
    _introduce(nodes)
    nodes[0].on("GET /api/v1/spaces/hq", ok(SPACE), problem(503, "unavailable"))
    for node in nodes[1:]:
        node.on("GET /api/v1/spaces/hq", ok(SPACE))
    async with _client(nodes[0].url) as client:
        await client.space("hq")
        async with asyncio.timeout(5):
            while len(client.servers) < 3:  # noqa: ASYNC110 - The client has no discovery event to await.
                await asyncio.sleep(0.01)
        await client.space("hq")
        assert client.servers == tuple(node.url for node in nodes)
    assert sum(len(node.asked("GET /api/v1/spaces/hq")) for node in nodes[1:]) == 1


async def test_clients_that_start_together_rediscover_at_different_times(nodes: list[FakeNode]) -> None:
    _introduce(nodes)
    waits = []
    for seed in range(5):
        async with Client(nodes[0].url, random=Random(seed)) as client:
            await client.cluster()
            waits.append(client._learn_at - time.monotonic())
    assert max(waits) - min(waits) > 10


async def test_token_is_not_sent_to_unverified_discovered_address(nodes: list[FakeNode]) -> None:
    """A discovered address that turns out not to be the expected member receives only the unauthenticated identity check."""
    apis = [node.url.removeprefix("http://") for node in nodes]
    nodes[0].on("GET /api/v1/cluster", ok(cluster("n1", apis)))
    nodes[1].on("GET /api/v1/cluster", lambda: web.Response(text="It works!"))
    nodes[2].on("GET /api/v1/cluster", ok(cluster("n9", apis)))
    nodes[0].on("GET /api/v1/me", ok(ME), problem(503, "unavailable"))
    async with _client(nodes[0].url, session=_session(), deadline_seconds=0.6) as client:
        await client.me()
        async with asyncio.timeout(5):
            while len(client.servers) < 3:  # noqa: ASYNC110 - The client has no discovery event to await.
                await asyncio.sleep(0.01)
        with pytest.raises(NoNodeAnswers) as caught:
            await client.me()
    assert "n9 of the cluster demo, not the expected node" in caught.value.reasons[nodes[2].url]
    for stranger in nodes[1:]:
        assert {(seen.method, seen.path) for seen in stranger.seen} == {("GET", "/api/v1/cluster")}
        assert not any("authorization" in seen.headers for seen in stranger.seen)


async def test_unreachable_discovered_members_do_not_slow_calls(
    nodes: list[FakeNode], request: pytest.FixtureRequest
) -> None:
    """Behind a forwarded port, the members' advertised addresses are unreachable, so the configured server handles every call."""
    silent = socket.create_server(("127.0.0.1", 0))  # This listener never accepts a connection or responds.
    request.addfinalizer(silent.close)
    silent_api = f"127.0.0.1:{silent.getsockname()[1]}"
    apis = [nodes[0].url.removeprefix("http://"), silent_api, free_url().removeprefix("http://")]
    nodes[0].on("GET /api/v1/cluster", ok(cluster("n1", apis)))
    nodes[0].on("GET /api/v1/spaces/hq", ok(SPACE))
    async with _client(nodes[0].url) as client:
        await client.space("hq")
        begun = time.monotonic()
        for _ in range(20):
            await client.space("hq")
        assert time.monotonic() - begun < 1.9
        assert nodes[0].url in client.servers
    assert len(nodes[0].asked("GET /api/v1/spaces/hq")) == 21


async def test_client_prefers_lowest_latency_node(nodes: list[FakeNode]) -> None:
    """The configured node is slow and a discovered node is fast. Once both are measured, calls go to the fast node."""
    _introduce(nodes[:2])
    nodes[0].delay_seconds = 0.05
    for node in nodes[:2]:
        node.on("GET /api/v1/spaces/hq", ok(SPACE))
    async with _client(nodes[0].url) as client:
        async with asyncio.timeout(10):
            while not nodes[1].asked("GET /api/v1/spaces/hq"):
                await client.space("hq")
        before = len(nodes[0].seen)
        await client.space("hq")
        assert len(nodes[0].seen) == before


@pytest.mark.system
@pytest.mark.usefixtures("fast_forward")
async def test_token_refresh_counts_towards_call_deadline(nodes: list[FakeNode]) -> None:
    """A hanging refresh does not extend the deadline, even for a second call that waits for the same refresh."""
    nodes[0].silent = True
    async with _client(
        nodes[0].url, session=_session(seconds=3), deadline_seconds=2.0, attempt_seconds=1.5
    ) as client:
        begun = time.monotonic()
        ended = await asyncio.gather(client.me(), client.me(), return_exceptions=True)
        assert time.monotonic() - begun < 3.9
    assert all(isinstance(error, NoNodeAnswers) for error in ended), ended


@pytest.mark.system
@pytest.mark.usefixtures("fast_forward")
async def test_429_is_retried_after_retry_after_if_deadline_allows(nodes: list[FakeNode]) -> None:
    """If Retry-After exceeds the deadline, the client raises `Refused` immediately."""
    nodes[0].on("POST /api/v1/auth/login", problem(429, "overloaded", retry_after=1), tokens("new"))
    async with _client(nodes[0].url) as client:
        begun = time.monotonic()
        await client.login("ada", "pw")
        assert time.monotonic() - begun >= 1.0
    keys = [seen.headers["idempotency-key"] for seen in nodes[0].asked("POST /api/v1/auth/login")]
    assert len(keys) == 2
    assert len(set(keys)) == 1
    nodes[0].on("POST /api/v1/auth/login", problem(429, "too-many-attempts", retry_after=60))
    async with _client(nodes[0].url) as client:
        with pytest.raises(Refused) as caught:
            await client.login("ada", "pw")
        assert caught.value.code == "too-many-attempts"
        assert caught.value.retry_after_seconds == 60


async def test_507_is_final_unless_earlier_attempt_had_unknown_outcome(
    nodes: list[FakeNode],
) -> None:
    """A 507 applies to the whole cluster but does not rule out that an earlier attempt committed, so the client then retries
    with the same key.
    """
    nodes[0].on("POST /api/v1/auth/register", problem(507, "no-room"))
    async with _client(nodes[0].url) as client:
        with pytest.raises(Refused) as caught:
            await client.register("ada", "pw")
    assert caught.value.code == "no-room"
    assert len(nodes[0].asked("POST /api/v1/auth/register")) == 1
    nodes[0].on("POST /api/v1/auth/register", problem(503, "outcome-unknown"), problem(507, "no-room"))
    async with _client(nodes[0].url, deadline_seconds=0.5) as client:
        with pytest.raises(OutcomeUnknown):
            await client.register("ada", "pw")
    assert (
        len({seen.headers["idempotency-key"] for seen in nodes[0].asked("POST /api/v1/auth/register")[1:]})
        == 1
    )


async def test_concurrent_calls_share_one_token_refresh(nodes: list[FakeNode]) -> None:
    """Ten calls with an expiring token cause one refresh, which uses the idempotency key stored in the session."""
    kept: list[Session | None] = []
    nodes[0].on(REFRESH, tokens("new"))
    nodes[0].on("GET /api/v1/me", ok(ME))
    session = _session(seconds=3)
    async with _client(nodes[0].url, session=session, on_session=kept.append) as client:
        users = await asyncio.gather(*(client.me() for _ in range(10)))
    assert {user.login for user in users} == {"ada"}
    (refresh,) = nodes[0].asked(REFRESH)
    assert refresh.body == {"refresh_token": "refresh-old"}
    assert refresh.headers["idempotency-key"] == "key-old"
    assert {seen.headers["authorization"] for seen in nodes[0].asked("GET /api/v1/me")} == {
        "Bearer access-new"
    }
    (new,) = kept
    assert new is not None
    assert (new.refresh_token, new.refresh_key != "key-old") == ("refresh-new", True)


async def test_401_triggers_refresh_and_retry_with_same_key(nodes: list[FakeNode]) -> None:
    """The server rejects an access token that has not expired by the client's clock."""
    nodes[0].on(BOOK, problem(401, "unauthenticated"), ok(BOOKING, 201))
    nodes[0].on(REFRESH, tokens("new"))
    async with _client(nodes[0].url, session=_session()) as client:
        await client.book("hq", "A1", STARTS)
    first, second = nodes[0].asked(BOOK)
    assert first.headers["idempotency-key"] == second.headers["idempotency-key"]
    assert second.headers["authorization"] == "Bearer access-new"


async def test_rejected_refresh_clears_session(nodes: list[FakeNode]) -> None:
    """The client raises `Unauthenticated` and calls `on_session` with None."""
    kept: list[Session | None] = []
    nodes[0].on("GET /api/v1/me", problem(401, "unauthenticated"))
    nodes[0].on(REFRESH, problem(401, "refresh-invalid"))
    async with _client(nodes[0].url, session=_session(), on_session=kept.append) as client:
        with pytest.raises(Unauthenticated):
            await client.me()
        assert client.session is None
        with pytest.raises(Unauthenticated, match="not logged in"):
            await client.me()
    assert kept == [None]


async def test_logging_out_twice_is_harmless(nodes: list[FakeNode]) -> None:
    """The first logout ends the session locally and on the server. The second sends no request."""
    nodes[0].on("POST /api/v1/auth/logout", no_content)
    async with _client(nodes[0].url, session=_session()) as client:
        await client.logout()
        assert client.session is None
        await client.logout()
    assert len(nodes[0].asked("POST /api/v1/auth/logout")) == 1


async def test_409_raises_refused_error_with_suggested_free_slots(nodes: list[FakeNode]) -> None:
    """A 409 is final, so no other node is tried. The alternatives are decoded into typed objects."""
    place = {name: BOOKING[name] for name in ("space_id", "starts_at", "ends_at")} | {"seat_id": "A2"}
    nodes[0].on(BOOK, problem(409, "seat-taken", alternatives=[place]))
    async with _client(*(node.url for node in nodes), session=_session()) as client:
        with pytest.raises(Refused) as caught:
            await client.book("hq", "A1", STARTS)
    assert (caught.value.status, caught.value.code) == (409, "seat-taken")
    assert [place.seat_id for place in caught.value.alternatives] == ["A2"]
    assert not nodes[1].asked(BOOK)


@pytest.mark.usefixtures("fast_forward")
async def test_client_raises_error_within_deadline_when_no_node_can_serve_request(
    nodes: list[FakeNode],
) -> None:
    """Covers refused connections and a node without a leader. The error lists the reason for each server."""
    async with _client(free_url(), free_url(), deadline_seconds=0.5) as client:
        begun = time.monotonic()
        with pytest.raises(NoNodeAnswers, match="no connection") as caught:
            await client.spaces()
        assert time.monotonic() - begun < 3.0
        assert len(caught.value.reasons) == 2
    nodes[0].on(BOOK, problem(503, "unavailable"))
    async with _client(nodes[0].url, session=_session(), deadline_seconds=0.3) as client:
        with pytest.raises(NoNodeAnswers, match="unavailable") as failed:
            await client.book("hq", "A1", STARTS)
        assert not isinstance(failed.value, OutcomeUnknown)


@pytest.mark.parametrize("answer", [problem(503, "outcome-unknown"), _cut], ids=["told", "cut"])
async def test_outcome_unknown_error_carries_idempotency_key(nodes: list[FakeNode], answer: Any) -> None:
    """A write that may have committed is not reported as failed. The caller can retry it later with the same key."""
    nodes[0].on(BOOK, answer)
    async with _client(nodes[0].url, session=_session(), deadline_seconds=0.3) as client:
        with pytest.raises(OutcomeUnknown) as caught:
            await client.book("hq", "A1", STARTS, key="mine")
        assert caught.value.key == "mine"
    assert {seen.headers["idempotency-key"] for seen in nodes[0].asked(BOOK)} == {"mine"}


async def test_paginated_lists_follow_cursors(nodes: list[FakeNode]) -> None:
    """`history` and `bookings` each yield the bookings of all pages as one iterator."""
    pages = [ok({"items": [BOOKING] * 2, "next": "c1"}), ok({"items": [BOOKING], "next": None})]
    nodes[0].on("GET /history", *pages)
    nodes[0].on("GET /api/v1/bookings", *pages)
    async with _client(nodes[0].url, session=_session()) as client:
        assert [booking.id async for booking in client.history(limit=2)] == ["b1"] * 3
        assert len([booking async for booking in client.bookings(when="upcoming")]) == 3
    assert [seen.query for seen in nodes[0].asked("GET /history")] == [
        {"limit": "2"},
        {"limit": "2", "cursor": "c1"},
    ]
    assert nodes[0].asked("GET /api/v1/bookings")[0].query == {"when": "upcoming"}


async def test_response_from_unrelated_http_server_raises_bad_answer_error(nodes: list[FakeNode]) -> None:
    """Covers a plain-text body and a redirect, as another program on the port might send."""
    nodes[0].on("GET /api/v1/spaces/hq", lambda: web.Response(text="It works!"))
    nodes[0].on("GET /api/v1/me", lambda: web.Response(status=302, headers={"Location": "http://else.where"}))
    async with _client(nodes[0].url, session=_session()) as client:
        with pytest.raises(BadAnswer, match="not a response from a Deskraft node"):
            await client.space("hq")
        with pytest.raises(BadAnswer, match="status 302"):
            await client.me()


async def test_client_sends_expected_requests_to_register_book_cancel_and_read_availability(
    nodes: list[FakeNode],
) -> None:
    nodes[0].on("POST /api/v1/auth/register", ok({"id": "u1", "login": "ada", "role": "user"}, 201))
    nodes[0].on("POST /book", ok(BOOKING, 201))
    nodes[0].on("POST /api/v1/bookings/b1/cancel", ok(BOOKING | {"status": "cancelled"}))
    day = {"space_id": "hq", "date": "2026-12-01", "timezone": "Europe/Moscow", "slots": [], "seats": []}
    nodes[0].on("GET /api/v1/spaces/hq/availability", ok(day))
    async with _client(nodes[0].url, session=_session()) as client:
        assert (await client.register("ada", "a long pass phrase")).id == "u1"
        await client.book_local("A1", "2026-12-01", "10:00", space="hq", slots=2)
        assert (await client.cancel("b1")).status == "cancelled"
        assert (await client.availability("hq", "2026-12-01")).timezone == "Europe/Moscow"
        with pytest.raises(ValueError, match="time zone"):
            await client.book("hq", "A1", datetime(2026, 12, 1))
    (book,) = nodes[0].asked("POST /book")
    assert book.body == {"seat": "A1", "date": "2026-12-01", "time": "10:00", "space": "hq", "slots": 2}
    assert nodes[0].asked("GET /api/v1/spaces/hq/availability")[0].query == {"date": "2026-12-01"}
    assert nodes[0].asked("POST /api/v1/auth/register")[0].headers["idempotency-key"]
    assert "authorization" not in nodes[0].asked("POST /api/v1/auth/register")[0].headers
    assert nodes[0].asked("POST /api/v1/bookings/b1/cancel")[0].headers["deskraft-min-index"] == str(
        ANSWER_INDEX
    )
