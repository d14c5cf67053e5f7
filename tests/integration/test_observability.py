"""Tests of real nodes' JSON logs, request ids, runtime log levels, histograms, traces, connection limits and signal handling."""

import asyncio
import json
import os
import re
import signal
from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any

from aiohttp import web
from aiohttp.test_utils import RawTestServer
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

from deskraft.client._async_client import Client
from deskraft.node.asyncio_driver import PROGRAM
from scripts.tools.cluster.cluster import (
    ADMIN_LOGIN,
    ADMIN_PASSWORD,
    LEADER_SECONDS,
    NodeProcess,
    ProcessCluster,
    running_cluster,
)
from scripts.tools.servers.receiver import receiving
from tests.integration.support.clusters import make_sample_bookings, reload_by_signal

ADA = {"login": "ada", "password": "a long pass phrase"}
KEY = "the-key-of-the-page"
CALLER = "0af7651916cd43dd8448eb211c80319c"


def lines(node: NodeProcess, **wanted: object) -> list[dict[str, Any]]:
    """Return the node's JSON log records that have the given field values. An incomplete last line is ignored."""
    whole = node.log.read_text(encoding="utf-8").split("\n")[1:-1]
    return [line for line in map(json.loads, whole) if line.items() >= wanted.items()]


async def registered(cluster: ProcessCluster) -> tuple[str, int]:
    """Register a user and return the request id and log index of that write."""
    headers = {"Idempotency-Key": KEY, "traceparent": f"00-{CALLER}-b7ad6b7169203331-01"}
    answered: list[tuple[str, int]] = []

    async def done() -> bool:
        async with cluster.session.post(
            f"{cluster.urls[0]}/api/v1/auth/register", json=ADA, headers=headers
        ) as answer:
            answered.append((answer.headers["Deskraft-Request"], int(answer.headers["Deskraft-Index"])))
            return answer.status == 201

    await cluster.wait_until(done, LEADER_SECONDS, "no account")
    return answered[-1]


async def test_request_id_appears_in_all_node_logs_and_in_trace(tmp_path: Path) -> None:
    spans: list[Any] = []

    async def collect(request: web.BaseRequest) -> web.Response:
        for each in ExportTraceServiceRequest.FromString(await request.read()).resource_spans:
            spans.extend(span for scope in each.scope_spans for span in scope.spans)
        return web.Response()

    async with RawTestServer(collect) as collector:
        tracing = {"endpoint": str(collector.make_url("/v1/traces")), "sample_percent": 100}
        extra = {"log_format": "json", "access_log": "all", "tracing": tracing}
        async with running_cluster(tmp_path, extra=extra) as cluster:
            first = lines(cluster["n1"])[0]
            assert (first["event"], first["program"], first["node"]) == ("starting", PROGRAM.name, "n1")
            assert not lines(cluster["n1"], level="debug")
            file = tmp_path / "cluster.yml"
            file.write_text(file.read_text(encoding="utf-8") + "log_level: debug\n", encoding="utf-8")
            await reload_by_signal(cluster, "log_level")
            name, index = await registered(cluster)

            def trace() -> list[Any]:
                return [span for span in spans if span.trace_id.hex() == name.replace("-", "")]

            async def everywhere() -> bool:
                applied = all(
                    lines(node, event="command", id=name, index=index, outcome="ok") for node in cluster
                )
                answered = lines(cluster["n1"], event="request", id=name, status=201)
                names = {span.name for span in trace()}
                return (
                    applied and bool(answered) and names == {"POST /api/v1/auth/register", "commit", "apply"}
                )

            await cluster.wait_until(everywhere, LEADER_SECONDS, "the request cannot be followed")
            assert {link.trace_id.hex() for span in trace() for link in span.links} == {CALLER}
            async with Client(cluster.urls) as ada:
                await ada.login(ADA["login"], ADA["password"])
                await ada.me()
            assert await asyncio.gather(*(node.terminate() for node in cluster)) == [0, 0, 0]
            log_lines = str([lines(node) for node in cluster]) + str(spans)
            secrets = (
                KEY,
                ADA["password"],
                ADMIN_PASSWORD,
                "argon2",
                "eyJhb",
                (tmp_path / "secret").read_text().split()[-1],
            )
            assert not [each for each in secrets if each in log_lines]
            cluster.assert_no_traceback()


async def test_all_histograms_record_and_connection_limits_are_enforced(tmp_path: Path) -> None:
    extra = {"outbox": {"webhook_allow": ["127.0.0.1"]}, "limits": {"connections": 30, "streams": 4}}
    async with receiving() as receiver, running_cluster(tmp_path, extra=extra) as cluster:
        async with Client(cluster.urls) as admin:
            await admin.login(ADMIN_LOGIN, ADMIN_PASSWORD)
            await admin.webhooks.create(receiver.url)
            await make_sample_bookings(cluster)

            async def counted() -> bool:
                text = "".join([await admin.metrics(url) for url in cluster.urls])
                assert f'deskraft_build_info{{version="{PROGRAM.name}",' in text
                used = set(re.findall(r"^(\w+)_count\S* [1-9]", text, re.MULTILINE))
                histograms = set(re.findall(r"# TYPE (\w+) histogram", text))
                assert len(histograms) >= 9
                return used == histograms and "deskraft_peer_lag_entries{" in text

            await cluster.wait_until(counted, LEADER_SECONDS, "a histogram stays empty")

        async with AsyncExitStack() as held:
            answers = []
            for _ in range(3):  # Anonymous readers may use only half of the four streams.
                url, accept = (
                    f"{cluster.urls[0]}/api/v1/events?consistency=stale",
                    {"Accept": "text/event-stream"},
                )
                answers.append(await held.enter_async_context(cluster.session.get(url, headers=accept)))
                await answers[-1].content.readany()
            assert [answer.status for answer in answers] == [200, 200, 429]
            for _ in range(40):
                reader, writer = await asyncio.open_connection(*cluster["n1"].api.split(":"))
                held.callback(writer.close)
            assert b"too many connections" in await reader.read()


async def test_signals_do_not_kill_node_that_is_reading_its_config(tmp_path: Path) -> None:
    """The configuration file is a FIFO, so the node blocks while reading it."""
    os.mkfifo(tmp_path / "cluster.yml")
    node = NodeProcess("n1", "", "", tmp_path, {**os.environ, "PYTHONUNBUFFERED": "1"})
    node.start()
    with await asyncio.to_thread((tmp_path / "cluster.yml").open, "wb"):
        for number in (signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2):
            os.kill(node.pid, number)
    assert await node.wait_for_exit() == 2 and "the file is empty" in node.tail()
