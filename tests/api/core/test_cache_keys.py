"""Each test fills a cache, changes only the time, the reader or one input, and reads again."""

import pytest

from tests.api.conftest import Node
from tests.api.support.accounts import create_admin_alice, create_staff_or_deputy, id_of, scoped_token
from tests.api.support.bookings import TOMORROW, create_booking
from tests.api.support.paths import BOOKINGS, HQ, PASSES, USERS
from tests.api.support.responses import expect_ok, get_items
from tests.api.support.spaces import reserve_attic

DAY = f"/api/v1/spaces/hq/availability?date={TOMORROW}"
TEN, ELEVEN = f"{TOMORROW}T10:00:00+03:00", f"{TOMORROW}T11:00:00+03:00"


@pytest.fixture
async def alice(node: Node) -> str:
    """Return a member's token that outlasts the moves of the clock."""
    return await scoped_token(node, await node.user(), "bookings:read", "bookings:write")


async def before_and_at(node: Node, instant: str, path: str, token: str | None = None) -> list[dict]:
    """Return the responses a millisecond before the instant, and at it."""
    node.replica.set_clock(instant)
    node.replica.clock_ms -= 1
    before = await expect_ok(await node.get(path, token))
    node.replica.clock_ms += 1
    return [before, await expect_ok(await node.get(path, token))]


async def test_history_shows_a_booking_as_completed_from_its_end(node, alice):
    for starts_at in (f"{TOMORROW}T15:00:00+03:00", TEN):
        await create_booking(node, alice, starts_at=starts_at)
    pages = await before_and_at(node, ELEVEN, "/history", alice)
    assert [page["items"][0]["status"] for page in pages] == ["confirmed", "completed"]


async def test_booking_enters_the_list_of_past_ones_at_its_end(node, alice):
    await create_booking(node, alice, starts_at=TEN)
    pages = await before_and_at(node, ELEVEN, f"{BOOKINGS}?when=past", alice)
    assert [len(page["items"]) for page in pages] == [0, 1]


async def test_deputy_does_not_get_the_subject_from_the_owners_history(node):
    owner = await node.user()
    deputy = await create_staff_or_deputy(node, "deputy", owner)
    booking = await create_booking(node, owner, subject="Interview")
    path = f"{BOOKINGS}?user_id={booking['user_id']}"
    subjects = [(await get_items(node, path, reader))[0].get("subject") for reader in (owner, deputy, owner)]
    assert subjects == ["Interview", None, "Interview"]


async def test_history_follows_a_renamed_seat(node, alice):
    await create_booking(node, alice)
    for label in ("Window", "Door"):
        await expect_ok(await node.patch(f"{HQ}/seats/A1", {"label": label}, await node.admin()))
        assert (await get_items(node, "/history", alice))[0]["seat_label"] == label


async def test_list_of_spaces_drops_an_outage_that_has_ended(node):
    outages = [{"starts_at": TEN, "ends_at": ELEVEN}]
    await expect_ok(await node.patch(f"{HQ}/seats/A1", {"outages": outages}, await node.admin()))
    for now, count in ((TEN, 1), (ELEVEN, 0)):
        node.replica.set_clock(now)
        admin = await node.admin()  # The list follows the log's time, which this entry advances.
        assert len((await get_items(node, "/api/v1/spaces", admin))[0]["seats"][0]["outages"]) == count


async def test_slot_is_past_and_running_from_its_start(node):
    days = await before_and_at(node, TEN, DAY)
    assert [(day["seats"][0]["slots"][2], day["running"]["slot"]) for day in days] == [
        ("free", 1),
        ("past", 2),
    ]


async def test_no_slot_is_running_from_closing_time(node):
    days = await before_and_at(node, f"{TOMORROW}T22:00:00+03:00", DAY)
    assert ["running" in day for day in days] == [True, False]


async def test_reserved_slot_is_free_from_its_release(node):
    await reserve_attic(node, release_minutes=30)
    days = await before_and_at(node, f"{TOMORROW}T09:30:00+03:00", DAY)
    assert [day["seats"][0]["slots"][2] for day in days] == ["reserved", "free"]


async def test_limits_follow_the_booking_horizon(node, alice):
    await expect_ok(await node.patch(HQ, {"policy": {"horizon_days": 1}}, await node.admin()))
    days = await before_and_at(node, "2026-11-22T21:00:00+03:00", DAY, alice)
    assert [bool(day.get("refusals")) for day in days] == [True, False]


async def test_limits_follow_the_reader_and_a_new_pass(node, alice):
    admin, bob = await node.admin(), await node.user("bob")
    await expect_ok(await node.patch(HQ, {"policy": {"passes_required": True}}, admin))

    async def lacking_a_pass() -> list[bool]:
        return ["no-pass" in await (await node.get(DAY, reader)).text() for reader in (alice, bob)]

    assert await lacking_a_pass() == [True, True]
    await expect_ok(
        await node.post(PASSES, {"user_id": await id_of(node, bob), "unit": "day", "amount": 1}, admin), 201
    )
    assert await lacking_a_pass() == [True, False]


async def test_demoted_administrator_no_longer_sees_a_hidden_seat(node):
    session = await create_admin_alice(node)
    token = await scoped_token(node, session, "bookings:read")
    admin = await reserve_attic(node, hidden=True, passes_required=True)
    assert '"A1"' in await (await node.get(DAY, token)).text()
    assert (await node.post(f"{USERS}/{await id_of(node, session)}/demote", {}, admin)).ok
    member = (await node.tokens("alice"))["access_token"]
    assert "A1" not in str(await expect_ok(await node.get(DAY, member)))
