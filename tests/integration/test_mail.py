"""Tests of email notifications from a real cluster through a real SMTP server with STARTTLS and login, including a leader kill."""

import re
from datetime import UTC, datetime, timedelta
from pathlib import Path

import icalendar
import pytest

from deskraft.client._async_client import Client
from deskraft.client.errors import Refused
from deskraft.client.models import Booking
from scripts.tools.cluster.clocks import Clock
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, ProcessCluster, running_cluster
from scripts.tools.servers.mail_server import PASSWORD, USER, MailServer, Received, authority, mail_server

PHRASE = "a long pass phrase"
MAIL_SECONDS = 30.0
REMINDED_BEFORE = timedelta(minutes=10)
SPACES = [
    {
        "id": "hq",
        "name": "Коворкинг на Мясницкой",
        "timezone": "Europe/Moscow",
        "opens": "00:00",
        "closes": "24:00",
        "slot_minutes": 5,
        "seats": ["A1", "A2", "A3"],
    }
]
CODE = re.compile(r"^ {4}([0-9A-Z]{5}-[0-9A-Z]{5})$", re.MULTILINE)


async def mail(server: MailServer, to: str, subject: str, booking_id: str = "") -> Received:
    """Wait for and return the email to `to` whose subject starts with `subject` and whose body contains `booking_id`."""

    def is_it(each: Received) -> bool:
        text = str(each.message["Subject"])
        return each.recipient == to and text.startswith(subject) and booking_id in each.body("plain")

    return await server.until(is_it, MAIL_SECONDS)


async def person(cluster: ProcessCluster, login: str) -> Client:
    client = Client(cluster.urls)
    await client.register(login, PHRASE)
    await client.login(login, PHRASE)
    return client


async def test_cluster_sends_notification_emails(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    ca = authority(tmp_path)
    monkeypatch.setenv("DESKRAFT_SMTP_PASSWORD", PASSWORD)
    async with mail_server(starttls=ca.context, auth=True) as server:
        smtp = {
            "host": "127.0.0.1",
            "port": server.port,
            "security": "starttls",
            "from": "Дески <desk@example.org>",
            "user": USER,
            "password_env": "DESKRAFT_SMTP_PASSWORD",
            "ca_file": ca.ca_file.name,
            "page_url": "https://desk.example.org",
        }
        clock = Clock(tmp_path)
        async with running_cluster(
            tmp_path, spaces=SPACES, extra={"smtp": smtp}, environment_of=lambda _: clock.environment
        ) as cluster:
            ann, bob = await person(cluster, "ann"), await person(cluster, "bob")
            async with ann, bob:
                await _confirming(ann, server)
                soon = await _request_reminder(ann)
                await _booking(ann, server, cluster)
                await _waiting_and_an_administrator(ann, bob, server, cluster)
                await _a_dying_leader(ann, server, cluster)
                clock.jump_to(soon.starts_at - REMINDED_BEFORE)
                reminder = await mail(server, "ann@example.com", "Starting soon", soon.id)
                assert "Your booking starts in " in reminder.body("plain") and not reminder.has_event
            assert server.encrypted == server.logged_in == len({each.data for each in server.received})
            ids = [each.message["Message-ID"] for each in server.received]
            assert len(ids) - len(set(ids)) <= 2, "repeats are rare, and can be told by their name"
            cluster.assert_no_traceback()


async def _confirming(ann: Client, server: MailServer) -> None:
    """Check that no email except the confirmation code is sent before the address is confirmed."""
    settings = await ann.people.set_notifications("ann@example.com", "en")
    assert settings.available and not settings.confirmed
    code_mail = await mail(server, "ann@example.com", "Your code: ")
    unheard = await ann.book("hq", "A3", _in(days=9))
    match = CODE.search(code_mail.body("plain"))
    assert match is not None
    with pytest.raises(Refused):
        await ann.people.confirm_address("00000-00000")
    assert (await ann.people.confirm_address(match[1])).confirmed
    await ann.cancel(unheard.id)
    await mail(server, "ann@example.com", "Cancelled", unheard.id)
    about = [each.message["Subject"] for each in server.received if unheard.id in each.body("plain")]
    assert len(about) == 1, f"what happened before the address was confirmed is not told: {about}"


def _in(**time: float) -> datetime:
    """Return the current time plus the given offset, rounded down to a 5-minute slot boundary."""
    at = datetime.now(UTC) + timedelta(**time)
    return at.replace(minute=at.minute - at.minute % 5, second=0, microsecond=0)


async def _request_reminder(ann: Client) -> Booking:
    """Enable reminders and return a new booking whose reminder is due in 5 to 10 minutes."""
    settings = await ann.people.notifications()
    minutes = int(REMINDED_BEFORE.total_seconds()) // 60
    await ann.people.set_notifications(settings.address, "en", ["cancelled", "moved", "confirmed"], minutes)
    return await ann.book("hq", "A3", _in(minutes=20))


async def _booking(ann: Client, server: MailServer, cluster: ProcessCluster) -> None:
    """Check that the emails for booking, moving and cancelling carry calendar updates that match the calendar feed."""
    booking = await ann.book("hq", "A1", _in(days=1))
    booked = await mail(server, "ann@example.com", "Booked", booking.id)
    await ann.move(booking.id, seat_id="A2")
    moved = await mail(server, "ann@example.com", "Moved", booking.id)
    await ann.cancel(booking.id)
    cancelled = await mail(server, "ann@example.com", "Cancelled", booking.id)
    events = [each.event for each in (booked, moved, cancelled)]
    assert [event["METHOD"] for event in events] == ["REQUEST", "REQUEST", "CANCEL"]
    assert events[0]["SEQUENCE"] < events[1]["SEQUENCE"] < events[2]["SEQUENCE"]
    assert "https://desk.example.org" in booked.body("html")
    feed = (await ann.open_calendar()).path
    headers = {"Deskraft-Min-Index": str(ann.min_index)}
    async with cluster.session.get(cluster.urls[0] + str(feed), headers=headers) as answer:
        found = icalendar.Calendar.from_ical(await answer.read()).walk("VEVENT")
    in_feed = {str(event["UID"]): int(str(event["SEQUENCE"])) for event in found}
    assert in_feed[str(events[2]["UID"])] == events[2]["SEQUENCE"]


async def _waiting_and_an_administrator(
    ann: Client, bob: Client, server: MailServer, cluster: ProcessCluster
) -> None:
    """Check that Bob gets emails in Russian when he is promoted from the waitlist and when an administrator cancels that booking."""
    settings = await bob.people.set_notifications("bob@example.com", "ru")
    code = CODE.search((await mail(server, "bob@example.com", "Ваш код: ")).body("plain"))
    assert code is not None and not settings.confirmed
    await bob.people.confirm_address(code[1])
    start = _in(days=2)
    booking_of_ann = await ann.book("hq", "A1", start)
    await bob.wait_for("hq", "A1", starts_at=start)
    await ann.cancel(booking_of_ann.id)
    promoted = await mail(server, "bob@example.com", "Место ваше")
    assert promoted.event["METHOD"] == "REQUEST" and "UTC+3" in promoted.body("plain")
    (his,) = [each async for each in bob.history()]
    async with Client(cluster.urls) as admin:
        await admin.login(ADMIN_LOGIN, ADMIN_PASSWORD)
        await admin.cancel(his.id, reason="Санитарный день")
    result = await mail(server, "bob@example.com", "Отменено", his.id)
    assert "Сотрудник отменил вашу бронь." in result.body("plain")
    assert "Причина: Санитарный день" in result.body("plain")
    assert [each.recipient for each in server.received if his.id in each.body("plain")] == [
        "bob@example.com"
    ] * 2


async def _a_dying_leader(ann: Client, server: MailServer, cluster: ProcessCluster) -> None:
    """Check that an email is still delivered after the SMTP server temporarily rejects mail and the leader is killed."""
    server.refusals = {"MAIL": "451 4.3.0 try again later"}
    booking = await ann.book("hq", "A2", _in(days=3))
    leader = await cluster.wait_for_leader()
    leader.kill()
    await cluster.wait_for_leader()
    server.refusals = {}
    await mail(server, "ann@example.com", "Booked", booking.id)
    leader.start()
    await cluster.wait_until_ready()
