"""Sample data for screenshots and for tests that visit every screen.

The coworking space has a floor plan, bookings, a waitlist entry, a closed day and a desk outage. The data is deterministic,
except that its dates start tomorrow.
"""

import random
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

from scripts.tools.cluster.cluster import ProcessCluster
from tests.browser.booking import date_of, day_after
from tests.browser.people import Person

SEED = 20261201
OPENS, CLOSES = 9, 21
DESKS = [
    *((f"A{n}", n - 1, 0, "hall", ("window", "monitor") if n % 2 else ("window",)) for n in range(1, 7)),
    *((f"B{n}", n - 1, 2, "hall", ("monitor",) if n < 4 else ()) for n in range(1, 5)),
    *((f"Q{n}", n + 1, 4, "quiet", ("quiet", "accessible") if n == 1 else ("quiet",)) for n in range(1, 4)),
]
SPACE: dict[str, Any] = {
    "id": "loft",
    "name": "Loft",
    "timezone": "Europe/Moscow",
    "opens": f"{OPENS:02}:00",
    "closes": f"{CLOSES:02}:00",
    "slot_minutes": 60,
    "seats": [seat_id for seat_id, *_ in DESKS],
}
CLUSTER: dict[str, Any] = {"spaces": [SPACE]}
NAMES = {
    "ru": {"space": "Лофт на Мясницкой", "hall": "Зал", "quiet": "Тихая комната"},
    "en": {"space": "Myasnitskaya Loft", "hall": "Hall", "quiet": "Quiet room"},
}
QUESTIONS: dict[str, list[dict[str, Any]]] = {
    "ru": [
        {"name": "Номер машины", "hint": "Для пропуска на парковку", "required": True},
        {"name": "Обед", "options": ["Суп", "Салат"]},
        {"name": "Шкафчик", "options": ["Нужен"]},
    ],
    "en": [
        {"name": "Car's plate", "hint": "For the car park's barrier", "required": True},
        {"name": "Lunch", "options": ["Soup", "Salad"]},
        {"name": "Locker", "options": ["I need one"]},
    ],
}
REASONS = {"closed": "Ремонт / Repair works", "broken": "Лампа / Lamp"}


@dataclass
class World:
    """The users of the sample data. `tomorrow` is the instant of the next midnight in Moscow."""

    admin: Person
    visitor: Person
    others: list[Person]
    tomorrow: datetime

    @classmethod
    async def made(cls, cluster: ProcessCluster) -> World:
        """Create the sample data in a fresh cluster started with the `CLUSTER` arguments."""
        admin = await Person.administrator(cluster)
        visitor, *others = [
            await Person.registered(cluster, login) for login in ("masha", "oleg", "ivan", "ada")
        ]
        world = cls(admin, visitor, others, day_after(1))
        await world.speak("ru")
        await world._shape()
        await world._live()
        return world

    def at(self, days: int, hour: int) -> datetime:
        """Return the instant of the given hour, `days` days after tomorrow."""
        return self.tomorrow + timedelta(days=days, hours=hour)

    async def speak(self, language: str) -> None:
        """Name the space and its zones in the given language, and set each desk's position and attributes."""
        names = NAMES[language]
        await self.admin.call("PATCH", "/api/v1/admin/spaces/loft", {"name": names["space"]})
        for seat_id, x, y, zone, attributes in DESKS:
            body = {"x": x, "y": y, "zone": names[zone], "attributes": attributes}
            await self.admin.call("PATCH", f"/api/v1/admin/spaces/loft/seats/{seat_id}", body)

    async def ask(self, language: str) -> None:
        """Give the space a text, a list and a tick box as its questions, in the given language."""
        await self.speak(language)
        await self.admin.call("PATCH", "/api/v1/admin/spaces/loft", {"questions": QUESTIONS[language]})

    async def _shape(self) -> None:
        closed = {"first": date_of(self.at(4, 12)), "reason": REASONS["closed"]}
        await self.admin.call("POST", "/api/v1/admin/spaces/loft/days", closed)
        outage = {
            "starts_at": self.at(0, OPENS).isoformat(),
            "ends_at": self.at(0, 15).isoformat(),
            "reason": REASONS["broken"],
        }
        await self.admin.call("PATCH", "/api/v1/admin/spaces/loft/seats/Q3", {"outages": [outage]})

    async def _live(self) -> None:
        """Create bookings for all users. `visitor` also moves one booking, cancels another and joins a waitlist."""
        rng = random.Random(SEED)
        mine = [await self.visitor.book(*each, space_id="loft") for each in (
            ("A3", self.at(0, 10), 2), ("B1", self.at(1, 14), 3), ("Q1", self.at(2, 11), 1), ("A1", self.at(6, 9), 4), ("A5", self.at(3, 16), 1),
        )]  # fmt: skip
        await self.visitor.call("POST", f"/api/v1/bookings/{mine[2]['id']}/cancel")
        await self.visitor.call("POST", f"/api/v1/bookings/{mine[4]['id']}/move", {"seat_id": "A6"})
        taken = {("A3", 0), ("B1", 1), ("A1", 6), ("A6", 3), ("Q3", 0), ("A4", 0)}
        for days in (0, 1, 2, 3, 5, 6, 7):
            for seat_id, *_ in DESKS:
                if (seat_id, days) not in taken and rng.random() < 0.6:
                    hour = rng.randint(OPENS, CLOSES - 5)
                    await rng.choice(self.others).book(
                        seat_id, self.at(days, hour), rng.randint(1, 4), space_id="loft"
                    )
        walk_in = {"space_id": "loft", "seat_id": "A4", "starts_at": self.at(0, 10).isoformat(), "slots": 3}
        await self.admin.call("POST", "/api/v1/bookings", {**walk_in, "guest": {"name": "Vera Orlova"}})
        await self.others[0].book("A4", self.at(0, 14), 2, space_id="loft")
        wish = {"space_id": "loft", "seat_id": "A4", "starts_at": self.at(0, 14).isoformat(), "slots": 2}
        await self.visitor.call("POST", "/api/v1/waitlist", wish)
