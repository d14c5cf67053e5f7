"""Tests that `deskraft init --host` writes files that nodes accept, and never overwrites existing files."""

import shlex
from datetime import UTC, datetime
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from deskraft.console import main
from deskraft.node.config.authority import Authority
from deskraft.node.config.cluster_file import load_config
from deskraft.node.config.keyring import Keyring
from deskraft.node.storage.backup_key import RecoveryKey
from deskraft.node.transport.certificates import Certificates

THREE = "--host 10.0.0.1 --host 2001:db8::2 --host c.example.org"


def init(folder: Path, options: str) -> Result:
    words = ["init", "--config", str(folder / "cluster.yml"), *options.split()]
    return CliRunner().invoke(main, words, catch_exceptions=False)


@pytest.mark.parametrize("hosts", [THREE, f"{THREE} --host [::4] --host e"])
def test_nodes_accept_files_generated_by_init(tmp_path: Path, hosts: str) -> None:
    folder = tmp_path / "new"
    made = init(folder, f"{hosts} --name no --public-url https://desks.example.org")
    assert made.exit_code == 0, made.output
    config = load_config(folder / "cluster.yml")
    assert (config.cluster, len(config.nodes)) == ("no", hosts.count("--host"))
    for node_id in config.nodes:
        assert [each.required for each in Certificates.load(config, node_id).there()] == [True, True]
    assert Authority.open(folder / "certs").renew("n2", 1).hosts == ("2001:db8::2", "desks.example.org")
    (key,) = Keyring.load(config.secret_file).backup_keys
    assert key.line == RecoveryKey.from_text(made.stdout).backup_key.line
    assert (folder / "environment").stat().st_mode & 0o777 == 0o600


@pytest.mark.slow
def test_init_prints_when_the_certificates_expire(tmp_path: Path) -> None:
    printed = init(tmp_path, THREE).stderr
    ends_at = Certificates.load(load_config(tmp_path / "cluster.yml"), "n1").ends()["tls"]
    assert f"certificates expire on {datetime.fromtimestamp(ends_at, UTC):%Y-%m-%d}" in printed
    assert "docs/operating/runbook/certificate.md" in printed


@pytest.mark.slow
def test_init_issues_certificates_for_an_internationalised_public_url(tmp_path):
    made = init(tmp_path, f"{THREE} --public-url https://пример.рф")
    assert made.exit_code == 0, made.output
    assert 'public_url: "https://пример.рф"' in (tmp_path / "cluster.yml").read_text(encoding="utf-8")
    assert Authority.open(tmp_path / "certs").renew("n1", 1).hosts == ("10.0.0.1", "xn--e1afmkfd.xn--p1ai")


@pytest.mark.slow
def test_init_prints_the_lines_that_set_servers_and_authority(tmp_path):
    folder = tmp_path / "my cluster"
    lines = [
        shlex.split(line) for line in init(folder, THREE).stderr.splitlines() if line.startswith("  export")
    ]
    assert lines == [
        [
            "export",
            "DESKRAFT_SERVER=https://10.0.0.1:8001,https://[2001:db8::2]:8001,https://c.example.org:8001",
        ],
        ["export", f"SSL_CERT_FILE={folder}/certs/ca.pem"],
    ]


@pytest.mark.slow
def test_init_writes_folder_for_each_host_without_other_keys(tmp_path: Path) -> None:
    assert init(tmp_path, THREE).exit_code == 0
    folder = tmp_path / "members/n2"
    names = {str(path.relative_to(folder)) for path in folder.rglob("*") if path.is_file()}
    assert names == {"cluster.yml", "secret", "environment", "certs/ca.pem", "certs/n2.pem", "certs/n2.key"}
    assert all((folder / name).read_bytes() == (tmp_path / name).read_bytes() for name in names)
    addresses = (tmp_path / "members/addresses").read_text()
    assert addresses == "n1 10.0.0.1:8001\nn2 [2001:db8::2]:8001\nn3 c.example.org:8001\n"


@pytest.mark.parametrize(
    ("options", "error"),
    [
        ("--host a --host b", "use 3 or 5"),
        ("--host a --host b --host a", "duplicate address"),
        ('--host a --host b --host c"}', "bad host"),
        ("--host a --host b --host c:http", "HOST:API_PORT"),
        ("--host a --host b --host c:70000", "bad port"),
        ("--host a --host b --host c:7001", "duplicate address"),
        (f"{THREE} --name Desks", "lower-case"),
        (f"{THREE} --public-url desks", "public_url"),
        (f"{THREE} --identity missing.key", "missing.key"),
        ("--name desks", "--host"),
    ],
)
def test_init_with_invalid_options_writes_no_files(tmp_path: Path, options: str, error: str) -> None:
    refused = init(tmp_path, options)
    assert refused.exit_code == 2 and error in refused.stderr
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize("name", ["cluster.yml", "secret", "environment", "certs"])
def test_init_does_not_overwrite_existing_files(tmp_path: Path, name: str) -> None:
    (tmp_path / name).write_text("mine")
    assert init(tmp_path, THREE).exit_code == 2
    assert [file.read_text() for file in tmp_path.iterdir()] == ["mine"]


@pytest.mark.slow
def test_init_writes_registration_mode_or_warns_if_omitted(tmp_path: Path) -> None:
    chosen = init(tmp_path / "a", f"{THREE} --registration invitation")
    assert chosen.exit_code == 0 and "Warning" not in chosen.stderr
    assert load_config(tmp_path / "a/cluster.yml").bootstrap.registration.registration == "invitation"
    assert "anyone who can reach a node can register" in init(tmp_path, THREE).stderr
    before = (tmp_path / "cluster.yml").read_text()
    for wrong in ("--registration domain", "--domain example.org", "--registration domain --domain a@b"):
        assert init(tmp_path, f"--another {wrong}").exit_code == 2
    assert (tmp_path / "cluster.yml").read_text() == before
    assert init(tmp_path, "--another --registration domain --domain Example.org").exit_code == 0
    assert load_config(tmp_path / "cluster.yml").bootstrap.registration.domains == ("example.org",)
    assert init(tmp_path, "--another --registration open").exit_code == 2


@pytest.mark.slow
def test_init_takes_ports_from_hosts(tmp_path: Path) -> None:
    made = init(tmp_path, "--host a:443 --host a:8002 --host b:81:71 --host [::4]:82 --host 2001:db8::5:80")
    assert made.exit_code == 0, made.output
    assert [(node.raft, node.api) for node in load_config(tmp_path / "cluster.yml").nodes.values()] == [
        ("a:7001", "a:443"),
        ("a:7002", "a:8002"),
        ("b:71", "b:81"),
        ("[::4]:7001", "[::4]:82"),
        ("[2001:db8::5:80]:7001", "[2001:db8::5:80]:8001"),
    ]
