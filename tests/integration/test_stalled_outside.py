"""Tests that a node serves and stops while its log reader, its mail server or its name server is silent."""

import asyncio
import os
import re
import socket
import subprocess
import sys
from contextlib import suppress

import aiohttp
import pytest

from scripts.tools.cluster import cluster as harness
from scripts.tools.cluster.arena import Arena
from scripts.tools.cluster.cluster import (
    ADMIN_LOGIN,
    ADMIN_PASSWORD,
    READY_SECONDS,
    running_cluster,
    with_constants,
)
from scripts.tools.servers import names

END_BY_WATCHDOG = """
from deskraft.api.server.watchdog import _end_process
from deskraft.node.runtime import logs
logs.buffer_standard_error()
_end_process("it hangs")
"""


@pytest.fixture
def full_pipe():
    """Yield the write end of a pipe that is full and never read."""
    read_end, write_end = os.pipe()
    with open(read_end, "rb"), open(write_end, "wb") as writer:
        os.set_blocking(write_end, False)
        with suppress(BlockingIOError):
            while True:
                os.write(write_end, b"\n" * 512)
        os.set_blocking(write_end, True)
        yield writer


async def test_node_with_unread_log_starts_serves_and_stops(tmp_path, monkeypatch, full_pipe):
    start = harness.start_command  # A fork would inherit streams that were opened for a seekable file.
    monkeypatch.setattr(
        harness, "starter", lambda command, _, environment: start(command, full_pipe, environment)
    )
    program = with_constants({"deskraft.node.runtime.log_buffer.MAX_BUFFERED_BYTES": 100})
    async with running_cluster(tmp_path, program=program) as cluster:
        arena = Arena(cluster, seed=1)
        await arena.newcomer("ada")
        async with cluster.session.get(f"{cluster['n1'].url}/metrics") as response:
            assert re.search(r"\ndeskraft_log_lines_dropped_total [1-9]", await response.text())
        assert await cluster["n1"].terminate() == 0


def test_watchdog_exits_whether_or_not_log_is_read(full_pipe):
    command = [sys.executable, "-c", END_BY_WATCHDOG]
    assert subprocess.run(command, stderr=full_pipe, timeout=50, check=False).returncode == 1
    ended = subprocess.run(command, capture_output=True, text=True, timeout=50, check=False)
    assert ended.returncode == 1
    assert ended.stderr.startswith("deskraft node: it hangs; exiting\n")
    assert "in _end_process" in ended.stderr


async def test_node_stops_cleanly_while_request_waits_for_mail_server(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        silent.setblocking(False)
        smtp = {
            "host": "127.0.0.1",
            "port": silent.getsockname()[1],
            "security": "none",
            "from": "desk@example.org",
            "page_url": "https://desks.example.org",
        }
        async with running_cluster(tmp_path, extra={"smtp": smtp}) as cluster:
            arena = Arena(cluster, seed=1)
            await arena.log_in(arena.admin, ADMIN_LOGIN, ADMIN_PASSWORD)
            node = cluster["n1"]
            headers = {"Authorization": f"Bearer {arena.admin.token}"}
            request = asyncio.ensure_future(
                cluster.session.post(
                    f"{node.url}/api/v1/admin/test-mail", json={"address": "ada@example.org"}, headers=headers
                )
            )
            connection, _ = await asyncio.wait_for(
                asyncio.get_running_loop().sock_accept(silent), READY_SECONDS
            )
            with connection:
                assert await node.terminate() == 0
            with pytest.raises(aiohttp.ClientError):
                await request


async def test_node_without_own_name_says_so_and_obeys_sigterm(tmp_path):
    if why := names.missing():
        pytest.skip(why)
    hosts = [names.name_of(node_id) for node_id in ("n1", "n2", "n3")]
    with names.private_names(tmp_path) as private:
        async with running_cluster(
            tmp_path, hosts=hosts, under_of=lambda _: private.under, wait_until_ready=False
        ) as cluster:
            stopped, waiting, spare = cluster
            spare.kill()

            async def handles_sigterm():
                """The watchdog's thread starts after the signal handlers, and beside the main thread and the log's."""
                return len(os.listdir(f"/proc/{stopped.pid}/task")) > 2

            await cluster.wait_until(handles_sigterm, READY_SECONDS, "n1 does not start")
            assert await stopped.terminate() == 0
            assert await waiting.wait_for_exit(READY_SECONDS) == 1
            assert waiting.tail(1).startswith(
                "deskraft node: this node's name n2.desks.test does not resolve"
            )
