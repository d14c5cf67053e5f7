"""What a fixed log does, as one hash: to notice when a rule has changed and `FINGERPRINT_REVISION` has not.

    python -m tests.statemachine.outcomes            pins what the log does now, beside the version
    python -m tests.statemachine.outcomes --record   first makes the log anew, from what the tests of the rules put to their states
    python -m tests.statemachine.outcomes --record tests/statemachine/test_checkin.py   first adds what these tests put to theirs

The log is made anew when its commands are no longer read, or when new rules are to be watched as well. Fields that have their default value
do not count, so a new one that nothing uses yet changes nothing here.
"""

from __future__ import annotations

import lzma
import sys
from collections.abc import Iterator
from functools import cache
from hashlib import blake2b
from pathlib import Path
from typing import Any
from weakref import WeakKeyDictionary

import msgspec
import pytest

from deskraft.statemachine.rules_fingerprint import FINGERPRINT_REVISION
from deskraft.statemachine.state import Applied, State
from deskraft.statemachine.versions import VERSION, VERSIONS

FILES = Path(__file__).parent / "files"
LOGS = FILES / "rules.log.xz"  # msgpack: of each state the payloads of its entries
PINNED = FILES / "rules.json"
MAX_ENTRIES, MAX_BYTES = 60, 20_000  # of one log: long ones repeat themselves


class Pinned(msgspec.Struct, frozen=True):
    """What the logs do under a version of the rules."""

    rules_version: int
    outcomes: str


def today() -> Pinned:
    """What the logs do now by the newest version: every outcome, every event, and the rows that are left."""
    chain = blake2b(digest_size=16)
    for payloads in recorded():
        state = State()
        state.version = VERSION
        for index, payload in enumerate(payloads, 1):
            applied = state.apply(index, payload)
            chain.update(repr(_summarise((applied.results, applied.events))).encode())
        for table in state.freeze().tables.values():
            chain.update(repr([_summarise(row) for run in table.runs() for row in run]).encode())
    return Pinned(FINGERPRINT_REVISION, chain.hexdigest())


def pinned() -> Pinned:
    """What they did when that was last looked at."""
    return msgspec.json.decode(PINNED.read_bytes(), type=Pinned)


_fields = cache(msgspec.structs.fields)


def _summarise(value: Any) -> Any:
    if isinstance(value, msgspec.Struct):
        held = ((field, getattr(value, field.name)) for field in _fields(type(value)))
        return type(value).__name__, [
            (field.name, _summarise(it)) for field, it in held if it != field.default
        ]
    return [_summarise(each) for each in value] if isinstance(value, list | tuple) else value


class _Recorder:
    """Listens to the states of a run of tests. Those that come from a snapshot, and examples drawn by chance, are left out."""

    def __init__(self) -> None:
        self.logs: list[list[bytes]] = []
        self._log_of: WeakKeyDictionary[State, list[bytes]] = WeakKeyDictionary()

    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        """Pytest's hook."""
        items[:] = [each for each in items if not hasattr(getattr(each, "obj", None), "hypothesis")]

    @pytest.hookimpl(wrapper=True)
    def pytest_runtestloop(self) -> Iterator[None]:
        """Pytest's hook."""
        apply = State.apply

        def heard(state: State, index: int, payload: bytes) -> Applied:
            if index == 1 and state.versions == VERSIONS:
                self.logs.append([])
                self._log_of[state] = self.logs[-1]
            applied = apply(state, index, payload)  # an entry that this program cannot follow is not kept
            log = self._log_of.get(state)
            if log is not None and len(log) == index - 1:
                log.append(payload)
            return applied

        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(State, "apply", heard)
            return (yield)


def recorded() -> list[list[bytes]]:
    """The entries of each log."""
    return msgspec.msgpack.decode(lzma.decompress(LOGS.read_bytes()), type=list[list[bytes]])


def _record(tests: list[str]) -> None:
    recorder = _Recorder()
    before = recorded() if tests else []
    pytest.main(["-q", "-p", "no:cacheprovider", *(tests or [str(Path(__file__).parent)])], [recorder])
    found = [log for log in recorder.logs if len(log) <= MAX_ENTRIES and sum(map(len, log)) <= MAX_BYTES]
    logs = sorted({tuple(log) for log in (*before, *found)})
    LOGS.write_bytes(lzma.compress(msgspec.msgpack.encode(logs), preset=9 | lzma.PRESET_EXTREME))


if __name__ == "__main__":
    if "--record" in sys.argv:
        _record(sys.argv[2:])
    PINNED.write_bytes(msgspec.json.format(msgspec.json.encode(today())) + b"\n")
    print(f"{PINNED.name}: {pinned()}")
