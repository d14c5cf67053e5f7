"""The cluster's clock: the median of the voters' wall clocks.

Log time never goes back, so one leader whose clock is a day ahead would expire every session and idempotency
key. Entries are therefore stamped with a median. Each member estimates the offset of every peer's wall clock
from its own *monotonic* clock, so a local clock jump does not affect the estimates. The largest offset of
recent heartbeats counts, because delay only makes a peer's clock seem behind. Samples far from the newest are
ignored, so a corrected clock counts from its next heartbeat.

After a pause of this process or of a link, old heartbeats arrive in a burst, and each makes the peer's clock seem
behind by its age. So a sample that falls behind the previous one is ignored, unless the peer's clock has visibly
gone back, or the new offset stays the same for `STEADY_SECONDS`. The offsets in a backlog rise as it drains.

If a majority of the clocks is wrong, log time follows them: that is indistinguishable from a long shutdown.
An implausible jump (`leap_days`) is refused, and the leader stamps nothing until the clocks are corrected.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection

SAMPLES = 8
FRESH_SECONDS = 3.0
LATENESS_MS = 1_000  # offsets that differ by less are the same clock with another delay
STEADY_SECONDS = 1.0  # how long a lower offset must last before it is believed
TOLERATED_SKEW_MS = 5_000  # further than that from the median of a majority: refuse to lead


# By which one entry may move log time ahead: longer than a cluster that is still wanted stands still.
MAX_LEAP_DAYS = 400
CLOCKLESS_BEFORE_MS = 1_735_689_600_000  # 2025: log time from before this program was written says nothing
_DAY_MS = 86_400_000


def leap_days(log_ms: int, now_ms: int) -> int:
    """Days by which the cluster's clock is ahead of log time, if that is implausible; else 0."""
    days = (now_ms - log_ms) // _DAY_MS
    return days if days > MAX_LEAP_DAYS and log_ms >= CLOCKLESS_BEFORE_MS else 0


class ClusterClock:
    """`monotonic` in seconds, `wall_ms` in milliseconds since the epoch."""

    def __init__(
        self,
        node_id: str,
        voter_ids: Collection[str],
        monotonic: Callable[[], float],
        wall_ms: Callable[[], int],
    ) -> None:
        self._node_id = node_id
        self._monotonic = monotonic
        self._wall_ms = wall_ms
        self._offsets: dict[str, deque[tuple[float, float]]] = {}
        # by peer: when a lower offset began, and that offset
        self._unconfirmed: dict[str, tuple[float, float]] = {}
        self.count(voter_ids)

    def count(self, voter_ids: Collection[str]) -> None:
        """Set the voters whose clocks count."""
        self._voters = frozenset(voter_ids)
        self.refresh()

    def note(self, peer_id: str, peer_wall_ms: int) -> None:
        """Record the wall clock in a peer's heartbeat."""
        now = self._monotonic()
        samples = self._offsets.setdefault(peer_id, deque(maxlen=SAMPLES))
        offset = peer_wall_ms - now * 1000
        if samples and self._may_be_delayed(peer_id, now, offset):
            return
        self._unconfirmed.pop(peer_id, None)
        samples.append((now, offset))
        self.refresh()

    def _may_be_delayed(self, peer_id: str, now: float, offset: float) -> bool:
        """Whether a long delay explains this sample as well as a change of the peer's clock does."""
        heard_at, previous = self._offsets[peer_id][-1]
        if not LATENESS_MS <= previous - offset <= (now - heard_at) * 1000 + 1:
            return False  # on time, or older than the previous heartbeat, which no delay explains
        since, first = self._unconfirmed.setdefault(peer_id, (now, offset))
        if abs(offset - first) >= LATENESS_MS:
            self._unconfirmed[peer_id] = (now, offset)
            return True
        return now - since < STEADY_SECONDS

    def _known(self) -> list[float]:
        """Offsets of the voters' wall clocks from our monotonic one; our own when nothing else is known."""
        now = self._monotonic()
        own = self._wall_ms() - now * 1000
        offsets = [own] if self._node_id in self._voters else []
        for peer_id in self._offsets:
            if peer_id in self._voters and (offset := self._offset_of(peer_id, now)) is not None:
                offsets.append(offset)
        offsets.sort()
        return offsets or [own]

    def _offset_of(self, peer_id: str, now: float) -> float | None:
        """A peer's wall clock against our monotonic one; None when it was not heard lately."""
        samples = self._offsets.get(peer_id)
        if samples is None or now - samples[-1][0] >= FRESH_SECONDS:
            return None
        newest = largest = samples[-1][1]
        for heard_at, offset in samples:
            if offset > largest and offset - newest < LATENESS_MS and now - heard_at < FRESH_SECONDS:
                largest = offset
        return largest

    def refresh(self) -> None:
        """Recompute the median from fresh samples. Called a few times a second."""
        offsets = self._known()
        self._known_count = len(offsets)
        self._median_offset_ms = offsets[(len(offsets) - 1) // 2]

    def knows_majority(self) -> bool:
        """Whether a majority of the clocks has fresh samples. Until then a leader stamps nothing."""
        return self._known_count >= len(self._voters) // 2 + 1

    def now_ms(self) -> int:
        """Milliseconds since the epoch by the median of the clocks heard lately (the lower one of two)."""
        return int(self._monotonic() * 1000 + self._median_offset_ms)

    def skew_ms(self) -> float:
        """How far this member's own wall clock is ahead of the median (negative: behind)."""
        return self._wall_ms() - self._monotonic() * 1000 - self._median_offset_ms

    def is_outlier(self) -> bool:
        """Whether a majority of the voters agree with each other and not with this member's clock."""
        return self._can_compare() and abs(self.skew_ms()) > TOLERATED_SKEW_MS

    def peer_is_outlier(self, peer_id: str) -> bool:
        """Whether a peer's clock is an outlier by its heartbeats. Such a peer refuses to lead."""
        offset = self._offset_of(peer_id, self._monotonic())
        return (
            self._can_compare()
            and offset is not None
            and abs(offset - self._median_offset_ms) > TOLERATED_SKEW_MS
        )

    def _can_compare(self) -> bool:
        """Whether enough clocks are known to say whose is wrong."""
        return self._known_count > len(self._voters) // 2 + 1
