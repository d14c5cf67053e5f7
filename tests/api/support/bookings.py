"""Books desks in the space "hq". The node's clock starts on Sunday, 22 November 2026."""

from typing import Any

from tests.api.conftest import Node
from tests.api.support.paths import BOOKINGS, WHO_IS_IN

TOMORROW = "2026-11-23"  # This date is a Monday.
TOMORROW_AT_TEN = {"space_id": "hq", "seat_id": "A1", "starts_at": f"{TOMORROW}T10:00:00+03:00"}
PLACE = {"space_id": "hq", "seat_id": "A1", "starts_at": "2026-12-01T10:00:00+03:00"}


async def post_booking(node: Node, token: str, **change: Any) -> Any:
    """Ask for A1 tomorrow at ten, and return the response, which may be a refusal."""
    return await node.post("/api/v1/bookings", {**TOMORROW_AT_TEN, **change}, token)


async def create_booking(node: Node, token: str, **more: Any) -> dict[str, Any]:
    """Book `PLACE` with the given changes, and return the booking."""
    answer = await node.post(BOOKINGS, PLACE | more, token)
    assert answer.status == 201, await answer.text()
    booking: dict[str, Any] = await answer.json()
    return booking


async def book_two_hours(node: Node, token: str, seat: str = "A1", day: int = 1) -> dict[str, Any]:
    body = {"space_id": "hq", "seat_id": seat, "starts_at": f"2026-12-{day:02}T10:00:00+03:00", "slots": 2}
    answer = await node.post("/api/v1/bookings", body, token)
    assert answer.status == 201, await answer.text()
    booking: dict[str, Any] = await answer.json()
    return booking


async def listed_people(node: Node, token: str) -> list[tuple[str, str]]:
    """Return the login and seat of everybody whom the caller sees in the space on 1 December."""
    items = (await (await node.get(WHO_IS_IN, token)).json())["items"]
    return [(each["login"], each["seat_id"]) for each in items]
