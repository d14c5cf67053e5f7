"""Tests of previewing, moving, extending and restoring a series, with the emails and calendars of everyone invited."""

from datetime import date, timedelta

import pytest

from deskraft.api.booking.series.recurrence import parse_rule, shifted, text_of
from deskraft.api.core.problems import ApiError
from deskraft.statemachine.booking.series import extension
from tests.api.conftest import expect_problem
from tests.api.support.paths import BERLIN, SERIES
from tests.api.support.team import DAY_SECONDS, advance_to_day, occupy_room, series_starts

EVERYONE = ("alice", "bob", "vera")
DESK = {"space_id": "hq", "seat_id": "A1", "date": "2026-12-01", "time": "10:00"}


async def refused(team, path, body, status, code, by="alice"):
    return await expect_problem(await team.node.post(path, body, team.tokens[by]), status, code)


def codes(answer):
    return [item["code"] for item in answer["items"]]


@pytest.mark.parametrize(
    ("rule", "days", "new", "expected_rule", "expected_days"),
    [
        ("FREQ=WEEKLY", "12-01 12-08 12-15", "12-10", "FREQ=WEEKLY", "12-03 12-10 12-17"),
        ("FREQ=WEEKLY;BYDAY=TU,TH", "12-01 12-03 12-08", "12-04", "FREQ=WEEKLY;BYDAY=WE,FR", "12-02 12-04 12-09"),
        ("FREQ=WEEKLY;INTERVAL=2;BYDAY=TU", "12-01 12-15 12-29", "12-11", "FREQ=WEEKLY;INTERVAL=2;BYDAY=FR", "11-27 12-11 12-25"),
        ("FREQ=DAILY;INTERVAL=2", "12-01 12-03 12-05", "12-04", "FREQ=DAILY;INTERVAL=2", "12-02 12-04 12-06"),
        ("FREQ=DAILY;BYDAY=MO,TU,WE,TH,FR", "12-02 12-03 12-04", "12-04", "FREQ=DAILY;BYDAY=MO,TU,WE,TH,FR", "12-03 12-04 12-07"),
        ("FREQ=MONTHLY;BYDAY=1TU", "10-06 11-03 12-01", "11-12", "FREQ=MONTHLY;BYDAY=2TH", "10-08 11-12 12-10"),
        ("FREQ=MONTHLY;BYDAY=-1FR", "10-30 11-27 12-25", "11-26", "FREQ=MONTHLY;BYDAY=-1TH", "10-29 11-26 12-31"),
        ("FREQ=MONTHLY;BYDAY=1TU,3TU", "11-03 11-17 12-01", "11-19", "FREQ=MONTHLY;BYDAY=1TH,3TH", "11-05 11-19 12-03"),
        ("FREQ=MONTHLY;BYMONTHDAY=1,15", "11-01 11-15 12-01", "11-17", "FREQ=MONTHLY;BYMONTHDAY=3,17", "11-03 11-17 12-03"),
        ("FREQ=MONTHLY", "10-05 11-05 12-05", "11-20", "FREQ=MONTHLY", "10-20 11-20 12-20"),
    ],
)  # fmt: skip
def test_moving_the_second_date_moves_the_whole_rule(rule, days, new, expected_rule, expected_days):
    old = [date.fromisoformat(f"2026-{day}") for day in days.split()]
    moved, ordinals = shifted(
        parse_rule(f"{rule};COUNT=3"),
        old[1],
        date.fromisoformat(f"2026-{new}"),
        [day.toordinal() for day in old],
    )
    assert text_of(moved, date(2027, 1, 1)) == f"{expected_rule};UNTIL=20270101"
    assert " ".join(f"{date.fromordinal(day):%m-%d}" for day in ordinals) == expected_days


def test_move_that_takes_a_day_out_of_the_month_is_refused():
    with pytest.raises(ApiError) as refusal:
        shifted(
            parse_rule("FREQ=MONTHLY;BYMONTHDAY=1,25;COUNT=2"),
            date(2026, 12, 1),
            date(2026, 12, 20),
            [date(2026, 12, 1).toordinal()],
        )
    assert refusal.value.errors[0][0] == "/date"


@pytest.mark.slow
async def test_preview_changes_nothing_and_its_alternative_is_booked_within_the_series(team):
    await occupy_room(team, "2026-12-01")
    body = DESK | {"space_id": "berlin", "seat_id": "D1", "rrule": "FREQ=WEEKLY;COUNT=3", "subject": "Budget"}
    body["attendees"], index = team.people("bob", "vera"), team.state.index
    preview = await team.send("post", f"{SERIES}/preview", body)
    assert codes(preview) == ["seat-taken", "ok", "ok"] and team.state.index == index
    assert {"D1", "D2"} == {other["seat_id"] for other in preview["items"][0]["alternatives"]}
    crowd = await team.send("post", f"{SERIES}/preview", body | {"attendees": team.people(*"wxyz")})
    assert {other["seat_id"] for other in crowd["items"][0]["alternatives"]} == {"D1"}, "D2 is too small"
    small = body | {"seat_id": "D2", "attendees": team.people(*"wxyz")}
    assert codes(await team.send("post", f"{SERIES}/preview", small)) == ["over-capacity"] * 3
    await refused(
        team,
        f"{SERIES}/preview",
        DESK | {"rrule": body["rrule"], "user_id": team.ids["bob"]},
        403,
        "forbidden",
    )
    await refused(team, SERIES, body | {"exceptions": [{"date": "2026-12-02"}]}, 422, "invalid-body")
    exceptions = [{"date": "2026-12-01", "seat_id": "D2"}, {"date": "2026-12-08", "skip": True}]
    series = f"{SERIES}/{(await team.send('post', SERIES, body | {'exceptions': exceptions}))['id']}"
    await team.step(*EVERYONE)
    await team.send("post", f"{series}/extend", {"until": "2026-12-22"})
    await team.step(*EVERYONE)
    assert [item["seat_id"] for item in (await team.get(series))["items"]] == ["D2", "D1", "D1"]


@pytest.mark.system
@pytest.mark.parametrize("version", [4, 5])
async def test_series_moves_to_another_weekday_regains_a_date_and_is_extended(team, version):
    team.state.version = version
    series = await team.book("bob", "vera", start="2027-03-02T10:00", rrule="FREQ=WEEKLY;BYDAY=TU;COUNT=4")
    await team.step(*EVERYONE)
    team.state.version = 5
    await occupy_room(team, "2027-03-25")
    await advance_to_day(team, "2027-03-03")
    move = {"date": "2027-03-11"}
    preview = await team.send("post", f"{series}/move/preview", move)
    assert [(item["date"], item["code"]) for item in preview["items"]][1:] == [
        ("2027-03-18", "ok"),
        ("2027-03-25", "seat-taken"),
    ]
    assert codes(await team.send("post", f"{series}/move", move)) == codes(preview)
    await team.step(*EVERYONE)
    cancelled = (await team.dates(series))[1]
    await team.send("post", f"{cancelled}/cancel")
    await team.step(*EVERYONE)
    await team.send("post", f"{series}/restore", {"booking_id": cancelled.rpartition("/")[2]})
    await team.step(*EVERYONE)
    await refused(
        team, f"{series}/restore", {"booking_id": cancelled.rpartition("/")[2]}, 404, "booking-not-found"
    )
    await team.send("post", f"{series}/extend", {"until": "2027-04-08"})
    await team.step(*EVERYONE)
    days = ("03-02", "03-11", "03-18", "03-23", "04-01", "04-08")
    assert await series_starts(team, series) == [f"{day}T10:00" for day in days], (
        "the clocks change on 28 March"
    )
    assert (await team.get(series))["rrule"] == "FREQ=WEEKLY;BYDAY=TH;UNTIL=20270408"
    await team.send("post", f"{series}/cancel")
    await team.step(*EVERYONE)
    assert await series_starts(team, series) == ["03-02T10:00"]


async def test_extension_of_a_version_4_series_keeps_the_time_to_which_most_dates_moved(team):
    team.state.version = 4
    series = await team.book("bob", rrule="FREQ=WEEKLY;COUNT=4")
    await occupy_room(team, "2026-12-22", "14:00")
    await team.send("post", f"{series}/move", {"time": "14:00"})
    team.state.version = 5
    await team.send("post", f"{series}/extend", {"until": "2026-12-29"})
    assert (await series_starts(team, series))[-3:] == ["12-15T14:00", "12-22T10:00", "12-29T14:00"]


@pytest.mark.slow
async def test_series_can_move_onto_its_own_dates(team):
    series = await team.book("bob", "vera", rrule="FREQ=WEEKLY;COUNT=3")
    await team.mails()
    for action in ("move/preview", "move"):
        assert codes(await team.send("post", f"{series}/{action}", {"date": "2026-12-08"})) == ["ok"] * 3
    assert await series_starts(team, series) == ["12-08T10:00", "12-15T10:00", "12-22T10:00"]
    await team.step(*EVERYONE)


@pytest.mark.system
async def test_restoring_and_extending_never_put_two_dates_on_one_day(team):
    series = await team.book("bob", "vera", rrule="FREQ=DAILY;COUNT=3")
    first, second, third = await team.dates(series)
    await team.send("post", f"{second}/cancel")
    await team.send("post", f"{first}/move", {"date": "2026-12-02", "time": "15:00"})
    await refused(
        team, f"{series}/restore", {"booking_id": second.rpartition("/")[2]}, 409, "series-day-taken"
    )
    await team.send("post", f"{third}/move", {"date": "2026-12-04", "time": "15:00"})
    exceptions = [{"date": "2026-12-05", "starts_at": "2026-12-04T08:00:00+01:00"}]
    await refused(
        team, f"{series}/extend", {"until": "2026-12-05", "exceptions": exceptions}, 409, "series-day-taken"
    )
    await team.send("post", f"{series}/extend", {"until": "2026-12-05"})
    assert await series_starts(team, series) == ["12-02T15:00", "12-04T15:00", "12-05T10:00"]
    await team.step(*EVERYONE * 5)


@pytest.mark.parametrize(("was", "now"), [("10:00", "14:00"), ("22:00", "06:00"), ("06:00", "22:00")])
async def test_daily_series_moves_by_a_day_as_its_preview_says(team, was, now):
    series = await team.book("vera", start=f"2026-12-01T{was}", rrule="FREQ=DAILY;COUNT=4")
    await occupy_room(team, "2026-12-03", now)
    for action in ("move/preview", "move"):
        answer = await team.send("post", f"{series}/{action}", {"date": "2026-12-02", "time": now})
        assert codes(answer) == ["ok", "seat-taken", "ok", "ok"]


async def test_no_alternative_lies_on_the_day_of_another_date(team):
    await team.book(start="2026-12-02T00:00", slots=24)
    body = DESK | {"space_id": "berlin", "seat_id": "D1", "rrule": "FREQ=DAILY;COUNT=3"}
    clash = (await team.send("post", f"{SERIES}/preview", body))["items"][1]
    assert [place["starts_at"][:10] for place in clash["alternatives"]] == ["2026-12-02"]


@pytest.mark.slow
async def test_extension_after_an_early_end_replaces_the_cancelled_dates_but_keeps_a_single_gap(team):
    series = await team.book("bob", "vera", rrule="FREQ=WEEKLY;COUNT=4")
    await team.send(
        "post", f"{series}/cancel", {"from_booking_id": (await team.get(series))["items"][2]["id"]}
    )
    await team.mails()
    await team.send("post", f"{series}/extend", {"until": "2026-12-22"})
    await team.step(*EVERYONE)
    assert len(await team.dates(series)) == 4
    await team.send("post", f"{(await team.dates(series))[-1]}/cancel")
    await team.send("post", f"{series}/extend", {"until": "2026-12-29"})
    assert [start[:5] for start in await series_starts(team, series)] == ["12-01", "12-08", "12-15", "12-29"]


@pytest.mark.slow
async def test_extension_invites_a_person_who_declined_one_date_but_not_one_who_declined_all(team):
    series = await team.book("bob", "carol", rrule="FREQ=WEEKLY;COUNT=3")
    dates = await team.dates(series)
    await team.mails()
    await team.send("post", f"{dates[-1]}/attendees/decline", {}, "bob")
    await team.send("post", f"{dates[0]}/attendees/decline", {"series": True}, "carol")
    await team.mails()
    await team.send("post", f"{series}/extend", {"until": "2026-12-22"})
    await team.step("alice", "bob")


async def test_extension_obeys_rights_horizon_and_approval(team):
    series, until = await team.book("bob", rrule="FREQ=WEEKLY;COUNT=2"), {"until": "2026-12-29"}
    for action in ("extend", "extend/preview"):
        await refused(team, f"{series}/{action}", until, 404, "series-not-found", by="bob")
    await refused(team, f"{series}/extend", {"until": "2026-12-14"}, 422, "invalid-body")
    days = (date(2026, 12, 24) - date(1970, 1, 1)).days - team.node.replica.now_ms() // 1000 // DAY_SECONDS
    policy = {"horizon_days": days, "approval_minutes": 600}
    await team.send("patch", BERLIN, {"room_policy": policy}, "admin")
    preview = await team.send("post", f"{series}/extend/preview", until)
    assert codes(preview) == ["ok", "ok", "beyond-horizon"]
    await refused(team, f"{series}/extend", until | {"mode": "all"}, 409, "beyond-horizon")
    added = await team.send("post", f"{series}/extend", until)
    assert codes(added) == codes(preview) and added["items"][0]["booking"]["status"] == "requested"
    assert len((await team.send("post", f"{series}/approve", {}, "admin"))["items"]) == 2


@pytest.mark.system
async def test_extension_after_a_declined_move_continues_at_the_approved_day_and_time(team):
    series = await team.book("bob", "vera", rrule="FREQ=WEEKLY;BYDAY=TU;COUNT=2")
    await team.send("patch", BERLIN, {"room_policy": {"approval_minutes": 600}}, "admin")
    await team.send("post", f"{series}/move", {"date": "2026-12-04", "time": "14:00"})
    await team.mails()
    await team.send("post", f"{series}/decline", {}, "admin")
    await team.step(*EVERYONE)
    await advance_to_day(team, "2026-12-01")
    await team.wait(9 * 3600)
    await team.send("post", f"{(await team.dates(series))[0]}/checkin")
    views = await team.get(series), *(await team.get(SERIES))["items"]
    assert [view["rrule"] for view in views] == ["FREQ=WEEKLY;BYDAY=TU;UNTIL=20261208"] * 2
    team.tokens["admin"] = await team.node.admin()
    await team.send("post", f"{series}/extend", {"until": "2026-12-19"})
    await team.mails()
    await team.send("post", f"{series}/approve", {}, "admin")
    await team.step(*EVERYONE)
    assert await series_starts(team, series) == ["12-01T10:00", "12-08T10:00", "12-15T10:00"]


@pytest.mark.system
async def test_series_lasts_for_years_and_its_owner_is_reminded_before_each_end(team, monkeypatch):
    monkeypatch.setattr(extension, "MAX_SERIES_HISTORY", 100)
    series = await team.book("vera", rrule="FREQ=WEEKLY;COUNT=60")
    await refused(team, f"{series}/extend", {"until": "2028-01-25"}, 422, "invalid-body")
    await team.mails()
    last = date(2028, 1, 18)
    for _ in range(2):
        await advance_to_day(team, str(last - timedelta(13)))
        assert await team.mails() == {"alice": 1}
        assert team.last["alice"].message["Subject"].startswith("Your series ends soon: Budget")
        await advance_to_day(team, str(last - timedelta(10)))
        last += timedelta(weeks=58)
        await team.send("post", f"{series}/extend", {"until": str(last)})
        assert await team.mails() == {"alice": 1, "vera": 1}
        await team.send("post", f"{(await team.dates(series))[-2]}/cancel")
        assert await team.mails() == {"alice": 1, "vera": 1}
        for calendar in (team.calendars["vera"], team.outlooks["vera"]):
            assert [item.start.date() for item in calendar.appointments[-2:]] == [last - timedelta(14), last]
    assert team.state.archive.mark.rows and len(await team.dates(series)) == 100
    await team.send(
        "post", f"{series}/cancel", {"from_booking_id": (await team.get(series))["items"][-5]["id"]}
    )
    await team.mails()
    await advance_to_day(team, str(last - timedelta(5)))
    assert await team.mails() == {}, "a series that was ended early needs no reminder"


@pytest.mark.slow
async def test_deputy_extends_a_desk_series_and_the_owner_pays_for_the_dates_that_passes_cover(team):
    series = f"{SERIES}/{(await team.send('post', SERIES, DESK | {'rrule': 'FREQ=WEEKLY;COUNT=2'}))['id']}"
    assert (
        await team.node.put("/api/v1/me/deputies", {"logins": ["bob"]}, team.tokens["alice"])
    ).status == 204
    await team.send("patch", "/api/v1/admin/spaces/hq", {"policy": {"passes_required": True}}, "admin")
    grant = {"user_id": team.ids["alice"], "unit": "day", "amount": 2}
    await team.send("post", "/api/v1/admin/passes", grant, "admin")
    for action in ("extend/preview", "extend"):
        answer = await team.send("post", f"{series}/{action}", {"until": "2026-12-29"}, "bob")
        assert codes(answer) == ["ok", "ok", "no-pass"]
    assert answer["items"][0]["booking"]["user_id"] == team.ids["alice"]


@pytest.mark.slow
async def test_export_lists_a_series_whose_first_date_was_restored(team):
    series = await team.book(rrule="FREQ=WEEKLY;COUNT=2")
    first = await team.send("post", f"{(await team.dates(series))[0]}/cancel")
    await team.wait(60)
    await team.send("post", f"{series}/restore", {"booking_id": first["id"]})
    assert len((await team.get("/api/v1/me/export"))["series"]) == 1
