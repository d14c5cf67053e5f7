"""A lock by which measurements pause the long simulation, in any checkout on this machine.

Idle priority is not enough, because an idle process still competes for caches and memory bandwidth.
"""

import fcntl
import os
import tempfile
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path

LOCK = Path(tempfile.gettempdir()) / "deskraft-measuring"


def measuring() -> AbstractContextManager[None]:
    """Pause the long simulation during a block. Such blocks may nest and overlap."""
    return locked(LOCK, fcntl.LOCK_SH)


def wait_for_measurements() -> None:
    """Return once no measurement runs."""
    with locked(LOCK):
        pass


@contextmanager
def locked(folder: Path, mode: int = fcntl.LOCK_EX) -> Iterator[None]:
    """Create the folder if needed, and hold a lock on it. The system releases the lock if the process dies."""
    folder.mkdir(parents=True, exist_ok=True)
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        fcntl.flock(descriptor, mode)
        yield
    finally:
        os.close(descriptor)
