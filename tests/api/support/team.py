"""A team whose meeting emails pass through a real SMTP server into each recipient's calendar."""

import re
from collections import Counter, defaultdict
from datetime import UTC, date, datetime
from zoneinfo import ZoneInfo

from msgspec.structs import replace

from deskraft.node.config.delivery import Smtp
from deskraft.node.delivery.transports import Delivered, Delivery
from deskraft.node.delivery.transports.mail import MailTransport
from deskraft.statemachine.delivery.notifications.model import Notifications
from deskraft.statemachine.protocol import encode_batch
from scripts.tools.servers.calendar_client import CalendarClient
from scripts.tools.servers.outlook_calendar import OutlookCalendar
from tests.api.conftest import SECRET
from tests.api.support.accounts import id_of
from tests.api.support.paths import BERLIN, BOOKINGS, SERIES
from tests.api.support.responses import expect_ok
from tests.api.support.rooms import PAGE_URL
from tests.node.transports.support.mail import ALL, SINK

MEMBERS = ("alice", "bob", "carol", "dave")
DAY_SECONDS = 24 * 3600
BOB_AS_GUEST = {"name": "Bob", "email": "bob@example.org"}


class Team:
    """Test setup with four users who have confirmed email addresses, and two rooms in Berlin. Alice is the organiser."""

    async def open(self, node, server):
        self.node, self.server, self.state = node, server, node.replica.state
        self.transport = MailTransport(
            "demo", Smtp("127.0.0.1", server.port, "none", "desk@example.org", page_url=PAGE_URL), SECRET
        )
        self.tokens = {name: await node.user(name) for name in MEMBERS} | {"admin": await node.admin()}
        self.ids = {name: await id_of(node, self.tokens[name]) for name in MEMBERS}
        for name, user_id in self.ids.items():
            self.state.notifications.put_settings(
                Notifications(user_id, f"{name}@example.org", "en", ALL, 0, True, 0, 0, "1.0")
            )
        for seat_id, capacity in (("D1", 80), ("D2", 4)):
            await self.send(
                "patch",
                f"{BERLIN}/seats/{seat_id}",
                {"kind": "room", "capacity": capacity, "label": seat_id},
                "admin",
            )
        self.cursor, self.calendars, self.last = self.state.feed.last, defaultdict(CalendarClient), {}
        self.outlooks = defaultdict(OutlookCalendar)
        return self

    def people(self, *names):
        return [
            {"user_id": self.ids[name]}
            if name in self.ids
            else {"name": name, "email": f"{name}@example.org"}
            for name in names
        ]

    async def send(self, method, path, body=None, by="alice"):
        response = await getattr(self.node, method)(path, body, self.tokens[by])
        assert response.status < 300, await response.text()
        return await response.json()

    async def get(self, path, by="alice"):
        return await expect_ok(await self.node.get(path, self.tokens[by]))

    async def book(self, *names, start="2026-12-01T10:00", **more):
        starts_at = datetime.fromisoformat(start).replace(tzinfo=ZoneInfo("Europe/Berlin")).isoformat()
        body = {"space_id": "berlin", "seat_id": "D1", "starts_at": starts_at, "subject": "Budget"} | more
        path = SERIES if "rrule" in more else BOOKINGS
        return f"{path}/{(await self.send('post', path, body | {'attendees': self.people(*names)}))['id']}"

    async def dates(self, series):
        return [f"{BOOKINGS}/{item['id']}" for item in (await self.get(series))["items"]]

    def fire_timers(self):
        now_ms = self.node.replica.now_ms()
        while (due_ms := self.state.due_ms) is not None and due_ms <= now_ms:
            self.state.apply(self.state.index + 1, encode_batch(now_ms, []))
            self.node.replica.receipts.note(self.state.index, self.state.digest)

    async def wait(self, seconds, names=MEMBERS):
        self.node.replica.advance(seconds)
        self.tokens |= {name: (await self.node.tokens(name))["access_token"] for name in names}

    async def mails(self):
        """Deliver all pending mails and return the number of mails per recipient."""
        self.fire_timers()
        before, self.events = len(self.server.received), self.state.feed.after(self.cursor, 100_000)
        for index, position, event in self.events:
            self.cursor = index, position
            if self.transport.wants(SINK, self.cursor, event, self.state):
                delivery = Delivery(SINK, self.cursor, event, {}, 1, self.node.replica.now_ms(), self.state)
                assert await self.transport.deliver(delivery) == Delivered()
        names = [mail.recipient.partition("@")[0] for mail in self.server.received[before:]]
        for name, mail in zip(names, self.server.received[before:], strict=True):
            self.calendars[name].apply(mail)
            self.outlooks[name].apply(mail)
            self.last[name] = mail
        return Counter(names)

    async def check_calendars(self):
        """Assert that each person's calendar has exactly the meetings for which the API lists that person.

        An update leaves out archived dates, so the comparison begins after the last archived meeting.
        """
        expected = defaultdict(list)
        items = (await self.get(f"{BOOKINGS}?limit=100"))["items"]
        archived = [item["ends_at"] for item in items if item["id"] not in self.state.bookings.by_id]
        since = max(map(datetime.fromisoformat, archived), default=datetime.fromtimestamp(0, UTC))
        for item in items:
            if (
                item["status"] in ("confirmed", "completed")
                and datetime.fromisoformat(item["ends_at"]) > since
            ):
                times = [datetime.fromisoformat(item[name]) for name in ("starts_at", "ends_at")]
                coming = [
                    person["name"]
                    for person in item["attendees"]
                    if person["status"] == "invited" and not person["email_withheld"]
                ]
                for name in ("alice", *coming):
                    expected[name].append(
                        (*times, f"{item['seat_id']} – {item['subject']}", f"Berlin, {item['seat_id']}")
                    )
        for name in {*expected, *self.calendars}:
            for calendar in (self.calendars[name], self.outlooks[name]):
                recent = [date for date in calendar.appointments if date.end > since]
                assert recent == sorted(expected[name]), f"{name} in {type(calendar).__name__}"

    async def step(self, *names):
        """Deliver pending mails, then assert that each named person got exactly one and that all calendars are correct."""
        assert await self.mails() == Counter(names)
        await self.check_calendars()

    def link(self, name):
        return re.search(f"{PAGE_URL}(/decline/\\S+)", self.last[name].body("plain"))[1]


async def series_starts(team, series):
    items = (await team.get(series))["items"]
    return [item["starts_at"][5:16] for item in items if item["status"] not in ("cancelled", "declined")]


async def occupy_room(team, day, time="10:00"):
    """Let the administrator book the team's room, so that a date of a series conflicts."""
    body = {"space": "berlin", "seat": "D1", "date": day, "time": time}
    await team.send("post", "/book", body, "admin")


async def advance_to_day(team, day):
    team.node.replica.advance(
        (date.fromisoformat(day) - date(1970, 1, 1)).days * DAY_SECONDS - team.node.replica.now_ms() / 1000
    )
    await team.wait(0)


async def set_unmerged_attendees(team, path, attendees, name):
    """Set the attendees before the member has confirmed the address, so that the API cannot merge the entries that have it."""
    settings = team.state.notifications.settings[team.ids[name]]
    team.state.notifications.put_settings(replace(settings, address="earlier@example.org"))
    method, url = ("patch", path) if "series" in path else ("put", f"{path}/attendees")
    await team.send(method, url, {"attendees": attendees})
    team.state.notifications.put_settings(settings)
