"""Tests for duplicate accounts, and for handing one account's holdings over to another."""

import pytest

from deskraft.statemachine.accounts.transfers.model import TransferHoldings
from deskraft.statemachine.accounts.users.model import SetBlocked
from deskraft.statemachine.booking.passes.model import AccountKey
from scripts.tools.model.passes import violations
from scripts.tools.model.snapshot_roundtrip import differences
from tests.api.conftest import expect_problem
from tests.api.support.accounts import register_with_trusted_address
from tests.api.support.imports import import_table
from tests.api.support.invitations import import_people, people_by_login
from tests.api.support.responses import post_ok
from tests.api.support.rooms import RoomOffice
from tests.statemachine.support.meetings import due_invitations, weekly_meeting
from tests.statemachine.support.worlds import send_ok

USERS = "/api/v1/admin/users"


async def test_people_shows_the_accounts_that_share_an_address(node):
    node.replica.state.version = 4
    await import_people(
        node, await node.admin(), "login,email\nbob.smith,bob@example.org\neve,eve@example.org\n"
    )
    await register_with_trusted_address(node, "bob")
    listed = await people_by_login(node, await node.admin(), "?duplicates=yes")
    assert {login: person["duplicates"] for login, person in listed.items()} == {
        "bob.smith": ["bob"],
        "bob": ["bob.smith"],
    }


@pytest.mark.parametrize("meetings_only", [False, True])
async def test_transfer_moves_what_its_preview_lists(node, meetings_only):
    office = await RoomOffice().open(node)
    admin, state = await node.admin(), node.replica.state
    alice_id = state.accounts.users_by_login["alice"]
    await office.book(subject="Budget", attendees=[{"user_id": office.bob_id}, {"name": "Vera"}])
    await import_people(node, admin, "login,groups\nada,Sales\n", create_groups=True)
    for path, body in (
        ("/api/v1/admin/groups/sales/members", {"add": [alice_id]}),
        ("/api/v1/admin/passes", {"user_id": alice_id, "unit": "day", "amount": 5}),
        ("/api/v1/spaces/berlin/assignments", {"user_id": alice_id, "seat_id": "D1", "from": "2026-12-01"}),
    ):
        assert (response := await node.post(path, body, admin)).ok, await response.text()
    path, body = f"{USERS}/{alice_id}/transfer", {"to": "bob", "meetings_only": meetings_only}
    await expect_problem(await node.post(path, body, office.bob), 403, "forbidden")
    await expect_problem(await node.post(path, {"to": "alice"}, admin), 422, "invalid-body")

    def counts(view):
        return view["bookings"], view["fixed_desks"], view["day_passes"], len(view["groups"])

    assert counts(await post_ok(node, f"{path}?dry_run=true", body, admin)) == (
        (1, 0, 0, 0) if meetings_only else (1, 1, 5, 1)
    )
    assert counts(await post_ok(node, path, body, admin)) == (0, 0, 0, 0)
    mine = (await (await node.get("/api/v1/bookings?role=owner", office.bob)).json())["items"]
    assert [(item["subject"], [person["name"] for person in item["attendees"]]) for item in mine] == [
        ("Budget", ["Vera"])
    ]
    holder_id = alice_id if meetings_only else office.bob_id
    assert state.passes.accounts[AccountKey(holder_id, "", "day")].balance == 5
    assert (state.accounts.groups_of(holder_id), list(state.assignments.by_user)) == (("sales",), [holder_id])
    assert differences(state) == []


@pytest.mark.parametrize(("ids", "lengths"), [(8, [4]), (6, [3, 1])])
def test_leavers_series_goes_to_a_colleague_in_batches(ids, lengths):
    world = weekly_meeting()
    send_ok(world, SetBlocked("ann", True), "root")
    assert world.do(TransferHoldings("bob", "ann", True, ()), session="s-root").code == "person-blocked"
    for batch, length in enumerate(lengths):
        send_ok(
            world, TransferHoldings("ann", "bob", True, tuple(f"n{batch}-{n}" for n in range(ids))), "root"
        )
        assert {(who, notice, dates.bit_count()) for who, notice, dates in due_invitations(world)} == {
            ("guest", "cancelled", length),
            ("guest", "invited", length),
        }
    bookings = world.state.bookings
    assert [len(series.booking_ids) for series in bookings.series_by_user["bob"]] == lengths
    assert not bookings.upcoming_of("ann", world.now_ms)
    assert world.book("late", "A1", user="root").code == "seat-taken"


@pytest.mark.parametrize(("receivers_hours", "left"), [(0, [4, 0]), (3, [5, 2])])
async def test_old_owner_pays_for_a_meeting_that_the_new_owner_cannot_pay_for(node, receivers_hours, left):
    office = await RoomOffice().open(node)
    admin, state = await node.admin(), node.replica.state
    user_ids = state.accounts.users_by_login["alice"], office.bob_id
    await office.set(policy={"passes_required": True})
    for user_id, amount in zip(user_ids, (5, receivers_hours), strict=True):
        await node.post(
            "/api/v1/admin/passes", {"user_id": user_id, "unit": "room_hour", "amount": amount}, admin
        )

    def balances():
        accounts = (state.passes.accounts.get(AccountKey(user_id, "", "room_hour")) for user_id in user_ids)
        return [account.balance / 60 if account else 0 for account in accounts]

    await office.book()
    assert balances() == [4, receivers_hours]
    await post_ok(node, f"{USERS}/{user_ids[0]}/transfer", {"to": "bob", "meetings_only": True}, admin)
    assert (balances(), differences(state), violations(state)) == (left, [], [])
    assert (await node.delete(f"{USERS}/{user_ids[0]}", admin)).ok
    (booking_id,) = state.bookings.upcoming_of(office.bob_id, state.now_ms)
    assert (await node.post(f"/api/v1/bookings/{booking_id}/cancel", {}, office.bob)).ok
    assert (balances(), differences(state), violations(state)) == ([0, receivers_hours], [], [])


async def test_prepaid_booking_stays_prepaid(office):
    node = office.node
    await office.grant(2)
    await import_table(node, "bookings", f"Desk,Date,Login\nA1,{office.day(3)},alice", paid=True)
    await office.post(f"{USERS}/{office.alice_id}/transfer", {"to": "bob"})
    assert node.replica.state.bookings.upcoming_of(office.bob_id, node.replica.now_ms())
    assert node.replica.state.passes.accounts[AccountKey(office.bob_id, "", "day")].balance == 2
