"""Frees the memory of large discarded tables incrementally, a little with each log entry. Not part of the replicated state."""

from typing import Any

# Items freed per step. Freeing a hundred thousand sessions at once would block the event loop.
FREED_AT_ONCE = 5_000


class Discarded:
    """Unused containers whose memory is being freed incrementally."""

    __slots__ = ("_containers",)

    def __init__(self) -> None:
        self._containers: list[dict[Any, Any] | list[Any]] = []

    def add(self, *containers: dict[Any, Any] | list[Any]) -> None:
        """Queue containers to be freed incrementally. Small containers are not queued, and so are freed at once."""
        self._containers += [container for container in containers if len(container) > FREED_AT_ONCE]

    def free_some(self) -> None:
        """Free up to FREED_AT_ONCE items of the queued containers."""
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
