"""Adds people who never leave to the model of an office, although lists and administrators say at times that
they do.

Each of them has a fixed desk, a booking and a staff role, and lives through one story after another. A story
is an asynchronous generator that yields whenever the next list is due. After every list, each person must
still have all three, unless staff gave the desk away or the account is blocked.
"""

import random
from datetime import UTC, datetime, timedelta

from deskraft.statemachine.accounts.users.rules import is_blocked
from deskraft.statemachine.protocol import encode_batch
from tests.api.support.office_year import API, SyncedOffice
from tests.api.support.paths import BOOKINGS, HQ, USERS
from tests.api.support.responses import expect_ok

NAMES = ("Quentin Ubaldo", "Rosalind Vickery", "Silvester Wyndham", "Theodora Yardley")
DESKS = f"{API}/spaces/hq/assignments"


class Stayer:
    def __init__(self, office, number):
        self.office = office
        self.rng = random.Random(f"{office.seed} {number}")
        self.name = NAMES[number]
        self.login = self.name.split()[0].lower()
        self.seat_id = f"S{number}"
        self.status = "Active"  # None while the list omits the person.
        self.contract_end = ""
        self.desk_until = None  # The last date of the fixed desk, if staff have given the rest away.
        self.story = ""
        self.user_id = ""
        self.was_blocked_at_dawn = False
        self.life = self.live()

    def cells(self):
        return {
            "Employee ID": self.seat_id,
            "Name": self.name,
            "Email": f"{self.login}@example.org",
            "Status": self.status,
            "Contract end": self.contract_end,
        }

    async def act(self, action, **body):
        await self.office.post(f"{self.path}/{action}", body)

    async def profile(self):
        return await self.office.get(self.path)

    async def assign(self, user_id, first):
        return await self.office.post(DESKS, {"seat_id": self.seat_id, "user_id": user_id, "from": first})

    async def live(self):
        office = self.office
        self.user_id = office.state.accounts.users_by_login[self.login]
        self.path = f"{USERS}/{self.user_id}"
        await office.post(f"{HQ}/seats", {"id": self.seat_id})
        await self.assign(self.user_id, office.day(0))
        await self.act("staff", staff_of=["hq"])
        while True:
            for story in self.rng.sample(STORIES, len(STORIES)):
                self.story = story.__name__
                place = {"space_id": "hq", "seat_id": "A1", "user_id": self.user_id}
                starts_at = f"{office.day(40)}T1{self.seat_id[1]}:00:00+03:00"
                self.booking_id = (await office.post(BOOKINGS, place | {"starts_at": starts_at}))["id"]
                async for nights in story(self):
                    for _ in range(nights):
                        yield
                profile = await self.profile()
                assert not profile["blocked_at"], f"{self} stays and is blocked"
                assert not profile["last_day"], f"{self} stays and has a last day"

    async def check_nothing_is_lost(self):
        office, profile = self.office, await self.profile()
        assert profile["blocked_at"] or profile["staff_of"] == ["hq"], f"{self} lost the staff role"
        booking = await office.get(f"{BOOKINGS}/{self.booking_id}")
        assert booking["status"] == "confirmed", f"{self} lost a booking"
        desks = (await office.get(f"{API}/assignments?user_id={self.user_id}"))["items"]
        ends = [desk["until"] for desk in desks]
        assert ends == [self.desk_until], f"{self} lost the fixed desk"

    def __str__(self):
        return f"{self.name} ({self.story})"

    # --- the stories, which yield the number of lists to wait for ---

    async def is_missing_and_then_suspended(self):
        self.status = None
        yield self.rng.randint(1, 6)
        self.status = "Suspended"
        yield 9
        assert (await self.profile())["blocked_at"], f"{self} is suspended and not blocked"
        self.status = "Active"
        yield 1

    async def is_missing_and_blocked_by_hand(self):
        is_blocked_first = self.rng.random() < 0.5
        if is_blocked_first:
            await self.act("block")
        self.status = None
        yield self.rng.randint(1, 6)
        await self.act("unblock")
        await self.act("block")
        yield 9
        await self.act("unblock")
        await self.act("staff", staff_of=["hq"])  # A block by hand has revoked the role.
        self.status = "Active"
        yield 1

    async def is_prolonged_by_hand(self):
        self.contract_end = self.office.day(self.rng.randint(1, 3))
        yield 1
        last_day = self.rng.choice((self.office.day(30), None))
        await self.act("last-day", last_day=last_day)
        yield self.rng.randint(1, 5)
        if self.rng.random() < 0.5:
            self.status = None
            yield 1
        self.status = self.rng.choice(("Active", ""))
        yield 9
        assert (await self.profile())["last_day"] == last_day, f"a list moved the last day of {self}"
        await self.act("last-day", last_day=None)
        self.contract_end = ""
        yield 1

    async def is_renewed_on_the_last_day(self):
        days = self.rng.randint(1, 3)
        self.contract_end = self.office.day(days)
        yield days
        self.contract_end = self.office.day(300)
        yield 1
        assert not self.was_blocked_at_dawn, f"{self} was blocked before the morning's list"
        self.contract_end = ""
        yield 1

    async def is_unblocked_after_the_last_day(self):
        days = self.rng.randint(0, 2)
        await self.act("last-day", last_day=self.office.day(days))
        yield days + self.rng.randint(1, 6)
        await self.act("unblock")
        yield 1

    async def stays_after_the_desk_was_promised(self):
        office = self.office
        await self.act("last-day", last_day=office.day(5))
        successor = await self.assign((await office.get(f"{API}/me"))["id"], office.day(20))
        self.desk_until = office.day(19)
        yield 2
        await self.act("last-day", last_day=None)
        yield 1
        for desk in [successor, *(await office.get(f"{API}/assignments?user_id={self.user_id}"))["items"]]:
            assert (await office.node.delete(f"{DESKS}/{desk['id']}", office.admin)).ok
        await self.assign(self.user_id, office.day(0))
        self.desk_until = None


STORIES = (
    Stayer.is_missing_and_then_suspended,
    Stayer.is_missing_and_blocked_by_hand,
    Stayer.is_prolonged_by_hand,
    Stayer.is_renewed_on_the_last_day,
    Stayer.is_unblocked_after_the_last_day,
    Stayer.stays_after_the_desk_was_promised,
)


class OfficeWithStayers(SyncedOffice):
    """Run it with nightly lists, because a correction a week later comes after the seven days."""

    def __init__(self, node, seed):
        super().__init__(node, seed)
        self.seed = seed
        self.columns.append("Contract end")
        self.stayers = [Stayer(self, number) for number in range(len(NAMES))]
        self.today = datetime.fromtimestamp(node.replica.now_ms() / 1000, UTC).date()
        self.move_clock(1)

    def day(self, days):
        return str(self.today + timedelta(days))

    def move_clock(self, days):
        """Go to six in the morning of a later day, through every timer on the way."""
        replica, state = self.node.replica, self.state
        self.today += timedelta(days)
        until_ms = int(datetime.fromisoformat(f"{self.today}T06:00Z").timestamp() * 1000)
        while state.due_ms is not None and state.due_ms <= until_ms:
            state.apply(state.index + 1, encode_batch(max(state.due_ms, state.now_ms), []))
            replica.receipts.note(state.index, state.digest)
        replica.clock_ms = until_ms

    async def get(self, path):
        return await expect_ok(await self.node.get(path, self.admin))

    async def post(self, path, body):
        response = await self.node.post(path, body, self.admin)
        assert response.ok, f"{path}: {await response.text()}"
        return await response.json(content_type=None)

    def table(self):
        people, lines = super().table()
        rows = [stayer.cells() for stayer in self.stayers if stayer.status is not None]
        return people, [*lines, *(",".join(row.get(name, "") for name in self.columns) for row in rows)]

    def deliver_mail(self):
        """Discard the stayers' mail, so that the office does not reuse their mailboxes."""
        super().deliver_mail()
        for stayer in self.stayers:
            self.mailboxes.pop(stayer.cells()["Email"], None)

    async def import_cut_list(self):
        """Import the whole list instead, because the stories count on one every night."""
        await self.import_whole_list(is_answered=True)
        await self.check_accounts()

    async def end_day(self, days):
        for stayer in self.stayers:
            await anext(stayer.life)
            await stayer.check_nothing_is_lost()
        self.move_clock(days)
        for stayer in self.stayers:
            stayer.was_blocked_at_dawn = is_blocked(self.state, stayer.user_id)
