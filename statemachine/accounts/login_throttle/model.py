"""Backoff after failed log-ins: records, command and event."""

from deskraft.statemachine.record import Record


class LoginFailures(Record, frozen=True):
    """The count of failed log-ins under one throttle key, and the time of the last failure. `rules.py` describes the keys."""

    key: str
    count: int
    last_ms: int


class CountLogIns(Record, frozen=True, tag=27):
    """Count log-in attempts as failed until a log-in succeeds. `attempts` holds pairs of a throttle key and a count.

    A node sends this command before it verifies a password, and verifies the password only if the outcome is `ok`.
    """

    attempts: tuple[tuple[str, int], ...]


class LogInsFailed(Record, frozen=True, tag="log-ins-failed"):
    """So many log-ins failed that further attempts must wait. `keys` counts the throttled keys."""

    keys: int
    at_ms: int


LoginThrottleCommand = CountLogIns
LoginThrottleEvent = LogInsFailed
