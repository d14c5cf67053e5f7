"""A pytest plugin that saves every log that the tests apply to an empty state.

    COLLECTED_LOGS=DIR python -m pytest -p scripts.tools.pinned_rules.collect TEST…

The plugin imports nothing from `scripts`, so it also runs in the checkout of an earlier release, whose tests know that release's rules.
"""

import os
import sys
import zlib
from collections.abc import Iterator
from hashlib import blake2b
from pathlib import Path
from typing import Any
from weakref import WeakKeyDictionary

import msgspec
import pytest

from deskraft.statemachine.state import Applied, State

FOLDER_VARIABLE = "COLLECTED_LOGS"
MAX_ENTRIES = 1_500  # of one log; a longer one is cut
MAX_LOGS_PER_TEST = 25  # a test of properties makes hundreds that are alike


class _Collector:
    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._logs: list[dict[str, Any]] = []  # in the form of `replay.Log`
        self._log_of: WeakKeyDictionary[State, dict[str, Any]] = WeakKeyDictionary()
        self._constants = [
            (vars(module), name, value)
            for module_name, module in sys.modules.items()
            if module_name.startswith("deskraft.statemachine.")
            for name, value in vars(module).items()
            if name.isupper() and type(value) is int
        ]

    def add_entry(self, state: State, index: int, payload: bytes) -> None:
        """Append an entry to the state's log, and note the limits that the test has lowered."""
        if state.index == 0 and len(self._logs) < MAX_LOGS_PER_TEST:
            self._log_of[state] = {"entries": [], "limits": {}}
            self._logs.append(self._log_of[state])
        log = self._log_of.get(state)
        if log is not None and len(log["entries"]) < MAX_ENTRIES:
            log["entries"].append((index, payload))
            log["limits"] |= {
                name: names[name] for names, name, value in self._constants if names[name] < value
            }

    def save(self, source: str) -> None:
        """Write the logs of one test. A file is named by its content, so equal logs are saved once."""
        for log in self._logs:
            name = blake2b(msgspec.msgpack.encode(log), digest_size=12).hexdigest()
            (self._folder / name).write_bytes(
                zlib.compress(msgspec.msgpack.encode({"source": source, **log}), 1)
            )
        self._logs.clear()
        self._log_of.clear()


_COLLECTOR = pytest.StashKey[_Collector]()


@pytest.hookimpl(wrapper=True)
def pytest_runtestloop(session: pytest.Session) -> Iterator[None]:
    """Wrap `State.apply` while the tests run."""
    folder = Path(os.environ[FOLDER_VARIABLE])
    folder.mkdir(parents=True, exist_ok=True)
    collector = session.stash[_COLLECTOR] = _Collector(folder)
    apply = State.apply

    def collecting_apply(state: State, index: int, payload: bytes) -> Applied:
        collector.add_entry(state, index, payload)
        return apply(state, index, payload)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(State, "apply", collecting_apply)
        return (yield)


def pytest_runtest_teardown(item: pytest.Item) -> None:
    """Save the logs of the test that has just run."""
    item.session.stash[_COLLECTOR].save(item.nodeid.partition("::")[0])
