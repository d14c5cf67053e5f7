"""The reports on a finished period do not change. Today is 22 November 2026, so day 9 is 1 December."""

import pytest

from deskraft.statemachine.booking.past import store as past_store
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.protocol import encode_batch
from tests.api.support.imports import assert_valid_state
from tests.api.support.passes import change_seats, change_space, close_day
from tests.api.support.paths import GROUPS, HQ, PASSES
from tests.api.support.spaces import create_space

REPORTS = "/api/v1/admin/reports"
NOVEMBER = "from=2026-11-01&to=2026-11-30"
DECEMBER = "from=2026-12-01&to=2026-12-31"
WEST = "/api/v1/admin/spaces/s"
FLAT = {"passes_required": False}
TEAM_IS_FLAT = [{"group": "team", "policy": FLAT}]
WEEKDAYS = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")


async def act(office, path, body=None):
    response = await office.node.post(path, body or {}, office.admin)
    assert response.ok, await response.text()


async def act_on_alice(office, action, body=None):
    await act(office, f"/api/v1/admin/users/{office.alice_id}/{action}", body)


async def set_flat_rate(office):
    await act_on_alice(office, "limits", {"policies": [{"space_id": "hq", "policy": FLAT}]})


async def assign(office, seat_id, user_id):
    desk = {"seat_id": seat_id, "user_id": user_id, "from": office.day(0)}
    await act(office, "/api/v1/spaces/hq/assignments", desk)


async def go_to(office, days, hour=12):
    """Move the clock without logging the members in, who may be blocked."""
    office.node.replica.set_clock(f"{office.day(days)}T{hour:02}:00:00+03:00")
    office.admin = await office.node.admin()


async def fees(office, month, kind="flat_rates"):
    rows = (await office.get(f"{REPORTS}/people?{month}", office.admin))["rows"]
    return {
        row["name"]: [(fee["date"][5:], fee["until"][5:]) for fee in row[kind]] for row in rows if row[kind]
    }


async def all_reports(office, dates):
    paths = [f"occupancy?by={by}&space_id=hq" for by in ("day", "seat", "zone", "weekday-hour")]
    paths += ["occupancy?space_id=hq&kind=room", "bookings?by=zone&space_id=hq", "people?space_id=hq"]
    reports = [await office.get(f"{REPORTS}/{path}&{dates}", office.admin) for path in paths]
    return [[row | {"label": ""} for row in report["rows"]] for report in reports]


@pytest.mark.parametrize(("action", "body"), [("block", {}), ("promote", {}), ("limits", {"policies": []})])
async def test_personal_flat_rate_that_ends_stays_in_its_dates(office, action, body):
    await set_flat_rate(office)
    await go_to(office, 18)
    await act_on_alice(office, action, body)
    assert await fees(office, NOVEMBER) == {"alice": [("11-22", "11-30")]}
    assert await fees(office, DECEMBER) == {"alice": [("12-01", "12-09")]}


async def test_new_flat_rate_is_not_invoiced_for_earlier_dates(office):
    await go_to(office, 18)
    await set_flat_rate(office)
    await go_to(office, 20)
    await office.set(group_policies=TEAM_IS_FLAT)
    assert await fees(office, NOVEMBER) == {}
    assert await fees(office, DECEMBER) == {"alice": [("12-10", "12-31")], "bob": [("12-12", "12-31")]}


async def test_flat_rate_that_is_taken_back_on_the_same_day_is_not_invoiced(office):
    await go_to(office, 1, 10)
    await set_flat_rate(office)
    await go_to(office, 1, 15)
    await act_on_alice(office, "limits", {"policies": []})
    assert await fees(office, NOVEMBER) == {}


@pytest.mark.slow
async def test_flat_rate_pauses_during_a_block(office):
    await set_flat_rate(office)
    for days, action in ((2, "block"), (5, "unblock")):
        await go_to(office, days)
        await act_on_alice(office, action)
    assert await fees(office, NOVEMBER) == {"alice": [("11-22", "11-23"), ("11-27", "11-30")]}


async def test_groups_flat_rate_outlives_its_members_its_limits_and_the_group(office):
    await office.set(group_policies=TEAM_IS_FLAT)
    await go_to(office, 10)
    before = await office.get(f"{REPORTS}/people?{NOVEMBER}", office.admin)
    await act(office, f"{GROUPS}/team/members", {"remove": [office.alice_id]})
    await go_to(office, 12)
    await office.set(group_policies=[], policy={"passes_required": False})
    assert (await office.node.delete(f"{GROUPS}/team", office.admin)).ok
    assert await office.get(f"{REPORTS}/people?{NOVEMBER}", office.admin) == before
    assert await fees(office, DECEMBER) == {"alice": [("12-01", "12-01")], "bob": [("12-01", "12-03")]}


async def test_erased_members_flat_rate_moves_to_the_anonymous_row(office):
    await set_flat_rate(office)
    await office.go_to(10, 12)
    await office.delete_alice()
    assert await fees(office, NOVEMBER) == {"": [("11-22", "11-30")]}


async def test_flat_rate_loses_its_member_after_the_retention_period(office):
    await set_flat_rate(office)
    await office.set(keep_history_months=1)
    await go_to(office, 3)
    await act_on_alice(office, "limits", {"policies": []})
    await go_to(office, 40)
    replica = office.node.replica
    replica.state.apply(replica.state.index + 1, encode_batch(replica.now_ms(), []))
    assert await fees(office, NOVEMBER) == {"": [("11-22", "11-24")]}
    assert not replica.state.past.terms.of(office.alice_id)


@pytest.fixture
def version_10(replica):
    replica.state.version = 10


async def block_both(office):
    """Both members have a flat rate until their block on 10 December. Only Alice has booked."""
    await office.set(group_policies=TEAM_IS_FLAT)
    await office.book(1)
    await office.book(10)
    await go_to(office, 18)
    for user_id in (office.alice_id, office.bob_id):
        await act(office, f"/api/v1/admin/users/{user_id}/block")
    await go_to(office, 25)


async def upgrade(office):
    terms = {"scope": "upgrade:", "key": None, "fingerprint": b"", "session_id": "", "timeout_seconds": 1}
    assert (await office.node.replica.execute(RaiseVersion(11), **terms)).ok


@pytest.mark.slow
@pytest.mark.usefixtures("version_10")
@pytest.mark.parametrize("is_held", [True, False])
async def test_member_blocked_before_the_upgrade_keeps_the_flat_rate_until_the_block(office, is_held):
    await block_both(office)
    if not is_held:
        await upgrade(office)
    assert await fees(office, NOVEMBER) == {"alice": [("11-22", "11-30")]}
    assert await fees(office, DECEMBER) == {"alice": [("12-01", "12-09")]}


@pytest.mark.slow
@pytest.mark.usefixtures("version_10")
async def test_return_after_the_upgrade_leaves_the_earlier_flat_rate_as_it_was(office):
    await block_both(office)
    await upgrade(office)
    await go_to(office, 28)
    await act_on_alice(office, "unblock")
    assert await fees(office, NOVEMBER) == {"alice": [("11-22", "11-30")]}
    assert await fees(office, DECEMBER) == {"alice": [("12-01", "12-09"), ("12-20", "12-31")]}


@pytest.mark.slow
async def test_hand_over_leaves_a_fixed_desks_past_with_its_holder(office):
    await assign(office, "A2", office.alice_id)
    await go_to(office, 18)
    before = await all_reports(office, NOVEMBER)
    await act_on_alice(office, "transfer", {"to": "bob"})
    assert await all_reports(office, NOVEMBER) == before
    expected = {"alice": [("12-01", "12-09")], "bob": [("12-10", "12-31")]}
    assert await fees(office, DECEMBER, "fixed_desks") == expected


@pytest.mark.slow
async def test_finished_week_is_the_same_after_every_change_of_seats_and_hours(office):
    await office.grant(10)
    outage = {"starts_at": office.place(2)["starts_at"], "ends_at": office.place(4)["starts_at"]}
    await office.book(1, slots=4)
    await office.book(3, seat="A2", slots=2)
    await change_space(office, "/seats/A3", {"outages": [outage]})
    await change_seats(office, add=[{"id": "unused"}])
    await assign(office, "B1", office.bob_id)
    await go_to(office, 9)
    week = f"from={office.day(1)}&to={office.day(7)}"
    before = await all_reports(office, week)
    changes = [
        ("/seats/A3", {"label": "Window"}),
        ("/seats/A1", {"zone": "attic"}),
        ("/seats/A2", {"kind": "room", "capacity": 4}),
        ("/seats/A1", {"retired": True}),
        ("/days", {"first": office.day(1)}),
        ("", {"hours": {day: {"opens": "12:00", "closes": "24:00"} for day in WEEKDAYS}}),
        ("", {"slot_minutes": 300}),
        ("", {"timezone": "America/New_York"}),
    ]
    for days, (path, body) in enumerate(changes, 10):
        await go_to(office, days)
        await change_space(office, path, body)
        assert await all_reports(office, week) == before, body
    await change_seats(office, add=[{"id": "new"}], delete=["unused"])
    await change_space(office, "", {"retired": True})
    assert await all_reports(office, week) == before


@pytest.mark.slow
async def test_fixed_desks_past_days_are_the_same_in_another_time_zone(office):
    desk = {"seat_id": "B1", "user_id": office.bob_id, "from": office.day(0), "weekdays": ["mon", "wed"]}
    await act(office, "/api/v1/spaces/hq/assignments", desk)
    await go_to(office, 12)
    before = await all_reports(office, NOVEMBER)
    await change_space(office, "", {"timezone": "Asia/Tokyo"})
    assert await all_reports(office, NOVEMBER) == before


@pytest.mark.slow
async def test_new_space_is_left_out_of_the_occupancy_of_earlier_periods(office):
    path = f"{REPORTS}/occupancy?by=space"
    await go_to(office, 12)
    before = await office.get(f"{path}&{NOVEMBER}", office.admin)
    await create_space(office.node, "Europe/Moscow")
    assert await office.get(f"{path}&{NOVEMBER}", office.admin) == before
    assert (await office.get(f"{path}&{DECEMBER}", office.admin))["rows"][-1]["key"] == "s"
    assert_valid_state(office.node.replica.state)


async def test_new_hours_and_seats_count_from_their_change(office):
    await office.grant(1)
    await office.book(1)
    path = f"{REPORTS}/occupancy?space_id=hq&by=seat&from={office.day(1)}&to={office.day(2)}"
    await go_to(office, 2, 12)
    await change_seats(office, add=[{"id": "new"}])
    await office.set(hours={day: {"opens": "10:00", "closes": "14:00"} for day in WEEKDAYS})
    rows = {row["key"]: row["open_minutes"] for row in (await office.get(path, office.admin))["rows"]}
    assert rows["new"] == 120


@pytest.mark.slow
@pytest.mark.parametrize("loss", ["closed day", "weekday", "outage", "retired seat", "retired space"])
async def test_booking_that_is_kept_in_closed_time_has_no_hours(office, loss):
    await office.grant(1)
    await office.book(2, slots=3)
    outage = {"starts_at": office.place(2, 0)["starts_at"], "ends_at": office.place(3, 0)["starts_at"]}
    path, body = {
        "closed day": ("/days", {"first": office.day(2)}),
        "weekday": ("", {"hours": {"tue": None}}),
        "outage": ("/seats/A1", {"outages": [outage]}),
        "retired seat": ("/seats/A1", {"retired": True}),
        "retired space": ("", {"retired": True}),
    }[loss]
    await change_space(office, path, body)
    day = f"space_id=hq&from={office.day(2)}&to={office.day(2)}"
    for days in (1, 4):
        await go_to(office, days)
        assert (await office.get(f"{REPORTS}/occupancy?{day}", office.admin))["taken_minutes"] == 0
        total = (await office.get(f"{REPORTS}/bookings?{day}", office.admin))["total"]
        assert (total["minutes"], total["people"]) == (0, 0)
        assert (await office.get(f"{REPORTS}/people?{day}", office.admin))["total"]["desk_hours"] == 0


async def test_closing_during_a_booking_keeps_the_hours_until_then(office):
    await office.grant(1)
    await office.book(1, slots=5)
    await go_to(office, 1, 12)
    await close_day(office, 1)
    assert (await office.get(f"{REPORTS}/people?{NOVEMBER}", office.admin))["total"]["desk_hours"] == 2


async def test_space_that_was_never_booked_stores_no_earlier_seats(office):
    await go_to(office, 1)
    await change_seats(office, add=[{"id": "new"}])
    assert (await office.node.patch(HQ, {"hours": {"sun": None}}, office.admin)).ok
    past = office.node.replica.state.past
    assert not past.seats.rows and not past.openings.rows


@pytest.mark.parametrize("payer", ["alice", "bob"])
async def test_first_month_of_a_later_plan_has_its_note(office, payer):
    plan = {"unit": "day", "amount": 5, "repeat": "monthly", "pays_for": "own-month", "reason": "paid"}
    await act(office, PASSES, plan | {"user_id": office.alice_id, "starts_on": "2026-12-01"})
    if payer == "bob":
        await act_on_alice(office, "transfer", {"to": "bob"})
    for days in (9, 40):
        await go_to(office, days)
    rows = (await office.get(f"{REPORTS}/people?from=2026-12-01&to=2027-01-31", office.admin))["rows"]
    assert [(row["name"], sale["reason"]) for row in rows for sale in row["sales"]] == [
        (payer, "paid"),
        (payer, None),
    ]


async def packs_sold(office):
    reports = [await office.get(f"{REPORTS}/people?{month}", office.admin) for month in (NOVEMBER, DECEMBER)]
    return [report["total"]["pack_days"] for report in reports]


@pytest.mark.slow
@pytest.mark.parametrize("is_booked", [False, True])
async def test_sale_keeps_its_month_when_a_space_is_added_or_moved(office, is_booked):
    await go_to(office, 9, 9)  # It is 1 December in New York, the westernmost space, but not in Honolulu.
    await office.grant(1)
    await create_space(office.node, "Pacific/Honolulu")
    assert await packs_sold(office) == [0, 1]
    await go_to(office, 9, 10)
    await office.grant(10)
    if is_booked:
        place = {"space_id": "s", "seat_id": "S1", "starts_at": f"{office.day(10)}T10:00:00-10:00"}
        booking = await office.post("/api/v1/bookings", place, status=201)
        await office.post(f"/api/v1/bookings/{booking['id']}/cancel")
    await go_to(office, 9, 11)
    assert (await office.node.patch(WEST, {"timezone": "Europe/Berlin"}, office.admin)).ok
    await go_to(office, 9, 12)
    await office.grant(100)
    assert await packs_sold(office) == [10, 101]


async def test_sale_keeps_its_month_when_the_westernmost_space_is_deleted(office):
    await create_space(office.node, "Pacific/Honolulu")
    await go_to(office, 9, 9)
    await office.grant(1)
    assert (await office.node.delete(WEST, office.admin)).ok
    assert await packs_sold(office) == [1, 0]


async def toggle_flat_rate(office, on):
    await act_on_alice(office, "limits", {"policies": [{"space_id": "hq", "policy": FLAT}] if on else []})


CHANGES = {
    "person": toggle_flat_rate,
    "pricing": lambda office, on: office.set(group_policies=TEAM_IS_FLAT if on else []),
    "hours": lambda office, on: change_space(
        office, "", {"hours": {"sun": {"opens": "08:00", "closes": "21:00" if on else "20:00"}}}
    ),
    "seat": lambda office, on: change_space(office, "/seats/A2", {"zone": "quiet" if on else "loud"}),
}


@pytest.mark.slow
@pytest.mark.parametrize("subject", CHANGES)
async def test_report_is_marked_once_settings_of_its_dates_are_evicted(office, monkeypatch, subject):
    async def marks(month):
        paths = (f"{REPORTS}/{name}?space_id=hq&{month}" for name in ("people", "occupancy", "bookings"))
        return [(await office.get(path, office.admin))["settings_incomplete"] for path in paths]

    monkeypatch.setattr(past_store, "MAX_PAST_ROWS_EACH", 3)
    await office.grant(1)
    await office.book(1)
    for days in range(1, 9):
        await go_to(office, days)
        await CHANGES[subject](office, days % 2)
        if days == 1:
            assert await marks(NOVEMBER) == [False] * 3
    assert await marks(NOVEMBER) == [True, *[subject in ("hours", "seat")] * 2]
    assert await marks(DECEMBER) == [False] * 3
    table = await office.node.get(f"{REPORTS}/people?{NOVEMBER}&format=csv", office.admin)
    assert "settings may be incomplete" in await table.text()
