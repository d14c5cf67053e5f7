"""Queues calls for the client's connections.

aiohttp's own queue is not used, because a wait there cannot be told from a slow node, nor an unsent write from a sent one.
"""

import asyncio
import math
import time
from collections import OrderedDict

from deskraft.client._running_calls import UnusableClientError


class ConnectionQueue:
    """Hands out a fixed number of connections, normally in order of arrival.

    Under lasting overload, that order would leave every call too little time, and none would succeed. So the
    queue is *overloaded* for one deadline after a queued call has run out of time. A call that has waited for
    half its time is *late*. While the queue is overloaded and any call is late, the newest call goes first,
    and the late ones get the connections that are left.
    """

    def __init__(self, connections: int) -> None:
        self.free = connections
        self.overloaded_until = -math.inf
        # A turn's result says whether its call got a connection. The values say when the call becomes late.
        self._timely: OrderedDict[asyncio.Future[bool], float] = OrderedDict()
        self._late: OrderedDict[asyncio.Future[bool], float] = OrderedDict()

    async def acquire(self, gives_up_at: float) -> None:
        """Take a connection. Raises TimeoutError at the monotonic time `gives_up_at`."""
        if self.free:
            self.free -= 1
            return
        seconds = gives_up_at - time.monotonic()
        turn: asyncio.Future[bool] = asyncio.get_running_loop().create_future()
        self._timely[turn] = time.monotonic() + seconds / 2
        try:
            async with asyncio.timeout(seconds):
                await turn
        except TimeoutError, asyncio.CancelledError:
            self._timely.pop(turn, None)
            self._late.pop(turn, None)
            if not turn.cancelled() and turn.result():  # The connection came at the same moment.
                self.release()
            raise
        if not turn.result():
            raise UnusableClientError

    def release(self) -> None:
        """Pass a connection on to the next call."""
        now = time.monotonic()
        while self._timely and next(iter(self._timely.values())) <= now:
            turn, late_at = self._timely.popitem(last=False)
            self._late[turn] = late_at
        while self._timely or self._late:
            if self._timely and self._late and now < self.overloaded_until:
                turn, _ = self._timely.popitem(last=True)
            else:
                turn, _ = (self._late or self._timely).popitem(last=False)
            if not turn.cancelled():
                turn.set_result(True)
                return
        self.free += 1

    def end_waiting(self) -> None:
        """Make the waiting calls raise UnusableClientError."""
        for turns in (self._late, self._timely):
            for turn in turns:
                if not turn.cancelled():
                    turn.set_result(False)
            turns.clear()


class ConnectionSlot:
    """One call's right to use a connection. All calls of a client share the queue."""

    def __init__(self, queue: ConnectionQueue) -> None:
        self._queue = queue
        self.is_held = False
        self.has_waited = False

    async def acquire(self, gives_up_at: float) -> None:
        """Wait for a free connection. Raises TimeoutError at the monotonic time `gives_up_at`."""
        if not self._queue.free:
            self.has_waited = True
        await self._queue.acquire(gives_up_at)
        self.is_held = True

    def note_out_of_time(self, deadline_seconds: float) -> None:
        """Mark the queue as overloaded for one deadline, if this call has waited in it."""
        if self.has_waited:
            until = time.monotonic() + deadline_seconds
            self._queue.overloaded_until = max(self._queue.overloaded_until, until)

    def release(self) -> None:
        """Pass the connection on to the next call, if this call has one."""
        if self.is_held:
            self.is_held = False
            self._queue.release()
