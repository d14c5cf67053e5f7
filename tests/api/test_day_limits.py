"""Tests of the limits in a day's availability for a visitor and for a move, and of the cluster's time. Day 0 is a Sunday."""

import pytest

from tests.api.support.admin_spaces import good
from tests.api.support.week import office as office


def day_path(office, ahead, booking_path=""):
    path = f"/api/v1/spaces/hq/availability?date={office.day(ahead)}"
    return f"{path}&booking_id={booking_path.rpartition('/')[2]}" if booking_path else path


async def test_visitor_gets_the_limits_of_a_new_member(office):
    await office.set(policy={"notice_minutes": 48 * 60, "daily_minutes": 180})
    visitor = await good(await office.node.get(day_path(office, 2)))
    member = await office.get(day_path(office, 2), office.bob)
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
async def test_longest_move_is_accepted_and_a_longer_one_is_refused(office, policy, slots):
    path = await office.book(3, 10, "A1", token=office.bob, slots=2)
    await office.book(3, 20, "A1", token=office.bob)
    await office.set(policy=policy)
    day = await office.get(day_path(office, 3, path), office.bob)
    assert (day["max_minutes"], day.get("refusals")) == (slots * 60, None)
    assert not (await office.node.post(f"{path}/move", {"slots": slots + 1}, office.bob)).ok
    assert (await office.node.post(f"{path}/move", {"slots": slots, "seat_id": "A3"}, office.bob)).ok


async def test_move_is_refused_only_during_the_other_booking(office):
    path = await office.book(3, 10, "A1", token=office.bob, slots=2)
    await office.book(3, 13, "A3", token=office.bob)
    await office.set(policy={"one_seat_at_a_time": True})
    day = await office.get(day_path(office, 3, path), office.bob)
    assert [hour for hour, refusal in enumerate(day["refusals"], 8) if refusal] == [13]


async def test_limits_of_a_booking_are_hidden_from_other_people(office):
    path = day_path(office, 3, await office.book(3, 10, "A1"))
    assert (await office.node.get(path, office.bob)).status == 404
    assert (await office.node.get(path)).status == 404


async def test_api_sends_the_cluster_time_and_cached_files_do_not(node):
    assert (await node.get("/api/v1/spaces")).headers["Deskraft-Time"] == str(node.replica.now_ms())
    assert "Deskraft-Time" not in (await node.get("/favicon.ico")).headers
