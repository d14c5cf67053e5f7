"""A membership ends on a date that an administrator or a staff list sets."""

import pytest

from deskraft.node.delivery.mail.leavers import leavers_blocked
from deskraft.statemachine.booking.passes.model import AccountKey
from tests.api.conftest import PASSWORD, expect_problem
from tests.api.support.accounts import create_clerk
from tests.api.support.imports import assert_valid_state, import_table
from tests.api.support.leavers import LeaverOffice, open_office
from tests.api.support.paths import BOOKINGS, HQ, ME, PASSES, SERIES, USERS


@pytest.fixture
async def office(node):
    return await open_office(node)


def balance(office):
    return office.state.passes.accounts[AccountKey(office.alice_id, "", "day")].balance


async def standing(office):
    profile = await office.profile()
    return bool(profile["blocked_at"]), profile["last_day"]


async def test_nothing_can_be_booked_after_the_last_day(office):
    await office.set_last_day(2)
    booking = await office.book(2)
    later, node = office.place(3), office.node
    for path, body, token in (
        (BOOKINGS, later, office.alice),
        (BOOKINGS, later | {"user_id": office.alice_id}, office.admin),
        ("/api/v1/waitlist", later, office.alice),
        (
            "/api/v1/spaces/hq/assignments",
            {"seat_id": "B1", "user_id": office.alice_id, "from": office.day(3)},
            office.admin,
        ),
    ):
        await expect_problem(await node.post(path, body, token), 409, "after-last-day")
    tag = (await node.get(booking, office.alice)).headers["ETag"]
    moved = await node.post(
        f"{booking}/move", {"starts_at": later["starts_at"]}, office.alice, **{"If-Match": tag}
    )
    await expect_problem(moved, 409, "after-last-day")
    day = await office.get(f"/api/v1/spaces/hq/availability?date={office.day(3)}")
    assert {refusal["code"] for refusal in day["refusals"]} == {"after-last-day"}

    await office.set_last_day(None)
    await office.book(3)


async def test_cancellation_is_not_undone_after_the_last_day(office):
    booking = await office.book(3)
    assert (await office.node.post(f"{booking}/cancel", {}, office.alice)).ok
    await office.set_last_day(2)
    await expect_problem(
        await office.node.post(f"{booking}/restore", {}, office.alice), 409, "after-last-day"
    )


@pytest.mark.parametrize("text", ["2020-01-01", "2027-02-30"])
async def test_past_or_impossible_last_day_is_refused(office, text):
    response = await office.node.post(f"{office.person}/last-day", {"last_day": text}, office.admin)
    await expect_problem(response, 422, "invalid-body")


async def test_only_an_administrator_sets_a_last_day(office):
    response = await office.node.post(f"{office.person}/last-day", {"last_day": office.day(1)}, office.alice)
    await expect_problem(response, 403, "forbidden")


@pytest.mark.slow
async def test_leaver_is_blocked_when_the_day_ends_and_loses_desks_seven_days_later(office):
    await office.node.patch(f"{HQ}/seats/A3", {"kind": "room", "capacity": 4}, office.admin)
    await office.grant(5, unit="room_hour")
    await office.node.post(f"{HQ}/checkin", {"grace_minutes": 15}, office.admin)
    passed, coming, meeting = await office.book(3), await office.book(20), await office.book(20, 12, "A3")
    await office.assign()
    await office.set_last_day(1)

    await office.go_to(1, 23, 59)
    assert await standing(office) == (False, office.day(1))
    await office.go_to(2, 0, 1)
    assert await standing(office) == (True, office.day(1))
    inbox = await office.get("/api/v1/me/inbox", office.admin)
    assert [item["type"] for item in inbox["items"]] == ["deskraft.user.leavers-blocked"]
    assert (
        leavers_blocked(office.state, "en")
        .facts[0]
        .value.endswith("desk bookings: 2, fixed desks: 1, meetings: 1")
    )
    assert [
        each["login"] for each in (await office.get(f"{USERS}?holds_desks=yes", office.admin))["items"]
    ] == ["alice"]

    await office.go_to(8, 23, 59)
    assert [await office.status_of(each) for each in (passed, coming)] == ["completed", "confirmed"]
    assert (balance(office), len(await office.desks())) == (8, 1)

    await office.go_to(9, 0, 1)
    statuses = [await office.status_of(each) for each in (passed, coming, meeting)]
    assert statuses == ["cancelled", "cancelled", "confirmed"]
    assert (balance(office), await office.desks()) == (10, [])
    assert (await office.get(f"{USERS}?holds_desks=yes", office.admin))["items"] == []
    assert_valid_state(office.state)


@pytest.mark.slow
async def test_no_show_that_staff_mark_after_the_last_day_is_refunded(office):
    booking = await office.book(2)
    await office.set_last_day(1)
    await office.go_to(2, 10, 30)
    await office.post(f"{booking}/no-show")
    await office.go_to(9, 0, 1)
    assert (await office.status_of(booking), balance(office)) == ("cancelled", 10)
    assert_valid_state(office.state)


@pytest.mark.slow
async def test_unblocking_within_seven_days_loses_nothing(office):
    booking = await office.book(20)
    await office.assign()
    await office.set_last_day(0)
    await office.go_to(6, 12)
    response = await office.node.post(f"{office.person}/last-day", {"last_day": None}, office.admin)
    await expect_problem(response, 409, "person-blocked")
    await office.act("unblock")
    await office.go_to(15, 12)
    assert await standing(office) == (False, None)
    assert (await office.status_of(booking), len(await office.desks())) == ("confirmed", 1)


async def test_block_by_hand_starts_no_timer_and_keeps_a_future_last_day(office):
    await office.assign()
    await office.set_last_day(30)
    await office.act("block")
    await office.go_to(10, 12)
    assert len(await office.desks()) == 1
    await office.act("unblock")
    assert await standing(office) == (False, office.day(30))


@pytest.mark.slow
async def test_last_administrator_is_not_blocked_and_her_plan_does_not_renew(office):
    me = await office.get("/api/v1/me", office.admin)
    await office.post(
        PASSES, {"user_id": me["id"], "unit": "day", "amount": 4, "repeat": "monthly"}, status=201
    )
    path = f"{USERS}/{me['id']}/last-day"
    assert (await office.node.post(path, {"last_day": office.day(0)}, office.admin)).ok
    (account,) = (await office.get("/api/v1/me/passes", office.admin))["balances"]
    assert account["plan"]["ends"]
    await office.go_to(40, 12)
    key = AccountKey(me["id"], "", "day")
    assert office.state.passes.accounts[key].granted == 4
    assert not office.state.departures.holding
    assert (await office.node.post(path, {"last_day": None}, office.admin)).ok
    await office.go_to(40, 13)
    assert office.state.passes.accounts[key].granted == 8


@pytest.mark.slow
async def test_later_list_moves_and_clears_the_date_that_a_list_set(office):
    await office.book(9)
    preview = await office.send_list(leaves=5, dry=True)
    assert (preview["ending_bookings"], await standing(office)) == (1, (False, None))
    for leaves in (5, 8, None):
        assert (await office.send_list(leaves=leaves))["changed"] == 1
        assert await standing(office) == (False, leaves and office.day(leaves))
        assert (await office.send_list(leaves=leaves))["changed"] == 0


async def test_list_neither_moves_nor_restores_what_an_administrator_changed(office):
    await office.send_list(leaves=5)
    await office.set_last_day(None)
    await office.send_list(leaves=5)
    assert await standing(office) == (False, None)
    await office.set_last_day(7)
    view = await office.send_list(leaves=9)
    assert "account-not-changed" in [warning["code"] for warning in view["warnings"]]
    await office.send_list()
    assert await standing(office) == (False, office.day(7))


@pytest.mark.parametrize("by_list", [True, False])
async def test_list_lifts_the_block_only_if_a_list_set_the_date(office, by_list):
    await office.send_list(leaves=1 if by_list else None, adopt=True)
    if not by_list:
        await office.set_last_day(1)
    await office.go_to(3, 12)
    await office.send_list(leaves=30)
    assert await standing(office) == ((False, office.day(30)) if by_list else (True, office.day(1)))


@pytest.mark.slow
@pytest.mark.parametrize(
    "row", [{"status": "left"}, {"status": "", "leaves": -40}, {"status": None, "sync": True}]
)
async def test_list_that_names_a_leaver_ends_the_membership_today_and_only_once(office, row):
    await office.send_list(adopt=True)
    booking = await office.book(20)
    await office.assign()
    await office.set_last_day(30)
    view = await office.send_list(**row, adopt=True)
    assert (view["left"], view["ending_bookings"], view["ending_fixed_desks"]) == (1, 1, 1)
    await office.go_to(5, 12)
    view = await office.send_list(**row, adopt=True)
    assert (view["left"], view["changed"], await standing(office)) == (0, 0, (True, office.day(0)))
    await office.go_to(7, 7, 1)
    assert (await office.status_of(booking), await office.desks()) == ("cancelled", [])

    await office.send_list()
    assert await standing(office) == (False, None)


@pytest.mark.slow
@pytest.mark.parametrize("ending", ["list", "unblock", "list while blocked by hand"])
async def test_wrong_list_does_not_lose_the_date_that_an_administrator_set(office, ending):
    stays_blocked = ending == "list while blocked by hand"
    await office.send_list(adopt=True)
    await office.set_last_day(9)
    if stays_blocked:
        await office.act("block")
    await office.send_list(None, sync=True, adopt=True)
    await office.go_to(2, 12)
    if ending == "unblock":
        await office.act("unblock")
    else:
        view = await office.send_list(sync=True, adopt=True, dry=True)
        assert office.day(9) in [row["values"].get("last_day") for row in view["preview"]]
        await office.send_list(sync=True, adopt=True)
    assert await standing(office) == (stays_blocked, office.day(9))
    await office.go_to(10, 12)
    await office.send_list(sync=True, adopt=True)
    assert await standing(office) == (True, office.day(9))


@pytest.mark.slow
async def test_correct_list_after_a_wrong_one_brings_the_future_date_back(office):
    for row in ({"leaves": 9}, {"status": None}, {"leaves": 9}):
        await office.send_list(**row, sync=True, adopt=True)
    assert await standing(office) == (False, office.day(9))


@pytest.mark.parametrize(
    ("column", "cell", "has_ended"),
    [
        ("status", "suspended", False),
        ("status", "inactive", False),
        ("status", "disabled", False),
        ("status", "deactivated", False),
        ("status", "заблокирован", False),
        ("blocked", "yes", False),
        ("enabled", "no", False),
        ("user account control", "514", False),
        ("status", "terminated", True),
        ("status", "уволена", True),
        ("has left", "yes", True),
        ("currently employed", "no", True),
    ],
)
async def test_only_a_word_for_leaving_ends_the_membership(office, column, cell, has_ended):
    table = f"login,{column}\nalice,{cell}\n"
    await import_table(office.node, "people", table, answers={"block-1": "block"})
    assert await standing(office) == (True, office.day(0) if has_ended else None)


@pytest.mark.slow
@pytest.mark.parametrize("row", [{"status": "left"}, {"status": None, "sync": True}])
async def test_suspended_person_who_then_leaves_loses_the_desks(office, row):
    await office.assign()
    await office.send_list(adopt=True)
    await office.send_list("suspended")
    await office.go_to(10, 12)
    assert len(await office.desks()) == 1
    await office.send_list(**row, adopt=True)
    await office.go_to(17, 12, 1)
    assert (await standing(office), await office.desks()) == ((True, office.day(10)), [])


@pytest.mark.slow
@pytest.mark.parametrize("row", [{"status": "left"}, {"status": None, "sync": True}])
async def test_person_who_is_blocked_by_hand_and_then_leaves_gets_a_last_day_once(office, row):
    await office.send_list(adopt=True)
    assert (await office.node.post(f"{USERS}/{office.alice_id}/block", {}, office.admin)).ok
    await office.send_list(**row, adopt=True)
    await office.go_to(2, 12)
    view = await office.send_list(**row, adopt=True)
    assert (view["left"], view["changed"], await standing(office)) == (0, 0, (True, office.day(0)))


@pytest.mark.slow
@pytest.mark.parametrize("row", [{"status": "left"}, {"status": None, "sync": True}])
async def test_list_that_repeats_a_leaver_from_before_the_upgrade_changes_nothing(office, row):
    office.state.version = 10
    await office.send_list(adopt=True)
    await office.send_list(**row, adopt=True)
    office.state.version = 11
    view = await office.send_list(**row, adopt=True)
    assert (view["left"], view["changed"], await standing(office)) == (0, 0, (True, None))


@pytest.mark.slow
async def test_seven_days_do_not_run_while_a_row_about_the_leaver_waits(office):
    await office.send_list(adopt=True)
    booking = await office.book(1)
    await office.send_list("left")
    await office.go_to(3, 7)
    assert len((await office.send_list("seconded", hold=True, sync=True))["held"]) == 1
    await office.go_to(25, 7)
    assert (await office.profile())["desks_end_at"] is None
    await office.send_list("left", hold=True, sync=True)
    await office.go_to(29, 6, 59)
    assert balance(office) == 9
    await office.go_to(29, 7, 1)
    assert (await office.status_of(booking), balance(office)) == ("cancelled", 10)
    assert_valid_state(office.state)


async def test_future_date_with_an_unclear_order_of_day_and_month_is_asked_about(office):
    table = "login,leaving date\nalice,01/02/2098\n"
    view = await import_table(office.node, "people", table)
    assert [line["code"] for line in view["lines"]] == ["ambiguous-date"]
    await import_table(office.node, "people", table, date_order="dmy")
    assert await standing(office) == (False, "2098-02-01")


@pytest.mark.slow
async def test_lists_coming_date_refuses_only_staff_and_imports(office):
    await office.send_list(leaves=2)
    await office.book(5)
    for_alice = office.place(6) | {"user_id": office.alice_id}
    clerk = await create_clerk(office.node)
    for path in BOOKINGS, "/api/v1/waitlist":
        await expect_problem(await office.node.post(path, for_alice, clerk), 409, "after-last-day")
    table = f"space,seat,login,date,start,end\nhq,A1,alice,{office.day(6)},10:00,11:00\n"
    view = await import_table(office.node, "bookings", table)
    assert [line["code"] for line in view["lines"]] == ["after-last-day"]


async def test_lists_passed_date_refuses_the_member_in_previews_too(office):
    await office.send_list(leaves=0)
    await office.go_to(1, 0, 1)
    day = await office.get(f"/api/v1/spaces/hq/availability?date={office.day(3)}")
    assert {refusal["code"] for refusal in day["refusals"]} == {"after-last-day"}
    weekly = office.place(3) | {"rrule": "FREQ=WEEKLY;COUNT=2"}
    preview = await office.post(f"{SERIES}/preview", weekly, office.alice)
    assert {item["code"] for item in preview["items"]} == {"after-last-day"}


async def test_lists_date_does_not_let_a_member_with_a_coming_fixed_desk_delete_the_account(node):
    office = LeaverOffice(node)
    await office.open()
    await office.assign(first=3)
    await office.send_list(leaves=1)
    headers = {"Authorization": f"Bearer {office.alice}"}
    response = await node.client.delete(ME, json={"password": PASSWORD}, headers=headers)
    await expect_problem(response, 409, "invoice-open")
