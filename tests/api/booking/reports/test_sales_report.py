"""Month's end shows what was sold, and adds up to the ledger's file. Today is 22 November 2026, so day 9 is 1 December."""

import csv
import io
from collections import Counter

import openpyxl
import pytest

from deskraft.statemachine.booking.passes import store
from deskraft.wire.people_report import SOLD_FIELDS, SoldView
from scripts.tools.model.builders import DAY_MS
from tests.api.support.paths import PASSES

REPORT = "/api/v1/admin/reports/people"
NOVEMBER = f"{REPORT}?from=2026-11-01&to=2026-11-30"
DECEMBER = f"{REPORT}?from=2026-12-01&to=2026-12-31"
PLAN = {"unit": "desk_hour", "repeat": "monthly", "pays_for": "own-month"}


@pytest.fixture(autouse=True)
async def _hourly_desks(office):
    await office.set(policy={"desks_by_hour": True})


async def text_of(office, path):
    return await (await office.node.get(path, office.admin)).text()


async def table(office, path):
    return list(csv.DictReader(io.StringIO(await text_of(office, path))))


async def sold(office, path):
    """Return each row's sums that are not zero. Check them against its items, the total and the ledger's file."""
    report = await office.get(path, office.admin)
    unmatched = Counter()
    for line in await table(office, f"{PASSES}/ledger?format=csv"):
        if line["kind"] in ("granted", "corrected") and line["local_date"][:7] == report["first_date"][:7]:
            unmatched[line["unit"]] += float(line["amount"])
    for name, (kind, unit) in SOLD_FIELDS.items():
        for row in report["rows"]:
            assert row[name] == sum(
                sale["amount"] for sale in row["sales"] if (sale["kind"], sale["unit"]) == (kind, unit)
            )
        if kind != "not_covered":
            unmatched[unit] -= report["total"][name]
    assert not any(unmatched.values())
    return {
        row["name"]: {name: row[name] for name in SoldView.__struct_fields__ if row[name]}
        for row in report["rows"]
    }


async def test_sales_count_for_their_holder_and_use_for_the_member(office):
    await office.grant(40, **PLAN)
    await office.grant(1.5, unit="room_hour")
    await office.grant(10, unit="desk_hour", group_id="team")
    correction = {"user_id": office.alice_id, "unit": "room_hour", "amount": -0.5, "reason": "Typo"}
    await office.post(f"{PASSES}/corrections", correction, status=201)
    await office.post(f"{PASSES}/import", {"csv": "login,Room hours\nbob,3"})
    await office.book(1, slots=2, token=office.bob)
    alices = {"plan_desk_hours": 40, "pack_room_hours": 1.5, "correction_room_hours": -0.5}
    others = {"bob": {"imported_room_hours": 3}, "Team": {"pack_desk_hours": 10}}
    assert await sold(office, NOVEMBER) == {"alice": alices} | others
    rows = await table(office, f"{NOVEMBER}&format=csv")
    assert [(row["kind"], row["charged_desk_hours"]) for row in rows] == [
        ("member", "0"),
        ("member", "2"),
        ("group", "0"),
    ]
    assert list(rows[0]).index("remark") == 9, "new columns come after the old ones"
    one_space = await office.get(f"{NOVEMBER}&space_id=hq", office.admin)
    assert (one_space["has_sales"], [row["sales"] for row in one_space["rows"]]) == (False, [[]])
    (row,) = await table(office, f"{NOVEMBER}&space_id=hq&format=csv")
    assert (row["sales"], row["imported_room_hours"]) == ("only the report on all spaces has sales", "")
    await office.delete_alice()
    assert await sold(office, NOVEMBER) == {"": alices} | others


@pytest.mark.parametrize("pays_for", ["own-month", "any-date"])
@pytest.mark.parametrize(("renews_on", "november"), [("2026-12-01", 40), ("2026-11-30", 80)])
async def test_sales_count_by_local_date_and_a_late_renewal_where_its_month_begins(
    office, pays_for, renews_on, november
):
    await office.grant(40, **PLAN | {"pays_for": pays_for, "renews_on": renews_on})
    await office.go_to(10, 12)
    await office.go_to(40, 7)  # It is January in UTC, but still December in New York, the westernmost space.
    await office.grant(5, unit="desk_hour")
    assert await sold(office, NOVEMBER) == {"alice": {"plan_desk_hours": november}}
    assert await sold(office, DECEMBER) == {"alice": {"plan_desk_hours": 40, "pack_desk_hours": 5}}


async def test_hours_beyond_a_lowered_or_stopped_plan_are_not_covered(office):
    await office.grant(10, **PLAN, renews_on="2026-12-01")
    await office.book(10, slots=4)
    later = await office.book(11, slots=3)
    assert await sold(office, DECEMBER) == {"alice": {}}
    await office.grant(5, **PLAN)
    assert await sold(office, DECEMBER) == {"alice": {"not_covered_desk_hours": 2}}
    await office.post(f"{PASSES}/stop-plan", {"user_id": office.alice_id, "unit": "desk_hour"}, status=201)
    await office.post(f"{later}/cancel", token=office.alice)
    await office.go_to(45, 10)
    assert await sold(office, DECEMBER) == {"alice": {"not_covered_desk_hours": 4}}
    assert await sold(office, NOVEMBER) == {"alice": {"plan_desk_hours": 10}}


@pytest.mark.parametrize("pays_for", ["own-month", "any-date"])
@pytest.mark.parametrize(
    ("action", "body", "holder"), [("unblock", {}, "alice"), ("transfer", {"to": "bob"}, "bob")]
)
async def test_resumed_plan_leaves_the_invoiced_month_as_it_was(office, pays_for, action, body, holder):
    alice = f"/api/v1/admin/users/{office.alice_id}"
    await office.grant(10, **PLAN, renews_on="2026-11-25")
    await office.book(5, slots=3)
    await office.book(15, slots=4)
    await office.grant(10, **PLAN | {"pays_for": pays_for})
    assert (await office.node.post(f"{alice}/block", {}, office.admin)).ok
    office.node.replica.clock_ms += 12 * DAY_MS
    office.admin = await office.node.admin()
    invoiced = await sold(office, NOVEMBER)
    assert invoiced == {"alice": {"plan_desk_hours": 10, "not_covered_desk_hours": 3}}
    assert (await office.node.post(f"{alice}/{action}", body, office.admin)).ok
    await office.node.admin()  # The next entry runs the plan's timer.
    assert await sold(office, NOVEMBER) == invoiced
    assert await sold(office, DECEMBER) == {holder: {"plan_desk_hours": 10}}


async def test_erased_member_leaves_nothing_to_invoice_for_later_bookings(office):
    await office.grant(10, **PLAN, renews_on="2026-12-01")
    await office.book(10, slots=4)
    await office.delete_alice()
    assert await sold(office, DECEMBER) == {}


async def test_report_says_when_a_full_ledger_has_merged_its_sales(office, monkeypatch):
    monkeypatch.setattr(store, "MAX_LEDGER_LINES_PER_HOLDER", 2)
    for _ in range(3):
        await office.grant(1)
    flags = [(await office.get(path, office.admin))["sales_incomplete"] for path in (NOVEMBER, DECEMBER)]
    assert flags == [True, False]


@pytest.mark.slow
async def test_workbook_has_headings_in_each_language_of_the_page(office):
    await office.grant(40, **PLAN)
    for language in ("en", "de", "kk", "ru"):
        response = await office.node.get(f"{NOVEMBER}&format=xlsx&headings={language}", office.admin)
        headings, cells = openpyxl.load_workbook(io.BytesIO(await response.read())).active.values
        assert len(set(headings)) == len(cells) and not any("_" in heading for heading in headings)
    assert cells[headings.index("Тариф: Часы за столом")] == 40


@pytest.mark.parametrize("pays_for", ["own-month", "any-date"])
async def test_exported_balances_show_plans_and_a_reimport_grants_nothing(office, pays_for):
    plan = PLAN | {"pays_for": pays_for}
    await office.grant(40, **plan)
    await office.grant(5, unit="desk_hour")
    await office.grant(2, **plan, user_id=office.bob_id)
    await office.book(1, slots=2, token=office.bob)
    rows = await table(office, f"{PASSES}?format=csv")
    plans = [
        (row["login"], row["plan_amount"], row["plan_renews_on"])
        for row in rows
        if row["plan_pays_for"] == pays_for
    ]
    assert plans == [("alice", "40", "2026-12-22"), ("bob", "2", "2026-12-22")]
    assert sum(int(row["amount"]) + int(row["plan_left"] or 0) for row in rows) == 45
    report = await office.post(f"{PASSES}/import", {"csv": await text_of(office, f"{PASSES}?format=csv")})
    assert (report["added"], report["changed"]) == (0, 0)
    assert {warning["code"] for warning in report["warnings"]} == {"column-ignored"}


async def test_worked_ledger_of_the_manual(office):
    """The dates are those of `docs/integrating/passes.md`, moved so that its 10 March is today."""
    await office.grant(5, unit="desk_hour")
    await office.grant(40, **PLAN, starts_on=office.day(5))
    await office.book(2, slots=2)
    await office.book(6, slots=3)
    await office.go_to(10, 9)
    later = await office.book(38, slots=8)
    await office.post(f"{PASSES}/stop-plan", {"user_id": office.alice_id, "unit": "desk_hour"}, status=201)
    await office.post(f"{later}/move", {"slots": 6}, office.alice)
    await office.go_to(36, 9)
    lines = await table(office, f"{PASSES}/ledger?format=csv")
    assert ", ".join(f"{line['kind']} {line['amount']}" for line in lines) == (
        "granted 5, plan-changed 0, spent -2, advanced 3, spent -3, granted 40, advanced -3, "
        "advanced 8, spent -8, plan-stopped 0, refunded 2, advanced -2, expired -37"
    )
    assert await sold(office, NOVEMBER) == {"alice": {"pack_desk_hours": 5, "plan_desk_hours": 40}}
    assert await sold(office, DECEMBER) == {"alice": {"not_covered_desk_hours": 6}}


async def test_plan_that_is_stopped_before_its_start_sells_nothing(office):
    await office.grant(10, **PLAN, starts_on="2026-12-01")
    await office.book(10, slots=4)
    await office.post(f"{PASSES}/stop-plan", {"user_id": office.alice_id, "unit": "desk_hour"}, status=201)
    await office.go_to(20, 9)
    assert await sold(office, NOVEMBER) == {}
    assert await sold(office, DECEMBER) == {"alice": {"not_covered_desk_hours": 4}}


async def delete_team(office):
    assert (await office.node.delete("/api/v1/admin/groups/team", office.admin)).status == 204


@pytest.mark.slow
async def test_deleted_group_keeps_its_name_and_owes_what_stays_booked(office):
    await office.grant(10, **PLAN, group_id="team")
    await office.book(1, slots=10)
    first = await office.book(31, slots=4)
    second = await office.book(32, slots=3, token=office.bob)
    await delete_team(office)
    assert await sold(office, NOVEMBER) == {"alice": {}, "Team": {"plan_desk_hours": 10}}
    assert (await office.get(first))["paid"]["not_covered"]
    assert (await office.get(PASSES, office.admin))["items"] == []
    await office.post(f"{first}/cancel", token=office.alice)
    assert (await sold(office, DECEMBER))["Team"] == {"not_covered_desk_hours": 3}
    await office.post(f"{first}/restore", token=office.alice)
    await office.post(f"{second}/move", {"date": "2027-01-05", "time": "10:00"}, office.bob)
    assert (await sold(office, DECEMBER))["Team"] == {"not_covered_desk_hours": 4}
    await office.go_to(200, 9)
    await office.node.admin()  # The next entry runs the account's timer.
    assert office.node.replica.state.passes.accounts == {}
    january = f"{REPORT}?from=2027-01-01&to=2027-01-31"
    assert (await sold(office, january))["Team"] == {"not_covered_desk_hours": 3}


async def test_groups_that_had_the_same_id_are_invoiced_apart(office):
    await office.grant(10, **PLAN, group_id="team", starts_on="2026-12-01")
    booking = await office.book(10, slots=4)
    await delete_team(office)
    await office.post("/api/v1/admin/groups", {"id": "team", "name": "Others"}, status=201)
    await office.node.post("/api/v1/admin/groups/team/members", {"add": [office.bob_id]}, office.admin)
    await office.grant(10, **PLAN, group_id="team", starts_on="2026-12-01")
    await office.book(11, slots=10, token=office.bob)
    await delete_team(office)
    await office.post(f"{booking}/move", {"slots": 1}, office.alice)
    december = await sold(office, DECEMBER)
    assert [december[name]["not_covered_desk_hours"] for name in ("Team", "Others")] == [1, 10]


async def test_flat_rates_and_fixed_desks_have_a_row_without_a_booking(office):
    async def fees(path):
        rows = await table(office, f"{path}&format=csv")
        return {row["name"]: (row["flat_rates"], row["fixed_desks"]) for row in rows}

    desk = {"seat_id": "A2", "user_id": office.bob_id, "from": "2026-11-25", "until": "2026-12-10"}
    await office.post("/api/v1/spaces/hq/assignments", desk, status=201)
    flat = {"passes_required": False}
    limits = {"policies": [{"space_id": "hq", "policy": flat}, {"space_id": "berlin", "policy": flat}]}
    assert (await office.node.post(f"/api/v1/admin/users/{office.alice_id}/limits", limits, office.admin)).ok
    assert await fees(DECEMBER) == {
        "alice": ("2026-12-01 – 2026-12-31 hq", ""),
        "bob": ("", "2026-12-01 – 2026-12-10 hq, Desk A2"),
    }
    assert await fees(f"{REPORT}?from=2026-10-01&to=2026-10-31") == {}, "neither had joined"
    await office.set(group_policies=[{"group": "team", "policy": flat}])
    assert (await office.node.post(f"/api/v1/admin/users/{office.alice_id}/block", {}, office.admin)).ok
    assert await fees(f"{REPORT}?from=2027-01-01&to=2027-01-31") == {
        "bob": ("2027-01-01 – 2027-01-31 hq (Team)", "")
    }
