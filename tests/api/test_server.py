"""How a node begins and ends as a process, as far as one can be seen alone: exit codes and the one line that explains them."""

from __future__ import annotations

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


async def test_a_missing_secret_and_a_weak_password_are_exit_2(
    config: Config, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    assert await serve(replace(config, secret_file=tmp_path / "none"), "n1", tmp_path / "n1") == EXIT_USAGE
    assert "missing" in capfd.readouterr().err
    monkeypatch.setenv(ENV, "password")
    assert await serve(config, "n1", tmp_path / "n1") == EXIT_USAGE
    assert capfd.readouterr().err.startswith(f"deskraft node: {ENV}, admin: ")


async def test_a_port_in_use_is_exit_1(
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


async def test_the_page_is_made_before_the_others_count_on_the_node(
    config: Config, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """To make it takes the loop a good part of a second; a member that stands still for as long may have just been elected."""
    routes_of.cache_clear()
    made: list[int] = []

    async def refuse(**_: object) -> Member:
        made.append(routes_of.cache_info().currsize)
        raise StorageError("not today")

    monkeypatch.setattr(Member, "open", refuse)
    assert await serve(config, "n1", tmp_path / "n1") == EXIT_FAILED
    assert made == [1]


async def _get(config: Config, path: str, method: str = "GET") -> bytes:
    """The whole answer of n1 to a page of another member, as soon as it listens."""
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


async def test_a_node_that_reads_its_data_answers_and_ends_at_once(
    config: Config, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A large state takes tens of seconds: the node is alive, not ready, and does not read to the end when it is told to stop."""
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
    for _ in range(200):  # what was read for nobody is let go of
        await asyncio.sleep(0.02)
        try:
            RealDisk(tmp_path / "n1").close()
        except StorageError:
            continue
        if loading:
            return
    raise AssertionError("the directory is still held")


async def test_a_lone_node_is_not_ready_and_ends_gracefully_at_a_signal(
    config: Config, tmp_path: Path
) -> None:
    running = asyncio.create_task(serve(config, "n1", tmp_path / "n1"))
    answer = b""
    async with asyncio.timeout(30):
        while not answer:
            assert not running.done()
            await asyncio.sleep(0.05)
            with suppress(ConnectionError):  # the listener of the loading node may just be closing
                answer = await _get(config, "/readyz")
    assert answer.startswith(b"HTTP/1.1 503")
    os.kill(os.getpid(), signal.SIGTERM)
    os.kill(os.getpid(), signal.SIGTERM)
    assert await asyncio.wait_for(running, 10) == EXIT_STOPPED


async def test_a_node_listens_where_it_is_told_to(config: Config, tmp_path: Path) -> None:
    """Its addresses are those of others, as of a container that is reached through its machine."""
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
