"""Tests for rooms: separate limits, the gap between bookings, search and reports. For attendees, see `test_meetings.py`."""

import pytest

from tests.api.conftest import expect_problem
from tests.api.support.admin_spaces import HQ, good
from tests.api.support.front_desk import BOOKINGS
from tests.api.support.rooms import at, office

__all__ = ["office"]

WAITLIST = "/api/v1/waitlist"


async def test_capacity_is_required_for_room_and_rejected_for_desk(office):
    node, path = office.node, f"{HQ}/seats/A2"
    for body in ({"kind": "room"}, {"capacity": 4}):
        problem = await expect_problem(await node.patch(path, body, office.admin), 422, "invalid-body")
        assert problem["errors"][0]["pointer"].endswith("/capacity")
    await good(await node.patch(f"{HQ}/seats/A1", {"kind": "desk"}, office.admin))
    await good(await node.patch(f"{HQ}/seats/B1", {"label": "Loft"}, office.admin))
    seats = (await office.get("/api/v1/spaces/hq"))["seats"]
    assert [(each["kind"], each["capacity"]) for each in seats] == [("desk", None)] * 3 + [("room", 8)]


async def test_room_booking_is_exempt_from_one_seat_at_a_time(office):
    await office.set(policy={"one_seat_at_a_time": True, "one_seat_everywhere": True})
    await office.book("A1")
    await office.book("A2")
    await office.book("B1")
    await office.refused("seated-elsewhere", "A3")
    await office.book("A1", 12)
    await office.book("D1", 12, space_id="berlin")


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
async def test_rooms_and_desks_have_separate_limits(office, policy, code):
    await office.set(policy=policy, room_policy=policy)
    await office.book("A1", 10)
    await office.book("A2", 12)
    await office.refused(code, "B1", 14)
    await office.refused(code, "A3", 14)
    await office.set(room_policy=dict.fromkeys(policy, 0))
    await office.book("B1", 14)
    await office.refused(code, "A3", 14)


async def test_archived_room_bookings_count_toward_room_quota_but_not_desk_quota(office):
    node = office.node
    await office.set(policy={"monthly_minutes": 60}, room_policy={"monthly_minutes": 60})
    await office.book("A1", 10)
    node.replica.set_clock(at(10, 12))
    office.alice = (await node.tokens("alice"))["access_token"]
    await office.book("A2", 10, 20)
    assert node.replica.state.archive.mark.bookings == 1
    await office.refused("too-much-that-month", "A1", 10, 20)


async def test_minimum_gap_between_room_bookings_is_enforced(office):
    await office.set(room_gap_minutes=15)
    first = await office.book("A1", 10)
    for hour in (9, 11):
        assert (await office.refused("room-gap", "A1", hour, token=office.bob))["limit"] == 15
    taken = await office.refused("seat-taken", "A1", 10, token=office.bob)
    offered = {(each["seat_id"], each["starts_at"]) for each in taken["alternatives"]}
    assert {("A1", at(12)), ("B1", at(10))} <= offered and not offered & {("A1", at(9)), ("A1", at(11))}
    assert await office.rooms("time=11:00", office.bob) == ["B1"]
    await office.book("A2", 10)
    await office.book("A2", 11, token=office.bob)
    # The gap check ignores the booking that is being moved.
    await good(await office.node.post(f"{first}/move", {"slots": 2}, office.alice))
    await office.book("A1", 13, token=office.bob)
    await expect_problem(await office.node.post(f"{first}/move", {"slots": 3}, office.alice), 409, "room-gap")
    items = [{"space_id": "hq", "seat_id": "B1", "starts_at": at(hour)} for hour in (15, 16)]
    await expect_problem(
        await office.node.post(f"{BOOKINGS}/basket", {"items": items}, office.bob), 409, "room-gap"
    )


async def test_times_suggested_for_rejected_multi_booking_respect_gap_between_room_bookings(office):
    await office.set(room_gap_minutes=15)
    await office.book("A1", 10)
    items = [{"space_id": "hq", "seat_id": "A1", "starts_at": at(10), "slots": slots} for slots in (1, 2)]
    answer = await office.node.post(f"{BOOKINGS}/basket", {"items": items}, office.bob)
    refused = await expect_problem(answer, 409, "seat-taken")
    offered = {(each["seat_id"], each["starts_at"]) for each in refused["items"][0]["alternatives"]}
    assert ("A1", at(8)) in offered and ("A1", at(11)) not in offered


async def row_of(office, seat_id, day=1):
    page = await office.get(f"/api/v1/spaces/hq/availability?date=2026-12-{day:02}", office.bob)
    return page, next(each for each in page["seats"] if each["id"] == seat_id)


@pytest.mark.parametrize("gap", [0, 1, 60, 61, 11 * 60, 24 * 60])
async def test_room_slot_is_shown_as_free_exactly_when_bookable(office, gap):
    await office.set(room_gap_minutes=gap)
    for day in (1, 3):
        # Cache these days first, so that bookings on the adjacent day must invalidate them.
        await row_of(office, "A1", day)
    await office.book("A1", 8, 2)
    await office.book("A1", 21, 2, token=office.admin)
    await office.book("A2", 12, 2)
    assert (await row_of(office, "A2", 2))[1]["slots"].count("taken") == 1
    for day in (1, 2, 3):
        page, row = await row_of(office, "A1", day)
        refused = {}
        for number, slot in enumerate(page["slots"]):
            body = {"space_id": "hq", "seat_id": "A1", "starts_at": slot["starts_at"]}
            answer = await office.node.post(BOOKINGS, body, office.bob)
            made = await answer.json()
            if answer.status == 201:
                await good(await office.node.post(f"{BOOKINGS}/{made['id']}/cancel", None, office.bob))
            else:
                refused[number] = made["type"].rpartition(":")[2]
        assert row["slots"] == ["taken" if each in refused else "free" for each in range(14)]
        assert row.get("gaps", []) == [each for each, code in refused.items() if code == "room-gap"]


async def test_current_slot_is_not_offered_if_too_close_to_another_room_booking(office):
    await office.set(room_gap_minutes=15)
    await office.book("A1", 11)
    office.node.replica.set_clock("2026-12-01T10:10:00+03:00")
    office.bob = (await office.node.tokens("bob"))["access_token"]
    assert (await row_of(office, "A1"))[0]["running"]["free"] == ["A2", "A3", "B1"]
    assert await office.rooms("time=10:00&here=true", office.bob) == ["B1"]


async def test_availability_reports_room_limits_separately(office):
    await office.set(room_policy={"daily_minutes": 120}, room_gap_minutes=15)
    for hour, left in ((10, 60), (14, 0)):
        await office.book("A1", hour, token=office.bob)
        page, _ = await row_of(office, "A1")
        assert page["room_max_minutes"] == left and not {"refusals", "max_minutes"} & page.keys()
    assert [each["code"] for each in page["room_refusals"]] == ["too-much-that-day"] * 14
    assert "room_refusals" not in (await row_of(office, "A1", 2))[0]


async def test_cancellation_books_room_for_waitlisted_user_who_was_blocked_by_minimum_gap(office):
    await office.set(room_gap_minutes=15)
    first = await office.book("A1", 10)
    body = {"space_id": "hq", "seat_id": "A1", "starts_at": at(11)}
    waiting = await good(await office.node.post(WAITLIST, body, office.bob), 201)
    assert waiting["status"] == "waiting"
    await good(await office.node.post(f"{first}/cancel", None, office.alice))
    assert (await office.get(f"{WAITLIST}/{waiting['id']}", office.bob))["status"] == "promoted"


async def test_cancelling_both_adjacent_bookings_at_once_books_room_for_waitlisted_user(office):
    await office.set(room_gap_minutes=15)
    await office.book("A1", 10), await office.book("A1", 12)
    body = {"space_id": "hq", "seat_id": "A1", "starts_at": at(11)}
    waiting = await good(await office.node.post(WAITLIST, body, office.bob), 201)
    await good(await office.node.post(f"{BOOKINGS}/cancel-days", {"first": "2026-12-01"}, office.alice))
    assert (await office.get(f"{WAITLIST}/{waiting['id']}", office.bob))["status"] == "promoted"


async def test_rooms_are_never_offered_as_desks_by_suggestions_conflict_errors_or_waitlist(office):
    node, suggestions = office.node, "/api/v1/suggestions?space_id=hq&date=2026-12-01&time=10:00"
    room = await office.book("A1")
    assert [each["seat_id"] for each in (await office.get(suggestions))["items"]] == ["A2", "A3"]
    desk = await office.book("A2")
    await office.book("A3")
    taken = await office.refused("seat-taken", "A2", token=office.bob)
    assert {each["seat_id"] for each in taken["alternatives"]} == {"A2"}
    waiting = await good(await node.post(WAITLIST, {"space_id": "hq", "starts_at": at(10)}, office.bob), 201)
    path = f"{WAITLIST}/{waiting['id']}"
    await expect_problem(await node.post(f"{desk}/move", {"seat_id": "B1"}, office.admin), 422, "other-kind")
    await good(await node.post(f"{room}/cancel", None, office.alice))
    await good(await node.post(f"{HQ}/seats", {"id": "C1", "kind": "room", "capacity": 2}, office.admin), 201)
    assert (await office.get(path, office.bob))["status"] == "waiting"
    await good(await node.patch(f"{HQ}/seats/B1", {"kind": "desk"}, office.admin))
    assert (await office.get(path, office.bob))["status"] == "promoted"


async def test_room_search_filters_by_capacity_duration_and_policy(office):
    assert await office.rooms("time=14:00") == ["A1", "B1"]
    assert await office.rooms("time=14:00&people=6") == ["B1"]
    assert await office.rooms("time=14:00&people=9") == []
    await office.book("B1", 15, token=office.bob)
    assert await office.rooms("time=14:00&minutes=90") == ["A1"]
    await office.set(room_policy={"longest_minutes": 60})
    assert await office.rooms("time=10:00&minutes=120") == []
    path = "/api/v1/rooms?date=2026-12-01&time=10:00&minutes=120&explain=true"
    assert "too-long" in (await (await office.node.get(path, office.alice)).json())["type"]


@pytest.mark.parametrize("by", ["day", "seat", "group", "hour"])
async def test_reports_count_rooms_and_desks_separately(office, by):
    await office.book("A1", slots=3)
    await office.book("A2")
    query = "space_id=hq&from=2026-12-01&to=2026-12-01"
    for kind, minutes in (("", 60), ("&kind=desk", 60), ("&kind=room", 180)):
        report = await office.get(f"/api/v1/admin/reports/occupancy?{query}&by={by}{kind}", office.admin)
        assert (report["taken_minutes"], report["open_minutes"]) == (minutes, 2 * 14 * 60)
        assert sum(row["taken_minutes"] for row in report["rows"]) == minutes
        report = await office.get(f"/api/v1/admin/reports/bookings?{query}{kind}", office.admin)
        assert report["total"]["minutes"] == minutes


async def test_seat_export_and_import_include_kind_and_capacity(office):
    node = office.node
    table = await (await node.get("/api/v1/admin/export?what=seats&space_id=hq", office.admin)).text()
    assert ",room,8" in table
    body = {"what": "seats", "csv": table.replace(",room,8", ",room,12").replace(",room,3", ",desk,")}
    await good(await node.post("/api/v1/admin/import", body, office.admin))
    seats = (await office.get("/api/v1/spaces/hq"))["seats"]
    assert [(each["kind"], each["capacity"]) for each in seats] == [("desk", None)] * 3 + [("room", 12)]


async def nearest(office, query):
    result = await office.get(f"/api/v1/rooms?date=2026-12-01&{query}")
    assert result["items"] == []
    return [(offer["seat_id"], offer["starts_at"]) for offer in result["alternatives"]]


async def test_room_search_without_match_offers_nearest_times(office):
    await office.book("B1", 10, slots=2)
    await office.book("A1", 11)
    assert await nearest(office, "time=11:00&people=6") == [("B1", at(hour)) for hour in (9, 12, 13)]
    assert await nearest(office, "time=11:00") == [("A1", at(hour)) for hour in (9, 10, 12)]
    assert await nearest(office, "time=11:00&people=6&minutes=120") == [
        ("B1", at(hour)) for hour in (8, 12, 13)
    ]
    assert await nearest(office, "time=11:00&people=9") == []
    await office.set(room_gap_minutes=15)
    assert await nearest(office, "time=11:00&people=6") == [("B1", at(hour)) for hour in (8, 13, 14)]


async def test_room_search_offers_other_times_if_day_is_fully_booked_or_space_is_closed(office):
    await office.book("B1", 8, slots=14)
    assert await nearest(office, "time=11:00&people=6") == [("B1", at(hour, 2)) for hour in (10, 11, 12)]
    response = await office.node.get("/api/v1/rooms?date=2026-12-01&time=06:00&explain=true", office.alice)
    problem = await expect_problem(response, 422, "closed")
    assert [place["starts_at"] for place in problem["alternatives"]] == [at(8), at(9), at(10)]
    await office.set(room_policy={"horizon_days": 1})
    assert await nearest(office, "time=11:00&people=6") == []
