"""A node serves before it has built the OpenAPI document or loaded the password dictionaries."""

import asyncio
import subprocess
import sys
import threading
from typing import Any

import pytest
from aiohttp.test_utils import TestClient, TestServer

from deskraft.api import app
from tests.api.conftest import CONFIG, SECRET
from tests.api.fake_replica import FakeReplica

CALLERS = 20
WAIT_SECONDS = 10


async def test_first_requests_share_one_build_of_the_document_off_the_loop(
    replica: FakeReplica, monkeypatch: pytest.MonkeyPatch
) -> None:
    builders: list[threading.Thread] = []
    may_finish = threading.Event()

    def document(*_: object) -> dict[str, Any]:
        builders.append(threading.current_thread())
        assert may_finish.wait(WAIT_SECONDS)
        return {"servers": []}

    monkeypatch.setattr(app, "document", document)
    monkeypatch.setattr(app, "routes_of", app.routes_of.__wrapped__)
    application = app.build_app(replica, SECRET, CONFIG, "n1")
    async with TestClient(TestServer(application)) as client, asyncio.timeout(WAIT_SECONDS):
        assert (await client.get("/")).ok
        assert builders == []
        abandoned, *requests = [asyncio.ensure_future(client.get("/openapi.json")) for _ in range(CALLERS)]
        while application[app.SERVICES].metrics.in_flight < CALLERS:
            assert (await client.get("/livez")).ok
        abandoned.cancel()
        assert (await client.get("/api/v1/spaces")).ok
        may_finish.set()
        for response in await asyncio.gather(*requests):
            assert await response.json() == {"servers": []}
    (builder,) = builders
    assert builder is not threading.current_thread()


@pytest.mark.system
def test_importing_the_server_loads_neither_password_dictionaries_nor_rich() -> None:
    code = "import sys, deskraft.console, deskraft.api.server.process; assert not {'zxcvbn', 'rich'} & sys.modules.keys()"
    subprocess.run([sys.executable, "-c", code], check=True)
