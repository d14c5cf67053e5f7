"""The command line falls back on the nodes that it remembers, and sends them a token only when they are what they were."""

import json
from random import Random

import pytest

from deskraft.client._node_selection import NodeSelection
from deskraft.client.cli.credentials import Logins
from tests.client.conftest import node_in_thread
from tests.client.fake import ME, cluster, free_url, ok, problem, tokens
from tests.client.support.shell import Shell

STATUS = "GET /api/v1/cluster"


def status(node_id, urls, **changes):
    return ok(cluster(node_id, [url.removeprefix("http://") for url in urls], **changes))


def expire_session(shell):
    document = json.loads(shell.file.read_text())
    document["logins"][0]["session"]["expires_at"] = 0
    shell.file.write_text(json.dumps(document))


@pytest.fixture
def orphan(tmp_path, node):
    """Return a shell that has logged in at n1, and the URLs of n1 and n2. Then n1 has died; n2 is `node`."""
    with node_in_thread() as first:
        urls = [first.url, node.url]
        first.on(STATUS, status("n1", urls))
        first.on("POST /api/v1/auth/login", tokens("one"))
        node.on(STATUS, status("n2", urls))
        node.on("GET /api/v1/me", ok(ME))
        shell = Shell(tmp_path, first.url)
        assert shell("login", "ada").exit_code == 0
    node.seen.clear()
    return shell, urls


@pytest.fixture
def short_deadline(orphan, monkeypatch):
    monkeypatch.setattr("deskraft.client.cli.context.DEFAULT_DEADLINE_SECONDS", 0.3)


@pytest.mark.parametrize("command", ["whoami", "cluster status", "cluster members"])
def test_command_falls_back_and_says_so_on_standard_error(orphan, node, command):
    shell, _ = orphan
    result = shell(*command.split(), "--json")
    assert result.exit_code == 0
    assert json.loads(result.stdout)
    assert result.stderr.count(f"the remembered node {node.url}") == 1
    assert shell(*command.split(), "--json", DESKRAFT_SERVER=node.url).stderr == ""


def test_server_option_access_token_and_command_about_one_node_never_fall_back(orphan, node, short_deadline):
    shell, urls = orphan
    assert shell("cluster", "status", "--server", urls[0]).exit_code == 3
    assert shell("cluster", "status", DESKRAFT_TOKEN="dk_other").exit_code == 3
    assert shell("cluster", "sightings").exit_code == 3
    assert node.seen == []


@pytest.mark.slow
@pytest.mark.parametrize(("node_id", "name"), [("n2", "other"), ("n1", "demo")])
def test_another_node_at_a_remembered_address_gets_no_secret(orphan, node, short_deadline, node_id, name):
    shell, urls = orphan
    node.on(STATUS, status(node_id, urls if node_id == "n2" else [node.url], cluster=name))
    for command in ("whoami", "cluster status", "login ada"):
        assert shell(*command.split()).exit_code == 3
    expire_session(
        shell
    )  # Now the request for the status has no token, and its response must not be believed either.
    assert shell("cluster", "status").exit_code == 3
    assert {(seen.path, seen.headers.get("authorization")) for seen in node.seen} == {
        ("/api/v1/cluster", None)
    }


def test_remembered_node_of_an_https_log_in_is_reached_only_by_https():
    servers = NodeSelection(["https://h1:8001"], Random(1))
    servers.remember("demo", {"n2": "http://h2:8001"})
    assert servers.foreign_urls() == ["https://h2:8001"]


def test_any_command_updates_the_nodes_and_a_removed_server_still_finds_them(orphan, node):
    shell, urls = orphan
    newcomer = free_url()
    node.on(STATUS, status("n2", [newcomer, node.url]))
    node.on("GET /api/v1/me", problem(401, "unauthenticated"), ok(ME))
    node.on("POST /api/v1/auth/refresh", tokens("two"))
    assert shell("whoami", "--server", node.url).exit_code == 0
    assert Logins(shell.file).entry(urls[:1]).nodes == {"n1": newcomer, "n2": node.url}
    assert shell("whoami").exit_code == 0


@pytest.mark.parametrize("changes", [{"leader": None}, {"cluster": "other"}])
def test_list_of_a_leaderless_node_or_another_cluster_is_not_stored(orphan, node, changes):
    shell, _ = orphan
    stored = shell.file.read_text()
    node.on(STATUS, status("n2", [free_url(), node.url], **changes))
    assert shell("whoami", "--server", node.url).exit_code == 0
    assert shell.file.read_text() == stored


def test_log_in_to_a_new_cluster_at_a_known_address_drops_the_old_servers(orphan, node):
    shell, urls = orphan
    node.on(STATUS, status("n1", [node.url]))
    node.on("POST /api/v1/auth/login", tokens("new"))
    assert shell("login", "ada", DESKRAFT_SERVER=node.url).exit_code == 0
    assert Logins(shell.file).find(urls[:1]) is None


def test_session_file_of_an_earlier_release_gains_the_nodes(orphan, node):
    shell, _ = orphan
    document = json.loads(shell.file.read_text())
    for field in ("cluster", "nodes", "named"):
        del document["logins"][0][field]
    shell.file.write_text(json.dumps(document))
    assert shell("whoami", "--server", node.url).exit_code == 0
    assert shell("whoami").exit_code == 0
