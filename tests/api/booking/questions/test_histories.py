"""Generated histories of bookings with answers: what keeps the answers, who reads them, and what ends them."""

import json
from random import Random

import pytest

from deskraft.api.app import API_ROUTES
from deskraft.node.config.delivery import Smtp
from deskraft.node.delivery.transports import Delivery
from deskraft.node.delivery.transports.mail import MailTransport
from deskraft.statemachine.protocol import encode_batch
from deskraft.statemachine.state import restore
from scripts.tools.servers.mail_server import mail_server
from tests.api.conftest import SECRET
from tests.api.support.delivery import calendar_path, open_mail_sink
from tests.api.support.events import all_events
from tests.api.support.passes import change_space
from tests.api.support.paths import BOOKINGS, EVENTS, EXPORT, MY_EXPORT, REQUIRED_QUERIES, SERIES
from tests.api.support.questions import DESKS, ROOM, WAITLIST, booking_ids
from tests.api.support.responses import expect_ok
from tests.node.transports.support.mail import SINK

pytestmark = pytest.mark.system
seeds = pytest.mark.parametrize("seed", range(3))

ANSWER, NOTE = "zanswer", "znote"  # Every answer and every note begins with its mark.
NAMES = ("Plate", "Team", "Lunch")
APPROVED_DESK = "A3"


class History:
    """Does random things to Alice's bookings, and keeps a model of their answers."""

    def __init__(self, office, seed):
        self.office, self.rng = office, Random(seed)
        self.answers = {}  # By booking id.
        self.series = {}  # The series' own answers, by its id.
        self.free_days = iter(range(1, 1000, 7))

    async def run(self, rounds):
        await self.office.ask([{"name": name} for name in NAMES])
        await change_space(self.office, f"/seats/{APPROVED_DESK}", {"zone": "Top"})
        await self.office.set(zone_rules=[{"zone": "Top", "groups": [], "approval_minutes": 600}])
        await self.book_series()
        changes = [self.edit, self.edit_series, self.move, self.undo, self.extend, self.restore_date]
        for _ in range(rounds):
            actions = [self.book, self.book_meeting, self.wait, self.restart, *changes, *changes]
            for action in self.rng.sample(actions, len(actions)):
                await action()
                await self.check()
        return self

    async def check(self):
        items = (await self.office.get(f"{BOOKINGS}?limit=200"))["items"]
        assert {item["id"]: item["answers"] for item in items} == self.answers
        self.live = [item["id"] for item in items if item["status"] in ("confirmed", "requested")]

    def some_answers(self):
        names = self.rng.sample(NAMES, self.rng.randint(1, len(NAMES)))
        return {name: f"{ANSWER}{self.rng.randrange(10**6)}" for name in names}

    def some_edits(self):
        return {name: self.rng.choice((text, text, "")) for name, text in self.some_answers().items()}

    async def create(self, way, seat, **more):
        answers = self.some_answers()
        request = self.office.request(way, next(self.free_days), 10, seat, answers=answers, **more)
        created = await self.office.post(*request, 201)
        self.answers |= dict.fromkeys(booking_ids(created), answers)
        return created, answers

    async def book(self):
        way = self.rng.choice(("bookings", "any", "local", "staff", "deputy"))
        booking, _ = await self.create(way, self.rng.choice(DESKS), note=NOTE)
        if booking["status"] == "requested":
            await self.office.post(f"{BOOKINGS}/{booking['id']}/approve", {}, self.office.dave)

    async def book_meeting(self):
        attendees = [{"user_id": self.office.bob_id}, {"name": "Vera", "email": "vera@example.org"}]
        self.meeting, _ = await self.create("bookings", ROOM, note=NOTE, attendees=attendees)

    async def book_series(self):
        series, answers = await self.create("series", "A1")
        self.series[series["id"]] = answers
        next(self.free_days), next(self.free_days)  # These weeks stay free for the extensions.
        await self.edit(booking_ids(series)[-1])
        await self.extend()  # The edit of the last date must not reach the new one.
        await self.check()

    async def wait(self):
        """Wait for any desk, lose the first one to a refusal by staff, and get another."""
        office, day, answers = self.office, next(self.free_days), self.some_answers()
        taken = {seat: await office.book(day, 10, seat, token=office.admin) for seat in DESKS}
        entry = await office.post(WAITLIST, office.place(day, 10, None, answers=answers), office.alice, 201)
        for seat in APPROVED_DESK, "A1":
            await self.restart()
            assert (await office.get(f"{WAITLIST}/{entry['id']}"))["answers"] == answers
            await office.post(f"{taken[seat]}/cancel", {})
            booking_id = (await office.get(f"{WAITLIST}/{entry['id']}"))["booking_id"]
            self.answers[booking_id] = answers
            if seat == APPROVED_DESK:
                await office.post(f"{BOOKINGS}/{booking_id}/decline", {}, office.dave)

    async def restart(self):
        replica = self.office.node.replica
        replica.state = restore(replica.state.freeze().chunks())

    async def edit(self, booking_id=""):
        office, booking_id, edits = self.office, booking_id or self.rng.choice(self.live), self.some_edits()
        token = self.rng.choice((office.alice, office.carol, office.dave))
        await office.post(f"{BOOKINGS}/{booking_id}/note", {"answers": edits}, token)
        self.answers[booking_id] = edited(self.answers[booking_id], edits)

    async def some_series(self):
        series_id = self.rng.choice(list(self.series))
        return series_id, (await self.office.get(f"{SERIES}/{series_id}"))["items"]

    async def edit_series(self):
        (series_id, dates), edits = await self.some_series(), self.some_edits()
        first = self.rng.randrange(len(dates))
        body = {"answers": edits, "from_booking_id": dates[first]["id"]}
        await expect_ok(await self.office.node.patch(f"{SERIES}/{series_id}", body, self.office.alice))
        self.series[series_id] = edited(self.series[series_id], edits)
        self.answers |= {date["id"]: edited(self.answers[date["id"]], edits) for date in dates[first:]}

    async def extend(self):
        series_id, dates = await self.some_series()
        body = {"until": self.office.day(len(dates) + 1)}
        added = await self.office.post(f"{SERIES}/{series_id}/extend", body, self.office.alice)
        self.answers |= dict.fromkeys(booking_ids(added), self.series[series_id])

    async def restore_date(self):
        series_id, dates = await self.some_series()
        old_id = self.rng.choice(dates)["id"]
        await self.office.post(f"{BOOKINGS}/{old_id}/cancel", {}, self.office.alice)
        added = await self.office.post(
            f"{SERIES}/{series_id}/restore", {"booking_id": old_id}, self.office.alice
        )
        self.answers |= dict.fromkeys(booking_ids(added), self.answers[old_id])

    async def move(self):
        body = {"slots": self.rng.randint(1, 3)}
        await self.office.post(f"{BOOKINGS}/{self.rng.choice(self.live)}/move", body, self.office.dave)

    async def undo(self):
        path = f"{BOOKINGS}/{self.rng.choice(self.live)}"
        await self.office.post(f"{path}/cancel", {}, self.office.alice)
        await self.office.post(f"{path}/restore", {}, self.office.alice)


def edited(answers, edits):
    return {name: text for name, text in (answers | edits).items() if text}


async def go_ahead(office, days):
    """Move the clock, and apply the entries that run the timers and fill the archive."""
    replica = office.node.replica
    replica.advance(days * 86_400)
    for _ in range(8):
        replica.advance(3_600)
        replica.state.apply(replica.state.index + 1, encode_batch(replica.now_ms(), []))
        replica.receipts.note(replica.state.index, replica.state.digest)
    office.admin = await office.node.admin()


@seeds
async def test_answers_survive_every_change_and_an_edit_changes_only_its_names(office, seed):
    history = await History(office, seed).run(3)
    await go_ahead(office, 150)
    assert not office.node.replica.state.bookings.by_id
    office.alice = (await office.node.tokens("alice"))["access_token"]
    await history.check()


async def pages_for(office, token, booking):
    """Return the text of every GET route that can be pointed at the booking, by its path."""
    ids = {"space_id": "hq", "seat_id": ROOM, "booking_id": booking["id"], "user_id": office.alice_id}
    pages = {}
    for call in API_ROUTES:
        names = {part[1:-1] for part in call.path.split("/") if part.startswith("{")}
        if call.method != "GET" or not names <= ids.keys() or call.path == EVENTS or "/cluster" in call.path:
            continue
        query = REQUIRED_QUERIES.get(call.path, "").replace("2026-12-01", booking["starts_at"][:10])
        path = call.path.format(**ids) + query.replace("what=people", "what=bookings")
        response = await office.node.get(path, token)
        pages[call.path] = (await response.read()).decode(errors="replace")
    return pages


@pytest.mark.parametrize("seed", range(2))
async def test_reader_sees_answers_exactly_where_the_note_is_shown(office, seed):
    history = await History(office, seed).run(1)
    await history.book_meeting()
    await history.check()
    for booking_id in history.live:
        await office.post(f"{BOOKINGS}/{booking_id}/note", {"note": NOTE, "answers": {"Plate": ANSWER}})
    stranger = await office.node.user("eve")
    for token in office.alice, office.carol, office.dave, office.admin, office.bob, stranger, None:
        pages = await pages_for(office, token, history.meeting)
        with_answers = {path for path, text in pages.items() if ANSWER in text} - {WAITLIST}
        assert with_answers == {path for path, text in pages.items() if NOTE in text}
        assert bool(with_answers) == (token not in (office.bob, stranger, None))


async def test_no_event_audit_record_email_or_calendar_has_an_answer(office):
    node = office.node
    await open_mail_sink(node)
    await History(office, 0).run(1)
    await go_ahead(office, 0)
    state = node.replica.state
    events = state.feed.after((0, 0), 10_000)
    async with mail_server() as server:
        transport = MailTransport("demo", Smtp("127.0.0.1", server.port, "none", "desk@example.org"), SECRET)
        for index, position, event in events:
            if transport.wants(SINK, (index, position), event, state):
                await transport.deliver(Delivery(SINK, (index, position), event, {}, 1, state.now_ms, state))
    office.alice = (await node.tokens("alice"))["access_token"]
    texts = {
        "feed": repr(events),
        "events": json.dumps(await all_events(node, office.admin)),
        "audit": json.dumps((await office.get("/api/v1/admin/audit?limit=200", office.admin))["items"]),
        "calendar": await (await node.get(await calendar_path(node, office.alice))).text(),
        "emails": "".join(
            str(part.get_content())
            for mail in server.received
            for part in mail.message.walk()
            if not part.is_multipart()
        ),
    }
    assert [name for name, text in texts.items() if len(text) < 500 or ANSWER in text] == []


async def stored_text(office):
    """Return the node's snapshot and the export of all bookings, as text."""
    export = await (await office.node.get(f"{EXPORT}?what=bookings", office.admin)).text()
    return b"".join(office.node.replica.state.freeze().chunks()).decode(errors="replace") + export


@pytest.mark.parametrize(("seed", "ending"), list(enumerate(["erasure", "archive and erasure", "retention"])))
async def test_answers_are_in_the_members_data_until_erasure_or_retention_removes_them(office, seed, ending):
    history = await History(office, seed).run(1)
    await office.book(2, 20, token=office.bob)
    await office.post(WAITLIST, office.place(2, 20, answers={"Plate": f"{ANSWER}-waits"}), office.alice, 201)
    own_data = await office.get(MY_EXPORT)
    assert {item["id"]: item["answers"] for item in own_data["bookings"]} == history.answers
    assert {"Plate": f"{ANSWER}-waits"} in [entry["answers"] for entry in own_data["waiting"]]
    await go_ahead(office, 0 if ending == "erasure" else 70)
    assert ANSWER in await stored_text(office)
    if ending == "retention":
        await office.set(keep_history_months=1)
        await go_ahead(office, 40)
    else:
        await office.delete_alice()
        await go_ahead(office, 0)
    assert ANSWER not in await stored_text(office)


async def test_guests_answers_are_deleted_with_the_name(office):
    await office.ask([{"name": "Plate"}])
    await office.post(*office.request("guest", 1, 10, "A1", answers={"Plate": ANSWER}), 201)
    await go_ahead(office, 29)
    assert ANSWER in await stored_text(office)
    await go_ahead(office, 4)
    assert ANSWER not in await stored_text(office)
