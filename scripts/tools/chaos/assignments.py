"""Fixed-desk races during a chaos run: each day is released, then reclaimed and booked concurrently. At most one of the two may succeed."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from datetime import UTC, date, datetime, time, timedelta
from functools import partial
from typing import Literal, NamedTuple

from deskraft import AsyncClient
from deskraft.client.errors import DeskraftError, Refused
from deskraft.statemachine.versions import SINCE
from scripts.tools.chaos.verdict import RunFindings
from scripts.tools.chaos.workload import FIRST_DAY, FIXED_SPACE
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, ProcessCluster

SEAT = "F1"
MAX_RACES = 100  # Stays below the limit on separate released date ranges.

Result = Literal["ok", "refused", "unknown"]


class Race(NamedTuple):
    """The results of the release, reclaim and booking requests for one date."""

    day: date
    release: Result
    reclaim: Result
    book: Result


def find_violations(race: Race, *, is_held: bool, is_booked: bool) -> list[str]:
    """Return the contradictions in a date's final state, and between that state and the race's responses."""
    faults = {
        "is held and booked": is_held and is_booked,
        "was taken back, and is not held": race.release == race.reclaim == "ok" and not is_held,
        "was given away for good, and is held": (race.release, race.reclaim) == ("ok", "refused") and is_held,
        "lost its booking": race.book == "ok" and not is_booked,
        "has a booking that was refused": race.book == "refused" and is_booked,
    }
    return [f"the fixed desk on {race.day} {fault}" for fault, is_so in faults.items() if is_so]


async def _result(send: Callable[[], Awaitable[object]]) -> Result:
    try:
        await send()
    except Refused as refused:
        # Other rejections may come from a retry after an attempt that did take effect.
        return "refused" if refused.code in ("seat-taken", "day-booked") else "unknown"
    except DeskraftError:
        return "unknown"
    return "ok"


class Races:
    """Races reclaiming a fixed desk against booking it. The administrator plays both roles, because nobody can book a held fixed desk."""

    def __init__(self, client: AsyncClient, assignment_id: str) -> None:
        self._client, self._id = client, assignment_id
        self.done: list[Race] = []

    async def run(self, pause_seconds: float) -> None:
        """Run one race per day, until cancelled or MAX_RACES is reached."""
        client = self._client
        for number in range(MAX_RACES):
            day = FIRST_DAY + timedelta(number)
            terms = FIXED_SPACE, self._id, day.isoformat()
            release = await _result(partial(client.assignments.release, *terms))
            starts_at = datetime.combine(day, time(10), UTC)
            rivals: list[Callable[[], Awaitable[object]]] = [
                partial(client.assignments.reclaim, *terms),
                partial(client.book, FIXED_SPACE, SEAT, starts_at),
            ]
            order = -1 if number % 2 else 1
            reclaim, book = (await asyncio.gather(*map(_result, rivals[::order])))[::order]
            self.done.append(Race(day, release, reclaim, book))
            await asyncio.sleep(pause_seconds)

    async def check(self) -> list[str]:
        """Compare the recorded responses with the cluster's current state, and return the violations."""
        released = (await self._client.assignments.get(FIXED_SPACE, self._id)).released
        booked = {
            each.starts_at.date()
            async for each in self._client.history()
            if each.space_id == FIXED_SPACE and each.status == "confirmed"
        }
        wrong = []
        for race in self.done:
            is_held = not any(each.first <= race.day.isoformat() <= each.last for each in released)
            wrong += find_violations(race, is_held=is_held, is_booked=race.day in booked)
        return wrong


@asynccontextmanager
async def racing(cluster: ProcessCluster, seconds: float, verdict: RunFindings) -> AsyncIterator[None]:
    """Run fixed-desk races during the `async with` block, which lasts about `seconds`, then check their results."""
    await cluster.wait_for_version(SINCE["AssignSeat"])
    async with AsyncClient(cluster.urls) as client:
        await client.login(ADMIN_LOGIN, ADMIN_PASSWORD)
        await client.premises.create(
            FIXED_SPACE, name="Fixed", timezone="UTC", opens="08:00", closes="20:00", slot_minutes=60, seats=[SEAT]
        )  # fmt: skip
        made = await client.assignments.assign(
            FIXED_SPACE, SEAT, (await client.me()).id, FIRST_DAY.isoformat()
        )
        races = Races(client, made.id)
        task = asyncio.create_task(races.run(max(0.2, seconds / MAX_RACES)))
        try:
            yield
        finally:
            task.cancel()
            (end,) = await asyncio.gather(task, return_exceptions=True)
        if isinstance(end, Exception):
            verdict.errors.append(f"the races for a fixed desk ended: {end!r}")
        if not any("ok" in (race.reclaim, race.book) for race in races.done):
            verdict.not_judged.append("races for a fixed desk")
        try:
            verdict.safety += await races.check()
        except DeskraftError as error:
            verdict.errors.append(f"the fixed desk cannot be read after the chaos run: {error}")
