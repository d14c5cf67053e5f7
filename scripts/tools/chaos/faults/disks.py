"""Disks that are full, fail, are slow, or answer no more.

A member that cannot write or sync its log **stops**: after such a failure nobody knows what is on the disk
(docs/operating/runbook.md, "The disk is full or fails"). It may also not notice, when it had nothing to write meanwhile. Then the disk is
mended, and it is started again over what it has.
"""

from __future__ import annotations

import asyncio
import errno
import os
import re
import time
from pathlib import Path

from deskraft.node.storage.disk_watch import SYNC_SECONDS
from scripts.tools.chaos.faults.fail_stops import bring_back, check_end, watch_for_the_end
from scripts.tools.chaos.faults.field import Field, again
from scripts.tools.chaos.faults.operators import request_snapshot
from scripts.tools.chaos.faults.stage import FOR_EVER, traced

FULL = re.compile(r"No space left on device")
BROKEN = re.compile(r"the disk failed: Input/output error")
SILENT = re.compile(r"the disk failed: a call has not returned")
REPLACED_SECONDS, STOP_SECONDS = 3.0, 10.0  # promised in docs/operating/runbook.md
WRITES, SYNCS = "pwritev,pwritev2", "fsync,fdatasync"
FILLER = "filler"
CHUNK_BYTES = 1 << 20
KEPT_BYTES = 16 << 20  # of the room, for what the file system itself needs; the rest of it is written
NEARLY_BYTES = 64 << 20  # less than the reserve of `node.storage.disk_space`, and room for a snapshot
NOTICED_SECONDS = 10.0
LEFT_BYTES = (0, 1 << 12, 1 << 16, 1 << 20)


def fill(folder: Path, left_bytes: int) -> Path:
    """Take the room, write until nothing fits any more, and give a little back."""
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


async def full(at: Field, seconds: float) -> None:
    """A member's file system has no block left, or few; it is asked to write a snapshot, and perhaps started anew meanwhile."""
    node = at.victim()
    with at.striking("disk-full", node.id):
        filler = await asyncio.to_thread(fill, at.stage.disks[node.id], at.rng.choice(LEFT_BYTES))
        try:
            if at.rng.random() < 0.3:
                node.kill()
                node.start()
            asking = asyncio.create_task(request_snapshot(at, node))
            await watch_for_the_end(node, seconds)
            asking.cancel()
            await asyncio.gather(asking, return_exceptions=True)
        finally:
            filler.unlink()
            await bring_back(at, node, "disk-full", FULL)


def fill_but(folder: Path, left_bytes: int) -> Path:
    """Take the room but for that much, without ever taking all of it."""
    path = folder / FILLER
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_CLOEXEC, 0o600)
    try:
        room = os.statvfs(folder)
        os.posix_fallocate(descriptor, 0, max(1, room.f_bavail * room.f_frsize - left_bytes))
    finally:
        os.close(descriptor)
    return path


async def all_nearly_full(at: Field, seconds: float) -> None:
    """The disks of all members have less than their reserve left: what grows is refused, all else goes on, and they come back by themselves."""

    async def until_all_report(low: bool) -> None:
        async def is_reported() -> bool:
            statuses = await at.cluster.statuses()
            words = [each.disk_low for status in statuses.values() for each in status.members]
            return len(statuses) == len(at.stage.disks) and all(word == low for word in words)

        try:
            await at.cluster.wait_until(is_reported, NOTICED_SECONDS, f"all disks low: {low}")
        except TimeoutError as error:
            at.wrong.append(f"disks-full: {error}")

    with at.striking("disks-full", *at.stage.disks, down=False):
        fillers = [await asyncio.to_thread(fill_but, each, NEARLY_BYTES) for each in at.stage.disks.values()]
        try:
            await until_all_report(low=True)
            await asyncio.sleep(seconds)
        finally:
            for filler in fillers:
                filler.unlink()
        await until_all_report(low=False)


async def error(at: Field, seconds: float) -> None:
    """Writes or syncs of a member fail: all of them, or only the first, after which the kernel says that all is well."""
    node = at.victim()
    calls = at.rng.choice((WRITES, WRITES, SYNCS))
    once = ":when=1" if at.rng.random() < 0.5 else ""
    with at.striking("disk-error", node.id):
        try:
            async with traced(node.pid, calls, f"error=EIO{once}"):
                asking = asyncio.create_task(request_snapshot(at, node))
                await watch_for_the_end(node, seconds)
                asking.cancel()
                await asyncio.gather(asking, return_exceptions=True)
        finally:
            await bring_back(at, node, "disk-error", BROKEN)


async def slow(at: Field, seconds: float) -> None:
    """Each write and sync of a member takes 10 to 300 ms longer."""
    node = at.victim()
    delay_us = int(at.rng.uniform(10e3, 300e3))
    with at.striking("disk-slow", node.id, down=False):
        async with traced(node.pid, f"{WRITES},{SYNCS}", f"delay_enter={delay_us}"):
            await asyncio.sleep(seconds)


async def hang(at: Field, seconds: float) -> None:
    """No write or sync of a member returns any more: another one leads soon; the member ends by itself, or in time when it is asked to."""
    node = at.victim()
    terminated = at.rng.random() < 0.5
    with at.striking("disk-hang", node.id):
        async with traced(node.pid, f"{WRITES},{SYNCS}", FOR_EVER):
            began = time.monotonic()
            try:
                await at.cluster.wait_for_leader(not_=node)
                if (waited := time.monotonic() - began) > REPLACED_SECONDS:
                    at.wrong.append(f"disk-hang: {node.id} was replaced after {waited:.1f} s")
                if terminated:
                    await asyncio.sleep(min(seconds, SYNC_SECONDS / 2))
                    began = time.monotonic()
                    node.terminate_nowait()
                await node.wait_until_over(2 * (SYNC_SECONDS + STOP_SECONDS))
                if (waited := time.monotonic() - began) > (
                    STOP_SECONDS if terminated else SYNC_SECONDS + STOP_SECONDS
                ):
                    at.wrong.append(f"disk-hang: {node.id} ended after {waited:.1f} s")
            except TimeoutError as error:
                at.wrong.append(f"disk-hang: {error}")
                terminated = True  # by force, once the tracer has let it go
        if terminated:
            node.kill()
        await node.wait_for_exit()
        if not terminated:
            check_end(at, node, "disk-hang", SILENT)
        await again(at, [node])
