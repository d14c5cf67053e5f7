"""Runs a member with a planted defect: `python -m scripts.tools.chaos.sabotage DEFECT node …` is `deskraft node …` with one
safeguard disabled. DEFECT may be several names, separated by commas.

The defects verify that the checkers can detect real bugs. Each breaks one guarantee in a way seen in similar systems, and must
make the chaos run in `test_sabotage` fail, or its row of `--requirements` in `test_requirements`.
"""

import asyncio
import itertools
import os
import sys
import threading
from collections import deque
from collections.abc import Awaitable, Callable

from aiohttp import web

from deskraft.api.auth.login_throttle import Attempt, LoginThrottle
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.dispatcher import Dispatcher
from deskraft.api.core.transport import aiohttp_server
from deskraft.api.core.transport.responses import problem_response
from deskraft.console import main
from deskraft.node.delivery import runner
from deskraft.node.delivery.outbox import Outbox
from deskraft.node.raft import election
from deskraft.node.raft.read_index import PendingReads
from deskraft.node.runtime.event_loop import NodeLoop
from deskraft.node.runtime.log_buffer import LogBuffer
from deskraft.node.storage.wal import SegmentedLog
from deskraft.node.storage.writer_thread import JournalWriter
from deskraft.node.transport.dialling import Dialling, Route
from deskraft.statemachine.store.idempotency import IdempotencyStore
from deskraft.statemachine.store.occupancy import Occupancy, SeatDays

LATE_SECONDS = 1.5


def unsynced_journal() -> None:
    """Report journal frames as durable immediately but write them later, so that a killed member loses acknowledged writes.

    Other journal operations and a clean shutdown flush the delayed frames first. Otherwise the journal would have gaps and the
    member would refuse to start, which would hide the defect.
    """

    begin = JournalWriter.__init__
    write = JournalWriter.submit
    run = JournalWriter.run
    close = JournalWriter.close
    promised = itertools.count(1)
    newest = [0]
    callbacks: list[Callable[[int], None]] = []
    late: deque[tuple[bytes, int, bytes]] = deque()
    turn = threading.Lock()  # A lock is needed because a member closes its journal on another thread.

    def catch_up(self: JournalWriter, most: int | None = None) -> None:
        with turn:
            for _ in range(len(late) if most is None else min(most, len(late))):
                write(self, *late.popleft())

    def submit(self: JournalWriter, payload: bytes, max_index: int, preamble: bytes) -> int:
        number = next(promised)
        late.append((payload, max_index, preamble))
        loop = asyncio.get_running_loop()
        loop.call_soon(callbacks[0], number)
        loop.call_later(LATE_SECONDS, catch_up, self, 1)
        return number

    async def run_after(self: JournalWriter, task: Callable[[], object]) -> None:
        catch_up(self)
        await run(self, task)

    def close_after(self: JournalWriter, timeout_seconds: float | None = None) -> bool:
        catch_up(self)
        return close(self, timeout_seconds)

    def silent(
        self: JournalWriter,
        log: SegmentedLog,
        on_synced: Callable[[int], None],
        on_failed: Callable[[BaseException], None],
    ) -> None:
        def forward(number: int) -> None:
            newest[0] = max(newest[0], number)
            on_synced(newest[0])

        callbacks.append(forward)
        begin(self, log, forward, on_failed)

    JournalWriter.__init__ = silent  # type: ignore[method-assign]  # Plant the defect.
    JournalWriter.submit = submit  # type: ignore[method-assign]  # Plant the defect.
    JournalWriter.run = run_after  # type: ignore[method-assign]  # Plant the defect.
    JournalWriter.close = close_after  # type: ignore[method-assign]  # Plant the defect.


def stale_read() -> None:
    """Serve reads from the member's local state without confirming its freshness with the leader."""

    def tick(self: PendingReads, leader_id: str | None, node_id: str, now: float) -> None:
        if self._waiting:
            self._to_apply.append((0, self._waiting))
            self._waiting = []

    PendingReads.tick = tick  # type: ignore[method-assign]  # Plant the defect.


def lost_keys() -> None:
    """Stop storing outcomes under their idempotency keys, so that a retried write is applied again."""
    IdempotencyStore.remember = lambda *_: None  # type: ignore[method-assign]  # Plant the defect.


def leak() -> None:
    """Leak 1 MiB of memory for every journal frame written."""
    kept: list[bytes] = []
    submit = JournalWriter.submit

    def leaky(self: JournalWriter, payload: bytes, max_index: int, preamble: bytes) -> int:
        kept.append(b"x" * (1 << 20))
        return submit(self, payload, max_index, preamble)

    JournalWriter.submit = leaky  # type: ignore[method-assign]  # Plant the defect.


def unlimited_guesses() -> None:
    """Disable login throttling, so that every password is verified regardless of earlier failures."""

    async def admit(self: LoginThrottle, keys: tuple[str, ...], timeout_seconds: float) -> Attempt:
        return Attempt(self, keys, ())

    LoginThrottle._admit = admit  # type: ignore[method-assign]  # Plant the defect.


def patient_server() -> None:
    """Never disconnect clients that send requests but do not read the responses."""
    aiohttp_server._Server.sweep = lambda self, now: None  # type: ignore[method-assign]  # Plant the defect.


def trickling_sink() -> None:
    """Start deliveries only once a second, so that every event arrives, but far too late."""
    runner.POLL_SECONDS = 1.0
    Outbox.refill = lambda *_: []  # type: ignore[method-assign]  # Plant the defect.


def blocking_log() -> None:
    """Write log lines on the thread that logs them, so that a full pipe stops the event loop."""
    LogBuffer.write = lambda self, message: os.write(self._descriptor, message)  # type: ignore[method-assign]  # Plant the defect.


def shared_look_ups() -> None:
    """Dial peers only by name, through libuv's small pool, which the abandoned look-ups of a dead name fill."""

    def unresolved(self: Dialling) -> list[Route]:
        host, port = self.address
        return [Route(host, port, ip=host)]

    Dialling._routes = unresolved  # type: ignore[method-assign]  # Plant the defect.
    del NodeLoop.create_connection


def double_booking() -> None:
    """Confirm a booking although its seat is taken."""
    claim = Occupancy.claim

    def always_claim(self: Occupancy, days: SeatDays, start_cell: int, end_cell: int) -> bool:
        claim(self, days, start_cell, end_cell)
        return True

    Occupancy.claim = always_claim  # type: ignore[method-assign]  # Plant the defect.


def _disturb_reads(path_end: str, every: int, disturb: Callable[[], Awaitable[web.Response | None]]) -> None:
    """Run `disturb` before one in `every` requests for a path. If it returns a response, the request gets that one."""
    handle = Dispatcher.handle
    requests = itertools.count()

    async def disturbed(self: Dispatcher, request: web.Request) -> web.StreamResponse:
        if request.path.endswith(path_end) and next(requests) % every == 0:
            response = await disturb()
            if response is not None:
                return response
        return await handle(self, request)

    Dispatcher.handle = disturbed  # type: ignore[method-assign]  # Plant the defect.


def refused_reads(code: str) -> None:
    """Refuse every tenth read of a day with this error code."""

    async def refuse() -> web.Response:
        return problem_response(ApiError(code), 0)

    _disturb_reads("/availability", 10, refuse)


def slow_history() -> None:
    """Delay every third read of a history by 300 ms."""
    _disturb_reads("/history", 3, lambda: asyncio.sleep(0.3))


def slow_election() -> None:
    """Wait two seconds before replacing a silent leader."""
    election.ELECTION_SECONDS = (2.0, 2.4)


DEFECTS: dict[str, Callable[[], None]] = {
    "unsynced-journal": unsynced_journal,
    "stale-read": stale_read,
    "lost-keys": lost_keys,
    "leak": leak,
    "trickling-sink": trickling_sink,
    "unlimited-guesses": unlimited_guesses,
    "patient-server": patient_server,
    "blocking-log": blocking_log,
    "shared-look-ups": shared_look_ups,
    "unavailable-reads": lambda: refused_reads("unavailable"),
}
REQUIREMENT_DEFECTS: dict[str, Callable[[], None]] = {
    "double-booking": double_booking,
    "overloaded-reads": lambda: refused_reads("overloaded"),
    "slow-history": slow_history,
    "slow-election": slow_election,
}


if __name__ == "__main__":
    for name in sys.argv.pop(1).split(","):
        (DEFECTS | REQUIREMENT_DEFECTS)[name]()
    main(prog_name="deskraft")
