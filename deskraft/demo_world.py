"""Sample data for `deskraft demo`: a floor plan with seat attributes, a broken lamp, a closed day, a few users, a week of user and guest
bookings, and a waitlist entry for the administrator.

Made through the public API, and marked as an example wherever people read a reason or a note.
"""

from __future__ import annotations

import asyncio
import random
import secrets
from collections.abc import Sequence
from datetime import date, datetime, timedelta
from itertools import cycle
from zoneinfo import ZoneInfo

from deskraft import AsyncClient
from deskraft.client.errors import Refused
from deskraft.client.models import Outage

SPACE = "hq"  # of the sample
EXAMPLE = "Пример · Example"
SEED = 1
DAYS = 7
CLOSED_AFTER_DAYS = 5
BROKEN = "B8"
SHARE = 0.6  # of the seats have a booking on a day
FIRST_HOUR, LAST_HOUR = 8, 18  # when bookings begin
ROW = 4  # seats; a plan so narrow stands beside the grid
HALL_ROWS = 2
PEOPLE = ("example-anna", "example-boris")  # nobody knows their passwords
GUESTS = ("Анна Белова", "Борис Ким", "Vera Klein", "Глеб Орлов", "Dana Hill", "Егор Панов")


async def furnish(servers: Sequence[str], login: str, password: str) -> None:
    """Make all of it, as the administrator. Raises `DeskraftError`."""
    async with AsyncClient(servers) as client:
        await client.login(login, password)
        (space,) = [each for each in await client.spaces() if each.id == SPACE]
        zone = ZoneInfo(space.timezone)
        today = datetime.now(zone).date()

        def at(day: date, hour: int) -> datetime:
            return datetime(day.year, day.month, day.day, hour, tzinfo=zone)

        for number, seat in enumerate(space.seats):
            column, row = number % ROW, number // ROW
            outage = Outage(at(today, 0), at(today + timedelta(DAYS), 0), f"Лампа · Lamp ({EXAMPLE})")
            await client.premises.revise_seat(
                SPACE,
                seat.id,
                place=(column + column // 2, row + row // HALL_ROWS),
                zone="Зал / Hall" if row < HALL_ROWS else "Лофт / Loft",
                attributes=[
                    *(["window"] if row < HALL_ROWS else ["quiet"]),
                    *(["monitor"] if number % 3 == 1 else []),
                    *(["accessible"] if number % (HALL_ROWS * ROW) == 0 else []),
                ],
                outages=[outage] if seat.id == BROKEN else None,
            )
        closed = today + timedelta(CLOSED_AFTER_DAYS)
        await client.premises.set_days(SPACE, closed.isoformat(), reason=f"Уборка · Cleaning ({EXAMPLE})")
        chance = random.Random(SEED)  # noqa: S311 - for looks, and always the same
        wishes = [
            (
                seat.id,
                at(today + timedelta(days), chance.randint(FIRST_HOUR, LAST_HOUR)),
                chance.randint(1, 4),
            )
            for days in range(DAYS)
            for seat in space.seats
            if days != CLOSED_AFTER_DAYS and seat.id != BROKEN and chance.random() < SHARE
        ]
        ahead = [wish for wish in wishes if wish[1] > datetime.now(zone)]
        people = [await client.register(name, secrets.token_urlsafe(16)) for name in PEOPLE]
        whom: list[tuple[str | None, str | None]] = [
            *((person.id, None) for person in people),
            *((None, guest) for guest in GUESTS),
        ]
        made = [
            client.book(SPACE, *wish, user_id=user_id, guest=guest, note=EXAMPLE)
            for wish, (user_id, guest) in zip(ahead, cycle(whom))
        ]
        for outcome in await asyncio.gather(*made, return_exceptions=True):
            # An hour may have begun meanwhile.
            if isinstance(outcome, BaseException) and not isinstance(outcome, Refused):
                raise outcome
        seat_id, starts_at, slots = wishes[-1]
        await client.wait_for(SPACE, seat_id, starts_at=starts_at, slots=slots)
