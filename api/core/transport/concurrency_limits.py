"""Concurrency limits for reports and backups, so that they cannot crowd out bookings."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from deskraft.api.core.problems import ApiError

MAX_REPORTS = 2  # Reports that a node builds concurrently.


@dataclass
class ConcurrencyLimits:
    """The slow requests running on one node."""

    backup: bool = False  # True while a backup is being sent.
    reports: int = 0

    @contextmanager
    def report(self) -> Iterator[None]:
        """Hold a slot while a report is built. Raises `ApiError` when none is free."""
        if self.reports >= MAX_REPORTS:
            raise ApiError(
                "overloaded", "This node is busy with other reports. Try another node, or try again later."
            )
        self.reports += 1
        try:
            yield
        finally:
            self.reports -= 1
