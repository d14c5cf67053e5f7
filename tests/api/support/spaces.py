"""Creates spaces, gives them rules, zones and seat fields, and reads their availability."""

from typing import Any

from tests.api.conftest import Node
from tests.api.support.bookings import TOMORROW
from tests.api.support.paths import ADMIN_SPACES, GROUPS, HQ
from tests.api.support.responses import expect_ok

FOUNDERS = {"id": "founders", "name": "Founders"}
SEAT_FIELDS: list[dict[str, Any]] = [
    {"id": "standing", "name": "Standing desk", "kind": "flag"},
    {"id": "screen", "name": "Screen", "kind": "number", "unit": "inches"},
    {"id": "side", "name": "Side", "kind": "choice", "options": ["north", "south"]},
]


async def get_space(node: Node, space_id: str = "hq") -> dict[str, Any]:
    return await expect_ok(await node.get(f"/api/v1/spaces/{space_id}"))


async def create_space(
    node: Node, zone: str, slot: int = 60, opens: str = "00:00", closes: str = "24:00", seats: int = 1
) -> None:
    """Create a space with the id "s" and seats S1, S2 and so on."""
    body = {
        "id": "s", "name": "S", "timezone": zone, "opens": opens, "closes": closes, "slot_minutes": slot,
        "seats": [{"id": f"S{number + 1}"} for number in range(seats)],
    }  # fmt: skip
    await expect_ok(await node.post(ADMIN_SPACES, body, await node.admin()), 201)


async def require_approval(node: Node, **rules: Any) -> None:
    """Apply `rules` to the space; by default, require staff approval of bookings within one day."""
    answer = await node.patch(HQ, rules or {"policy": {"approval_minutes": 1440}}, await node.admin())
    assert answer.status == 200, await answer.text()


async def reserve_attic(node: Node, **more: Any) -> str:
    """Move seat A1 to the zone "attic", reserve that zone for the group "founders", and return the admin's token."""
    admin = await node.admin()
    await expect_ok(await node.post(GROUPS, FOUNDERS, admin), 201)
    await expect_ok(await node.patch(HQ + "/seats/A1", {"zone": "attic"}, admin))
    rules = {"zone": "attic", "groups": ["founders"], **more}
    await expect_ok(await node.patch(HQ, {"zone_rules": [rules]}, admin))
    return admin


async def define_seat_fields(node: Node) -> str:
    """Define the custom seat fields, set values on seats A1 and A2, and return the admin's token."""
    admin = await node.admin()
    await expect_ok(await node.patch(HQ, {"seat_fields": SEAT_FIELDS}, admin))
    await expect_ok(await node.patch(HQ + "/seats/A1", {"fields": {"standing": True, "screen": 24}}, admin))
    await expect_ok(await node.patch(HQ + "/seats/A2", {"fields": {"screen": 27, "side": "north"}}, admin))
    return admin


async def slots_by_seat(
    node: Node, day: str = TOMORROW, space: str = "hq", more: str = ""
) -> dict[str, list[str]]:
    """Return the slot states of each seat on the given day, keyed by seat id."""
    answer = await node.get(f"/api/v1/spaces/{space}/availability?date={day}{more}")
    assert answer.status == 200, await answer.text()
    return {seat["id"]: seat["slots"] for seat in (await answer.json())["seats"]}


async def get_availability(
    node: Node, day: str, token: str | None = None, space: str = "s"
) -> dict[str, Any]:
    return await expect_ok(await node.get(f"/api/v1/spaces/{space}/availability?date={day}", token))


async def first_seat_slots(node: Node, day: str, token: str | None = None, space: str = "s") -> list[str]:
    """Return the slot states of the first seat on the given day."""
    found: list[str] = (await get_availability(node, day, token, space))["seats"][0]["slots"]
    return found
