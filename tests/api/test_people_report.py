"""The month's end report: booked hours, charges and no-shows by person."""

import io

import openpyxl

from deskraft.wire.people_report import UsageView
from deskraft.wire.spaces import WEEKDAYS
from tests.api.conftest import expect_problem
from tests.api.test_admin_spaces import HQ, good
from tests.api.test_passes import office
from tests.api.test_people import erase

__all__ = ["office"]

REPORT = "/api/v1/admin/reports/people"


def path(office, first=1, last=5):
    return f"{REPORT}?from={office.day(first)}&to={office.day(last)}"


async def rows(office, first=1, last=5, more=""):
    """Return each row's name with its figures that are not zero, and check the totals."""
    report = await office.get(path(office, first, last) + more, office.admin)
    names = UsageView.__struct_fields__
    assert report["total"] == {name: sum(row[name] for row in report["rows"]) for name in names}
    return [(row["name"], {name: row[name] for name in names if row[name]}) for row in report["rows"]]


async def test_rows_have_hours_net_charges_and_no_shows(office):
    await good(await office.node.patch(f"{HQ}/seats/B1", {"kind": "room", "capacity": 4}, office.admin))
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
    assert (await erase(office.node, office.alice)).status == 204
    assert await rows(office) == [
        ("bob", {"desk_hours": 1, "charged_days": 1}),
        ("", {"desk_hours": 4, "charged_days": 1}),
    ]


async def test_report_beyond_retention_has_no_names_and_says_that_charges_are_missing(office):
    await office.set(keep_history_months=1)
    await office.grant(1)
    await office.book(1, slots=2)
    assert not (await office.get(path(office), office.admin))["charges_incomplete"]
    for day in (20, 70):
        await office.go_to(day, 10)
    assert await rows(office) == [("", {"desk_hours": 2})]
    assert (await office.get(path(office), office.admin))["charges_incomplete"]
    assert not (await office.get(path(office, 60, 70), office.admin))["charges_incomplete"]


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
