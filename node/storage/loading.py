"""Loads a member's data at start-up in a separate thread, so that the process stays responsive and can be stopped.

A large state takes tens of seconds. The thread is a daemon: when the process is asked to stop, it does not wait for the rest. Nothing is
lost by that: what is written while reading (`node.storage.data_directory`) leaves the disk readable at every point.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple, TypeVar

from deskraft.node.config.cluster_file import Config
from deskraft.node.errors import StorageError
from deskraft.node.storage import data_directory, snapshot_files
from deskraft.node.storage.disk import RealDisk
from deskraft.statemachine.versions import VERSIONS

T = TypeVar("T")


class Loaded(NamedTuple):
    """A member's directory, held by this process, and what was found there. `warning` is one line for the log, or empty."""

    disk: RealDisk
    identity: data_directory.DiskIdentity
    opened: data_directory.Opened
    warning: str

    def close(self) -> None:
        """Give the directory free."""
        self.opened.log.close()
        self.disk.close()


class Progress:
    """How much has been read; looked at from another thread."""

    def __init__(self) -> None:
        self._disk: RealDisk | None = None
        self._total_bytes = 0

    def begin(self, disk: RealDisk) -> None:
        """Set the total to read: the newest snapshot and the journal."""
        names = [
            *snapshot_files.published(disk)[-1:],
            *(name for name in disk.names() if name.endswith(".seg")),
        ]
        self._total_bytes = sum(map(disk.size_bytes, names))
        self._disk = disk

    @property
    def percent(self) -> int:
        """Of the bytes; 0 before anything is known."""
        if self._disk is None or not self._total_bytes:
            return 0
        return min(100, self._disk.read_bytes * 100 // self._total_bytes)


def load(
    config: Config, node_id: str, data_dir: Path, progress: Progress, versions: range = VERSIONS
) -> Loaded:
    """Everything, in the calling thread. Raises StorageError or OSError, and holds nothing then."""
    disk = RealDisk(data_dir)
    try:
        identity = data_directory.read_identity(disk, config.cluster, node_id, config.initial_configuration)
        progress.begin(disk)
        opened = data_directory.open_storage(disk, identity, versions=versions)
        try:
            warning = data_directory.check_members(opened, identity, config.initial_configuration)
            own = config.nodes[node_id]
            data_directory.refuse_unknown_address(opened, node_id, own.raft, own.api)
        except StorageError:
            opened.log.close()
            raise
    except (StorageError, OSError):
        disk.close()
        raise
    return Loaded(disk, identity, opened, warning)


async def on_daemon_thread(task: Callable[[], T], abandoned: Callable[[T], object]) -> T:
    """The result of a task that nobody has to wait for: after a cancellation it runs to its end, and `abandoned` gets its result."""
    loop = asyncio.get_running_loop()
    future: asyncio.Future[T] = loop.create_future()

    def deliver(result: T | None, error: BaseException | None) -> None:
        if error is not None:
            if not future.done():
                future.set_exception(error)
        elif future.done():
            abandoned(result)  # type: ignore[arg-type]  # there is one when there is no error
        else:
            future.set_result(result)  # type: ignore[arg-type]  # as above

    def run() -> None:
        result, error = None, None
        try:
            result = task()
        except BaseException as raised:  # noqa: BLE001 - raised again where it is awaited
            error = raised
        with suppress(RuntimeError):  # the loop has been closed: the process is ending
            loop.call_soon_threadsafe(deliver, result, error)

    threading.Thread(target=run, name="loading", daemon=True).start()
    return await future
