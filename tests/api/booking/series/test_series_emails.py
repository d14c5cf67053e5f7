"""Tests that emails say a series as its rule and exceptions, and that each mailbox gets one calendar, however it is listed."""

import re
from datetime import date

import pytest
from msgspec.structs import replace

from deskraft.node.delivery.mail.recurrence import completed
from deskraft.node.delivery.mail.schedule import rule_name
from deskraft.statemachine.accounts.choices.model import OwnChoices
from deskraft.statemachine.booking.rooms import invitations
from tests.api.support.paths import BERLIN, BOOKINGS
from tests.api.support.rooms import PAGE_URL
from tests.api.support.team import BOB_AS_GUEST, set_unmerged_attendees

WEEKLY, THURSDAY = "FREQ=WEEKLY;COUNT=", "2027-02-04T10:00"
EVERYONE = ("alice", "bob", "vera")


def row(team, name, label):
    match = re.search(f"^{re.escape(label)}: (.*)$", team.last[name].body("plain"), re.MULTILINE)
    return match and match[1]


def rows(team, label, names=EVERYONE):
    return {row(team, name, label) for name in names}


@pytest.mark.parametrize(
    ("rule", "english", "russian"),
    [
        ("FREQ=WEEKLY;COUNT=3", "Every Thursday", "По четвергам"),
        ("FREQ=WEEKLY;BYDAY=TH,MO,WE", "Every Monday, Wednesday and Thursday", "По понедельникам, средам и четвергам"),
        ("rrule:freq=weekly;interval=2", "Every 2 weeks on Thursday", "Раз в 2 недели по четвергам"),
        ("FREQ=WEEKLY;INTERVAL=21", "Every 21 weeks on Thursday", "Раз в 21 неделю по четвергам"),
        ("FREQ=DAILY", "Every day", "Каждый день"),
        ("FREQ=DAILY;INTERVAL=5", "Every 5 days", "Раз в 5 дней"),
        ("FREQ=DAILY;BYDAY=MO,TU,WE,TH,FR", "Every weekday", "По будням"),
        ("FREQ=MONTHLY", "Every month on the 4th", "Каждый месяц 4-го числа"),
        ("FREQ=MONTHLY;BYMONTHDAY=-1,22", "Every month on the 22nd and the last day", "Каждый месяц 22-го числа и в последний день"),
        ("FREQ=MONTHLY;BYDAY=+1TH;INTERVAL=3", "Every 3 months on the first Thursday", "Раз в 3 месяца по первым четвергам"),
        ("FREQ=MONTHLY;BYDAY=-1FR", "Every month on the last Friday", "Каждый месяц по последним пятницам"),
        ("FREQ=MONTHLY;BYDAY=-2FR", "Every month on the second Friday from the end", "Каждый месяц по вторым пятницам с конца"),
    ],
)  # fmt: skip
def test_every_kind_of_rule_has_a_name(rule, english, russian):
    assert [rule_name(language, completed(rule, date(2027, 2, 4))) for language in ("en", "ru")] == [
        english,
        russian,
    ]


@pytest.mark.system
async def test_every_email_about_a_series_gives_its_rule_and_exceptions(team):
    exception = {"date": "2027-02-11", "seat_id": "D2", "starts_at": "2027-02-11T10:00:00+01:00"}
    series = await team.book("bob", "vera", start=THURSDAY, rrule=f"{WEEKLY}6", exceptions=[exception])
    dates, rule = await team.dates(series), "Every Thursday, 10:00–11:00, from {} until {} 2027"
    await team.step(*EVERYONE)
    first = rule.format("4 February", "11 March")
    assert rows(team, "When") == {f"{first} (Berlin time). 11 February is in D2."}
    assert rows(team, "The whole series") == {None}
    assert team.last["vera"].message["Subject"] == f"Invitation: Budget · {first}"
    assert first in await (await team.node.client.get(team.link("vera"))).text()

    await team.send("post", f"{series}/extend", {"until": "2027-09-09"})
    await team.step(*EVERYONE)
    whole = f"{rule.format('4 February', '9 September')} (Berlin time)."
    assert rows(team, "Affected dates") == {f"{rule.format('18 March', '9 September')} (Berlin time)."}
    assert rows(team, "The whole series") == {f"{whole} 11 February is in D2."}

    await team.send("post", f"{dates[2]}/move", {"starts_at": "2027-02-19T14:00:00+01:00"})
    await team.step(*EVERYONE)
    await team.send("post", f"{dates[4]}/cancel")
    await team.step(*EVERYONE)
    later = (await team.dates(series))[-3].rpartition("/")[2]
    await team.send("post", f"{series}/move", {"time": "12:00", "from_booking_id": later})
    await team.mails()
    assert rows(team, "The whole series") == {
        f"{whole[:-1]}, except 18 February and 4 March. 11 February is in D2. Also on Friday, 19 February 2027, 14:00–15:00. "
        "26 August – 9 September are at 12:00–13:00."
    }

    await team.send("post", f"{series}/cancel", {"from_booking_id": later})
    await team.step(*EVERYONE)
    assert rows(team, "Affected dates") == {
        "Every Thursday, 12:00–13:00, from 26 August until 9 September 2027 (Berlin time)."
    }
    assert all("Budget" in mail.message["Subject"] for mail in team.server.received)


@pytest.mark.slow
async def test_organiser_is_told_all_declined_dates_in_her_language(team):
    settings = team.state.notifications.settings[team.ids["alice"]]
    team.state.notifications.put_settings(replace(settings, language="ru"))
    dates = await team.dates(await team.book("bob", start="2026-12-17T10:00", rrule=f"{WEEKLY}4"))
    await team.send("post", f"{dates[1]}/move", {"seat_id": "D2"})
    await team.mails()
    await team.send("post", f"{dates[0]}/attendees/decline", {"series": True}, "bob")
    await team.step("alice", "bob")
    assert row(team, "alice", "Когда") == (
        "По четвергам, 10:00–11:00, с 17 декабря 2026 г. по 7 января 2027 г. (Берлин). 24 декабря место другое: D2."
    )


@pytest.mark.system
async def test_date_in_the_far_future_is_one_exception_in_text_and_calendar(team):
    dates = await team.dates(await team.book("bob", "vera", rrule="FREQ=DAILY;COUNT=5"))
    await team.mails()
    usual = len(team.last["vera"].data)
    await team.send("post", f"{dates[4]}/move", {"starts_at": "2096-12-05T10:00:00+01:00"})
    await team.step(*EVERYONE)
    assert len(team.last["vera"].data) < 1.5 * usual
    assert row(team, "vera", "The whole series").endswith(
        "until 4 December 2026 (Berlin time). Also on Wednesday, 5 December 2096, 10:00–11:00."
    )
    for path in dates[1], dates[4]:
        await team.send("post", f"{path}/cancel")
        await team.step(*EVERYONE)


@pytest.mark.system
@pytest.mark.parametrize("repeat", [{}, {"rrule": f"{WEEKLY}3"}], ids=["once", "weekly"])
async def test_mailbox_keeps_meeting_while_any_entry_has_its_address(team, repeat):
    path = await team.book("bob", **repeat)
    (member,) = team.people("bob")

    async def methods(*attendees):
        sent = len(team.server.received)
        await set_unmerged_attendees(team, path, attendees, "bob")
        await team.mails()
        return bobs_methods(sent)

    def bobs_methods(sent):
        mails = [mail for mail in team.server.received[sent:] if mail.recipient == "bob@example.org"]
        return [str(mail.calendar["METHOD"]) for mail in mails]

    await team.mails()
    for attendees in [BOB_AS_GUEST], [member], [member, BOB_AS_GUEST], [member], [member, BOB_AS_GUEST]:
        assert await methods(*attendees) in ([], ["REQUEST"])
    sent = len(team.server.received)
    await team.send("post", f"{path}/move", {"seat_id": "D2"})
    await team.mails()
    assert bobs_methods(sent) == ["REQUEST"]
    assert [date.location for date in team.calendars["bob"].appointments] == ["Berlin, D2"] * (
        3 if repeat else 1
    )
    assert await methods() == ["CANCEL"]
    assert team.calendars["bob"].appointments == []


@pytest.mark.slow
async def test_organiser_who_invited_her_own_address_keeps_the_meeting(team):
    path = await team.book("bob", rrule=f"{WEEKLY}3")
    for guests in [{"name": "Me", "email": "alice@example.org"}], []:
        await team.mails()
        await set_unmerged_attendees(team, path, [*team.people("bob"), *guests], "alice")
    await team.step("alice", "bob")


async def test_members_button_opens_the_booking_and_guests_button_does_not_decline(team):
    path = await team.book("bob", "vera")
    await team.mails()
    assert rows(team, "Open the booking", ("alice", "bob")) == {
        f"{PAGE_URL}/#/booking?id={path.rpartition('/')[2]}"
    }
    assert row(team, "vera", "View the invitation") == PAGE_URL + team.link("vera")


@pytest.mark.parametrize("booker", ["bob", "admin"])
async def test_title_is_shown_to_whoever_booked_the_room_but_not_to_other_deputies_or_staff(team, booker):
    assert (await team.node.put("/api/v1/me/deputies", {"logins": ["bob"]}, team.tokens["alice"])).ok
    place = {"space_id": "berlin", "seat_id": "D1", "starts_at": "2026-12-01T10:00:00+01:00"}
    made = await team.send(
        "post", BOOKINGS, place | {"user_id": team.ids["alice"], "subject": "Board"}, booker
    )
    assert made["subject"] == "Board"
    for name in "alice", "bob", "admin":
        subject = (await team.get(f"{BOOKINGS}/{made['id']}", name))["subject"]
        assert subject == ("Board" if name in ("alice", booker) else None)


@pytest.mark.slow
async def test_times_follow_the_readers_clock_and_a_guests_the_organisers(team):
    team.state.accounts.put_choices(OwnChoices(team.ids["alice"], browser_time_format="12"))
    series = await team.book("bob", "vera", start="2027-02-04T11:00", rrule=f"{WEEKLY}3")
    await team.mails()
    await team.send("post", f"{series}/move", {"time": "23:00"})
    await team.step(*EVERYONE)
    for name in "alice", "vera":
        assert "now 11:00 PM–12:00 AM instead of 11:00 AM–12:00 PM" in team.last[name].body("plain")
        assert "Every Thursday, 11:00 PM–12:00 AM" in team.last[name].message["Subject"]
    assert row(team, "bob", "When").startswith("Every Thursday, 23:00–00:00")


@pytest.mark.slow
@pytest.mark.parametrize("repeat", [{}, {"rrule": f"{WEEKLY}3"}], ids=["once", "weekly"])
async def test_restored_meeting_is_announced_as_restored(team, repeat):
    path = await team.book("bob", "vera", **repeat)
    path = (await team.dates(path))[1] if repeat else path
    await team.mails()
    for action in "cancel", "restore":
        await team.send("post", f"{path}/{action}")
        await team.step(*EVERYONE)
    more = " Tuesday, 8 December 2026 is part of the series again." if repeat else ""
    assert [team.last[name].body("plain").partition("\n")[0] for name in EVERYONE] == [
        f"Your cancelled booking is restored.{more}",
        *[f"The cancellation is undone, and the meeting takes place.{more}"] * 2,
    ]


@pytest.mark.slow
async def test_date_with_a_pending_change_is_announced_as_restored_and_not_as_added(team):
    second = (await team.dates(await team.book(rrule=f"{WEEKLY}3")))[1]
    await team.send("patch", BERLIN, {"room_policy": {"approval_minutes": 600}}, "admin")
    await team.send("post", f"{second}/move", {"date": "2026-12-08", "time": "14:00"})
    await team.send("post", f"{second}/cancel")
    await team.mails()
    await team.send("post", f"{second}/restore")
    await team.mails()
    restored, moved = (mail.body("plain") for mail in team.server.received[-2:])
    assert restored.startswith("Your cancelled booking is restored. Tuesday, 8 December 2026 is part of")
    assert "The change needs staff approval." in moved


@pytest.mark.slow
@pytest.mark.parametrize("if_affected", ["keep", "cancel"])
async def test_retired_room_is_named_by_its_label(team, if_affected):
    room = f"{BERLIN}/seats/D1"
    await team.send("patch", room, {"label": "Oak"}, "admin")
    await team.book("bob", "vera", rrule=f"{WEEKLY}3")
    await team.mails()
    question = await (await team.node.patch(room, {"retired": True}, team.tokens["admin"])).json()
    consent = {"affected_token": question["affected"]["token"], "if_affected": if_affected}
    await team.send("patch", room, {"retired": True} | consent, "admin")
    assert await team.mails() == dict.fromkeys(EVERYONE, 1)
    assert rows(team, "Meeting room") == {"Berlin, Oak"}
    if if_affected == "cancel":
        assert team.last["vera"].event["LOCATION"] == "Berlin, Oak"


@pytest.mark.slow
async def test_deleted_organisers_series_is_cancelled_with_all_its_dates_in_order(team):
    dates = await team.dates(await team.book("bob", "vera", start=THURSDAY, rrule=f"{WEEKLY}4"))
    await team.send("post", f"{dates[1]}/move", {"seat_id": "D2"})
    await team.mails()
    assert (await team.node.delete(f"/api/v1/admin/users/{team.ids['alice']}", team.tokens["admin"])).ok
    assert await team.mails() == {"bob": 1, "vera": 1}
    for name in "bob", "vera":
        assert row(team, name, "When") == (
            "Thursday, 4 February 2027, 10:00–11:00; Thursday, 11 February 2027, 10:00–11:00, D2; "
            "Thursday, 18 February 2027; Thursday, 25 February 2027, 10:00–11:00 (Berlin time)."
        )
        assert team.last[name].message["Subject"].endswith("4 February 2027, 10:00 (UTC+1) and 3 more")
        assert team.calendars[name].appointments == []


@pytest.mark.slow
async def test_subject_and_text_begin_with_a_first_date_that_is_off_the_rule(team):
    series = await team.book("bob", "vera", start=THURSDAY, rrule=f"{WEEKLY}4")
    await team.send(
        "post", f"{(await team.dates(series))[0]}/move", {"starts_at": "2027-02-03T10:00:00+01:00"}
    )
    await team.mails()
    await team.send("post", f"{series}/cancel")
    await team.step(*EVERYONE)
    assert rows(team, "When") == {
        "First on Wednesday, 3 February 2027, 10:00–11:00. "
        "Every Thursday, 10:00–11:00, from 11 February until 25 February 2027 (Berlin time)."
    }
    for name in EVERYONE:
        assert team.last[name].message["Subject"].endswith("3 February 2027, 10:00 (UTC+1) and 3 more")


@pytest.mark.slow
async def test_update_names_the_dates_that_it_also_cancels(team, monkeypatch):
    monkeypatch.setattr(invitations, "INVITATION_BURST_PER_USER", 1)
    series = await team.book("vera", start=THURSDAY, rrule=f"{WEEKLY}4")
    dates = await team.dates(series)
    await team.mails()
    await team.send("post", f"{dates[2]}/cancel")
    await team.send("post", f"{dates[0]}/cancel")
    await team.send("post", f"{dates[1]}/move", {"seat_id": "D2"})
    await team.wait(60)
    assert (await team.mails())["vera"] == 1
    assert (
        row(team, "vera", "Cancelled dates")
        == "Thursday, 4 February 2027; Thursday, 18 February 2027, 10:00–11:00 (Berlin time)."
    )


async def test_person_who_was_invited_in_russian_gets_russian_meeting_emails_before_joining(team):
    staff_list = {"what": "people", "csv": "login,email\nolga,olga@example.org\n"}
    await team.send("post", "/api/v1/admin/import", staff_list, "admin")
    await team.send("post", "/api/v1/admin/invitations/people", {"language": "ru"}, "admin")
    team.ids["olga"] = team.state.user_by_login_key("olga").id
    await team.book("olga")
    await team.mails()
    assert team.last["olga"].message["Subject"].startswith("Приглашение: Budget")
