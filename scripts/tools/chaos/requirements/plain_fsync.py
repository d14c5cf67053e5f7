"""Runs `deskraft` with `fsync` in place of macOS's flush of the drive, for the throwaway nodes of `--requirements`.

A flush occupies the whole drive, so nodes on one Mac would wait for each other's flushes. The run only kills and stops
processes, which loses nothing that `fsync` has written. The product has no such switch, because a power cut would lose bookings.
"""

import fcntl
import sys

NOTICE = (
    "These nodes share one drive, so they use plain fsync, which is enough when only processes are killed. "
    "Real nodes also flush the drive's cache, and write more slowly."
)
NODE_COMMAND = (sys.executable, "-m", __name__, "node")


def is_needed() -> bool:
    """Return whether a node on this system flushes the drive with a call of its own."""
    return hasattr(fcntl, "F_FULLFSYNC")


if __name__ == "__main__":
    from deskraft.console import main

    delattr(fcntl, "F_FULLFSYNC")
    main(prog_name="deskraft")
