"""Requests for any desk during a chaos run: as many simultaneous requests as there are free desks.

Each request carries its own note. None may be refused as taken, and none may book twice.
"""

import asyncio
import contextlib
from collections import Counter
from collections.abc import AsyncIterator, Iterable, Sequence
from datetime import date, timedelta
from itertools import cycle

from deskraft import AsyncClient
from deskraft.client.errors import DeskraftError, Refused
from deskraft.statemachine.versions import SINCE
from scripts.tools.chaos.verdict import RunFindings
from scripts.tools.chaos.workload import FIRST_DAY, OPEN_SPACE
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, ProcessCluster

DESKS = ("D1", "D2", "D3", "D4")
MAX_RUSHES = 50


class Rushes:
    """The requests of a run and their results. The clients are an administrator's, whom no limit binds."""

    def __init__(self, clients: Sequence[AsyncClient]) -> None:
        self._clients = clients
        self.acknowledged: dict[str, str] = {}  # Maps a request's note to the id of its booking.
        self._refused: list[str] = []

    async def set_up(self) -> None:
        """Create the space."""
        await self._clients[0].premises.create(
            OPEN_SPACE,
            name="Open",
            timezone="UTC",
            opens="08:00",
            closes="20:00",
            slot_minutes=60,
            seats=DESKS,
        )

    async def run(self, days: Iterable[date], pause_seconds: float) -> None:
        """On each day, ask for all the desks at once."""
        for day in days:
            senders = zip(range(len(DESKS)), cycle(self._clients))
            await asyncio.gather(*(self._book(client, day, f"{day} {number}") for number, client in senders))
            await asyncio.sleep(pause_seconds)

    async def _book(self, client: AsyncClient, day: date, note: str) -> None:
        with contextlib.suppress(DeskraftError):
            try:
                booking = await client.book_any(day.isoformat(), "10:00", space=OPEN_SPACE, note=note)
                self.acknowledged[note] = booking.id
            except Refused as refused:
                if refused.code in ("seat-taken", "unknown-seat"):
                    self._refused.append(note)

    async def check(self) -> list[str]:
        """Read the stored bookings, and return the violations."""
        bookings = [booking async for booking in self._clients[0].history() if booking.space_id == OPEN_SPACE]
        notes = {booking.id: booking.note for booking in bookings}
        places = Counter(f"{booking.seat_id} on {booking.starts_at.date()}" for booking in bookings)
        lost = (note for note, booking_id in self.acknowledged.items() if notes.get(booking_id) != note)
        doubled = (note for note, count in Counter(notes.values()).items() if count > 1)
        return [
            *(f"the request {note} got no desk, although one was free" for note in self._refused),
            *(f"the desk of the request {note} is lost" for note in lost),
            *(f"the request {note} got two desks" for note in doubled),
            *(f"the desk {place} is booked twice" for place, count in places.items() if count > 1),
        ]


@contextlib.asynccontextmanager
async def rushing(cluster: ProcessCluster, seconds: float, verdict: RunFindings) -> AsyncIterator[None]:
    """Ask for any desk during the `async with` block, which lasts about `seconds`, then check the results."""
    await cluster.wait_for_version(SINCE["BookFirstFree"])
    async with contextlib.AsyncExitStack() as stack:
        # Each client chooses its node by itself.
        clients = [await stack.enter_async_context(AsyncClient(cluster.urls)) for _ in DESKS]
        for client in clients:
            await client.login(ADMIN_LOGIN, ADMIN_PASSWORD)
        rushes = Rushes(clients)
        await rushes.set_up()
        days = [FIRST_DAY + timedelta(number) for number in range(MAX_RUSHES)]
        task = asyncio.create_task(rushes.run(days, max(0.5, seconds / MAX_RUSHES)))
        try:
            yield
        finally:
            task.cancel()
            (end,) = await asyncio.gather(task, return_exceptions=True)
        if isinstance(end, Exception):
            verdict.errors.append(f"the requests for any desk ended: {end!r}")
        if not rushes.acknowledged:
            verdict.not_judged.append("requests for any desk")
        try:
            verdict.safety += await rushes.check()
        except DeskraftError as error:
            verdict.errors.append(f"the desks cannot be read after the chaos run: {error}")
