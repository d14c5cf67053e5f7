"""Tests of the limits in a day's availability for a visitor and for a move, and of the cluster's time. Day 0 is a Sunday."""

import pytest

from tests.api.support.responses import expect_ok


def day_path(week_office, ahead, booking_path=""):
    path = f"/api/v1/spaces/hq/availability?date={week_office.day(ahead)}"
    return f"{path}&booking_id={booking_path.rpartition('/')[2]}" if booking_path else path


async def test_visitor_gets_the_limits_of_a_new_member(week_office):
    await week_office.set(policy={"notice_minutes": 48 * 60, "daily_minutes": 180})
    visitor = await expect_ok(await week_office.node.get(day_path(week_office, 2)))
    member = await week_office.get(day_path(week_office, 2), week_office.bob)
    assert visitor["new_member"] == {"refusals": member["refusals"], "max_minutes": 180}
    assert "refusals" not in visitor
    assert "new_member" not in member


@pytest.mark.parametrize(
    ("policy", "slots"),
    [
        ({"longest_minutes": 180}, 3),
        ({"longest_minutes": 60}, 2),
        ({"daily_minutes": 300, "live_bookings": 1}, 4),
    ],
)
async def test_longest_move_is_accepted_and_a_longer_one_is_refused(week_office, policy, slots):
    path = await week_office.book(3, 10, "A1", token=week_office.bob, slots=2)
    await week_office.book(3, 20, "A1", token=week_office.bob)
    await week_office.set(policy=policy)
    day = await week_office.get(day_path(week_office, 3, path), week_office.bob)
    assert (day["max_minutes"], day.get("refusals")) == (slots * 60, None)
    assert not (await week_office.node.post(f"{path}/move", {"slots": slots + 1}, week_office.bob)).ok
    assert (
        await week_office.node.post(f"{path}/move", {"slots": slots, "seat_id": "A3"}, week_office.bob)
    ).ok


async def test_move_is_refused_only_during_the_other_booking(week_office):
    path = await week_office.book(3, 10, "A1", token=week_office.bob, slots=2)
    await week_office.book(3, 13, "A3", token=week_office.bob)
    await week_office.set(policy={"one_seat_at_a_time": True})
    day = await week_office.get(day_path(week_office, 3, path), week_office.bob)
    assert [hour for hour, refusal in enumerate(day["refusals"], 8) if refusal] == [13]


async def test_limits_of_a_booking_are_hidden_from_other_people(week_office):
    path = day_path(week_office, 3, await week_office.book(3, 10, "A1"))
    assert (await week_office.node.get(path, week_office.bob)).status == 404
    assert (await week_office.node.get(path)).status == 404


async def test_api_sends_the_cluster_time_and_cached_files_do_not(node):
    assert (await node.get("/api/v1/spaces")).headers["Deskraft-Time"] == str(node.replica.now_ms())
    assert "Deskraft-Time" not in (await node.get("/favicon.ico")).headers
