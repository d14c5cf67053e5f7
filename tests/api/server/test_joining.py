"""Tests for joining as a member that cluster.yml does not list: fetching the configuration, and the error messages."""

import asyncio
import ssl
from collections.abc import AsyncIterator
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

import msgspec
import pytest
import trustme
from aiohttp.test_utils import TestServer

from deskraft.api.app import build_app
from deskraft.api.server import join as joining
from deskraft.api.server.join import EXIT_FAILED, EXIT_USAGE, Join, JoinError, config_of, exists, join_of
from deskraft.node.config.cluster_file import Config, member_address
from deskraft.node.config.delivery import OutboxConfig, Smtp
from deskraft.node.config.join_file import JoinFile
from deskraft.node.raft.membership import Configuration, ConfigurationAt, MemberEntry
from tests.api.conftest import CHEAP, CONFIG, SECRET, SECRET_LINE
from tests.api.fake_replica import FakeReplica
from tests.client.fake import fake_node, free_url, problem

RAFT, API = "127.0.0.1:7004", "127.0.0.1:8004"
INCARNATION = "0" * 32


@pytest.fixture
async def server(replica: FakeReplica) -> AsyncIterator[str]:
    """Start a node's API server and yield its URL."""
    replica.cluster = CONFIG.cluster
    async with TestServer(build_app(replica, SECRET, CONFIG, "n1", password_cost=CHEAP)) as test_server:
        yield str(test_server.make_url("")).rstrip("/")


def _write_secret(folder: Path, line: str = SECRET_LINE) -> None:
    file = folder / "secret"
    file.touch(0o600)
    file.write_text(line)


@pytest.fixture
def join(tmp_path: Path, server: str) -> Join:
    address = member_address("n4", RAFT, API)
    _write_secret(tmp_path)
    return Join((server,), "n4", address, tmp_path / "n4", tmp_path / "secret", wants_vote=True)


@pytest.fixture(autouse=True)
def _short(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(joining, "PAUSE_SECONDS", 0.01)
    monkeypatch.setattr(joining, "UNLISTED_SECONDS", 0.3)
    monkeypatch.setattr(joining, "JOIN_SECONDS", 0.3)


def add(replica: FakeReplica, **changed: str) -> None:
    """Add n4 to the replica's configuration as a learner, with any `changed` fields."""
    seat = msgspec.structs.replace(MemberEntry("n4", RAFT, API, voter=False), **changed)
    old = replica.configuration
    replica.configuration = Configuration(old.founding, (*old.members, seat))
    replica.configuration_index += 1


async def refused(join: Join) -> tuple[int, str]:
    with pytest.raises(JoinError) as refusal:
        await config_of(join)
    assert "\n" not in str(refusal.value)
    return refusal.value.exit_code, str(refusal.value)


async def test_join_with_empty_directory_uses_cluster_configuration(join: Join, replica: FakeReplica) -> None:
    add(replica)
    config = await config_of(replace(join, wants_vote=False))
    assert (config.cluster, list(config.nodes), config.bootstrap) == ("demo", ["n1", "n2", "n3", "n4"], None)
    assert config.initial_configuration == ConfigurationAt(2, replica.configuration)
    assert (config.nodes["n4"].raft, config.nodes["n4"].api, config.wants_vote) == (RAFT, API, False)
    assert config.secret_file == join.secret_file


async def test_joining_node_takes_event_delivery_settings_from_config_file(
    join: Join, replica: FakeReplica
) -> None:
    """The file's member list is ignored: membership comes from the cluster's replicated configuration."""
    add(replica)
    outbox = OutboxConfig(Smtp("mail.example", 587, "starttls", "desk@example.org"))
    config = await config_of(replace(join, file=replace(CONFIG, outbox=outbox)))
    assert (config.outbox, config.bootstrap, list(config.nodes)) == (outbox, None, ["n1", "n2", "n3", "n4"])
    code, text = await refused(replace(join, file=replace(CONFIG, cluster="other")))
    assert (code, "for the cluster 'other'" in text) == (EXIT_USAGE, True)


async def test_join_retries_until_a_server_lists_the_new_member(
    join: Join, replica: FakeReplica, server: str
) -> None:
    """An unreachable server is skipped, and a server that may be lagging is polled again before the join fails."""
    several = replace(join, servers=(free_url(), server))
    asking = asyncio.create_task(config_of(several))
    await asyncio.sleep(0.1)
    assert not asking.done()
    add(replica)
    assert (await asyncio.wait_for(asking, 5)).initial_configuration.index == 2


async def test_joining_before_node_is_added_to_cluster_prints_command_that_adds_it(join: Join) -> None:
    code, text = await refused(join)
    assert code == EXIT_USAGE
    assert text == (
        "the cluster has no node n4: add it first, with deskraft cluster add n4 "
        f"--raft {RAFT} --api {API} --server {join.servers[0]}"
    )


async def test_join_with_addresses_other_than_registered_fails(join: Join, replica: FakeReplica) -> None:
    add(replica, api="127.0.0.1:9004")
    code, text = await refused(join)
    assert (code, f"n4 is registered at {RAFT} (peers) and 127.0.0.1:9004 (API)" in text) == (
        EXIT_USAGE,
        True,
    )


async def test_join_fails_if_member_is_registered_with_another_disk(join: Join, replica: FakeReplica) -> None:
    add(replica, incarnation=INCARNATION)
    code, text = await refused(join)
    assert code == EXIT_FAILED
    assert text.startswith("the cluster has a different disk registered for n4 (entry 2)")
    assert "deskraft cluster replace n4" in text


@pytest.mark.slow
async def test_join_fails_if_cluster_is_unreachable_or_not_bootstrapped(
    join: Join, replica: FakeReplica
) -> None:
    """The error message states the reason in each case."""
    dead = free_url()
    code, text = await refused(replace(join, servers=(dead,)))
    assert (code, text.startswith(f"no node to join: {dead}: no connection")) == (EXIT_FAILED, True)
    old = replica.configuration
    replica.configuration = Configuration("", old.members)
    code, text = await refused(join)
    assert (code, "has not been bootstrapped yet" in text) == (EXIT_FAILED, True)


@pytest.mark.slow
async def test_join_points_to_the_runbook_if_a_certificate_has_expired(join, tmp_path, monkeypatch):
    authority = trustme.CA()
    authority.cert_pem.write_to_path(str(tmp_path / "ca.pem"))
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "ca.pem"))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert("127.0.0.1", not_after=datetime(2020, 1, 1, tzinfo=UTC)).configure_cert(context)
    async with fake_node(context) as node:
        _, text = await refused(replace(join, servers=(node.url,)))
    assert "(certificate has expired): see docs/operating/runbook/certificate.md" in text
    assert "SSL_CERT_FILE" not in text


async def test_join_passes_on_the_reason_of_a_node_that_is_starting(join: Join) -> None:
    async with fake_node() as node:
        node.on("GET /api/v1/cluster", problem(503, "unavailable", detail="it is reading its data"))
        assert "it is reading its data" in (await refused(replace(join, servers=(node.url,))))[1]


async def test_join_with_existing_data_directory_contacts_no_server(join: Join) -> None:
    """The data directory stores the configuration from the first join, so the server may be unreachable."""
    seats = (MemberEntry("n1", "h1:1", "h1:2", voter=True), MemberEntry("n4", RAFT, API, voter=False))
    initial_configuration = ConfigurationAt(57, Configuration("f0", seats))
    join.data_dir.mkdir()
    document = {
        "format": 2,
        "cluster": "demo",
        "node_id": "n4",
        "incarnation": INCARNATION,
        "birth": initial_configuration,
        "crc32": 1,
    }
    (join.data_dir / "identity.json").write_bytes(msgspec.json.encode(document))
    config = await config_of(replace(join, servers=(free_url(),)))
    assert (config.cluster, config.initial_configuration, list(config.nodes)) == (
        "demo",
        initial_configuration,
        ["n1", "n4"],
    )


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (b"{", "identity.json is damaged"),
        (b"\xff", "identity.json is damaged"),
        (b'{"format":1,"cluster":"demo","node_id":"n4","voters":[]}', "created before joining was supported"),
    ],
)
async def test_join_rejects_damaged_or_outdated_identity_file(
    join: Join, content: bytes, message: str
) -> None:
    join.data_dir.mkdir()
    (join.data_dir / "identity.json").write_bytes(content)
    code, text = await refused(join)
    assert (code, message in text) == (EXIT_FAILED, True)


async def test_join_rejects_servers_of_different_clusters(join: Join, replica: FakeReplica) -> None:
    other = FakeReplica()
    other.configuration = Configuration("f1", other.configuration.members)
    async with TestServer(build_app(other, SECRET, CONFIG, "n1", password_cost=CHEAP)) as second:
        servers = (*join.servers, str(second.make_url("")).rstrip("/"))
        code, text = await refused(replace(join, servers=servers))
    assert (code, "different clusters" in text) == (EXIT_USAGE, True)


async def test_existing_cluster_is_detected_only_if_another_node_is_bootstrapped(
    replica: FakeReplica, server: str, tmp_path: Path
) -> None:
    _write_secret(tmp_path)
    host, port = server.removeprefix("http://").split(":")
    nodes = CONFIG.nodes | {"n2": replace(CONFIG.nodes["n2"], api_host=host, api_port=int(port))}
    config = replace(CONFIG, nodes=nodes, secret_file=tmp_path / "secret")
    assert await exists(config, "n3")
    assert not await exists(config, "n2"), "its own address does not count"
    replica.configuration = Configuration("", replica.configuration.members)
    assert not await exists(config, "n3")


@pytest.fixture
def file(join: Join, tmp_path: Path) -> Config:
    """Return a cluster.yml in `tmp_path` whose only node, n1, is the running server."""
    nodes = {"n1": member_address("n1", "h1:1", join.servers[0].removeprefix("http://"))}
    return replace(CONFIG, nodes=nodes, secret_file=join.secret_file, source=tmp_path / "cluster.yml")


async def test_join_file_takes_precedence_over_initial_members(
    join: Join, file: Config, tmp_path: Path
) -> None:
    assert await join_of(file, "n1", tmp_path / "n1") is None
    (tmp_path / "n1.join.yml").write_text(JoinFile(join.address, ("http://h5:2",), learner=True).text())
    assert await join_of(file, "n1", tmp_path / "n1") == Join(
        ("http://h5:2",), "n1", join.address, tmp_path / "n1", join.secret_file, wants_vote=False, file=file
    )


async def test_later_member_without_join_file_asks_initial_members(
    join: Join, file: Config, replica: FakeReplica
) -> None:
    with pytest.raises(JoinError, match=r"there is no n4; .* needs n4\.join\.yml"):
        await join_of(file, "n4", join.data_dir)
    add(replica)
    assert await join_of(file, "n4", join.data_dir) == replace(join, file=file)


@pytest.mark.parametrize("cluster_id", ["f0", ""])
async def test_later_member_with_data_needs_no_join_file_unless_it_could_bootstrap(
    join: Join, file: Config, cluster_id: str
) -> None:
    """The running server does not list n4, so the addresses come from the data directory."""
    birth = ConfigurationAt(57, Configuration(cluster_id, (MemberEntry("n4", RAFT, API, voter=False),)))
    join.data_dir.mkdir()
    identity = {"cluster": "demo", "node_id": "n4", "birth": birth}
    (join.data_dir / "identity.json").write_bytes(msgspec.json.encode(identity))
    if cluster_id:
        assert await join_of(file, "n4", join.data_dir) == replace(join, file=file)
    else:
        with pytest.raises(JoinError, match="there is no n4"):
            await join_of(file, "n4", join.data_dir)


async def test_join_with_another_secret_names_secret_file(join: Join, tmp_path: Path) -> None:
    _write_secret(tmp_path, "x" * 48)
    assert "does not accept this node's secret file" in (await refused(join))[1]


async def test_join_through_http_names_the_missing_https(join):
    async with fake_node() as node:
        node.on("GET /api/v1/cluster", problem(421, "https-only"))
        _, text = await refused(replace(join, servers=(node.url,)))
    assert f"use {node.url.replace('http:', 'https:')}" in text
