"""Shared fixtures and helpers for the tests of import jobs."""

import asyncio
import base64

import pytest
from msgspec import msgpack

from deskraft.api.spaces.imports.jobs import parsing, runner, worker

JOBS = "/api/v1/admin/import-jobs"


@pytest.fixture
def request_seconds():
    return 30.0


@pytest.fixture
def small(monkeypatch):
    """Use parts of ten rows, and run the parser worker in-process instead of in a subprocess."""

    async def parse(task, chunks, progress):
        messages = []
        worker.parse(task, b"".join(chunks), lambda each: messages.append(msgpack.encode(each)))
        return parsing.collect(task, iter(messages).__next__, progress)

    monkeypatch.setattr(parsing, "parse", parse)
    monkeypatch.setattr(runner, "PART_ROWS", 10)
    monkeypatch.setattr(runner, "_RETRY_SECONDS", 0)


def chunk(offset, data):
    return {"offset": offset, "data": base64.b64encode(data).decode()}


async def create(node, token, data, what="bookings", **more):
    answer = await node.post(JOBS, {"what": what, "size": len(data), "space_id": "hq", **more}, token)
    assert answer.status == 201, await answer.text()
    return answer.headers["Location"]


async def outcome(node, token, path):
    while True:
        job = await (await node.get(path, token)).json()
        if job["status"] not in ("reading", "checking", "importing"):
            return job | {"path": path}
        await asyncio.sleep(0.01)


async def run(node, table, what="bookings", **more):
    token, data = await node.admin(), table if isinstance(table, bytes) else table.encode()
    path = await create(node, token, data, what, **more)
    assert (await node.put(f"{path}/file", chunk(0, data), token)).status == 200
    return await outcome(node, token, path)
