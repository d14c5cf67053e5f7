"""Shared helpers for the tests of charging."""

from __future__ import annotations

from typing import Any

from tests.api.support.admin_spaces import HQ, good
from tests.api.support.passes import Office

ROOM, DAY_MINUTES = "B1", 24 * 60


async def change(office: Office, path: str, body: dict[str, Any], if_affected: str = "keep") -> None:
    """Change the space or a seat, and confirm the change if it affects existing bookings."""
    send = office.node.post if path == "/days" else office.node.patch
    response = await send(HQ + path, body, office.admin)
    if response.status == 409:
        consent = {"affected_token": (await response.json())["affected"]["token"], "if_affected": if_affected}
        response = await send(HQ + path, body | consent, office.admin)
    await good(response)


async def close(office: Office, days: int, if_affected: str = "keep") -> None:
    await change(office, "/days", {"first": office.day(days)}, if_affected)


async def with_rooms(office: Office, hours: int, *seats: str, **room_policy: int) -> None:
    for seat in ROOM, *seats:
        await change(office, f"/seats/{seat}", {"kind": "room", "capacity": 4})
    await office.set(room_policy=room_policy)
    await office.grant(hours, unit="room_hour")
