"""Every read names the same holder of a seat, and a member who waits is given no second desk."""

import re

import pytest

from tests.api.support.passes import PassOffice, change_space
from tests.api.support.paths import BOOKINGS, HQ
from tests.api.support.responses import expect_ok

SPACE = "/api/v1/spaces/hq"
WAITLIST = "/api/v1/waitlist"


@pytest.fixture
async def office(node):
    made = PassOffice(node)
    await made.open()
    await made.set(policy={"passes_required": False})
    assert (await node.put("/api/v1/me/visibility", {"shown_to": "everybody"}, made.alice)).status == 204
    return made


def hours_of(item):
    return int(item["starts_at"][11:13]), int(item["ends_at"][11:13])


async def front_desk(office, days):
    items = (await office.get(f"{SPACE}/day?date={office.day(days)}", office.admin))["items"]
    return [(item["seat_id"], *hours_of(item), item["status"]) for item in items]


async def calendar(office, token, **scope):
    """Return the seat, the local hours and the status of each event, whose ids must differ."""
    path = (await office.post("/api/v1/me/calendars", scope, token, 201))["path"]
    text = await (await office.node.get(path)).text()
    ids = re.findall(r"UID:(\S+)", text)
    assert len(set(ids)) == len(ids)
    events = re.findall(r"DTSTART:\d+T(\d\d).*?DTEND:\d+T(\d\d).*?Desk (\w+).*?STATUS:(\w+)", text, re.DOTALL)
    return sorted((seat, int(start) + 3, int(end) + 3, status) for start, end, seat, status in events)


async def ask_for_change(office, **change):
    booking = await office.book(1, 10, slots=2)
    await office.set(policy={"approval_minutes": 6000})
    assert (await office.post(f"{booking}/move", change, office.alice))["status"] == "requested"
    return booking


async def test_every_read_shows_the_place_that_a_pending_change_still_holds(office):
    await ask_for_change(office, seat_id="A2", starts_at=office.place(2)["starts_at"])
    assert await front_desk(office, 1) == [("A1", 10, 12, "confirmed")]
    assert await front_desk(office, 2) == [("A2", 10, 12, "requested")]
    (present,) = (await office.get(f"{SPACE}/people?date={office.day(1)}", office.bob))["items"]
    assert (present["seat_id"], hours_of(present)) == ("A1", (10, 12))
    assert hours_of((await office.get(f"{SPACE}/now"))["seats"][0]["next"]) == (10, 12)
    slots = (await office.get(f"{SPACE}/availability?date={office.day(1)}"))["seats"][0]["slots"]
    assert slots[1:5] == ["free", "mine", "mine", "free"]
    held, asked = ("A1", 10, 12, "CONFIRMED"), ("A2", 10, 12, "TENTATIVE")
    assert await calendar(office, office.bob, space_id="hq") == [held, asked]
    assert await calendar(office, office.bob, space_id="hq", seat_id="A1") == [held]
    assert await calendar(office, office.alice) == [held]


async def test_pending_extension_shows_as_its_confirmed_part_and_a_request(office):
    booking = await ask_for_change(office, slots=3)
    assert await front_desk(office, 1) == [("A1", 10, 12, "confirmed"), ("A1", 12, 13, "requested")]
    events = await calendar(office, office.bob, space_id="hq")
    assert events == [("A1", 10, 12, "CONFIRMED"), ("A1", 12, 13, "TENTATIVE")]
    await office.post(f"{booking}/approve", {})
    assert await front_desk(office, 1) == [("A1", 10, 13, "confirmed")]
    assert await calendar(office, office.alice) == [("A1", 10, 13, "CONFIRMED")]


async def test_reserving_a_zone_lists_the_place_that_a_pending_change_holds_there(office):
    await change_space(office, "/seats/A1", {"zone": "front"})
    await ask_for_change(office, seat_id="A2", starts_at=office.place(2)["starts_at"])
    await office.post("/api/v1/admin/groups", {"id": "others", "name": "Others"}, status=201)
    rules = {"zone_rules": [{"zone": "front", "groups": ["others"]}]}
    change = await expect_ok(await office.node.patch(f"{HQ}?dry_run=true", rules, office.admin))
    assert [each["seat_id"] for each in change["outsiders"]] == ["A1"]


async def assign_to_bob(office):
    desk = {"seat_id": "A1", "user_id": office.bob_id, "from": office.day(1), "until": office.day(1)}
    refusal = await (await office.node.post(f"{SPACE}/assignments", desk, office.admin)).json()
    consent = {"affected_token": refusal["affected"]["token"], "if_affected": "keep"}
    await office.post(f"{SPACE}/assignments", desk | consent, status=201)


@pytest.mark.parametrize(("approval_minutes", "status"), [(0, "CONFIRMED"), (6000, "TENTATIVE")])
async def test_kept_booking_goes_before_a_fixed_desk(office, approval_minutes, status):
    await office.set(policy={"approval_minutes": approval_minutes})
    await office.book(1, 10, slots=2)
    await assign_to_bob(office)
    before, after = ("A1", 8, 10, "CONFIRMED"), ("A1", 12, 22, "CONFIRMED")
    assert await calendar(office, office.alice, space_id="hq") == [before, ("A1", 10, 12, status), after]
    assert await calendar(office, office.bob) == [before, after]
    assert [item[1:3] for item in await front_desk(office, 1)] == [(8, 10), (10, 12), (12, 22)]


async def test_holders_calendar_omits_a_day_that_a_kept_booking_fills(office):
    await office.book(1, 8, slots=14)
    await assign_to_bob(office)
    assert await calendar(office, office.bob) == []


async def test_front_desk_shows_an_early_member_as_present_in_the_adjoining_booking(office):
    await office.book(1, 11, slots=2)
    await office.go_to(1, 10, 40)
    await office.book(1, 10, here=True)
    for hour, minute, is_present in (10, 50, False), (11, 20, True):
        await office.go_to(1, hour, minute)
        later = (await office.get(f"{SPACE}/day?date={office.day(1)}", office.admin))["items"][1]
        assert (later["checked_in"], later["no_show_from"]) == (is_present, None)


async def wait_in_berlin(office, **wish):
    """Let Alice wait for two hours in Berlin, where both desks are taken.

    Only rules version 12 ends such a wait for a desk elsewhere.
    """
    office.node.replica.state.version = 12
    time = {"space_id": "berlin", "starts_at": office.place(1)["starts_at"], "slots": 2}
    for seat_id in "D1", "D2":
        await office.post(BOOKINGS, time | {"seat_id": seat_id}, status=201)
    await office.post(WAITLIST, time | wish, office.alice, 201)


async def is_waiting(office):
    return bool((await office.get(WAITLIST))["items"])


@pytest.mark.parametrize(
    ("wish", "seat", "slots", "ends"),
    [({}, "A1", 2, True), ({}, "A1", 1, False), ({}, "B1", 2, False), ({"seat_id": "D1"}, "A1", 2, False)],
)
async def test_only_a_desk_for_the_whole_time_ends_a_wait_for_any_desk(office, wish, seat, slots, ends):
    await change_space(office, "/seats/B1", {"kind": "room", "capacity": 4})
    await wait_in_berlin(office, **wish)
    await office.post(BOOKINGS, office.place(1, seat=seat, slots=slots), office.alice, 201)
    assert await is_waiting(office) == (not ends)


async def test_request_ends_a_wait_elsewhere_only_once_it_is_approved(office):
    await office.set(policy={"approval_minutes": 6000})
    await wait_in_berlin(office)
    booking = await office.book(1, slots=2)
    assert await is_waiting(office)
    await office.post(f"{booking}/approve", {})
    assert not await is_waiting(office)


@pytest.mark.parametrize(("slots", "ends"), [(1, True), (2, False)])
async def test_move_ends_a_wait_elsewhere_unless_the_member_joined_in_spite_of_the_desk(office, slots, ends):
    booking = await office.book(1, slots=slots)
    await wait_in_berlin(office)
    await office.post(f"{booking}/move", {"slots": 3}, office.alice)
    assert await is_waiting(office) == (not ends)


async def test_date_of_a_series_ends_a_wait_elsewhere(office):
    await wait_in_berlin(office)
    series = office.place(1, slots=2, rrule="FREQ=DAILY;COUNT=2")
    await office.post("/api/v1/series", series, office.alice, 201)
    assert not await is_waiting(office)
