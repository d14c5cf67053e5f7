"""Tests that a booking states the cost and the cancellation deadline that the rules apply."""

from typing import Any

import pytest

from tests.api.conftest import expect_problem
from tests.api.support.passes import PassOffice, week_day
from tests.api.support.paths import BOOKINGS, GROUPS, HQ
from tests.api.support.responses import expect_ok

CUTOFF = {"passes_required": False, "cancel_cutoff_minutes": 120}


async def listed(office: PassOffice) -> Any:
    return (await office.get(BOOKINGS))["items"][0]


async def test_offer_and_booking_state_the_last_time_at_which_cancelling_succeeds(office: PassOffice) -> None:
    await office.set(policy=CUTOFF)
    offer = (await week_day(office, 2, "?hours=10:00-11:00"))["offer"]
    first = await office.book(2, 10, "A1")
    second = await office.book(2, 10, "A2")
    assert offer["cancel_by"] == (await listed(office))["cancel_by"] == f"{office.day(2)}T08:00:00.000+03:00"
    await office.go_to(2, 8)
    assert (await office.post(f"{first}/cancel", token=office.alice))["cancel_by"] is None
    await office.go_to(2, 8, 1)
    await expect_problem(
        await office.node.post(f"{second}/cancel", None, office.alice), 409, "too-late-to-cancel"
    )


async def test_staff_a_broken_desk_and_a_request_have_no_deadline(office: PassOffice) -> None:
    await office.set(policy=CUTOFF)
    path = await office.book(2, 10, "A2", token=office.admin)
    assert (await office.get(path, office.admin))["cancel_by"] is None
    await office.book(2, 10, "A1")
    booking = await listed(office)
    outage = {"starts_at": booking["starts_at"], "ends_at": booking["ends_at"]}
    change = {"outages": [outage]}
    refusal = await (await office.node.patch(f"{HQ}/seats/A1", change, office.admin)).json()
    consent = {"affected_token": refusal["affected"]["token"], "if_affected": "keep"}
    await expect_ok(await office.node.patch(f"{HQ}/seats/A1", change | consent, office.admin))
    assert (await listed(office))["cancel_by"] is None
    await office.set(policy={"approval_minutes": 60})
    await office.book(3)
    assert (await listed(office))["cancel_by"] is None


async def test_cached_list_follows_the_policy_of_the_members_group(office: PassOffice) -> None:
    await office.set(
        policy=CUTOFF, group_policies=[{"group": "team", "policy": {"cancel_cutoff_minutes": 0}}]
    )
    await office.book(2)
    assert (await listed(office))["cancel_by"] is None
    await office.node.post(f"{GROUPS}/team/members", {"remove": [office.alice_id]}, office.admin)
    assert (await listed(office))["cancel_by"] is not None


@pytest.mark.parametrize("holder", ["group", "rooms", "member"])
async def test_list_states_a_cutoff_that_the_space_itself_lacks(office: PassOffice, holder: str) -> None:
    await office.set(policy={"passes_required": False})
    cutoff = {"cancel_cutoff_minutes": 120}
    if holder == "group":
        await office.set(group_policies=[{"group": "team", "policy": cutoff}])
    elif holder == "rooms":
        await expect_ok(
            await office.node.patch(f"{HQ}/seats/A1", {"kind": "room", "capacity": 4}, office.admin)
        )
        await office.set(room_policy=cutoff)
    else:
        limits = {"policies": [{"space_id": "hq", "policy": cutoff}]}
        await office.node.post(f"/api/v1/admin/users/{office.alice_id}/limits", limits, office.admin)
    await office.book(2, 10, "A1")
    assert (await listed(office))["cancel_by"] == f"{office.day(2)}T08:00:00.000+03:00"


async def test_booking_states_its_passes_until_it_is_cancelled(office: PassOffice) -> None:
    await office.grant(1)
    path = await office.book(2)
    assert (await listed(office))["paid"] == {"unit": "day", "amount": 1}
    await office.post(f"{path}/cancel", token=office.alice)
    assert (await listed(office))["paid"] is None
