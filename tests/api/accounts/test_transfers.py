"""Tests for duplicate accounts, and for handing one account's holdings over to another."""

import pytest

from deskraft.node.delivery.localization import reader_of
from deskraft.node.delivery.mail.meetings import meeting_email
from deskraft.statemachine.accounts.transfers.model import TransferHoldings
from deskraft.statemachine.accounts.users.model import SetBlocked
from deskraft.statemachine.booking.bookings.model import SeatBooked
from deskraft.statemachine.booking.passes.model import AccountKey
from deskraft.statemachine.booking.rooms.model import InvitationDue
from deskraft.statemachine.delivery.notifications.model import ConfirmAddress, SetNotifications
from scripts.tools.model.passes import violations
from scripts.tools.model.snapshot_roundtrip import differences
from tests.api.conftest import expect_problem
from tests.api.support.accounts import register_with_trusted_address
from tests.api.support.imports import import_table
from tests.api.support.invitations import import_people, people_by_login
from tests.api.support.responses import post_ok
from tests.api.support.rooms import RoomOffice, book_meeting, fire_timers
from tests.statemachine.support.meetings import BOB, VERA, MeetingOffice, due_invitations, weekly_meeting
from tests.statemachine.support.worlds import drain, send_ok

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
    assert [len(series.booking_ids) for series in world.state.series.by_user["bob"]] == lengths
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


@pytest.mark.parametrize(("version", "ends_invited"), [(10, False), (11, True)])
@pytest.mark.parametrize("meetings", [1, 8])
def test_attendees_last_notice_is_the_new_invitation_from_rules_version_11(version, ends_invited, meetings):
    world = MeetingOffice(version)
    send_ok(world, SetNotifications("bob@example.org", "en", (), 0), "bob")
    send_ok(world, ConfirmAddress("bob@example.org"), "bob")
    for _ in range(meetings):
        assert world.meet("ann", (BOB, VERA)).ok
        world.now_ms += 10 * 60_000
        drain(world)
    since = world.state.feed.last
    send_ok(world, TransferHoldings("ann", "eve", True, tuple(f"copy{n}" for n in range(40))), "root")
    drain(world)
    events = [event for _, _, event in world.state.feed.after(since, 1_000)]
    for user_id in ("bob", ""):
        emails = [
            each.notice for each in events if isinstance(each, InvitationDue) and each.user_id == user_id
        ]
        assert (emails[-1] == "invited") == ends_invited
        if ends_invited:
            assert (emails.count("invited"), emails[0]) == (meetings, "cancelled")
            assert emails == sorted(emails)
    assert differences(world.state) == []


@pytest.mark.slow
async def test_email_that_withdraws_the_old_entry_does_not_call_the_meeting_cancelled(node):
    office = await RoomOffice().open(node)
    await book_meeting(office)
    await fire_timers(office)
    state, since = node.replica.state, node.replica.state.feed.last
    body = {"to": "admin", "meetings_only": True}
    await post_ok(node, f"{USERS}/{office.alice_id}/transfer", body, office.admin)
    await fire_timers(office)
    due = [event for _, _, event in state.feed.after(since, 100) if isinstance(event, InvitationDue)]
    emails = [meeting_email(event, state, reader_of(state, "en", ""), state.now_ms) for event in due]
    assert [email.subject.partition(":")[0] for email in emails] == ["New organiser", "Invitation"]
    inbox = (await office.get("/api/v1/me/inbox", office.bob))["items"]
    assert {item["data"]["notice"] for item in inbox} == {"invited"}

    assert (await node.delete(f"{USERS}/{office.alice_id}", office.admin)).ok
    node.replica.advance(2 * 86_400)
    await fire_timers(office)
    inbox = (await office.get("/api/v1/me/inbox", (await node.tokens("bob"))["access_token"]))["items"]
    assert {item["data"]["notice"] for item in inbox if "notice" in item["data"]} == {"invited"}


def test_receiver_who_was_an_attendee_hears_of_the_own_booking_last():
    world = MeetingOffice()
    send_ok(world, SetNotifications("bob@example.org", "en", (), 0), "bob")
    send_ok(world, ConfirmAddress("bob@example.org"), "bob")
    assert world.meet("ann", (BOB,)).ok
    drain(world)
    since = world.state.feed.last
    send_ok(world, TransferHoldings("ann", "bob", True, ("copy0", "copy1")), "root")
    drain(world)
    kinds = [type(event) for _, _, event in world.state.feed.after(since, 100)]
    assert [kind for kind in kinds if kind in (InvitationDue, SeatBooked)] == [InvitationDue, SeatBooked]
    assert differences(world.state) == []


async def test_preview_says_what_stays_and_names_the_receivers_clashing_desks(node):
    office = await RoomOffice().open(node)
    await office.book()
    await office.book("A2", day=2)
    await office.book("A3", day=2, token=office.bob)
    for user_id, seat_id in (office.alice_id, "D1"), (office.bob_id, "D2"):
        body = {"user_id": user_id, "seat_id": seat_id, "from": "2026-12-07"}
        assert (await node.post("/api/v1/spaces/berlin/assignments", body, office.admin)).ok
    path = f"{USERS}/{office.alice_id}/transfer?dry_run=true"
    view = await post_ok(node, path, {"to": "bob", "meetings_only": True}, office.admin)
    assert (view["kept"]["desk_bookings"], view["kept"]["fixed_desks"], view["clashes"]) == (1, 1, [])
    view = await post_ok(node, path, {"to": "bob"}, office.admin)
    assert [(each["seat_id"], each["date"], each["is_fixed"]) for each in view["clashes"]] == [
        ("A3", "2026-12-02", False),
        ("D2", "2026-12-07", True),
    ]

    assert (await node.post(f"{USERS}/{office.bob_id}/last-day", {"last_day": "2026-12-01"}, office.admin)).ok
    view = await post_ok(node, path, {"to": "bob"}, office.admin)
    assert (view["bookings"], view["staying"]) == (1, 1)
