"""Tests of the hours that the week offers, and of what counts as a habit. Day 0 is a Sunday."""

from __future__ import annotations

import pytest

from tests.api.support.admin_spaces import HQ, good
from tests.api.support.passes import Office
from tests.api.support.week import WEEK, day_of, offered
from tests.api.support.week import office as office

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
    office: Office, visits: list[tuple[int, int, int]], has_habit: bool
) -> None:
    for ahead, hour, slots in visits:
        await office.book(ahead, hour, "A1", token=office.bob, slots=slots)
    week = await office.get(WEEK, office.bob)
    assert (week["has_habit"], week["has_booked"]) == (has_habit, bool(visits))


@pytest.mark.parametrize("rule", ["FREQ=WEEKLY;COUNT=12", "FREQ=WEEKLY;BYDAY=TH,FR,SA;COUNT=36"])
async def test_series_of_mornings_sets_the_hours_of_its_own_weekdays_only(office: Office, rule: str) -> None:
    await office.post(SERIES, office.place(11, 9, "A3", slots=3, rrule=rule), office.alice, 201)
    assert (await offered(office, 2))[2:] == ("09:00", "18:00")
    assert (await offered(office, 4))[2:] == ("09:00", "12:00")
    assert (await offered(office, 4, "?hours=10:00-15:00"))[2:] == ("10:00", "15:00")
    await office.go_to(28, 15)
    assert (await offered(office, 30))[2:] == ("09:00", "18:00")


async def test_series_alone_is_a_habit(office: Office) -> None:
    await office.post(SERIES, office.place(2, 9, "A3", rrule="FREQ=WEEKLY;COUNT=4"), office.bob, 201)
    week = await office.get(WEEK, office.bob)
    assert (week["has_habit"], week["usual_seat_id"]) == (True, "A3")


async def test_series_that_skips_next_week_is_still_reported(office: Office) -> None:
    await office.post(SERIES, office.place(2, 9, rrule="FREQ=WEEKLY;INTERVAL=2;COUNT=2"), office.alice, 201)
    first = await day_of(office, 2)
    last = await day_of(office, 16, f"?date={office.day(16)}")
    assert (first["repeats"], first["in_series"], last["in_series"]) == (False, True, False)


@pytest.mark.parametrize(("first_day", "is_reported"), [(16, True), (30, True), (17, False), (37, False)])
async def test_series_that_begins_after_skipped_weeks_is_reported(office, first_day, is_reported) -> None:
    await office.book(2, 9)
    await office.post(SERIES, office.place(first_day, 9, rrule="FREQ=WEEKLY;COUNT=2"), office.alice, 201)
    assert (await day_of(office, 2))["in_series"] == is_reported


async def test_space_that_never_closes_offers_the_working_day(office: Office) -> None:
    query = "?space_id=berlin"
    assert (await offered(office, 2, query))[2:] == ("09:00", "18:00")
    await office.book(4, 2, "D1", space_id="berlin", slots=24)  # From midnight in Berlin.
    assert (await offered(office, 2, query))[2:] == ("00:00", "00:00")
    limit = {"policy": {"daily_minutes": 480}}
    await good(await office.node.patch("/api/v1/admin/spaces/berlin", limit, office.admin))
    assert (await offered(office, 2, query))[2:] == ("09:00", "17:00")
    assert (await offered(office, 2, f"{query}&hours=00:00-24:00"))[2:] == ("00:00", "08:00")


@pytest.mark.parametrize(("repaired", "ends", "slots"), [(22, "18:00", 9), (13, "13:00", 4)])
async def test_broken_fixed_desk_is_replaced_while_it_is_out_of_service(
    office: Office, repaired: int, ends: str, slots: int
) -> None:
    await office.set(policy={"one_seat_at_a_time": True})
    assignment = {"seat_id": "B1", "user_id": office.alice_id, "from": office.day(2)}
    await office.post("/api/v1/spaces/hq/assignments", assignment, status=201)
    outage = {"starts_at": office.place(2, 8)["starts_at"], "ends_at": office.place(2, repaired)["starts_at"]}
    await good(await office.node.patch(f"{HQ}/seats/B1", {"outages": [outage]}, office.admin))
    seat_id, _, *hours = await offered(office, 2)
    assert hours == ["09:00", ends]
    await office.book(2, 9, seat_id, slots=slots)
    for ahead, is_broken in ((2, True), (3, False)):
        day = await day_of(office, ahead)
        assert (day["fixed_desk"]["unavailable"], day["offer"]) == (is_broken, None)


@pytest.mark.parametrize(("hour", "slots", "hours"), [(9, 9, ("10:00", "19:00")), (8, 2, ("10:00", "12:00"))])
async def test_second_office_offers_the_hours_of_the_first(office, hour, slots, hours) -> None:
    annex = {"id": "annex", "name": "Annex", "timezone": "Europe/Moscow", "opens": "10:00", "closes": "24:00"}
    await office.post(
        "/api/v1/admin/spaces", {**annex, "slot_minutes": 60, "seats": [{"id": "N1"}]}, status=201
    )
    await office.book(3, hour, "A1", token=office.bob, slots=slots)
    week = await office.get(f"{WEEK}?space_id=annex&date={office.day(2)}", office.bob)
    time = week["days"][0]["time"]
    assert (time["starts_at"][11:16], time["ends_at"][11:16]) == hours


async def test_fixed_desk_moves_the_week_to_its_space_only_once_it_begins(office) -> None:
    assignment = {"seat_id": "D1", "user_id": office.alice_id, "from": office.day(60)}
    await office.post("/api/v1/spaces/berlin/assignments", assignment, status=201)
    assert (await office.get(WEEK, office.alice))["space_id"] == "hq"
    assert (await office.get(f"{WEEK}?date={office.day(58)}", office.alice))["space_id"] == "berlin"


async def test_habit_holds_in_a_second_office_until_two_days_there_show_none(office: Office) -> None:
    async def habit_in_berlin() -> tuple[bool, int]:
        week = await office.get(f"{WEEK}?space_id=berlin", office.bob)
        return week["has_habit"], week["regular_days"]

    for ahead in (1, 2, 3):
        await office.book(ahead, 9, "A1", token=office.bob, slots=8)
    assert await habit_in_berlin() == (True, 0)
    await office.book(8, 12, "D1", token=office.bob, space_id="berlin")
    assert await habit_in_berlin() == (True, 1)
    await office.book(9, 15, "D1", token=office.bob, space_id="berlin")
    assert await habit_in_berlin() == (False, 1)
