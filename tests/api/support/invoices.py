"""Reads what Month's end and Passes say that each holder owes, and gives members flat rates."""

from tests.api.support.paths import PASSES, USERS

PLAN = {"repeat": "monthly", "pays_for": "own-month"}
FLAT = {"passes_required": False}


async def set_flat_rate(office, user_id, *, on=True):
    policies = [{"space_id": "hq", "policy": FLAT}] if on else []
    response = await office.node.post(f"{USERS}/{user_id}/limits", {"policies": policies}, office.admin)
    assert response.ok, await response.text()


async def billed(office, first, last, unit="desk_hour"):
    """Return the charged and the not covered amount of each row that has either."""
    path = f"/api/v1/admin/reports/people?from={office.day(first)}&to={office.day(last)}"
    rows = (await office.get(path, office.admin))["rows"]
    amounts = {row["name"]: (row[f"charged_{unit}s"], row[f"not_covered_{unit}s"]) for row in rows}
    return {name: pair for name, pair in amounts.items() if any(pair)}


async def balances(office, field, unit="desk_hour"):
    """Return a field of each holder's balance on the Passes screen, unless it is zero."""
    items = (await office.get(PASSES, office.admin))["items"]
    return {
        item["user"]["login"] if item["user"] else item["group"]["name"]: item[field]
        for item in items
        if item["unit"] == unit and item[field]
    }
