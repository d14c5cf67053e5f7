"""Runs the API guide's shell blocks as they are printed, against an in-memory node."""

import asyncio
import json
from pathlib import Path

import pytest

from deskraft.api.core.routing.dispatcher import Dispatcher
from tests.api.conftest import Node
from tests.api.support.bookings import create_booking
from tests.api.support.paths import BOOKINGS, USERS
from tests.api.support.responses import expect_ok, get_items
from tests.api.support.spaces import reserve_attic
from tests.docs.reading import PASSWORD, blocks
from tests.docs.support.repository import DOCS
from tests.shell_programs import restricted_path

pytestmark = pytest.mark.system

GUIDE = list(blocks(DOCS / "integrating/api.md"))
FIRST_BOOKING, SET_UP, LOOK_UP, BOOK, WAITS, AGENDA, STAY, CANCEL_NEXT = (
    block.text for block in GUIDE if block.language == "sh"
)


class Terminal:
    """Runs blocks one at a time, and keeps the shell's variables between them."""

    def __init__(self, node: Node, folder: Path) -> None:
        self.folder = folder
        self.server = str(node.client.make_url("")).rstrip("/")
        self.environment = {
            "PATH": restricted_path(folder, "curl", "deskraft"),
            "HOME": str(folder),
            "DESKRAFT_SERVER": self.server,
            "DESKRAFT_PASSWORD": PASSWORD,
        }
        (folder / "variables").touch()

    async def run(self, *texts: str) -> str:
        script = "\n".join(("source ./variables", *texts, "declare -p api json bot member > variables"))
        # The node's own administrator has no password, so another logs in.
        script = script.replace("http://127.0.0.1:8003", self.server).replace("login admin", "login owner")
        shell = await asyncio.create_subprocess_exec(
            *("bash", "-eo", "pipefail", "-c", script),
            cwd=self.folder,
            env=self.environment,
            stdout=asyncio.subprocess.PIPE,
        )
        output = (await shell.communicate())[0].decode()
        assert shell.returncode == 0, output
        return output

    async def lines(self, text: str) -> list[dict]:
        return [json.loads(line) for line in (await self.run(text)).splitlines()]

    def saved(self, name: str) -> dict:
        return json.loads((self.folder / name).read_text())


async def test_bot_acts_once_on_each_message_that_is_delivered_twice(
    node: Node, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    admin, bob = await reserve_attic(node, groups=[], approval_minutes=60), await node.user("bob")
    assert (await node.post(f"{USERS}/{await node.register('owner', PASSWORD)}/promote", {}, admin)).ok
    terminal = Terminal(node, tmp_path)
    await terminal.run(FIRST_BOOKING, SET_UP, LOOK_UP)
    dana, first = (await node.tokens("dana", PASSWORD))["access_token"], terminal.saved("booking.json")
    requested = await create_booking(node, dana, seat_id="A1", starts_at="2030-12-02T10:00:00+03:00")
    cancelled = await create_booking(node, dana, seat_id="A2", starts_at="2030-12-01T10:00:00+03:00")
    await expect_ok(await node.post(f"{BOOKINGS}/{cancelled['id']}/cancel", {}, dana))
    awaited = {"space_id": "hq", "seat_id": "A3", "starts_at": "2030-12-04T10:00:00+03:00"}
    await create_booking(node, bob, **awaited)
    await expect_ok(await node.post("/api/v1/waitlist", awaited, dana), 201)
    assert await terminal.lines(WAITS) == []
    requests = []
    respond = Dispatcher._respond

    async def recorded(dispatcher, request, began):
        requests.append(f"{request.method} {request.path}")
        return await respond(dispatcher, request, began)

    monkeypatch.setattr(Dispatcher, "_respond", recorded)

    (printed,) = (block.text for block in GUIDE if "{starts_at" in "".join(block.expected_text))
    assert await terminal.run(BOOK) == printed
    booking = terminal.saved("booking.json")
    assert await terminal.run(BOOK) == printed
    assert (terminal.saved("booking.json"), booking["user_id"]) == (booking, first["user_id"])
    assert await terminal.lines(WAITS) == [{"paused": True, "starts_at": awaited["starts_at"]}]
    assert [(item["id"], item["status"]) for item in await terminal.lines(AGENDA)] == [
        (requested["id"], "requested"),
        (first["id"], "confirmed"),
        (booking["id"], "confirmed"),
    ]
    for _delivery in range(2):
        assert await terminal.lines(STAY) == [{"ends_at": "2030-12-04T16:00:00+03:00", "status": "confirmed"}]
    move = f"POST {BOOKINGS}/{booking['id']}/move"
    assert requests == ["POST /book", "POST /book", "GET /api/v1/waitlist", "GET /api/v1/agenda", move, move]

    for _delivery in range(2):
        (outcome,) = await terminal.lines(CANCEL_NEXT)
        assert (outcome["code"], outcome["booking"]["id"]) == ("ok", requested["id"])
    assert "GET /api/v1/outcome" in terminal.saved("answer.json")["detail"]
    left = await get_items(node, "/api/v1/agenda", dana)
    assert [item["id"] for item in left] == [first["id"], booking["id"]]
