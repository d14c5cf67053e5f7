"""Backoff after failed log-ins: records, command and event."""

from __future__ import annotations

from deskraft.statemachine.record import Record


class LoginFailures(Record, frozen=True):
    """Log-ins that failed under a throttle key (`rules.py`)."""

    key: str
    count: int
    last_ms: int


class CountLogIns(Record, frozen=True, tag=27):
    """Log-ins that count as failed until one succeeds: pairs of a throttle key and how many.

    A node sends it before it looks at a password, and does so only when the answer is `ok`.
    """

    attempts: tuple[tuple[str, int], ...]


class LogInsFailed(Record, frozen=True, tag="log-ins-failed"):
    """So many log-ins failed that further attempts must wait. `keys` counts the throttled keys."""

    keys: int
    at_ms: int


LoginThrottleCommand = CountLogIns
LoginThrottleEvent = LogInsFailed
