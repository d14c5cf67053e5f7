"""Tests for startup and shutdown of a single node process, including exit codes and error messages."""

import asyncio
import os
import signal
import socket
import threading
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from deskraft.api.app import routes_of
from deskraft.api.server.process import EXIT_FAILED, EXIT_STOPPED, EXIT_USAGE, serve
from deskraft.node import asyncio_driver
from deskraft.node.config.cluster_file import Config, NodeAddress
from deskraft.node.config.keyring import Keyring
from deskraft.node.errors import StorageError
from deskraft.node.member import Member
from deskraft.node.storage.disk import RealDisk
from deskraft.node.storage.loading import Loaded, load
from scripts.tools.ports import free_port
from tests.api.conftest import BOOTSTRAP, CONFIG

ENV = BOOTSTRAP.admin_password_env


@pytest.fixture
def config(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Config:
    monkeypatch.setenv(ENV, "correct horse battery")
    Keyring.create(tmp_path / "secret")
    nodes = {
        name: NodeAddress("127.0.0.1", free_port(), "127.0.0.1", free_port()) for name in ("n1", "n2", "n3")
    }
    return replace(CONFIG, nodes=nodes, secret_file=tmp_path / "secret")


async def test_missing_secret_or_weak_password_exits_with_code_2(
    config: Config, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    assert await serve(replace(config, secret_file=tmp_path / "none"), "n1", tmp_path / "n1") == EXIT_USAGE
    assert "missing" in capfd.readouterr().err
    monkeypatch.setenv(ENV, "password")
    assert await serve(config, "n1", tmp_path / "n1") == EXIT_USAGE
    assert capfd.readouterr().err.startswith(f"deskraft node: {ENV}, admin: ")


@pytest.mark.slow
async def test_port_in_use_exits_with_code_1(
    config: Config, tmp_path: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    for taken in ("raft", "api"):
        with socket.socket() as other:
            address = config.nodes["n1"]
            other.bind(("127.0.0.1", address.raft_port if taken == "raft" else address.api_port))
            other.listen()
            assert await serve(config, "n1", tmp_path / taken) == EXIT_FAILED
        refusals = [line for line in capfd.readouterr().err.splitlines() if line.startswith("deskraft node:")]
        assert len(refusals) == 1
        assert "Address already in use" in refusals[0] and getattr(address, taken) in refusals[0]


async def test_web_page_is_built_before_raft_node_starts(
    config: Config, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Building the page blocks the event loop for much of a second, which would stall a newly elected leader."""
    routes_of.cache_clear()
    made: list[int] = []

    async def refuse(**_: object) -> Member:
        made.append(routes_of.cache_info().currsize)
        raise StorageError("not today")

    monkeypatch.setattr(Member, "open", refuse)
    assert await serve(config, "n1", tmp_path / "n1") == EXIT_FAILED
    assert made == [1]


async def _get(config: Config, path: str, method: str = "GET") -> bytes:
    """Wait until n1 listens, send it a request with another member's Origin header, and return the raw response."""
    address = config.nodes["n1"]
    for _ in range(200):
        try:
            reader, writer = await asyncio.open_connection(address.api_host, address.api_port)
        except ConnectionRefusedError:
            await asyncio.sleep(0.02)
            continue
        writer.write(
            f"{method} {path} HTTP/1.1\r\nHost: x\r\nOrigin: http://n2\r\nConnection: close\r\n\r\n".encode()
        )
        answer = await reader.read()
        writer.close()
        return answer
    raise TimeoutError("nobody listens")


async def test_loading_node_responds_to_probes_and_stops_promptly(
    config: Config, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Loading a large state takes tens of seconds. Meanwhile the node is alive but not ready, and SIGTERM stops it at once."""
    go_on = threading.Event()
    loading: list[Loaded] = []

    def slow(*arguments: Any) -> Loaded:
        go_on.wait(30)
        loading.append(load(*arguments))
        return loading[0]

    monkeypatch.setattr(asyncio_driver, "load", slow)
    running = asyncio.create_task(serve(config, "n1", tmp_path / "n1"))
    alive = await _get(config, "/livez")
    assert alive.startswith(b"HTTP/1.1 200") and alive.endswith(b'{"status":"alive"}')
    for path in ("/readyz", "/api/v1/spaces"):
        answer = await _get(config, path)
        assert answer.startswith(b"HTTP/1.1 503") and b"this node is reading its data: 0 %" in answer
        assert b"Access-Control-Allow-Origin: http://n2\r\n" in answer
    asked_first = await _get(config, "/api/v1/bookings", "OPTIONS")
    assert asked_first.startswith(b"HTTP/1.1 204") and b"Idempotency-Key" in asked_first
    os.kill(os.getpid(), signal.SIGTERM)
    assert await asyncio.wait_for(running, 5) == EXIT_STOPPED
    assert not loading
    go_on.set()
    for _ in range(200):  # Wait until the abandoned load finishes and releases the data directory.
        await asyncio.sleep(0.02)
        try:
            RealDisk(tmp_path / "n1").close()
        except StorageError:
            continue
        if loading:
            return
    raise AssertionError("the directory is still held")


async def test_node_without_quorum_is_not_ready_and_stops_on_sigterm(config: Config, tmp_path: Path) -> None:
    running = asyncio.create_task(serve(config, "n1", tmp_path / "n1"))
    answer = b""
    async with asyncio.timeout(30):
        while not answer:
            assert not running.done()
            await asyncio.sleep(0.05)
            # The temporary listener that serves during loading may be closing.
            with suppress(ConnectionError):
                answer = await _get(config, "/readyz")
    assert answer.startswith(b"HTTP/1.1 503")
    os.kill(os.getpid(), signal.SIGTERM)
    os.kill(os.getpid(), signal.SIGTERM)
    assert await asyncio.wait_for(running, 10) == EXIT_STOPPED


async def test_node_listens_on_bind_addresses_instead_of_advertised_ones(
    config: Config, tmp_path: Path
) -> None:
    """The advertised addresses differ from the bind addresses, as for a container that is reached through its host."""
    raft, api = free_port(), free_port()
    known = replace(config.nodes["n1"], bind_raft=("0.0.0.0", raft), bind_api=("0.0.0.0", api))
    running = asyncio.create_task(
        serve(replace(config, nodes=config.nodes | {"n1": known}), "n1", tmp_path / "n1")
    )
    for port in (raft, api):
        for _ in range(200):
            await asyncio.sleep(0.05)
            try:
                _, writer = await asyncio.open_connection("127.0.0.1", port)
                break
            except ConnectionRefusedError:
                assert not running.done()
        writer.close()
    for port in (known.raft_port, known.api_port):
        with pytest.raises(ConnectionRefusedError):
            await asyncio.open_connection("127.0.0.1", port)
    os.kill(os.getpid(), signal.SIGTERM)
    assert await asyncio.wait_for(running, 10) == EXIT_STOPPED
