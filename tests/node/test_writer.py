"""Tests of the journal's writer thread: frames become durable in order, and the first disk error stops all writing."""

import asyncio
import random
from collections.abc import Callable

import pytest

from deskraft.node.storage.group_commit import GROUP_BYTES
from deskraft.node.storage.wal import SegmentedLog, scan_journal
from deskraft.node.storage.writer_thread import JournalWriter
from scripts.tools.simulator.disk import SimDisk


class Watch:
    """A `JournalWriter` on a simulated disk, with the syncs and errors that it has reported."""

    def __init__(self) -> None:
        self.disk = SimDisk(random.Random(1))
        self.log = SegmentedLog(self.disk)
        self.log.recover()
        self.synced: list[int] = []
        self.failed: list[BaseException] = []
        self.writer = JournalWriter(self.log, self.synced.append, self.failed.append)

    def content(self) -> bytes:
        return b"".join(payload for _, _, segment in scan_journal(self.disk) for payload in segment.payloads)


async def until(condition: Callable[[], object]) -> None:
    deadline = asyncio.get_running_loop().time() + 5.0
    while not condition():
        assert asyncio.get_running_loop().time() < deadline, "it did not come about in time"
        await asyncio.sleep(0.002)


async def test_frames_become_durable_in_submission_order() -> None:
    """A frame's number is reported only once that frame and all earlier frames are readable. `close` writes the frames still queued."""
    watch = Watch()
    for number in range(200):
        submitted = watch.writer.submit(f"<{number}>".encode(), number, b"")
        assert submitted == number + 1
        if number % 20 == 0:
            await until(lambda: watch.synced and watch.synced[-1] == submitted)  # noqa: B023 - The lambda is used only within this iteration.
            assert watch.content().endswith(f"<{number}>".encode())
    await asyncio.to_thread(watch.writer.close)
    await until(lambda: watch.synced[-1] == 200)
    assert watch.synced == sorted(watch.synced)
    assert watch.content() == b"".join(f"<{number}>".encode() for number in range(200))
    assert watch.writer.syncs <= 200
    assert not watch.failed


async def test_queued_frames_are_synced_in_bounded_groups() -> None:
    """Frames that queue while the disk is busy share a sync, up to `GROUP_BYTES`. A task runs after the frames submitted before it."""
    watch = Watch()
    order: list[str] = []
    gate = asyncio.Event()
    loop = asyncio.get_running_loop()

    def hold() -> None:
        asyncio.run_coroutine_threadsafe(gate.wait(), loop).result(5.0)

    holding = loop.create_task(watch.writer.run(hold))
    await asyncio.sleep(0)
    for _ in range(50):
        watch.writer.submit(bytes(100_000), 1, b"")
    task = loop.create_task(
        watch.writer.run(lambda: order.append(f"after {len(watch.content()) // 100_000}"))
    )
    await asyncio.sleep(0)
    watch.writer.submit(b"later", 1, b"")
    gate.set()
    await holding
    await task
    assert order == ["after 50"]
    await until(lambda: watch.synced and watch.synced[-1] == 51)
    assert watch.writer.syncs <= 50 * 100_000 // GROUP_BYTES + 3
    await asyncio.to_thread(watch.writer.close)


async def test_exception_in_task_on_writer_thread_is_raised_to_its_caller() -> None:
    """An exception that is not a disk error does not stop the writer thread."""
    watch = Watch()

    def broken() -> None:
        raise ValueError("mine")

    with pytest.raises(ValueError, match="mine"):
        await watch.writer.run(broken)
    watch.writer.submit(b"x", 1, b"")
    await until(lambda: watch.synced == [1])
    await asyncio.to_thread(watch.writer.close)


async def test_disk_error_in_task_stops_writer() -> None:
    """The error reaches both the task's caller and the failure callback, and no later frame is written."""
    watch = Watch()

    def broken() -> None:
        raise OSError(5, "Input/output error")

    task = asyncio.get_running_loop().create_task(watch.writer.run(broken))
    await asyncio.sleep(0)
    watch.writer.submit(b"behind", 1, b"")
    with pytest.raises(OSError, match="Input/output error"):
        await task
    await asyncio.to_thread(watch.writer.close)
    await until(lambda: watch.failed)
    assert not watch.synced
    assert b"behind" not in watch.content()


@pytest.mark.parametrize("fault", ["full", "failing"])
async def test_first_write_error_stops_writer_permanently(fault: str) -> None:
    """ENOSPC or a failed sync is reported once, and no later frame is reported durable, even if the disk recovers."""
    watch = Watch()
    watch.writer.submit(b"good", 1, b"")
    await until(lambda: watch.synced == [1])
    setattr(watch.disk, fault, True)
    watch.writer.submit(b"bad", 2, b"")
    await until(lambda: watch.failed)
    setattr(watch.disk, fault, False)
    for number in range(20):
        watch.writer.submit(b"after", 3 + number, b"")
    await asyncio.to_thread(watch.writer.close)
    await asyncio.sleep(0)
    assert watch.synced == [1]
    assert len(watch.failed) == 1
    assert isinstance(watch.failed[0], OSError)
    assert b"after" not in watch.content()
