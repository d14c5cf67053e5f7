"""Builds a space that requires passes, with members who hold them, and changes that space under their bookings."""

from datetime import datetime, timedelta
from typing import Any
from zoneinfo import ZoneInfo

from tests.api.conftest import Node, expect_problem
from tests.api.support.accounts import id_of
from tests.api.support.paths import BOOKINGS, GROUPS, HQ, PASSES, USERS, WEEK
from tests.api.support.responses import expect_ok
from tests.api.support.snapshots import furnish_once

ROOM = "B1"
DAY_MINUTES = 24 * 60


class PassOffice:
    """A space that requires passes, with the members alice and bob, both in the group "team"."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.today = datetime.fromtimestamp(node.replica.now_ms() / 1000, ZoneInfo("Europe/Moscow")).date()

    async def open(self) -> None:
        await furnish_once(self, self.node.replica, self._furnish)

    async def _furnish(self) -> None:
        self.admin, self.alice, self.bob = (
            await self.node.admin(),
            await self.node.user(),
            await self.node.user("bob"),
        )
        self.alice_id, self.bob_id = await id_of(self.node, self.alice), await id_of(self.node, self.bob)
        await self.post(GROUPS, {"id": "team", "name": "Team"}, status=201)
        await self.node.post(f"{GROUPS}/team/members", {"add": [self.alice_id, self.bob_id]}, self.admin)
        await self.set(policy={"passes_required": True, "one_seat_at_a_time": False})

    def day(self, days: int) -> str:
        return str(self.today + timedelta(days))

    def place(self, days: int, hour: int = 10, seat: str = "A1", **more: Any) -> dict[str, Any]:
        return {
            "space_id": "hq",
            "seat_id": seat,
            "starts_at": f"{self.day(days)}T{hour:02}:00:00+03:00",
        } | more

    async def post(self, path: str, body: Any = None, token: str = "", status: int = 200) -> Any:
        return await expect_ok(await self.node.post(path, body, token or self.admin), status)

    async def get(self, path: str, token: str = "") -> Any:
        return await expect_ok(await self.node.get(path, token or self.alice))

    async def set(self, **rules: Any) -> None:
        await expect_ok(await self.node.patch(HQ, rules, self.admin))

    async def grant(self, amount: float, **more: Any) -> Any:
        holder = {} if "group_id" in more else {"user_id": self.alice_id}
        return await self.post(PASSES, {"unit": "day", "amount": amount} | holder | more, status=201)

    async def book(self, *where: Any, token: str = "", **more: Any) -> str:
        made = await self.post(BOOKINGS, self.place(*where, **more), token or self.alice, 201)
        return f"{BOOKINGS}/{made['id']}"

    async def refused(self, path: str, body: Any, token: str = "") -> Any:
        return await expect_problem(await self.node.post(path, body, token or self.alice), 409, "no-pass")

    async def delete_alice(self) -> None:
        """Delete her account as an administrator, because a member who may be invoiced cannot."""
        assert (await self.node.delete(f"{USERS}/{self.alice_id}", self.admin)).status == 204

    async def totals(self, *names: str) -> list[float]:
        balances = (await self.get("/api/v1/me/passes"))["balances"]
        return [sum(each[name] for each in balances) for name in names]

    async def left(self) -> float:
        return (await self.totals("balance"))[0]

    async def go_to(self, days: int, hour: int, minute: int = 0) -> None:
        moment = datetime.fromisoformat(f"{self.day(days)}T{hour:02}:{minute:02}:00+03:00")
        self.node.replica.clock_ms = int(moment.timestamp() * 1000)
        self.admin = await self.node.admin()
        self.alice, self.bob = [(await self.node.tokens(each))["access_token"] for each in ("alice", "bob")]


async def change_space(
    office: PassOffice, path: str, body: dict[str, Any], if_affected: str = "keep"
) -> None:
    """Change the space or a seat, and confirm the change if it affects existing bookings."""
    send = office.node.post if path == "/days" else office.node.patch
    response = await send(HQ + path, body, office.admin)
    if response.status == 409:
        consent = {"affected_token": (await response.json())["affected"]["token"], "if_affected": if_affected}
        response = await send(HQ + path, body | consent, office.admin)
    await expect_ok(response)


async def close_day(office: PassOffice, days: int, if_affected: str = "keep") -> None:
    await change_space(office, "/days", {"first": office.day(days)}, if_affected)


async def sell_room_hours(office: PassOffice, hours: int, *seats: str, **room_policy: int) -> None:
    for seat in ROOM, *seats:
        await change_space(office, f"/seats/{seat}", {"kind": "room", "capacity": 4})
    await office.set(room_policy=room_policy)
    await office.grant(hours, unit="room_hour")


async def change_seats(office: PassOffice, **changes: Any) -> None:
    await expect_ok(await office.node.post(f"{HQ}/seat-changes", changes, office.admin))


async def week_day(office: PassOffice, ahead: int, query: str = "", token: str = "") -> Any:
    days = (await office.get(WEEK + query, token))["days"]
    return next(day for day in days if day["date"] == office.day(ahead))


async def week_offer(office: PassOffice, ahead: int, query: str = "") -> tuple[str, str, str, str]:
    day = await week_day(office, ahead, query)
    times = (day["time"][name][11:16] for name in ("starts_at", "ends_at"))
    return day["offer"]["seat_id"], day["offer"]["reason"], *times
