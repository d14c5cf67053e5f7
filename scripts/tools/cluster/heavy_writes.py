"""A member and an administrator who send legitimate but maximally expensive writes, in a space of their own.

Chaos runs check that other clients are answered meanwhile, and the benchmark `writes` checks how fast.
"""

import random
import time
from collections import Counter
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from datetime import UTC, datetime, timedelta
from typing import Any

from deskraft.client._async_client import Client
from deskraft.client.errors import Refused

SPACE = "heavy"
SEATS = 128
WAITS = 20
SERIES = 8
SERIES_DAYS = 60
OPENS = 8
HOURS = 14
PASSWORD = "eight series of sixty days"
_SPACE_PATH = f"/api/v1/admin/spaces/{SPACE}"


def day_after(ahead: int) -> str:
    """Return the date `ahead` days after today, in ISO format."""
    return (datetime.now(UTC) + timedelta(days=ahead)).date().isoformat()


def _hours(closes: int) -> dict[str, Any]:
    day = {"opens": f"{OPENS:02}:00", "closes": f"{closes:02}:00"}
    return {"hours": dict.fromkeys(("mon", "tue", "wed", "thu", "fri", "sat", "sun"), day)}


async def make_space(admin: Client) -> None:
    """Create the large space, unless it exists, and set its rules. Raises DeskraftError."""
    space = {
        "id": SPACE,
        "name": "Heavy",
        "timezone": "UTC",
        "opens": f"{OPENS:02}:00",
        "closes": f"{OPENS + HOURS}:00",
        "slot_minutes": 60,
        "seats": [{"id": f"H{number}", "label": f"H{number}"} for number in range(SEATS)],
    }
    if SPACE not in [existing.id for existing in await admin.spaces()]:
        await admin.send("POST", "/api/v1/admin/spaces", space, dict[str, Any])
    rules = _hours(OPENS + HOURS) | {"policy": {"one_seat_at_a_time": True}}
    await admin.send("PATCH", _SPACE_PATH, rules, dict[str, Any])


class HeavyWriter:
    """Sends the writes, and counts their effect. Its methods need `make_space`, and raise DeskraftError."""

    def __init__(self, urls: Sequence[str], rng: random.Random) -> None:
        self._urls = urls
        self._rng = rng
        self.requests = Counter[str]()  # The successful requests, by method and path.
        self.cancellations = 0
        self.mistakes: list[str] = []  # Invalid or forbidden requests, which are bugs in this module.

    async def as_member(self, until: float) -> None:
        """Make 480 bookings in series and cancel them all with one request, repeatedly until the monotonic time `until`."""
        days = {"first": day_after(3), "last": day_after(3 + SERIES_DAYS)}
        async with self._waiting_member() as (client, seat):
            while True:
                await self._book_series(client, seat)
                await self._send(client, "/api/v1/bookings/cancel-days", days)
                if time.monotonic() > until:
                    break

    async def as_administrator(self, admin: Client, until: float) -> None:
        """Close a week and shorten the hours, which cancels a waitlisted user's bookings, and undo both, repeatedly until `until`."""
        week = {"first": day_after(3), "last": day_after(9)}
        async with self._waiting_member() as (client, seat):
            while True:
                await self._book_series(client, seat)
                await self._change_and_cancel(admin, f"{_SPACE_PATH}/days", week, "POST")
                await self._change_and_cancel(admin, _SPACE_PATH, _hours(OPENS + HOURS - SERIES), "PATCH")
                await self._send(admin, _SPACE_PATH, _hours(OPENS + HOURS), "PATCH")
                await self._send(admin, f"{_SPACE_PATH}/days", week | {"usual": True})
                if time.monotonic() > until:
                    break

    async def _send(self, client: Client, path: str, body: dict[str, Any], method: str = "POST") -> None:
        """Send a request and count it if it succeeds. Refusals are tolerated, because faults may interfere."""
        try:
            answer = await client.send(method, path, body, dict[str, Any])
        except Refused as refused:
            if refused.code in ("invalid-body", "forbidden"):
                self.mistakes.append(f"a heavy request was refused: {method} {path}: {refused}")
            return
        self.requests[f"{method} {path}"] += 1
        cancelled = answer.get("cancelled", 0)
        self.cancellations += cancelled if isinstance(cancelled, int) else len(cancelled)

    @asynccontextmanager
    async def _waiting_member(self) -> AsyncIterator[tuple[Client, str]]:
        """Yield a new user's client and seat. The user's waitlist entries overlap the user's own bookings, so every freed seat
        causes a futile promotion attempt.
        """
        login = f"heavy-{self._rng.getrandbits(40):x}"
        seat = f"H{self._rng.randrange(SEATS)}"
        async with Client(self._urls, random=random.Random(self._rng.random())) as client:
            await client.register(login, PASSWORD)
            await client.login(login, PASSWORD)
            for hour in range(OPENS, OPENS + HOURS, 2):
                booking = {
                    "space_id": SPACE,
                    "seat_id": seat,
                    "starts_at": f"{day_after(2)}T{hour:02}:00:00Z",
                }
                await self._send(client, "/api/v1/bookings", booking)
            for number in range(WAITS):
                entry = {
                    "space_id": SPACE,
                    "starts_at": f"{day_after(2)}T{OPENS + number % 10:02}:00:00Z",
                    "slots": 2 + number // 10,
                }
                await self._send(client, "/api/v1/waitlist", entry)
            yield client, seat

    async def _book_series(self, client: Client, seat: str) -> None:
        for number in range(SERIES):
            series = {
                "space_id": SPACE,
                "seat_id": seat,
                "date": day_after(3),
                "time": f"{OPENS + HOURS - 1 - number:02}:00",
                "rrule": f"FREQ=DAILY;COUNT={SERIES_DAYS}",
                "mode": "free",
            }
            await self._send(client, "/api/v1/series", series)

    async def _change_and_cancel(self, admin: Client, path: str, change: dict[str, Any], method: str) -> None:
        """Dry-run a change, then apply it with consent to cancel the affected bookings."""
        preview = await admin.send(method, path, change, dict[str, Any], query={"dry_run": "true"})
        consent = {"if_affected": "cancel", "affected_token": preview.get("token", "")}
        await self._send(admin, path, change | consent, method)
