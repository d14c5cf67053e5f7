"""Tests for rooms: separate limits, the gap between bookings, search and reports. For attendees, see `test_meetings.py`."""

import pytest

from tests.api.conftest import expect_problem
from tests.api.support.paths import BOOKINGS, HQ
from tests.api.support.responses import expect_ok
from tests.api.support.rooms import december_at

WAITLIST = "/api/v1/waitlist"


async def test_capacity_is_required_for_room_and_rejected_for_desk(room_office):
    node, path = room_office.node, f"{HQ}/seats/A2"
    for body in ({"kind": "room"}, {"capacity": 4}):
        problem = await expect_problem(await node.patch(path, body, room_office.admin), 422, "invalid-body")
        assert problem["errors"][0]["pointer"].endswith("/capacity")
    await expect_ok(await node.patch(f"{HQ}/seats/A1", {"kind": "desk"}, room_office.admin))
    await expect_ok(await node.patch(f"{HQ}/seats/B1", {"label": "Loft"}, room_office.admin))
    seats = (await room_office.get("/api/v1/spaces/hq"))["seats"]
    assert [(each["kind"], each["capacity"]) for each in seats] == [("desk", None)] * 3 + [("room", 8)]


async def test_room_booking_is_exempt_from_one_seat_at_a_time(room_office):
    await room_office.set(policy={"one_seat_at_a_time": True, "one_seat_everywhere": True})
    await room_office.book("A1")
    await room_office.book("A2")
    await room_office.book("B1")
    await room_office.refused("seated-elsewhere", "A3")
    await room_office.book("A1", 12)
    await room_office.book("D1", 12, space_id="berlin")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("policy", "code"),
    [
        ({"daily_minutes": 60}, "too-much-that-day"),
        ({"monthly_minutes": 60}, "too-much-that-month"),
        ({"live_bookings": 1}, "too-many-live"),
        ({"daily_bookings": 1}, "too-many-that-day"),
        ({"gap_minutes": 300}, "too-close"),
    ],
)
async def test_rooms_and_desks_have_separate_limits(room_office, policy, code):
    await room_office.set(policy=policy, room_policy=policy)
    await room_office.book("A1", 10)
    await room_office.book("A2", 12)
    await room_office.refused(code, "B1", 14)
    await room_office.refused(code, "A3", 14)
    await room_office.set(room_policy=dict.fromkeys(policy, 0))
    await room_office.book("B1", 14)
    await room_office.refused(code, "A3", 14)


async def test_archived_room_bookings_count_toward_room_quota_but_not_desk_quota(room_office):
    node = room_office.node
    await room_office.set(policy={"monthly_minutes": 60}, room_policy={"monthly_minutes": 60})
    await room_office.book("A1", 10)
    node.replica.set_clock(december_at(10, 12))
    room_office.alice = (await node.tokens("alice"))["access_token"]
    await room_office.book("A2", 10, 20)
    assert node.replica.state.archive.mark.bookings == 1
    await room_office.refused("too-much-that-month", "A1", 10, 20)


async def test_minimum_gap_between_room_bookings_is_enforced(room_office):
    await room_office.set(room_gap_minutes=15)
    first = await room_office.book("A1", 10)
    for hour in (9, 11):
        assert (await room_office.refused("room-gap", "A1", hour, token=room_office.bob))["limit"] == 15
    taken = await room_office.refused("seat-taken", "A1", 10, token=room_office.bob)
    offered = {(each["seat_id"], each["starts_at"]) for each in taken["alternatives"]}
    assert {("A1", december_at(12)), ("B1", december_at(10))} <= offered and not offered & {
        ("A1", december_at(9)),
        ("A1", december_at(11)),
    }
    assert await room_office.rooms("time=11:00", room_office.bob) == ["B1"]
    await room_office.book("A2", 10)
    await room_office.book("A2", 11, token=room_office.bob)
    # The gap check ignores the booking that is being moved.
    await expect_ok(await room_office.node.post(f"{first}/move", {"slots": 2}, room_office.alice))
    await room_office.book("A1", 13, token=room_office.bob)
    await expect_problem(
        await room_office.node.post(f"{first}/move", {"slots": 3}, room_office.alice), 409, "room-gap"
    )
    items = [{"space_id": "hq", "seat_id": "B1", "starts_at": december_at(hour)} for hour in (15, 16)]
    await expect_problem(
        await room_office.node.post(f"{BOOKINGS}/basket", {"items": items}, room_office.bob), 409, "room-gap"
    )


async def test_times_suggested_for_rejected_multi_booking_respect_gap_between_room_bookings(room_office):
    await room_office.set(room_gap_minutes=15)
    await room_office.book("A1", 10)
    items = [
        {"space_id": "hq", "seat_id": "A1", "starts_at": december_at(10), "slots": slots} for slots in (1, 2)
    ]
    answer = await room_office.node.post(f"{BOOKINGS}/basket", {"items": items}, room_office.bob)
    refused = await expect_problem(answer, 409, "seat-taken")
    offered = {(each["seat_id"], each["starts_at"]) for each in refused["items"][0]["alternatives"]}
    assert ("A1", december_at(8)) in offered and ("A1", december_at(11)) not in offered


async def row_of(room_office, seat_id, day=1):
    page = await room_office.get(f"/api/v1/spaces/hq/availability?date=2026-12-{day:02}", room_office.bob)
    return page, next(each for each in page["seats"] if each["id"] == seat_id)


@pytest.mark.slow
@pytest.mark.parametrize("gap", [0, 1, 60, 61, 11 * 60, 24 * 60])
async def test_room_slot_is_shown_as_free_exactly_when_bookable(room_office, gap):
    await room_office.set(room_gap_minutes=gap)
    for day in (1, 3):
        # Cache these days first, so that bookings on the adjacent day must invalidate them.
        await row_of(room_office, "A1", day)
    await room_office.book("A1", 8, 2)
    await room_office.book("A1", 21, 2, token=room_office.admin)
    await room_office.book("A2", 12, 2)
    assert (await row_of(room_office, "A2", 2))[1]["slots"].count("taken") == 1
    for day in (1, 2, 3):
        page, row = await row_of(room_office, "A1", day)
        refused = {}
        for number, slot in enumerate(page["slots"]):
            body = {"space_id": "hq", "seat_id": "A1", "starts_at": slot["starts_at"]}
            answer = await room_office.node.post(BOOKINGS, body, room_office.bob)
            made = await answer.json()
            if answer.status == 201:
                await expect_ok(
                    await room_office.node.post(f"{BOOKINGS}/{made['id']}/cancel", None, room_office.bob)
                )
            else:
                refused[number] = made["type"].rpartition(":")[2]
        assert row["slots"] == ["taken" if each in refused else "free" for each in range(14)]
        assert row.get("gaps", []) == [each for each, code in refused.items() if code == "room-gap"]


async def test_current_slot_is_not_offered_if_too_close_to_another_room_booking(room_office):
    await room_office.set(room_gap_minutes=15)
    await room_office.book("A1", 11)
    room_office.node.replica.set_clock("2026-12-01T10:10:00+03:00")
    room_office.bob = (await room_office.node.tokens("bob"))["access_token"]
    assert (await row_of(room_office, "A1"))[0]["running"]["free"] == ["A2", "A3", "B1"]
    assert await room_office.rooms("time=10:00&here=true", room_office.bob) == ["B1"]


async def test_availability_reports_room_limits_separately(room_office):
    await room_office.set(room_policy={"daily_minutes": 120}, room_gap_minutes=15)
    for hour, left in ((10, 60), (14, 0)):
        await room_office.book("A1", hour, token=room_office.bob)
        page, _ = await row_of(room_office, "A1")
        assert page["room_max_minutes"] == left and not {"refusals", "max_minutes"} & page.keys()
    assert [each["code"] for each in page["room_refusals"]] == ["too-much-that-day"] * 14
    assert "room_refusals" not in (await row_of(room_office, "A1", 2))[0]


async def test_cancellation_books_room_for_waitlisted_user_who_was_blocked_by_minimum_gap(room_office):
    await room_office.set(room_gap_minutes=15)
    first = await room_office.book("A1", 10)
    body = {"space_id": "hq", "seat_id": "A1", "starts_at": december_at(11)}
    waiting = await expect_ok(await room_office.node.post(WAITLIST, body, room_office.bob), 201)
    assert waiting["status"] == "waiting"
    await expect_ok(await room_office.node.post(f"{first}/cancel", None, room_office.alice))
    assert (await room_office.get(f"{WAITLIST}/{waiting['id']}", room_office.bob))["status"] == "promoted"


async def test_cancelling_both_adjacent_bookings_at_once_books_room_for_waitlisted_user(room_office):
    await room_office.set(room_gap_minutes=15)
    await room_office.book("A1", 10), await room_office.book("A1", 12)
    body = {"space_id": "hq", "seat_id": "A1", "starts_at": december_at(11)}
    waiting = await expect_ok(await room_office.node.post(WAITLIST, body, room_office.bob), 201)
    await expect_ok(
        await room_office.node.post(f"{BOOKINGS}/cancel-days", {"first": "2026-12-01"}, room_office.alice)
    )
    assert (await room_office.get(f"{WAITLIST}/{waiting['id']}", room_office.bob))["status"] == "promoted"


async def test_rooms_are_never_offered_as_desks_by_suggestions_conflict_errors_or_waitlist(room_office):
    node, suggestions = room_office.node, "/api/v1/suggestions?space_id=hq&date=2026-12-01&time=10:00"
    room = await room_office.book("A1")
    assert [each["seat_id"] for each in (await room_office.get(suggestions))["items"]] == ["A2", "A3"]
    desk = await room_office.book("A2")
    await room_office.book("A3")
    taken = await room_office.refused("seat-taken", "A2", token=room_office.bob)
    assert {each["seat_id"] for each in taken["alternatives"]} == {"A2"}
    waiting = await expect_ok(
        await node.post(WAITLIST, {"space_id": "hq", "starts_at": december_at(10)}, room_office.bob), 201
    )
    path = f"{WAITLIST}/{waiting['id']}"
    await expect_problem(
        await node.post(f"{desk}/move", {"seat_id": "B1"}, room_office.admin), 422, "other-kind"
    )
    await expect_ok(await node.post(f"{room}/cancel", None, room_office.alice))
    await expect_ok(
        await node.post(f"{HQ}/seats", {"id": "C1", "kind": "room", "capacity": 2}, room_office.admin), 201
    )
    assert (await room_office.get(path, room_office.bob))["status"] == "waiting"
    await expect_ok(await node.patch(f"{HQ}/seats/B1", {"kind": "desk"}, room_office.admin))
    assert (await room_office.get(path, room_office.bob))["status"] == "promoted"


async def test_room_search_filters_by_capacity_duration_and_policy(room_office):
    assert await room_office.rooms("time=14:00") == ["A1", "B1"]
    assert await room_office.rooms("time=14:00&people=6") == ["B1"]
    assert await room_office.rooms("time=14:00&people=9") == []
    await room_office.book("B1", 15, token=room_office.bob)
    assert await room_office.rooms("time=14:00&minutes=90") == ["A1"]
    await room_office.set(room_policy={"longest_minutes": 60})
    assert await room_office.rooms("time=10:00&minutes=120") == []
    path = "/api/v1/rooms?date=2026-12-01&time=10:00&minutes=120&explain=true"
    assert "too-long" in (await (await room_office.node.get(path, room_office.alice)).json())["type"]


@pytest.mark.parametrize("by", ["day", "seat", "group", "hour"])
async def test_reports_count_rooms_and_desks_separately(room_office, by):
    await room_office.book("A1", slots=3)
    await room_office.book("A2")
    query = "space_id=hq&from=2026-12-01&to=2026-12-01"
    for kind, minutes in (("", 60), ("&kind=desk", 60), ("&kind=room", 180)):
        report = await room_office.get(
            f"/api/v1/admin/reports/occupancy?{query}&by={by}{kind}", room_office.admin
        )
        assert (report["taken_minutes"], report["open_minutes"]) == (minutes, 2 * 14 * 60)
        assert sum(row["taken_minutes"] for row in report["rows"]) == minutes
        report = await room_office.get(f"/api/v1/admin/reports/bookings?{query}{kind}", room_office.admin)
        assert report["total"]["minutes"] == minutes


async def test_seat_export_and_import_include_kind_and_capacity(room_office):
    node = room_office.node
    table = await (await node.get("/api/v1/admin/export?what=seats&space_id=hq", room_office.admin)).text()
    assert ",room,8" in table
    body = {"what": "seats", "csv": table.replace(",room,8", ",room,12").replace(",room,3", ",desk,")}
    await expect_ok(await node.post("/api/v1/admin/import", body, room_office.admin))
    seats = (await room_office.get("/api/v1/spaces/hq"))["seats"]
    assert [(each["kind"], each["capacity"]) for each in seats] == [("desk", None)] * 3 + [("room", 12)]


async def nearest(room_office, query):
    result = await room_office.get(f"/api/v1/rooms?date=2026-12-01&{query}")
    assert result["items"] == []
    return [(offer["seat_id"], offer["starts_at"]) for offer in result["alternatives"]]


async def test_room_search_without_match_offers_nearest_times(room_office):
    await room_office.book("B1", 10, slots=2)
    await room_office.book("A1", 11)
    assert await nearest(room_office, "time=11:00&people=6") == [
        ("B1", december_at(hour)) for hour in (9, 12, 13)
    ]
    assert await nearest(room_office, "time=11:00") == [("A1", december_at(hour)) for hour in (9, 10, 12)]
    assert await nearest(room_office, "time=11:00&people=6&minutes=120") == [
        ("B1", december_at(hour)) for hour in (8, 12, 13)
    ]
    assert await nearest(room_office, "time=11:00&people=9") == []
    await room_office.set(room_gap_minutes=15)
    assert await nearest(room_office, "time=11:00&people=6") == [
        ("B1", december_at(hour)) for hour in (8, 13, 14)
    ]


async def test_room_search_offers_other_times_if_day_is_fully_booked_or_space_is_closed(room_office):
    await room_office.book("B1", 8, slots=14)
    assert await nearest(room_office, "time=11:00&people=6") == [
        ("B1", december_at(hour, 2)) for hour in (10, 11, 12)
    ]
    response = await room_office.node.get(
        "/api/v1/rooms?date=2026-12-01&time=06:00&explain=true", room_office.alice
    )
    problem = await expect_problem(response, 422, "closed")
    assert [place["starts_at"] for place in problem["alternatives"]] == [
        december_at(8),
        december_at(9),
        december_at(10),
    ]
    await room_office.set(room_policy={"horizon_days": 1})
    assert await nearest(room_office, "time=11:00&people=6") == []
