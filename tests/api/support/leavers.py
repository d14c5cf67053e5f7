"""An office in one time zone, in which Alice gives notice or is named by a staff list."""

from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

from deskraft.node.time_zones import offsets_of
from deskraft.statemachine.protocol import encode_batch
from deskraft.statemachine.spaces.time_zones.model import ZoneData
from tests.api.support.imports import import_table
from tests.api.support.passes import PassOffice
from tests.api.support.paths import USERS

OTHERS = "".join(f"other{number},active,\n" for number in range(6))


class LeaverOffice(PassOffice):
    async def open(self) -> None:
        await super().open()
        self.state = self.node.replica.state
        self.state.zone_data["Europe/Moscow"] = (
            ZoneData("Europe/Moscow", offsets_of(ZoneInfo("Europe/Moscow")), 0),
        )
        self.person = f"{USERS}/{self.alice_id}"
        self.today += timedelta(1)
        await self.go_to(0, 7)

    async def go_to(self, days: int, hour: int, minute: int = 0) -> None:
        """Move the clock through every timer on the way, as a running cluster does."""
        replica = self.node.replica
        until_ms = self.moment_ms(days, hour, minute)
        while (due_ms := self.state.due_ms) is not None and due_ms <= until_ms:
            replica.clock_ms = max(due_ms, self.state.now_ms)
            self.state.apply(self.state.index + 1, encode_batch(replica.clock_ms, []))
            replica.receipts.note(self.state.index, self.state.digest)
        replica.clock_ms = until_ms
        self.admin = self.node.importer = await self.node.admin()
        self.bob = (await self.node.tokens("bob"))["access_token"]
        if not (await self.profile())["blocked_at"]:
            self.alice = (await self.node.tokens("alice"))["access_token"]

    def moment_ms(self, days: int, hour: int, minute: int = 0) -> int:
        return int(
            datetime.fromisoformat(f"{self.day(days)}T{hour:02}:{minute:02}:00+03:00").timestamp() * 1000
        )

    async def profile(self):
        return await self.get(self.person, self.admin)

    async def act(self, action: str, body=None) -> None:
        response = await self.node.post(f"{self.person}/{action}", body or {}, self.admin)
        assert response.status == 204, await response.text()

    async def set_last_day(self, days: int | None) -> None:
        await self.act("last-day", {"last_day": None if days is None else self.day(days)})

    async def assign(self, seat: str = "B1", first: int = 0) -> None:
        body = {"seat_id": seat, "user_id": self.alice_id, "from": self.day(first)}
        await self.post("/api/v1/spaces/hq/assignments", body, status=201)

    async def send_list(self, status: str | None = "active", leaves: int | None = None, **terms):
        """Import a list that has a row for Alice, unless `status` is None."""
        row = "" if status is None else f"alice,{status},{'' if leaves is None else self.day(leaves)}\n"
        view = await import_table(self.node, "people", f"login,status,leaving date\n{OTHERS}{row}", **terms)
        assert view["lines"] == []
        return view

    async def status_of(self, path: str) -> str:
        return (await self.get(path, self.admin))["status"]

    async def desks(self):
        return (await self.get(f"/api/v1/assignments?user_id={self.alice_id}", self.admin))["items"]


async def open_office(node) -> LeaverOffice:
    made = LeaverOffice(node)
    await made.open()
    await made.grant(10)
    return made
