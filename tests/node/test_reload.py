"""Tests of config reloading: which settings a running node applies at once, and which need a restart."""

import re
from dataclasses import replace
from pathlib import Path

import pytest

from deskraft.node.config.cluster_file import load_config
from deskraft.node.config.reload import TAKEN_UP, reread
from deskraft.node.config.yaml_source import ConfigValueError
from tests.node.support.cluster_file import VALID_CONFIG

ROOT = Path(__file__).resolve().parents[2]
MORE = """\
access_log: all
authentication: {strict_totp: true}
log_level: debug
log_format: json
rate_limit: {per_second: 5}
s3: {endpoint: https://s3.example.org}
public_url: https://desks.example.org
trusted_proxies: ["10.0.0.0/8"]
smtp: {host: mail.example, from: desk@example.org, security: none}
nats: {servers: ["nats://127.0.0.1:4222"]}
outbox: {webhook_allow: [hooks.internal]}
syslog: {server: "tcp://127.0.0.1:514"}
metrics: "127.0.0.1:9101"
snapshot_every_entries: 7
"""


def test_changed_setting_is_applied_or_reported_as_needing_restart(tmp_path: Path) -> None:
    """Settings that need a restart keep their old values and are reported again on the next reload."""
    path = tmp_path / "cluster.yml"
    path.write_text(VALID_CONFIG, encoding="utf-8")
    before = load_config(path)
    changed = VALID_CONFIG.replace("127.0.0.1:7002", "127.0.0.1:7902").replace("name: ", "name: Other ")
    changed = changed.replace('api: "127.0.0.1:8001"', 'api: "127.0.0.1:8001", url: https://n1.example.org')
    path.write_text(changed.replace('"Коворкинг на Мясницкой"', "") + MORE, encoding="utf-8")
    file = load_config(path)
    read = reread(before, file)
    assert read.changed == sorted([*TAKEN_UP, "nodes.n1.url"])
    assert read.restart == ["metrics", "nodes.n2.raft", "snapshot_every_entries"]
    assert read.config.nodes["n1"].url == "https://n1.example.org"
    assert read.config.nodes["n2"] == before.nodes["n2"]
    assert (read.config.outbox, read.config.web) == (file.outbox, replace(file.web, metrics=None))
    assert read.config.snapshot_every_entries == before.snapshot_every_entries
    assert reread(read.config, file)[1:] == ([], read.restart)
    path.write_text(VALID_CONFIG.replace("cluster: demo", "cluster: other"), encoding="utf-8")
    with pytest.raises(ConfigValueError, match="belongs to demo, not to other"):
        reread(before, load_config(path))


def test_member_added_at_runtime_reloads_everything_but_addresses_and_paths(tmp_path: Path) -> None:
    """A joined member's addresses and directories come from its command line, not from the config file."""
    path = tmp_path / "cluster.yml"
    path.write_text(VALID_CONFIG + MORE, encoding="utf-8")
    file = load_config(path)
    nodes = {"n2": file.nodes["n2"], "n4": file.nodes["n1"]}
    joined = replace(file, joined_by=file.initial_configuration, nodes=nodes, data_dir=tmp_path / "other")
    public = replace(file, nodes=file.nodes | {"n2": replace(nodes["n2"], url="https://n2.example.org")})
    assert reread(joined, public).changed == ["nodes.n2.url"]
    assert reread(joined, public).config.nodes["n2"].url == "https://n2.example.org"
    assert reread(joined, file) == (joined, [], [])
    assert reread(joined, replace(file, outbox=replace(file.outbox, nats=None))).changed == ["nats"]


def test_certificates_are_reloaded_only_where_tls_is_already_enabled(tmp_path: Path) -> None:
    """Enabling or disabling TLS on a port needs a restart."""
    path = tmp_path / "cluster.yml"
    files = "cert_file: {0}.pem, key_file: a.key"
    first = VALID_CONFIG + f"tls: {{{files.format('a')}}}\n"
    second = (
        VALID_CONFIG + f"tls: {{{files.format('b')}}}\npeer_tls: {{{files.format('b')}, ca_file: ca.pem}}\n"
    )
    path.write_text(first, encoding="utf-8")
    before = load_config(path)
    path.write_text(second, encoding="utf-8")
    file = load_config(path)
    read = reread(before, file)
    assert (read.changed, read.restart) == (["tls"], ["peer_tls"])
    assert (read.config.tls, read.config.peer_tls) == (file.tls, None)
    joined = replace(before, joined_by=file.initial_configuration, nodes={"n4": file.nodes["n1"]})
    assert reread(joined, file)[1:] == (["tls"], ["peer_tls"])


def test_docs_list_exactly_the_reloadable_settings() -> None:
    text = (ROOT / "docs/operating/cluster.md").read_text(encoding="utf-8")
    (result,) = re.findall(r"\*\*Applied at once\*\*: (.*?), the `url` of each node", text)
    assert sorted(re.findall(r"`([^`]+)`", result)) == sorted(TAKEN_UP)
