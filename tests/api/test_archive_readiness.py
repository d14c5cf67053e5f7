"""`/readyz` waits for the archive's index only when asked to, and not for one that is stuck."""

from deskraft.node.archive import reader
from deskraft.node.archive.segments import name_of
from tests.api.conftest import expect_problem
from tests.api.test_archive import past, request_seconds, small_and_uncached

__all__ = ["past", "request_seconds", "small_and_uncached"]


async def ready(node, required="archive"):
    return await node.client.get("/readyz", headers={"Deskraft-Require": required})


async def test_a_rolling_procedure_waits_for_the_index_and_a_load_balancer_does_not(past):
    node = past.node
    assert (await ready(node)).status == 200
    past.settle(1)
    assert "has indexed 0 of" in (await expect_problem(await ready(node), 503, "unavailable"))["detail"]
    assert (await node.get("/readyz")).status == 200
    await past.pages("/history?limit=50")
    past.settle()  # new rows are no reason to wait
    assert (await ready(node)).status == 200
    await expect_problem(await ready(node, "everything"), 422, "invalid-parameter")


async def test_a_damaged_segment_holds_it_up_only_briefly(past, monkeypatch):
    node = past.node
    past.settle()
    node.replica.store_archive()
    node.replica.disk.remove(name_of(0))
    monkeypatch.setattr(reader, "STUCK_SECONDS", 1e6)
    assert (await node.get("/history", past.alice)).status == 503
    assert (await ready(node)).status == 503
    monkeypatch.setattr(reader, "STUCK_SECONDS", 0.0)
    assert (await ready(node)).status == 200
