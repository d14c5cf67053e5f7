"""Staff move a person who is already seated: the past stays on the old desk, and the stay counts once."""

from urllib.parse import urlencode

import pytest

from deskraft.statemachine.protocol import encode_batch
from deskraft.wire.spaces import WEEKDAYS
from scripts.tools.model.checker import complaints
from scripts.tools.small_limits import limited
from tests.api.conftest import expect_problem
from tests.api.support.accounts import create_clerk
from tests.api.support.passes import change_space
from tests.api.support.paths import BOOKINGS
from tests.api.support.rooms import VERA, book_meeting


def place(view):
    return view["seat_id"], view["starts_at"][11:16], view["ends_at"][11:16]


async def seat_alice(office, minute=20, **policy):
    """Alice sits at A1 from 12 to 16, and Bob had A2 from 12 to 13. Return her booking's path, after 13:00."""
    await office.set(policy={"passes_required": False})
    await office.book(1, 12, "A2", token=office.bob)
    await office.set(policy=policy)
    path = await office.book(1, 12, slots=4)
    await office.go_to(1, 12)
    await office.post(f"{path}/checkin", token=office.alice)
    await office.go_to(1, 13, minute)
    return path


async def day(office):
    return (await office.get(f"/api/v1/spaces/hq/day?date={office.day(1)}", office.admin))["items"]


async def figures(office):
    query = f"space_id=hq&from={office.day(1)}&to={office.day(1)}"
    reports = [f"/api/v1/admin/reports/bookings?by={by}&{query}" for by in ("day", "lead")]
    return [(await office.get(path, office.admin))["rows"] for path in reports]


async def archive_all(office):
    replica = office.node.replica
    await office.go_to(20, 9)
    for _ in range(5):
        replica.state.apply(replica.state.index + 1, encode_batch(replica.now_ms(), []))
        replica.receipts.note(replica.state.index, replica.state.digest)
    replica.store_archive()
    assert not replica.state.bookings.by_id
    assert not replica.state.bookings.continuations


@pytest.mark.parametrize("minute", [0, 20])
async def test_desk_that_was_taken_earlier_is_offered_and_the_past_stays_on_the_old_desk(office, minute):
    path = await seat_alice(office, minute, passes_required=False)
    booking_id = path.rpartition("/")[2]
    query = f"space_id=hq&date={office.day(1)}&time=12:00&slots=4&booking_id={booking_id}"
    offers = (await office.get(f"/api/v1/suggestions?{query}", office.admin))["items"]
    assert "A2" in [offer["seat_id"] for offer in offers]
    moved = await office.post(f"{path}/move", {"seat_id": "A2"})
    assert (moved["id"], *place(moved)) == (booking_id, "A2", "13:00", "16:00")
    assert [(*place(item), item["user"]["login"], item["checked_in"]) for item in await day(office)] == [
        ("A1", "12:00", "13:00", "alice", True),
        ("A2", "12:00", "13:00", "bob", False),
        ("A2", "13:00", "16:00", "alice", True),
    ]
    assert complaints(office.node.replica.state) == []


async def test_refusal_offers_desks_that_are_free_from_now_on(office):
    path = await seat_alice(office, passes_required=False)
    await office.book(1, 15, "A3", token=office.bob)
    refusal = await office.node.post(f"{path}/move", {"seat_id": "A3"}, office.admin)
    alternatives = (await expect_problem(refusal, 409, "seat-taken"))["alternatives"]
    assert "A2" in [other["seat_id"] for other in alternatives]


@pytest.mark.slow
async def test_desk_that_was_repaired_during_the_slot_is_taken_from_its_repair(office):
    path = await seat_alice(office, passes_required=False)
    outage = {"starts_at": office.place(1, 13)["starts_at"], "ends_at": f"{office.day(1)}T13:30:00+03:00"}
    await change_space(office, "/seats/A2", {"outages": [outage]})
    await office.go_to(1, 13, 40)
    moved = await office.post(f"{path}/move", {"seat_id": "A2"})
    assert (*place(moved), moved["seat_unavailable"]) == ("A2", "13:30", "16:00", False)
    assert place(await office.post(f"{path}/move", {"slots": 4})) == ("A2", "13:30", "17:00")
    assert place(await office.post(f"{path}/move", {"end_time": "18:00"})) == ("A2", "13:30", "18:00")
    assert place(await office.post(f"{path}/end", token=office.alice)) == ("A2", "13:30", "14:00")


@pytest.mark.slow
@pytest.mark.parametrize(("action", "hours"), [("end", 2), ("cancel", 2), ("move", 5)])
async def test_hours_of_a_moved_stay_are_charged_and_refunded_once(office, action, hours):
    await office.grant(10, unit="desk_hour")
    path = await seat_alice(office, passes_required=True, desks_by_hour=True)
    await office.post(f"{path}/move", {"seat_id": "A2"})
    assert await office.left() == 6
    await office.post(f"{path}/{action}", {"slots": 4} if action == "move" else None, office.alice)
    assert await office.left() == 10 - hours


@pytest.mark.slow
async def test_cancelling_right_after_the_move_refunds_no_used_day(office):
    await office.grant(3)
    path = await seat_alice(office, 0, passes_required=True)
    await office.post(f"{path}/move", {"seat_id": "A2"})
    await office.post(f"{path}/cancel", token=office.alice)
    assert await office.left() == 2


async def test_limits_count_a_moved_stay_as_one_booking(office):
    limits = {"daily_bookings": 2, "longest_minutes": 300, "daily_minutes": 420}
    path = await seat_alice(office, passes_required=False, **limits)
    await office.post(f"{path}/move", {"seat_id": "A2"})
    await office.go_to(1, 14)
    await office.post(f"{path}/move", {"seat_id": "A1"})
    await expect_problem(await office.node.post(f"{path}/move", {"slots": 4}, office.alice), 422, "too-long")
    await office.post(f"{path}/move", {"slots": 3}, office.alice)
    refusal = await office.node.post(BOOKINGS, office.place(1, 17, "A3", slots=3), office.alice)
    await expect_problem(refusal, 409, "too-much-that-day")
    await office.book(1, 17, "A3", slots=2)


async def test_earlier_part_of_a_stay_needs_no_gap(office):
    path = await seat_alice(office, passes_required=False, gap_minutes=240)
    await office.post(f"{path}/move", {"seat_id": "A2"})
    assert place(await office.post(f"{path}/move", {"slots": 4}, office.alice)) == ("A2", "13:00", "17:00")


@pytest.mark.slow
@pytest.mark.parametrize("segment_rows", [1, 100], ids=["full segments", "an open segment"])
async def test_reports_count_a_moved_stay_once_before_and_after_archiving(office, segment_rows):
    path = await seat_alice(office, passes_required=False)
    before = await figures(office)
    await office.post(f"{path}/move", {"seat_id": "A2"})
    assert await figures(office) == before
    await office.go_to(1, 14)
    await office.post(f"{path}/move", {"seat_id": "A3"})
    assert await figures(office) == before
    with limited({"deskraft.statemachine.limits.ARCHIVE_SEGMENT_ROWS": segment_rows}):
        await archive_all(office)
        assert await figures(office) == before


@pytest.mark.slow
@pytest.mark.parametrize("segment_rows", [1, 100], ids=["full segments", "an open segment"])
@pytest.mark.parametrize("is_undone", [False, True], ids=["no-show", "undone"])
async def test_moved_stay_without_a_check_in_counts_as_one_no_show(office, is_undone, segment_rows):
    await office.set(policy={"passes_required": False})
    path = await office.book(1, 12, slots=4)
    before = await figures(office)
    for hour, seat in (13, "A2"), (14, "A3"):
        await office.go_to(1, hour, 20)
        await office.post(f"{path}/move", {"seat_id": seat})
    await office.post(f"{path}/no-show")
    if is_undone:
        await office.post(f"{path}/restore")
    after = await figures(office)
    (row,) = after[0]
    assert (row["bookings"], row["no_shows"], row["people"]) == ((1, 0, 1) if is_undone else (0, 1, 0))
    assert (after == before) == is_undone
    assert complaints(office.node.replica.state) == []
    with limited({"deskraft.statemachine.limits.ARCHIVE_SEGMENT_ROWS": segment_rows}):
        await archive_all(office)
        assert await figures(office) == after


@pytest.mark.slow
@pytest.mark.parametrize("undo_minute", [20, 50], ids=["at once", "later"])
async def test_no_show_of_a_moved_stay_and_its_undo_are_charged_once(office, undo_minute):
    await office.grant(10, unit="desk_hour")
    await office.set(policy={"passes_required": True, "desks_by_hour": True})
    path = await office.book(1, 12, slots=4)
    await office.go_to(1, 13, 20)
    await office.post(f"{path}/move", {"seat_id": "A2"})
    await office.post(f"{path}/no-show")
    assert await office.left() == 6
    await office.go_to(1, 13, undo_minute)
    await office.post(f"{path}/restore")
    assert await office.left() == 6


async def move_after_midnight(office, **policy):
    """Alice sits from Sunday 22:00 to 02:00, and gets A2 at 00:20. Return her booking's path, and Monday's number."""
    sunday = 7 + 6 - office.today.weekday()
    always = {day: {"opens": "00:00", "closes": "24:00"} for day in WEEKDAYS}
    await office.set(hours=always, policy={"passes_required": False} | policy)
    await office.book(sunday, 10)
    path = await office.book(sunday, 22, slots=4)
    await office.go_to(sunday + 1, 0, 20)
    await office.post(f"{path}/move", {"seat_id": "A2"})
    return path, sunday + 1


@pytest.mark.parametrize("period", ["day", "week"])
async def test_stay_that_moved_after_midnight_counts_only_in_the_period_in_which_it_began(office, period):
    limit = {"daily_minutes": 360, "daily_bookings": 2} if period == "day" else {"weekly_minutes": 360}
    path, monday = await move_after_midnight(office, **limit)
    await office.book(monday, 10, slots=3)
    await office.book(monday, 14, slots=3)
    refusal = await office.node.post(f"{path}/move", {"slots": 4}, office.alice)
    await expect_problem(refusal, 409, f"too-much-that-{period}")
    await office.post(f"{path}/move", {"slots": 3}, office.alice)


async def test_extension_of_a_stay_that_moved_after_midnight_costs_no_further_day(office):
    await office.grant(5)
    path, _ = await move_after_midnight(office, passes_required=True)
    left = await office.left()
    await office.post(f"{path}/move", {"slots": 3}, office.alice)
    assert await office.left() == left


@pytest.mark.slow
async def test_slot_in_which_a_stay_moved_counts_once_against_a_quota(office):
    path = await reseat_during_a_slot(office)
    await office.set(policy={"daily_minutes": 300})
    await office.post(f"{path}/move", {"slots": 4}, office.alice)


async def test_moved_guest_is_one_person_and_keeps_the_name_on_both_desks(office):
    path = await office.book(1, 12, slots=4, token=office.admin, guest={"name": "Vera"})
    await office.go_to(1, 13, 20)
    before = await figures(office)
    await office.post(f"{path}/move", {"seat_id": "A2"})
    assert [item["guest"]["name"] for item in await day(office)] == ["Vera", "Vera"]
    assert await figures(office) == before


@pytest.mark.slow
async def test_running_meeting_keeps_its_attendees_and_their_answers(room_office):
    office, node = room_office, room_office.node
    await office.set(room_gap_minutes=15)
    path = await book_meeting(office, "A1", 10, slots=3)
    await office.book("B1", 10, token=office.bob)
    assert (await node.post(f"{path}/attendees/decline", None, office.bob)).status == 200
    node.replica.set_clock("2026-12-01T11:05:00+03:00")
    await expect_problem(
        await node.post(f"{path}/move", {"seat_id": "B1"}, await create_clerk(node)), 409, "room-gap"
    )
    node.replica.set_clock("2026-12-01T11:20:00+03:00")
    clerk, office.alice = [(await node.tokens(login))["access_token"] for login in ("clerk", "alice")]
    assert (await node.post(f"{path}/move", {"seat_id": "B1"}, clerk)).status == 200
    meeting = await office.get(path)
    assert place(meeting) == ("B1", "11:00", "13:00")
    assert [(each["name"], each["status"]) for each in meeting["attendees"]] == [
        ("bob", "declined"),
        (VERA["name"], "invited"),
    ]


async def reseat_during_a_slot(office, hours=10):
    """Alice gets A2 from its repair at 13:30. Return her booking's path."""
    await office.grant(hours, unit="desk_hour")
    path = await seat_alice(office, passes_required=True, desks_by_hour=True)
    outage = {"starts_at": office.place(1, 13)["starts_at"], "ends_at": f"{office.day(1)}T13:30:00+03:00"}
    await change_space(office, "/seats/A2", {"outages": [outage]})
    await office.go_to(1, 13, 40)
    await office.post(f"{path}/move", {"seat_id": "A2"})
    return path


@pytest.mark.slow
async def test_extension_of_a_stay_that_moved_during_a_slot_costs_what_its_preview_says(office):
    path = await reseat_during_a_slot(office)
    booking = await office.get(path)
    query = {"booking_id": booking["id"], "seat_id": "A2", "starts_at": booking["starts_at"]}
    assert (await office.get(f"/api/v1/spaces/hq/cost?{urlencode(query)}"))["amount"] == 0
    assert (await office.get(f"/api/v1/spaces/hq/cost?{urlencode(query)}&slots=4"))["amount"] == 1
    await office.post(f"{path}/move", {"slots": 4}, office.alice)
    assert await office.left() == 5


@pytest.mark.slow
async def test_late_undo_of_a_stay_that_moved_during_a_slot_gives_the_true_reason(office):
    path = await reseat_during_a_slot(office)
    await office.post(f"{path}/cancel", token=office.alice)
    await office.go_to(1, 13, 55)
    refusal = await expect_problem(
        await office.node.post(f"{path}/restore", None, office.alice), 422, "off-grid"
    )
    assert "during a slot" in refusal["detail"]


async def test_stay_that_moved_during_a_slot_is_not_extended_beyond_its_passes(office):
    path = await reseat_during_a_slot(office, hours=4.5)
    await office.refused(f"{path}/move", {"slots": 4})
