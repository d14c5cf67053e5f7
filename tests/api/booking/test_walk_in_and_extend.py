"""Booking the current slot, extending and ending early, and which slots availability, suggestions and alternatives offer."""

from typing import Any

import pytest

from tests.api.conftest import Node, expect_problem
from tests.api.support.accounts import create_clerk, create_staff_or_deputy, id_of
from tests.api.support.bookings import PLACE, create_booking
from tests.api.support.paths import BOOKINGS, HQ
from tests.api.support.responses import expect_ok, get_items

DATE = "2026-12-01"
AVAILABILITY = f"/api/v1/spaces/hq/availability?date={DATE}"
SUGGESTIONS = f"/api/v1/suggestions?space_id=hq&date={DATE}"


def at(clock: str) -> str:
    return f"{DATE}T{clock}:00+03:00"


async def limit(node: Node, **policy: Any) -> None:
    await expect_ok(await node.patch(HQ, {"policy": policy}, await node.admin()))


async def kinds(node: Node, booking: dict[str, Any], token: str) -> list[str]:
    return [each["kind"] for each in await get_items(node, f"{BOOKINGS}/{booking['id']}/history", token)]


async def test_current_slot_is_offered_and_booking_it_checks_user_in(node: Node) -> None:
    node.replica.set_clock(at("13:42"))
    alice = await node.user()
    before = await expect_ok(await node.get(AVAILABILITY, alice))
    assert before["slots"][before["running"]["slot"]]["starts_at"] == at("13:00")
    assert before["running"]["free"] == [seat["id"] for seat in before["seats"]]
    assert await get_items(node, SUGGESTIONS + "&time=13:00", alice) == []
    first = (await get_items(node, SUGGESTIONS + "&time=13:00&here=true", alice))[0]
    booking = await create_booking(
        node, alice, seat_id=first["seat_id"], starts_at=first["starts_at"], here=True
    )
    assert await kinds(node, booking, alice) == ["confirmed", "checked-in"]
    assert (await expect_ok(await node.get(AVAILABILITY)))["running"]["free"] == before["running"]["free"][1:]
    node.replica.set_clock(at("23:00"))
    assert "running" not in await expect_ok(await node.get(AVAILABILITY))


@pytest.mark.parametrize(
    ("who", "more", "start"),
    [
        ("alice", {"here": True}, "10:00"),
        ("alice", {}, "11:00"),
        ("staff", {"guest": {"name": "Vera"}}, "10:00"),
        ("staff", {"user_id": ""}, "10:00"),
        ("deputy", {"user_id": "", "here": True}, "11:00"),
    ],
)
async def test_whole_day_booking_includes_current_slot_only_if_user_is_on_site(
    node: Node, who: str, more: dict[str, Any], start: str
) -> None:
    node.replica.set_clock(at("10:05"))
    alice = await node.user()
    token = alice if who == "alice" else await create_staff_or_deputy(node, who, alice)
    body = {"space": "hq", "seat": "A1", "date": DATE, "part": "day"} | more
    if "user_id" in body:
        body["user_id"] = await id_of(node, alice)
    booking = await expect_ok(await node.post("/book", body, token), 201)
    assert booking["starts_at"] == at(start)
    assert ("checked-in" in await kinds(node, booking, token)) == (start == "10:00")


@pytest.mark.parametrize("who", ["owner", "staff", "deputy"])
async def test_running_booking_can_be_extended_and_ended_early(node: Node, who: str) -> None:
    node.replica.set_clock(at("09:58"))
    alice, carol = await node.user(), await node.user("carol")
    token = alice if who == "owner" else await create_staff_or_deputy(node, who, alice)
    path = f"{BOOKINGS}/{(await create_booking(node, alice, slots=2))['id']}"
    await expect_problem(await node.post(path + "/end", None, token), 409, "booking-not-begun")
    node.replica.set_clock(at("10:01"))
    assert (await expect_ok(await node.post(path + "/move", {"slots": 6}, token)))["ends_at"] == at("16:00")
    await expect_problem(
        await node.post(path + "/move", {"starts_at": at("17:00")}, token), 409, "booking-begun"
    )
    await expect_ok(await node.post("/api/v1/waitlist", PLACE | {"starts_at": at("11:00")}, carol), 201)
    await expect_problem(await node.post(path + "/end", None, carol), 404, "booking-not-found")
    ended = await expect_ok(await node.post(path + "/end", None, token))
    assert (ended["status"], ended["ends_at"]) == ("confirmed", at("11:00"))
    assert await expect_ok(await node.post(path + "/end", None, token)) == ended
    assert await kinds(node, ended, alice) == ["confirmed", "moved", "ended"]
    assert [each["starts_at"] for each in await get_items(node, BOOKINGS, carol)] == [at("11:00")]
    await expect_problem(await node.post(path + "/move", {"slots": 2}, token), 409, "seat-taken")


async def test_reasons_shown_for_unbookable_slots_match_errors_from_booking_them(node: Node) -> None:
    node.replica.set_clock(at("09:30"))
    alice, bob, clerk = await node.user(), await node.user("bob"), await create_clerk(node)
    assert "refusals" not in await expect_ok(await node.get(AVAILABILITY, alice))
    await limit(node, notice_minutes=120, one_seat_at_a_time=True, weekly_minutes=240, longest_minutes=180)
    assert (await expect_ok(await node.get(AVAILABILITY, alice)))["max_minutes"] == 180
    await create_booking(node, alice, starts_at=at("14:00"), slots=2)
    day = await expect_ok(await node.get(AVAILABILITY, alice))
    assert day["max_minutes"] == 120
    refused = {
        slot["starts_at"]: each for slot, each in zip(day["slots"], day["refusals"], strict=True) if each
    }
    assert {start[11:16]: each["code"] for start, each in refused.items()} == {
        **dict.fromkeys(("09:00", "10:00", "11:00"), "too-late-to-book"),
        **dict.fromkeys(("14:00", "15:00"), "seated-elsewhere"),
    }
    for start, each in refused.items():
        answer = await node.post(BOOKINGS, PLACE | {"seat_id": "A2", "starts_at": start, "here": True}, alice)
        assert (await expect_problem(answer, 409, each["code"]))["limit"] == each["limit"]
    assert sum(map(bool, (await expect_ok(await node.get(AVAILABILITY, bob)))["refusals"])) == 3
    assert "refusals" not in await expect_ok(await node.get(AVAILABILITY, clerk))
    assert "refusals" not in await expect_ok(await node.get(AVAILABILITY))
    node.replica.set_clock(at("10:01"))  # Advance the clock without appending a log entry.
    assert (await expect_ok(await node.get(AVAILABILITY, await node.user("carol"))))["refusals"][
        4
    ] is not None


async def test_suggested_seats_and_those_offered_after_conflict_can_be_booked(node: Node) -> None:
    node.replica.set_clock(at("08:30"))
    alice, bob = await node.user(), await node.user("bob")
    await limit(node, notice_minutes=180, one_seat_at_a_time=True)
    await create_booking(node, bob, starts_at=at("12:00"))
    await create_booking(node, alice, seat_id="A2", starts_at=at("13:00"))
    taken = await expect_problem(
        await node.post(BOOKINGS, PLACE | {"starts_at": at("12:00")}, alice), 409, "seat-taken"
    )
    assert [each["starts_at"] for each in taken["alternatives"][:3]] == [
        at("14:00"),
        at("15:00"),
        at("16:00"),
    ]
    for clock in ("10:00", "13:00"):
        assert await get_items(node, f"{SUGGESTIONS}&time={clock}", alice) == []
    for each in taken["alternatives"] + await get_items(node, SUGGESTIONS + "&time=12:00", alice):
        made = await create_booking(node, alice, seat_id=each["seat_id"], starts_at=each["starts_at"])
        await expect_ok(await node.post(f"{BOOKINGS}/{made['id']}/cancel", None, alice))


async def test_suggestions_apply_booking_limits_of_user_being_booked_for(node: Node) -> None:
    alice, clerk = await node.user(), await create_clerk(node)
    await limit(node, one_seat_at_a_time=True, daily_minutes=60)
    mine, path = await create_booking(node, alice), SUGGESTIONS + "&time=10:00"
    await create_booking(node, clerk, seat_id="A2")
    assert await get_items(node, path, alice) == await get_items(node, path, clerk) == []
    await expect_problem(await node.get(path + "&explain=true", alice), 409, "seated-elsewhere")
    assert await get_items(node, f"{path}&user_id={mine['user_id']}", clerk) == []
    assert await get_items(node, f"{path}&guest=true&slots=2", clerk)
    await expect_problem(await node.get(path + "&guest=true", alice), 403, "forbidden")
    await expect_problem(await node.get(f"{path}&booking_id={mine['id']}"), 404, "booking-not-found")
    other = (await get_items(node, f"{path}&booking_id={mine['id']}", alice))[0]
    await expect_ok(await node.post(f"{BOOKINGS}/{mine['id']}/move", {"seat_id": other["seat_id"]}, alice))


async def test_booking_keeps_approved_hours_when_staff_decline_its_extension(node: Node) -> None:
    await limit(node, approval_minutes=600)
    alice, clerk = await node.user(), await create_clerk(node)
    path = f"{BOOKINGS}/{(await create_booking(node, alice, slots=2))['id']}"
    await expect_ok(await node.post(path + "/approve", None, clerk))
    asked = await expect_ok(await node.post(path + "/move", {"slots": 4}, alice))
    assert (asked["status"], asked["approved_place"]["ends_at"]) == ("requested", at("12:00"))
    assert (await get_items(node, "/api/v1/spaces/hq/requests", clerk))[0]["approved_place"] == asked[
        "approved_place"
    ]
    kept = await expect_ok(await node.post(path + "/decline", {"reason": "A workshop"}, clerk))
    assert (kept["status"], kept["ends_at"], kept["approved_place"]) == ("confirmed", at("12:00"), None)
    assert (await kinds(node, kept, alice))[-1] == "change-declined"
