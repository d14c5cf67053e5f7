"""Tests of undoing a cancellation: what returns with the booking, and which rules still apply."""

from collections import defaultdict

import pytest

from deskraft.statemachine.booking.undo import rules
from scripts.tools.servers.calendar_client import CalendarClient
from tests.api.conftest import expect_problem
from tests.api.support.accounts import create_clerk
from tests.api.support.passes import ROOM, change_space, close_day, sell_room_hours
from tests.api.support.paths import BOOKINGS, HQ

EVERYONE = ("alice", "bob", "vera")


async def cancelled(office, *where, by="", **more):
    path = await office.book(*where, **more)
    await office.post(f"{path}/cancel", token=by or office.alice)
    return path


async def restore(office, path, by=""):
    return await office.post(f"{path}/restore", token=by or office.alice)


async def refused(office, path, status, code, by=""):
    await expect_problem(await office.node.post(f"{path}/restore", None, by or office.alice), status, code)


async def test_booking_returns_with_its_id_texts_and_charge_and_a_second_restore_changes_nothing(office):
    await office.grant(2)
    path = await office.book(2, note="By the window", subject="Report")
    await office.book(2, 15)
    before = await office.get(path)
    await office.post(f"{path}/cancel", token=office.alice)
    restored = await restore(office, path)
    assert restored | {"revision": ""} == before | {"revision": ""}
    assert await restore(office, path) == restored and await office.left() == 1
    steps = (await office.get(f"{path}/history"))["items"]
    assert [step["kind"] for step in steps] == ["confirmed", "cancelled", "reinstated"]


async def test_restore_needs_a_pass_and_room_in_the_quota(office):
    await office.grant(1)
    path = await cancelled(office, 2)
    await office.book(3)
    await refused(office, path, 409, "no-pass")
    await office.grant(1)
    await office.set(policy={"passes_required": True, "live_bookings": 1})
    for actor in office.alice, await create_clerk(office.node):
        await refused(office, path, 409, "too-many-live", actor)


@pytest.mark.slow
async def test_waitlist_keeps_the_seat_that_it_was_given(office):
    await office.grant(2, group_id="team")
    path = await office.book(2)
    await office.post("/api/v1/waitlist", office.place(2), office.bob, 201)
    await office.post(f"{path}/cancel", token=office.alice)
    await refused(office, path, 409, "seat-taken")
    await refused(office, path, 404, "booking-not-found", office.bob)


async def test_refusal_without_alternatives_says_what_to_do(office):
    await office.grant(2, group_id="team")
    path = await office.book(2)
    await office.post(f"{path}/cancel", token=office.alice)
    await office.post("/api/v1/bookings", office.place(2), office.bob, 201)
    response = await office.node.post(f"{path}/restore", None, office.alice)
    problem = await expect_problem(response, 409, "seat-taken")
    assert not problem.get("alternatives")
    assert problem["detail"] == "Choose another seat or time."


@pytest.mark.slow
async def test_only_staff_undo_a_cancellation_by_staff(office):
    await office.grant(1)
    clerk = await create_clerk(office.node)
    assert (await office.node.put("/api/v1/me/deputies", {"logins": ["bob"]}, office.alice)).ok
    path = await cancelled(office, 2, by=office.bob)
    await restore(office, path)
    await office.post(f"{path}/cancel", token=office.alice)
    await restore(office, path, office.bob)
    await office.post(f"{path}/cancel", token=clerk)
    for actor in office.alice, office.bob:
        await refused(office, path, 403, "cancelled-by-staff", actor)
    assert (await restore(office, path, clerk))["user_id"] == office.alice_id
    assert await office.left() == 0


@pytest.mark.slow
async def test_approval_returns_for_five_minutes_and_a_declined_one_stays_declined(office):
    await office.set(policy={"approval_minutes": 600, "passes_required": False})
    path = await office.book(2)
    await office.post(f"{path}/approve")
    await office.post(f"{path}/cancel", token=office.alice)
    assert (await restore(office, path))["status"] == "confirmed"
    await office.post(f"{path}/cancel", token=office.alice)
    office.node.replica.advance(5 * 60)
    assert (await restore(office, path))["status"] == "requested"
    await office.post(f"{path}/decline")
    await refused(office, path, 409, "not-restorable")


@pytest.mark.slow
async def test_closed_day_blocked_owner_and_past_time_are_refused(office):
    await office.grant(3)
    past, closed, blocked = [await cancelled(office, days) for days in (1, 3, 4)]
    await close_day(office, 3)
    await refused(office, closed, 422, "closed")
    await office.go_to(1, 12)
    await refused(office, past, 409, "booking-completed")
    await office.node.post(f"/api/v1/admin/users/{office.alice_id}/block", {}, office.admin)
    await refused(office, blocked, 409, "person-blocked", office.admin)


@pytest.mark.slow
async def test_running_meeting_returns_whole_and_its_used_time_counts_once(office):
    await sell_room_hours(office, 3, daily_minutes=180, daily_bookings=1)
    await office.post(f"{HQ}/checkin", {"grace_minutes": 15})
    path = await office.book(1, 10, ROOM, slots=3)
    await office.go_to(1, 10, 5)
    await office.post(f"{path}/checkin", token=office.alice)
    await office.go_to(1, 11, 30)
    await office.post(f"{path}/cancel", token=office.alice)
    assert await office.left() == 1
    restored = await restore(office, path)
    assert restored["starts_at"] == office.place(1)["starts_at"] and await office.left() == 0
    await office.go_to(1, 12, 30)
    await office.grant(1)
    assert (await office.get(path))["status"] == "confirmed", "the check-in still holds"


@pytest.mark.slow
async def test_only_staff_restore_a_booking_whose_check_in_is_overdue(office):
    await office.grant(1)
    await office.post(f"{HQ}/checkin", {"grace_minutes": 15})
    path = await office.book(1, slots=3)
    await office.go_to(1, 10, 10)
    await office.post(f"{path}/cancel", token=office.alice)
    await office.go_to(1, 10, 40)
    await refused(office, path, 422, "past")
    await restore(office, path, office.admin)
    for minute, status in (50, "confirmed"), (56, "released"):
        await office.go_to(1, 10, minute)
        assert (await office.get(path))["status"] == status


async def test_front_desk_restores_a_guests_booking_and_keeps_the_name_until_after_it(office):
    path = await cancelled(office, 60, token=office.admin, by=office.admin, guest={"name": "Vera"})
    await restore(office, path, office.admin)
    await office.go_to(59, 9)
    assert (await office.get(path, office.admin))["guest"]["name"] == "Vera"


@pytest.mark.slow
async def test_meeting_does_not_return_to_a_room_that_has_become_too_small(office):
    await sell_room_hours(office, 1)
    path = await cancelled(office, 2, 10, ROOM, attendees=[{"name": "Vera"}, {"name": "Will"}])
    await change_space(office, f"/seats/{ROOM}", {"capacity": 2})
    await refused(office, path, 422, "over-capacity")


async def test_restore_is_refused_at_the_history_limit(office, monkeypatch):
    await office.grant(1)
    path = await cancelled(office, 2)
    monkeypatch.setattr(rules, "MAX_STEPS_PER_BOOKING", 2)
    await refused(office, path, 409, "too-many-changes")


@pytest.mark.slow
async def test_front_desk_gives_a_reason_and_its_undo_brings_the_meeting_back_to_every_calendar(team):
    path = await team.book("bob", "carol", "vera")
    await team.send("post", f"{path}/attendees/decline", by="carol")
    await team.mails()
    await team.send("post", f"{path}/cancel", {"reason": "The room is flooded"}, "admin")
    await team.step(*EVERYONE)
    assert "The room is flooded" in team.last["alice"].body("plain")
    assert (await team.get(f"{path}/history"))["items"][-1]["reason"] == "The room is flooded"
    assert not (await team.send("post", f"{path}/restore", by="admin")).get("subject"), "the title is private"
    await team.step(*EVERYONE)
    meeting = await team.get(path)
    assert meeting["subject"] == "Budget" and len(team.calendars["vera"].appointments) == 1
    assert [person["status"] for person in meeting["attendees"]] == ["invited", "declined", "invited"]
    await team.send("post", f"{path}/cancel")
    await team.step(*EVERYONE)


@pytest.mark.system
@pytest.mark.parametrize("is_delivered", [True, False])
@pytest.mark.parametrize("cancels", ["date", "series"])
async def test_date_returns_to_its_series_in_every_calendar(team, cancels, is_delivered):
    series = await team.book("bob", "vera", rrule="FREQ=WEEKLY;COUNT=3")
    dates = await team.dates(series)
    await team.step(*EVERYONE)
    await team.send("post", f"{dates[1] if cancels == 'date' else series}/cancel")
    if is_delivered:
        await team.step(*EVERYONE)
    await team.send("post", f"{dates[1]}/restore")
    await team.mails()
    await team.check_calendars()
    assert await team.dates(series) == dates
    assert len(team.calendars["vera"].appointments) == (3 if cancels == "date" else 1)


@pytest.mark.system
async def test_date_that_a_new_booking_has_replaced_returns_as_a_single_meeting(team):
    series = await team.book("bob", "vera", rrule="FREQ=WEEKLY;COUNT=3")
    first, second, _ = await team.dates(series)
    await team.send("post", f"{second}/cancel")
    await team.send("post", f"{first}/move", {"date": "2026-12-08", "time": "15:00"})
    await expect_problem(
        await team.node.post(f"{second}/restore", None, team.tokens["alice"]), 409, "series-day-taken"
    )
    await team.send("post", f"{first}/move", {"date": "2026-12-01", "time": "10:00"})
    await team.wait(24 * 3600)
    anew = await team.send("post", f"{series}/restore", {"booking_id": second.rpartition("/")[2]})
    await team.send("post", f"{BOOKINGS}/{anew['items'][0]['booking']['id']}/move", {"seat_id": "D2"})
    await team.mails()
    await team.send("post", f"{second}/restore")
    await team.step(*EVERYONE)


@pytest.mark.slow
async def test_date_that_shared_its_day_with_another_returns_for_five_minutes(team):
    first, second = await team.dates(await team.book(rrule="FREQ=WEEKLY;COUNT=2"))
    await team.send("post", f"{first}/move", {"date": "2026-12-08", "time": "15:00"})
    await team.send("post", f"{second}/cancel")
    assert (await team.send("post", f"{second}/restore"))["status"] == "confirmed"
    await team.send("post", f"{second}/cancel")
    await team.wait(5 * 60)
    await expect_problem(
        await team.node.post(f"{second}/restore", None, team.tokens["alice"]), 409, "series-day-taken"
    )


@pytest.mark.slow
async def test_booking_that_was_kept_in_a_closure_or_in_older_slots_returns(office):
    await office.grant(2)
    paths = [await office.book(2, 11), await office.book(3)]
    await close_day(office, 3)
    await change_space(office, "", {"slot_minutes": 120})
    for path in paths:
        before = await office.get(path)
        await office.post(f"{path}/cancel", token=office.alice)
        assert await restore(office, path) | {"revision": ""} == before | {"revision": ""}
    await office.go_to(4, 9)
    await office.grant(1)
    assert await office.left() == 2, "the closed day is still refunded"


async def test_fixed_desk_that_was_assigned_since_keeps_its_seat(office):
    await office.grant(1)
    path = await cancelled(office, 2)
    desk = {"seat_id": "A1", "user_id": office.bob_id, "from": office.day(1)}
    await office.post("/api/v1/spaces/hq/assignments", desk, status=201)
    await refused(office, path, 409, "seat-taken")


@pytest.mark.system
@pytest.mark.parametrize(("is_anew", "days"), [(False, 0), (True, 0), (False, 40), (True, 40)])
async def test_restored_date_takes_the_later_changes_of_its_series(team, is_anew, days):
    series = await team.book("bob", "vera", start="2027-03-02T10:00", rrule="FREQ=WEEKLY;COUNT=3")
    first, second, _ = await team.dates(series)
    await team.mails()
    await team.send("post", f"{second}/cancel")
    await team.send("patch", series, {"subject": "Plans", "attendees": team.people("bob", "carol", "will")})
    await team.send("post", f"{first}/attendees/decline", {"series": True}, "bob")
    await team.mails()
    await team.wait(days * 24 * 3600)
    await team.mails()
    if is_anew:
        await team.send("post", f"{series}/restore", {"booking_id": second.rpartition("/")[2]})
    else:
        await team.send("post", f"{second}/restore")
    await team.step("alice", "carol", "will")
    assert [date["subject"] for date in (await team.get(series))["items"]] == ["Plans"] * 3


@pytest.mark.slow
async def test_restored_date_ignores_a_change_of_later_dates_only(team):
    series = await team.book("vera", rrule="FREQ=WEEKLY;COUNT=3")
    _, second, third = await team.dates(series)
    await team.send("post", f"{second}/cancel")
    body = {"subject": "Plans", "attendees": [], "from_booking_id": third.rpartition("/")[2]}
    await team.send("patch", series, body)
    restored = await team.send("post", f"{second}/restore")
    assert (restored["subject"], len(restored["attendees"])) == ("Budget", 1)


@pytest.mark.slow
async def test_waiting_email_stays_one_when_one_of_its_dates_is_booked_anew(team):
    team.calendars = defaultdict(lambda: CalendarClient(is_strict=False))
    series = await team.book(rrule="FREQ=WEEKLY;COUNT=3")
    second = (await team.dates(series))[1]
    await team.mails()
    await team.send("post", f"{series}/move", {"time": "14:00"})
    await team.send("post", f"{second}/cancel")
    await team.send("post", f"{series}/restore", {"booking_id": second.rpartition("/")[2]})
    await team.step("alice", "alice", "alice")
    assert len(team.calendars["alice"].entries) == 1


@pytest.mark.parametrize("retired", ["/seats/A1", ""])
@pytest.mark.parametrize("was_kept", [True, False])
async def test_booking_returns_to_a_retired_seat_only_if_it_was_kept_there(office, retired, was_kept):
    await office.grant(1)
    path = await office.book(2)
    if was_kept:
        await change_space(office, retired, {"retired": True})
    await office.post(f"{path}/cancel", token=office.alice)
    if not was_kept:
        await change_space(office, retired, {"retired": True})
    assert (await office.node.post(f"{path}/restore", None, office.alice)).ok == was_kept
