"""Tracks the size and age of pending disk work.

This module does no I/O: `node.pipeline` reports each start and completion.

A disk may be slow, or hang forever. So the pending work is bounded: above `Limits` the member is *congested*.
A write or other disk call that exceeds its timeout in `Limits` stops the member, because the member cannot
acknowledge anything and clients should use another node. (Meanwhile no message that depends on the disk is
sent, including a leader's heartbeats, so such a leader is replaced much earlier.)

A hung disk goes unnoticed while nothing is written. So an idle leader sends a probe write every
PROBE_SECONDS, and holds back its heartbeats once the probe has been pending for DOUBT_SECONDS. Without that
grace period, a disk that is merely slow would cost an idle cluster its leader. `node.health.monitor` probes
an idle follower's disk in the same way, but less often.

Time during which the event loop was blocked does not count, because no completion could be delivered then.
"""

import errno
from collections import deque
from typing import NamedTuple

MAX_HELD_TURNS = 4_096  # Limit on the pipeline turns whose effects are waiting for a disk sync.
# Limit on the total size of the journal frames that are waiting for a disk sync.
MAX_UNSYNCED_BYTES = 32 << 20
SYNC_SECONDS = 10.0  # The node stops if frames are pending and none becomes durable for this long.
# Timeout of a disk call other than a journal write. A large snapshot on a slow disk takes minutes.
DISK_CALL_SECONDS = 600.0
# Interval of an idle leader's disk probes. Together with DOUBT_SECONDS and an election, it keeps failover
# from a hung disk under the 3 s stated in `docs/operating/reliability.md`.
PROBE_SECONDS = 1.0
DOUBT_SECONDS = 0.5
# At most this much of the gap between two ticks counts towards disk timeouts, so a blocked event loop does
# not trigger them.
HEARD_SECONDS = 0.1


class Limits(NamedTuple):
    """Limits on the amount and the age of pending disk work."""

    held_turns: int = MAX_HELD_TURNS
    unsynced_bytes: int = MAX_UNSYNCED_BYTES
    sync_seconds: float = SYNC_SECONDS
    call_seconds: float = DISK_CALL_SECONDS


LIMITS = Limits()


class _Frame(NamedTuple):
    number: int
    size_bytes: int
    max_index: int


class DiskWatch:
    """Tracks pending disk work, to detect congestion and hung disks.

    `tick` must be called at least every HEARD_SECONDS.
    """

    def __init__(self, limits: Limits, now: float) -> None:
        self._limits = limits
        self._frames: deque[_Frame] = deque()  # Frames that are not yet durable.
        self._unsynced_bytes = 0
        self._checked_at = now
        self._awake_seconds = 0.0  # A clock that excludes event loop stalls. The times below use this clock.
        self._synced_at = 0.0  # When a frame last became durable, or was submitted to an empty queue.
        # Start times of the running disk calls other than frame writes.
        self._calls: dict[object, float] = {}

    def submitted(self, number: int, size_bytes: int, max_index: int) -> None:
        """Record that a frame was submitted and is waiting to become durable."""
        if not self._frames:
            self._synced_at = self._awake_seconds
        self._frames.append(_Frame(number, size_bytes, max_index))
        self._unsynced_bytes += size_bytes

    def synced(self, number: int) -> int:
        """Mark the frames up to `number` as durable.

        Return the highest log index in the newly durable frames, or 0.
        """
        self._synced_at = self._awake_seconds
        highest = 0
        while self._frames and self._frames[0].number <= number:
            frame = self._frames.popleft()
            self._unsynced_bytes -= frame.size_bytes
            highest = max(highest, frame.max_index)
        return highest

    def begun(self, call: object) -> None:
        """Record the start of a disk call other than a frame write."""
        self._calls[call] = self._awake_seconds

    def ended(self, call: object) -> None:
        """Record the end of a disk call. An unknown `call` is ignored."""
        self._calls.pop(call, None)

    def is_congested(self, held_turns: int) -> bool:
        """Return whether the pending disk work has reached a limit.

        `held_turns` is the number of turns whose effects await a sync.
        """
        return held_turns >= self._limits.held_turns or self._unsynced_bytes >= self._limits.unsynced_bytes

    @property
    def silent_seconds(self) -> float:
        """How long frames have been pending without any of them becoming durable."""
        return self._awake_seconds - self._synced_at if self._frames else 0.0

    @property
    def idle_seconds(self) -> float:
        """How long the disk has had no pending frames."""
        return 0.0 if self._frames else self._awake_seconds - self._synced_at

    def tick(self, now: float) -> None:
        """Advance the clock. Raises TimeoutError if a sync or another disk call has exceeded its timeout."""
        passed = now - self._checked_at
        self._awake_seconds += passed if passed < HEARD_SECONDS else HEARD_SECONDS
        self._checked_at = now
        if self._frames and self.silent_seconds > self._limits.sync_seconds:
            raise _timeout_error(self._limits.sync_seconds)
        if self._calls and self._awake_seconds - min(self._calls.values()) > self._limits.call_seconds:
            raise _timeout_error(self._limits.call_seconds)


def _timeout_error(seconds: float) -> TimeoutError:
    return TimeoutError(errno.ETIMEDOUT, f"a call has not returned for {seconds:g} s")
