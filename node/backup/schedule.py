"""Scheduled backups, written by the current leader to the folder or bucket in the replicated schedule.

Each file is what `GET /api/v1/cluster/backup` sends: the whole state at one index, encrypted for the recovery key. It is written under a
temporary name, synced, read back and compared with its checksum, and only then renamed. The time of the last backup comes only from the
file names, so it survives a leader change, provided that all members see the same folder. Where each has a disk of its own there, a new
leader begins with a backup.

No bug or disk error here may stop a node that takes bookings: every failure is logged, reported in metrics and retried.
"""

from __future__ import annotations

import asyncio
import logging
import os
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Protocol, TypeVar

from deskraft.node.archive.reader import ArchiveReader
from deskraft.node.backup.locations import Location, backups_in, location_of, name_of
from deskraft.node.config.backups import S3Config
from deskraft.node.config.keyring import Keyring
from deskraft.node.errors import StorageError
from deskraft.node.replica import UnavailableError
from deskraft.node.runtime.timers import until_next
from deskraft.node.storage import backup
from deskraft.node.storage.backup import BackupHead
from deskraft.node.storage.backup_secret import backup_keys_of
from deskraft.node.storage.loading import on_daemon_thread
from deskraft.statemachine.archive.rows import ArchiveView
from deskraft.statemachine.cluster.backups.model import BackupSchedule
from deskraft.statemachine.state import FrozenState, State

POLL_SECONDS = 5.0
TRY_AGAIN_SECONDS = 300.0
PAUSE_SECONDS = 0.002  # after each chunk, for everybody else
WRITE_BYTES = 1 << 20  # at a time, on another thread
READ_INDEX_SECONDS = 2.0
AHEAD_SECONDS = 300  # by which the clock of an earlier leader may have differed

T = TypeVar("T")

log = logging.getLogger("deskraft.backups")


class BackupHost(Protocol):
    """The member interface that scheduled backups use."""

    @property
    def state(self) -> State:
        """See `node.replica.Replica`."""
        ...

    @property
    def archive(self) -> ArchiveReader:
        """See `node.replica.Replica`."""
        ...

    @property
    def cluster_id(self) -> str:
        """See `node.member.Member`."""
        ...

    @property
    def is_active_leader(self) -> bool:
        """See `node.delivery.runner.OutboxHost`."""
        ...

    def now_ms(self) -> int:
        """See `node.replica.Replica`."""
        ...

    async def read_index(self, timeout_seconds: float) -> int:
        """See `node.replica.Replica`."""
        ...

    def backup(self) -> tuple[BackupHead, FrozenState]:
        """See `node.replica.Replica`."""
        ...


class ScheduledBackups:
    """See the module. `run` continues until it is cancelled.

    `last_made_at`: of the newest backup in the folder as this member sees it, in Unix time; 0: there is none. `trouble`: why the last attempt of
    this member failed, "" when it did not.
    """

    def __init__(self, host: BackupHost, secret: Keyring, cluster: str, s3: S3Config | None = None) -> None:
        self._host = host
        self._secret = secret
        self._cluster = cluster
        self._s3 = s3
        self._poll_at = 0.0
        self._try_at = 0.0
        self._tried: BackupSchedule | None = None
        self.last_made_at = 0
        self.trouble = ""

    def use(self, s3: S3Config | None) -> None:
        """The configuration was read again: what has failed is tried at once."""
        self._s3 = s3
        self._try_at = self._poll_at = 0.0

    async def run(self) -> None:
        """Take turns until cancelled."""
        while True:
            try:
                await self.turn()
            except Exception as error:
                self._failed(f"this node failed: {type(error).__name__}")
                log.exception("a scheduled backup failed: this is a bug")
            await asyncio.sleep(until_next(POLL_SECONDS))

    async def turn(self) -> None:
        """Make a backup if one is due and this member leads."""
        schedule = next(iter(self._host.state.backup_schedule), None)
        if schedule != self._tried:  # another one may go well
            self._tried, self._try_at, self._poll_at, self.trouble = schedule, 0.0, 0.0, ""
            self.last_made_at = 0
        if schedule is None:
            return
        now = asyncio.get_running_loop().time()
        if now < self._try_at or (
            now < self._poll_at and not (self._host.is_active_leader and self._is_due(schedule))
        ):
            return
        try:
            location = location_of(schedule.folder, self._s3)
            made = await self._own(location)
            self._poll_at = now + location.poll_seconds
            self.last_made_at = max(made.values(), default=0)
            if self._is_due(schedule):
                if not self._host.is_active_leader:
                    return
                await self._make(location, schedule.folder)
                await self._drop_old(location, schedule.keep)
            elif self.trouble and self._host.is_active_leader:  # it may have been this step that failed
                await self._drop_old(location, schedule.keep)
            self.trouble = ""
        except UnavailableError:
            return  # it leads no longer
        except (StorageError, OSError) as error:
            self._failed(str(error))

    def _failed(self, why: str) -> None:
        self.trouble = why
        self._try_at = asyncio.get_running_loop().time() + TRY_AGAIN_SECONDS
        log.warning("event=backup-failed: %s", why)

    def _is_due(self, schedule: BackupSchedule) -> bool:
        return self._host.now_ms() >= (self.last_made_at + schedule.every_minutes * 60) * 1000

    async def _make(self, location: Location, shown: str) -> None:
        """Raises UnavailableError, StorageError or OSError."""
        await self._host.read_index(READ_INDEX_SECONDS)  # everything confirmed until now is in it
        head, frozen = self._host.backup()
        name = name_of(head)
        part = await _blocking(lambda: location.part(f"{self._cluster}-{head.node_id}"))
        try:
            await self._write_part(part, head, frozen)
            del frozen  # while it lives, changes of the state cost memory
            await _blocking(lambda: backup.check(part))
            size_bytes = (await _blocking(part.stat)).st_size
            await _blocking(lambda: location.publish(part, name))
        finally:
            await _blocking(lambda: part.unlink(missing_ok=True))
        self.last_made_at = int(head.made_at.timestamp())
        log.info(
            "event=backup-written index=%d file=%s/%s bytes=%d",
            head.index,
            shown.rstrip("/"),
            name,
            size_bytes,
        )

    async def _write_part(self, part: Path, head: BackupHead, frozen: FrozenState) -> None:
        descriptor = await asyncio.to_thread(
            os.open, part, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC, 0o600
        )
        try:
            waiting = bytearray()
            async for chunk in backup.stream(head, frozen, backup_keys_of(self._secret), self._segment):
                waiting += chunk
                if len(waiting) >= WRITE_BYTES:
                    await asyncio.to_thread(_write, descriptor, bytes(waiting))
                    waiting.clear()
                await asyncio.sleep(PAUSE_SECONDS)
            await asyncio.to_thread(_write, descriptor, bytes(waiting))
            await asyncio.to_thread(os.fsync, descriptor)
        finally:
            os.close(descriptor)

    async def _segment(self, view: ArchiveView, number: int) -> bytes:
        try:
            return await self._host.archive.segment(view, number)
        except UnavailableError as error:  # a failure to report, unlike a lost leadership
            raise StorageError(str(error)) from None

    async def _own(self, location: Location) -> dict[str, int]:
        """This cluster's own backups. A name from the future neither puts the next backup off nor counts among those kept."""
        made = await _blocking(partial(backups_in, location, self._cluster, self._host.cluster_id))
        latest = self._host.now_ms() // 1000 + AHEAD_SECONDS
        return {name: at for name, at in made.items() if at <= latest}

    async def _drop_old(self, location: Location, keep: int) -> None:
        for name in list(await self._own(location))[:-keep]:
            await _blocking(partial(location.remove, name))


async def _blocking(call: Callable[[], T]) -> T:
    """Storage that hangs must not hold up the end of the process."""
    return await on_daemon_thread(call, lambda _: None)


def _write(descriptor: int, data: bytes) -> None:
    view = memoryview(data)
    while view:
        view = view[os.write(descriptor, view) :]
