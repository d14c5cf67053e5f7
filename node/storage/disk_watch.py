"""Tracks the size and age of pending disk work. No I/O: `node.pipeline` reports each start and completion.

A disk may be slow, or never answer again. So what waits for it is bounded: beyond `Limits` the member is *congested*. And a write, or
another call to the disk, that has not returned for as long as `Limits` say stops the member: it can acknowledge nothing, and clients should
use another. (Nothing that depends on the disk is sent in that time, a leader's heartbeats included, so that it is replaced long before.)

A disk that nobody asks for anything is not missed. So a leader that has nothing to write asks it for an answer every PROBE_SECONDS, and after
DOUBT_SECONDS without one its heartbeats wait, too. (Not before: else a disk that is only slow would cost a cluster at rest its leader.)

Time in which the event loop stood still does not count: it has heard nothing of the disk either.
"""

from __future__ import annotations

import errno
from collections import deque
from typing import NamedTuple

MAX_GATE_TURNS = 4_096  # whose effects wait for the disk
MAX_UNSYNCED_BYTES = 32 << 20  # of frames that wait for the disk
SYNC_SECONDS = 10.0  # without any frame becoming durable, while some wait
DISK_CALL_SECONDS = 600.0  # for one call beside the frames: a large snapshot on a slow disk takes minutes
PROBE_SECONDS = 1.0  # with the next one and an election less than the 3 s of docs/operating/runbook.md
DOUBT_SECONDS = 0.5
HEARD_SECONDS = 0.1  # of the time between two looks as much counts


class Limits(NamedTuple):
    """How much may wait for the disk, and for how long."""

    gate_turns: int = MAX_GATE_TURNS
    unsynced_bytes: int = MAX_UNSYNCED_BYTES
    sync_seconds: float = SYNC_SECONDS
    call_seconds: float = DISK_CALL_SECONDS


LIMITS = Limits()


class _Frame(NamedTuple):
    number: int
    size_bytes: int
    max_index: int


class DiskWatch:
    """See the module. `tick` must be called at least every HEARD_SECONDS."""

    def __init__(self, limits: Limits, now: float) -> None:
        self._limits = limits
        self._frames: deque[_Frame] = deque()  # not yet durable
        self._unsynced_bytes = 0
        self._checked_at = now
        self._awake_seconds = 0.0  # the time that counts; all moments below are by this clock
        self._synced_at = 0.0  # when a frame last became durable, or began to wait behind none
        self._calls: dict[object, float] = {}  # other calls to the disk, and since when they last

    def submitted(self, number: int, size_bytes: int, max_index: int) -> None:
        """A frame waits from now on."""
        if not self._frames:
            self._synced_at = self._awake_seconds
        self._frames.append(_Frame(number, size_bytes, max_index))
        self._unsynced_bytes += size_bytes

    def synced(self, number: int) -> int:
        """Frames up to that number are durable; the highest log index in those that were not before, 0 when there is none."""
        self._synced_at = self._awake_seconds
        highest = 0
        while self._frames and self._frames[0].number <= number:
            frame = self._frames.popleft()
            self._unsynced_bytes -= frame.size_bytes
            highest = max(highest, frame.max_index)
        return highest

    def begun(self, call: object) -> None:
        """Another call to the disk is under way."""
        self._calls[call] = self._awake_seconds

    def ended(self, call: object) -> None:
        """It has returned, if it was under way."""
        self._calls.pop(call, None)

    def is_congested(self, gate_turns: int) -> bool:
        """Whether so much waits that nothing may be added; `gate_turns` are those whose effects wait."""
        return gate_turns >= self._limits.gate_turns or self._unsynced_bytes >= self._limits.unsynced_bytes

    @property
    def silent_seconds(self) -> float:
        """For how long frames have been waiting without any of them becoming durable."""
        return self._awake_seconds - self._synced_at if self._frames else 0.0

    @property
    def idle_seconds(self) -> float:
        """For how long no frame has been waiting."""
        return 0.0 if self._frames else self._awake_seconds - self._synced_at

    def tick(self, now: float) -> None:
        """Let time pass. Raises TimeoutError when a call has taken too long."""
        passed = now - self._checked_at
        self._awake_seconds += passed if passed < HEARD_SECONDS else HEARD_SECONDS
        self._checked_at = now
        if self._frames and self.silent_seconds > self._limits.sync_seconds:
            raise _timeout_error(self._limits.sync_seconds)
        if self._calls and self._awake_seconds - min(self._calls.values()) > self._limits.call_seconds:
            raise _timeout_error(self._limits.call_seconds)


def _timeout_error(seconds: float) -> TimeoutError:
    return TimeoutError(errno.ETIMEDOUT, f"a call has not returned for {seconds:g} s")
