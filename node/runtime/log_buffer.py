"""A bounded buffer in front of a file descriptor, so that a log reader that stalls blocks only the buffer's thread.

The oldest lines are dropped first, because the last lines say why a node exited.
"""

import io
import os
import select
import threading
import time
from collections import deque
from collections.abc import Callable
from typing import Any

MAX_BUFFERED_BYTES = 1 << 20  # Log output that waits for its reader. Older lines are dropped and counted.
STALLED_SECONDS = 2.0  # A node exits without its last lines if the reader has taken nothing for this long.
BACKLOG_SECONDS = (
    1.0  # At exit, a slow reader has this long for the backlog, and then gets only the last lines.
)
LAST_LINES_BYTES = 8 << 10  # The size of those last lines.


class LogBuffer(io.RawIOBase):
    """A stream whose `write` never waits. `report_dropped` returns the line that stands in for a number of dropped lines."""

    def __init__(self, descriptor: int, report_dropped: Callable[[int], bytes]) -> None:
        self._descriptor = descriptor
        self._report_dropped = report_dropped
        self._changed = threading.Condition()
        self._messages: deque[bytes] = deque()
        self._size_bytes = 0
        self._writing_since: float | None = None
        self._is_draining = False
        self.dropped_lines = 0
        threading.Thread(target=self._run, name="log", daemon=True).start()

    def writable(self) -> bool:
        """Return True."""
        return True

    def write(self, message: Any) -> int:
        """Queue a message of one or more lines."""
        with self._changed:
            if not self._is_draining:
                self._messages.append(bytes(message))
                self._size_bytes += len(message)
                self._drop_beyond(MAX_BUFFERED_BYTES)
                self._changed.notify_all()
        return len(message)

    def drain(self) -> None:
        """Accept no more messages, and wait until the last one is written or the reader has stalled. Call this before exit."""
        backlog_until = time.monotonic() + BACKLOG_SECONDS
        with self._changed:
            self._is_draining = True
            while self._messages or self._writing_since is not None:
                now = time.monotonic()
                if now >= backlog_until:
                    self._drop_beyond(LAST_LINES_BYTES)
                stalled_at = (self._writing_since or now) + STALLED_SECONDS
                if now >= stalled_at:
                    return
                self._changed.wait(stalled_at - now)

    def _drop_beyond(self, size_bytes: int) -> None:
        while self._size_bytes > size_bytes and len(self._messages) > 1:
            self.dropped_lines += self._pop().count(b"\n")

    def _pop(self) -> bytes:
        message = self._messages.popleft()
        self._size_bytes -= len(message)
        return message

    def _run(self) -> None:
        reported_lines = 0
        while True:
            batch, dropped_lines = self._next_batch()
            try:
                if dropped_lines > reported_lines:
                    self._send(self._report_dropped(dropped_lines - reported_lines))
                    reported_lines = dropped_lines
                self._send(batch)
            except OSError:  # The reader is gone, or its disk is full.
                with self._changed:
                    self.dropped_lines += batch.count(b"\n")

    def _next_batch(self) -> tuple[bytes, int]:
        """Wait for messages, and return them with the number of lines dropped so far."""
        with self._changed:
            self._writing_since = None
            self._changed.notify_all()
            self._changed.wait_for(lambda: self._messages)
            self._writing_since = time.monotonic()
            batch = self._pop()
            # A write of up to PIPE_BUF bytes is atomic, so nodes that share a pipe do not split each other's lines.
            while self._messages and len(batch) + len(self._messages[0]) <= select.PIPE_BUF:
                batch += self._pop()
            return batch, self.dropped_lines

    def _send(self, data: bytes) -> None:
        while data:
            try:
                data = data[os.write(self._descriptor, data) :]
            except BlockingIOError:  # Some supervisors pass a non-blocking pipe.
                select.select([], [self._descriptor], [])
