"""Builds a space with two meeting rooms, and books meetings in them."""

from tests.api.conftest import expect_problem
from tests.api.support.accounts import id_of
from tests.api.support.bookings import create_booking
from tests.api.support.paths import BOOKINGS, HQ
from tests.api.support.responses import expect_ok
from tests.api.support.snapshots import furnish_once

VERA = {"name": "Vera", "email": "vera@example.org"}
PAGE_URL = "https://desks.example.org"


def december_at(hour, day=1):
    return f"2026-12-{day:02}T{hour:02}:00:00+03:00"


class RoomOffice:
    """Test setup for the space "hq", in which A1 is a room for three people and B1 is a room for eight."""

    async def open(self, node):
        self.node = node
        await furnish_once(self, node.replica, self._furnish)
        return self

    async def _furnish(self):
        node = self.node
        self.admin = await node.admin()
        self.alice, self.bob = await node.user(), await node.user("bob")
        self.alice_id, self.bob_id = await id_of(node, self.alice), await id_of(node, self.bob)
        for seat_id, capacity in (("A1", 3), ("B1", 8)):
            await expect_ok(
                await node.patch(f"{HQ}/seats/{seat_id}", {"kind": "room", "capacity": capacity}, self.admin)
            )

    async def set(self, **rules):
        await expect_ok(await self.node.patch(HQ, rules, self.admin))

    async def get(self, path, token=None):
        return await expect_ok(await self.node.get(path, token or self.alice))

    async def book(self, seat_id="A1", hour=10, day=1, token=None, **more):
        made = await create_booking(
            self.node, token or self.alice, **{"seat_id": seat_id, "starts_at": december_at(hour, day)} | more
        )
        return f"{BOOKINGS}/{made['id']}"

    async def refused(self, code, seat_id="A1", hour=10, day=1, token=None, status=409, **more):
        body = {"space_id": "hq", "seat_id": seat_id, "starts_at": december_at(hour, day)} | more
        return await expect_problem(await self.node.post(BOOKINGS, body, token or self.alice), status, code)

    async def rooms(self, query, token=None):
        found = await self.get(f"/api/v1/rooms?date=2026-12-01&{query}", token)
        return [each["seat_id"] for each in found["items"]]


async def fire_timers(office):
    """Commit an arbitrary log entry, which fires the timers that are due."""
    await office.node.register(f"user{office.node.replica.applied_index}")


async def book_meeting(office, *where, **more):
    attendees = [{"user_id": office.bob_id}, VERA]
    return await office.book(*where, **{"subject": "Budget", "note": "tea", "attendees": attendees} | more)
