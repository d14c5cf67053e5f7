"""Later news undoes a last day, and a member reads only the date that an administrator has set."""

from datetime import date

import pytest

from deskraft.node.delivery.cloudevents import to_public_event
from deskraft.node.delivery.mail.staff_lists import administrator_demoted
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from tests.api.conftest import expect_problem
from tests.api.support.imports import assert_valid_state, import_table
from tests.api.support.leavers import OTHERS, open_office
from tests.api.support.paths import BOOKINGS, EXPORT, PASSES, USERS, WEEK

SYNC = {"sync": True, "adopt": True}
DESKS = "/api/v1/spaces/hq/assignments"


@pytest.fixture
async def office(node):
    office = await open_office(node)
    await office.send_list(adopt=True)
    await office.assign()
    return office


async def standing(office):
    profile = await office.profile()
    return bool(profile["blocked_at"]), profile["last_day"]


async def bell(office, token=""):
    items = (await office.get("/api/v1/me/inbox", token))["items"]
    return [(item["type"].removeprefix("deskraft."), item["data"].get("last_day")) for item in items]


async def send_statuses(office, status):
    """Import a list that has no column for a leaving date."""
    table = "login,status\n" + OTHERS.replace(",\n", "\n") + f"alice,{status}\n"
    assert (await import_table(office.node, "people", table, **SYNC))["lines"] == []


# --- later news ---


@pytest.mark.parametrize("versions", [(11, 11), (11, 12), (12, 12)])
@pytest.mark.parametrize("last_day", [None, 30])
async def test_suspended_row_stops_the_seven_days_of_a_missing_person(office, versions, last_day):
    office.state.version = versions[0]
    await office.set_last_day(last_day)
    await office.send_list(None, **SYNC)
    office.state.version = versions[1]
    await office.go_to(1, 7)
    assert (await office.send_list("suspended", **SYNC))["changed"] == 1
    assert (await office.send_list("suspended", **SYNC))["changed"] == 0
    await office.go_to(10, 7)
    assert await standing(office) == (True, last_day and office.day(last_day))
    assert len(await office.desks()) == 1


@pytest.mark.slow
async def test_second_suspension_stops_the_seven_days_too(office):
    for status in ("suspended", None, "suspended"):
        await office.send_list(status, **SYNC)
    assert await standing(office) == (True, None)


@pytest.mark.slow
@pytest.mark.parametrize("setter", ["status", "past date", "coming date", "administrator"])
async def test_suspended_row_changes_no_date_that_was_set_otherwise(office, setter):
    if setter == "administrator":
        await office.set_last_day(0)
    else:
        row = {"status": ("left",), "past date": ("", -3), "coming date": ("", 0)}[setter]
        await office.send_list(*row)
    await office.send_list(None, **SYNC)
    await office.go_to(2, 7)
    await send_statuses(office, "suspended")
    await office.go_to(10, 7)
    assert (await standing(office), await office.desks()) == ((True, office.day(0)), [])


@pytest.mark.slow
@pytest.mark.parametrize("status", ["suspended", "active"])
async def test_list_without_dates_gives_back_the_date_that_being_missing_replaced(office, status):
    await office.send_list(leaves=30)
    await office.send_list(None, **SYNC)
    await send_statuses(office, status)
    assert await standing(office) == (status == "suspended", office.day(30))


@pytest.mark.slow
@pytest.mark.parametrize("is_blocked_first", [False, True])
async def test_list_starts_no_seven_days_after_an_unblock_and_a_block_by_hand(office, is_blocked_first):
    if is_blocked_first:
        await office.act("block")
    await office.send_list(None, **SYNC)
    await office.act("unblock")
    await office.act("block")
    await office.send_list(None, **SYNC)
    assert await standing(office) == (True, None)
    await office.send_list("left", **SYNC)
    assert await standing(office) == (True, office.day(0))


@pytest.mark.slow
@pytest.mark.parametrize(("version", "last_day"), [(11, 90), (12, 90), (12, None)])
@pytest.mark.parametrize("status", ["", "active"])
async def test_lists_old_date_does_not_end_a_prolonged_membership(office, version, last_day, status):
    office.state.version = version
    await office.send_list(leaves=2)
    await office.set_last_day(last_day)
    for days in (3, 4):
        await office.go_to(days, 7)
        assert (await office.send_list(status, leaves=2, **SYNC))["changed"] == 0
        assert await standing(office) == (False, last_day and office.day(last_day))


@pytest.mark.slow
@pytest.mark.parametrize("row", [("", 1), ("left", 2), (None,)])
async def test_other_news_ends_a_prolonged_membership_until_it_is_corrected(office, row):
    await office.send_list(leaves=2)
    await office.set_last_day(90)
    await office.go_to(3, 7)
    await office.send_list(*row, **SYNC)
    assert await standing(office) == (True, office.day(3))
    await office.send_list("", 2, **SYNC)
    assert await standing(office) == (False, office.day(90))


@pytest.mark.parametrize("is_listed_first", [False, True])
@pytest.mark.parametrize(("own_day", "last_day"), [(2, 5), (5, None), (9, None)])
async def test_clearing_an_earlier_date_does_not_overrule_the_lists(
    office, is_listed_first, own_day, last_day
):
    if is_listed_first:
        await office.send_list(leaves=5)
    await office.set_last_day(own_day)
    await office.send_list(leaves=5)
    await office.set_last_day(None)
    await office.send_list(leaves=5)
    assert await standing(office) == (False, last_day and office.day(last_day))
    await office.go_to(7, 7)
    await office.send_list("", 5)
    assert await standing(office) == (bool(last_day), last_day and office.day(last_day))


async def test_lists_date_ends_a_membership_that_an_administrator_only_shortened(office):
    await office.send_list(leaves=5)
    await office.set_last_day(1)
    await office.go_to(3, 7)
    await office.act("unblock")
    await office.go_to(6, 7)
    await office.send_list("", 5)
    assert await standing(office) == (True, office.day(6))


@pytest.mark.slow
async def test_old_date_with_an_unclear_order_is_recognised_without_a_question(office):
    days = (date(office.today.year + 1, 1, 2) - office.today).days
    await office.send_list(leaves=days)
    await office.set_last_day(200)
    await office.go_to(days + 40, 7)
    table = f"login,leaving date\nalice,01/02/{office.today.year + 1}\n"
    assert (await import_table(office.node, "people", table))["lines"] == []
    assert await standing(office) == (False, office.day(200))
    await import_table(office.node, "people", table, date_order="dmy")
    assert await standing(office) == (True, office.day(days + 40))


@pytest.mark.parametrize("status", ["suspended", None])
@pytest.mark.parametrize("is_back_on", [2, 4])
async def test_list_that_lifts_its_block_does_not_clear_an_administrators_date(office, status, is_back_on):
    await office.set_last_day(2)
    await office.send_list(status, **SYNC)
    await office.go_to(is_back_on, 7)
    await office.send_list(**SYNC)
    assert await standing(office) == (is_back_on > 2, office.day(2))
    await office.go_to(5, 7)
    await office.send_list(**SYNC)
    assert await standing(office) == (True, office.day(2))


@pytest.mark.slow
async def test_lists_date_blocks_a_day_later_and_refuses_bookings_meanwhile(office):
    await office.send_list(leaves=1)
    await office.go_to(2, 7)
    await expect_problem(
        await office.node.post(BOOKINGS, office.place(2), office.alice), 409, "after-last-day"
    )
    await office.go_to(2, 23, 59)
    assert await standing(office) == (False, office.day(1))
    await office.go_to(3, 0, 1)
    assert await standing(office) == (True, office.day(1))


async def test_list_that_repeats_the_past_date_blocks_at_once(office):
    await office.send_list(leaves=1)
    await office.go_to(2, 7)
    await office.send_list("", 1)
    assert await standing(office) == (True, office.day(1))


async def test_booking_after_the_last_day_can_change_seats(office):
    booking = await office.book(5)
    await office.set_last_day(2)
    tag = (await office.node.get(booking, office.alice)).headers["ETag"]
    moved = await office.node.post(f"{booking}/move", {"seat_id": "A2"}, office.alice, **{"If-Match": tag})
    assert (moved.status, (await office.get(booking))["seat_id"]) == (200, "A2")


@pytest.mark.slow
async def test_repeating_a_lists_date_tells_nobody_and_leaves_the_renewal_to_the_list(office):
    await office.send_list(leaves=2)
    path, body = f"{office.person}/last-day", {"last_day": office.day(2)}
    await expect_problem(await office.node.post(path, body, office.alice), 403, "forbidden")
    await office.set_last_day(2)
    assert ((await office.get("/api/v1/me")).get("last_day"), await bell(office)) == (None, [])
    await office.send_list(leaves=200)
    await office.go_to(5, 7)
    assert await standing(office) == (False, office.day(200))


async def test_repeating_a_lists_date_does_not_hide_a_reused_key(office):
    path = f"{office.person}/last-day"
    assert (await office.node.post(path, {"last_day": None}, office.admin, Idempotency_Key="once")).ok
    await office.send_list(leaves=2)
    again = await office.node.post(path, {"last_day": office.day(2)}, office.admin, Idempotency_Key="once")
    await expect_problem(again, 422, "key-reused")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("table", "is_expected"),
    [
        ("{export}", False),
        ("login,id,email\nbob,{bob_id},\n", False),
        ("login,id\nbob,17\n", True),
        ("login,id,employee id\nbob,17,E17\n", True),
    ],
)
async def test_list_blocks_somebody_missing_unless_only_an_export_named_them(office, table, is_expected):
    export = await (await office.node.get(f"{EXPORT}?what=people", office.admin)).text()
    if table != "{export}":
        table += "alice\n" + OTHERS.replace(",active,", "")
    view = await import_table(
        office.node, "people", table.format(export=export, bob_id=office.bob_id), **SYNC
    )
    assert view["lines"] == []
    await office.send_list(sync=True)
    assert bool((await office.get(f"{USERS}/{office.bob_id}", office.admin))["blocked_at"]) == is_expected


# --- roles ---


@pytest.mark.parametrize(
    ("by_list", "days", "staff_of"), [(False, 6, ["hq"]), (False, 9, []), (True, 20, ["hq"])]
)
async def test_unblocking_gives_back_the_staff_role(office, by_list, days, staff_of):
    await office.act("staff", {"staff_of": ["hq"]})
    await (office.send_list(leaves=0) if by_list else office.set_last_day(0))
    await office.go_to(days, 7)
    await office.act("unblock")
    assert (await office.profile())["staff_of"] == staff_of


@pytest.mark.slow
@pytest.mark.parametrize(
    ("meanwhile", "staff_of"),
    [
        ("", ["berlin", "hq"]),
        ("dismissed", []),
        ("blocked", []),
        ("retired", ["hq"]),
        ("evicted", []),
        ("freed", []),
    ],
)
async def test_upgrade_finds_the_role_of_somebody_within_the_seven_days(office, meanwhile, staff_of):
    office.state.version = 11
    await office.act("staff", {"staff_of": ["york"]})
    await office.act("staff", {"staff_of": ["berlin", "hq"]})
    if meanwhile == "evicted":
        del office.state.audit._records[office.state.audit.count]
    await office.set_last_day(0)
    if meanwhile == "dismissed":
        await office.act("staff", {"staff_of": []})
    if meanwhile == "blocked":
        await office.act("block")
    await office.go_to(9 if meanwhile == "freed" else 2, 7)
    for retired in (True, False) if meanwhile == "retired" else ():
        assert (await office.node.patch("/api/v1/admin/spaces/berlin", {"retired": retired}, office.admin)).ok
    terms = {"scope": "", "key": None, "fingerprint": b"", "session_id": "", "timeout_seconds": 1.0}
    assert (await office.node.replica.execute(RaiseVersion(12), **terms)).ok
    assert (await office.profile())["staff_of"] == []
    await office.act("unblock")
    assert (await office.profile())["staff_of"] == staff_of


@pytest.mark.slow
async def test_role_in_a_space_that_was_retired_meanwhile_does_not_return(office):
    await office.act("staff", {"staff_of": ["berlin", "hq"]})
    await office.set_last_day(0)
    await office.go_to(2, 7)
    assert (await office.node.patch("/api/v1/admin/spaces/berlin", {"retired": True}, office.admin)).ok
    await office.act("unblock")
    assert (await office.profile())["staff_of"] == ["hq"]


@pytest.mark.slow
async def test_other_administrators_are_told_when_a_list_unblocks_one_as_a_member(office):
    await office.act("promote")
    await office.send_list("left")
    await office.send_list()
    item = (await office.get("/api/v1/me/inbox", office.admin))["items"][0]
    assert (item["type"], item["name"]) == ("deskraft.user.administrator-demoted", "alice")
    assert administrator_demoted(office.state, office.alice_id, "en").subject.startswith("alice is back")
    await office.act("promote")
    assert administrator_demoted(office.state, office.alice_id, "en") is None


# --- what the member reads ---


async def test_lists_date_is_shown_to_staff_but_is_in_no_event_of_the_member(office):
    since = office.state.feed.last
    await office.send_list(leaves=2)
    events = [to_public_event(event) for _, _, event in office.state.feed.after(since, 100)]
    assert [event.users for event in events if event.type.endswith("last-day-set")] == [()]
    (desk,) = await office.desks()
    assert (desk["until"], desk["holders_last_day"]) == (None, office.day(2))


@pytest.mark.parametrize("is_listed_first", [False, True])
async def test_member_is_told_an_administrators_date_and_is_promised_nothing_later(office, is_listed_first):
    await office.post(
        PASSES, {"user_id": office.alice_id, "unit": "day", "amount": 4, "repeat": "monthly"}, status=201
    )
    if is_listed_first:
        await office.send_list(leaves=2)
        await office.set_last_day(None)
    await office.set_last_day(2)
    assert (await office.get("/api/v1/me"))["last_day"] == office.day(2)
    assert await bell(office) == [("user.last-day-set", office.day(2))]
    (desk,) = (await office.get("/api/v1/assignments"))["items"]
    assert (desk["until"], desk["holders_last_day"]) == (office.day(2), office.day(2))
    assert (await office.get("/api/v1/me/passes"))["balances"][0]["plan"]["ends"]
    days = (await office.get(f"{WEEK}?space_id=hq"))["days"]
    assert [day["date"] for day in days if day.get("fixed_desk")] == [office.day(n) for n in range(3)]
    assert {day["refusal"]["code"] for day in days[3:]} == {"after-last-day"}

    await office.set_last_day(None)
    assert (await bell(office))[0] == ("user.last-day-set", None)
    assert (await office.get("/api/v1/assignments"))["items"][0]["until"] is None


# --- succession ---


async def assign_to_bob(office, first, seat="B1", **terms):
    body = {"seat_id": seat, "user_id": office.bob_id, "from": office.day(first)}
    return await office.node.post(DESKS, body | terms, office.admin)


@pytest.mark.slow
@pytest.mark.parametrize("first", [4, 30])
async def test_successor_shortens_a_leavers_desk_which_tells_the_leaver(office, first):
    await office.send_list(leaves=3)
    await expect_problem(await assign_to_bob(office, 3), 409, "seat-assigned")
    assert (await assign_to_bob(office, first)).status == 201
    assert await bell(office) == [("assignment.shortened", None)]
    await office.send_list()
    assert [desk["until"] for desk in await office.desks()] == [office.day(first - 1)]
    assert_valid_state(office.state)


async def test_successor_on_one_weekday_takes_nothing_before_the_last_day(office):
    await office.set_last_day(3)
    weekday = f"{date.fromisoformat(office.day(5)):%a}".lower()
    assert (await assign_to_bob(office, 1, weekdays=[weekday])).status == 201
    await office.set_last_day(None)
    assert [desk["until"] for desk in await office.desks()] == [office.day(3)]


@pytest.mark.slow
async def test_successor_replaces_a_leavers_desk_that_would_begin_later(office):
    await office.assign("A2", first=20)
    await office.set_last_day(3)
    assert (await assign_to_bob(office, 10, "A2")).status == 201
    assert [desk["seat_id"] for desk in await office.desks()] == ["B1"]
    assert_valid_state(office.state)


async def test_imported_successor_shortens_a_leavers_desk_after_a_warning(office):
    await office.set_last_day(3)
    view = await import_table(
        office.node, "assignments", f"space,seat,login,from\nhq,B1,bob,{office.day(10)}\n"
    )
    assert (view["added"], [warning["code"] for warning in view["warnings"]]) == (1, ["desk-succeeded"])
    await office.set_last_day(None)
    assert [desk["until"] for desk in await office.desks()] == [office.day(9)]


async def test_plan_that_would_start_after_the_last_day_is_refused(office):
    await office.set_last_day(3)
    plan = {"user_id": office.alice_id, "unit": "day", "amount": 4, "repeat": "monthly"}
    response = await office.node.post(PASSES, plan | {"starts_on": office.day(4)}, office.admin)
    await expect_problem(response, 409, "after-last-day")
    await office.post(PASSES, plan | {"starts_on": office.day(3)}, status=201)
