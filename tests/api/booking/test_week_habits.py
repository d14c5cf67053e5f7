"""Tests of the hours that the week offers, and of what counts as a habit. Day 0 is a Sunday."""

import pytest

from tests.api.support.passes import PassOffice, week_day, week_offer
from tests.api.support.paths import HQ, WEEK
from tests.api.support.responses import expect_ok

SERIES = "/api/v1/series"


@pytest.mark.parametrize(
    ("visits", "has_habit"),
    [
        ([], False),
        ([(1, 10, 2)], False),
        ([(1, 10, 2), (2, 14, 2), (3, 17, 2)], False),
        ([(1, 10, 2), (2, 14, 2), (3, 17, 2), (4, 10, 2)], False),
        ([(1, 9, 9), (2, 9, 9), (3, 9, 4)], True),
        ([(1, 9, 2), (8, 9, 2), (2, 14, 2), (9, 14, 2)], True),
    ],
)
async def test_habit_needs_hours_that_repeat_on_most_days(
    week_office: PassOffice, visits: list[tuple[int, int, int]], has_habit: bool
) -> None:
    for ahead, hour, slots in visits:
        await week_office.book(ahead, hour, "A1", token=week_office.bob, slots=slots)
    week = await week_office.get(WEEK, week_office.bob)
    assert (week["has_habit"], week["has_booked"]) == (has_habit, bool(visits))


@pytest.mark.parametrize("rule", ["FREQ=WEEKLY;COUNT=12", "FREQ=WEEKLY;BYDAY=TH,FR,SA;COUNT=36"])
async def test_series_of_mornings_sets_the_hours_of_its_own_weekdays_only(
    week_office: PassOffice, rule: str
) -> None:
    await week_office.post(
        SERIES, week_office.place(11, 9, "A3", slots=3, rrule=rule), week_office.alice, 201
    )
    assert (await week_offer(week_office, 2))[2:] == ("09:00", "18:00")
    assert (await week_offer(week_office, 4))[2:] == ("09:00", "12:00")
    assert (await week_offer(week_office, 4, "?hours=10:00-15:00"))[2:] == ("10:00", "15:00")
    await week_office.go_to(28, 15)
    assert (await week_offer(week_office, 30))[2:] == ("09:00", "18:00")


async def test_series_alone_is_a_habit(week_office: PassOffice) -> None:
    await week_office.post(
        SERIES, week_office.place(2, 9, "A3", rrule="FREQ=WEEKLY;COUNT=4"), week_office.bob, 201
    )
    week = await week_office.get(WEEK, week_office.bob)
    assert (week["has_habit"], week["usual_seat_id"]) == (True, "A3")


async def test_series_that_skips_next_week_is_still_reported(week_office: PassOffice) -> None:
    await week_office.post(
        SERIES, week_office.place(2, 9, rrule="FREQ=WEEKLY;INTERVAL=2;COUNT=2"), week_office.alice, 201
    )
    first = await week_day(week_office, 2)
    last = await week_day(week_office, 16, f"?date={week_office.day(16)}")
    assert (first["repeats"], first["in_series"], last["in_series"]) == (False, True, False)


@pytest.mark.parametrize(("first_day", "is_reported"), [(16, True), (30, True), (17, False), (37, False)])
async def test_series_that_begins_after_skipped_weeks_is_reported(
    week_office, first_day, is_reported
) -> None:
    await week_office.book(2, 9)
    await week_office.post(
        SERIES, week_office.place(first_day, 9, rrule="FREQ=WEEKLY;COUNT=2"), week_office.alice, 201
    )
    assert (await week_day(week_office, 2))["in_series"] == is_reported


async def test_space_that_never_closes_offers_the_working_day(week_office: PassOffice) -> None:
    query = "?space_id=berlin"
    assert (await week_offer(week_office, 2, query))[2:] == ("09:00", "18:00")
    await week_office.book(4, 2, "D1", space_id="berlin", slots=24)  # From midnight in Berlin.
    assert (await week_offer(week_office, 2, query))[2:] == ("00:00", "00:00")
    limit = {"policy": {"daily_minutes": 480}}
    await expect_ok(await week_office.node.patch("/api/v1/admin/spaces/berlin", limit, week_office.admin))
    assert (await week_offer(week_office, 2, query))[2:] == ("09:00", "17:00")
    assert (await week_offer(week_office, 2, f"{query}&hours=00:00-24:00"))[2:] == ("00:00", "08:00")


@pytest.mark.parametrize(("repaired", "ends", "slots"), [(22, "18:00", 9), (13, "13:00", 4)])
async def test_broken_fixed_desk_is_replaced_while_it_is_out_of_service(
    week_office: PassOffice, repaired: int, ends: str, slots: int
) -> None:
    await week_office.set(policy={"one_seat_at_a_time": True})
    assignment = {"seat_id": "B1", "user_id": week_office.alice_id, "from": week_office.day(2)}
    await week_office.post("/api/v1/spaces/hq/assignments", assignment, status=201)
    outage = {
        "starts_at": week_office.place(2, 8)["starts_at"],
        "ends_at": week_office.place(2, repaired)["starts_at"],
    }
    await expect_ok(await week_office.node.patch(f"{HQ}/seats/B1", {"outages": [outage]}, week_office.admin))
    seat_id, _, *hours = await week_offer(week_office, 2)
    assert hours == ["09:00", ends]
    await week_office.book(2, 9, seat_id, slots=slots)
    for ahead, is_broken in ((2, True), (3, False)):
        day = await week_day(week_office, ahead)
        assert (day["fixed_desk"]["unavailable"], day["offer"]) == (is_broken, None)


@pytest.mark.parametrize(("hour", "slots", "hours"), [(9, 9, ("10:00", "19:00")), (8, 2, ("10:00", "12:00"))])
async def test_second_office_offers_the_hours_of_the_first(week_office, hour, slots, hours) -> None:
    annex = {"id": "annex", "name": "Annex", "timezone": "Europe/Moscow", "opens": "10:00", "closes": "24:00"}
    await week_office.post(
        "/api/v1/admin/spaces", {**annex, "slot_minutes": 60, "seats": [{"id": "N1"}]}, status=201
    )
    await week_office.book(3, hour, "A1", token=week_office.bob, slots=slots)
    week = await week_office.get(f"{WEEK}?space_id=annex&date={week_office.day(2)}", week_office.bob)
    time = week["days"][0]["time"]
    assert (time["starts_at"][11:16], time["ends_at"][11:16]) == hours


async def test_fixed_desk_moves_the_week_to_its_space_only_once_it_begins(week_office) -> None:
    assignment = {"seat_id": "D1", "user_id": week_office.alice_id, "from": week_office.day(60)}
    await week_office.post("/api/v1/spaces/berlin/assignments", assignment, status=201)
    assert (await week_office.get(WEEK, week_office.alice))["space_id"] == "hq"
    assert (await week_office.get(f"{WEEK}?date={week_office.day(58)}", week_office.alice))[
        "space_id"
    ] == "berlin"


async def test_habit_holds_in_a_second_office_until_two_days_there_show_none(week_office: PassOffice) -> None:
    async def habit_in_berlin() -> tuple[bool, int]:
        week = await week_office.get(f"{WEEK}?space_id=berlin", week_office.bob)
        return week["has_habit"], week["regular_days"]

    for ahead in (1, 2, 3):
        await week_office.book(ahead, 9, "A1", token=week_office.bob, slots=8)
    assert await habit_in_berlin() == (True, 0)
    await week_office.book(8, 12, "D1", token=week_office.bob, space_id="berlin")
    assert await habit_in_berlin() == (True, 1)
    await week_office.book(9, 15, "D1", token=week_office.bob, space_id="berlin")
    assert await habit_in_berlin() == (False, 1)
