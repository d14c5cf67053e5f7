"""The client closes its HTTP sessions, also if the closing task is cancelled."""

from __future__ import annotations

import asyncio

import aiohttp
import pytest

from deskraft.client import doctor
from deskraft.client._async_client import Client
from deskraft.client.errors import Refused
from tests.client.fake import SPACE, FakeNode, fake_node, ok, problem
from tests.node.support.trio import wait_until


@pytest.fixture
def sessions(monkeypatch: pytest.MonkeyPatch) -> list[aiohttp.ClientSession]:
    """Return a list that receives every new HTTP session."""
    created = []
    create = aiohttp.ClientSession

    def recording(**options):
        created.append(create(**options))
        return created[-1]

    monkeypatch.setattr(aiohttp, "ClientSession", recording)
    return created


@pytest.mark.usefixtures("skipped_waits")
@pytest.mark.parametrize("iterations", range(1, 12))
async def test_close_cancelled_at_any_step_leaves_no_session_open(
    sessions: list[aiohttp.ClientSession], iterations: int
) -> None:
    async with fake_node() as first, fake_node() as second:
        for node in (first, second):
            node.on("GET /api/v1/spaces/hq", ok(SPACE))
        client = Client([first.url, second.url])
        await client.space("hq")
        first.silent = second.silent = True
        call = asyncio.create_task(client.space("hq"))
        await wait_until(lambda: len(sessions) == 2, "the probes open their own session")
        call.cancel()

        closing = asyncio.create_task(client.close())
        for _ in range(iterations):
            await asyncio.sleep(0)
        closing.cancel()
        await asyncio.gather(call, closing, return_exceptions=True)

        assert [session.closed for session in sessions] == [True, True]


async def test_refused_examination_leaves_no_request_that_could_reopen_the_client(
    trio: list[FakeNode],
) -> None:
    trio[0].on("GET /api/v1/cluster/diagnosis", problem(403, "forbidden"))
    trio[1].silent = True
    async with Client(trio[0].url) as client:
        with pytest.raises(Refused):
            await doctor.examine(client)
        running = {task.get_coro().cr_code for task in asyncio.all_tasks()}

    assert doctor._request.__code__ not in running
