"""A process that cannot end by itself is ended, and one that can is left alone."""

from __future__ import annotations

import asyncio
import os
import subprocess
import sys
import threading
import time
from contextlib import closing

import pytest
from msgspec.structs import replace

from deskraft.api.server import process, watchdog
from deskraft.api.server.watchdog import Watchdog
from deskraft.node.config.cluster_file import load_config
from deskraft.node.storage.disk import RealDisk
from deskraft.statemachine.accounts.audit.model import ActNoted
from deskraft.statemachine.booking.bookings.model import BookSeat
from deskraft.statemachine.registry import REGISTERED
from scripts.tools.cluster.cluster import SPACES, write_config
from scripts.tools.model.builders import World


@pytest.fixture
def ends(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    monkeypatch.setattr(watchdog, "POLL_SECONDS", 0.02)
    monkeypatch.setattr(watchdog, "LOOP_SECONDS", 0.2)
    monkeypatch.setattr(watchdog, "STOP_SECONDS", 0.4)
    return []


async def test_a_loop_that_stands_still_ends_the_process(ends: list[str]) -> None:
    """And not one that moves."""
    bitten = threading.Event()

    def end(why: str) -> None:
        ends.append(why)
        bitten.set()

    Watchdog(end).start(asyncio.get_running_loop())
    await asyncio.sleep(0.5)
    assert not ends
    assert bitten.wait(10.0)  # on the loop, which is the point
    assert "event loop has been blocked" in ends[0]
    assert "threading." in ends[0] and "disk" not in ends[0]


async def test_a_slow_build_of_the_page_does_not_end_a_starting_node(ends, tmp_path, monkeypatch):
    async def stopped_while_opening(*_):
        return None

    write_config(tmp_path, 3, SPACES, {})
    monkeypatch.setattr(process, "routes_of", lambda *_, **__: time.sleep(3 * watchdog.LOOP_SECONDS))
    monkeypatch.setattr(process, "_opened", stopped_while_opening)
    monkeypatch.setattr(asyncio.get_running_loop(), "add_signal_handler", lambda *_: None)
    config, dog = load_config(tmp_path / "cluster.yml"), Watchdog(ends.append)
    status = await process._open_and_serve(config, "n1", tmp_path, None, None, {}, None, dog, "", None)
    assert (status, ends) == (process.EXIT_STOPPED, [])


async def test_a_call_to_the_disk_is_named(ends, tmp_path, monkeypatch):
    bitten = threading.Event()
    Watchdog(lambda why: (ends.append(why), bitten.set())).start(asyncio.get_running_loop())
    with closing(RealDisk(tmp_path / "data")) as disk, monkeypatch.context() as hung:
        hung.setattr(os, "fsync", lambda _: bitten.wait(10.0))
        disk.sync_directory()
    assert "in a call to its disk (deskraft.node.storage.disk." in ends[0]


@pytest.mark.parametrize("progresses", [True, False])
async def test_apply_is_spared_while_it_makes_progress(ends, monkeypatch, progresses):
    """Up to a limit: an endless loop may record events, too."""
    monkeypatch.setattr(watchdog, "APPLY_SECONDS", 0.6)
    world, polls = World(), []
    progress = watchdog.progress

    def progress_at_each_poll(state):
        polls.append(None)
        if progresses:
            state.steps.context.record(ActNoted("progress", 0))
        return progress(state)

    bitten = threading.Event()
    monkeypatch.setattr(watchdog, "progress", progress_at_each_poll)
    slow = replace(
        REGISTERED[BookSeat], apply=lambda _, context, *__: bitten.wait(10.0) and context.refuse("past")
    )
    monkeypatch.setitem(REGISTERED, BookSeat, slow)
    Watchdog(lambda why: (ends.append(why), bitten.set())).start(asyncio.get_running_loop())
    world.book()
    position = f"{world.state.index}.0"
    assert f"while applying entry {position} (the command BookSeat of user ann)" in ends[0]
    assert f"--skip {position}" in ends[0] and "disk" not in ends[0]
    assert (len(polls) * watchdog.POLL_SECONDS > 2 * watchdog.LOOP_SECONDS) == progresses


async def test_who_is_told_to_end_has_so_much_time(ends: list[str]) -> None:
    """Though the loop goes on."""
    dog = Watchdog(ends.append)
    began = time.monotonic()
    dog.start(asyncio.get_running_loop())
    dog.node_ends()
    while not ends:
        assert time.monotonic() - began < 10.0
        await asyncio.sleep(0.01)
    assert time.monotonic() - began >= 0.4
    assert "not stopped" in ends[0]


@pytest.mark.parametrize("pool", ["None", "ThreadPoolExecutor()"], ids=["of-the-loop", "another"])
def test_a_hung_thread_does_not_keep_the_process_of_a_stopped_node(pool: str) -> None:
    """It ends with the node's own status, and says nothing more."""
    program = f"""
import asyncio, threading
from concurrent.futures import ThreadPoolExecutor
from deskraft.console import _exit
with asyncio.Runner() as runner:
    runner.get_loop().run_in_executor({pool}, threading.Event().wait)
    _exit(7)
"""
    ended = subprocess.run([sys.executable, "-c", program], capture_output=True, timeout=50, check=False)
    assert (ended.returncode, ended.stderr) == (7, b"")
