"""Tests of the week read: its days, the desk that it offers, the team, and the default visibility.

The clock stands at Sunday, 22 November 2026, 15:00 in the space.
"""

import sys
from typing import Any

import pytest
from msgspec.structs import replace

from deskraft.api.booking.week import team
from tests.api.conftest import expect_problem
from tests.api.support.accounts import id_of, show_to
from tests.api.support.passes import PassOffice, change_seats, week_day, week_offer
from tests.api.support.paths import BOOKINGS, GROUPS, SETTINGS, VISIBILITY, WEEK
from tests.api.support.responses import expect_ok

ROOM = {"id": "M1", "label": "Birch", "kind": "room", "capacity": 4}


async def test_week_lists_seven_open_days_with_the_usual_desk_and_hours(week_office: PassOffice) -> None:
    await week_office.set(
        hours={day: {"opens": "08:00", "closes": "22:00"} for day in ("mon", "tue", "wed", "thu", "fri")}
        | {"sat": None, "sun": None}
    )
    week = await week_office.get(WEEK)
    assert [day["date"] for day in week["days"]] == [
        week_office.day(ahead) for ahead in (1, 2, 3, 4, 5, 8, 9)
    ]
    assert (week["space_id"], week["usual_seat_id"], week["starts"], week["ends"]) == (
        "hq",
        "A2",
        "09:00",
        "18:00",
    )
    assert [booking["seat_id"] for booking in week["days"][0]["bookings"]] == ["A2"]
    assert week["days"][0]["offer"] is None
    assert await week_offer(week_office, 2) == ("A2", "usual", "09:00", "18:00")
    assert await week_offer(week_office, 2, "?hours=13:00-24:00") == ("A2", "usual", "13:00", "22:00")
    assert (await week_office.get(f"{WEEK}?date={week_office.day(30)}"))["days"][0][
        "date"
    ] == week_office.day(30)
    assert (week["has_booked"], (await week_office.get(WEEK, week_office.bob))["has_booked"]) == (True, False)


async def test_taken_usual_desk_is_replaced_by_a_favourite_then_by_the_nearest(
    week_office: PassOffice,
) -> None:
    await change_seats(
        week_office,
        change=[{"id": key, "x": x, "y": 0} for key, x in (("A1", 9), ("A2", 0), ("A3", 5), ("B1", 1))],
    )
    await week_office.node.put(
        "/api/v1/me/favourites", {"seats": [{"space_id": "hq", "seat_id": "A1"}]}, week_office.alice
    )
    for taken, expected in (
        ("A2", ("A1", "favourite")),
        ("A1", ("B1", "nearest")),
        ("B1", ("A3", "nearest")),
    ):
        await week_office.book(2, 17, taken, token=week_office.bob)
        assert (await week_offer(week_office, 2))[:2] == expected
    await week_office.book(2, 17, "A3", token=week_office.bob)
    full = await week_day(week_office, 2)
    assert (full["offer"], full["refusal"]["code"], full["waiting"]) == (None, "seat-taken", False)
    wish = {"space_id": "hq", "starts_at": full["time"]["starts_at"], "slots": full["time"]["slots"]}
    await week_office.post("/api/v1/waitlist", wish, week_office.alice, 201)
    assert (await week_day(week_office, 2))["waiting"]


@pytest.mark.slow
async def test_newcomers_in_a_large_space_are_offered_different_plain_desks(week_office: PassOffice) -> None:
    seats = [{"id": f"S{number}", "attributes": ["monitor"] * (number < 80)} for number in range(200)]
    await change_seats(week_office, add=[seat | {"label": seat["id"]} for seat in seats])
    offers = [
        (await week_day(week_office, 2, token=await week_office.node.user(f"new{n}")))["offer"]
        for n in range(12)
    ]
    assert len({offer["seat_id"] for offer in offers}) > 4
    assert not {offer["seat_id"] for offer in offers} & {seat["id"] for seat in seats[:80]}


@pytest.mark.slow
async def test_newcomers_stay_spread_as_the_space_fills(week_office: PassOffice) -> None:
    """Twelve members read their offers at once and then book, round after round, until 60 of 64 desks are taken."""
    await change_seats(week_office, add=[{"id": f"S{number}", "label": f"S{number}"} for number in range(60)])
    tokens = [await week_office.node.user(f"new{number}") for number in range(12)]
    taken: set[str] = set()
    rounds = 0
    while len(taken) < 60:
        offers = {(await week_day(week_office, 2, token=token))["offer"]["seat_id"] for token in tokens}
        for seat_id in offers:
            await week_office.book(2, 8, seat_id, token=week_office.admin, slots=14)
        taken |= offers
        rounds += 1
    assert rounds <= 15  # If all were offered the same desk of the second half, this would take over 28.


@pytest.mark.slow
async def test_newcomers_in_a_small_office_are_spread_and_none_gets_the_booth(
    week_office: PassOffice,
) -> None:
    desks = [{"id": f"S{number}", "label": f"S{number}"} for number in range(16)]
    await change_seats(
        week_office, add=desks, change=[{"id": "A1", "x": 0, "y": 0, "width": 180, "height": 180}]
    )
    offers = [
        (await week_day(week_office, 2, token=await week_office.node.user(f"new{n}")))["offer"]
        for n in range(12)
    ]
    seat_ids = {offer["seat_id"] for offer in offers}
    assert len(seat_ids) > 2
    assert "A1" not in seat_ids


async def test_substitute_desk_and_a_long_meeting_series_do_not_change_the_habit(
    week_office: PassOffice,
) -> None:
    await change_seats(week_office, add=[ROOM])
    await week_office.book(2, 10, "B1")
    await week_office.post(
        "/api/v1/series", week_office.place(3, 10, "M1", rrule="FREQ=WEEKLY;COUNT=52"), week_office.alice, 201
    )
    assert await week_offer(week_office, 3) == ("A2", "usual", "09:00", "18:00")


@pytest.mark.parametrize(
    ("policy", "today", "tuesday"),
    [
        ({}, ("16:00", "18:00"), ("09:00", "18:00")),
        ({"longest_minutes": 240}, ("16:00", "18:00"), ("09:00", "13:00")),
        ({"notice_minutes": 90}, ("17:00", "18:00"), ("09:00", "18:00")),
        ({"weekly_minutes": 720}, ("16:00", "18:00"), ("09:00", "12:00")),
        ({"approval_minutes": 60}, ("16:00", "18:00"), ("09:00", "18:00")),
    ],
)
async def test_offer_fits_the_limits_and_can_be_booked(
    week_office: PassOffice, policy: Any, today: Any, tuesday: Any
) -> None:
    await week_office.set(policy=policy)
    for ahead, hours in ((0, today), (2, tuesday)):
        assert (await week_offer(week_office, ahead))[2:] == hours
        day = await week_day(week_office, ahead)
        wish = week_office.place(
            ahead,
            seat=day["offer"]["seat_id"],
            starts_at=day["time"]["starts_at"],
            slots=day["time"]["slots"],
        )
        booking = await week_office.post(BOOKINGS, wish, week_office.alice, 201)
        assert (
            day["offer"]["needs_approval"]
            == (booking["status"] == "requested")
            == ("approval_minutes" in policy)
        )


async def test_day_beyond_a_limit_names_the_limit(week_office: PassOffice) -> None:
    await week_office.set(policy={"horizon_days": 3})
    day = await week_day(week_office, 5)
    assert (day["offer"], day["refusal"]["code"], day["refusal"]["limit"]) == (None, "beyond-horizon", 3)


async def test_offer_has_its_cost_and_none_is_made_without_a_pass(week_office: PassOffice) -> None:
    await week_office.set(policy={"passes_required": True})
    assert (await week_day(week_office, 2))["refusal"]["code"] == "no-pass"
    await week_office.grant(2)
    assert (await week_day(week_office, 2))["offer"]["cost"] == {
        "unit": "day",
        "amount": 1,
        "balance": 2,
        "affordable": True,
    }


async def test_substitute_for_a_free_desk_costs_a_pass_only_as_the_last_choice(
    week_office: PassOffice,
) -> None:
    await change_seats(week_office, change=[{"id": key, "zone": "Paid"} for key in ("A1", "A3")])
    paid_zone = {"zone": "Paid", "groups": [], "passes_required": True}
    await week_office.set(zone_rules=[paid_zone], policy={"one_seat_at_a_time": False})
    await week_office.grant(2)
    for taken, seat, is_paid in (("A2", "B1", False), ("B1", "A1", True)):
        await week_office.book(2, 9, taken, token=week_office.bob)
        offer = (await week_day(week_office, 2))["offer"]
        assert (offer["seat_id"], offer["cost"] is not None) == (seat, is_paid)


async def test_fixed_desk_or_a_desk_in_another_space_needs_no_offer(week_office: PassOffice) -> None:
    body = {"seat_id": "B1", "user_id": week_office.alice_id, "from": week_office.day(0), "weekdays": ["tue"]}
    await week_office.post("/api/v1/spaces/hq/assignments", body, status=201)
    await week_office.book(3, 12, "D1", space_id="berlin")
    tuesday, wednesday = await week_day(week_office, 2), await week_day(week_office, 3)
    assert (tuesday["fixed_desk"]["seat_id"], tuesday["offer"]) == ("B1", None)
    assert ([booking["space_id"] for booking in wednesday["bookings"]], wednesday["offer"]) == (
        ["berlin"],
        None,
    )
    assert (await week_offer(week_office, 4, "?space_id=berlin"))[:2] == ("D1", "usual")
    await show_to(week_office.node, week_office.alice, "groups")
    assert [mate["seat_id"] for mate in (await week_day(week_office, 2, token=week_office.bob))["team"]] == [
        "B1"
    ]


async def test_night_shift_is_offered_whole_and_its_morning_is_not_a_desk_for_the_next_day(
    week_office: PassOffice,
) -> None:
    await week_office.book(3, 23, "D2", token=week_office.bob, space_id="berlin", slots=8)
    day = await week_day(week_office, 4, token=week_office.bob)
    assert (day["bookings"], day["offer"]["seat_id"]) == ([], "D2")
    assert day["time"] == {
        "starts_at": "2026-11-26T21:00:00+01:00",
        "ends_at": "2026-11-27T05:00:00+01:00",
        "slots": 8,
    }


async def test_invitation_is_listed_until_it_is_declined(week_office: PassOffice) -> None:
    await change_seats(week_office, add=[ROOM])
    path = await week_office.book(
        2, 10, "M1", token=week_office.bob, subject="Budget", attendees=[{"user_id": week_office.alice_id}]
    )
    day = await week_day(week_office, 2)
    assert ([booking["subject"] for booking in day["bookings"]], day["offer"]["seat_id"]) == (
        ["Budget"],
        "A2",
    )
    assert (await week_office.node.post(f"{path}/attendees/decline", None, week_office.alice)).ok
    assert (await week_day(week_office, 2))["bookings"] == []


@pytest.mark.slow
async def test_day_repeats_once_the_next_week_is_booked(week_office: PassOffice) -> None:
    assert not (await week_day(week_office, 1))["repeats"]
    await week_office.book(8, 9, "A2")
    assert (await week_day(week_office, 1))["repeats"]


@pytest.mark.slow
async def test_team_has_only_visible_people_of_small_groups_and_followed_colleagues(
    week_office: PassOffice, monkeypatch
) -> None:
    async def teammates() -> list[str]:
        return [mate["login"] for mate in (await week_day(week_office, 2))["team"]]

    carol = await week_office.node.user("carol")
    await week_office.book(2, 9, "A1", token=week_office.bob)
    await week_office.book(2, 15, "A3", token=week_office.bob)
    await week_office.book(2, 9, "B1", token=carol)
    await show_to(week_office.node, carol, "everybody")
    assert await teammates() == []
    await show_to(week_office.node, week_office.bob, "groups")
    assert await teammates() == ["bob"]
    await week_office.post(GROUPS, {"id": "all", "name": "All"}, status=201)
    everyone = [
        await id_of(week_office.node, token)
        for token in (week_office.alice, week_office.bob, carol, week_office.admin)
    ]
    await week_office.node.post(f"{GROUPS}/all/members", {"add": everyone}, week_office.admin)
    assert await teammates() == ["bob", "carol"]
    monkeypatch.setattr(team, "MAX_TEAM", 3)
    assert await teammates() == ["bob"]
    await week_office.node.put("/api/v1/me/colleagues", {"logins": ["carol"]}, week_office.alice)
    assert await teammates() == ["carol", "bob"]
    await change_seats(week_office, change=[{"id": "B1", "zone": "Lab"}])
    await week_office.post(GROUPS, {"id": "lab", "name": "Lab"}, status=201)
    await week_office.set(zone_rules=[{"zone": "Lab", "groups": ["lab"], "hidden": True}])
    assert await teammates() == ["bob"]
    await week_office.set(anonymous=True)
    assert await teammates() == []


@pytest.mark.parametrize(("registration", "teammates"), [("invitation", ["alice"]), ("open", [])])
async def test_small_office_is_the_team_of_a_member_without_groups_unless_strangers_can_join(
    week_office: PassOffice, registration: str, teammates: list[str]
) -> None:
    await show_to(week_office.node, week_office.alice, "everybody")
    carol = await week_office.node.user("carol")
    await expect_ok(await week_office.node.patch(SETTINGS, {"registration": registration}, week_office.admin))
    week = await week_office.get(WEEK, carol)
    assert [mate["login"] for mate in week["days"][1]["team"]] == teammates
    assert (week["team_size"], week["has_colleagues"]) == (len(teammates), bool(teammates))
    assert (await week_office.get(WEEK))["has_colleagues"], "Alice is in a group"


async def test_members_of_a_coworking_are_no_team_even_if_they_were_invited(week_office: PassOffice) -> None:
    await show_to(week_office.node, week_office.alice, "everybody")
    carol = await week_office.node.user("carol")
    for body in ({"organisation_kind": "coworking"}, {"registration": "invitation"}):
        await expect_ok(await week_office.node.patch(SETTINGS, body, week_office.admin))
    week = await week_office.get(WEEK, carol)
    assert (week["team_size"], week["has_colleagues"]) == (0, False)
    assert not (await week_office.get(WEEK))["has_colleagues"], "Alice's group may be only a tariff"


async def test_deputy_reads_the_week_without_the_team(week_office: PassOffice) -> None:
    query = f"?user_id={week_office.alice_id}"
    await expect_problem(await week_office.node.get(WEEK + query, week_office.bob), 403, "forbidden")
    await week_office.node.put("/api/v1/me/deputies", {"logins": ["bob"]}, week_office.alice)
    await show_to(week_office.node, week_office.bob, "groups")
    await week_office.book(2, 9, "A1", token=week_office.bob)
    day = await week_day(week_office, 2, query, week_office.bob)
    assert (day["offer"]["seat_id"], day["team"], day["bookings"]) == ("A2", [], [])


async def test_bad_parameters_are_refused(week_office: PassOffice) -> None:
    for query, code in (
        ("hours=9", "invalid-parameter"),
        ("hours=09:00-24:30", "invalid-parameter"),
        ("space_id=none", "unknown-space"),
    ):
        await expect_problem(await week_office.node.get(f"{WEEK}?{query}", week_office.alice), 422, code)


@pytest.mark.slow
async def test_work_does_not_grow_with_the_office(week_office: PassOffice) -> None:
    """The usual desk is taken on one day, so that the search for the nearest desk is counted too."""

    async def calls() -> int:
        await week_office.get(WEEK)
        events: list[None] = []
        sys.setprofile(
            lambda frame, *_: events.append(None) if "statemachine" in frame.f_code.co_filename else None
        )
        try:
            await week_office.get(WEEK)
        finally:
            sys.setprofile(None)
        return len(events)

    await week_office.book(2, 9, "A2", token=week_office.bob)
    await show_to(week_office.node, week_office.bob, "groups")
    small = await calls()
    await change_seats(
        week_office, add=[{"id": f"S{number}", "label": f"S{number}"} for number in range(400)]
    )
    for number in range(40):
        await week_office.book(3, 9, f"S{number}", token=week_office.admin)
    assert 0 < await calls() <= small * 1.05


@pytest.mark.slow
async def test_default_visibility_applies_only_to_later_accounts_and_each_is_asked_once(
    week_office: PassOffice,
) -> None:
    async def visibility(token: str) -> tuple[str, bool]:
        week = await week_office.get(WEEK, token)
        return week["shown_to"], week["ask_shown_to"]

    node = week_office.node
    settings = await expect_ok(await node.patch(SETTINGS, {"default_shown_to": "groups"}, week_office.admin))
    assert settings["default_shown_to"] == "groups"
    carol = await node.user("carol")
    assert (await visibility(week_office.alice), await visibility(carol)) == (
        ("nobody", True),
        ("groups", True),
    )
    assert (await expect_ok(await node.patch(SETTINGS, {"lapse_days": 90}, week_office.admin)))[
        "default_shown_to"
    ] == "groups"
    await expect_ok(await node.patch(SETTINGS, {"default_shown_to": "everybody"}, week_office.admin))
    assert await week_office.get(VISIBILITY, carol) == {"shown_to": "groups"}
    await show_to(node, week_office.alice, "nobody")
    await show_to(node, carol, "groups")
    assert (await visibility(week_office.alice), await visibility(carol)) == (
        ("nobody", False),
        ("groups", False),
    )
    accounts = node.replica.state.accounts
    accounts.put_choices(replace(accounts.choices[await id_of(node, carol)], shown_by=""))
    assert await visibility(carol) == ("groups", False), "a choice from an earlier release is not asked again"


async def test_older_rules_ask_nobody(week_office: PassOffice) -> None:
    week_office.node.replica.state.version = 5
    assert not (await week_office.get(WEEK))["ask_shown_to"]


async def booked_in(office: PassOffice, zone: str, day: str, time: str, slots: int) -> str:
    """Create a space in a time zone, book a desk there for Alice, and return the booking's id."""
    hours = {"timezone": zone, "opens": "00:00", "closes": "24:00", "slot_minutes": 60}
    space = {"id": "far", "name": "Far", "seats": [{"id": "D1"}], **hours}
    await expect_ok(await office.node.post("/api/v1/admin/spaces", space, office.admin), 201)
    place = {"space": "far", "seat": "D1", "date": day, "time": time, "slots": slots}
    return (await expect_ok(await office.node.post("/book", place, office.alice), 201))["id"]


def dates_of(week: Any, booking_id: str) -> list[str]:
    return [day["date"] for day in week["days"] if booking_id in [item["id"] for item in day["bookings"]]]


@pytest.mark.parametrize(
    ("zone", "time", "slots"),
    [("Asia/Tokyo", "02:00", 3), ("America/New_York", "17:00", 2), ("Pacific/Kiritimati", "09:00", 8)],
)
async def test_booking_in_another_time_zone_stands_under_its_own_date(week_office, zone, time, slots) -> None:
    booking_id = await booked_in(week_office, zone, week_office.day(4), time, slots)
    week = await week_office.get(f"{WEEK}?space_id=hq")
    assert dates_of(week, booking_id) == [week_office.day(4)]
    offers = {day["date"]: bool(day["offer"]) for day in week["days"]}
    assert [offers[week_office.day(ahead)] for ahead in (3, 4, 5)] == [True, False, True]


async def test_booking_stays_in_the_week_while_its_date_is_over_only_at_home(week_office: PassOffice) -> None:
    booking_id = await booked_in(week_office, "America/Los_Angeles", week_office.day(0), "15:00", 2)
    week_office.node.replica.advance(10 * 3600)  # It is 01:00 on Monday at home, and 14:00 on Sunday there.
    token = (await week_office.node.tokens("alice"))["access_token"]
    week = await week_office.get(f"{WEEK}?space_id=hq", token)
    assert dates_of(week, booking_id) == [week_office.day(0)]
    assert week["days"][0]["offer"] is None
    assert (
        dates_of(await week_office.get(f"{WEEK}?space_id=hq&date={week_office.day(1)}", token), booking_id)
        == []
    )
