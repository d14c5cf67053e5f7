"""One result."""

from __future__ import annotations

from msgspec import Struct


class Figure(Struct):
    """`goal` is the most that is wanted."""

    name: str
    value: float
    unit: str
    goal: float | None = None

    @property
    def text(self) -> str:
        """Value and unit."""
        return f"{self.value:,.{2 if self.value < 100 else 0}f} {self.unit}"
