"""The agenda lists what a person still holds, earliest first."""

from random import Random

import pytest

from deskraft.api.booking.bookings import agenda
from tests.api.conftest import expect_problem
from tests.api.support.accounts import create_bot, create_token, id_of
from tests.api.support.bookings import create_booking
from tests.api.support.paths import BOOKINGS
from tests.api.support.responses import expect_ok, get_items
from tests.api.support.spaces import reserve_attic

AGENDA = "/api/v1/agenda"


async def pages(node, token, query):
    result, cursor = [], ""
    while True:
        response = await node.get(f"{AGENDA}?{query}{cursor}", token)
        page = await expect_ok(response)
        result.append([item["id"] for item in page["items"]])
        assert ("Link" in response.headers) == (page["next"] is not None)
        if page["next"] is None:
            return result
        cursor = f"&cursor={page['next']}"


async def test_agenda_has_confirmed_and_requested_bookings_by_start(node):
    admin, alice = await reserve_attic(node, groups=[], approval_minutes=60), await node.user()

    async def book(seat_id, day):
        starts_at = f"2026-12-{day:02}T10:00:00+03:00"
        return (await create_booking(node, alice, seat_id=seat_id, starts_at=starts_at))["id"]

    requested, confirmed, declined, cancelled = [
        await book(*place) for place in (("A1", 2), ("A2", 3), ("A1", 4), ("A2", 1))
    ]
    await expect_ok(await node.post(f"{BOOKINGS}/{declined}/decline", {}, admin))
    await expect_ok(await node.post(f"{BOOKINGS}/{cancelled}/cancel", {}, alice))
    items = await get_items(node, AGENDA, alice)
    assert [(item["id"], item["status"]) for item in items] == [
        (requested, "requested"),
        (confirmed, "confirmed"),
    ]


async def test_booking_is_listed_until_it_ends_even_days_after_its_start(node):
    place = {"space_id": "berlin", "seat_id": "D1", "starts_at": "2026-11-22T13:00:00Z", "slots": 7 * 24}
    booking = await create_booking(node, await node.user(), **place)
    for minutes, expected in (7 * 24 * 60 + 59, [booking["id"]]), (1, []):
        node.replica.clock_ms += minutes * 60_000
        assert await pages(node, (await node.tokens("alice"))["access_token"], "") == [expected]


@pytest.mark.parametrize("most_scanned", [2, 5_000])
async def test_pages_list_each_visible_booking_once_in_order(node, monkeypatch, most_scanned):
    monkeypatch.setattr(agenda, "MAX_SCANNED_BOOKINGS", most_scanned)
    alice, bot = await node.user(), await create_bot(node, "hq")
    seats = ("hq", "A1"), ("hq", "A2"), ("berlin", "D1")
    starts = [f"2026-12-0{day}T{hour}:00:00Z" for day in (1, 2, 4) for hour in (10, 12)]
    places = [
        {"space_id": space_id, "seat_id": seat_id, "starts_at": start}
        for space_id, seat_id in seats
        for start in starts
    ]
    Random(1).shuffle(places)
    made = [
        (place["starts_at"], (await create_booking(node, alice, **place))["id"], place) for place in places
    ]
    for token, query, space_ids in (
        (alice, "", ("hq", "berlin")),
        (alice, "&space_id=berlin", ("berlin",)),
        (bot, f"&user_id={await id_of(node, alice)}", ("hq",)),
    ):
        expected = [booking_id for _, booking_id, place in sorted(made) if place["space_id"] in space_ids]
        for limit in 1, 4, 50:
            listed = await pages(node, token, f"limit={limit}{query}")
            assert [booking_id for page in listed for booking_id in page] == expected
            assert max(map(len, listed)) <= limit


async def test_cursor_outlasts_the_booking_that_it_names(node):
    alice = await node.user()
    first, second = [
        await create_booking(node, alice, starts_at=f"2026-12-0{day}T10:00:00Z") for day in (1, 2)
    ]
    cursor = (await expect_ok(await node.get(f"{AGENDA}?limit=1", alice)))["next"]
    await expect_ok(await node.post(f"{BOOKINGS}/{first['id']}/cancel", {}, alice))
    assert await get_items(node, f"{AGENDA}?cursor={cursor}", alice) == [second]


@pytest.mark.parametrize("cursor", ["7", "x.y", "-1.a", "999999999999.a"])
async def test_foreign_cursor_is_refused(node, cursor):
    await expect_problem(
        await node.get(f"{AGENDA}?cursor={cursor}", await node.user()), 422, "invalid-parameter"
    )


async def test_token_of_one_space_must_name_it(node):
    alice = await node.user()
    booking = await create_booking(node, alice)
    token = (await create_token(node, alice, "bookings:read", space_ids=["hq"]))["token"]
    assert await get_items(node, f"{AGENDA}?space_id=hq", token) == [booking]
    for query in "", "?space_id=berlin":
        await expect_problem(await node.get(AGENDA + query, token), 403, "not-in-scope")
