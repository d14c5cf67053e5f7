"""Prepares spaces, rules and passes through the API, before a test opens the page."""

from tests.api.conftest import Node
from tests.api.support.accounts import id_of
from tests.api.support.paths import ADMIN_SPACES, HQ
from tests.api.support.responses import expect_ok
from tests.api.support.rooms import RoomOffice
from tests.browser.owners import called


async def set_policy(node, **policy):
    await expect_ok(await node.patch(HQ, {"policy": policy}, await node.admin()))


async def require_passes(node: Node, days: int) -> str:
    """Make the space `hq` require passes, grant Alice `days` desk days, and return her token."""
    admin, alice = await node.admin(), await node.user()
    await expect_ok(await node.patch(HQ, {"policy": {"passes_required": True}}, admin))
    grant = {"user_id": await id_of(node, alice), "unit": "day", "amount": days}
    await called(node, admin, "/api/v1/admin/passes", grant)
    return alice


async def sell_hours(node, plan=0):
    """Charge desks by the hour, give Alice a plan of that many hours, and return her token."""
    admin, alice = await node.admin(), await node.user()
    await expect_ok(await node.patch(HQ, {"policy": {"passes_required": True, "desks_by_hour": True}}, admin))
    if plan:
        grant = {
            "user_id": await id_of(node, alice),
            "unit": "desk_hour",
            "amount": plan,
            "repeat": "monthly",
        }
        await called(node, admin, "/api/v1/admin/passes", grant)
    return alice


async def add_annex(node, slot_minutes=60):
    """Add a second coworking, which closes two hours before the first."""
    hours = {"timezone": "Europe/Moscow", "opens": "08:00", "closes": "20:00", "slot_minutes": slot_minutes}
    space = {"id": "annex", "name": "Annex", "seats": [{"id": "N1", "label": "N1"}], **hours}
    await called(node, await node.admin(), "/api/v1/admin/spaces", space)


async def create_plan_space(node, labels, changes=()):
    """Create the space `plan` with desks D1, D2, … labelled `labels`, apply `changes` to them, and return the administrator's token."""
    admin = await node.admin()
    seats = [{"id": f"D{number}", "label": label} for number, label in enumerate(labels, 1)]
    hours = {"timezone": "Europe/Moscow", "opens": "08:00", "closes": "20:00", "slot_minutes": 60}
    assert (
        await node.post(ADMIN_SPACES, {"id": "plan", "name": "Plan", **hours, "seats": seats}, admin)
    ).status == 201
    if changes:
        body = {"change": [{"id": f"D{number}", **each} for number, each in enumerate(changes, 1)]}
        assert (await node.post(f"{ADMIN_SPACES}/plan/seat-changes", body, admin)).status == 200
    return admin


async def office_with_admin_alice(node):
    office = await RoomOffice().open(node)
    await called(node, office.admin, f"/api/v1/admin/users/{office.alice_id}/promote", {})
    return office
