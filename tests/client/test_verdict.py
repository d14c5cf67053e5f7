"""Tests of the verdict on the first line of `deskraft cluster status`."""

from typing import Any

import click
import msgspec
import pytest

from deskraft.client.cli.commands.cluster.status import Report
from deskraft.client.cli.commands.cluster.verdict import verdict
from deskraft.client.cli.render import NodeView
from deskraft.client.doctor import Examined, Node, findings
from deskraft.client.models import Cluster, Diagnosis, Verdict
from deskraft.wire.cluster import ConditionView, LinkFailureView
from deskraft.wire.survey import Survey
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
        views(3, down="n1", cut_off="n2"),
        f"Unavailable: 1 of 3 nodes; {NO_MAJORITY}; n1 is down; n2 is cut off",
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


@pytest.mark.parametrize(("reachable", "leader_id"), [(True, None), (True, "n1"), (False, "n2")])
def test_lag_of_a_node_that_has_not_answered_the_new_leader_comes_from_its_own_status(reachable, leader_id):
    members = cluster("n1", ["n1", "n2", "n3"])["members"]
    members[2] |= {"match_index": 0, "reachable": reachable}
    responses = views(
        3,
        n1={"members": members, "commit_index": 717, "applied_index": 717},
        n3={"leader_id": leader_id, "commit_index": 716, "applied_index": 716},
    )
    survey = Survey(view.answer for view in responses)
    assert survey.lag(survey.members[2]) == 1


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
        (3, {"leader_losses": 3}, "degraded", "none may fail; the leader was lost 3 times"),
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
    assert any(finding.about in ("spare", "leader") for finding in found) == ("none may fail" in text)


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


def failure(node_id, peer_id, kind, seconds_ago=0):
    return LinkFailureView(node_id, peer_id, kind, f"<{kind}>", seconds_ago)


def advice(responses, failures=(), **not_ready):
    """Return the doctor's findings as one text. Each node that answers reports the failures of its own links."""
    nodes = {}
    for view in responses:
        own = [link for link in failures if view.server in (link.node_id, link.peer_id)]
        reported = own_verdict(view.server, link_failures=own, not_ready=not_ready.get(view.server, ""))
        nodes[view.server] = Node(view.server, view.answer, None, view.error or "", view.answer and reported)
    return "\n".join(f"{found.member}: {found.found}. {found.fix}" for found in findings(Examined(nodes)))


def mutual(kind):
    return [failure(*ends, kind) for peer_id in ("n1", "n2") for ends in (("n3", peer_id), (peer_id, "n3"))]


@pytest.mark.parametrize(
    "kind", ["other-founding", "other-rules", "certificate", "closed", "of-a-later-release"]
)
def test_mutual_refusal_is_one_finding_against_the_odd_node_without_advice_about_ports(kind):
    text = advice(views(3, cut_off="n3"), mutual(kind))
    assert text.startswith(f"n3: is refused by n1 and n2: <{kind}>")
    assert (text.count("refused by"), "Open" in text, "Start n3" in text) == (1, False, False)


def test_term_of_a_node_with_other_data_does_not_hide_the_leader():
    own_verdicts = [own_verdict("n1", link_failures=mutual("other-founding"))]
    result = verdict(views(3, cut_off="n3", n3={"term": 9, "digest": "ff00"}), own_verdicts)
    assert str(result) == "Degraded: 2 of 3 nodes; none may fail; n3 is cut off from the leader"


def test_precise_refusal_replaces_the_closed_handshake():
    text = advice(views(3, cut_off="n3"), [*mutual("closed"), failure("n1", "n3", "no-tls")])
    assert "n1: is refused by n3: <no-tls>" in text and "n3: is refused by n2: <closed>" in text


def test_last_refusal_explains_a_stopped_node():
    text = advice(views(3, down="n3"), [failure("n3", "n1", "other-disk", seconds_ago=600)])
    assert "n3: was last refused by n1: <other-disk>" in text and "port" not in text


@pytest.mark.parametrize(("down", "lost"), [("n3", "n3"), ("n2 n3", "n2 n3"), ("n2 n3", "n3")])
def test_doctor_advises_replacing_a_disk_only_while_a_majority_is_up(down, lost):
    failures = [failure(node_id, "n1", "other-disk") for node_id in lost.split()]
    text = advice(views(3, down=down), failures)
    has_majority = down == "n3"
    assert ("cluster replace" in text, "cluster recover" in text) == (has_majority, not has_majority)


def test_tunnel_that_closes_connections_to_a_stopped_node_is_no_refusal():
    assert "refused" not in advice(views(3, down="n3"), mutual("closed"))


def test_doctor_advises_about_ports_only_if_no_connection_is_made():
    responses = views(3, cut_off="n3")
    assert "Open" not in advice(responses)
    text = advice(responses, [failure("n1", "n3", "no-connection"), failure("n3", "n1", "other-disk", 600)])
    assert "n1: cannot connect to n3" in text and "Open the raft port of n3 to n1" in text
    assert "refused" not in text


def test_doctor_names_the_mtu_in_every_phase_of_a_stalling_connection():
    assert "MTU" in advice(views(3, cut_off="n3"))
    assert "MTU" in advice(views(3, cut_off="n3"), n3="this node is catching up from n1")
    redialled = {
        view.server: Node(view.server, view.answer, verdict=own_verdict(view.server, not_serving=["n3"]))
        for view in views(3)
    }
    fault = findings(Examined(redialled))[0]
    assert (fault.level, fault.member, "MTU" in fault.fix) == ("fault", "n3", True)


def test_own_reason_of_a_silent_node_replaces_advice_about_its_links():
    text = advice(views(3, cut_off="n3"), n3="this node is installing a snapshot")
    assert text.startswith("n3: is not ready: this node is installing a snapshot")
    assert "n1" not in text


def test_learner_that_fetches_the_state_is_neither_cut_off_nor_to_be_started():
    responses, reason = views(3, learners="n3", cut_off="n3", admin=True), "this node is fetching"
    assert verdict(responses, [own_verdict("n3", not_ready=reason)]).summary.endswith("; n3 is not ready")
    assert "Start" not in advice(responses, n3=reason)


def test_node_with_an_expired_certificate_is_not_taken_for_a_closed_port():
    responses = views(3, firewalled="n3")
    responses[2] = NodeView("http://n3", None, "its certificate is not trusted (certificate has expired)")
    with click.Context(click.Command("status")):
        last_line = Report(responses, verdict(responses)).picture().renderables[-1].plain
    for text in (last_line, advice(responses)):
        assert "docs/operating/runbook/certificate.md" in text
        assert "ports" not in text


def test_peer_that_is_refused_for_an_expired_certificate_gets_the_runbook_page():
    reason = "its certificate is not valid (certificate has expired)"
    failures = [LinkFailureView("n3", peer_id, "certificate", reason, 0) for peer_id in ("n1", "n2")]
    assert "docs/operating/runbook/certificate.md" in advice(views(3, cut_off="n3"), failures)
