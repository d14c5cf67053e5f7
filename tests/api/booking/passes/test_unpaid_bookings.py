"""Bookings from a flat rate are paid by the member's next passes, and a member who is locked out pays less."""

import asyncio

import pytest

from deskraft.api.booking.passes import views
from deskraft.api.core.transport import pacing
from deskraft.statemachine.booking.passes import debts
from scripts.tools.model.snapshot_roundtrip import differences
from tests.api.support.invoices import FLAT, PLAN, balances, billed, set_flat_rate
from tests.api.support.leavers import LeaverOffice
from tests.api.support.passes import ROOM, change_space
from tests.api.support.paths import BOOKINGS, GROUPS, HQ, PASSES, USERS


@pytest.fixture
async def office(node):
    office = LeaverOffice(node)
    await office.open()
    await office.set(policy={"desks_by_hour": True})
    await change_space(office, f"/seats/{ROOM}", {"kind": "room", "capacity": 4})
    yield office
    assert differences(office.state) == []


async def book_unpaid(office, *days, seat="A1", slots=4):
    """Book these days under a flat rate, and end it."""
    await set_flat_rate(office, office.alice_id)
    bookings = [await office.book(day, 10, seat, slots=slots) for day in days]
    await set_flat_rate(office, office.alice_id, on=False)
    return bookings


async def sell(office, hours, **terms):
    await office.grant(hours, unit="desk_hour", **terms)


async def are_paid(office, bookings):
    return [bool((await office.get(booking, office.admin))["paid"]) for booking in bookings]


async def test_plan_after_a_flat_rate_shows_what_is_left(office):
    await book_unpaid(office, 3, 4, 5, 6, slots=8)
    assert await office.totals("balance", "unpaid") == [0, 32]
    await sell(office, 40, repeat="monthly", starts_on=office.day(2))
    (balance,) = (await office.get(f"/api/v1/me/passes?date={office.day(7)}"))["balances"]
    assert (balance["left"], balance["unpaid"]) == (8, 0)
    await office.book(7, slots=8)
    await office.go_to(9, 9)
    assert await billed(office, 0, 9) == {"alice": (40, 0)}


async def test_list_of_balances_pauses_by_unpaid_bookings_and_its_file_reads_none(office, monkeypatch):
    await book_unpaid(office, 3, 4, 5)
    for user_id in office.alice_id, office.bob_id:
        await sell(office, 1, user_id=user_id)
    steps, unpaid_of = [], views.unpaid_of

    def noted(*args):
        steps.append("balance")
        asyncio.get_running_loop().call_soon(steps.append, "other task")
        return unpaid_of(*args)

    monkeypatch.setattr(views, "unpaid_of", noted)
    monkeypatch.setattr(pacing, "ROWS_A_TURN", 5)  # More than two accounts weigh without their bookings.
    assert "alice" in await (await office.node.get(f"{PASSES}?format=csv", office.admin)).text()
    assert steps == []
    assert [item["unpaid"] for item in (await office.get(PASSES, office.admin))["items"]] == [12, 0]
    assert steps == ["balance", "other task"] * 2


async def test_pack_pays_the_earliest_bookings_that_it_can_pay_in_full(office):
    bookings = await book_unpaid(office, 5, 3, 4)
    await sell(office, 9)
    assert await are_paid(office, bookings) == [False, True, True]
    assert await office.totals("balance", "unpaid", "not_covered") == [1, 4, 0]
    query = f"seat_id=A2&starts_at={office.day(2)}T07:00:00Z&slots=2&user_id={office.alice_id}"
    assert (await office.get(f"/api/v1/spaces/hq/cost?{query}", office.admin))["unpaid"] == 4
    await office.go_to(5, 10)
    assert await billed(office, 0, 9) == {"alice": (12, 3)}


async def test_companys_pack_pays_its_members_earliest_bookings(office):
    await office.set(group_policies=[{"group": "team", "policy": FLAT}])
    bookings = [
        await office.book(day, token=token)
        for token, day in zip([office.alice] * 2 + [office.bob] * 2, (2, 5, 3, 4), strict=True)
    ]
    await office.set(group_policies=[])
    await sell(office, 2, group_id="team")
    assert await are_paid(office, bookings) == [True, False, True, False]


async def test_two_unpaid_desks_on_one_date_lack_one_desk_day(office):
    await office.set(policy={"desks_by_hour": False})
    await set_flat_rate(office, office.alice_id)
    for hour in 10, 14:
        await office.book(2, hour)
    await set_flat_rate(office, office.alice_id, on=False)
    assert await office.totals("unpaid") == [1]


async def test_renewal_pays_what_was_unpaid(office):
    await sell(office, 4, repeat="monthly", renews_on=office.day(2))
    bookings = await book_unpaid(office, 3, 4)
    assert await are_paid(office, bookings) == [True, False]
    await office.go_to(2, 9)
    assert await are_paid(office, bookings) == [True, True]


async def test_joining_a_company_or_shortening_makes_a_booking_payable(office):
    await office.post(GROUPS, {"id": "acme", "name": "Acme"}, status=201)
    await sell(office, 6, group_id="acme")
    bookings = await book_unpaid(office, 3, 4)
    assert (await office.node.post(f"{GROUPS}/acme/members", {"add": [office.alice_id]}, office.admin)).ok
    assert await are_paid(office, bookings) == [True, False]
    await office.post(f"{bookings[1]}/move", {"slots": 2}, office.alice)
    assert await are_paid(office, bookings) == [True, True]


async def test_refund_goes_to_unpaid_bookings_once_it_cannot_be_undone(office):
    await sell(office, 4)
    first, second = await book_unpaid(office, 3, 4)
    for action in "cancel", "restore", "cancel":
        await office.post(f"{first}/{action}", token=office.alice)
    await office.go_to(0, 7, 5)
    assert await are_paid(office, [second]) == [True]


async def test_unpaid_booking_goes_before_a_waitlist_entry(office):
    bookings = await book_unpaid(office, 3)
    await sell(office, 1)
    await set_flat_rate(office, office.bob_id)
    taken = await office.book(2, seat="A2", token=office.bob)
    await office.post("/api/v1/waitlist", office.place(2, seat="A2"), office.alice, 201)
    await office.book(1)
    await office.post(f"{taken}/cancel", token=office.bob)
    await sell(office, 4)
    assert await are_paid(office, bookings) == [True]
    await sell(office, 1)
    assert [each["status"] for each in (await office.get(BOOKINGS))["items"]] == ["confirmed"] * 3


@pytest.mark.slow
@pytest.mark.parametrize(("is_told", "expected"), [(True, [True, False]), (False, [True, True])])
async def test_only_a_last_day_that_the_member_was_told_holds_payments_back(office, is_told, expected):
    bookings = await book_unpaid(office, 3, 5)
    await (office.set_last_day(4) if is_told else office.send_list(leaves=4))
    assert await office.totals("unpaid") == [4 if is_told else 8]
    await sell(office, 20, group_id="team")
    assert await are_paid(office, bookings) == expected
    await office.set_last_day(None)
    assert await are_paid(office, bookings) == [True, True]


async def test_nothing_is_paid_early_during_a_block(office):
    bookings = await book_unpaid(office, 3)
    await office.act("block")
    await sell(office, 20, group_id="team")
    assert await are_paid(office, bookings) == [False]
    await office.act("unblock")
    assert await are_paid(office, bookings) == [True]


@pytest.mark.slow
@pytest.mark.parametrize(("unblocked_at", "expected"), [(13, {"alice": (4, 4)}), (14, {})])
async def test_unpaid_desk_of_a_blocked_member_is_charged_only_after_an_unblock_before_its_end(
    office, unblocked_at, expected
):
    await book_unpaid(office, 2)
    await office.act("block")
    await office.go_to(2, unblocked_at)
    assert (await billed(office, 0, 5), differences(office.state)) == ({}, [])
    await office.act("unblock")
    await office.go_to(3, 9)
    assert await billed(office, 0, 5) == expected


@pytest.mark.slow
async def test_unpaid_meeting_of_a_blocked_member_is_invoiced(office):
    await book_unpaid(office, 2, seat=ROOM)
    await office.act("block")
    await office.go_to(3, 9)
    assert await billed(office, 0, 5, "room_hour") == {"alice": (4, 4)}


@pytest.mark.slow
@pytest.mark.parametrize("terms", [{}, PLAN], ids=["pack", "plan"])
async def test_undoing_a_last_day_refunds_the_desks_of_its_block(office, terms):
    await sell(office, 40, **terms)
    await office.grant(1, unit="room_hour")
    for day in range(1, 6):
        await office.book(day, slots=day)
    await office.book(2, 15, ROOM)
    await office.set_last_day(1)
    await office.go_to(4, 11)
    await office.act("unblock")
    await office.go_to(6, 9)
    assert await billed(office, 0, 6) == {"alice": (1 + 4 + 5, 0)}
    assert await billed(office, 0, 6, "room_hour") == {"alice": (1, 0)}


@pytest.mark.slow
@pytest.mark.parametrize(("by_list", "expected"), [(True, {}), (False, {"alice": (2, 0)})])
async def test_lifting_a_block_refunds_only_if_the_membership_had_ended(office, by_list, expected):
    await sell(office, 2)
    await office.send_list("active")
    for day in 0, 1:
        await office.book(day)
    await (office.send_list("left") if by_list else office.act("block"))
    await office.go_to(2, 9)
    await (office.send_list("active") if by_list else office.act("unblock"))
    await office.go_to(2, 10)
    assert await billed(office, 0, 6) == expected


@pytest.mark.slow
@pytest.mark.parametrize("way", ["own limits", "membership", "group's limits"])
async def test_ending_a_flat_rate_says_what_it_leaves_to_pay(office, way):
    await sell(office, 4)
    await office.set(group_policies=[{"group": "team", "policy": FLAT}])
    for day in 2, 3:
        await office.book(day, slots=4)
    await office.book(2, 15, ROOM)
    node, charged = office.node, [{"space_id": "hq", "policy": {"passes_required": True}}]
    if way == "own limits":
        response = await node.post(f"{USERS}/{office.alice_id}/limits", {"policies": charged}, office.admin)
    elif way == "membership":
        response = await node.post(f"{GROUPS}/team/members", {"remove": [office.alice_id]}, office.admin)
    else:
        response = await node.patch(HQ, {"group_policies": []}, office.admin)
    warnings = [each for each in (await response.json())["warnings"] if each["code"] == "bookings-to-pay"]
    assert {each["unit"]: each["amount"] for each in warnings} == {"desk_hour": 8, "room_hour": 1}


@pytest.mark.slow
async def test_members_balance_examines_no_booking_of_a_colleague(office, monkeypatch):
    await sell(office, 40, group_id="team", **PLAN, renews_on=office.day(1))
    for day in 2, 3:
        await office.book(day)
    await office.post(f"{PASSES}/stop-plan", {"group_id": "team", "unit": "desk_hour"}, status=201)
    await office.set_last_day(0)
    await office.go_to(1, 9)
    examined = []
    monkeypatch.setattr(debts, "_draws", lambda *args: examined.append(args[-1]) or ())
    await office.get("/api/v1/me/passes", office.bob)
    assert not examined
    await balances(office, "not_covered")
    assert examined


@pytest.mark.slow
@pytest.mark.parametrize(("answer", "left"), [("approve", 5), ("decline", 2)])
async def test_unpaid_pending_change_needs_passes_for_its_longer_place(office, answer, left):
    await change_space(office, "/seats/A2", {"zone": "quiet"})
    await office.set(zone_rules=[{"zone": "quiet", "groups": [], "approval_minutes": 6000}])
    await set_flat_rate(office, office.alice_id)
    booking = await office.book(3, slots=4)
    await office.post(f"{booking}/move", {"seat_id": "A2", "slots": 1}, office.alice)
    await set_flat_rate(office, office.alice_id, on=False)
    assert await office.totals("unpaid") == [4]
    await sell(office, 6)
    assert await office.totals("balance", "unpaid") == [2, 0]
    await office.post(f"{booking}/{answer}", {})
    assert await office.totals("balance", "unpaid") == [left, 0]


@pytest.mark.slow
async def test_unpaid_approved_place_counts_what_its_request_has_paid(office):
    await change_space(office, "/seats/A2", {"zone": "quiet"})
    await office.set(zone_rules=[{"zone": "quiet", "groups": [], "approval_minutes": 6000}])
    await set_flat_rate(office, office.alice_id)
    booking = await office.book(3, slots=4)
    await set_flat_rate(office, office.alice_id, on=False)
    await sell(office, 1)
    later = {"seat_id": "A2", "slots": 1, "starts_at": f"{office.day(4)}T10:00:00+03:00"}
    await office.post(f"{booking}/move", later, office.alice)
    assert await office.totals("balance", "unpaid") == [0, 3]
    await office.post(f"{booking}/decline", {})
    await office.go_to(1, 9)
    await sell(office, 3)
    assert await office.totals("balance", "unpaid") == [0, 0]
