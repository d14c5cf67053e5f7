"""Charges the stores' scans to the entry that is being applied (`statemachine/budget.py`)."""

from __future__ import annotations

from deskraft.statemachine.context import ApplyContext

ROWS_PER_WORK = 2  # that are looked up and tested in Python
COPIES_PER_WORK = 16  # rows that a built-in copies or compares


class ScanMeter:
    """No part of the state. It has a context only while an entry of version 4 or later is applied, so reads and restores charge nothing.

    A charge must follow from the replicated state alone: never from a cache, or from stale rows that a restored member would not have.
    """

    __slots__ = ("context",)

    def __init__(self) -> None:
        self.context: ApplyContext | None = None

    def charge(self, work: int) -> None:
        """Add units of work."""
        if self.context is not None:
            self.context.work += work

    def walk(self, rows: int) -> None:
        """Charge for rows that the store or its caller examines one by one."""
        if self.context is not None:
            self.context.work += rows // ROWS_PER_WORK

    def copy(self, rows: int) -> None:
        """Charge for rows that only a built-in passes over."""
        if self.context is not None:
            self.context.work += rows // COPIES_PER_WORK
