"""`/readyz` waits for the archive index only if the request requires it, and stops waiting if indexing is stuck."""

from deskraft.node.archive import reader
from deskraft.node.archive.segments import name_of
from tests.api.conftest import expect_problem


async def ready(node, required="archive"):
    return await node.client.get("/readyz", headers={"Deskraft-Require": required})


async def test_readyz_waits_for_archive_index_only_when_required(past):
    node = past.node
    assert (await ready(node)).status == 200
    past.settle(1)
    assert "has indexed 0 of" in (await expect_problem(await ready(node), 503, "unavailable"))["detail"]
    assert (await node.get("/readyz")).status == 200
    await past.pages("/history?limit=50")
    past.settle()  # Rows archived after the initial indexing do not make the node unready.
    assert (await ready(node)).status == 200
    await expect_problem(await ready(node, "everything"), 422, "invalid-parameter")


async def test_damaged_archive_file_delays_readiness_only_until_timeout(past, monkeypatch):
    node = past.node
    past.settle()
    node.replica.store_archive()
    node.replica.disk.remove(name_of(0))
    monkeypatch.setattr(reader, "STUCK_SECONDS", 1e6)
    assert (await node.get("/history", past.alice)).status == 503
    assert (await ready(node)).status == 503
    monkeypatch.setattr(reader, "STUCK_SECONDS", 0.0)
    assert (await ready(node)).status == 200
