"""A refusal names the person's own booking of that seat, in the API and in `deskraft book`."""

import asyncio
import json

import pytest

from tests.api.conftest import expect_problem
from tests.api.support.accounts import create_bot, create_clerk, create_token, id_of, scoped_token
from tests.api.support.bookings import PLACE, create_booking
from tests.api.support.paths import ADMIN_SPACES, BOOKINGS, HQ
from tests.api.support.responses import expect_ok
from tests.api.support.spaces import reserve_attic
from tests.client.support.shell import Shell

DAY = "2026-12-01"
ONE_SEAT = {"one_seat_at_a_time": True}


@pytest.fixture
async def alice(node):
    return await node.user()


@pytest.fixture
def run(node, alice, tmp_path):
    """Return a function that runs a command line, by default as Alice."""
    shell = Shell(tmp_path, str(node.client.make_url("")))
    return lambda line, token=alice: asyncio.to_thread(shell, *line.split(), DESKRAFT_TOKEN=token)


def at(hour, day=DAY):
    return f"{day}T{hour:02}:00:00+03:00"


async def own_id(node, token, code="seat-taken", status=409, key=None, **change):
    headers = {"Idempotency_Key": key} if key else {}
    response = await node.post(BOOKINGS, PLACE | change, token, **headers)
    return (await expect_problem(response, status, code)).get("own_booking_id")


async def set_policy(node, policy):
    await expect_ok(await node.patch(HQ, {"policy": policy}, await node.admin()))


@pytest.mark.parametrize(
    ("policy", "code"),
    [
        ({}, "seat-taken"),
        (ONE_SEAT, "seated-elsewhere"),
        ({"daily_minutes": 120}, "too-much-that-day"),
        ({"passes_required": True, "one_seat_at_a_time": False}, "no-pass"),
    ],
)
async def test_repeat_keeps_its_code_and_names_the_booking(node, policy, code):
    alice = await node.user()
    booking = await create_booking(node, alice, slots=2)
    await set_policy(node, policy)
    assert await own_id(node, alice, code, slots=2) == booking["id"]
    assert await own_id(node, alice, code, starts_at=at(11), slots=2) == booking["id"]


async def test_other_seat_time_or_person_names_no_booking(node):
    alice, bob = await node.user(), await node.user("bob")
    await create_booking(node, alice)
    for hour in 9, 11:
        await create_booking(node, bob, starts_at=at(hour))
        assert await own_id(node, alice, starts_at=at(hour)) is None
    await create_booking(node, bob, seat_id="A2")
    assert await own_id(node, alice, seat_id="A2") is None
    assert await own_id(node, bob) is None


async def test_any_desk_names_the_own_desk_only_if_it_matches(node):
    await reserve_attic(node, groups=[], approval_minutes=60)
    alice = await node.user()
    booking = await create_booking(node, alice, seat_id="A2")
    await set_policy(node, ONE_SEAT)
    for filters, expected in ({}, booking["id"]), ({"zone": "attic"}, None):
        assert await own_id(node, alice, "seated-elsewhere", seat_id=None, any=filters) == expected


async def test_pending_change_is_named_at_both_of_its_places(node, alice, run):
    await reserve_attic(node, groups=[], approval_minutes=60)
    booking = await create_booking(node, alice, seat_id="A2")
    asked = {"seat_id": "A1", "starts_at": at(10, "2026-12-05")}
    await expect_ok(await node.post(f"{BOOKINGS}/{booking['id']}/move", asked, alice))
    assert await own_id(node, alice, seat_id="A2") == await own_id(node, alice, **asked) == booking["id"]
    lines = (await run(f"book A2 {DAY} 10")).stderr.splitlines()
    assert lines[0] == "Refused: You already have A2 at that time"
    assert lines[1] == f"  {DAY} 10:00–11:00 (Europe/Moscow)  confirmed  {booking['id']}"


async def test_only_callers_who_may_read_the_booking_get_its_id(node):
    alice, clerk = await node.user(), await create_clerk(node)
    booking, for_alice = await create_booking(node, alice), {"user_id": await id_of(node, alice)}
    for caller in clerk, await create_bot(node):
        assert await own_id(node, caller, **for_alice) == booking["id"]
    for caller in await node.user("eve"), await create_clerk(node, "berlin", login="far"):
        assert await own_id(node, caller, "forbidden", 403, **for_alice) is None
    assert await own_id(node, await scoped_token(node, alice, "bookings:write")) is None
    await create_booking(node, clerk, seat_id="A2")
    assert await own_id(node, clerk, seat_id="A2", guest={"name": "Vera"}) is None


@pytest.mark.parametrize("change", ["cancelled", "role lost", "logged out"])
async def test_stored_refusal_names_the_booking_only_while_the_caller_may_see_it_live(node, change):
    alice, clerk = await node.user(), await create_clerk(node)
    booking, request = await create_booking(node, alice), {"key": "k", "user_id": await id_of(node, alice)}
    assert await own_id(node, clerk, **request) == booking["id"]
    path, body, token = {
        "cancelled": ("/cancel", {"booking_id": booking["id"]}, alice),
        "role lost": (
            f"/api/v1/admin/users/{await id_of(node, clerk)}/staff",
            {"staff_of": []},
            await node.admin(),
        ),
        "logged out": ("/api/v1/auth/logout", None, clerk),
    }[change]
    assert (await node.post(path, body, token)).ok
    assert await own_id(node, clerk, **request) is None


@pytest.mark.parametrize("policy", [{}, ONE_SEAT])
async def test_command_names_the_hours_and_status_of_own_bookings(node, alice, run, policy):
    await reserve_attic(node, groups=[], approval_minutes=60)
    first, second = [await create_booking(node, alice, starts_at=at(hour)) for hour in (10, 11)]
    await set_policy(node, policy)
    whole = await run(f"book a1 {DAY} 10-12")
    assert whole.exit_code == 1
    assert whole.stderr.splitlines()[:3] == [
        "Refused: You already have Desk A1 at that time",
        f"  {DAY} 10:00–11:00 (Europe/Moscow)  requested  {first['id']}",
        f"  {DAY} 11:00–12:00 (Europe/Moscow)  requested  {second['id']}",
    ]
    assert "Free instead" not in whole.stderr
    for words in "9-11", "--part day":
        partly = (await run(f"book A1 {DAY} {words}")).stderr
        assert partly.startswith("Refused: You already have Desk A1 for a part of that time")
        assert ("Free instead" in partly, "waitlist" in partly) == (not policy, False)
    for_alice = await run(f"book A1 {DAY} 10 --for alice", await create_bot(node))
    assert for_alice.stderr.startswith("Refused: alice already has Desk A1 at that time")
    narrow = await create_token(node, alice, "bookings:read", "bookings:write", space_ids=["hq"])
    assert (await run(f"book A1 {DAY} 10 --space hq", narrow["token"])).stderr.startswith(
        "Refused: You already"
    )
    assert json.loads((await run(f"book A1 {DAY} 10 --json")).stdout)["own_booking_id"] == first["id"]


@pytest.mark.parametrize("obstacle", ["one seat", "office full"])
async def test_command_names_the_own_booking_for_any_desk_in_any_space(node, alice, run, obstacle):
    booking = await create_booking(node, alice, space_id="berlin", seat_id="D1", starts_at=at(12))
    admin = await node.admin()
    for space in (await expect_ok(await node.get("/api/v1/spaces", admin)))["items"]:
        if obstacle == "one seat":
            policy = ONE_SEAT | {"one_seat_everywhere": True}
            await expect_ok(await node.patch(f"{ADMIN_SPACES}/{space['id']}", {"policy": policy}, admin))
        elif space["id"] != "berlin":
            assert (await run(f"space retire {space['id']}", admin)).exit_code == 0
    if obstacle == "office full":
        await create_booking(node, admin, space_id="berlin", seat_id="D2", starts_at=at(12))
    day = f"{DAY} --part day" if obstacle == "one seat" else f"{DAY} 10"
    result = await run(f"book any {day}")
    lines = result.stderr.splitlines()
    assert (result.exit_code, lines[0].startswith("Refused: You already have Desk D1")) == (1, True), lines
    assert lines[1] == f"  {DAY} 10:00–11:00 (Europe/Berlin)  confirmed  {booking['id']}"
    assert json.loads((await run(f"book any {day} --json")).stdout)["own_booking_id"] == booking["id"]
    unmatched = (await run(f"book any {day} --with monitor")).stderr
    assert ("no such seat is free" in unmatched) == (obstacle == "office full")
    assert "You already have Desk" not in unmatched


async def test_command_tells_a_holder_to_release_the_fixed_desk_and_not_to_cancel(node, alice, run):
    terms = {"seat_id": "A1", "user_id": await id_of(node, alice), "from": DAY}
    await expect_ok(await node.post("/api/v1/spaces/hq/assignments", terms, await node.admin()), 201)
    for policy in {}, ONE_SEAT | {"one_seat_everywhere": True}:
        await set_policy(node, policy)
        own = (await run(f"book A1 {DAY} 10")).stderr
        assert own == "Refused: Desk A1 is your fixed desk on that day, so you need no booking\n"
    for seat in "K1", "any --space hq", "A2":
        other = (await run(f"book {seat} {DAY} 13")).stderr
        assert other.startswith("Refused: Desk A1 is your fixed desk on that day, and only one seat"), seat
        assert "ancel" not in other
    assert (await run(other.partition(": deskraft ")[2])).exit_code == 0
    assert (await run(f"book A2 {DAY} 13")).exit_code == 0
    assert "Cancel or move that booking" in (await run(f"book A3 {DAY} 13")).stderr


@pytest.mark.parametrize("words", ["0001-01-01 00:00", f"{DAY} 10 --slots {10**15}"])
async def test_command_shows_the_refusal_of_a_time_that_cannot_be_computed(run, words):
    assert (await run(f"book A1 {words}")).stderr.startswith("Refused: The body is not valid")


async def test_any_desk_at_a_time_that_cannot_be_computed_is_refused_without_a_crash(run):
    result = await run("book any 0001-01-01 00:00")
    assert (result.exit_code, bool(result.stderr)) == (1, True)


async def test_command_says_when_a_booking_pauses_a_wait(node, alice, run):
    await create_booking(node, await node.user("bob"))
    entry = await expect_ok(await node.post("/api/v1/waitlist", PLACE, alice), 201)
    assert "paused" not in (await run(f"book A2 {DAY} 12")).stdout
    output = (await run(f"book A2 {DAY} 10")).stdout
    assert f"The wait for A1 in hq, {DAY} 10:00–11:00 (Europe/Moscow), is paused" in output
    assert f"deskraft waitlist leave {entry['id']}" in output
