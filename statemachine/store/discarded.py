"""Frees the memory of large tables that were replaced by empty ones, a little with each entry. No part of the state."""

from __future__ import annotations

from typing import Any

FREED_AT_ONCE = 5_000  # items; freeing a hundred thousand sessions at once would hold up the event loop


class Discarded:
    """Containers that nothing reads any more."""

    __slots__ = ("_containers",)

    def __init__(self) -> None:
        self._containers: list[dict[Any, Any] | list[Any]] = []

    def add(self, *containers: dict[Any, Any] | list[Any]) -> None:
        """Take them over. Small ones are freed at once."""
        self._containers += [each for each in containers if len(each) > FREED_AT_ONCE]

    def free_some(self) -> None:
        """Take the next step."""
        if not self._containers:
            return
        last = self._containers[-1]
        if len(last) <= FREED_AT_ONCE:
            self._containers.pop()
        elif isinstance(last, list):
            del last[-FREED_AT_ONCE:]
        else:
            for _ in range(FREED_AT_ONCE):
                last.popitem()
