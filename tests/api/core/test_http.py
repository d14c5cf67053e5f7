"""Tests for behaviour common to all routes: bad HTTP, limits, cluster failures, timeouts, headers, CORS and OpenAPI."""

import asyncio
import fcntl
import gc
import gzip
import json
import logging
import os
import re
import socket
import sys
import termios
import zoneinfo
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace
from typing import Any, get_args

import pytest
import rjsmin
from aiohttp import web
from aiohttp.test_utils import TestClient, TestServer

from deskraft.api.app import API_ROUTES, SERVICES, build_app, metrics_app
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.tokens import MemberTokens
from deskraft.api.core.problems import KINDS
from deskraft.api.core.routing.endpoint import MAX_BODY_BYTES
from deskraft.api.core.transport import aiohttp_server
from deskraft.api.core.transport.aiohttp_server import UNREAD_SECONDS, ApiRunner, _Server
from deskraft.node.config.web import WebConfig
from deskraft.node.replica import (
    DiskFullError,
    NotYetError,
    OutcomeUnknownError,
    OverloadedError,
    UnavailableError,
)
from deskraft.statemachine.outcomes import Code
from tests.api.conftest import CONFIG, PASSWORD, SECRET, Node, expect_problem
from tests.api.fake_replica import FakeReplica
from tests.api.support.page_files import WEB

BOOKINGS = "/api/v1/bookings"
LOGIN = "/api/v1/auth/login"
AT_TEN = {"space_id": "hq", "seat_id": "A1", "starts_at": "2026-12-01T10:00:00+03:00"}


def test_every_state_machine_error_code_has_a_problem_type() -> None:
    assert set(get_args(Code)) - {"ok"} <= set(KINDS)


# Request bodies.

# The JSON parser nests as deep as the stack allows, so these bodies fail type validation instead.
TOO_DEEP = (422, "invalid-body")


@pytest.mark.parametrize(
    ("body", "status", "code"),
    [
        (b"", 400, "broken-json"),
        (b"{", 400, "broken-json"),
        (b'{"login": "a", }', 400, "broken-json"),
        (b"{'login': 'a'}", 400, "broken-json"),
        (b'{"login": "alice", "password": "xxxxxxxx"} x', 400, "broken-json"),
        (b'{"login": NaN, "password": "x"}', 400, "broken-json"),
        (b'{"login": Infinity, "password": "x"}', 400, "broken-json"),
        (b'{"login": 1, "password"', 400, "broken-json"),
        (b'\xef\xbb\xbf{"login": "alice"}', 422, "invalid-body"),
        (b'{"login": "\xff", "password": "x"}', 400, "broken-json"),
        (b'{"login": "\\ud800", "password": "x"}', 400, "broken-json"),
        (b'{"\\ud800": "x"}', 422, "invalid-body"),
        (b'{"login": "a", "password": ' + b"9" * 6000 + b"}", 400, "broken-json"),
        (b"[" * 30_000, 400, "broken-json"),
        (b'{"login": ' + b"[" * 30_000 + b"]" * 30_000 + b"}", *TOO_DEEP),
        (b'{"login": ' + b'{"a":' * 10_000 + b"1" + b"}" * 10_000 + b"}", *TOO_DEEP),
        (b"[]", 422, "invalid-body"),
        (b"null", 422, "invalid-body"),
        (b'"text"', 422, "invalid-body"),
        (b"{}", 422, "invalid-body"),
        (b'{"login": 1, "password": "x"}', 422, "invalid-body"),
        (b'{"login": null, "password": "x"}', 422, "invalid-body"),
        (b'{"login": "alice", "password": "x", "role": "admin"}', 422, "invalid-body"),
        (b'{"login": "alice", "login": "bob", "password": "xxxxxxxx"}', 422, "invalid-body"),
        (b'{"login": "alice", "password": ["x", "x"]}', 422, "invalid-body"),
    ],
)  # fmt: skip
async def test_malformed_or_invalid_json_body_is_rejected(
    node: Node, body: bytes, status: int, code: str
) -> None:
    for path in (LOGIN, "/api/v1/auth/register"):
        await expect_problem(await node.post(path, body), status, code)


async def test_body_with_byte_order_mark_is_the_same_request(node: Node) -> None:
    alice, body = await node.user(), '{"seat": "A1", "date": "2026-12-01", "time": "10:00"}'
    marked = await node.post("/book", body.encode("utf-8-sig"), alice, Idempotency_Key="k")
    plain = await node.post("/book", body.encode(), alice, Idempotency_Key="k")
    assert (marked.status, await marked.json()) == (201, await plain.json())


@pytest.mark.slow
async def test_oversized_body_is_413_whether_plain_chunked_or_gzipped(node: Node) -> None:
    body = b'{"login": "' + b"x" * MAX_BODY_BYTES + b'"}'
    await expect_problem(await node.post(LOGIN, body), 413, "body-too-large")

    async def chunks() -> Any:
        for _ in range(80):
            yield b" " * 1024

    answer = await node.client.post(LOGIN, data=chunks(), headers={"Content-Type": "application/json"})
    await expect_problem(answer, 413, "body-too-large")
    packed = gzip.compress(b" " * 10_000_000)
    answer = await node.post(LOGIN, packed, Content_Encoding="gzip")
    await expect_problem(answer, 413, "body-too-large")


async def test_invalid_gzip_body_is_400(node: Node) -> None:
    answer = await node.post(LOGIN, b"{}{}{}{}", Content_Encoding="gzip")
    assert answer.status == 400


@pytest.mark.parametrize(
    "media_type",
    [
        "text/plain",
        "application/x-www-form-urlencoded",
        "application/jsonx",
        "application/json; charset=utf-16",
        "multipart/form-data; boundary=x",
    ],
)
async def test_other_media_types_are_415(node: Node, media_type: str) -> None:
    answer = await node.post(LOGIN, b"{}", Content_Type=media_type)
    await expect_problem(answer, 415, "unsupported-media-type")


@pytest.mark.parametrize("media_type", ["application/json; charset=UTF-8", "Application/JSON"])
async def test_json_media_type_variants_are_accepted(node: Node, media_type: str) -> None:
    answer = await node.post(LOGIN, b"{}", Content_Type=media_type)
    await expect_problem(answer, 422, "invalid-body")


async def test_unknown_path_is_404_and_unsupported_method_is_405(node: Node) -> None:
    for path in (
        "/nothing",
        "/api/v1",
        "/api/v1/bookings/x/y",
        "/book/",
        "/web/../app.py",
        "/web/%2e%2e/app.py",
    ):
        await expect_problem(await node.get(path), 404, "not-found")
    answer = await node.get("/book")
    await expect_problem(answer, 405, "method-not-allowed")
    assert answer.headers["Allow"] == "POST, OPTIONS"
    for method in ("PUT", "DELETE", "PATCH", "TRACE"):
        answer = await node.client.request(method, BOOKINGS)
        await expect_problem(answer, 405, "method-not-allowed")
    answer = await node.client.head("/api/v1/spaces")
    assert (answer.status, await answer.read()) == (200, b"")
    answer = await node.client.options(BOOKINGS)
    assert (answer.status, answer.headers["Allow"]) == (204, "POST, GET, HEAD, OPTIONS")


def cookies_of_other_sites(count: int) -> dict[str, str]:
    """Return a header with cookies of 4,000 bytes each."""
    return {"Cookie": "; ".join(f"site{number}={'v' * 3994}" for number in range(count))}


@pytest.mark.parametrize("path", ["/", "/api/v1/spaces"])
async def test_16_kb_of_cookies_are_accepted(node: Node, path: str) -> None:
    assert (await node.client.get(path, headers=cookies_of_other_sites(4))).status == 200


@pytest.mark.parametrize(
    ("path", "headers", "cause"),
    [
        ("/", cookies_of_other_sites(5), "cookies"),
        ("/", {f"X-{number}": "1" for number in range(65)}, "64 headers"),
        ("/" + "a" * 9000, {}, "address"),
    ],
    ids=["cookies", "headers", "address"],
)
async def test_oversized_request_is_refused_with_its_cause(
    node: Node, path: str, headers: dict[str, str], cause: str
) -> None:
    problem = await expect_problem(await node.client.get(path, headers=headers), 400, "bad-request")
    assert cause in problem["detail"]


async def test_malformed_http_is_400_without_server_version(node: Node) -> None:
    port = node.client.port
    assert port is not None
    requests = (
        b"GARBAGE\r\n\r\n",
        b"GET / HTTP/1.1\r\nHost: x\r\n" + b"X: " + b"y" * 20_000 + b"\r\n\r\n",
        b"POST /book HTTP/1.1\r\nHost: x\r\nContent-Length: -1\r\n\r\n",
        b"POST /book HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
    )
    for request in requests:
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
        writer.write(request)
        answer = await asyncio.wait_for(reader.read(), 5)
        writer.close()
        assert answer.startswith((b"HTTP/1.1 400", b"HTTP/1.0 400")), answer[:100]
        assert b"application/problem+json" in answer, answer
        assert b"Python" not in answer and b"aiohttp" not in answer


async def test_connection_over_limit_gets_503_and_is_closed(replica: FakeReplica) -> None:
    runner = ApiRunner(build_app(replica, SECRET, CONFIG, "n1"), replica, max_connections=2)
    await runner.setup()
    site = web.TCPSite(runner, "127.0.0.1", 0)
    await site.start()
    port = runner.addresses[0][1]
    held = [await asyncio.open_connection("127.0.0.1", port) for _ in range(2)]
    await asyncio.sleep(0.05)
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    answer = await asyncio.wait_for(reader.read(), 5)
    assert (
        answer.startswith(b"HTTP/1.1 503 ") and b"problem+json" in answer and b"Retry-After: 1\r\n" in answer
    )
    writer.close()
    held.pop()[1].close()
    await asyncio.sleep(0.05)
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    writer.write(b"GET /livez HTTP/1.1\r\nHost: x\r\n\r\n")
    assert (await asyncio.wait_for(reader.readline(), 5)).startswith(b"HTTP/1.1 200")
    for _, open_writer in (*held, (reader, writer)):
        open_writer.close()
    await runner.cleanup()


async def test_unknown_expect_header_is_417_and_100_continue_works(node: Node) -> None:
    answer = await node.client.post(
        LOGIN, data=b"{}", headers={"Expect": "magic", "Content-Type": "application/json"}
    )
    await expect_problem(answer, 417, "expectation-failed")
    answer = await node.client.post(
        LOGIN, data=b"{}", headers={"Content-Type": "application/json"}, expect100=True
    )
    await expect_problem(answer, 422, "invalid-body")


# Cluster failures.


async def test_cluster_failures_map_to_http_problem_responses(node: Node) -> None:
    token = await node.user()
    replica = node.replica
    for failure, status, code in (
        (UnavailableError("no leader"), 503, "unavailable"),
        (OutcomeUnknownError("lost"), 503, "outcome-unknown"),
        (OverloadedError("queue full"), 429, "overloaded"),
    ):
        replica.failure = failure
        answer = await node.post(BOOKINGS, AT_TEN, token)
        await expect_problem(answer, status, code)
        assert int(answer.headers["Retry-After"]) >= 1
    replica.failure = DiskFullError("disks are low")
    answer = await node.post(BOOKINGS, AT_TEN, token, Idempotency_Key="kept?")
    # RFC 4918, 11.5: a request that got a 507 must not be retried automatically.
    assert "Retry-After" not in answer.headers
    await expect_problem(answer, 507, "no-room")
    replica.failure = NotYetError(2, ["n2", "n3"])
    answer = await node.post(BOOKINGS, AT_TEN, token, Idempotency_Key="kept?")
    assert (await answer.json())["waits_for"] == ["n2", "n3"]
    await expect_problem(answer, 409, "not-yet")
    replica.failure = None
    assert (await node.post(BOOKINGS, AT_TEN, token, Idempotency_Key="kept?")).status == 201
    replica.failure = UnavailableError("no quorum")
    for path in (
        "/history",
        "/api/v1/spaces",
        "/api/v1/spaces/hq/availability?date=2026-12-01",
        "/api/v1/me",
    ):
        await expect_problem(await node.get(path, token), 503, "unavailable")
        separator = "&" if "?" in path else "?"
        assert (await node.get(f"{path}{separator}consistency=stale", token)).status == 200
    for path in ("/livez", "/metrics", "/api/v1/cluster", "/openapi.json", "/docs", "/"):
        assert (await node.get(path)).status == 200


# Guards against a bug reported in another product, where a series was reported as failed although most of it was booked:
# https://github.com/calcom/cal.diy/issues/10673
async def test_retry_with_idempotency_key_resolves_unknown_outcome(node: Node) -> None:
    token = await node.user()
    node.replica.failure_after = OutcomeUnknownError("the leader died")
    await expect_problem(
        await node.post(BOOKINGS, AT_TEN, token, Idempotency_Key="k"), 503, "outcome-unknown"
    )
    node.replica.failure_after = None
    assert (await node.post(BOOKINGS, AT_TEN, token, Idempotency_Key="k")).status == 201
    assert len((await (await node.get("/history", token)).json())["items"]) == 1


@pytest.mark.parametrize("request_seconds", [0.6])
@pytest.mark.usefixtures("fast_forward")
async def test_requests_time_out_with_503_when_cluster_hangs(node: Node) -> None:
    token = await node.user()
    node.replica.hang_seconds = 30
    loop = asyncio.get_running_loop()
    began = loop.time()
    write, read = await asyncio.gather(node.post(BOOKINGS, AT_TEN, token), node.get("/history", token))
    assert loop.time() - began < 1.5
    await expect_problem(write, 503, "outcome-unknown")
    await expect_problem(read, 503, "unavailable")


@pytest.mark.parametrize("request_seconds", [0.6])
@pytest.mark.usefixtures("fast_forward")
async def test_unfinished_body_times_out_with_408(node: Node) -> None:
    port = node.client.port
    assert port is not None
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    writer.write(
        b"POST /api/v1/auth/login HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 100\r\n\r\n{"
    )
    head = await asyncio.wait_for(reader.readuntil(b"\r\n\r\n"), 2.0)
    writer.close()
    assert head.startswith(b"HTTP/1.1 408")


async def test_unexpected_exception_is_logged_with_incident_id_and_not_leaked(
    node: Node, caplog: pytest.LogCaptureFixture
) -> None:
    token = await node.user()
    node.replica.failure = ZeroDivisionError("a mistake")
    with caplog.at_level(logging.ERROR, "deskraft.api"):
        problem = await expect_problem(await node.get("/history", token), 500, "internal")
        assert "a mistake" not in json.dumps(problem)
        await expect_problem(await node.post(BOOKINGS, AT_TEN, token), 503, "outcome-unknown")
    assert len(caplog.records) == 2
    assert problem["incident"] in caplog.text and "ZeroDivisionError" in caplog.text


# Log indexes and read consistency.


@pytest.mark.system
@pytest.mark.usefixtures("fast_forward")
async def test_read_with_min_index_header_waits_for_that_log_index_or_times_out_with_503(node: Node) -> None:
    token = await node.user()
    index = node.replica.state.index
    assert (await node.get("/history", token, Deskraft_Min_Index=str(index))).status == 200
    waiting = asyncio.create_task(node.get("/history", token, Deskraft_Min_Index=str(index + 1)))
    await asyncio.sleep(0.05)
    assert not waiting.done()
    booked = await node.post(BOOKINGS, AT_TEN, token)
    answer = await waiting
    assert (booked.status, answer.status) == (201, 200)
    assert len((await answer.json())["items"]) == 1
    assert int(answer.headers["Deskraft-Index"]) >= int(booked.headers["Deskraft-Index"]) == index + 1
    await expect_problem(
        await node.get("/history", token, Deskraft_Min_Index=str(index + 99)), 503, "unavailable"
    )


@pytest.mark.parametrize("value", ["", "x", "-1", "1.5", "9" * 40, "١", "0x1"])
async def test_malformed_min_index_header_is_rejected(node: Node, value: str) -> None:
    problem = await expect_problem(
        await node.get("/api/v1/spaces", Deskraft_Min_Index=value), 422, "invalid-parameter"
    )
    assert problem["parameter"] == "Deskraft-Min-Index"


async def test_read_uses_read_index_unless_stale_is_requested(node: Node) -> None:
    reads = node.replica.reads
    await node.get("/api/v1/spaces")
    assert reads + 1 == node.replica.reads
    await node.get("/api/v1/spaces?consistency=stale")
    assert reads + 1 == node.replica.reads
    await node.get("/api/v1/spaces?consistency=linearizable")
    assert reads + 2 == node.replica.reads


# Node status endpoints.


async def test_node_lists_observed_leader_and_peer_changes_newest_first(node: Node) -> None:
    node.replica.seen.leader("n2", 7)
    node.replica.seen.leader(None, 8)
    node.replica.advance(5)
    node.replica.seen.peer("n3", True, 8)
    body = await (await node.get("/api/v1/cluster/sightings")).json()
    assert body["node_id"] == "n1"
    items = [(each["at"][11:19], each["kind"], each["member_id"], each["term"]) for each in body["items"]]
    assert items == [
        ("12:00:05", "heard", "n3", 8),
        ("12:00:00", "no-leader", None, 8),
        ("12:00:00", "leads", "n2", 7),
        ("12:00:00", "started", "n1", 0),
    ]


async def test_diagnosis_reports_time_zones_open_files_and_memory(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    class Lacking(zoneinfo.ZoneInfo):
        def __new__(cls, key: str) -> Any:
            if key == "Europe/Berlin":
                raise zoneinfo.ZoneInfoNotFoundError(key)
            return super().__new__(cls, key)

    monkeypatch.setattr(zoneinfo, "ZoneInfo", Lacking)
    with ExitStack() as files:
        for _ in range(20):
            files.enter_context(open(os.devnull))  # noqa: ASYNC230 - the test needs open files to count
        body = await (await node.get("/api/v1/cluster/diagnosis")).json()
    after = await (await node.get("/api/v1/cluster/diagnosis")).json()
    assert body["node_id"] == "n1" and body["unknown_timezones"] == ["Europe/Berlin"]
    assert body["open_files"] >= after["open_files"] + 20
    assert 0 < body["memory_bytes"] < body["max_memory_bytes"]
    assert re.fullmatch(r"20\d\d[a-z]|", body["timezone_data"])
    assert body["secrets"] == list(SECRET.kids)


async def test_livez_readyz_and_cluster_endpoints_report_node_status(node: Node) -> None:
    assert await (await node.get("/livez")).json() == {"status": "alive"}
    assert await (await node.get("/readyz")).json() == {"status": "ready"}
    node.replica.not_ready = "no leader is known"
    problem = await expect_problem(await node.get("/readyz"), 503, "unavailable")
    assert problem["detail"] == "no leader is known"
    read_only = {"Deskraft-Allow": "read-only"}
    assert (await node.client.get("/readyz", headers=read_only)).status == 200
    assert (await node.client.get("/readyz", headers={"Deskraft-Allow": "all"})).status == 422
    node.replica.not_ready = "this node is installing a snapshot"
    assert (await node.client.get("/readyz", headers=read_only)).status == 503
    node.replica.not_ready = None
    answer = await node.get("/api/v1/cluster", await node.admin())
    cluster = await answer.json()
    names = {
        "cluster",
        "node_id",
        "role",
        "leader_id",
        "term",
        "commit_index",
        "applied_index",
        "digest",
        "members",
        "configuration_index",
        "founding",
        "version",
        "upgrades_held",
    }
    assert names == set(cluster)
    shown = {
        "id",
        "raft",
        "api",
        "role",
        "reachable",
        "match_index",
        "voter",
        "incarnation",
        "disk_low",
        "disk_free_mib",
        "url",
        "program",
        "versions",
    }
    assert shown == set(cluster["members"][0])
    assert str(cluster["applied_index"]) == answer.headers["Deskraft-Index"]


async def test_non_admins_get_reduced_cluster_status(node: Node) -> None:
    """The request succeeds with any token, including a missing or invalid token."""
    user = await node.user("alice")
    for token in (None, user, user[:-2], "é"):
        answer = await node.get("/api/v1/cluster", token)
        assert answer.status == 200
        cluster = await answer.json()
        assert list(cluster) == [
            "cluster", "node_id", "role", "leader_id", "term", "commit_index", "applied_index", "digest", "members",
            "version",
        ]  # fmt: skip
        for member in cluster["members"]:
            assert list(member) == [
                "id",
                "raft",
                "api",
                "role",
                "reachable",
                "match_index",
                "url",
                "program",
                "versions",
            ]
    whole = await (await node.get("/api/v1/cluster", MemberTokens(SECRET).active)).json()
    assert whole["founding"] and whole["members"][0]["incarnation"]


async def test_stopping_node_is_not_ready_and_closes_connections(node: Node) -> None:
    node.replica.stopping = True
    answer = await node.get("/readyz")
    await expect_problem(answer, 503, "unavailable")
    assert answer.headers["Connection"].lower() == "close"


@pytest.mark.slow
@pytest.mark.parametrize("request_seconds", [0.6])
async def test_requests_are_freed_without_cyclic_gc(node: Node) -> None:
    """The garbage collector may never scan request objects (`node.runtime.garbage_collector`).

    An error must therefore not form a reference cycle with its traceback, which would keep the request alive.
    """
    user = await node.user()
    await node.post("/api/v1/bookings", {}, user)  # Warm up, to allocate the long-lived objects.
    gc.collect()
    # Ignore existing contexts: exceptions used as parameters of other tests keep those tests' requests alive.
    before = {id(each) for each in gc.get_objects() if isinstance(each, RequestContext)}
    gc.disable()
    try:
        for _ in range(3):
            await expect_problem(await node.get("/api/v1/me"), 401, "unauthenticated")
            await expect_problem(await node.post("/api/v1/bookings", {"a": 1}, user), 422, "invalid-body")
            await expect_problem(await node.get("/api/v1/bookings/no", user), 404, "booking-not-found")
        assert (await node.get("/api/v1/me", user)).status == 200
        alive = {id(each) for each in gc.get_objects() if isinstance(each, RequestContext)} - before
        assert len(alive) <= 1  # The last request may not have been freed yet.
    finally:
        gc.enable()


async def test_metrics_use_prometheus_text_format(node: Node) -> None:
    await node.get("/api/v1/spaces")
    await node.get("/nothing/at/all")
    answer = await node.get("/metrics")
    text = await answer.text()
    assert answer.headers["Content-Type"].startswith("text/plain; version=0.0.4")
    assert 'deskraft_http_requests_total{route="/api/v1/spaces",method="GET",status="200"} 1' in text
    assert 'deskraft_http_request_seconds_bucket{route="/api/v1/spaces",le="+Inf"} 1' in text
    assert "deskraft_leader 1" in text and "nothing" not in text
    assert (
        'deskraft_loop_lag_seconds_bucket{le="+Inf"}' in text and "deskraft_gc_pause_seconds_total 0" in text
    )
    sample = re.compile(r'[a-z_]+(\{[a-z]+="[^"]*"(,[a-z]+="[^"]*")*\})? -?[0-9.e+-]+')
    for line in text.splitlines():
        assert line.startswith("# ") or sample.fullmatch(line), line


# Response headers.


async def test_responses_have_security_headers_and_no_server_version(node: Node) -> None:
    for path in ("/", "/docs", "/favicon.ico", "/web/nothing.js", "/api/v1/spaces", "/nothing"):
        answer = await node.get(path)
        assert answer.headers["Server"] == "deskraft"
        assert answer.headers["X-Content-Type-Options"] == "nosniff"
        assert answer.headers["Deskraft-Index"].isdigit()
        if answer.content_type.endswith("json"):
            policy = answer.headers["Content-Security-Policy"]
            assert "default-src 'none'" in policy and "frame-ancestors 'none'" in policy
    page = await node.get("/")
    policy = page.headers["Content-Security-Policy"]
    assert "unsafe" not in policy and "default-src 'none'" in policy and "http://127.0.0.1:8002" in policy
    allowed_by_hash = rjsmin.jsmin((WEB / "older_browsers.js").read_text(encoding="utf-8"))
    for path in ("/", "/docs"):
        text = re.sub(r' data-members="[^"]*"', "", await (await node.get(path)).text())
        text = text.replace(f"<script>{allowed_by_hash}</script>", "")
        assert not re.search(r"<style|style=|<script(?![^>]* src=)|\son\w+=|https?://", text), path


async def test_cors_allows_only_cluster_member_origins(node: Node) -> None:
    wanted = {"Access-Control-Request-Method": "POST", "Origin": "http://127.0.0.1:8002"}
    answer = await node.client.options(BOOKINGS, headers=wanted)
    assert answer.status == 204
    assert answer.headers["Access-Control-Allow-Origin"] == "http://127.0.0.1:8002"
    assert "Idempotency-Key" in answer.headers["Access-Control-Allow-Headers"]
    answer = await node.get("/api/v1/spaces", Origin="http://127.0.0.1:8003")
    assert "Deskraft-Index" in answer.headers["Access-Control-Expose-Headers"]
    answer = await node.client.options(BOOKINGS, headers=wanted | {"Origin": "https://evil.example"})
    assert not [
        name
        for name in answer.headers
        if name.startswith("Access-Control-") and name != "Access-Control-Max-Age"
    ]


# The OpenAPI document.


@pytest.mark.slow
async def test_openapi_lists_every_route_and_all_refs_resolve(node: Node) -> None:
    document = await (await node.get("/openapi.json")).json()
    assert document["openapi"] == "3.1.0"
    for call in API_ROUTES:
        operation = document["paths"][call.path][call.method.lower()]
        assert {str(status) for status in call.answers} <= set(operation["responses"])
    operations = [op for path in document["paths"].values() for op in path.values()]
    assert len(operations) == len({op["operationId"] for op in operations})
    for reference in re.findall(r'"\$ref": "#/([^"]+)"', json.dumps(document)):
        found: Any = document
        for step in reference.split("/"):
            found = found[step]
        assert found
    booking = document["components"]["schemas"]["BookingBody"]
    assert {"space_id", "starts_at"} == set(booking["required"])  # `any` can replace the seat.
    assert booking["additionalProperties"] is False


@pytest.mark.slow
async def test_openapi_booking_schema_matches_response(node: Node) -> None:
    token = await node.user()
    document = await (await node.get("/openapi.json")).json()
    made = await (await node.post(BOOKINGS, AT_TEN, token)).json()
    assert set(document["components"]["schemas"]["BookingView"]["properties"]) == set(made)
    assert PASSWORD not in json.dumps(document)


async def test_client_that_never_reads_responses_is_disconnected(replica: FakeReplica) -> None:
    """A client that pipelines requests without reading the responses uses bounded memory and is disconnected."""
    runner = ApiRunner(build_app(replica, SECRET, CONFIG, "n1"), replica, shutdown_timeout=0.1)
    await runner.setup()
    site = web.TCPSite(runner, "127.0.0.1", 0)
    await site.start()
    server = runner.server
    assert isinstance(server, _Server)
    try:
        port = runner.addresses[0][1]
        greedy, honest = [await asyncio.open_connection("127.0.0.1", port) for _ in range(2)]
        asked = b"GET /openapi.json HTTP/1.1\r\nHost: x\r\n\r\n" * 200
        greedy[1].write(asked)
        (handler,) = await _until(lambda: [each for each in server.connections if each.writing_paused])
        now = asyncio.get_running_loop().time()
        for _ in range(20):
            await asyncio.sleep(0)
        transport = handler.transport
        assert transport is not None
        held_bytes = transport.get_write_buffer_size()
        assert held_bytes < 4 << 20, "no further request is handled while earlier answers wait"
        connection = transport.get_extra_info("socket").fileno()

        def queued_bytes() -> int:
            return int.from_bytes(fcntl.ioctl(connection, termios.TIOCOUTQ, bytes(4)), sys.byteorder)

        # The kernel's send queue must stay small, since other nodes may share the machine's memory. Wait for the data in flight
        # to reach the client's socket.
        await _until(lambda: queued_bytes() < 1 << 20)
        server.sweep(now)
        server.sweep(now + UNREAD_SECONDS - 0.1)
        assert len(server.connections) == 2
        server.sweep(now + UNREAD_SECONDS + 1)
        await _until(lambda: len(server.connections) == 1)
        honest[1].write(b"GET /livez HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
        assert b" 200 " in await honest[0].readline()
        for _, writer in (greedy, honest):
            writer.close()
    finally:
        await runner.cleanup()


async def test_total_unsent_response_bytes_are_bounded(
    replica: FakeReplica, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(aiohttp_server, "MAX_UNSENT_BYTES", 100_000)
    runner = ApiRunner(
        build_app(replica, SECRET, CONFIG, "n1"), replica, trusted=lambda _: False, max_connections=8
    )
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 0).start()
    server = runner.server
    assert isinstance(server, _Server)
    try:
        port = runner.addresses[0][1]
        writers = []
        for _ in range(4):
            _, writer = await asyncio.open_connection("127.0.0.1", port)
            writer.write(b"GET /openapi.json HTTP/1.1\r\nHost: x\r\n\r\n" * 50)
            writers.append(writer)
        await _until(lambda: sum(each.writing_paused for each in server.connections) == 4)
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
        assert b" 503 " in await reader.readline(), "half of the connections are for others"
        writers.append(writer)
        server.sweep(asyncio.get_running_loop().time())
        await _until(lambda: len(server.connections) < 4)
        for writer in writers:
            writer.close()
    finally:
        await runner.cleanup()


async def _until[T](found: Callable[[], T]) -> T:
    async with asyncio.timeout(10):
        while not (result := found()):  # noqa: ASYNC110 - there is no event to wait on for socket state
            await asyncio.sleep(0.01)
        return result


@pytest.mark.parametrize("path", ["/metrics", "/api/v1/cluster/sightings", "/api/v1/cluster/diagnosis"])
async def test_monitoring_endpoints_require_local_client_or_admin(node: Node, path: str) -> None:
    """Local processes and admins have access. A request forwarded by a proxy on this machine does not count as local."""
    user, admin = await node.user("alice"), await node.admin()
    through = {"X-Forwarded-For": "198.51.100.7"}
    assert (await node.get(path)).status == 200
    await expect_problem(await node.get(path, **through), 401, "unauthenticated")
    await expect_problem(await node.get(path, user, **through), 403, "forbidden")
    assert (await node.get(path, admin, **through)).status == 200


async def test_metrics_can_be_served_on_separate_address(replica: FakeReplica) -> None:
    config = replace(CONFIG, web=WebConfig(metrics=("127.0.0.1", 9101)))
    app = build_app(replica, SECRET, config, "n1")
    async with (
        TestClient(TestServer(app)) as api,
        TestClient(TestServer(metrics_app(app[SERVICES]))) as beside,
    ):
        assert (await api.get("/metrics")).status == 404
        assert (await beside.get("/metrics", headers={"X-Forwarded-For": "198.51.100.7"})).status == 200
        assert (await beside.get("/livez")).status == 200
        assert (await beside.get("/api/v1/spaces")).status == 404


async def test_availability_is_gzipped_when_client_accepts_it(node: Node) -> None:
    """Each encoding has its own ETag for revalidation. Responses that may contain secrets are never compressed."""
    day = "/api/v1/spaces/berlin/availability?date=2026-12-01"
    url = node.client.make_url(day)
    result = {}
    for accepted in ("gzip", "identity"):
        headers = {"Accept-Encoding": accepted}
        async with node.client.session.get(url, headers=headers, auto_decompress=False) as answer:
            assert "Accept-Encoding" in answer.headers.getall("Vary")
            result[accepted] = (answer.headers.get("Content-Encoding"), await answer.read())
            headers["If-None-Match"] = answer.headers["ETag"]
            assert answer.headers["ETag"].startswith("W/") == (accepted == "gzip")
        async with node.client.session.get(url, headers=headers) as again:
            assert again.status == 304
            assert "Accept-Encoding" in again.headers.getall("Vary")
    assert result["gzip"][0] == "gzip"
    assert result["identity"][0] is None
    assert gzip.decompress(result["gzip"][1]) == result["identity"][1]
    assert len(result["gzip"][1]) * 4 < len(result["identity"][1])
    secret = await node.get("/api/v1/me", await node.user("alice"), Accept_Encoding="gzip")
    assert "Content-Encoding" not in secret.headers


async def test_shutdown_closes_just_accepted_connection(node: Node) -> None:
    """If the connection stayed open, its request would be dropped and the client would keep waiting for a response."""
    runner = node.client.server.runner
    assert isinstance(runner, ApiRunner) and runner.server is not None
    listener = socket.create_server(("127.0.0.1", 0))
    with listener, socket.create_connection(listener.getsockname()):
        ours, _ = listener.accept()
        transport, _ = await asyncio.get_running_loop().connect_accepted_socket(asyncio.Protocol, ours)
        protocol = runner.server()
        transport.set_protocol(protocol)
        protocol.connection_made(transport)
        await runner.shutdown()
        assert transport.is_closing()
