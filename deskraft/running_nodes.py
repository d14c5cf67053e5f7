"""Lets the demo find the processes of its nodes, including those that the user started in another terminal.

While the demo runs, its `data_dir` has the folder `.running`. A node that finds this folder creates `<id>.<pid>` in it, and holds
a lock on that file until it exits. The lock shows that the process runs: a pid alone could be a zombie's, or reused.
"""

import fcntl
import os
import shutil
from contextlib import suppress
from pathlib import Path

FOLDER = ".running"


class RunningNodes:
    """The register of node processes in one `data_dir`."""

    def __init__(self, data_dir: Path) -> None:
        self._folder = data_dir / FOLDER

    def open(self) -> None:
        """Have the nodes that start from now on register."""
        self._folder.mkdir(mode=0o700, exist_ok=True)

    def close(self) -> None:
        """Remove the register."""
        shutil.rmtree(self._folder, ignore_errors=True)

    def register(self, node_id: str) -> None:
        """Enter this process as a node, if a demo has opened the register."""
        with suppress(OSError):
            descriptor = os.open(self._folder / f"{node_id}.{os.getpid()}", os.O_RDWR | os.O_CREAT, 0o600)
            fcntl.flock(descriptor, fcntl.LOCK_EX)

    def by_pid(self) -> dict[int, str]:
        """Return the node id of each running process."""
        return {int(path.suffix[1:]): path.stem for path in self._folder.glob("*.*") if _is_locked(path)}


def _is_locked(path: Path) -> bool:
    try:
        with path.open("rb") as file:
            fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except OSError as error:
        return isinstance(error, BlockingIOError)
    return False
