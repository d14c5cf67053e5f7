"""Disk faults: full, failing, slow and hanging disks.

A member that cannot write or sync its log must **stop**, because the disk's contents are unknown after such a failure
(docs/operating/runbook.md, "The disk is full or fails"). A member with nothing to write may not notice the fault. Afterwards
the disk is repaired, and a stopped member is restarted on its existing data.
"""

import asyncio
import errno
import os
import re
import time
from pathlib import Path

from deskraft.node.storage.disk_watch import SYNC_SECONDS
from scripts.tools.chaos.faults.fail_stops import bring_back, check_end, watch_for_the_end
from scripts.tools.chaos.faults.nemesis import Nemesis, ensure_running
from scripts.tools.chaos.faults.operators import request_snapshot
from scripts.tools.chaos.faults.testbed import FOR_EVER, traced

FULL = re.compile(r"No space left on device")
BROKEN = re.compile(r"the disk failed: Input/output error")
SILENT = re.compile(r"the disk failed: a call has not returned")
# Deadlines for a new leader and for the member's exit, from docs/operating/runbook.md.
REPLACED_SECONDS, STOP_SECONDS = 3.0, 10.0
WRITES, SYNCS = "pwritev,pwritev2", "fsync,fdatasync"
FILLER = "filler"
CHUNK_BYTES = 1 << 20
# Space excluded from fallocate, because the file system needs some for itself. Plain writes then fill what remains.
KEPT_BYTES = 16 << 20
# Free space to leave: below the reserve in `node.storage.disk_space`, but enough for a snapshot.
NEARLY_BYTES = 64 << 20
NOTICED_SECONDS = 10.0
LEFT_BYTES = (0, 1 << 12, 1 << 16, 1 << 20)


def fill(folder: Path, left_bytes: int) -> Path:
    """Fill the file system of `folder` completely, then free `left_bytes`. Return the path of the filler file."""
    path = folder / FILLER
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_CLOEXEC, 0o600)
    try:
        room = os.statvfs(folder)
        size = max(0, room.f_bavail * room.f_frsize - KEPT_BYTES)
        if size:
            os.posix_fallocate(descriptor, 0, size)
        for chunk in (CHUNK_BYTES, 512):
            try:
                while True:
                    size += os.write(descriptor, bytes(chunk))
            except OSError as error:
                if error.errno != errno.ENOSPC:
                    raise
        os.ftruncate(descriptor, max(0, size - left_bytes))
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
    return path


async def full(nemesis: Nemesis, seconds: float) -> None:
    """Fill a member's disk completely or almost completely, then request a snapshot. Sometimes also restart the member on the full disk."""
    node = nemesis.victim()
    with nemesis.injecting("disk-full", node.id):
        filler = await asyncio.to_thread(fill, nemesis.testbed.disks[node.id], nemesis.rng.choice(LEFT_BYTES))
        try:
            if nemesis.rng.random() < 0.3:
                node.kill()
                node.start()
            asking = asyncio.create_task(request_snapshot(nemesis, node))
            await watch_for_the_end(node, seconds)
            asking.cancel()
            await asyncio.gather(asking, return_exceptions=True)
        finally:
            filler.unlink()
            await bring_back(nemesis, node, "disk-full", FULL)


def fill_but(folder: Path, left_bytes: int) -> Path:
    """Allocate all but `left_bytes` of the free space, without ever filling the disk. Return the path of the filler file."""
    path = folder / FILLER
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_CLOEXEC, 0o600)
    try:
        room = os.statvfs(folder)
        os.posix_fallocate(descriptor, 0, max(1, room.f_bavail * room.f_frsize - left_bytes))
    finally:
        os.close(descriptor)
    return path


async def all_nearly_full(nemesis: Nemesis, seconds: float) -> None:
    """Push every member's free disk space below the reserve, then free it again.

    Writes that grow the state are rejected meanwhile, other requests continue, and the members must recover on their own.
    """

    async def until_all_report(low: bool) -> None:
        async def is_reported() -> bool:
            statuses = await nemesis.cluster.statuses()
            words = [each.disk_low for status in statuses.values() for each in status.members]
            return len(statuses) == len(nemesis.testbed.disks) and all(word == low for word in words)

        try:
            await nemesis.cluster.wait_until(is_reported, NOTICED_SECONDS, f"all disks low: {low}")
        except TimeoutError as error:
            nemesis.verdict.timing.append(f"disks-full: {error}")

    with nemesis.injecting("disks-full", *nemesis.testbed.disks, down=False):
        fillers = [
            await asyncio.to_thread(fill_but, each, NEARLY_BYTES) for each in nemesis.testbed.disks.values()
        ]
        try:
            await until_all_report(low=True)
            await asyncio.sleep(seconds)
        finally:
            for filler in fillers:
                filler.unlink()
        await until_all_report(low=False)


async def error(nemesis: Nemesis, seconds: float) -> None:
    """Make a member's writes or syncs fail with EIO: either all of them, or only the first, with later calls reporting success."""
    node = nemesis.victim()
    calls = nemesis.rng.choice((WRITES, WRITES, SYNCS))
    once = ":when=1" if nemesis.rng.random() < 0.5 else ""
    with nemesis.injecting("disk-error", node.id):
        try:
            async with traced(node.pid, calls, f"error=EIO{once}"):
                asking = asyncio.create_task(request_snapshot(nemesis, node))
                await watch_for_the_end(node, seconds)
                asking.cancel()
                await asyncio.gather(asking, return_exceptions=True)
        finally:
            await bring_back(nemesis, node, "disk-error", BROKEN)


async def slow(nemesis: Nemesis, seconds: float) -> None:
    """Delay each of a member's writes and syncs by 10 to 300 ms."""
    node = nemesis.victim()
    delay_us = int(nemesis.rng.uniform(10e3, 300e3))
    with nemesis.injecting("disk-slow", node.id, down=False):
        async with traced(node.pid, f"{WRITES},{SYNCS}", f"delay_enter={delay_us}"):
            await asyncio.sleep(seconds)


async def hang(nemesis: Nemesis, seconds: float) -> None:
    """Make a member's writes and syncs hang. Another member must soon lead, and the member must exit in time, on its own or after SIGTERM."""
    node = nemesis.victim()
    terminated = nemesis.rng.random() < 0.5
    with nemesis.injecting("disk-hang", node.id):
        async with traced(node.pid, f"{WRITES},{SYNCS}", FOR_EVER):
            began = time.monotonic()
            try:
                await nemesis.cluster.wait_for_leader(not_=node)
                if (waited := time.monotonic() - began) > REPLACED_SECONDS:
                    nemesis.verdict.timing.append(f"disk-hang: {node.id} was replaced after {waited:.1f} s")
                if terminated:
                    await asyncio.sleep(min(seconds, SYNC_SECONDS / 2))
                    began = time.monotonic()
                    node.terminate_nowait()
                await node.wait_until_over(2 * (SYNC_SECONDS + STOP_SECONDS))
                if (waited := time.monotonic() - began) > (
                    STOP_SECONDS if terminated else SYNC_SECONDS + STOP_SECONDS
                ):
                    nemesis.verdict.timing.append(f"disk-hang: {node.id} ended after {waited:.1f} s")
            except TimeoutError as error:
                nemesis.verdict.timing.append(f"disk-hang: {error}")
                terminated = True  # Kill the member below, after strace has detached.
        if terminated:
            node.kill()
        await node.wait_for_exit()
        if not terminated:
            check_end(nemesis, node, "disk-hang", SILENT)
        await ensure_running(nemesis, [node])
