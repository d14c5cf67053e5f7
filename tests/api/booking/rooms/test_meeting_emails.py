"""Tests for meeting emails, sent through a real SMTP server.

Each email is applied to two calendars of its recipient: one built on an independent iCalendar library, and a model of Outlook.
"""

import random
import re
from collections import defaultdict
from datetime import datetime, timedelta

import pytest
from msgspec.structs import replace

from deskraft.node.delivery.mail import itip
from deskraft.statemachine.accounts.choices.model import Device, OwnChoices
from deskraft.statemachine.delivery.address_consent.rules import check_can_mail
from deskraft.statemachine.delivery.notifications.rules import devices_to_notify
from deskraft.statemachine.limits import (
    INVITATION_BURST_PER_USER,
    MAX_ADDRESSES_PER_DAY,
    MAX_MEETING_REMINDERS_PER_USER,
)
from scripts.tools.servers.calendar_client import CalendarClient
from tests.api.support.accounts import erase_account
from tests.api.support.paths import BERLIN, BOOKINGS
from tests.node.transports.support.mail import ALL


@pytest.mark.system
async def test_calendars_track_weekly_meeting_from_booking_to_cancellation(team):
    everyone = ["alice", "bob", "carol", "vera"]
    series = await team.book(*everyone[1:], start="2027-02-23T10:00", rrule="FREQ=WEEKLY;COUNT=10")
    dates = await team.dates(series)
    await team.step(*everyone)
    assert [date.start.hour for date in team.calendars["vera"].appointments] == [9] * 5 + [8] * 5, (
        "the clocks change"
    )
    assert [team.last[name].event["ATTENDEE"].params["PARTSTAT"] for name in everyone] == [
        "ACCEPTED",
        *["NEEDS-ACTION"] * 3,
    ]
    await team.send("post", f"{series}/move", {"time": "14:00"})
    await team.step(*everyone)
    assert team.last["vera"].event["DTSTART"].dt.hour == 14, "the rule itself has moved"
    await team.send("post", f"{dates[2]}/move", {"starts_at": "2027-03-11T09:00:00+01:00", "seat_id": "D2"})
    await team.step(*everyone)
    await team.send("post", f"{dates[2]}/move", {"seat_id": "D1"})
    await team.step(*everyone)
    everyone.append("dave")
    await team.send("patch", series, {"attendees": team.people(*everyone[1:])})
    await team.step(*everyone)
    await team.send("post", f"{dates[6]}/cancel")
    await team.step(*everyone)
    assert {(mail.event["METHOD"], "RECURRENCE-ID" in mail.event) for mail in team.last.values()} == {
        ("CANCEL", True)
    }
    await team.send("patch", series, {"subject": "Plans", "attendees": team.people("carol", "vera", "dave")})
    await team.step(*everyone)
    assert "STATUS" not in team.last["bob"].event and "Plans" not in str(team.last["bob"].message["Subject"])
    everyone.remove("bob")
    await team.send("post", f"{series}/cancel")
    await team.step(*everyone)
    assert {(mail.event["METHOD"], "RECURRENCE-ID" in mail.event) for mail in team.last.values()} == {
        ("CANCEL", False)
    }
    assert all(len(calendar.entries) == 1 for calendar in team.calendars.values())
    for mail in team.server.received:
        text = mail.body("plain")
        assert "room" in text and not re.search(r"\bdesk\b", text)
        assert mail is team.last["bob"] or re.search("Budget|Plans", mail.message["Subject"])


async def test_calendar_check_detects_wrong_recurrence_id(team, monkeypatch):
    series = await team.book("vera", rrule="FREQ=WEEKLY;COUNT=3")
    await team.step("alice", "vera")
    right = itip._recurrence_id
    monkeypatch.setattr(itip, "_recurrence_id", lambda *args: right(*args) + timedelta(hours=1))
    await team.send("post", f"{(await team.dates(series))[1]}/cancel")
    with pytest.raises(AssertionError, match="the series has no date"):
        await team.mails()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("date", "time", "slots", "rule"),
    [
        ("2027-03-26", "02:00", 1, "FREQ=DAILY;COUNT=4"),  # The DST change skips 02:00 on one of the dates.
        # The DST change repeats 02:00 on one of the dates.
        ("2027-10-29", "02:00", 1, "FREQ=DAILY;UNTIL=20271102"),
        (
            "2027-03-28",
            "01:00",
            3,
            "freq=weekly;interval=2;byday=SU,TU;count=5",
        ),  # The first meeting spans the DST change.
        ("2027-01-29", "23:00", 1, "RRULE:FREQ=MONTHLY;BYDAY=-1FR;COUNT=14"),
    ],
)
async def test_calendars_match_recurrence_rules_across_dst_changes(team, date, time, slots, rule):
    series = await team.book("vera", start=f"{date}T{time}", slots=slots, rrule=rule)
    await team.step("alice", "vera")
    await team.send(
        "post", f"{series}/cancel", {"from_booking_id": (await team.dates(series))[2].rpartition("/")[2]}
    )
    await team.step("alice", "vera")


@pytest.mark.system
@pytest.mark.parametrize(
    "seed", [1, *(pytest.param(seed, marks=pytest.mark.nightly) for seed in range(2, 12))]
)
@pytest.mark.parametrize("lag", [1, 4])
async def test_calendars_match_api_after_random_changes(team, seed, lag):
    """Mails are delivered after every `lag` steps."""
    most_extra_mails = 0
    team.calendars = defaultdict(lambda: CalendarClient(is_strict=lag == 1))
    rng, names = random.Random(seed), ["bob", "carol", "vera"]
    series = await team.book(*names, start="2027-03-16T10:00", rrule="FREQ=WEEKLY;COUNT=6")
    await team.mails()
    for step in range(30):
        items = (await team.get(series))["items"]
        dates = [f"{BOOKINGS}/{item['id']}" for item in items]
        days = sorted(
            datetime.fromisoformat(item["starts_at"]).date()
            for item in items
            if item["status"] == "confirmed"
        )
        undone = rng.choice([item for item in items if item["status"] == "cancelled"] or items)
        if not days:
            break
        date, people = rng.choice(dates), team.people(*rng.sample(names, rng.randint(1, 3)))
        method, path, body, by = rng.choice(
            [
                ("post", f"{series}/move", {"time": f"{rng.randint(9, 12):02}:00"}, "alice"),
                (
                    "post",
                    f"{date}/move",
                    {"seat_id": rng.choice(("D1", "D2")), "slots": rng.randint(1, 2)},
                    "alice",
                ),
                ("patch", series, {"attendees": people, "subject": f"Title {step}"}, "alice"),
                ("put", f"{date}/attendees", {"attendees": people}, "alice"),
                ("post", f"{date}/note", {"subject": f"Title {step}"}, "alice"),
                ("post", f"{date}/attendees/decline", {"series": step % 3 == 0}, "bob"),
                ("post", f"{rng.choice(dates[:3])}/cancel", None, "alice"),
                ("post", f"{series}/cancel", {"from_booking_id": dates[-2].rpartition("/")[2]}, "alice"),
                (
                    "post",
                    f"{series}/move",
                    {"date": str(days[0] + timedelta(rng.choice((-2, 1, 2))))},
                    "alice",
                ),
                (
                    "post",
                    f"{series}/extend",
                    {"until": str(days[-1] + timedelta(rng.randint(7, 21)))},
                    "alice",
                ),
                ("post", f"{series}/restore", {"booking_id": undone["id"]}, "alice"),
            ]
        )
        assert (await getattr(team.node, method)(path, body, team.tokens[by])).status < 500
        team.fire_timers()
        if step % lag:
            continue
        most_extra_mails = max(most_extra_mails, max((await team.mails()).values(), default=0) - lag)
        if step < INVITATION_BURST_PER_USER - 1:
            await team.check_calendars()
    await team.wait(3600)
    await team.mails()
    await team.check_calendars()
    assert most_extra_mails == 0


@pytest.mark.system
@pytest.mark.usefixtures("released_rules")
async def test_invitations_sent_under_rules_version_3_are_updated_and_cancelled_after_upgrade(team):
    team.state.version = 3
    series = await team.book("bob", "vera", rrule="FREQ=WEEKLY;COUNT=10")
    assert await team.mails() == {"alice": 1, "bob": 10, "vera": 5}
    team.state.version = 4
    await team.wait(24 * 3600)
    await team.send("post", f"{series}/move", {"time": "14:00"})
    assert await team.mails() == {"alice": 10, "bob": 10, "vera": 5}
    await team.check_calendars()
    await team.send("patch", series, {"attendees": team.people("bob", "vera", "carol")})
    await team.step("vera", "carol")
    assert [len(team.calendars[name].appointments) for name in ("vera", "carol")] == [10, 10]
    await team.send("post", f"{series}/cancel")
    assert await team.mails() == {"alice": 10, "bob": 10, "vera": 6, "carol": 1}
    await team.check_calendars()


@pytest.mark.slow
async def test_guest_can_decline_one_date_or_all_dates_and_is_reinvited_when_time_changes(team):
    series, client = await team.book("vera", "bob", rrule="FREQ=WEEKLY;COUNT=3"), team.node.client
    await team.mails()
    link = team.link("vera")
    assert link in str(team.last["vera"].event["DESCRIPTION"])
    choices = re.findall('action="([^"]+)"', await (await client.get(link)).text())
    assert len(choices) == 3 and await team.mails() == {}
    await client.post(f"/decline/{choices[1]}")
    await team.step("alice", "vera")
    assert team.last["alice"].message["Subject"].startswith("vera declined: Budget · Tuesday, 8 December")
    for _ in range(2):
        assert "You have declined" in await (await client.post(link)).text()
    await team.step("alice", "vera")
    await team.send("post", f"{series}/move", {"seat_id": "D2"})
    await team.step("alice", "bob")
    await team.send("post", f"{series}/move", {"time": "11:00"})
    await team.step("alice", "bob", "vera")
    assert len(team.calendars["vera"].appointments) == 3


async def test_rescheduling_meeting_reinvites_declined_attendees_only_up_to_room_capacity(team):
    path = await team.book("bob", "carol", "vera", seat_id="D2")
    for name in ("bob", "carol"):
        await team.send("post", f"{path}/attendees/decline", None, name)
    await team.send("put", f"{path}/attendees", {"attendees": team.people("bob", "carol", "vera", "dave")})
    moved = await team.send("post", f"{path}/move", {"starts_at": "2026-12-01T15:00:00+01:00"})
    assert [person["status"] for person in moved["attendees"]] == [
        "invited",
        "declined",
        "invited",
        "invited",
    ]


@pytest.mark.system
async def test_daily_guest_email_limit_counts_distinct_addresses_not_updates_to_same_guest(team):
    guests = [f"guest{number}" for number in range(8)]
    invited = guests[:MAX_ADDRESSES_PER_DAY]
    series = await team.book(*guests, rrule="FREQ=WEEKLY;COUNT=10")
    await team.step("alice", *invited)
    for slots in range(2, 4):
        await team.send("post", f"{series}/move", {"slots": slots})
        await team.step("alice", *invited)
    await team.book(guests[0], guests[-1], start="2026-12-02T10:00")
    await team.step("alice", guests[0])
    assert check_can_mail(team.state, "", "guest0@example.org", "", team.state.now_ms) is None
    await team.send("post", f"{series}/cancel")
    await team.step("alice", *invited)


@pytest.mark.system
@pytest.mark.parametrize("way", ["move", "retitle", "reinvite", "rebook"])
async def test_repeated_changes_cannot_flood_attendees_with_mail(team, way):
    # Turn off the organiser's mails, which would only slow the test down.
    team.state.notifications.drop_settings(team.ids["alice"])
    path = await team.book("bob", "vera")
    total = await team.mails()
    for turn in range(41):
        if way == "move":
            await team.send("post", f"{path}/move", {"slots": 2 + turn % 3})
        elif way == "retitle":
            await team.send("post", f"{path}/note", {"subject": f"Title {turn}"})
        elif way == "reinvite":
            await team.send(
                "put", f"{path}/attendees", {"attendees": team.people("bob", "vera") if turn % 2 else []}
            )
        else:
            await team.send("post", f"{path}/cancel")
            path = await team.book("bob", "vera")
        total += await team.mails()
    assert max(total["bob"], total["vera"]) <= INVITATION_BURST_PER_USER
    await team.wait(60)
    assert max((await team.mails()).values(), default=0) <= 2
    (booking,) = [
        item for item in (await team.get(f"{BOOKINGS}?limit=100"))["items"] if item["status"] == "confirmed"
    ]
    expected = (
        [(datetime.fromisoformat(booking["ends_at"]), f"D1 – {booking['subject']}")]
        if booking["attendees"]
        else []
    )
    assert [(date.end, date.summary) for date in team.calendars["bob"].appointments] == expected


@pytest.mark.slow
async def test_attendees_get_mail_and_push_reminders_at_their_own_lead_times(team):
    device = Device("phone", "https://push.example.org", "key", "auth", "en", "kid", revision="1.0")
    team.state.accounts.put_choices(OwnChoices(team.ids["bob"], devices=(device,)))

    def pushed():
        return [
            type(event).__name__
            for *position, event in team.events
            if devices_to_notify(team.state, tuple(position), event)
        ]

    async def remind(name, minutes):
        body = {"address": f"{name}@example.org", "language": "en", "kinds": ALL, "remind_minutes": minutes}
        await team.send("put", "/api/v1/me/notifications", body, name)

    await remind("bob", 15)
    await remind("dave", 15)
    series = await team.book(
        "bob", "carol", "dave", "vera", start="2026-11-22T16:00", rrule="FREQ=DAILY;COUNT=3"
    )
    await team.mails()
    assert pushed() == ["InvitationDue"]
    await team.send("post", f"{(await team.dates(series))[0]}/attendees/decline", None, "dave")
    await team.mails()
    await remind("carol", 60)
    for minutes, names in ((119, []), (1, ["carol"]), (45, ["bob"]), (10, [])):
        await team.wait(minutes * 60)
        await team.step(*names)
        assert pushed() == ["AttendeeReminded"] * ("bob" in names)
    assert team.last["bob"].message["Subject"].startswith("Starting soon: Budget")
    assert "Your meeting starts in 15 minutes" in team.last["bob"].body("plain")


@pytest.mark.slow
async def test_meeting_reminders_from_one_organiser_are_capped(team):
    settings = team.state.notifications.settings[team.ids["bob"]]
    team.state.notifications.put_settings(replace(settings, kinds=(), remind_minutes=24 * 60))
    team.state.notifications.drop_settings(team.ids["alice"])
    for hour in range(MAX_MEETING_REMINDERS_PER_USER // 2 + 1):
        for seat_id in ("D1", "D2"):
            await team.book("bob", start=f"2026-11-23T{14 + hour}:00", seat_id=seat_id)
    await team.wait(10 * 3600)
    assert await team.mails() == {"bob": MAX_MEETING_REMINDERS_PER_USER}


@pytest.mark.slow
async def test_attendees_are_emailed_when_room_is_retired(team):
    path = await team.book("bob", "vera")
    await team.mails()
    change = {"retired": True, "reason": "Painting"}
    refused = await (await team.node.patch(f"{BERLIN}/seats/D1", change, team.tokens["admin"])).json()
    consent = {"affected_token": refused["affected"]["token"], "if_affected": "keep"}
    await team.send("patch", f"{BERLIN}/seats/D1", change | consent, "admin")
    assert await team.mails() == {"alice": 1, "bob": 1, "vera": 1}
    for mail in team.last.values():
        assert "Budget" in mail.message["Subject"] and "Reason: Painting" in mail.body("plain")
    for name, has_title in (("alice", True), ("bob", True), ("admin", False)):
        assert (
            "Budget" in await (await team.node.get(f"{path}/calendar", team.tokens[name])).text()
        ) == has_title


@pytest.mark.slow
async def test_erasing_organiser_cancels_series_in_attendee_calendars(team):
    await team.book("bob", "vera", rrule="FREQ=WEEKLY;COUNT=3")
    await team.mails()
    assert (await erase_account(team.node, team.tokens["alice"])).status == 204
    assert await team.mails() == {"bob": 1, "vera": 1}
    assert team.calendars["bob"].appointments == team.calendars["vera"].appointments == []


@pytest.mark.slow
@pytest.mark.parametrize(("grace", "opening"), [(0, "A staff member marked"), (15, "no check-in on time")])
async def test_no_show_email_blames_a_missed_check_in_only_if_the_timer_released_it(team, grace, opening):
    await team.send("post", f"{BERLIN}/checkin", {"grace_minutes": grace}, "admin")
    path = await team.book()
    start = datetime.fromisoformat((await team.get(path))["starts_at"])
    await team.wait(start.timestamp() - team.node.replica.now_ms() / 1000)
    for _ in range(20):  # One leap would count as an outage, which restarts the grace period.
        team.fire_timers()
        team.node.replica.advance(60)
    if not grace:
        await team.node.post(f"{path}/no-show", {}, await team.node.admin())
    await team.mails()
    assert opening in team.last["alice"].body("plain")


@pytest.mark.slow
@pytest.mark.parametrize("repeats", [{}, {"rrule": "FREQ=WEEKLY;COUNT=3"}])
@pytest.mark.parametrize("slots", [3, 1])
async def test_calendars_keep_a_meeting_that_everybody_has_left(team, repeats, slots):
    booking = await team.book("bob", "vera", slots=slots, **repeats)
    if repeats:
        booking, *_ = await team.dates(booking)
    await team.step("alice", "bob", "vera")
    team.node.replica.set_clock("2026-12-01T10:24:00+01:00")
    await team.wait(0)
    team.tokens["admin"] = await team.node.admin()
    assert (await team.send("post", f"{booking}/free", by="admin"))["status"] == "cancelled"
    assert await team.mails() == {"alice": 1, "bob": 1, "vera": 1}
    subjects = [team.last[name].message["Subject"].partition(":")[0] for name in ("alice", "bob", "vera")]
    assert subjects == ["Ended early", "Updated", "Updated"]
    for calendar in (*team.calendars.values(), *team.outlooks.values()):
        first, *later = calendar.appointments
        assert (f"{first.start:%H:%M}-{first.end:%H:%M}", len(later)) == ("09:00-09:25", 2 * len(repeats))
    file = await (await team.node.get(f"{booking}/calendar", team.tokens["alice"])).text()
    assert "STATUS:CONFIRMED" in file and "DTEND:20261201T092500Z" in file
