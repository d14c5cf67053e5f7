"""Counts the recent elections that nobody asked for, for the verdict. Elections do not depend on the count.

In a hand-over, the term rises while the old leader is still heard. In any other election, the leader was lost
first.
"""

from collections import deque
from collections.abc import Callable

WINDOW_SECONDS = 60.0  # A loss of the leader counts for this long.
# One election may take several terms. If terms still pass without a leader after this long, that counts as
# another loss.
LONG_ELECTION_SECONDS = 5.0


class LeaderLosses:
    """The losses of the leader that one node has observed."""

    def __init__(self, term: int, monotonic: Callable[[], float]) -> None:
        self._monotonic = monotonic
        self._term = term
        self._had_leader = False  # True if the current term has had a leader.
        self._is_orderly = True  # True if a new term would now be a hand-over.
        self._election_began_at: float | None = None
        self._lost_at: deque[float] = deque()

    def observe(self, term: int, *, has_leader: bool, is_orderly: bool) -> None:
        """Record one tick. `is_orderly`: this node hears the leader, or is the leader and is handing over."""
        if term > self._term:
            self._term = term
            self._begin_term(self._monotonic())
            self._had_leader = False
        self._had_leader = self._had_leader or has_leader
        self._is_orderly = is_orderly

    def _begin_term(self, now: float) -> None:
        if self._had_leader:
            self._election_began_at = now
            if not self._is_orderly:
                self._lost_at.append(now)
        elif self._election_began_at is None:
            self._election_began_at = now  # The node has just started, and has had no leader to lose.
        elif now - self._election_began_at > LONG_ELECTION_SECONDS:
            self._election_began_at = now
            self._lost_at.append(now)

    def recent(self) -> int:
        """Return the number of losses in the last WINDOW_SECONDS."""
        while self._lost_at and self._monotonic() - self._lost_at[0] > WINDOW_SECONDS:
            self._lost_at.popleft()
        return len(self._lost_at)
