"""Tests that the emails and links of a recurring meeting follow the series over time: one email per cause, saying what has changed."""

import re

import pytest

from deskraft.node.delivery.mail.address_confirmation import RefusalLinks
from deskraft.statemachine.limits import MAX_CODES_PER_ADDRESS
from scripts.tools.small_limits import limited
from tests.api.conftest import SECRET
from tests.api.support.paths import BERLIN, BOOKINGS

WEEKLY, DAY = "FREQ=WEEKLY;COUNT=", 24 * 3600
EVERYONE = ("alice", "bob", "vera")


def opening(team, name):
    return team.last[name].body("plain").partition("\n")[0]


async def change_room(team, change, then="keep"):
    refused = await (await team.node.patch(f"{BERLIN}/seats/D1", change, team.tokens["admin"])).json()
    consent = {"affected_token": refused["affected"]["token"], "if_affected": then}
    await team.send("patch", f"{BERLIN}/seats/D1", change | consent, "admin")


@pytest.mark.system
async def test_each_email_says_what_has_changed(team):
    series = await team.book("bob", "vera", rrule=f"{WEEKLY}5")
    dates = await team.dates(series)
    await team.step(*EVERYONE)
    for method, path, body, words in [
        ("post", f"{series}/move", {"time": "14:00"}, "The time is now 14:00–15:00 instead of 10:00–11:00."),
        ("post", f"{series}/move", {"seat_id": "D2"}, "The place is now Berlin, D2 instead of Berlin, D1."),
        (
            "post",
            f"{dates[0]}/move",
            {"starts_at": "2026-12-10T14:00:00+01:00"},
            "It is now on Thursday, 10 December 2026 instead of Tuesday, 1 December 2026.",
        ),
        ("patch", series, {"subject": "Plans"}, "The title has changed."),
        (
            "post",
            f"{series}/cancel",
            {"from_booking_id": dates[3].rpartition("/")[2]},
            "The series now ends on Tuesday, 15 December 2026.",
        ),
    ]:
        await team.send(method, path, body)
        await team.step(*EVERYONE)
        assert [opening(team, name).partition(". ")[2] for name in EVERYONE] == [words] * 3
    assert team.link("vera") in team.last["vera"].calendar.walk("VEVENT")[0]["DESCRIPTION"]
    await team.send("patch", series, {"attendees": team.people("vera")})
    await team.step(*EVERYONE)
    assert opening(team, "bob").startswith("You are no longer invited")
    assert opening(team, "vera").endswith("The list of attendees has changed.")


@pytest.mark.parametrize("addition", ["extend", "restore"])
async def test_delayed_email_about_a_move_does_not_call_later_additions_unchanged(team, addition):
    series = await team.book("bob", "vera", rrule=f"{WEEKLY}5")
    await team.book(start="2026-12-08T14:00")  # This meeting keeps the second date from moving.
    await team.mails()
    sent = len(team.server.received)
    await team.send("post", f"{series}/move", {"time": "14:00"})
    team.fire_timers()
    await team.wait(60)
    if addition == "extend":
        await team.send("post", f"{series}/extend", {"until": "2027-01-12"})
    else:
        date = (await team.dates(series))[2]
        await team.send("post", f"{date}/cancel")
        await team.send("post", f"{series}/restore", {"booking_id": date.rpartition("/")[2]})
    await team.mails()
    unchanged = [
        dates
        for mail in team.server.received[sent:]
        for dates in re.findall(r"Not changed: (.*)\.", mail.body("plain"))
    ]
    assert unchanged == ["Tuesday, 8 December 2026, 10:00–11:00"] * len(EVERYONE)
    await team.check_calendars()


@pytest.mark.slow
@pytest.mark.parametrize(("then", "is_deferred"), [("keep", False), ("keep", True), ("cancel", False)])
async def test_outage_under_many_dates_sends_one_email_to_each_person(team, monkeypatch, then, is_deferred):
    await team.book("bob", "vera", rrule="FREQ=DAILY;COUNT=32")
    if then == "keep":
        await team.book("bob", "vera", start="2026-12-05T15:00", subject="Party")
    await team.mails()
    outage = {
        "starts_at": "2026-12-02T00:00:00+01:00",
        "ends_at": "2027-01-01T00:00:00+01:00",
        "reason": "Leak",
    }
    if is_deferred:
        monkeypatch.setattr("deskraft.api.spaces.spaces.changes.MAX_AFFECTED", 1)
    with limited({"deskraft.statemachine.limits.ENTRY_WORK": 500}):  # The notices span many log entries.
        await change_room(team, {"outages": [outage], "reason": "Painting"}, then)
        await team.step(*EVERYONE)
    for mail in team.last.values():
        assert "Every day, 10:00–11:00, from 2 December until 31 December 2026" in mail.body("plain")
        assert then == "cancel" or ("Party" in mail.body("plain") and "Painting" in mail.body("plain"))


@pytest.mark.slow
@pytest.mark.parametrize("way", ["seat", "space", "address"])
async def test_renaming_room_or_its_space_updates_calendars(team, way):
    await team.book("bob", "vera", rrule=f"{WEEKLY}3")
    await team.book("carol", start="2026-12-02T10:00")
    await team.mails()
    path, body, location = {
        "seat": (f"{BERLIN}/seats/D1", {"label": "Aurora"}, "Berlin, Aurora"),
        "space": (BERLIN, {"name": "Mitte"}, "Mitte, D1"),
        "address": (BERLIN, {"address": "Ufer 5"}, "Berlin, D1, Ufer 5"),
    }[way]
    await team.send("patch", path, body, "admin")
    assert await team.mails() == {"alice": 2, "bob": 1, "vera": 1, "carol": 1}
    for name, calendar in team.outlooks.items():
        assert {date.location for date in calendar.appointments} == {location}
        assert opening(team, name).endswith(
            f"The room has a new name or address: {location.removesuffix(', Ufer 5')}."
        )
    await team.send("patch", f"{BERLIN}/seats/D1", {"capacity": 70}, "admin")
    await team.send("patch", f"{BERLIN}/seats/D2", {"label": "Empty"}, "admin")
    assert await team.mails() == {}


@pytest.mark.slow
@pytest.mark.parametrize("release", ["0.4.0", "current"])
async def test_decline_link_works_after_its_first_dates_are_archived(team, release):
    series = await team.book("bob", "vera", rrule=f"{WEEKLY}10")
    first_id = (await team.dates(series))[0].rpartition("/")[2]
    await team.mails()
    old_link = f"/decline/{RefusalLinks(SECRET).of(f'{first_id}-2s', 'vera@example.org')}"
    link = old_link if release == "0.4.0" else team.link("vera")
    for days in (43, 2):
        await team.wait(days * DAY)
        await team.mails()
    assert first_id not in team.state.bookings.by_id
    assert len(re.findall('action="', await (await team.node.client.get(link)).text())) == 4
    assert "You have declined" in await (await team.node.client.post(link)).text()
    assert await team.mails() == {"alice": 1, "vera": 1}
    now_ms = team.node.replica.now_ms()
    assert all(date.end.timestamp() * 1000 < now_ms for date in team.outlooks["vera"].appointments)


@pytest.mark.system
async def test_series_is_moved_restored_extended_and_ended_over_months(team):
    async def step(action, body, words):
        await team.send("post", action if action.startswith("/") else f"{series}/{action}", body)
        await team.step(*EVERYONE)
        for name in EVERYONE:
            assert words in opening(team, name), name

    async def wait(days):
        await team.wait(days * DAY, ["alice"])
        await team.mails()

    async def id_on(day):
        return next(
            item["id"] for item in (await team.get(series))["items"] if item["starts_at"].startswith(day)
        )

    series = await team.book("bob", "vera", rrule=f"{WEEKLY}10")
    await team.step(*EVERYONE)
    link, taken = (
        team.link("vera"),
        {"space_id": "berlin", "seat_id": "D1", "starts_at": "2027-01-14T10:00:00+01:00"},
    )
    await team.send("post", BOOKINGS, taken, "admin")
    await wait(39)
    await step(
        "move",
        {"date": "2027-01-07"},
        "the first is now on Thursday, 7 January 2027 instead of Tuesday, 5 January 2027. Not changed: Tuesday, 12 January 2027",
    )
    assert team.last["vera"].calendar.walk("VEVENT")[0]["RRULE"]["BYDAY"] == ["TH"]
    cancelled_id = await id_on("2027-01-21")
    await step(f"{BOOKINGS}/{cancelled_id}/cancel", None, "cancelled")
    await step(
        "restore", {"booking_id": cancelled_id}, "Thursday, 21 January 2027 is part of the series again."
    )
    await wait(30)
    await step(
        "extend",
        {"until": "2027-08-05"},
        "added to the series. The series now ends on Thursday, 5 August 2027.",
    )
    assert team.last["vera"].message["Subject"].startswith("Updated")
    await wait(70)
    await step(f"{BOOKINGS}/{await id_on('2027-04-22')}/cancel", None, "cancelled")
    assert team.last["vera"].event["METHOD"] == "CANCEL"
    await step(
        "cancel",
        {"from_booking_id": await id_on("2027-05-13")},
        "The series now ends on Thursday, 6 May 2027.",
    )
    assert {len(calendar.entries) for calendar in team.calendars.values()} == {1}
    assert "You have declined" in await (await team.node.client.post(link)).text()
    await team.step("alice", "vera")


@pytest.mark.system
@pytest.mark.parametrize("days", ["BYDAY=1TU,3TU", "BYMONTHDAY=1,16"])
async def test_series_without_template_is_mailed_date_by_date_to_members_and_once_to_a_guest(team, days):
    series = await team.book("bob", "vera", rrule=f"FREQ=MONTHLY;{days};COUNT=13")
    await team.step("vera", *["alice", "bob"] * 13)
    assert [name for name in EVERYONE if "RRULE" in team.last[name].event] == ["vera"]
    await team.send("post", f"{series}/extend", {"until": "2027-06-20"})
    await team.step(*EVERYONE)
    dates = await team.dates(series)
    await team.send("post", f"{dates[1]}/cancel")
    await team.step(*EVERYONE)
    await team.send("post", f"{series}/restore", {"booking_id": dates[1].rpartition("/")[2]})
    await team.step(*EVERYONE)
    await team.send("post", f"{series}/move", {"date": "2026-12-03", "time": "14:00"})
    await team.step("vera", *["alice", "bob"] * 14)
    await team.send("post", f"{series}/cancel", {"from_booking_id": dates[-2].rpartition("/")[2]})
    await team.step("vera", *["alice", "bob"] * 2)
    assert "You have declined" in await (await team.node.client.post(team.link("vera"))).text()
    await team.step("alice", "vera")


@pytest.mark.system
async def test_series_without_template_cannot_multiply_the_emails_to_a_guest(team):
    team.state.notifications.drop_settings(team.ids["alice"])
    for hour in range(10, 12 + MAX_CODES_PER_ADDRESS):
        await team.book("vera", start=f"2026-12-01T{hour}:00", rrule="FREQ=MONTHLY;BYMONTHDAY=1,2,3;COUNT=20")
    await team.wait(3600)
    assert await team.mails() == {"vera": MAX_CODES_PER_ADDRESS}
