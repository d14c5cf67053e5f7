"""The set-up on the owner's page, with the page's own table, gives no hours away."""

from datetime import date

import pytest

from tests.api.support.imports import import_table
from tests.docs.support.repository import read_page


def first_table_as_csv(page: str) -> str:
    table = next(block for block in read_page(page).split("\n\n") if block.startswith("|"))
    headings, _, *rows = table.splitlines()
    return "\n".join(",".join(map(str.strip, row.split("|")[1:-1])) for row in (headings, *rows))


@pytest.mark.parametrize("page", ["owner.en.md", "owner.ru.md"])
async def test_imported_month_ends_when_the_plan_starts_and_the_pack_stays(office, page):
    node = office.node
    office.today = date(2030, 12, 14)
    await office.go_to(-4, 9)
    await office.set(policy={"passes_required": True, "desks_by_hour": True})
    ann_id = await node.register("ann")
    await office.grant(40, user_id=ann_id, unit="desk_hour", repeat="monthly", starts_on="2030-12-15")
    reports = [await import_table(node, "passes", first_table_as_csv(page)) for _ in range(2)]
    assert [(report["added"], report["unchanged"]) for report in reports] == [(2, 0), (0, 2)]

    async def balance_for(day: str) -> dict[str, float]:
        ann = (await node.tokens("ann"))["access_token"]
        (balance,) = (await office.get(f"/api/v1/me/passes?date={day}", ann))["balances"]
        return balance

    assert (await balance_for("2030-12-14"))["left"] == 25 + 5
    assert (await balance_for("2030-12-15"))["left"] == 40 + 5
    await office.go_to(1, 12)
    assert (await balance_for("2030-12-15"))["balance"] == 40 + 5
