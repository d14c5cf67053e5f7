"""Shared fixtures and helpers for the tests of week."""

from __future__ import annotations

from typing import Any

import pytest

from tests.api.conftest import Node
from tests.api.support.admin_spaces import HQ, good
from tests.api.support.passes import Office

WEEK, SETTINGS = "/api/v1/me/week", "/api/v1/admin/settings"


@pytest.fixture
async def office(node: Node) -> Office:
    """Alice and Bob share a group. Alice has booked A2 for tomorrow, 09:00-18:00, which makes it her usual desk."""
    office = Office(node)
    await office.open()
    await office.set(policy={"passes_required": False})
    await office.book(1, 9, "A2", slots=9)
    return office


async def day_of(office: Office, ahead: int, query: str = "", token: str = "") -> Any:
    days = (await office.get(WEEK + query, token))["days"]
    return next(day for day in days if day["date"] == office.day(ahead))


async def offered(office: Office, ahead: int, query: str = "") -> tuple[str, str, str, str]:
    day = await day_of(office, ahead, query)
    times = (day["time"][name][11:16] for name in ("starts_at", "ends_at"))
    return day["offer"]["seat_id"], day["offer"]["reason"], *times


async def change_seats(office: Office, **changes: Any) -> None:
    await good(await office.node.post(f"{HQ}/seat-changes", changes, office.admin))
