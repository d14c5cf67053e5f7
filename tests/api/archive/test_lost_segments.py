"""Declaring an archive segment permanently lost: when the request is refused, and what reads return afterwards."""

import pytest
from msgspec.structs import replace

from deskraft.api.cluster import lost_segments as giving_up
from deskraft.node.archive.segments import load, name_of
from deskraft.statemachine.archive.rows import decode_facts
from tests.api.conftest import expect_problem
from tests.api.support.archive import DECEMBER

PATH = "/api/v1/cluster/archive/give-up"


@pytest.fixture
def stored(past):
    past.settle()
    past.node.replica.store_archive()
    return past


async def test_declaring_archive_file_lost_is_refused_while_copy_may_exist(stored, monkeypatch):
    node, replica = stored.node, stored.node.replica
    await expect_problem(await node.post(PATH, {"segment": 0}, stored.alice), 403, "forbidden")
    await expect_problem(await node.post(PATH, {"segment": 99}, stored.admin), 422, "invalid-body")
    await expect_problem(
        await node.post(PATH, {"segment": 0, "force": True}, stored.admin), 409, "segment-not-lost"
    )
    replica.disk.remove(name_of(0))
    replica.without_segment = {"n1", "n2"}
    monkeypatch.setattr(giving_up, "COMMIT_SECONDS", 60.0)
    await expect_problem(
        await node.post(PATH, {"segment": 0, "force": True}, stored.admin), 503, "unavailable"
    )
    status = replica.status()
    members = [replace(each, reachable=each.id != "n3") for each in status.members]
    monkeypatch.setattr(replica, "status", lambda: replace(status, members=members))
    problem = await expect_problem(
        await node.post(PATH, {"segment": 0}, stored.admin), 409, "segment-not-lost"
    )
    assert "n3" in problem["detail"] and not replica.state.archive.lost
    assert (await node.post(PATH, {"segment": 0, "force": True}, stored.admin)).status == 200


@pytest.mark.slow
@pytest.mark.parametrize("which", [0, -1])
async def test_other_bookings_stay_readable_after_archive_file_is_declared_lost(stored, which):
    node, replica = stored.node, stored.node.replica
    view = replica.state.archive.view()
    segment = view.segments[which]
    lost = {decode_facts(row.facts).id for row in load(replica.disk, view, segment)}
    before = await stored.pages("/history?limit=3")
    while await replica.archive.read_ahead(replica.state):
        pass
    replica.disk.remove(name_of(segment))
    export = f"/api/v1/admin/export?what=bookings&{DECEMBER}"
    refused = await node.get(f"/api/v1/bookings/{min(lost & {each['id'] for each in before})}", stored.alice)
    assert refused.status == 503
    assert f"deskraft cluster give-up-segment {segment}" in (await refused.json())["detail"]

    for _ in range(2):
        answer = await node.post(PATH, {"segment": segment}, stored.admin)
        assert await answer.json() == {"segment": segment, "file": name_of(segment), "lost_rows": len(lost)}
    assert await stored.pages("/history?limit=3") == [each for each in before if each["id"] not in lost]
    exported = await stored.read(export, stored.admin)
    for each in before:
        answer = await node.get(f"/api/v1/bookings/{each['id']}", stored.alice)
        assert answer.status == (404 if each["id"] in lost else 200)
        assert not (each["id"] in lost and each["id"] in exported)
    await stored.read(f"/api/v1/admin/reports/bookings?{DECEMBER}", stored.admin)
    await stored.read(f"/api/v1/admin/reports/people?{DECEMBER}", stored.admin)
