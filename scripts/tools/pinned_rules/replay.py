"""The format of a recording, and the trace of a log: a short hash of what each entry did.

This module also runs against the wheel of every release (`traces_of_release`), so it may use only what all releases have.
"""

import lzma
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import suppress
from functools import cache
from hashlib import blake2b
from pathlib import Path

from msgspec import Struct, msgpack

from deskraft.statemachine import versions
from deskraft.statemachine.state import State, restore
from scripts.tools.small_limits import limited

ROOT = Path(__file__).resolve().parents[3]
FILE_NAME = "pinned.xz"
DIRECTED_TESTS = "tests/statemachine/gates/"
HASH_BYTES = 4  # for each entry
# The numbers of the entries after which all tables are hashed. Hashing costs more than applying an entry, and grows with the state.
CHECKSUM_AFTER = frozenset((16, 32, 48, 64, 128, 256, 512, 1024))
FIRST_BUDGETED_VERSION = 3  # from this version on, the work charged decides which commands get `busy`


class Log(Struct, frozen=True):
    """The entries of a cluster from its empty state, as (index, payload).

    `limits` lowers constants of the state machine by name, so that a short log can fill a table or use up a budget.
    """

    source: str  # the test file that generated the log
    entries: list[tuple[int, bytes]]
    limits: dict[str, int]

    @property
    def is_directed(self) -> bool:
        """Whether a test wrote this log to show the difference that one gate makes."""
        return self.source.startswith(DIRECTED_TESTS)


class Recording(Struct, frozen=True):
    """A log with the trace that the released program produced."""

    log: Log
    trace: list[bytes]


def trace(log: Log) -> Iterator[bytes]:
    """Apply the log, and yield a hash for each entry.

    The hash covers the outcomes (through the state's digest), the events, the next due time and the work charged. After the entries in
    CHECKSUM_AFTER and after the last, it also covers all rows of the state.
    """
    with limited({_path_of_limit(name): value for name, value in log.limits.items()}):
        state = State()
        for number, (index, payload) in enumerate(log.entries, 1):
            is_budgeted = state.version >= FIRST_BUDGETED_VERSION
            applied = state.apply(index, payload)
            with_rows = number in CHECKSUM_AFTER or number == len(log.entries)
            observed = (
                state.digest,
                versions.encode(applied.events, state.version),
                state.due_ms,
                applied.work if is_budgeted else 0,
                state.checksum() if with_rows else b"",
            )
            yield blake2b(msgpack.encode(observed), digest_size=HASH_BYTES).digest()
        if log.is_directed:
            restore(state.freeze().chunks())  # A gate may also decide which snapshots are valid.


def first_difference(recording: Recording) -> int | None:
    """Return the index of the first entry whose trace differs from the recorded one, or None if the traces are equal."""
    for (index, _), actual, expected in zip(
        recording.log.entries, list(trace(recording.log)), recording.trace, strict=True
    ):
        if actual != expected:
            return index
    return None


def traces_of_release(wheel: Path, logs: list[Log]) -> list[list[bytes]]:
    """Replay the logs with a released wheel, in a process of its own. A trace ends early at an entry that makes the release raise."""
    with (
        tempfile.TemporaryDirectory() as empty
    ):  # In the project's root, Python would import the tree and not the wheel.
        finished = subprocess.run(
            [sys.executable, "-m", __name__, str(wheel)],
            input=msgpack.encode(logs), stdout=subprocess.PIPE, check=True, cwd=empty,
            env={**os.environ, "PYTHONPATH": f"{wheel}{os.pathsep}{ROOT}"},
        )  # fmt: skip
    return msgpack.decode(finished.stdout, type=list[list[bytes]])


def load(path: Path) -> list[Recording]:
    """Read a file of recordings."""
    return msgpack.decode(lzma.decompress(path.read_bytes()), type=list[Recording])


def save(path: Path, recordings: list[Recording]) -> None:
    """Write a file of recordings."""
    path.write_bytes(lzma.compress(msgpack.encode(recordings), preset=9))


@cache
def _path_of_limit(name: str) -> str:
    """Find a constant by its name alone, because the releases keep it in different modules."""
    for module_name, module in sorted(sys.modules.items()):
        if module_name.startswith("deskraft.statemachine.") and name in vars(module):
            return f"{module_name}.{name}"
    raise LookupError(f"a recorded log lowers the limit {name}, which the state machine does not define")


def _trace_until_error(log: Log) -> list[bytes]:
    hashes: list[bytes] = []
    with suppress(Exception):  # An entry that stops a release has no result to pin.
        hashes.extend(trace(log))
    return hashes


if __name__ == "__main__":
    assert versions.__file__.startswith(sys.argv[1]), f"imported {versions.__file__}, not the wheel"
    _logs = msgpack.decode(sys.stdin.buffer.read(), type=list[Log])
    sys.stdout.buffer.write(msgpack.encode([_trace_until_error(log) for log in _logs]))
