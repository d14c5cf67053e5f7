"""Room races during a chaos run: two adjacent hours of a room are booked concurrently, each with a guest.

The room requires a gap between meetings, so at most one of the two may succeed.
"""

import asyncio
import contextlib
from collections import Counter
from collections.abc import AsyncIterator, Iterable, Mapping, Sequence
from datetime import UTC, date, datetime, time, timedelta

from deskraft import AsyncClient
from deskraft.client.errors import DeskraftError
from deskraft.client.models import Booking, Invitee
from deskraft.statemachine.versions import SINCE
from scripts.tools.chaos.verdict import RunFindings
from scripts.tools.chaos.workload import FIRST_DAY, ROOM_SPACE
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, ProcessCluster
from scripts.tools.cluster.raw import PASSWORD

ROOM, ORGANISER = "R1", "organiser"
MAX_RACES = 100


def find_violations(bookings: Sequence[Booking], acknowledged: Mapping[str, str]) -> list[str]:
    """Return the violations in the final room bookings.

    Each booking's only guest must be named like the booking's title. `acknowledged` maps confirmed booking ids to titles.
    """
    days = Counter(each.starts_at.date() for each in bookings)
    titles = {each.id: each.subject for each in bookings}
    return [
        *(f"the room is booked within its gap on {day}" for day, count in days.items() if count > 1),
        *(f"the meeting {name} is lost" for name, title in acknowledged.items() if titles.get(name) != title),
        *(
            f"the meeting {each.id} has the wrong attendees"
            for each in bookings
            if [attendee.name for attendee in each.attendees] != [each.subject]
        ),
    ]


async def set_up(admin: AsyncClient) -> None:
    """Create the room and its space."""
    await admin.premises.create(
        ROOM_SPACE, name="Rooms", timezone="UTC", opens="08:00", closes="20:00", slot_minutes=60, seats=[ROOM]
    )  # fmt: skip
    await admin.premises.revise_seat(ROOM_SPACE, ROOM, kind="room", capacity=2)
    await admin.premises.revise(ROOM_SPACE, room_gap_minutes=15)


async def race(
    client: AsyncClient, days: Iterable[date], pause_seconds: float, acknowledged: dict[str, str]
) -> None:
    """On each day, book two adjacent hours concurrently, and record the successful bookings' titles in `acknowledged`."""

    async def book(starts_at: datetime) -> None:
        title = starts_at.isoformat()
        with contextlib.suppress(DeskraftError):
            made = await client.rooms.book(
                ROOM_SPACE, ROOM, starts_at, subject=title, attendees=[Invitee(name=title)]
            )
            acknowledged[made.id] = title

    for day in days:
        await asyncio.gather(*(book(datetime.combine(day, time(hour), UTC)) for hour in (10, 11)))
        await asyncio.sleep(pause_seconds)


@contextlib.asynccontextmanager
async def meeting(cluster: ProcessCluster, seconds: float, verdict: RunFindings) -> AsyncIterator[None]:
    """Run room races during the `async with` block, which lasts about `seconds`, then check their results."""
    await cluster.wait_for_version(SINCE["BookRoom"])
    async with AsyncClient(cluster.urls) as admin:
        await admin.login(ADMIN_LOGIN, ADMIN_PASSWORD)
        await set_up(admin)
    # Race as a regular user, because administrators are exempt from the room's gap.
    async with AsyncClient(cluster.urls) as client:
        await client.register(ORGANISER, PASSWORD)
        await client.login(ORGANISER, PASSWORD)
        acknowledged: dict[str, str] = {}
        days = [FIRST_DAY + timedelta(number) for number in range(MAX_RACES)]
        task = asyncio.create_task(race(client, days, max(0.3, seconds / MAX_RACES), acknowledged))
        try:
            yield
        finally:
            task.cancel()
            (end,) = await asyncio.gather(task, return_exceptions=True)
        if isinstance(end, Exception):
            verdict.errors.append(f"the races for a room ended: {end!r}")
        if not acknowledged:
            verdict.not_judged.append("races for a room")
        try:
            verdict.safety += find_violations([each async for each in client.history()], acknowledged)
        except DeskraftError as error:
            verdict.errors.append(f"the meetings cannot be read after the chaos run: {error}")
