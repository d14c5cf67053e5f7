"""Booking shortcuts (day parts, seat suggestions, favourites and days off), and booking on behalf of other users.

The clock is frozen at Sunday 2026-11-22 12:00 UTC, which is 15:00 in Moscow.
"""

from typing import Any

import pytest

from tests.api.conftest import Node, expect_problem
from tests.api.support.accounts import id_of
from tests.api.support.bookings import TOMORROW_AT_TEN
from tests.api.support.paths import HQ
from tests.api.support.responses import expect_ok

DAY = "2026-12-01"  # This date is a Tuesday.
SUGGESTIONS = "/api/v1/suggestions"
FAVOURITES, DEPUTIES = "/api/v1/me/favourites", "/api/v1/me/deputies"
PARTS = [
    {"name": "Morning", "starts": "08:00", "ends": "13:00"},
    {"name": "Утро", "starts": "07:00", "ends": "09:30"},
]


def hour(booking: dict[str, Any]) -> tuple[str, str]:
    return booking["starts_at"][11:16], booking["ends_at"][11:16]


# --- Named parts of the day, such as "Morning". ---------------------------------------------------------------


async def test_named_part_of_day_such_as_morning_is_booked_as_single_booking(node: Node) -> None:
    admin, alice = await node.admin(), await node.user()
    await expect_ok(await node.patch(HQ, {"day_parts": PARTS}, admin))
    assert (await expect_ok(await node.get("/api/v1/spaces/hq")))["day_parts"] == PARTS
    wish = {"seat": "A1", "date": DAY, "space": "hq"}
    assert hour(await expect_ok(await node.post("/book", wish | {"part": "Morning"}, alice), 201)) == (
        "08:00",
        "13:00",
    )
    short = await expect_ok(await node.post("/book", wish | {"part": "Утро", "seat": "A2"}, alice), 201)
    assert hour(short) == ("08:00", "09:00"), "the whole slots that lie in it and in the hours of the space"
    whole = await expect_ok(await node.post("/book", wish | {"part": "day", "seat": "A3"}, alice), 201)
    assert hour(whole) == ("08:00", "22:00")
    today = await expect_ok(
        await node.post("/book", wish | {"part": "day", "date": "2026-11-22"}, alice), 201
    )
    assert hour(today) == ("16:00", "22:00"), "the rest of it"
    await expect_problem(
        await node.post("/book", wish | {"part": "Morning", "date": "2026-11-22"}, alice), 422, "past"
    )
    for wrong in ({"part": "Night"}, {"part": "day", "time": "10:00"}, {"part": "day", "slots": 2}, {}):
        await expect_problem(await node.post("/book", wish | wrong, alice), 422, "invalid-body")


@pytest.mark.parametrize(
    ("parts", "pointer"),
    [
        ([PARTS[0], PARTS[0]], "/day_parts/1/name"),
        ([PARTS[0] | {"name": "day"}], "/day_parts/0/name"),
        ([PARTS[0] | {"ends": "08:00"}], "/day_parts/0/ends"),
        ([PARTS[0] | {"starts": "8"}], "/day_parts/0/starts"),
    ],
    ids=["twice", "reserved", "empty", "no-time"],
)
async def test_invalid_definitions_of_named_parts_of_day_are_rejected(
    node: Node, parts: list[dict[str, str]], pointer: str
) -> None:
    answer = await node.patch(HQ, {"day_parts": parts}, await node.admin())
    problem = await expect_problem(answer, 422, "invalid-body")
    assert problem["errors"][0]["pointer"] == pointer


# --- Seat suggestions. ----------------------------------------------------------------------------------------


async def suggested(node: Node, token: str | None = None, query: str = "time=10:00&space_id=hq") -> list[Any]:
    found = await expect_ok(await node.get(f"{SUGGESTIONS}?date={DAY}&{query}", token))
    return [(each["seat_id"], each["reasons"]) for each in found["items"]]


async def test_suggestions_rank_usual_seat_then_favourites(node: Node) -> None:
    alice = await node.user()
    for day, seat in (("01", "A3"), ("02", "A3"), ("03", "B1")):
        body = {"seat": seat, "date": f"2026-12-{day}", "time": "12:00", "space": "hq"}
        await expect_ok(await node.post("/book", body, alice), 201)
    favourites = {"seats": [{"space_id": "hq", "seat_id": "A2"}]}
    assert (await node.put(FAVOURITES, favourites, alice)).status == 204
    seats = [("A3", ["usual"]), ("A2", ["favourite"]), ("B1", ["last"]), ("A1", [])]
    assert await suggested(node, alice) == seats
    assert [seat for seat, _ in await suggested(node)] == ["A1", "A2", "A3", "B1"], (
        "nothing is known of anybody"
    )
    assert [seat for seat, _ in await suggested(node, alice, "time=12:00&space_id=hq")] == ["A2", "B1", "A1"]


async def test_last_used_seat_is_suggested_by_booking_start_time_not_creation_order(node: Node) -> None:
    """The "last" seat is chosen by start time, not by the order in which the bookings were created."""
    alice = await node.user()
    for day, seat in (("11-30", "A3"), ("11-25", "A2"), ("12-20", "B1")):
        body = {"seat": seat, "date": f"2026-{day}", "time": "12:00", "space": "hq"}
        await expect_ok(await node.post("/book", body, alice), 201)
    assert (await suggested(node, alice))[0] == ("A3", ["last"])


async def test_seats_with_unrequested_attributes_are_suggested_last(node: Node) -> None:
    admin = await node.admin()
    await expect_ok(await node.patch(HQ + "/seats/A1", {"attributes": ["monitor"]}, admin))
    assert [seat for seat, _ in await suggested(node)] == ["A2", "A3", "B1", "A1"]
    assert await suggested(node, None, "time=10:00&space_id=hq&attributes=monitor") == [("A1", [])]


async def test_suggestions_without_space_id_search_all_spaces(node: Node) -> None:
    found = await expect_ok(await node.get(f"{SUGGESTIONS}?date={DAY}&time=06:00"))
    assert {each["space_id"] for each in found["items"]} == {"berlin", "howe", "york"}, (
        "the others are closed"
    )
    assert all(each["starts_at"][11:16] == "06:00" for each in found["items"]), "by the clocks of each"
    whole = await expect_ok(await node.get(f"{SUGGESTIONS}?date={DAY}&part=day&space_id=hq"))
    assert hour(whole["items"][0]) == ("08:00", "22:00")


@pytest.mark.parametrize(
    ("query", "code"),
    [
        ("", "invalid-parameter"),
        ("time=10:00&part=day", "invalid-parameter"),
        ("part=day&slots=2", "invalid-parameter"),
        ("time=10:0&space_id=hq", "invalid-parameter"),
        ("time=10:00&slots=0", "invalid-parameter"),
        ("time=10:00&space_id=none", "unknown-space"),
        ("part=none&space_id=hq", "invalid-body"),
    ],
)
async def test_invalid_suggestion_query_returns_422(node: Node, query: str, code: str) -> None:
    await expect_problem(await node.get(f"{SUGGESTIONS}?date={DAY}&{query}"), 422, code)


async def test_favourites_are_stored_exported_and_omit_retired_seats(node: Node) -> None:
    alice = await node.user()
    a1 = {"space_id": "hq", "seat_id": "A1"}
    assert (await node.put(FAVOURITES, {"seats": [a1]}, alice)).status == 204
    shown = [{**a1, "seat_label": "Desk A1"}]
    assert await expect_ok(await node.get(FAVOURITES, alice)) == {"items": shown}
    assert (await expect_ok(await node.get("/api/v1/me/export", alice)))["favourites"] == shown
    await expect_ok(await node.patch(HQ + "/seats/A1", {"retired": True}, await node.admin()))
    assert await expect_ok(await node.get(FAVOURITES, alice)) == {"items": []}
    await expect_problem(await node.put(FAVOURITES, {"seats": [a1]}, alice), 422, "unknown-seat")
    await expect_problem(await node.put(FAVOURITES, {"seats": [a1, a1]}, alice), 422, "invalid-body")


async def test_waitlist_for_any_seat_respects_required_attributes(node: Node) -> None:
    admin, alice = await node.admin(), await node.user()
    await expect_ok(await node.patch(HQ + "/seats/A1", {"attributes": ["monitor"]}, admin))
    held = await expect_ok(await node.post("/api/v1/bookings", TOMORROW_AT_TEN, admin), 201)
    wish = {"space_id": "hq", "starts_at": TOMORROW_AT_TEN["starts_at"], "attributes": ["monitor"]}
    waiting = await expect_ok(await node.post("/api/v1/waitlist", wish, alice), 201)
    assert (waiting["status"], waiting["seat_id"], waiting["attributes"]) == ("waiting", None, ["monitor"])
    both = await node.post("/api/v1/waitlist", wish | {"seat_id": "A1"}, alice)
    await expect_problem(both, 422, "invalid-body")
    await expect_ok(await node.post(f"/api/v1/bookings/{held['id']}/cancel", None, admin))
    (got,) = (await expect_ok(await node.get("/api/v1/bookings", alice)))["items"]
    assert got["seat_id"] == "A1"


# --- Changing several bookings in one request. ----------------------------------------------------------------


@pytest.mark.slow
async def test_moving_recurring_booking_skips_dates_that_conflict(node: Node) -> None:
    alice, bob = await node.user(), await node.user("bob")
    first = {"space_id": "hq", "seat_id": "A1", "date": DAY, "time": "10:00"}
    made = await expect_ok(
        await node.post("/api/v1/series", first | {"rrule": "FREQ=DAILY;COUNT=3"}, alice), 201
    )
    taken = {"seat": "A2", "space": "hq", "date": "2026-12-03", "time": "11:00"}
    await expect_ok(await node.post("/book", taken, bob), 201)
    path = f"/api/v1/series/{made['id']}/move"
    moved = await expect_ok(await node.post(path, {"seat_id": "A2", "time": "11:00"}, alice))
    assert [each["code"] for each in moved["items"]] == ["ok", "ok", "seat-taken"]
    places = [(each["booking"]["seat_id"], hour(each["booking"])[0]) for each in moved["items"]]
    assert places == [("A2", "11:00"), ("A2", "11:00"), ("A1", "10:00")]
    assert moved["items"][2]["alternatives"]
    later = {"from_booking_id": moved["items"][1]["booking"]["id"], "slots": 2}
    moved = await expect_ok(await node.post(path, later, alice))
    assert [hour(each["booking"]) for each in moved["items"]] == [("11:00", "13:00"), ("10:00", "12:00")]
    await expect_problem(await node.post(path, {}, alice), 422, "invalid-body")
    await expect_problem(await node.post(path, {"time": "x"}, alice), 422, "invalid-body")
    await expect_problem(await node.post(path, {"seat_id": "A3"}, bob), 404, "series-not-found")
    unknown = {"seat_id": "A3", "from_booking_id": "none"}
    await expect_problem(await node.post(path, unknown, alice), 404, "booking-not-found")
    await expect_ok(await node.post(f"/api/v1/series/{made['id']}/cancel", None, alice))
    await expect_problem(await node.post(path, {"seat_id": "A3"}, alice), 409, "booking-completed")


async def test_cancelling_date_range_uses_local_date_of_each_space(node: Node) -> None:
    """1 December starts eight hours later in New York than in Moscow."""
    alice = await node.user()
    for space, seat, day, time in (
        ("hq", "A1", "2026-12-01", "08:00"),
        ("york", "Y1", "2026-12-01", "23:00"),
        ("york", "Y1", "2026-12-02", "00:00"),
        ("hq", "A1", "2026-12-02", "08:00"),
    ):
        body = {"space": space, "seat": seat, "date": day, "time": time}
        await expect_ok(await node.post("/book", body, alice), 201)
    path = "/api/v1/bookings/cancel-days"
    done = await expect_ok(await node.post(path, {"first": DAY, "reason": "holiday"}, alice))
    assert [each["starts_at"][:13] for each in done["cancelled"]] == ["2026-12-01T08", "2026-12-01T23"]
    assert done["kept"] == []
    for wrong in (
        {"first": "soon"},
        {"first": DAY, "last": "2026-11-30"},
        {"first": DAY, "last": "2028-01-01"},
    ):
        await expect_problem(await node.post(path, wrong, alice), 422, "invalid-body")


# --- Booking on behalf of other users. ------------------------------------------------------------------------


async def test_delegate_can_book_list_and_move_bookings_for_user_until_revoked(node: Node) -> None:
    alice, bob = await node.user(), await node.user("bob")
    alice_id, bob_id = await id_of(node, alice), await id_of(node, bob)
    wish = TOMORROW_AT_TEN | {"user_id": alice_id}
    await expect_problem(await node.post("/api/v1/bookings", wish, bob), 403, "forbidden")
    assert (await node.put(DEPUTIES, {"logins": ["Bob"]}, alice)).status == 204
    persons = {
        "alice": {"id": alice_id, "login": "alice", "display_name": None},
        "bob": {"id": bob_id, "login": "bob", "display_name": None},
    }
    assert await expect_ok(await node.get(DEPUTIES, alice)) == {
        "deputies": [persons["bob"]],
        "represents": [],
    }
    assert await expect_ok(await node.get(DEPUTIES, bob)) == {
        "deputies": [],
        "represents": [persons["alice"]],
    }
    assert (await expect_ok(await node.get("/api/v1/me/export", alice)))["deputies"] == [persons["bob"]]
    booking = await expect_ok(await node.post("/api/v1/bookings", wish, bob), 201)
    assert booking["user_id"] == alice_id
    alice_bookings = f"/api/v1/bookings?user_id={alice_id}"
    assert [each["id"] for each in (await expect_ok(await node.get(alice_bookings, bob)))["items"]] == [
        booking["id"]
    ]
    await expect_problem(await node.get(f"/api/v1/bookings?user_id={bob_id}", alice), 403, "forbidden")
    await expect_ok(await node.post(f"/api/v1/bookings/{booking['id']}/move", {"seat_id": "A2"}, bob))
    assert (await node.put(DEPUTIES, {"logins": []}, alice)).status == 204
    await expect_problem(await node.get(alice_bookings, bob), 403, "forbidden")
    await expect_problem(await node.get(f"/api/v1/bookings/{booking['id']}", bob), 404, "booking-not-found")


@pytest.mark.parametrize(
    ("logins", "status", "code"),
    [
        (["nobody"], 404, "user-not-found"),
        (["?"], 404, "user-not-found"),
        (["alice"], 422, "invalid-body"),
        (["bob", "BOB"], 422, "invalid-body"),
    ],
)
async def test_invalid_list_of_booking_delegates_is_rejected(
    node: Node, logins: list[str], status: int, code: str
) -> None:
    alice = await node.user()
    await node.register("bob")
    await expect_problem(await node.put(DEPUTIES, {"logins": logins}, alice), status, code)


async def test_booking_is_flagged_while_its_seat_is_out_of_service(node: Node) -> None:
    """Both the owner and staff see `seat_unavailable` until the booking moves to another seat."""
    admin, alice = await node.admin(), await node.user()
    booking = await expect_ok(await node.post("/api/v1/bookings", TOMORROW_AT_TEN, alice), 201)
    assert booking["seat_unavailable"] is False
    outage = {"starts_at": TOMORROW_AT_TEN["starts_at"], "ends_at": "2026-12-09T00:00:00+03:00"}
    answer = await node.patch(HQ + "/seats/A1", {"outages": [outage]}, admin)
    token = (await expect_problem(answer, 409, "affected-changed"))["affected"]["token"]
    change = {"outages": [outage], "affected_token": token, "if_affected": "keep"}
    await expect_ok(await node.patch(HQ + "/seats/A1", change, admin))
    path, day = f"/api/v1/bookings/{booking['id']}", TOMORROW_AT_TEN["starts_at"][:10]

    async def read_reported() -> tuple[bool, bool]:
        (item,) = (await expect_ok(await node.get(f"/api/v1/spaces/hq/day?date={day}", admin)))["items"]
        return (await expect_ok(await node.get(path, alice)))["seat_unavailable"], item["seat_unavailable"]

    assert await read_reported() == (True, True)
    await expect_ok(await node.post(path + "/move", {"seat_id": "A2"}, alice))
    assert await read_reported() == (False, False)
