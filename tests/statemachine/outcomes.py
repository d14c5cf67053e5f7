"""Hashes the results of a fixed set of logs, to detect a rule change without a new `FINGERPRINT_REVISION`.

    python -m tests.statemachine.outcomes            pins the current hash, together with the revision
    python -m tests.statemachine.outcomes --record   first records the logs again, from the entries that the state machine tests apply
    python -m tests.statemachine.outcomes --record tests/statemachine/test_checkin.py   first adds the entries of these tests

Record the logs again when their commands can no longer be decoded, or to cover new rules. Fields with their default value are
not hashed, so adding an unused field does not change the hash.
"""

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
LOGS = FILES / "rules.log.xz"  # msgpack: one list of entry payloads per state.
PINNED = FILES / "rules.json"
MAX_ENTRIES, MAX_BYTES = 60, 20_000  # Limits per log; longer logs are repetitive.


class Pinned(msgspec.Struct, frozen=True):
    """The hash of the recorded logs' results under one revision of the rules."""

    rules_version: int
    outcomes: str


def today() -> Pinned:
    """Replay the logs under the newest rules version and hash every outcome, every event and the final rows."""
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
    """Return the hash stored in rules.json."""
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
    """A pytest plugin that records the entries that tests apply. It skips restored states and Hypothesis tests."""

    def __init__(self) -> None:
        self.logs: list[list[bytes]] = []
        self._log_of: WeakKeyDictionary[State, list[bytes]] = WeakKeyDictionary()

    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        """Deselect Hypothesis tests, whose examples are random."""
        items[:] = [each for each in items if not hasattr(getattr(each, "obj", None), "hypothesis")]

    @pytest.hookimpl(wrapper=True)
    def pytest_runtestloop(self) -> Iterator[None]:
        """Patch `State.apply` to record payloads while the tests run."""
        apply = State.apply

        def heard(state: State, index: int, payload: bytes) -> Applied:
            if index == 1 and state.versions == VERSIONS:
                self.logs.append([])
                self._log_of[state] = self.logs[-1]
            applied = apply(state, index, payload)  # An entry that raises is not recorded.
            log = self._log_of.get(state)
            if log is not None and len(log) == index - 1:
                log.append(payload)
            return applied

        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(State, "apply", heard)
            return (yield)


def recorded() -> list[list[bytes]]:
    """Return the entry payloads of each recorded log."""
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
