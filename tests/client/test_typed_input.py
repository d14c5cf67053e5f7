"""Tests that the CLI accepts dates, times and names in everyday formats."""

from __future__ import annotations

from datetime import date, datetime, timedelta
from zoneinfo import ZoneInfo

import pytest

from deskraft.wire.typed import parse_clock, parse_clock_range, parse_day
from tests.client.fake import BOOKING, SPACE, FakeNode, ok
from tests.client.support.shell import Shell

FIRST, SECOND = (f"019ab0c2-7f3e-7d55-9c1e-0d1f2a{end}" for end in ("3b4c5d", "774c5d"))


@pytest.fixture
def member(shell: Shell, node: FakeNode) -> Shell:
    node.on("POST /book", ok(BOOKING, 201))
    later = {"id": SECOND, "starts_at": "2026-12-01T15:00:00+03:00", "ends_at": "2026-12-01T16:00:00+03:00"}
    node.on("GET /api/v1/bookings", ok({"items": [BOOKING | {"id": FIRST}, BOOKING | later], "next": None}))
    for each in (FIRST, SECOND):
        node.on(f"POST /api/v1/bookings/{each}/cancel", ok(BOOKING | {"id": each, "status": "cancelled"}))
    assert shell("login", "ada").exit_code == 0
    return shell


def test_times_and_time_ranges_are_parsed() -> None:
    typed = ["9", "9:00", " 09.00 ", "9am", "9 PM", "12am", "12:30pm", "24:00"]
    assert [parse_clock(each) for each in typed] == [540, 540, 540, 540, 1260, 0, 750, 1440]
    assert {parse_clock(each) for each in ("", "9:0", "9:60", "24:05", "13pm", "900", "9-00", "٩")} == {None}
    ranges = ["19:00-21:00", "9 – 17", "1-5pm", "9-5pm", "9-"]
    assert [parse_clock_range(each) for each in ranges] == [
        (1140, 1260),
        (540, 1020),
        (780, 1020),
        (540, 1020),
        None,
    ]


def test_dates_and_day_names_are_parsed() -> None:
    wednesday = date(2030, 11, 27)
    typed = ["02.12.2030", "2030-12-2", "Monday", "пн", "today", "wed", "Завтра"]
    assert [parse_day(each, wednesday).day for each in typed] == [2, 2, 2, 2, 27, 27, 28]
    assert {parse_day(each, wednesday) for each in ("02/12/2030", "02.12.30", "31.02.2030", "soon")} == {None}


@pytest.mark.parametrize(
    ("typed", "time", "slots"),
    [("9", "09:00", 1), ("10.00", "10:00", 1), ("19:00-21:00", "19:00", 2), ("22-2", "22:00", 4)],
)
def test_book_normalises_typed_space_date_and_time(member: Shell, node: FakeNode, typed, time, slots) -> None:
    done = member("book", "a1", "02.12.2030", typed, "--space", "HQ")
    body = node.asked("POST /book")[0].body
    assert (body["space"], body["date"], body["time"], body.get("slots", 1)) == (
        "hq",
        "2030-12-02",
        time,
        slots,
    )
    assert "A1 in Коворкинг на Мясницкой: 2026-12-01 10:00" in done.stdout


@pytest.mark.parametrize("zone", ["Pacific/Kiritimati", "Pacific/Pago_Pago"])
def test_tomorrow_is_resolved_in_time_zone_of_space(member: Shell, node: FakeNode, zone) -> None:
    node.on("GET /api/v1/spaces", ok({"items": [SPACE | {"timezone": zone}], "next": None}))
    before = datetime.now(ZoneInfo(zone)).date()
    member("book", "A1", "tomorrow", "9")
    sent = date.fromisoformat(node.asked("POST /book")[0].body["date"]) - timedelta(days=1)
    assert sent in (before, datetime.now(ZoneInfo(zone)).date())


def test_time_range_counts_repeated_dst_hour(member: Shell, node: FakeNode) -> None:
    node.on("GET /api/v1/spaces", ok({"items": [SPACE | {"timezone": "Europe/Berlin"}], "next": None}))
    member("book", "A1", "2030-10-27", "0-6")
    assert node.asked("POST /book")[0].body["slots"] == 7


@pytest.mark.parametrize(
    ("words", "error"),
    [
        (("book", "A1", "today", "9-10:30"), "not a whole number of slots of 60 minutes"),
        (("book", "A1", "today", "9-11", "--slots", "3"), "not both"),
        (("book", "A1", "02/12/2030", "9"), "is not a date such as"),
        (("cancel", "4c5d"), "matches several bookings"),
        (("cancel", "a1", "01.12.2026"), "add the time"),
        (("cancel", "a1"), f"2026-12-01 15:00  hq  {SECOND}"),
        (("bok",), "Did you mean 'book'"),
    ],
)
def test_ambiguous_or_invalid_input_is_usage_error(member: Shell, node: FakeNode, words, error) -> None:
    node.seen.clear()
    done = member(*words)
    assert (done.exit_code, error in done.stderr) == (2, True), done.stderr
    assert not [each for each in node.seen if each.method == "POST"]


def test_cancel_command_accepts_seat_name_if_seat_has_one_active_booking(
    member: Shell, node: FakeNode
) -> None:
    others = [BOOKING | {"status": "cancelled"}, BOOKING | {"seat_id": "B1", "seat_label": "B1"}]
    node.on("GET /api/v1/bookings", ok({"items": [*others, BOOKING | {"id": SECOND}], "next": None}))
    assert member("cancel", "a1").exit_code == 0
    assert len(node.asked(f"POST /api/v1/bookings/{SECOND}/cancel")) == 1


@pytest.mark.parametrize("words", [("774C5D",), ("а1", "01.12.2026", "15")])
def test_cancel_finds_booking_by_id_suffix_or_seat_and_time(member: Shell, node: FakeNode, words) -> None:
    assert member("cancel", *words).exit_code == 0
    assert len(node.asked(f"POST /api/v1/bookings/{SECOND}/cancel")) == 1


def test_move_and_multi_seat_booking_accept_seat_labels_and_id_suffixes(
    member: Shell, node: FakeNode
) -> None:
    member("move", "3b4c5d", "--seat", "a2 У ОКНА")
    assert node.asked(f"POST /api/v1/bookings/{FIRST}/move")[0].body["seat_id"] == "A2"
    member("basket", "a1 02.12.2030 9-11", "A2 у окна 2030-12-02 9 x3")
    items = [each for each in node.seen if each.method == "POST"][-1].body["items"]
    assert [(each["seat_id"], each["time"], each["slots"]) for each in items] == [
        ("A1", "09:00", 2),
        ("A2", "09:00", 3),
    ]


# These zones are 25 hours apart, so they are never on the same date, and this machine agrees with at most one.
FAR_ZONES = ["Pacific/Kiritimati", "Pacific/Pago_Pago"]


def booked_tomorrow_in(node: FakeNode, zone: str) -> str:
    """Give the member a booking of A1 for tomorrow in one of two far spaces, and return that date."""
    spaces = [SPACE | {"id": name[8:12].lower(), "timezone": name} for name in FAR_ZONES]
    node.on("GET /api/v1/spaces", ok({"items": spaces, "next": None}))
    start = datetime.now(ZoneInfo(zone)).replace(hour=10, minute=0) + timedelta(days=1)
    times = {"starts_at": start.isoformat(), "ends_at": start.replace(hour=11).isoformat()}
    booking = BOOKING | {"id": FIRST, "space_id": zone[8:12].lower(), "timezone": zone} | times
    node.on("GET /api/v1/bookings", ok({"items": [booking], "next": None}))
    node.on("GET /api/v1/series/s1", ok({"id": "s1", "user_id": "u1", "rrule": "", "items": [booking]}))
    return start.date().isoformat()


@pytest.mark.parametrize("zone", FAR_ZONES)
def test_cancel_means_tomorrow_of_the_bookings_space(member: Shell, node: FakeNode, zone) -> None:
    booked_tomorrow_in(node, zone)
    assert "no booking of A1 for today" in member("cancel", "A1", "today").output
    assert member("cancel", "A1", "tomorrow").exit_code == 0
    assert node.asked(f"POST /api/v1/bookings/{FIRST}/cancel")


@pytest.mark.parametrize("zone", FAR_ZONES)
@pytest.mark.parametrize(
    ("words", "route", "field"),
    [
        (("away", "tomorrow"), "POST /api/v1/bookings/cancel-days", "first"),
        (("series", "move", "s1", "--date", "tomorrow"), "POST /api/v1/series/s1/move", "date"),
        (("series", "extend", "s1", "tomorrow"), "POST /api/v1/series/s1/extend", "until"),
    ],
)
def test_command_without_a_space_means_tomorrow_of_its_bookings(
    member, node, zone, words, route, field
) -> None:
    tomorrow = booked_tomorrow_in(node, zone)
    member(*words)
    assert node.asked(route)[0].body[field] == tomorrow


def test_date_that_no_space_decides_is_named(member: Shell, node: FakeNode) -> None:
    booked_tomorrow_in(node, FAR_ZONES[0])
    assert "The spaces are on different dates." in member("room", "find", "tomorrow", "10").stderr
