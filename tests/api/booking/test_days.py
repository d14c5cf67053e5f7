"""API tests of unusual calendar days: availability lists the correct slots, and every listed slot can be booked.

The dates come from the IANA time zone database:

- Berlin springs forward on 2027-03-28 and falls back on 2027-10-31; New York on 2027-03-14 and 2027-11-07.
- Santiago changes at midnight: 2027-09-05 has no 00:00, and 23:00 occurs twice on 2027-04-03.
- Beirut springs forward at midnight on 2027-03-28.
- Lord Howe shifts by half an hour: back on 2027-04-04 and forward on 2027-10-03.
- Chatham changes at 02:45 on 2027-09-26 and at 03:45 on 2027-04-04.
- Samoa skipped 2011-12-30.
- Kolkata and Kathmandu have fixed offsets of +05:30 and +05:45.

The slot grid itself is tested in test_time.py.
"""

from datetime import date, datetime, timedelta
from itertools import pairwise
from typing import Any
from zoneinfo import ZoneInfo

import msgspec
import pytest

from tests.api.conftest import Node, expect_problem
from tests.api.fake_replica import FakeReplica
from tests.api.support.paths import ADMIN_SPACES, BOOKINGS
from tests.api.support.responses import expect_ok
from tests.api.support.spaces import create_space, first_seat_slots, get_availability


def names(page: dict[str, Any]) -> list[str]:
    """Return the local start time and UTC offset of each slot in an availability response."""
    return [f"{slot['starts_at'][11:16]}{slot['starts_at'][19:]}" for slot in page["slots"]]


# Guards against these bugs reported for other booking systems:
# - The day view is corrupted on the day of a DST change.
#   https://github.com/meeting-room-booking-system/mrbs-code/issues/383
# - A 09:00 booking is stored as 08:00, and 09:00 is still offered.
#   https://github.com/alextselegidis/easyappointments/issues/910
# - Changing the page's time zone changes the booked day but not the displayed day.
#   https://github.com/alextselegidis/easyappointments/issues/961
# - An offered slot is refused on confirmation, and a stale page still offers a full day.
#   https://github.com/calcom/cal.diy/issues/6622
# - In zones with half-hour offsets, slots start at half past the hour.
#   https://github.com/calcom/cal.diy/issues/10136
# - In the month of a DST change, slots are an hour off and are refused when chosen.
#   https://github.com/calcom/cal.diy/issues/10517
@pytest.mark.parametrize(
    ("zone", "day", "slot", "count", "first", "around"),
    [
        ("Asia/Kolkata", "2027-03-28", 60, 24, "00:00+05:30", ["02:00+05:30", "03:00+05:30"]),
        ("Asia/Kathmandu", "2027-03-28", 60, 24, "00:00+05:45", ["02:00+05:45", "03:00+05:45"]),
        ("Europe/Berlin", "2027-03-28", 60, 23, "00:00+01:00", ["01:00+01:00", "03:00+02:00"]),
        ("Europe/Berlin", "2027-10-31", 60, 25, "00:00+02:00", ["02:00+02:00", "02:00+01:00"]),
        ("America/New_York", "2027-03-14", 30, 46, "00:00-05:00", ["01:30-05:00", "03:00-04:00"]),
        ("America/New_York", "2027-11-07", 60, 25, "00:00-04:00", ["01:00-04:00", "01:00-05:00"]),
        ("America/Santiago", "2027-09-05", 60, 23, "01:00-03:00", ["01:00-03:00", "02:00-03:00"]),
        ("America/Santiago", "2027-04-03", 60, 25, "00:00-03:00", ["23:00-03:00", "23:00-04:00"]),
        ("Asia/Beirut", "2027-03-28", 60, 23, "01:00+03:00", ["01:00+03:00", "02:00+03:00"]),
        ("Australia/Lord_Howe", "2027-10-03", 30, 47, "00:00+10:30", ["01:30+10:30", "02:30+11:00"]),
        ("Australia/Lord_Howe", "2027-04-04", 60, 24, "00:00+11:00", ["01:00+11:00", "01:30+10:30"]),
        ("Pacific/Chatham", "2027-09-26", 15, 92, "00:00+12:45", ["02:30+12:45", "03:45+13:45"]),
        ("Pacific/Chatham", "2027-04-04", 45, 33, "00:00+13:45", ["03:00+13:45", "02:45+12:45"]),
    ],
)  # fmt: skip
async def test_availability_lists_correct_bookable_slots_on_dst_days(
    node: Node, zone: str, day: str, slot: int, count: int, first: str, around: list[str]
) -> None:
    """The slots have the correct local times and are contiguous. Each slot can be booked and then shows as taken."""
    await create_space(node, zone, slot)
    token = await node.user()
    page = await get_availability(node, day)
    assert (page["timezone"], len(page["slots"]), names(page)[0]) == (zone, count, first)
    assert around in [list(pair) for pair in pairwise(names(page))]
    instants = [datetime.fromisoformat(each["starts_at"]) for each in page["slots"]]
    ends = [datetime.fromisoformat(each["ends_at"]) for each in page["slots"]]
    assert [end - start for start, end in zip(instants, ends, strict=True)] == [
        timedelta(minutes=slot)
    ] * count
    assert instants[1:] == ends[:-1], "they join, and none is drawn twice"
    assert {start.date().isoformat() for start in instants} == {day}
    assert set(await first_seat_slots(node, day)) == {"free"}
    for number, each in enumerate(page["slots"]):
        body = {"space_id": "s", "seat_id": "S1", "starts_at": each["starts_at"]}
        made = await expect_ok(await node.post(BOOKINGS, body, token), 201)
        assert (made["starts_at"], made["ends_at"]) == (each["starts_at"], each["ends_at"])
        if number == 0:
            assert await first_seat_slots(node, day) == ["taken"] + ["free"] * (count - 1)
    assert set(await first_seat_slots(node, day)) == {"taken"}
    assert set(await first_seat_slots(node, day, token)) == {"mine"}
    neighbours = [(date.fromisoformat(day) + timedelta(days=by)).isoformat() for by in (-1, 1)]
    assert [set(await first_seat_slots(node, each)) for each in neighbours] == [{"free"}, {"free"}]


# Guards against these bugs reported for other booking systems:
# - Bookings are two hours early in summer. https://github.com/seatsurfing/seatsurfing/issues/19
# - After a DST change, bookings are confirmed an hour earlier than chosen. https://github.com/calcom/cal.diy/issues/1092
@pytest.mark.slow
@pytest.mark.parametrize(
    ("zone", "day", "missing", "twice"),
    [
        ("Europe/Berlin", "2027-03-28", ["02:00", "02:30"], []),
        ("Europe/Berlin", "2027-10-31", [], ["02:00", "02:30"]),
        ("America/Santiago", "2027-09-05", ["00:00", "00:30"], []),
        ("America/Santiago", "2027-04-03", [], ["23:00", "23:30"]),
        ("Asia/Beirut", "2027-03-28", ["00:00"], []),
        ("Australia/Lord_Howe", "2027-10-03", ["02:00"], []),
        ("Australia/Lord_Howe", "2027-04-04", [], ["01:30"]),
        ("Pacific/Chatham", "2027-09-26", ["03:00", "03:30"], []),
    ],
)
async def test_nonexistent_and_ambiguous_local_times_are_rejected(
    node: Node, zone: str, day: str, missing: list[str], twice: list[str]
) -> None:
    """`POST /book` accepts every local time that identifies exactly one slot, and rejects times that DST skips or repeats."""
    await create_space(node, zone, 30)
    token = await node.user()
    page = await get_availability(node, day)
    shown = [each["starts_at"][11:16] for each in page["slots"]]
    assert not set(missing) & set(shown)
    assert {each for each in shown if shown.count(each) > 1} == set(twice)
    for at, code in [
        *((at, "nonexistent-time") for at in missing),
        *((at, "ambiguous-time") for at in twice),
    ]:
        body = {"seat": "S1", "date": day, "time": at}
        problem = await expect_problem(await node.post("/book", body, token), 422, code)
        assert problem["errors"][0]["pointer"] == "/time"
        assert zone in problem["detail"] and at in problem["detail"]
        elsewhere = {"space_id": "s", "seat_id": "S1", "date": day, "time": at}
        await expect_problem(await node.post("/api/v1/waitlist", elsewhere, token), 422, code)
        basket = {"items": [elsewhere]}
        problem = await expect_problem(await node.post(BOOKINGS + "/basket", basket, token), 422, code)
        assert problem["errors"][0]["pointer"] == "/items/0/time"
    for at in (each for each in shown if each not in twice):
        made = await expect_ok(await node.post("/book", {"seat": "S1", "date": day, "time": at}, token), 201)
        assert made["starts_at"][:16] == f"{day}T{at}"
    expected = ["free" if each in twice else "taken" for each in shown]
    assert await first_seat_slots(node, day) == expected, "only the ones that have two meanings are left"


@pytest.fixture
def in_2011(replica: FakeReplica) -> None:
    """Set the clock to 2011 before the cluster is bootstrapped, because cluster time never goes backwards."""
    replica.set_clock("2011-12-01T00:00:00+00:00")


async def test_skipped_calendar_day_has_no_slots(in_2011: None, node: Node) -> None:
    """Samoa skipped 30 December 2011. That date has no slots, and an overnight booking runs from the 29th into the 31st."""
    await create_space(node, "Pacific/Apia")
    token = await node.user()
    assert (await get_availability(node, "2011-12-30"))["slots"] == []
    body = {"seat": "S1", "date": "2011-12-30", "time": "10:00"}
    await expect_problem(await node.post("/book", body, token), 422, "nonexistent-time")
    made = await expect_ok(
        await node.post("/book", body | {"date": "2011-12-29", "time": "23:00", "slots": 2}, token), 201
    )
    assert made["ends_at"] == "2011-12-31T01:00:00+14:00"
    assert (await first_seat_slots(node, "2011-12-29"))[-2:] == ["free", "taken"]
    assert (await first_seat_slots(node, "2011-12-31"))[:2] == ["taken", "free"]
    problem = await expect_problem(
        await node.post(BOOKINGS, {"space_id": "s", "seat_id": "S1", "starts_at": made["starts_at"]}, token), 409, "seat-taken"
    )  # fmt: skip
    assert {each["starts_at"] for each in problem["alternatives"]} <= {
        f"2011-12-{day}T{hour:02}:00:00{offset}" for day, offset in (("29", "-10:00"), ("31", "+14:00")) for hour in range(24)
    }  # fmt: skip


# Guards against these bugs reported for other booking systems:
# - The edit form shows dates that are one day off. https://github.com/LibreBooking/librebooking/issues/651
# - A booking across a DST change has the wrong duration. https://github.com/meeting-room-booking-system/mrbs-code/issues/3628
@pytest.mark.parametrize(
    ("zone", "day", "ends_at", "before", "after"),
    [
        # Slots start at 23:00, 00:00, 01:00 and 03:00.
        ("Europe/Berlin", "2027-03-27", "2027-03-28T04:00:00+02:00", 1, 3),
        # Slots start at 23:00, 00:00, 01:00 and 02:00.
        ("Europe/Berlin", "2027-10-30", "2027-10-31T02:00:00+01:00", 1, 3),
        # Slots start at 23:00, 01:00, 02:00 and 03:00.
        ("America/Santiago", "2027-09-04", "2027-09-05T04:00:00-03:00", 1, 3),
        ("Asia/Kathmandu", "2027-12-31", "2028-01-01T03:00:00+05:45", 1, 3),
        ("Europe/Berlin", "2028-02-28", "2028-02-29T03:00:00+01:00", 1, 3),
    ],
)
async def test_booking_across_midnight_appears_on_both_days(
    node: Node, zone: str, day: str, ends_at: str, before: int, after: int
) -> None:
    """In a space that never closes, four slots from 23:00 form one booking that shows on both days and lasts four hours despite DST."""
    await create_space(node, zone)
    token = await node.user()
    made = await expect_ok(
        await node.post("/book", {"seat": "S1", "date": day, "time": "23:00", "slots": 4}, token), 201
    )
    assert made["ends_at"] == ends_at
    next_day = (date.fromisoformat(day) + timedelta(days=1)).isoformat()
    assert (await first_seat_slots(node, day, token))[-2:] == ["free"] + ["mine"] * before
    assert (await first_seat_slots(node, next_day, token))[: after + 1] == ["mine"] * after + ["free"]
    cancelled = await expect_ok(await node.post("/cancel", {"booking_id": made["id"]}, token))
    assert cancelled["status"] == "cancelled"
    assert "taken" not in await first_seat_slots(node, day) + await first_seat_slots(node, next_day)


async def test_february_29_is_bookable_only_in_leap_years(node: Node) -> None:
    """29 February is an ordinary day in leap years, also in a weekly series, and an invalid date in other years."""
    await create_space(node, "Europe/Berlin", opens="09:00", closes="18:00")
    token = await node.user()
    assert len((await get_availability(node, "2028-02-29"))["slots"]) == 9
    made = await expect_ok(
        await node.post("/book", {"seat": "S1", "date": "2028-02-29", "time": "09:00"}, token), 201
    )
    assert made["starts_at"] == "2028-02-29T09:00:00+01:00"
    for day in ("2027-02-29", "2100-02-29"):
        await expect_problem(
            await node.get(f"/api/v1/spaces/s/availability?date={day}"), 422, "invalid-parameter"
        )
        body = {"seat": "S1", "date": day, "time": "09:00"}
        await expect_problem(await node.post("/book", body, token), 422, "invalid-body")
    weekly = {
        "space_id": "s",
        "seat_id": "S1",
        "date": "2028-02-22",
        "time": "10:00",
        "rrule": "FREQ=WEEKLY;COUNT=3",
    }
    series = await expect_ok(await node.post("/api/v1/series", weekly, token), 201)
    assert [each["starts_at"][:10] for each in series["items"]] == ["2028-02-22", "2028-02-29", "2028-03-07"]
    daily = weekly | {
        "time": "11:00",
        "rrule": "FREQ=WEEKLY;BYDAY=MO,TU,WE;UNTIL=20280301",
        "date": "2028-02-28",
    }
    series = await expect_ok(await node.post("/api/v1/series", daily, token), 201)
    assert [each["starts_at"][:10] for each in series["items"]] == ["2028-02-28", "2028-02-29", "2028-03-01"]
    yearly = weekly | {"rrule": "FREQ=YEARLY;COUNT=2", "date": "2028-02-29"}
    problem = await expect_problem(await node.post("/api/v1/series", yearly, token), 422, "invalid-body")
    assert problem["errors"][0]["pointer"] == "/rrule", "yearly is not among what is offered, and it is said"


# Guards against these bugs reported for other booking systems:
# - Bookings made before a DST change are missing from the day view afterwards.
#   https://github.com/meeting-room-booking-system/mrbs-code/issues/364
# - Offsets in the time zone list and in invitations ignore DST.
#   https://github.com/alextselegidis/easyappointments/issues/962
# - A schedule and a booking page in the same zone differ by an hour in autumn.
#   https://github.com/calcom/cal.diy/issues/4702
async def test_series_keeps_local_time_across_dst_change(node: Node) -> None:
    """A 09:00 series stays at 09:00 local time after a DST change. A nonexistent time is skipped; an ambiguous time uses the earlier one."""
    await create_space(node, "Europe/Berlin", 30)
    token = await node.user()
    body = {
        "space_id": "s",
        "seat_id": "S1",
        "date": "2027-03-21",
        "time": "09:00",
        "rrule": "FREQ=WEEKLY;COUNT=3",
    }
    series = await expect_ok(await node.post("/api/v1/series", body, token), 201)
    starts = [each["starts_at"] for each in series["items"]]
    assert starts == [
        f"2027-{day}T09:00:00+0{hours}:00" for day, hours in (("03-21", 1), ("03-28", 2), ("04-04", 2))
    ]
    for day in ("2027-03-21", "2027-03-28"):
        page = await get_availability(node, day)
        at = [each["starts_at"][11:16] for each in page["slots"]].index("09:00")
        assert page["seats"][0]["slots"][at] == "taken"
    missing = await expect_ok(await node.post("/api/v1/series", body | {"time": "02:30"}, token), 201)
    assert [each["starts_at"][:10] for each in missing["items"]] == ["2027-03-21", "2027-04-04", "2027-04-11"]
    assert missing["passed_over"] == ["2027-03-28"]
    twice = await expect_ok(
        await node.post("/api/v1/series", body | {"date": "2027-10-24", "time": "02:30"}, token), 201
    )
    assert [each["starts_at"] for each in twice["items"]] == [
        "2027-10-24T02:30:00+02:00", "2027-10-31T02:30:00+02:00", "2027-11-07T02:30:00+01:00"
    ]  # fmt: skip


# Guards against these bugs reported for other booking systems:
# - After data is migrated between time zone settings, all bookings are off by five hours.
#   https://github.com/meeting-room-booking-system/mrbs-code/issues/932
# - After the provider's time zone changes, an appointment cannot be rescheduled.
#   https://github.com/alextselegidis/easyappointments/issues/1789
@pytest.mark.system
@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("Europe/Moscow", "Asia/Kolkata"),  # The new slots are offset from the old ones by half an hour.
        ("Europe/Moscow", "Pacific/Auckland"),  # Some bookings fall on a different local date.
        (
            "Pacific/Kiritimati",
            "Pacific/Honolulu",
        ),  # These zones are 24 hours apart, so the local time stays the same but the date changes.
        ("Asia/Kathmandu", "Europe/Berlin"),
    ],
)
async def test_time_zone_change_keeps_bookings_at_same_instants(node: Node, before: str, after: str) -> None:
    """The dry run lists every booking whose local date or time changes. The bookings keep their absolute times and still block their slots."""
    await create_space(node, before, seats=2)
    admin, token = await node.admin(), await node.user()
    made = [
        await expect_ok(await node.post("/book", {"seat": "S1", "date": "2027-05-04", "time": at, "slots": slots}, token), 201)
        for at, slots in (("00:00", 1), ("10:00", 2), ("23:00", 3))
    ]  # fmt: skip
    path = ADMIN_SPACES + "/s"
    seen = await expect_ok(await node.patch(path + "?dry_run=true", {"timezone": after}, admin))
    assert [each["id"] for each in seen["bookings"]] == [each["id"] for each in made]
    body = {
        "timezone": after,
        "affected_token": seen["token"],
        "if_affected": "keep",
        "reason": "the zone was wrong",
    }
    done = await expect_ok(await node.patch(path, body, admin))
    assert (done["affected"], done["cancelled"]) == (3, 0)
    instants = []
    for old in made:
        new = await expect_ok(await node.get(f"{BOOKINGS}/{old['id']}", token))
        start, end = (datetime.fromisoformat(new[each]) for each in ("starts_at", "ends_at"))
        assert start == datetime.fromisoformat(old["starts_at"]), "the instant stays"
        assert start.utcoffset() == start.replace(tzinfo=ZoneInfo(after)).utcoffset(), (
            "and is told by the new clocks"
        )
        instants.append((start, end))
    taken = {start.astimezone(ZoneInfo(after)).date() for pair in instants for start in pair}
    for day in sorted({each + timedelta(days=by) for each in taken for by in (-1, 0, 1)}):
        page = await get_availability(node, day.isoformat(), token)
        assert len(page["slots"]) == 24 and names(page)[0][:5] == "00:00"
        for slot, how in zip(page["slots"], page["seats"][0]["slots"], strict=True):
            start, end = (datetime.fromisoformat(slot[each]) for each in ("starts_at", "ends_at"))
            busy = any(start < other_end and other < end for other, other_end in instants)
            assert how == ("mine" if busy else "free"), slot
            wish = {"space_id": "s", "seat_id": "S1", "starts_at": slot["starts_at"]}
            if busy:
                await expect_problem(await node.post(BOOKINGS, wish, token), 409, "seat-taken")
            else:
                await expect_ok(await node.post(BOOKINGS, wish, token), 201)


async def test_idempotent_retry_returns_original_booking_after_space_is_reconfigured(node: Node) -> None:
    """A retry returns the original booking even if its local time does not exist in the space's new time zone, or its seat is retired."""
    await create_space(node, "Europe/Moscow")
    admin, token = await node.admin(), await node.user()
    body = {"seat": "S1", "date": "2027-03-28", "time": "02:00"}
    first = await expect_ok(await node.post("/book", body, token, Idempotency_Key="k"), 201)
    change = {"timezone": "Europe/Berlin"}
    seen = await expect_ok(await node.patch(ADMIN_SPACES + "/s?dry_run=true", change, admin))
    await expect_ok(await node.patch(ADMIN_SPACES + "/s", change | {"affected_token": seen["token"]}, admin))
    await expect_problem(
        await node.post("/book", body, token, Idempotency_Key="new"), 422, "nonexistent-time"
    )
    again = await expect_ok(await node.post("/book", body, token, Idempotency_Key="k"), 201)
    assert (again["id"], again["starts_at"]) == (first["id"], "2027-03-28T00:00:00+01:00")
    other = await node.post("/book", body | {"time": "02:30"}, token, Idempotency_Key="k")
    await expect_problem(other, 422, "key-reused")
    retired = {"retired": True}
    seen = await expect_ok(await node.patch(ADMIN_SPACES + "/s/seats/S1?dry_run=true", retired, admin))
    await expect_ok(
        await node.patch(ADMIN_SPACES + "/s/seats/S1", retired | {"affected_token": seen["token"]}, admin)
    )
    await expect_problem(
        await node.post("/book", body | {"date": "2027-03-29"}, token, Idempotency_Key="n"),
        422,
        "unknown-seat",
    )
    again = await expect_ok(await node.post("/book", body, token, Idempotency_Key="k"), 201)
    assert again["id"] == first["id"]


async def test_time_zone_unknown_to_node_returns_503(node: Node) -> None:
    """Simulate a time zone that was set through a node with a newer tz database.

    This node returns 503 for the space, so that clients try another node. A write that was applied but cannot be rendered
    returns "outcome-unknown". Other spaces are unaffected.
    """
    token = await node.user()
    wish = {"space_id": "hq", "seat_id": "A1", "starts_at": "2026-12-01T10:00:00+03:00"}
    made = await expect_ok(await node.post(BOOKINGS, wish, token), 201)
    spaces = node.replica.state.spaces.by_id
    spaces["hq"] = msgspec.structs.replace(spaces["hq"], timezone="Mars/Olympus", revision="50.0")
    for path in ("/api/v1/spaces/hq/availability?date=2026-12-01", "/history", f"{BOOKINGS}/{made['id']}"):
        problem = await expect_problem(await node.get(path, token), 503, "unavailable")
        assert "does not include Mars/Olympus" in problem["detail"]
    await expect_problem(await node.post(BOOKINGS, wish, token), 503, "unavailable")
    await expect_problem(
        await node.post("/cancel", {"booking_id": made["id"]}, token), 503, "outcome-unknown"
    )
    assert node.replica.state.bookings.by_id[made["id"]].status == "cancelled"
    assert len((await get_availability(node, "2026-12-01", space="berlin"))["slots"]) == 24
