"""Shared fixtures and helpers for the tests of collector."""

from __future__ import annotations

import gc
from collections.abc import Iterator
from typing import Any

import pytest

OBJECTS_PER_SECOND = 5_000_000  # The collector's traversal speed on a slow machine: 100,000 objects in 20 ms.


class Walked:
    """A fake CPU clock that advances with the number of objects traversed by garbage collections.

    `most` is the largest number of objects traversed by a single collection.
    """

    def __init__(self) -> None:
        self.most = self._total = 0
        self._walking = False

    def __call__(self) -> float:
        return self._total / OBJECTS_PER_SECOND

    def on_collection(self, phase: str, info: dict[str, Any]) -> None:
        if phase == "start":
            self._count = sum(len(gc.get_objects(each)) for each in range(info["generation"] + 1))
        else:
            self._total += self._count
            self.most = max(self.most, self._count)


@pytest.fixture
def walked() -> Iterator[Walked]:
    """Yield a `Walked` counter whose gc callback runs before the callback of `Collector`."""
    counter = Walked()
    gc.callbacks.insert(0, counter.on_collection)
    yield counter
    gc.callbacks.remove(counter.on_collection)
