"""The month's end report: booked hours, charges and no-shows by person."""

import io

import openpyxl
import pytest

from deskraft.api.booking.reports import people_tally
from deskraft.node.delivery.mail.monthly_report import report_of
from deskraft.statemachine import gates
from deskraft.statemachine.booking.passes import store
from deskraft.statemachine.versions import VERSION
from deskraft.wire.people_report import UsageView
from deskraft.wire.spaces import WEEKDAYS
from tests.api.conftest import expect_problem
from tests.api.support.accounts import erase_account
from tests.api.support.paths import HQ
from tests.api.support.responses import expect_ok

REPORT = "/api/v1/admin/reports/people"


def path(office, first=1, last=5):
    return f"{REPORT}?from={office.day(first)}&to={office.day(last)}"


async def rows(office, first=1, last=5, more=""):
    """Return each row's name with its figures that are not zero, and check the totals."""
    report = await office.get(path(office, first, last) + more, office.admin)
    names = UsageView.__struct_fields__
    assert report["total"] == {name: sum(row[name] for row in report["rows"]) for name in names}
    return [(row["name"], {name: row[name] for name in names if row[name]}) for row in report["rows"]]


async def is_incomplete(office, first, last):
    return (await office.get(path(office, first, last), office.admin))["charges_incomplete"]


async def test_rows_have_hours_net_charges_and_no_shows(office):
    await expect_ok(await office.node.patch(f"{HQ}/seats/B1", {"kind": "room", "capacity": 4}, office.admin))
    await office.post(HQ + "/checkin", {"grace_minutes": 15})
    await office.grant(9, group_id="team")
    await office.grant(9, unit="room_hour")
    await office.book(1, token=office.bob)
    await office.book(2, slots=3)
    await office.book(2, 15, "B1", slots=2)
    await office.post(await office.book(3) + "/cancel", token=office.alice)
    await office.post(await office.book(4) + "/move", {"date": office.day(6), "time": "10:00"}, office.alice)
    for hour in (10, 12):
        await office.book(5, hour, token=office.admin, guest={"name": "Ada"})
    for minute in (0, 16, 40):
        await office.go_to(1, 10, minute)
    assert await rows(office) == [
        ("alice", {"desk_hours": 3, "room_hours": 2, "charged_room_hours": 2, "charged_days": 1}),
        ("bob", {"charged_days": 1, "no_shows": 1}),
        ("Ada", {"desk_hours": 2}),
    ]
    assert await rows(office, 3, 4) == []
    assert await rows(office, 6, 6) == [("alice", {"desk_hours": 1, "charged_days": 1})]
    assert await rows(office, more="&space_id=berlin") == []


async def test_hours_and_charges_of_a_night_are_split_at_local_midnight(office):
    always = {day: {"opens": "00:00", "closes": "24:00"} for day in WEEKDAYS}
    await office.set(hours=always, policy={"desks_by_hour": True})
    await office.grant(10, unit="desk_hour")
    night = await office.book(5, 22, slots=5)
    assert await rows(office, 1, 5) == [("alice", {"desk_hours": 2, "charged_desk_hours": 2})]
    assert await rows(office, 6, 9) == [("alice", {"desk_hours": 3, "charged_desk_hours": 3})]
    await office.post(night + "/move", {"date": office.day(7), "time": "10:00"}, office.alice)
    assert await rows(office, 1, 5) == []
    assert await rows(office, 6, 9) == [("alice", {"desk_hours": 5, "charged_desk_hours": 5})]


async def test_erased_members_and_guests_without_names_share_one_row(office):
    await office.grant(2, group_id="team")
    await office.book(1, slots=2)
    await office.book(2, token=office.bob)
    for day, name in ((3, "Ada"), (4, "Ben")):
        await office.book(day, token=office.admin, guest={"name": name})
    await office.go_to(40, 10)
    assert (await erase_account(office.node, office.alice)).status == 204
    assert await rows(office) == [
        ("bob", {"desk_hours": 1, "charged_days": 1}),
        ("", {"desk_hours": 4, "charged_days": 1}),
    ]


@pytest.mark.slow
async def test_report_beyond_retention_has_no_names_and_says_that_charges_are_missing(office):
    await office.set(keep_history_months=1)
    await office.grant(1)
    await office.book(1, slots=2)
    assert not await is_incomplete(office, 1, 5)
    for day in (20, 70):
        await office.go_to(day, 10)
    assert await rows(office) == [("", {"desk_hours": 2})]
    assert await is_incomplete(office, 1, 5)
    assert not await is_incomplete(office, 60, 70)


async def test_charge_made_long_ahead_counts_while_its_date_is_retained(office):
    await office.set(keep_history_months=1)
    await office.grant(1)
    await office.book(60)
    for day in (70, 75):
        await office.go_to(day, 10)
    assert await rows(office, 55, 65) == [("alice", {"desk_hours": 1, "charged_days": 1})]
    await office.go_to(100, 10)
    assert await rows(office, 55, 65) == [("", {"desk_hours": 1})]
    assert await is_incomplete(office, 55, 65)


@pytest.mark.parametrize("keeps_date", [True, False])
async def test_retention_warns_of_an_early_booking_only_if_its_own_charge_lost_its_date(
    office, monkeypatch, keeps_date
):
    if not keeps_date:
        monkeypatch.setattr(gates, "CHARGE_KEEPS_RETAINED_DATE", VERSION + 1)
    await office.set(keep_history_months=1, policy={"desks_by_hour": True})
    await office.grant(9, unit="desk_hour")
    await office.book(60)
    await office.book(1)
    await office.go_to(59, 10)
    await office.book(60, 15)
    for day in (70, 75):
        await office.go_to(day, 10)
    charged = 2 if keeps_date else 1
    assert await rows(office, 55, 65) == [("alice", {"desk_hours": 2, "charged_desk_hours": charged})]
    assert await is_incomplete(office, 55, 65) is not keeps_date
    assert await is_incomplete(office, 1, 5)


@pytest.mark.parametrize("moves_away", [False, True])
async def test_report_warns_of_a_carried_charge_however_early_it_was_made(office, monkeypatch, moves_away):
    await office.grant(9)
    with monkeypatch.context() as patch:
        patch.setattr(store, "MAX_LEDGER_LINES_PER_HOLDER", 2)
        early = await office.book(90)
        await office.book(1)
    await office.go_to(2, 10)
    await office.book(3)
    if moves_away:
        await office.post(early + "/move", {"date": office.day(99), "time": "10:00"}, office.alice)
    assert await is_incomplete(office, 85, 95)
    assert not await is_incomplete(office, 3, 5)


async def test_report_warns_of_a_charge_that_a_full_ledger_has_deleted(office, monkeypatch):
    for module in (store, people_tally):
        monkeypatch.setattr(module, "MAX_LEDGER_LINES", 2)
    await office.grant(1)
    await office.book(1)
    assert not await is_incomplete(office, 1, 5)
    for unit in ("day", "room_hour"):
        await office.grant(1, unit=unit, user_id=office.bob_id)
    assert await rows(office) == [("alice", {"desk_hours": 1})]
    assert await is_incomplete(office, 1, 5)


@pytest.mark.slow
async def test_workbook_has_numbers_and_keeps_names_as_text(office):
    await office.book(1, slots=2, token=office.admin, guest={"name": "=1+1"})
    response = await office.node.get(path(office) + "&format=xlsx", office.admin)
    sheet = openpyxl.load_workbook(io.BytesIO(await response.read())).active
    row = dict(zip(*sheet.values, strict=True))
    assert (row["name"], row["kind"], row["desk_hours"], sheet["A2"].data_type) == ("=1+1", "guest", 2, "s")


async def test_report_is_for_administrators_and_refuses_bad_parameters(office):
    node = office.node
    staff = await node.post(f"/api/v1/admin/users/{office.bob_id}/staff", {"staff_of": ["hq"]}, office.admin)
    assert staff.status == 204
    for token in (office.alice, office.bob):
        await expect_problem(await node.get(path(office), token), 403, "forbidden")
    for last in (0, 400):
        await expect_problem(await node.get(path(office, 1, last), office.admin), 422, "invalid-parameter")
    await expect_problem(await node.get(path(office) + "&space_id=moon", office.admin), 422, "unknown-space")


async def test_monthly_email_has_the_hours_of_months_end(office):
    await office.grant(3)
    for day in 1, 2, 3:
        await office.book(day, slots=9)
    desk = {"seat_id": "A2", "user_id": office.bob_id, "from": office.day(1)}
    await office.post("/api/v1/spaces/hq/assignments", desk, status=201)
    assert (await office.get(path(office, 0, 8), office.admin))["total"]["desk_hours"] == 27
    replica = office.node.replica
    (admin_id,) = replica.state.accounts.administrators
    email = await report_of(replica.state, replica.archive, admin_id, "en", 12 * 2026 + 10)
    assert ", 27 hours;" in email.facts[0].value
