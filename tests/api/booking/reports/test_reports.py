"""Tests for occupancy and booking reports, including 23- and 25-hour days and time zones with half-hour offsets."""

import csv
import io
import random
from datetime import date, datetime, timedelta
from typing import Any
from zoneinfo import ZoneInfo

import pytest

from deskraft.api.booking.reports import utilisation, utilisation_tally
from deskraft.statemachine.record import CELL_SECONDS
from scripts.tools.seeds import seed_of_run
from tests.api.conftest import Node, expect_problem

PATH = "/api/v1/admin/reports/occupancy"


async def book(node: Node, token: str, space: str, seat: str, starts_at: str, slots: int = 1) -> str:
    body = {"space_id": space, "seat_id": seat, "starts_at": starts_at, "slots": slots}
    answer = await node.post("/api/v1/bookings", body, token)
    assert answer.status == 201, await answer.text()
    return str((await answer.json())["id"])


async def report(node: Node, query: str) -> dict[str, Any]:
    answer = await node.get(f"{PATH}?{query}", await node.admin())
    assert answer.status == 200, await answer.text()
    view: dict[str, Any] = await answer.json()
    return view


async def test_occupancy_report_requires_admin(node: Node) -> None:
    query = f"{PATH}?space_id=hq&from=2026-12-01&to=2026-12-01"
    await expect_problem(await node.get(query), 401, "unauthenticated")
    await expect_problem(await node.get(query, await node.user()), 403, "forbidden")


async def test_every_report_grouping_has_the_same_total_minutes(node: Node) -> None:
    token = await node.user()
    await book(node, token, "hq", "A1", "2026-12-01T10:00:00+03:00", 2)
    await book(node, token, "hq", "B1", "2026-12-02T21:00:00+03:00")
    given_up = await book(node, token, "hq", "A2", "2026-12-01T10:00:00+03:00")
    await node.post(f"/api/v1/bookings/{given_up}/cancel", {}, token)
    span = "space_id=hq&from=2026-12-01&to=2026-12-03"
    for by in ("day", "hour", "seat", "space", "weekday-hour"):
        view = await report(node, f"{span}&by={by}")
        assert (view["taken_minutes"], view["open_minutes"]) == (180, 3 * 4 * 14 * 60)
        assert sum(row["taken_minutes"] for row in view["rows"]) == 180, by
        assert sum(row["open_minutes"] for row in view["rows"]) == view["open_minutes"], by
    rows = {row["key"]: row for row in (await report(node, f"{span}&by=hour"))["rows"]}
    assert {key: row["taken_minutes"] for key, row in rows.items() if row["taken_minutes"]} == {
        "10": 60,
        "11": 60,
        "21": 60,
    }
    assert rows["07"]["share"] is None and rows["10"]["share"] == round(60 / (3 * 4 * 60), 4)
    days = {row["key"]: row["taken_minutes"] for row in (await report(node, span))["rows"]}
    assert days == {"2026-12-01": 120, "2026-12-02": 60, "2026-12-03": 0}
    seats = {row["key"]: row["taken_minutes"] for row in (await report(node, f"{span}&by=seat"))["rows"]}
    assert seats == {"A1": 120, "A2": 0, "A3": 0, "B1": 60}
    heat = {row["key"]: row for row in (await report(node, f"{span}&by=weekday-hour"))["rows"]}
    assert len(heat) == 168 and heat["2-10"]["taken_minutes"] == 60  # 2026-12-01 is a Tuesday
    assert (heat["2-10"]["weekday"], heat["2-10"]["hour"]) == (2, 10)


@pytest.mark.parametrize(
    ("day", "hours"),
    [("2027-03-28", 23), ("2026-10-25", 25), ("2026-12-01", 24)],
    ids=["short", "long", "usual"],
)
async def test_report_counts_open_minutes_on_23_and_25_hour_days(node: Node, day: str, hours: int) -> None:
    node.replica.set_clock("2026-10-01T00:00:00+00:00")
    view = await report(node, f"space_id=berlin&from={day}&to={day}&by=hour")
    assert view["open_minutes"] == 2 * hours * 60
    opened = {row["key"]: row["open_minutes"] // 2 for row in view["rows"]}
    assert opened["02"] == {23: 0, 24: 60, 25: 120}[hours]
    assert opened["03"] == 60


async def test_occupied_minutes_are_attributed_to_local_hour(node: Node) -> None:
    """Compare the report with a naive count per five-minute cell, in a zone with a half-hour offset and DST shift."""
    rng = random.Random(seed_of_run())
    state, zone = node.replica.state, ZoneInfo("Australia/Lord_Howe")
    days = state.occupancy.seat("howe", "L1")
    assert days is not None
    first = date(2026, 10, 1)
    begin = int(datetime(2026, 9, 30, tzinfo=zone).timestamp()) // CELL_SECONDS
    expected: dict[tuple[date, int], int] = {}
    at = begin
    while at < begin + 12 * 288:
        end = at + rng.randrange(1, 200)
        if rng.random() < 0.5:
            assert state.occupancy.claim(days, at, end)
            for cell in range(at, end):
                shown = datetime.fromtimestamp(cell * CELL_SECONDS, zone)
                expected[shown.date(), shown.hour] = expected.get((shown.date(), shown.hour), 0) + 5
        at = end
    counted = await utilisation_tally.tally_of(
        state, node.replica.archive, state.spaces.by_id["howe"], first, 7, hourly=True
    )
    for number in range(7):
        day = first + timedelta(days=number)
        for hour in range(24):  # The range is seven days long, so each weekday corresponds to one date.
            assert counted.cells[day.weekday()][hour].taken_minutes == expected.get((day, hour), 0), (
                day,
                hour,
            )
        assert counted.days[number].taken_minutes == sum(expected.get((day, hour), 0) for hour in range(24))


async def test_invalid_or_oversized_occupancy_report_is_rejected(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    admin = await node.admin()

    async def refused(query: str, status: int, code: str) -> dict[str, Any]:
        return await expect_problem(await node.get(f"{PATH}?{query}", admin), status, code)

    await refused("space_id=hq&from=2026-12-02&to=2026-12-01", 422, "invalid-parameter")
    await refused("space_id=hq&from=2026-01-01&to=2027-01-02", 422, "invalid-parameter")
    await refused("from=2026-12-01&to=2026-12-01", 422, "invalid-parameter")
    await refused("space_id=nowhere&from=2026-12-01&to=2026-12-01", 422, "unknown-space")
    monkeypatch.setattr(utilisation, "MAX_REPORT_SEAT_DAYS", 7)
    problem = await refused("space_id=hq&from=2026-12-01&to=2026-12-02", 422, "report-too-large")
    assert problem["limit"] == 7


async def test_report_by_space_covers_all_spaces_in_json_and_csv(node: Node) -> None:
    token = await node.user()
    await book(node, token, "kolkata", "K1", "2026-12-01T09:30:00+05:30", 3)
    view = await report(node, "from=2026-12-01&to=2026-12-01&by=space")
    assert {row["key"]: row["taken_minutes"] for row in view["rows"]} == {
        "hq": 0, "berlin": 0, "kolkata": 90, "howe": 0, "york": 0,
    }  # fmt: skip
    assert view["space_id"] is None and view["timezone"] is None
    answer = await node.get(f"{PATH}?from=2026-12-01&to=2026-12-01&by=space&format=csv", await node.admin())
    assert answer.content_type == "text/csv"
    rows = list(csv.DictReader(io.StringIO(await answer.text())))
    assert [row["key"] for row in rows] == ["hq", "berlin", "kolkata", "howe", "york"]
    assert rows[0]["label"] == "Коворкинг" and rows[2]["taken_minutes"] == "90"


# --- The bookings report ------------------------------------------------------------------------------------------


async def numbers(node: Node, query: str) -> dict[str, Any]:
    answer = await node.get(
        f"/api/v1/admin/reports/bookings?from=2026-12-01&to=2026-12-02&{query}", await node.admin()
    )
    assert answer.status == 200, await answer.text()
    view: dict[str, Any] = await answer.json()
    return view


def summarise(view: dict[str, Any], *names: str) -> dict[str, tuple[int, ...]]:
    return {
        row["key"]: tuple(row[name] for name in names)
        for row in view["rows"]
        if any(row[name] for name in names)
    }


@pytest.mark.slow
async def test_bookings_report_counts_people_cancellations_and_no_shows(node: Node) -> None:
    """The clock starts at noon on 2026-11-22, so a booking for 1 December is made nine days ahead."""
    admin = await node.admin()
    ann, bob = await node.user("ann"), await node.user("bob")
    bob_id = (await (await node.get("/api/v1/me", bob)).json())["id"]
    await node.post("/api/v1/admin/groups", {"id": "founders", "name": "Founders"}, admin)
    await node.post("/api/v1/admin/groups/founders/members", {"add": [bob_id]}, admin)
    await node.patch("/api/v1/admin/spaces/hq/seats/A1", {"zone": "attic"}, admin)
    await node.post("/api/v1/admin/spaces/hq/checkin", {"grace_minutes": 15}, admin)
    await book(node, ann, "hq", "A1", "2026-12-01T10:00:00+03:00", 2)
    given_up = await book(node, ann, "hq", "A2", "2026-12-01T10:00:00+03:00")
    await node.post(f"/api/v1/bookings/{given_up}/cancel", {}, ann)
    node.replica.set_clock("2026-12-01T06:50:00+00:00")
    ann, bob = [str((await node.tokens(login))["access_token"]) for login in ("ann", "bob")]
    mine = (await (await node.get("/api/v1/bookings?status=confirmed", ann)).json())["items"][0]["id"]
    assert (await node.post(f"/api/v1/bookings/{mine}/checkin", {}, ann)).status == 200
    # Bob never checks in, so this booking becomes a no-show.
    await book(node, bob, "hq", "A3", "2026-12-01T10:00:00+03:00")
    await book(node, bob, "hq", "A3", "2026-12-02T10:00:00+03:00")
    await book(node, bob, "hq", "B1", "2026-12-03T10:00:00+03:00")  # This date is outside the report's range.
    node.replica.set_clock("2026-12-01T07:15:00+00:00")
    await node.tokens("ann")  # Any log entry advances the state machine's clock.

    view = await numbers(node, "space_id=hq")
    total = {name: view["total"][name] for name in ("bookings", "people", "minutes", "cancelled", "no_shows")}
    assert total == {"bookings": 2, "people": 2, "minutes": 180, "cancelled": 1, "no_shows": 1}
    assert summarise(view, "bookings", "people") == {"2026-12-01": (1, 1), "2026-12-02": (1, 1)}
    assert summarise(await numbers(node, "by=group"), "bookings", "no_shows") == {
        "": (1, 0),
        "founders": (1, 1),
    }
    assert summarise(await numbers(node, "by=zone&space_id=hq"), "minutes") == {"": (60,), "attic": (120,)}
    assert summarise(await numbers(node, "by=seat&space_id=hq"), "bookings") == {"A1": (1,), "A3": (1,)}
    assert summarise(await numbers(node, "by=space"), "bookings") == {"hq": (2,)}
    leads = await numbers(node, "by=lead")
    assert summarise(leads, "bookings") == {"three-days": (1,), "month": (1,)}
    assert leads["total"]["lead_hours"] == 24 and len(leads["rows"]) == 6
    text = await (
        await node.get(
            "/api/v1/admin/reports/bookings?from=2026-12-01&to=2026-12-01&format=csv", await node.admin()
        )
    ).text()
    assert text.splitlines()[1] == "2026-12-01,2026-12-01,1,1,120,1,1,211,False"


async def test_report_does_not_count_declined_or_unapproved_bookings(node: Node) -> None:
    admin = await node.admin()
    await node.patch("/api/v1/admin/spaces/hq", {"policy": {"approval_minutes": 600}}, admin)
    ann = await node.user("ann")
    declined = await book(node, ann, "hq", "A1", "2026-12-01T10:00:00+03:00")
    assert (await node.post(f"/api/v1/bookings/{declined}/decline", {}, admin)).status == 200
    await book(node, ann, "hq", "A2", "2026-12-01T10:00:00+03:00")  # This request stays pending.
    assert (await numbers(node, "space_id=hq"))["total"]["bookings"] == 0


async def test_bookings_report_rejects_non_admin_and_invalid_parameters(node: Node) -> None:
    path = "/api/v1/admin/reports/bookings?from=2026-12-01&to="
    await expect_problem(await node.get(path + "2026-12-01", await node.user()), 403, "forbidden")
    admin = await node.admin()
    for query in ("2026-11-30", "2027-12-02", "2026-12-01&by=seat"):
        await expect_problem(await node.get(path + query, admin), 422, "invalid-parameter")
    await expect_problem(await node.get(path + "2026-12-01&space_id=moon", admin), 422, "unknown-space")


async def test_occupancy_report_groups_by_zone(node: Node) -> None:
    await node.patch("/api/v1/admin/spaces/hq/seats/A1", {"zone": "attic"}, await node.admin())
    await book(node, await node.user(), "hq", "A1", "2026-12-01T10:00:00+03:00")
    view = await report(node, "space_id=hq&from=2026-12-01&to=2026-12-01&by=zone")
    assert [(row["key"], row["taken_minutes"], row["open_minutes"]) for row in view["rows"]] == [
        ("", 0, 3 * 14 * 60),
        ("attic", 60, 14 * 60),
    ]


async def test_occupancy_report_groups_by_user_group(node: Node) -> None:
    admin, ann, bob = await node.admin(), await node.user("ann"), await node.user("bob")
    bob_id = (await (await node.get("/api/v1/me", bob)).json())["id"]
    for name in ("founders", "tenants", "idle"):
        await node.post("/api/v1/admin/groups", {"id": name, "name": name.title()}, admin)
    for name in ("founders", "tenants"):
        await node.post(f"/api/v1/admin/groups/{name}/members", {"add": [bob_id]}, admin)
    await book(node, ann, "hq", "A1", "2026-12-01T10:00:00+03:00")
    await book(node, bob, "hq", "A2", "2026-12-01T10:00:00+03:00", 7)
    await book(node, bob, "hq", "A2", "2026-12-02T10:00:00+03:00")
    view = await report(node, "space_id=hq&from=2026-12-01&to=2026-12-01&by=group")
    rows = {row["label"]: (row["taken_minutes"], row["share"]) for row in view["rows"]}
    assert rows == {"Founders": (420, 0.125), "Tenants": (420, 0.125), "Idle": (0, 0), "": (60, 0.0179)}
    assert view["taken_minutes"] == 480
