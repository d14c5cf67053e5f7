"""Tests of the verdict on the first line of `deskraft cluster status`."""

from __future__ import annotations

from typing import Any

import msgspec
import pytest

from deskraft.client.cli.commands.cluster.verdict import verdict
from deskraft.client.cli.render import NodeView
from deskraft.client.doctor import Examined, Node, findings
from deskraft.client.models import Cluster, Diagnosis, Verdict
from deskraft.wire.cluster import ConditionView
from tests.client.fake import cluster


def views(
    size: int,
    *,
    down: str = "",
    learners: str = "",
    cut_off: str = "",
    firewalled: str = "",
    leader: str | None = "n1",
    admin: bool = False,
    **changes: dict[str, Any],
) -> list[NodeView]:
    """Build the responses of nodes n1 to n<size>. The strings list node ids, and `changes` overrides a node's fields."""
    node_ids = [f"n{number}" for number in range(1, size + 1)]
    responses = []
    for node_id in node_ids:
        if node_id in down + firewalled:
            responses.append(NodeView(node_id, None, "no connection"))
            continue
        body = cluster(node_id, node_ids, None if node_id in cut_off else leader)
        for member in body["members"]:
            peer_id = member["id"]
            role = "learner" if peer_id in learners else "leader" if peer_id == leader else "follower"
            reachable = peer_id == node_id or (peer_id not in down + cut_off and node_id not in cut_off)
            member |= {"reachable": reachable, "role": role if reachable else None}
            if admin:
                member["voter"] = peer_id not in learners
            if node_id == leader:
                member["match_index"] = 9
            if peer_id == node_id:
                body["role"] = role
        responses.append(NodeView(node_id, msgspec.convert(body | changes.get(node_id, {}), Cluster), None))
    return responses


NO_MAJORITY = "no majority, so nothing can be booked"
CASES = [
    (views(3), "Healthy: 3 of 3 nodes; one may fail"),
    (views(5), "Healthy: 5 of 5 nodes; two may fail"),
    (views(4), "Healthy: 4 of 4 nodes; one may fail"),
    (views(1), "Degraded: 1 of 1 node; none may fail"),
    (views(2), "Degraded: 2 of 2 nodes; none may fail"),
    (views(3, learners="n3"), "Degraded: 3 of 3 nodes (1 learner); no voter may fail"),
    (views(3, down="n3"), "Degraded: 2 of 3 nodes; none may fail; n3 is down"),
    (views(5, down="n5"), "Degraded: 4 of 5 nodes; one may fail; n5 is down"),
    (views(5, down="n4 n5", admin=True), "Degraded: 3 of 5 nodes; none may fail; n4 is down; n5 is down"),
    (
        views(5, down="n4 n5"),
        "Degraded: 3 of 5 nodes; none may fail, if n4 and n5 vote; n4 is down; n5 is down",
    ),
    (
        views(3, down="n2 n3", leader=None),
        f"Unavailable: 1 of 3 nodes; {NO_MAJORITY}; n2 is down; n3 is down",
    ),
    (views(3, down="n2 n3", admin=True), f"Unavailable: 1 of 3 nodes; {NO_MAJORITY}; n2 is down; n3 is down"),
    (views(3, leader=None), "Unavailable: 3 of 3 nodes; no leader, so nothing can be booked"),
    (views(3, down="n1"), "Unavailable: 2 of 3 nodes; no leader, so nothing can be booked; n1 is down"),
    (views(3, down="n1 n2 n3"), "Unknown: no node answers"),
    (views(5, learners="n4 n5"), "Healthy: 5 of 5 nodes (2 learners); one may fail"),
    (views(4, learners="n4", down="n3"), "Degraded: 3 of 4 nodes (1 learner); no voter may fail; n3 is down"),
    (
        views(4, learners="n4", down="n4", admin=True),
        "Degraded: 3 of 4 nodes (1 learner); one may fail; n4 is down",
    ),
    (views(4, learners="n4", down="n4"), "Degraded: 3 of 4 nodes; none may fail, if n4 votes; n4 is down"),
    (
        views(5, learners="n4 n5", down="n2 n3", leader=None),
        f"Unavailable: 3 of 5 nodes (2 learners); {NO_MAJORITY}; n2 is down; n3 is down",
    ),
    (
        views(4, learners="n4", down="n3 n4"),
        "Uncertain: 2 of 4 nodes; n1 has a majority only if learners are among the missing nodes; n3 is down; n4 is down",
    ),
    (views(3, cut_off="n3"), "Degraded: 2 of 3 nodes; none may fail; n3 is cut off from the leader"),
    (
        views(3, leader="n2", cut_off="n1", n1={"role": "leader", "leader_id": "n1", "term": 2}),
        "Degraded: 2 of 3 nodes; none may fail; n1 is cut off from the leader",
    ),
    (
        views(3, firewalled="n1"),
        "Degraded: 3 of 3 nodes; one may fail; n1 answers its peers but not this command",
    ),
    (views(3, n2={"commit_index": 500}), "Healthy: 3 of 3 nodes; one may fail"),
    (views(3, n2={"commit_index": 5009}), "Degraded: 3 of 3 nodes; one may fail; n2 is 5,000 entries behind"),
    (views(3, n3={"digest": "ff00"}), "Inconsistent: digests differ at index 9: n1 and n3"),
    (views(3, n2={"role": "leader"}), "Inconsistent: two leaders in term 3: n1 and n2"),
]


@pytest.mark.parametrize(("responses", "line"), CASES, ids=[line for _, line in CASES])
def test_verdict_describes_cluster(responses: list[NodeView], line: str) -> None:
    assert str(verdict(responses)) == line
    assert verdict(responses).state == line.partition(":")[0].lower()
    may_fail = {"one may fail": 1, "two may fail": 2}
    assert verdict(responses).may_fail == sum(may_fail.get(fact, 0) for fact in line.split("; "))


@pytest.mark.parametrize(("responses", "line"), CASES, ids=[line for _, line in CASES])
def test_doctor_has_findings_unless_verdict_is_healthy(responses, line):
    nodes = {view.server: Node(view.server, view.answer, None, view.error or "") for view in responses}
    assert bool(findings(Examined(nodes))) != line.startswith("Healthy")


@pytest.mark.parametrize(
    ("fields", "problem"),
    [
        ({"match_index": 9}, "one may fail; n3 is 2,000 entries behind"),
        ({"disk_low": True}, "none may fail; n3 is low on disk space"),
    ],
)
def test_problem_reported_by_leader_degrades_verdict(fields: dict[str, Any], problem: str) -> None:
    members = cluster("n1", ["n1", "n2", "n3"])["members"]
    members[2] |= fields
    responses = views(3, n1={"members": members, "commit_index": 2009, "applied_index": 2009})
    assert str(verdict(responses)) == f"Degraded: 3 of 3 nodes; {problem}"


def own_verdict(node_id: str, **faults: Any) -> Verdict:
    return Verdict("unknown", 0, "", condition=ConditionView(node_id, **faults))


NO_LINK = "n2 has no working link to n3; n3 has no working link to n2"
NO_ZONE = "lacks the time zone of a space"


@pytest.mark.parametrize(
    ("size", "faults", "state", "text"),
    [
        (3, {"broken_links": [["n2", "n3"]]}, "degraded", f"none may fail; {NO_LINK}"),
        (5, {"broken_links": [["n2", "n3"]]}, "degraded", f"one may fail; {NO_LINK}"),
        (3, {"broken_links": [["n1", "n3"]]}, "degraded", "none may fail; n3 is cut off from the leader"),
        (3, {"slow_links": [["n2", "n3"]]}, "degraded", "none may fail; n2 reaches n3 too slowly"),
        (3, {"not_serving": ["n2"]}, "degraded", "none may fail; n2 runs but fails requests"),
        (3, {"not_serving": ["n1", "n2", "n3"]}, "unavailable", "requests fail on every node"),
        (3, {"wrong_clocks": ["n2"]}, "degraded", "one may fail; n2 has a wrong clock"),
        (3, {"lacking_time_zones": ["n2"]}, "degraded", f"one may fail; n2 {NO_ZONE}"),
        (3, {"lacking_time_zones": ["n2", "n3"]}, "degraded", f"none may fail; n2 {NO_ZONE}"),
        (5, {"low_disks": 1}, "degraded", "one may fail; a node is low on disk space"),
        (3, {"low_disks": 2, "disks_full": True}, "unavailable", "the disks are full"),
    ],
)
def test_half_failure_is_in_the_verdict_and_is_a_fault_for_the_doctor(size, faults, state, text):
    responses, own = views(size), own_verdict("n1", **faults)
    result = verdict(responses, [own])
    assert (result.state, text in result.summary) == (state, True), result.summary
    faultless = Diagnosis(
        "n1", 0, 9, 65_536, 9, 1 << 40, 9, 0, 0, "", [], [], 1, [], "", condition=own.condition
    )
    found = findings(Examined({"n1": Node("n1", responses[0].answer, faultless)}))
    assert found[0].level == "fault"
    assert any(finding.about == "spare" for finding in found) == ("none may fail" in text)


def test_follower_reports_full_disks_for_a_leader_without_a_condition():
    assert verdict(views(3), [own_verdict("n2", low_disks=3, disks_full=True)]).state == "unavailable"


def test_recovered_node_is_healthy_before_its_next_heartbeat():
    assert verdict(views(3), [own_verdict("n1", not_serving=["n2"]), own_verdict("n2")]).state == "healthy"


def test_broken_link_of_a_node_without_a_condition_is_read_from_its_status():
    members = cluster("n2", ["n1", "n2", "n3"])["members"]
    members[2]["reachable"] = False
    assert (
        str(verdict(views(3, n2={"members": members}))) == f"Degraded: 3 of 3 nodes; none may fail; {NO_LINK}"
    )
