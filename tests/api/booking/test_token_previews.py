"""An administrator's token without an `admin:` scope books as a member does, so its previews must be a member's too."""

import pytest

from tests.api.conftest import expect_problem
from tests.api.support.accounts import id_of, scoped_token
from tests.api.support.bookings import TOMORROW, post_booking
from tests.api.support.paths import BOOKINGS, HQ
from tests.api.support.spaces import first_seat_slots, reserve_attic


@pytest.fixture
async def token(office):
    return await scoped_token(office.node, office.admin, "bookings:read", "bookings:write")


async def test_previews_foresee_that_the_token_lacks_a_pass(office, token):
    day = office.day(1)
    await office.refused(BOOKINGS, office.place(1), token)
    for path in (
        f"/api/v1/spaces/hq/cost?seat_id=A1&starts_at={day}T07:00:00Z",
        f"/api/v1/spaces/hq/availability?date={day}",
        f"/api/v1/suggestions?space_id=hq&date={day}&time=10:00",
    ):
        of_session = await office.get(path, office.admin)
        assert await office.get(path, token) == await office.get(path, office.alice) != of_session, path
        assert await office.get(path, office.admin) == of_session
    series = {"space_id": "hq", "seat_id": "A1", "date": day, "time": "10:00", "rrule": "FREQ=WEEKLY;COUNT=2"}
    previews = [await office.post("/api/v1/series/preview", series, each) for each in (token, office.alice)]
    assert previews[0] == previews[1] != await office.post("/api/v1/series/preview", series)


async def test_token_is_told_the_cancellation_deadline_that_binds_it(office, token):
    await office.set(policy={"passes_required": True, "cancel_cutoff_minutes": 7 * 24 * 60})
    await office.grant(1, user_id=await id_of(office.node, office.admin))
    booking = await office.book(1, token=token)
    for caller in office.admin, token, office.admin:
        (listed,) = (await office.get(BOOKINGS, caller))["items"]
        refund = await office.get(f"{booking}/refund", caller)
        assert bool(listed.get("cancel_by")) == (refund["if_cancelled"] is None) == (caller == token)
    assert (await office.node.post(f"{booking}/cancel", None, token)).status == 409


async def test_hidden_room_is_shown_as_reserved_and_neither_offered_nor_booked(node):
    admin, alice = await reserve_attic(node, hidden=True), await node.user()
    token = await scoped_token(node, admin, "bookings:read", "bookings:write")
    assert (await node.patch(f"{HQ}/seats/A1", {"kind": "room", "capacity": 4}, admin)).ok
    assert set(await first_seat_slots(node, TOMORROW, token, "hq")) == {"reserved"}
    path = f"/api/v1/rooms?date={TOMORROW}&time=10:00&explain=true"
    offers = [await (await node.get(path, caller)).text() for caller in (token, alice, admin)]
    assert offers[0] == offers[1] != offers[2]
    await expect_problem(await post_booking(node, token), 422, "unknown-seat")
