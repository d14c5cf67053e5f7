"""Runs the API guide's shell blocks as they are printed, against an in-memory node."""

import asyncio
import json
from pathlib import Path

import pytest

from deskraft.api.core.routing.dispatcher import Dispatcher
from tests.api.conftest import Node
from tests.api.support.accounts import id_of
from tests.api.support.paths import USERS
from tests.docs.reading import PASSWORD, blocks
from tests.docs.support.repository import DOCS
from tests.shell_programs import restricted_path

pytestmark = pytest.mark.system


async def test_bot_books_lists_and_cancels_with_one_request_each(
    node: Node, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    guide = list(blocks(DOCS / "integrating/api.md"))
    first_booking, set_up, look_up, book, list_and_cancel = (
        block.text for block in guide if block.language == "sh"
    )
    (printed,) = (block.text for block in guide if "{starts_at" in "".join(block.expected_text))
    # The node's own administrator has no password, so another logs in.
    assert (
        await node.post(f"{USERS}/{await node.register('owner', PASSWORD)}/promote", {}, await node.admin())
    ).ok
    server = str(node.client.make_url("")).rstrip("/")
    script = "\n".join(
        (first_booking, set_up, look_up, book, "cp booking.json first.json", book, list_and_cancel)
    )
    script = script.replace("http://127.0.0.1:8003", server).replace("login admin", "login owner")
    requests = []
    respond = Dispatcher._respond

    async def recorded(dispatcher, request, began):
        if request.headers.get("Authorization", "").startswith("Bearer dk_"):
            requests.append(f"{request.method} {request.path}")
        return await respond(dispatcher, request, began)

    monkeypatch.setattr(Dispatcher, "_respond", recorded)
    environment = {
        "PATH": restricted_path(tmp_path, "curl", "deskraft"),
        "HOME": str(tmp_path),
        "DESKRAFT_SERVER": server,
        "DESKRAFT_PASSWORD": PASSWORD,
    }
    shell = await asyncio.create_subprocess_exec(
        "bash", "-ec", script, cwd=tmp_path, env=environment, stdout=asyncio.subprocess.PIPE
    )
    output = (await shell.communicate())[0].decode()

    assert shell.returncode == 0
    assert output.count(printed) == 2
    booking = json.loads((tmp_path / "booking.json").read_text())
    assert booking == json.loads((tmp_path / "first.json").read_text())
    assert booking["user_id"] == await id_of(node, (await node.tokens("dana", PASSWORD))["access_token"])
    cancelled = json.loads(output.splitlines()[-1])
    assert (cancelled["id"], cancelled["status"]) == (booking["id"], "cancelled")
    assert requests == [
        "GET /api/v1/people/dana",
        "POST /book",
        "POST /book",
        "GET /api/v1/bookings",
        f"POST /api/v1/bookings/{booking['id']}/cancel",
    ]
