"""The result type of the history benchmarks."""

from msgspec import Struct


class Figure(Struct):
    """One measured value. `goal`, if set, is its upper target."""

    name: str
    value: float
    unit: str
    goal: float | None = None

    @property
    def text(self) -> str:
        """Return the value formatted with its unit."""
        return f"{self.value:,.{2 if self.value < 100 else 0}f} {self.unit}"
