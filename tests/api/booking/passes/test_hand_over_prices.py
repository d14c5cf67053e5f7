"""A handed-over booking is priced for its receiver, and the preview says who will pay."""

import pytest

from tests.api.support.imports import import_table
from tests.api.support.invoices import FLAT, PLAN, balances, billed, set_flat_rate
from tests.api.support.passes import ROOM, change_space
from tests.api.support.paths import BOOKINGS, GROUPS, PASSES, USERS

UNIT = "room_hour"


@pytest.fixture(autouse=True)
async def _room(office):
    await change_space(office, f"/seats/{ROOM}", {"kind": "room", "capacity": 4})
    assert (await office.node.post(f"{GROUPS}/team/members", {"remove": [office.bob_id]}, office.admin)).ok


async def hand_over(office, *, meetings_only=True):
    """Hand Alice's bookings to Bob. Return the preview's amounts for Bob, for Alice and not covered."""
    path, body = f"{USERS}/{office.alice_id}/transfer", {"to": "bob", "meetings_only": meetings_only}
    preview = await office.post(f"{path}?dry_run=true", body)
    await office.post(path, body)
    return [(cost["receiver"], cost["giver"], cost["not_covered"]) for cost in preview["costs"]]


async def set_last_day(office, days):
    body = {"last_day": office.day(days)}
    assert (await office.node.post(f"{USERS}/{office.alice_id}/last-day", body, office.admin)).ok


async def cancel_bobs(office):
    for booking in (await office.get(BOOKINGS, office.bob))["items"]:
        await office.post(f"{BOOKINGS}/{booking['id']}/cancel", token=office.bob)


@pytest.mark.parametrize(("pack", "not_covered"), [(5, 0), (1, 2), (0, 3)])
async def test_meeting_from_a_flat_rate_is_charged_to_the_receiver(office, pack, not_covered):
    await office.grant(9, unit=UNIT)
    await set_flat_rate(office, office.alice_id)
    if pack:
        await office.grant(pack, unit=UNIT, user_id=office.bob_id)
    await office.book(3, seat=ROOM, slots=3)
    assert await hand_over(office) == [(3 - not_covered, 0, not_covered)]
    assert await billed(office, 3, 3, UNIT) == {"bob": (3, not_covered)}
    await cancel_bobs(office)
    assert await billed(office, 3, 3, UNIT) == await balances(office, "not_covered", UNIT) == {}


async def test_paid_meeting_is_free_for_a_receiver_with_a_flat_rate(office):
    await office.grant(5, unit=UNIT)
    await office.grant(5, unit=UNIT, user_id=office.bob_id)
    await set_flat_rate(office, office.bob_id)
    await office.book(3, seat=ROOM, slots=3)
    assert await hand_over(office) == []
    assert await balances(office, "balance", UNIT) == {"alice": 5, "bob": 5}


@pytest.mark.slow
@pytest.mark.parametrize("holder", [{}, {"group_id": "team"}])
async def test_giver_who_paid_still_does_and_a_cancellation_leaves_no_negative_hours(office, holder):
    await office.grant(5, unit=UNIT, **holder)
    await office.book(3, seat=ROOM, slots=3)
    await set_last_day(office, 1)
    assert await hand_over(office) == [(0, 3, 0)]
    assert await billed(office, 3, 3, UNIT) == {"alice": (3, 0)}
    await cancel_bobs(office)
    assert await billed(office, 3, 3, UNIT) == {}
    assert list((await balances(office, "balance", UNIT)).values()) == [5]


@pytest.mark.parametrize(
    ("last_day", "expected"), [(20, {"alice": (3, 0)}), (2, {"alice": (1, 0), "bob": (2, 2)})]
)
async def test_givers_plan_pays_only_until_the_last_day(office, last_day, expected):
    await office.grant(2, unit=UNIT, **PLAN, renews_on=office.day(5))
    await office.grant(1, unit=UNIT)
    await office.book(10, seat=ROOM, slots=3)
    await set_last_day(office, last_day)
    assert await hand_over(office) == [(0, expected["alice"][0], 3 - expected["alice"][0])]
    assert await billed(office, 10, 10, UNIT) == expected


@pytest.mark.parametrize(("last_day", "expected"), [(20, {"alice": (3, 0)}), (2, {"bob": (3, 3)})])
async def test_last_day_that_is_set_after_the_hand_over_ends_the_givers_debt(office, last_day, expected):
    await office.grant(3, unit=UNIT, **PLAN, renews_on=office.day(5))
    await office.book(10, seat=ROOM, slots=3)
    assert await hand_over(office) == [(0, 3, 0)]
    await set_last_day(office, last_day)
    assert await balances(office, "not_covered", UNIT) == {}
    office.node.replica.advance(11 * 24 * 3600)
    office.admin = await office.node.admin()
    assert await billed(office, 10, 10, UNIT) == expected


async def test_giver_who_pays_is_still_charged_after_the_receiver_moves_the_meeting(office):
    await office.grant(5, unit=UNIT)
    await office.book(3, seat=ROOM, slots=3)
    await hand_over(office)
    (meeting,) = (await office.get(BOOKINGS, office.bob))["items"]
    await office.post(
        f"{BOOKINGS}/{meeting['id']}/move", {"starts_at": office.place(4)["starts_at"]}, office.bob
    )
    assert await billed(office, 3, 4, UNIT) == {"alice": (3, 0)}


@pytest.mark.slow
async def test_what_a_group_owed_stays_the_groups(office):
    await office.grant(9, unit=UNIT, **PLAN, renews_on=office.day(5), group_id="team")
    await office.book(10, seat=ROOM, slots=3)
    await office.post(f"{PASSES}/stop-plan", {"group_id": "team", "unit": UNIT}, status=201)
    await set_last_day(office, 2)
    assert await hand_over(office) == [(0, 3, 0)]
    assert await balances(office, "not_covered", UNIT) == {"Team": 3}
    await cancel_bobs(office)
    assert await billed(office, 10, 10, UNIT) == {}


async def test_meeting_that_was_imported_as_paid_stays_paid(office):
    table = f"space,seat,starts,ends,login\nhq,{ROOM},{office.day(2)} 10:00,{office.day(2)} 12:00,alice"
    await import_table(office.node, "bookings", table, paid=True)
    await office.grant(5, unit=UNIT, user_id=office.bob_id)
    assert await hand_over(office) == []
    assert await billed(office, 2, 2, UNIT) == {}


async def test_whole_account_pays_with_the_passes_that_move_with_it(office):
    await office.grant(1)
    await office.grant(2, **PLAN, starts_on=office.day(5))
    for days, hour in (2, 10), (2, 14), (6, 10):
        await office.book(days, hour)
    assert await hand_over(office, meetings_only=False) == [(2, 0, 0)]
    assert await billed(office, 0, 9, "day") == {"bob": (2, 0)}


@pytest.mark.parametrize(("is_of_group", "costs"), [(True, []), (False, [(0, 0, 1)])])
async def test_whole_account_keeps_only_the_flat_rate_of_its_group(office, is_of_group, costs):
    if is_of_group:
        await office.set(group_policies=[{"group": "team", "policy": FLAT}])
    else:
        await set_flat_rate(office, office.alice_id)
    await office.book(2)
    assert await hand_over(office, meetings_only=False) == costs
    assert await billed(office, 0, 9, "day") == ({} if is_of_group else {"bob": (1, 1)})


async def test_meeting_that_returns_to_its_payer_is_refunded_by_their_new_flat_rate(office):
    await office.grant(5, unit=UNIT)
    await office.book(3, seat=ROOM, slots=3)
    assert await hand_over(office) == [(0, 3, 0)]
    await set_flat_rate(office, office.alice_id)
    await office.post(f"{USERS}/{office.bob_id}/transfer", {"to": "alice", "meetings_only": True})
    await office.go_to(3, 11)
    assert await billed(office, 3, 3, UNIT) == {}
