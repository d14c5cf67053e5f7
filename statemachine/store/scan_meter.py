"""Charges the stores' table scans to the work budget of the entry being applied (`statemachine/budget.py`)."""

from deskraft.statemachine.context import ApplyContext

ROWS_PER_WORK = 2  # Rows per work unit, for rows that Python code looks up and tests.
COPIES_PER_WORK = 16  # Rows per work unit, for rows that a built-in function copies or compares.


class ScanMeter:
    """Adds the cost of table scans to the current entry's work. Not part of the replicated state.

    The meter has a context only while an entry of version 4 or later is applied, so reads and restores charge nothing. A charge
    must depend only on the replicated state: never on a cache, or on stale rows that a restored member would not have.
    """

    __slots__ = ("context",)

    def __init__(self) -> None:
        self.context: ApplyContext | None = None

    def charge(self, work: int) -> None:
        """Add `work` units to the current entry's work."""
        if self.context is not None:
            self.context.work += work

    def walk(self, rows: int) -> None:
        """Charge for rows that the store or its caller examines one by one."""
        if self.context is not None:
            self.context.work += rows // ROWS_PER_WORK

    def copy(self, rows: int) -> None:
        """Charge for rows that only a built-in function copies or compares, which is cheaper than a Python loop."""
        if self.context is not None:
            self.context.work += rows // COPIES_PER_WORK
