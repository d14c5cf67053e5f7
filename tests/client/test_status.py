"""What `deskraft cluster status` and `members` tell people and scripts."""

import json

import pytest

from deskraft.demo import launcher
from tests.client.conftest import node_in_thread
from tests.client.fake import cluster, free_url, ok, problem, tokens


def test_check_fails_without_a_spare_node_and_plain_status_does_not(shell):
    result = shell("cluster", "status", "--check", "--json")
    assert (result.exit_code, json.loads(result.stdout)["state"]) == (1, "degraded")
    result = shell("cluster", "status")
    assert (result.exit_code, "deskraft cluster add" in result.stdout) == (0, True)
    assert shell("cluster", "status", "--check", "--watch").exit_code == 2


def test_status_renews_an_expired_session_to_see_votes_and_disks(shell, node):
    node.on("POST /api/v1/auth/login", tokens("one", expires_in=0))
    node.on("POST /api/v1/auth/refresh", tokens("two"))
    shell("login", "admin")
    shell("cluster", "status")
    assert "Bearer access-two" in {
        seen.headers.get("authorization") for seen in node.asked("GET /api/v1/cluster")
    }


def test_state_is_unknown_if_no_node_answers(shell):
    result = shell("cluster", "status", "--check", "--json", DESKRAFT_SERVER=free_url())
    assert (result.exit_code, json.loads(result.stdout)["state"]) == (3, "unknown")


def test_removed_node_has_no_row_under_healthy(shell, trio):
    removed = free_url()
    result = shell("cluster", "status", "--check", DESKRAFT_SERVER=f"{removed},{trio[0].url}")
    assert result.exit_code == 0
    assert "no answer" not in result.stdout
    assert f"No answer from {removed}" in result.stdout


def test_silent_proxy_is_not_called_a_wrong_address(shell, trio):
    result = shell("cluster", "status", DESKRAFT_SERVER=f"{free_url()},{trio[0].url}", COLUMNS="200")
    assert "Unless that is your proxy, update DESKRAFT_SERVER" in result.stdout


def test_alarm_of_the_node_that_answered_through_a_proxy_fails_the_check(shell, trio):
    healthy = {"state": "healthy", "may_fail": 1, "summary": ""}
    alarm = healthy | {"state": "inconsistent", "disagreement": "rows differ"}
    trio[0].on("GET /api/v1/cluster/verdict", ok(alarm))
    apis = [fake.url.removeprefix("http://") for fake in trio]
    with node_in_thread() as proxy:
        # The proxy sends the first request to n1, and the second to another node.
        proxy.on("GET /api/v1/cluster", ok(cluster("n1", apis)))
        proxy.on("GET /api/v1/cluster/verdict", ok(healthy))
        result = shell("cluster", "status", "--check", "--json", DESKRAFT_SERVER=proxy.url)
    assert (result.exit_code, json.loads(result.stdout)["state"]) == (1, "inconsistent")


def test_status_names_the_gap_in_time_and_the_remedy(shell, trio):
    ahead = {"state": "degraded", "may_fail": 1, "summary": "", "time_ahead_seconds": 30 * 86_400}
    trio[1].on("GET /api/v1/cluster/verdict", ok(ahead))
    for options in ([], ["--json"]):
        result = shell("cluster", "status", "--check", *options, COLUMNS="200")
        assert result.exit_code == 1
        assert "30 days ahead" in result.stdout
        assert "restore a backup" in result.stdout


@pytest.mark.parametrize(
    ("alarm", "state", "warnings"),
    [("disagreement", "inconsistent", []), ("clock_alarm", "unavailable", ["the reason"])],
)
def test_alarm_of_one_node_fails_the_check(shell, trio, alarm, state, warnings):
    own_verdict = {"state": state, "may_fail": 0, "summary": "", alarm: "the reason"}
    trio[1].on("GET /api/v1/cluster/verdict", ok(own_verdict))
    result = shell("cluster", "status", "--check", "--json")
    report = json.loads(result.stdout)
    assert (result.exit_code, report["state"], report["warnings"]) == (1, state, warnings)
    assert report[alarm] == "the reason"
    assert "the reason" in report["summary"]


def test_demo_reports_the_gap_in_time_once(node, capsys, monkeypatch):
    monkeypatch.setattr(launcher, "TIME_CHECK_SECONDS", 0.0)
    healthy = {"state": "healthy", "may_fail": 1, "summary": ""}
    node.on("GET /api/v1/cluster/verdict", ok(healthy), ok(healthy | {"time_ahead_seconds": 7200}))
    watch = launcher.TimeWatch([free_url(), node.url])
    for _ in range(3):
        watch.check()
    gap, remedy = capsys.readouterr().out.splitlines()
    assert "2 hours ahead" in gap
    assert "--fresh" in remedy


def test_members_shows_lag_when_a_follower_answers(shell, trio):
    status = cluster("n1", [fake.url.removeprefix("http://") for fake in trio])
    for member, match_index in zip(status["members"], (9, 9, 4), strict=True):
        member["match_index"] = match_index
    trio[0].on("GET /api/v1/cluster", ok(status))
    command = ("cluster", "members", "--server", trio[1].url)
    assert [line.split()[-1] for line in shell(*command).stdout.splitlines()[:4]] == ["Lag", "0", "0", "5"]
    assert [member["lag"] for member in json.loads(shell(*command, "--json").stdout)["members"]] == [0, 0, 5]


@pytest.mark.parametrize("command", ["cluster status", "cluster members", "cluster doctor", "login ada"])
def test_missing_https_is_reported_with_the_right_url(shell, node, command):
    node.on("GET /api/v1/cluster", problem(421, "https-only"))
    address = node.url.removeprefix("http://")
    result = shell(*command.split(), "--server", address)
    assert result.exit_code == 3
    assert f"use https://{address}" in result.stderr


def test_caller_behind_a_tunnel_sees_each_node_once_and_what_the_cluster_says(shell, node):
    status = cluster("n2", [free_url().removeprefix("http://") for _ in range(3)])
    for member, role in zip(status["members"], ("leader", "follower", "follower"), strict=True):
        member["role"] = role
    node.on("GET /api/v1/cluster", ok(status))
    result = shell("cluster", "status", "--check", COLUMNS="200")
    rows = sorted(line for line in result.stdout.splitlines() if line.startswith("n"))
    assert [(row[:2], "★ leader" in row) for row in rows] == [("n1", True), ("n2", False), ("n3", False)]
    assert "The cluster says: Healthy: 3 of 3 nodes; one may fail" in result.stdout
    assert "cannot reach n1 and n3" in result.stdout
    assert result.exit_code == 1
    report = json.loads(shell("cluster", "status", "--json").stdout)
    assert (len(report["nodes"]), report["may_fail"], report["cluster_says"][:7]) == (3, 1, "Healthy")
    found = json.loads(shell("cluster", "doctor", "--json").stdout)["findings"]
    assert {finding["about"] for finding in found} == {"address"}


def test_status_passes_on_own_reasons_and_refusals(shell, trio):
    refusal = {"node_id": "n3", "peer_id": "n2", "kind": "other-disk", "reason": "why", "seconds_ago": 0}
    condition = {"node_id": "n2", "not_ready": "it is busy", "link_failures": [refusal]}
    own_verdict = {"state": "degraded", "may_fail": 0, "summary": "", "condition": condition}
    trio[1].on("GET /api/v1/cluster/verdict", ok(own_verdict))
    reasons = ["n3 is refused by n2: why", "n2 is not ready: it is busy"]
    assert json.loads(shell("cluster", "status", "--json").stdout)["reasons"] == reasons
    assert "\n".join(reasons) in shell("cluster", "status").stdout


@pytest.mark.parametrize(("has_expired", "state", "checked"), [(False, "healthy", 0), (True, "degraded", 1)])
def test_status_combines_the_nodes_certificates_and_fails_only_after_expiry(
    shell, trio, has_expired, state, checked
):
    for number in (2, 3):
        expiries = [
            {
                "node_id": f"n{number}",
                "setting": setting,
                "ends_at": "2028-02-05T06:40:00Z",
                "has_expired": has_expired,
            }
            for setting in ("tls", "peer_tls")
        ]
        own = {"state": state, "may_fail": 1, "summary": "", "expiries": expiries}
        trio[number - 1].on("GET /api/v1/cluster/verdict", ok(own))
    result = shell("cluster", "status", COLUMNS="200")
    verb = "expired" if has_expired else "expire"
    assert result.exit_code == 0
    assert result.stdout.splitlines()[0].rstrip() == (
        f"{state.capitalize()}: 3 of 3 nodes; one may fail; the certificates of n2 and n3 {verb} on "
        "2028-02-05 06:40 UTC: renew them (docs/operating/runbook/certificate.md)"
    )
    assert "cluster add" not in result.stdout
    result = shell("cluster", "status", "--check", "--json")
    body = json.loads(result.stdout)
    assert (result.exit_code, body["state"], body["may_fail"]) == (checked, state, 1)
    assert (len(body["expiries"]), bool(body["warnings"])) == (4, has_expired)
