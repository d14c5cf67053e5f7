"""Regression tests for bugs reported in other booking systems that no other test covers.

Each bug report is linked above its test.
"""

from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import pytest

from tests.api.conftest import Node, expect_problem
from tests.api.support.paths import ADMIN_SPACES, BOOKINGS
from tests.api.support.responses import expect_ok
from tests.api.support.spaces import create_space, first_seat_slots

DAY = "2026-12-01"


def hq(hour: int, seat: str = "A1", offset: str = "+03:00") -> dict[str, str]:
    return {"space_id": "hq", "seat_id": seat, "starts_at": f"{DAY}T{hour:02}:00:00{offset}"}


# Bugs reported in other booking systems:
# - The same provider and time can be booked twice: https://github.com/alextselegidis/easyappointments/issues/1783
# - Admins can book over existing bookings, by design: https://github.com/alextselegidis/easyappointments/issues/1431
async def test_admin_cannot_create_overlapping_booking(node: Node) -> None:
    """Admins bypass policies but not the overlap check, whether they book, move, or use a basket, series or waitlist."""
    admin, alice = await node.admin(), await node.user()
    await expect_ok(await node.post(BOOKINGS, hq(10), alice), 201)
    mine = await expect_ok(await node.post(BOOKINGS, hq(12), admin), 201)
    await expect_problem(await node.post(BOOKINGS, hq(10), admin), 409, "seat-taken")
    body = {"seat": "A1", "date": DAY, "time": "10:00"}
    await expect_problem(await node.post("/book", body, admin), 409, "seat-taken")
    move = {"starts_at": hq(10)["starts_at"]}
    await expect_problem(await node.post(f"{BOOKINGS}/{mine['id']}/move", move, admin), 409, "seat-taken")
    longer = move | {"starts_at": hq(9)["starts_at"], "slots": 2}
    await expect_problem(await node.post(f"{BOOKINGS}/{mine['id']}/move", longer, admin), 409, "seat-taken")
    basket = {"items": [hq(10, "A2"), hq(10)]}
    await expect_problem(await node.post(f"{BOOKINGS}/basket", basket, admin), 409, "seat-taken")
    series = hq(10) | {"rrule": "FREQ=WEEKLY;COUNT=2"}
    await expect_problem(await node.post("/api/v1/series", series, admin), 409, "seat-taken")
    waiting = await expect_ok(await node.post("/api/v1/waitlist", hq(10), admin), 201)
    assert waiting["status"] == "waiting"
    assert (await first_seat_slots(node, DAY, space="hq")).count("taken") == 2


# Bug reported in another booking system: back-to-back bookings count as a conflict in one code path but not in another.
# https://github.com/seatsurfing/seatsurfing/issues/2552
async def test_back_to_back_bookings_do_not_conflict(node: Node) -> None:
    """Time ranges are half-open for booking, moving and availability, so a booking may end when the next one starts."""
    alice, bob = await node.user(), await node.user("bob")
    await expect_ok(await node.post(BOOKINGS, hq(10), alice), 201)
    before = await expect_ok(await node.post(BOOKINGS, hq(9), bob), 201)
    await expect_ok(await node.post(BOOKINGS, hq(11), bob), 201)
    assert (await first_seat_slots(node, DAY, alice, "hq"))[:5] == ["free", "taken", "mine", "taken", "free"]
    move = {"starts_at": hq(12)["starts_at"]}
    await expect_ok(await node.post(f"{BOOKINGS}/{before['id']}/move", move, bob))
    await expect_ok(await node.post(BOOKINGS, hq(9), alice), 201)


# Bugs reported in other booking systems:
# - A UTC offset in a query is misparsed, giving the year 0500: https://github.com/LibreBooking/librebooking/issues/62
# - Tomorrow's bookings are labelled as today's: https://github.com/seatsurfing/seatsurfing/issues/196
# - The wrong slots disappear when the customer's time zone differs from the provider's:
# https://github.com/alextselegidis/easyappointments/issues/826
@pytest.mark.parametrize("offset", ["+00:00", "-06:00", "+05:45", "+14:00"])
async def test_same_instant_with_any_utc_offset_is_the_same_slot(node: Node, offset: str) -> None:
    """The offset in the request does not affect the slot, and responses use the space's time zone."""
    alice, bob = await node.user(), await node.user("bob")
    instant = datetime.fromisoformat(hq(10)["starts_at"])
    hours, minutes = int(offset[:3]), int(offset[4:])
    written = instant.astimezone(UTC) + timedelta(hours=hours, minutes=minutes)
    foreign = f"{written:%Y-%m-%dT%H:%M:%S}{offset}"
    assert datetime.fromisoformat(foreign) == instant
    made = await expect_ok(await node.post(BOOKINGS, hq(10) | {"starts_at": foreign}, alice), 201)
    assert (made["starts_at"], made["timezone"]) == (hq(10)["starts_at"], "Europe/Moscow")
    await expect_problem(await node.post(BOOKINGS, hq(10), bob), 409, "seat-taken")
    other = await expect_ok(await node.post(BOOKINGS, hq(15), bob), 201)
    path = f"{BOOKINGS}/{other['id']}/move"
    await expect_problem(await node.post(path, {"starts_at": foreign}, bob), 409, "seat-taken")
    moved = await expect_ok(await node.post(path, {"starts_at": foreign, "seat_id": "A2"}, bob))
    assert moved["starts_at"] == hq(10)["starts_at"]


# Bugs reported in other booking systems:
# - A past slot can be booked: https://github.com/LibreBooking/librebooking/issues/1225
# - Comparing in UTC hides bookings that end in the next hours: https://github.com/seatsurfing/seatsurfing/issues/607
# - The cancellation deadline is computed in UTC, allowing late cancellation: https://github.com/seatsurfing/seatsurfing/issues/1288
# - The check for past bookings uses UTC: https://github.com/seatsurfing/seatsurfing/issues/2557
# - The view of current bookings is two hours behind: https://github.com/seatsurfing/seatsurfing/issues/2204
@pytest.mark.parametrize("zone", ["America/Chicago", "Europe/Berlin", "Asia/Kathmandu", "Pacific/Kiritimati"])
async def test_cancellation_deadline_past_slot_check_and_booking_lists_work_in_any_time_zone(
    node: Node, zone: str
) -> None:
    """The cancellation cutoff, start and end of a booking apply at the space's local time, east or west of UTC."""
    await create_space(node, zone)
    admin, alice = await node.admin(), await node.user()
    await expect_ok(await node.patch(ADMIN_SPACES + "/s", {"policy": {"cancel_cutoff_minutes": 120}}, admin))
    body = {"space": "s", "seat": "S1", "date": DAY}
    early = await expect_ok(await node.post("/book", body | {"time": "08:00"}, alice), 201)
    late = await expect_ok(await node.post("/book", body | {"time": "10:00", "slots": 2}, alice), 201)
    start = datetime.fromisoformat(late["starts_at"])
    assert start == datetime(2026, 12, 1, 10, tzinfo=ZoneInfo(zone))

    def at(**before: int) -> None:
        node.replica.set_clock((start - timedelta(**before)).isoformat())

    async def listed(when: str) -> list[str]:
        found = await expect_ok(await node.get(f"{BOOKINGS}?when={when}", alice))
        return [each["id"] for each in found["items"]]

    at(hours=4, seconds=1)
    alice = (await node.tokens("alice"))["access_token"]
    await expect_ok(await node.post(f"{BOOKINGS}/{early['id']}/cancel", None, alice))
    at(hours=2, seconds=-1)
    alice = (await node.tokens("alice"))["access_token"]
    await expect_problem(
        await node.post(f"{BOOKINGS}/{late['id']}/cancel", None, alice), 409, "too-late-to-cancel"
    )
    at(seconds=-1)
    alice = (await node.tokens("alice"))["access_token"]
    assert (await first_seat_slots(node, DAY, alice))[9:13] == ["past", "past", "mine", "free"]
    assert late["id"] in await listed("upcoming"), "it has begun and is not over"
    await expect_problem(await node.post("/book", body | {"time": "09:00"}, alice), 422, "past")
    at(hours=-2)
    alice = (await node.tokens("alice"))["access_token"]
    assert (late["id"] in await listed("upcoming"), late["id"] in await listed("past")) == (False, True)
    await expect_ok(await node.post("/book", body | {"time": "13:00"}, alice), 201)
