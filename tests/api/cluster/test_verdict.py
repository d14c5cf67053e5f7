"""A node's verdict, as the cluster screen, the doctor and the alerts read it."""

import ssl
import time

import pytest
from msgspec.structs import replace

from deskraft.api.app import SERVICES
from deskraft.node.transport.certificates import Certificate, Certificates, Context
from deskraft.wire.cluster import ConditionView


async def verdict(node, token=None):
    return await (await node.get("/api/v1/cluster/verdict", token)).json()


async def metrics(node):
    return (await (await node.get("/metrics")).text()).splitlines()


@pytest.mark.parametrize(
    ("size", "state", "may_fail"), [(3, "healthy", 1), (2, "degraded", 0), (1, "degraded", 0)]
)
async def test_verdict_and_metrics_agree(node, monkeypatch, size, state, may_fail):
    status = node.replica.status()
    monkeypatch.setattr(node.replica, "status", lambda: replace(status, members=status.members[:size]))
    body = await verdict(node)
    assert (body["state"], body["may_fail"]) == (state, may_fail)
    lines = {f"deskraft_cluster_may_fail {may_fail}", f"deskraft_cluster_healthy {int(state == 'healthy')}"}
    assert lines <= set(await metrics(node))


async def test_verdict_shows_low_disk_only_to_administrators(node, monkeypatch):
    status = node.replica.status()
    status.members[1] = replace(status.members[1], disk_low=True)
    monkeypatch.setattr(node.replica, "status", lambda: status)
    assert (await verdict(node))["problems"] == []
    assert (await verdict(node, await node.admin()))["problems"] == [{"node_id": "n2", "kind": "disk-low"}]


async def test_full_disks_are_unavailable_for_every_caller(node, monkeypatch):
    statistics = replace(
        node.replica.statistics(), condition=ConditionView("n1", low_disks=2, disks_full=True)
    )
    monkeypatch.setattr(node.replica, "statistics", lambda: statistics)
    body = await verdict(node)
    assert (body["state"], body["may_fail"], body["problems"]) == ("unavailable", 0, [])
    assert (await (await node.get("/api/v1/cluster/diagnosis")).json())["condition"] == body["condition"]
    assert {"deskraft_cluster_healthy 0", "deskraft_cluster_may_fail 0"} <= set(await metrics(node))


async def test_time_ahead_is_in_verdict_diagnosis_and_metrics(node, monkeypatch):
    statistics = replace(node.replica.statistics(), time_ahead_seconds=7200)
    monkeypatch.setattr(node.replica, "statistics", lambda: statistics)
    body = await verdict(node)
    assert (body["state"], body["time_ahead_seconds"]) == ("degraded", 7200)
    assert (await (await node.get("/api/v1/cluster/diagnosis")).json())["time_ahead_seconds"] == 7200
    assert "deskraft_cluster_clock_ahead_seconds 7200" in await metrics(node)


@pytest.mark.parametrize(
    ("alarm", "state"), [("disagreement", "inconsistent"), ("clock_alarm", "unavailable")]
)
async def test_alarm_is_in_verdict_diagnosis_and_metrics(node, monkeypatch, alarm, state):
    statistics = replace(node.replica.statistics(), **{alarm: "the reason"})
    monkeypatch.setattr(node.replica, "statistics", lambda: statistics)
    body = await verdict(node)
    assert (body["state"], body["may_fail"], body[alarm]) == (state, 0, "the reason")
    assert (await (await node.get("/api/v1/cluster/diagnosis")).json())[alarm] == "the reason"
    lines = {"deskraft_cluster_healthy 0", f"deskraft_cluster_inconsistent {int(state == 'inconsistent')}"}
    assert lines <= set(await metrics(node))


def give_peer_certificate(node, *, days, authority_days=3_650):
    now = time.time()
    certificate = Certificate(
        setting="peer_tls",
        server=Context(ssl.PROTOCOL_TLS_SERVER),
        client=None,
        ends_at=now + days * 86_400,
        required=True,
        authority_ends_at=now + authority_days * 86_400,
    )
    node.client.app[SERVICES].certificates = Certificates(peers=certificate)


async def test_administrators_learn_of_a_certificate_two_weeks_before_it_expires(node):
    admin = await node.admin()
    give_peer_certificate(node, days=14.1)
    assert (await verdict(node, admin))["expiries"] == []
    give_peer_certificate(node, days=13.9)
    body = await verdict(node, admin)
    (expiry,) = body["expiries"]
    assert (expiry["node_id"], expiry["setting"], expiry["has_expired"]) == ("n1", "peer_tls", False)
    assert (body["state"], body["may_fail"]) == ("healthy", 1)
    assert f"the certificate of n1 expires on {expiry['ends_at'][:10]}" in body["summary"]
    assert body["summary"].endswith("renew it (docs/operating/runbook/certificate.md)")
    public = await verdict(node)
    assert (public["expiries"], public["summary"]) == ([], "Healthy: 3 of 3 nodes; one may fail")
    assert "deskraft_cluster_healthy 1" in await metrics(node)


@pytest.mark.parametrize(
    ("days", "authority_days", "words"),
    [(-1, 3_650, "the certificate of n1 expired on"), (200, -1, "the CA of n1 expired on")],
)
async def test_expiry_degrades_every_callers_verdict_but_node_stays_ready(node, days, authority_days, words):
    give_peer_certificate(node, days=days, authority_days=authority_days)
    body = await verdict(node)
    assert (body["state"], body["may_fail"]) == ("degraded", 1)
    assert words in body["summary"]
    assert "deskraft_cluster_healthy 0" in await metrics(node)
    assert (await node.get("/readyz")).status == 200
