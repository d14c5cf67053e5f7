"""Tests of the probe by which `cluster restore` finds running nodes."""

import socket
from pathlib import Path

from aiohttp import test_utils, web

from deskraft.offline import running_cluster as probe
from scripts.tools.cluster.cluster import running_cluster
from scripts.tools.ports import free_ports
from scripts.tools.servers.proxies import certificates


async def test_node_without_majority_is_found_without_its_secret_or_ca(tmp_path: Path) -> None:
    async with running_cluster(tmp_path, extra=certificates(tmp_path)) as cluster:
        cluster["n1"].kill()
        cluster["n3"].kill()
        assert await probe.running_at([node.api for node in cluster]) == [cluster["n2"].api]


async def test_closed_silent_and_foreign_ports_are_no_nodes() -> None:
    async def alive(_: web.Request) -> web.Response:
        return web.Response(text="ok")

    app = web.Application()
    app.router.add_get("/livez", alive)
    async with test_utils.TestServer(app) as foreign:
        with socket.create_server(("127.0.0.1", 0)) as silent:
            ports = [*free_ports(1), silent.getsockname()[1], foreign.port]
            assert await probe.running_at([f"127.0.0.1:{port}" for port in ports]) == []
