"""Tests of the `deskraft cluster` commands that change the cluster: requests, output, waiting and exit codes."""

import json
import re
import tomllib
from pathlib import Path
from types import SimpleNamespace

import pytest
from click.testing import CliRunner

from deskraft.client._async_client import Client
from deskraft.client.cli.commands.cluster import indexing
from deskraft.client.cli.commands.cluster import members as operating
from deskraft.console import main
from deskraft.statemachine.versions import VERSION, VERSIONS
from scripts.tools.cluster.cluster import ROOT
from tests.client.fake import FakeNode, cluster, free_url, ok, problem, voting_cluster
from tests.client.support.shell import Shell

MEMBERS = "/api/v1/cluster/members"
DONE = ok({"configuration_index": 57, "changed": True})
SO_ALREADY = ok({"configuration_index": 57, "changed": False})
ADD = ("add", "n4", "--raft", "h4:7001", "--api", "h4:8001")


@pytest.fixture
def deskraft(shell: Shell, node: FakeNode, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Shell:
    """Return a CLI runner logged in as the administrator, with shortened timeouts and polling intervals."""
    monkeypatch.chdir(tmp_path)  # The commands look for cluster.yml in the working directory.
    monkeypatch.setattr(operating, "PENDING_SECONDS", 0.05)
    monkeypatch.setattr(operating, "ASK_AGAIN_SECONDS", 0.01)
    monkeypatch.setattr(operating, "SNAPSHOT_SECONDS", 0.05)
    node.on("GET /api/v1/cluster", ok(voting_cluster("n1", [node.url.removeprefix("http://")])))
    assert shell("login", "admin").exit_code == 0
    return shell


def test_adding_member_prints_command_that_starts_new_node(deskraft: Shell, node: FakeNode) -> None:
    node.on(f"POST {MEMBERS}", DONE)
    result = deskraft("cluster", *ADD)
    assert result.exit_code == 0
    lines = result.stdout.splitlines()
    assert lines[0] == "Added n4, a learner until it has caught up."
    start = f"deskraft node --join {node.url} --id n4 --raft h4:7001 --api h4:8001 --data-dir DIR --secret-file FILE"
    assert lines[2].strip() == f"{start} --config cluster.yml"
    asked = node.asked(f"POST {MEMBERS}")[0]
    assert asked.body == {"id": "n4", "raft": "h4:7001", "api": "h4:8001"}
    assert asked.headers["authorization"] == "Bearer access-one"
    node.on(f"POST {MEMBERS}", SO_ALREADY)
    assert deskraft("cluster", *ADD).stdout.startswith("n4 is in the cluster already.\n")
    body = json.loads(deskraft("cluster", *ADD, "--json").stdout)
    assert body == {"configuration_index": 57, "changed": False}


@pytest.mark.parametrize(
    ("options", "raft", "api"),
    [
        ("--host h4", "h4:7001", "h4:8001"),
        ("--host h4:80:70", "h4:70", "h4:80"),
        ("--host fd00::4", "[fd00::4]:7001", "[fd00::4]:8001"),
        ("--host [fd00::4]:80", "[fd00::4]:7001", "[fd00::4]:80"),
        ("--host 127.0.0.1:8004", "127.0.0.1:7002", "127.0.0.1:8004"),
        ("--raft inner --api outer", "inner:7001", "outer:8001"),
        ("--host outer --raft inner:70", "inner:70", "outer:8001"),
    ],
)
def test_add_completes_bare_hosts_with_default_ports(deskraft, node, options, raft, api):
    node.on(f"POST {MEMBERS}", DONE)
    assert deskraft("cluster", "add", "n4", *options.split()).exit_code == 0
    assert node.asked(f"POST {MEMBERS}")[0].body == {"id": "n4", "raft": raft, "api": api}


def test_repeated_add_keeps_the_raft_port(deskraft, node):
    node.on(f"POST {MEMBERS}", SO_ALREADY)
    deskraft("cluster", "add", "n1", "--host", "127.0.0.1")
    assert node.asked(f"POST {MEMBERS}")[0].body["raft"] == "127.0.0.1:7001"


def test_remove_says_what_remains_before_it_asks(deskraft, trio, monkeypatch):
    monkeypatch.setattr(operating, "_on_a_terminal", lambda: True)
    remains, question, *_ = deskraft("cluster", "remove", "n3", typed="n\n").stderr.splitlines()
    assert remains.startswith("Without n3, 2 voters remain: n1, n2; none may fail. Add nodes")
    assert question.startswith("Remove n3?")


def test_promote_waits_until_learner_has_caught_up(deskraft: Shell, node: FakeNode) -> None:
    """Each new reason for waiting is printed once. On timeout, the last refusal is printed."""
    behind = problem(409, "not-caught-up", detail="n4 is 700 entries behind")
    node.on(f"POST {MEMBERS}/n4/promote", behind, behind, problem(409, "change-pending"), DONE)
    result = deskraft("cluster", "promote", "n4")
    assert (result.exit_code, result.stdout) == (0, "n4 votes.\n")
    assert result.stderr.splitlines() == ["Waiting: n4 is 700 entries behind", "Waiting: (change-pending)"]
    node.on(f"POST {MEMBERS}/n4/promote", behind)
    result = deskraft("cluster", "promote", "n4", "--wait", "0.05")
    assert result.exit_code == 1
    assert result.stderr.splitlines()[-2] == "Refused: n4 is 700 entries behind"
    assert "cluster status --watch" in result.stderr.splitlines()[-1]
    node.on(f"POST {MEMBERS}/n4/promote", SO_ALREADY)
    assert deskraft("cluster", "promote", "n4").stdout == "n4 votes already.\n"


def test_removing_member_reports_success_or_rejection_that_protects_quorum(
    deskraft: Shell, node: FakeNode
) -> None:
    node.on(f"DELETE {MEMBERS}/n1", DONE)
    result = deskraft("cluster", "remove", "n1")
    assert (result.exit_code, result.stdout) == (0, "Removed n1; the node stops by itself.\n")
    node.on(f"DELETE {MEMBERS}/n1", problem(409, "would-lose-quorum"))
    result = deskraft("cluster", "remove", "n1")
    assert (result.exit_code, "Start the voters" in result.stderr) == (1, True)


def test_remove_succeeds_when_retry_finds_member_gone(deskraft: Shell, node: FakeNode) -> None:
    """n1 was a member when the command started, so a 404 on retry means success. For n9, never a member, a 404 is an error."""
    node.on(f"DELETE {MEMBERS}/n1", problem(503, "outcome-unknown"), problem(404, "unknown-member"))
    result = deskraft("cluster", "remove", "n1")
    assert (result.exit_code, result.stdout) == (0, "Removed n1; the node stops by itself.\n")
    node.on(f"DELETE {MEMBERS}/n9", problem(404, "unknown-member"))
    result = deskraft("cluster", "remove", "n9")
    assert (result.exit_code, "deskraft cluster members" in result.stderr) == (1, True)


@pytest.mark.slow
def test_remove_and_replace_ask_for_confirmation_on_terminal(
    deskraft: Shell, node: FakeNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(operating, "_on_a_terminal", lambda: True)
    for command, call in (("remove", f"DELETE {MEMBERS}/n1"), ("replace", f"POST {MEMBERS}/n1/replace")):
        node.on(call, DONE)
        result = deskraft("cluster", command, "n1", typed="n\n")
        assert (result.exit_code, node.asked(call)) == (1, [])
        assert deskraft("cluster", command, "n1", typed="y\n").exit_code == 0
        assert deskraft("cluster", command, "n1", "--yes").exit_code == 0
        assert len(node.asked(call)) == 2


def test_replacing_member_sends_incarnation_id_of_its_old_disk(deskraft: Shell, node: FakeNode) -> None:
    """Naming the incarnation prevents a retry after a lost response from replacing the new disk."""
    reported = cluster("n1", [node.url.removeprefix("http://")])
    reported["members"][0] |= {"incarnation": "d1", "voter": True}
    node.on("GET /api/v1/cluster", ok(reported))
    node.on(f"POST {MEMBERS}/n1/replace", DONE)
    result = deskraft("cluster", "replace", "n1")
    assert (result.exit_code, "with an empty folder" in result.stdout) == (0, True)
    assert node.asked(f"POST {MEMBERS}/n1/replace")[0].body == {"incarnation": "d1"}
    node.on(f"POST {MEMBERS}/n1/replace", SO_ALREADY)
    assert deskraft("cluster", "replace", "n1").stdout.startswith("Nothing to do")


@pytest.mark.parametrize("command", ["remove", "replace"])
def test_removing_or_replacing_member_waits_until_others_have_indexed_their_archive(
    deskraft, node, monkeypatch, command
):
    states = [True, True, False]

    async def diagnosis(_client, url):
        assert url == node.url and not node.asked(call)
        return SimpleNamespace(is_indexing=states.pop(0), archive_indexed_rows=5, archive_rows=9)

    monkeypatch.setattr(Client, "diagnosis", diagnosis)
    monkeypatch.setattr(indexing, "ASK_AGAIN_SECONDS", 0.0)
    call = f"DELETE {MEMBERS}/n2" if command == "remove" else f"POST {MEMBERS}/n2/replace"
    node.on(
        "GET /api/v1/cluster",
        ok(voting_cluster("n1", [url.removeprefix("http://") for url in (node.url, free_url())])),
    )
    node.on(call, DONE)
    result = deskraft("cluster", command, "n2")
    assert (result.exit_code, result.stderr.count("Waiting: n1 has indexed 5 of 9")) == (0, 2)
    assert deskraft("cluster", command, "n2", "--no-wait").exit_code == 0


def test_declaring_archive_segment_lost_requires_yes_option(deskraft, node):
    call = "POST /api/v1/cluster/archive/give-up"
    node.on(call, ok({"segment": 7, "file": "archive-00000007.arc", "lost_rows": 12}))
    assert (deskraft("cluster", "give-up-segment", "7").exit_code, node.asked(call)) == (2, [])
    result = deskraft("cluster", "give-up-segment", "7", "--yes")
    assert result.stdout.startswith("archive-00000007.arc is given up: 12 past bookings")
    assert node.asked(call)[0].body == {"segment": 7, "force": False}


@pytest.mark.slow
def test_moving_member_removes_it_and_adds_it_at_new_addresses(deskraft: Shell, node: FakeNode) -> None:
    """Moving to the current addresses does nothing, and an address of another member is rejected."""
    gone = free_url().removeprefix("http://")
    members = [node.url.removeprefix("http://"), gone]
    node.on("GET /api/v1/cluster", ok(voting_cluster("n1", members)))
    node.on(f"DELETE {MEMBERS}/n2", DONE)
    node.on(f"POST {MEMBERS}", DONE)
    result = deskraft("cluster", "move", "n2", "--raft", "h2:7001", "--api", "h2:8001")
    assert (
        result.exit_code == 0 and "n2 is now registered at h2:7001 (peers) and h2:8001 (API)" in result.stdout
    )
    assert node.asked(f"DELETE {MEMBERS}/n2")[0].query == {"moves_to": "h2:7001,h2:8001"}
    assert node.asked(f"POST {MEMBERS}")[0].body == {"id": "n2", "raft": "h2:7001", "api": "h2:8001"}
    result = deskraft("cluster", "move", "n2", "--raft", "127.0.0.1:7002", "--api", gone)
    assert (result.exit_code, result.stdout.splitlines()[0]) == (0, "n2 has these addresses already.")
    result = deskraft("cluster", "move", "n2", "--raft", "127.0.0.1:7001", "--api", "h2:8001")
    assert result.exit_code == 2 and "127.0.0.1:7001 belongs to n1" in result.stderr
    assert len(node.asked(f"DELETE {MEMBERS}/n2")) == 1


def test_move_does_not_re_add_node_that_is_still_running(
    deskraft: Shell, node: FakeNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(operating, "STOP_SECONDS", 0.05)
    node.on(f"DELETE {MEMBERS}/n1", DONE)
    result = deskraft("cluster", "move", "n1", "--raft", "h1:7001", "--api", "h1:8001")
    assert result.exit_code == 2 and "still runs" in result.stderr and not node.asked(f"POST {MEMBERS}")


def test_transfer_sends_optional_target_and_prints_new_leader(deskraft: Shell, node: FakeNode) -> None:
    node.on("POST /api/v1/cluster/transfer", ok({"leader_id": "n2"}))
    assert deskraft("cluster", "transfer", "n2").stdout == "n2 leads.\n"
    assert node.asked("POST /api/v1/cluster/transfer")[-1].body == {"to": "n2"}
    assert json.loads(deskraft("cluster", "transfer", "--json").stdout) == {"leader_id": "n2"}
    assert node.asked("POST /api/v1/cluster/transfer")[-1].body == {}
    node.on("POST /api/v1/cluster/transfer", problem(409, "not-caught-up"))
    assert deskraft("cluster", "transfer", "n2").exit_code == 1


@pytest.mark.parametrize("code", ["unavailable", "outcome-unknown"])
def test_failed_transfer_names_a_slow_leader_as_a_cause(deskraft, node, monkeypatch, code):
    monkeypatch.setattr("deskraft.client._transport.FIRST_PAUSE_SECONDS", 60)  # No second attempt fits.
    node.on("POST /api/v1/cluster/transfer", problem(503, code))
    result = deskraft("cluster", "transfer")
    assert result.exit_code == 3
    assert "The leader's line may be too slow for this request" in result.stderr
    assert ("--key" in result.stderr) == (code == "outcome-unknown")


def test_snapshot_is_requested_from_every_node_and_failures_are_reported(
    deskraft: Shell, node: FakeNode
) -> None:
    dead = free_url().removeprefix("http://")
    node.on("GET /api/v1/cluster", ok(cluster("n1", [node.url.removeprefix("http://"), dead])))
    call = "POST /api/v1/cluster/snapshot"
    node.on(call, problem(503, "unavailable"), ok({"node_id": "n1", "index": 47}))
    result = deskraft("cluster", "snapshot")
    assert (result.exit_code, result.stdout) == (3, "n1: snapshot at entry 47\n"), "n2 has written none"
    assert len({seen.headers["idempotency-key"] for seen in node.asked(call)}) == 1, (
        "one request, asked twice"
    )
    assert f"http://{dead}: no connection" in result.stderr
    body = json.loads(deskraft("cluster", "snapshot", "--json").stdout)
    assert body["snapshots"] == [{"node_id": "n1", "index": 47}]
    node.on(call, problem(503, "unavailable"))
    assert deskraft("cluster", "snapshot").exit_code == 3
    node.on(call, problem(507, "no-room"))
    asked = len(node.asked(call))
    assert deskraft("cluster", "snapshot").exit_code == 3
    assert len(node.asked(call)) == asked + 1, "room does not come by asking again"
    node.on(call, problem(403, "forbidden"))
    result = deskraft("cluster", "snapshot")
    assert (result.exit_code, "deskraft login admin" in result.stderr) == (1, True)


@pytest.mark.parametrize("not_ready", ["this node is fetching the cluster's state from n2", ""])
def test_snapshot_waits_for_writing_node_but_not_for_unready_one(deskraft, node, monkeypatch, not_ready):
    monkeypatch.setattr(operating, "SNAPSHOT_SECONDS", 60)
    monkeypatch.setattr(operating, "UNREADY_SECONDS", 0)
    condition = {"node_id": "n1", "not_ready": not_ready}
    verdict = {"state": "degraded", "may_fail": 0, "summary": "", "condition": condition}
    node.on("GET /api/v1/cluster/verdict", ok(verdict))
    unavailable = [problem(503, "unavailable")] * 3
    node.on("POST /api/v1/cluster/snapshot", *unavailable, ok({"node_id": "n1", "index": 47}))
    result = deskraft("cluster", "snapshot")
    assert result.exit_code == (3 if not_ready else 0)
    assert not_ready in result.stderr


@pytest.mark.slow
def test_reload_applies_to_all_members_or_one(deskraft: Shell, node: FakeNode) -> None:
    """The output lists the settings that need a restart, and names the member whose config file is invalid."""
    dead = free_url().removeprefix("http://")
    node.on("GET /api/v1/cluster", ok(cluster("n1", [node.url.removeprefix("http://"), dead])))
    call = "POST /api/v1/cluster/reload"
    done = {"node_id": "n1", "changed": ["secret", "smtp"], "restart": ["nodes.n2.raft"]}
    node.on(call, ok(done))
    result = deskraft("cluster", "reload")
    assert result.stdout == "n1: applied secret, smtp; restart it for nodes.n2.raft\n"
    assert (result.exit_code, "n2: " in result.stderr) == (3, True)
    result = deskraft("cluster", "reload", "--node", "n1", "--json")
    assert (result.exit_code, json.loads(result.stdout)["reloaded"]) == (0, [done])
    node.on(call, ok({"node_id": "n1", "changed": [], "restart": []}))
    assert deskraft("cluster", "reload", "--node", "n1").stdout == "n1: no changes\n"
    node.on(call, problem(409, "change-refused", detail="Nothing was changed. cluster.yml: smtp: …"))
    result = deskraft("cluster", "reload", "--node", "n1")
    assert (result.exit_code, "n1: Nothing was changed. cluster.yml: smtp" in result.stderr) == (1, True)
    assert deskraft("cluster", "reload", "--node", "n9").exit_code == 2


@pytest.mark.slow
def test_members_shows_voter_status_and_incarnation(deskraft: Shell, node: FakeNode) -> None:
    result = cluster(
        "n1",
        [url.removeprefix("http://") for url in (node.url, free_url())],
        configuration_index=57,
        founding="f0",
    )
    result["members"][0] |= {"incarnation": "0123456789", "voter": True}
    result["members"][1] |= {"role": "learner", "voter": False, "incarnation": ""}
    node.on("GET /api/v1/cluster", ok(result))
    lines = deskraft("cluster", "members").stdout.splitlines()
    assert lines[1].split()[-5:-2] == ["leader", "yes", "01234567"]
    assert lines[2].split()[-5:-2] == ["learner", "no", "open"]
    assert lines[3] == "as n1 sees them in term 3 (entry 57)"


@pytest.mark.parametrize(
    "arguments",
    [
        ("add", "n4"),
        ("add", "n4", "--raft", "h4:7001"),
        ("promote",),
        ("promote", "n4", "--wait", "-1"),
        ("remove",),
        ("replace", "n1", "n2"),
        ("transfer", "n1", "n2"),
        ("snapshot", "n1"),
        ("demote", "n1"),
    ],
)
def test_invalid_cluster_arguments_exit_with_code_2(deskraft: Shell, arguments: tuple[str, ...]) -> None:
    assert deskraft("cluster", *arguments).exit_code == 2


@pytest.mark.system
def test_cluster_commands_report_rejected_requests_and_unreachable_server(
    deskraft: Shell, node: FakeNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("deskraft.client.cli.context.DEFAULT_DEADLINE_SECONDS", 1.0)
    node.on(f"POST {MEMBERS}", problem(409, "address-taken", detail="h4:8001 belongs to n2"))
    result = deskraft("cluster", *ADD, "--json")
    assert result.exit_code == 1
    assert json.loads(result.stdout)["type"] == "urn:deskraft:problem:address-taken"
    result = deskraft("cluster", *ADD)
    assert result.stderr.splitlines()[-2] == "Refused: h4:8001 belongs to n2"
    result = deskraft("cluster", *ADD, "--server", free_url())
    assert (result.exit_code, "not logged in" in result.stderr) == (1, True)
    result = deskraft("cluster", "members", "--server", free_url())
    assert result.exit_code == 3


def test_cluster_subcommand_help_has_examples() -> None:
    listed = CliRunner().invoke(main, ["cluster", "--help"]).output
    for command in ("status", "members", "add", "promote", "remove", "replace", "transfer", "snapshot"):
        assert "Example" in CliRunner().invoke(main, ["cluster", command, "--help"]).output, command
        assert command in listed


JOIN = ("node", "--id", "n4", "--join", "http://127.0.0.1:8001")
WHERE = ("--raft", "127.0.0.1:7004", "--api", "127.0.0.1:8004")


@pytest.mark.parametrize(
    ("arguments", "text"),
    [
        (JOIN, "--join needs --raft, --api, --secret-file, --data-dir as well"),
        (("node", "--id", "n4", "--raft", "h:1"), "--raft requires --join"),
        (("node", "--id", "n4", "--learner"), "--learner requires --join"),
        ((*JOIN, *WHERE, "--data-dir", "d", "--secret-file", "missing"), "secret file"),
        (
            (*JOIN, "--raft", "h:0", "--api", "h:1", "--data-dir", "d", "--secret-file", "s"),
            "--raft: bad port",
        ),
        (
            ("node", "--id", "n4", "--join", "ftp://x", *WHERE, "--data-dir", "d", "--secret-file", "s"),
            "bad server",
        ),
        (
            ("node", "--id", "N4", "--join", "x:1", *WHERE, "--data-dir", "d", "--secret-file", "s"),
            "--id: 'N4' is not allowed",
        ),
    ],
)
def test_invalid_join_options_exit_with_code_2(
    arguments: tuple[str, ...], text: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    result = CliRunner().invoke(main, arguments)
    assert (result.exit_code, text in result.stderr) == (2, True), result.stderr


@pytest.mark.slow
def test_upgrade_command_lists_nodes_on_old_release_and_can_put_upgrade_on_hold(
    deskraft: Shell, node: FakeNode
) -> None:
    result = cluster("n1", [node.url.removeprefix("http://"), "h:2", "h:3"], version=1)
    for member, program, versions in zip(
        result["members"], ("0.3.0", "0.3.0", "0.2.0"), ([1, 2], [1, 2], [1, 1]), strict=True
    ):
        member |= {"program": program, "versions": versions, "reachable": True}
    node.on("GET /api/v1/cluster", ok(result))
    assert deskraft("cluster", "upgrade", "status").stdout.splitlines() == [
        "Version 1. Releases: n1, n2: 0.3.0 (runs 1 to 2); n3: 0.2.0 (runs 1)",
        "Version 2 waits for n3: upgrade or start them, or remove those that will not return",
    ]
    assert "Version 2 waits for n3" in deskraft("cluster", "status").stdout
    assert json.loads(deskraft("cluster", "upgrade", "--json").stdout)["waits_for"] == ["n3"]
    result["upgrades_held"] = True
    node.on("GET /api/v1/cluster", ok(result))
    assert "--release" in deskraft("cluster", "upgrade").stdout
    node.on("POST /api/v1/cluster/upgrade", ok({"version": 1, "held": True}))
    assert deskraft("cluster", "upgrade", "--hold").stdout == "Version 1 is held.\n"
    assert node.asked("POST /api/v1/cluster/upgrade")[0].body == {"held": True}


@pytest.mark.slow
def test_manual_shows_the_output_of_an_upgrade_to_this_release(deskraft: Shell, node: FakeNode) -> None:
    """The cluster of the manual's other samples is new, so it cannot be held at the previous version."""
    held = cluster("n1", [node.url.removeprefix("http://"), "h:2", "h:3"], version=VERSION - 1)
    release = re.sub(
        r"\.dev\d+", "", tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"]
    )
    for member in held["members"]:
        member |= {"program": release, "versions": [VERSIONS[0], VERSION], "reachable": True}
    node.on("GET /api/v1/cluster", ok(held | {"upgrades_held": True}))
    node.on("POST /api/v1/cluster/upgrade", ok({"version": VERSION - 1, "held": False}))
    page = (ROOT / "docs/operating/upgrade.md").read_text(encoding="utf-8")
    shown = re.findall(r"```text\n(.*?)```", page, re.DOTALL)
    assert shown == [deskraft("cluster", "upgrade", word).stdout for word in ("status", "--release")]
