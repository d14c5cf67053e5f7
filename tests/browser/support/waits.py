"""Builds a waitlist entry that a booking pauses, and reads what has become of both."""

from typing import Any

from tests.api.conftest import Node
from tests.api.support.paths import BOOKINGS, WAITLIST
from tests.api.support.responses import expect_ok
from tests.browser.owners import TUESDAY, booked, called, place


async def wait_for_a1(node: Node, token: str, hour: int = 10, slots: int = 2, **more: Any) -> dict[str, Any]:
    """Let the user wait for A1 on Tuesday. Return the administrator's booking, which takes the desk."""
    taken = await booked(node, await node.admin(), "A1", TUESDAY, hour, slots)
    await called(node, token, WAITLIST, place("A1", TUESDAY, hour, slots) | more)
    return taken


async def free(node: Node, booking: dict[str, Any]) -> None:
    await called(node, await node.admin(), f"{BOOKINGS}/{booking['id']}/cancel", {})


async def pause_wait(node: Node, token: str) -> dict[str, Any]:
    """Book A2 for 10:00–12:00 on Tuesday, which pauses a wait for A1. Free A1, and return the booking of A2."""
    taken = await wait_for_a1(node, token)
    booking = await booked(node, token, "A2", TUESDAY, 10, 2)
    await free(node, taken)
    return booking


async def entries_of(node: Node, token: str) -> list[dict[str, Any]]:
    items = (await expect_ok(await node.get(WAITLIST, token)))["items"]
    return [entry for entry in items if entry["status"] == "waiting"]


async def desks_of(node: Node, token: str) -> list[tuple[str, int]]:
    """Return the seat and the starting hour of each confirmed booking on Tuesday."""
    items = (await expect_ok(await node.get(f"{BOOKINGS}?from={TUESDAY}&to={TUESDAY}", token)))["items"]
    confirmed = [booking for booking in items if booking["status"] == "confirmed"]
    return sorted((booking["seat_id"], int(booking["starts_at"][11:13])) for booking in confirmed)
