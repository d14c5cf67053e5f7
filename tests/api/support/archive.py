"""Bookings that are old enough for the archive, and the means to archive them and to read them back."""

from dataclasses import dataclass
from typing import Any

from deskraft.statemachine.protocol import encode_batch
from tests.api.conftest import Node

NO_ARCHIVE = {"deskraft.statemachine.gates.ARCHIVE": 99}
DECEMBER = "from=2026-11-28&to=2026-12-31"


@dataclass
class Past:
    """A test scenario set three weeks after most of Alice's bookings, with nothing archived yet."""

    node: Node
    alice: str
    bob: str
    admin: str
    ids: list[str]
    series: list[str]

    def settle(self, entries: int = 5) -> None:
        state = self.node.replica.state
        for _ in range(entries):
            state.apply(state.index + 1, encode_batch(self.node.replica.now_ms(), []))
            self.node.replica.receipts.note(state.index, state.digest)

    async def read(self, path: str, token: str) -> Any:
        answer = await self.node.get(path, token)
        assert answer.status == 200, (path, await answer.text())
        return await (answer.json() if answer.content_type == "application/json" else answer.text())

    async def pages(self, path: str) -> list[Any]:
        page = await self.read(path, self.alice)
        items: list[Any] = page["items"]
        while page["next"]:
            page = await self.read(f"{path}&cursor={page['next']}", self.alice)
            items += page["items"]
        return items
