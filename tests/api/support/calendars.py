"""Shared helpers for the tests of calendars."""

from __future__ import annotations

from typing import Any

import icalendar

from tests.api.conftest import Node

ME = "/api/v1/me/calendars"


async def made(node: Node, token: str, body: Any = None, **headers: str) -> dict[str, Any]:
    answer = await node.post(ME, body, token, **headers)
    assert answer.status == 201, await answer.text()
    view: dict[str, Any] = await answer.json()
    assert view["url"].endswith(view["path"]) and view["url"].startswith("http://")
    return view


async def opened(node: Node, token: str, **headers: str) -> str:
    return str((await made(node, token, **headers))["path"])


async def events(node: Node, path: str) -> dict[str, Any]:
    answer = await node.get(path)
    assert (answer.status, answer.content_type) == (200, "text/calendar")
    calendar = icalendar.Calendar.from_ical(await answer.read())
    assert not calendar.errors
    found = {str(event["UID"]): event for event in calendar.walk("VEVENT")}
    assert all(not event.errors for event in found.values())
    return found


async def book(node: Node, token: str, seat: str = "A1", day: int = 1) -> dict[str, Any]:
    body = {"space_id": "hq", "seat_id": seat, "starts_at": f"2026-12-{day:02}T10:00:00+03:00", "slots": 2}
    answer = await node.post("/api/v1/bookings", body, token)
    assert answer.status == 201, await answer.text()
    booking: dict[str, Any] = await answer.json()
    return booking
