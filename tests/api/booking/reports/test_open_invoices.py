"""A member cannot take their name off a month that may not be invoiced yet."""

import pytest

from tests.api.conftest import PASSWORD, expect_problem
from tests.api.support.imports import import_table
from tests.api.support.invoices import PLAN, set_flat_rate
from tests.api.support.paths import PASSES, USERS


async def erase_alice(office):
    return await office.node.client.delete(
        "/api/v1/me", json={"password": PASSWORD}, headers={"Authorization": f"Bearer {office.alice}"}
    )


async def buy_pack(office):
    await office.grant(5)


async def have_flat_rate_for_two_days(office):
    await set_flat_rate(office, office.alice_id)
    await office.go_to(2, 12)
    await set_flat_rate(office, office.alice_id, on=False)


async def hold_fixed_desk_for_two_days(office):
    desk = {"seat_id": "A1", "user_id": office.alice_id, "from": office.day(0), "until": office.day(1)}
    await office.post("/api/v1/spaces/hq/assignments", desk, status=201)


@pytest.mark.parametrize("owe", [buy_pack, have_flat_rate_for_two_days, hold_fixed_desk_for_two_days])
async def test_own_deletion_waits_until_the_following_month_is_over(office, owe):
    assert office.day(0) == "2026-11-22"
    await office.set(contact="Ground floor")
    await owe(office)
    for days in (3, 39):
        await office.go_to(days, 12)
        refusal = await expect_problem(await erase_alice(office), 409, "invoice-open")
        assert refusal["contact"] == "Ground floor"
        assert refusal["detail"].count("Ground floor") == 1
    await office.go_to(40, 12)
    assert (await erase_alice(office)).status == 204


async def test_administrator_can_delete_a_subscriber(office):
    await office.grant(5, **PLAN)
    await expect_problem(await erase_alice(office), 409, "invoice-open")
    assert (await office.node.delete(f"{USERS}/{office.alice_id}", office.admin)).status == 204


async def test_member_who_owes_nothing_can_delete_their_account(office):
    await import_table(office.node, "passes", "Login,Desk days\nalice,3")
    await office.grant(5, group_id="team")
    await office.grant(5, user_id=office.bob_id)
    await office.grant(2)
    mistake = {"user_id": office.alice_id, "unit": "day", "amount": -2, "reason": "A mistake"}
    await office.post(f"{PASSES}/corrections", mistake, status=201)
    await office.book(1)
    assert (await erase_alice(office)).status == 204


async def test_sales_stop_no_deletion_where_passes_are_not_required(office):
    await office.grant(5)
    await office.set(policy={"passes_required": False})
    assert (await erase_alice(office)).status == 204
