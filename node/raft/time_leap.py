"""The permit for one leap of log time, so that a cluster can continue from data older than MAX_LEAP_DAYS.

A node cannot distinguish old data from wrong clocks, and log time never goes back. So the operator confirms
today's date to `restore` or `recover`, which write the permit as the new cluster's newest audit record. Log
time stays unchanged until the nodes' clocks agree with that date, so a wrong clock on the operator's machine
does no lasting harm. Once log time has reached the date, the permit has no further effect.
"""

import time
from datetime import UTC, datetime
from typing import NamedTuple

from deskraft.node.raft.cluster_clock import leap_days
from deskraft.statemachine.state import State

PERMIT_ACT = "time-leap-permitted"
# A leap of the cluster's time must end within this many days of the date on which it was permitted.
PERMIT_DAYS = 30
PERMIT_COMMAND = "deskraft cluster recover --from DATA_DIR --allow-time-leap"
_DAY_MS = 86_400_000


class TimeLeap(NamedTuple):
    """A jump of log time that needs a permit."""

    from_ms: int
    to_ms: int

    @property
    def days(self) -> int:
        """The length of the jump in whole days."""
        return leap_days(self.from_ms, self.to_ms)

    @property
    def from_date(self) -> str:
        """The UTC date of the last log entry."""
        return _date(self.from_ms)

    @property
    def to_date(self) -> str:
        """The UTC date that the clock shows."""
        return _date(self.to_ms)

    def describe(self) -> str:
        """Name both dates for the operator of an offline command."""
        return (
            f"the data ends on {self.from_date}, and this machine's date is {self.to_date}, "
            f"{self.days} days later"
        )


def leap_to_today(state: State) -> TimeLeap | None:
    """Return the leap from the state's time to this machine's clock, or None if the gap needs no permit."""
    leap = TimeLeap(state.now_ms, time.time_ns() // 1_000_000)
    return leap if leap.days else None


def leap_alarm(state: State, clock_ms: int) -> str:
    """Return why no entry may be stamped with the cluster's clock.

    Return "" if the gap to log time is plausible or permitted.
    """
    if not leap_days(state.now_ms, clock_ms) or _is_permitted(state, clock_ms):
        return ""
    leap = TimeLeap(state.now_ms, clock_ms)
    return (
        f"the clocks of a majority are {leap.days} days ahead of the log, which ends on {leap.from_date}, "
        "so writes are paused. "
        f"If today is not {leap.to_date}, correct them. Otherwise stop every node and run: {PERMIT_COMMAND}"
    )


def _is_permitted(state: State, clock_ms: int) -> bool:
    record = state.audit.newest()
    if record is None or record.what != PERMIT_ACT:
        return False
    return abs(clock_ms - record.at_ms) <= PERMIT_DAYS * _DAY_MS


def _date(time_ms: int) -> str:
    return datetime.fromtimestamp(time_ms // 1000, UTC).date().isoformat()
