"""Tests of `deskraft cluster certs`: nodes must accept the certificates it generates and the settings it prints."""

import json
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from deskraft.console import main
from deskraft.node.config import authority
from deskraft.node.config.cluster_file import load_config
from deskraft.node.config.keyring import Keyring
from deskraft.node.transport.certificates import Certificates
from tests.node.support.cluster_file import VALID_CONFIG


def certs(*arguments: str) -> Result:
    return CliRunner().invoke(main, ["cluster", "certs", *arguments], catch_exceptions=False)


def test_certs_init_output_is_accepted_by_nodes(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """With the printed settings appended to cluster.yml, every node loads its certificates for both client and peer TLS."""
    monkeypatch.chdir(tmp_path)
    path = tmp_path / "cluster.yml"
    path.write_text(VALID_CONFIG, encoding="utf-8")
    made = certs("init")
    assert made.exit_code == 0, made.output
    assert "certs/n3.pem, until 20" in made.stdout and ": ::1, desk3.example\n" in made.stdout
    settings = [line.strip() for line in made.stdout.splitlines() if line.startswith("  ")]
    path.write_text("\n".join([VALID_CONFIG, *settings]), encoding="utf-8")
    config = load_config(path)
    for node_id in config.nodes:
        loaded = Certificates.load(config, node_id)
        assert [each.setting for each in loaded.there()] == ["tls", "peer_tls"]
        assert not any(each.required for each in loaded.there())
    again = certs("init")
    assert again.exit_code == 2 and "a certificate authority already exists in certs" in again.stderr


def test_certs_command_issues_certificate_for_new_node_and_renews_certificates(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "cluster.yml").write_text(VALID_CONFIG, encoding="utf-8")
    assert certs("renew").exit_code == 2
    assert certs("init").exit_code == 0
    issued = certs("issue", "n4", "--host", "10.0.0.4", "--host", "n4.example.org", "--days", "30", "--json")
    (one,) = json.loads(issued.stdout)["certificates"]
    assert one["hosts"] == ["10.0.0.4", "n4.example.org"]
    assert certs("issue", "N4", "--host", "10.0.0.4").exit_code == 2
    assert certs("issue", "n4", "--host", "0.0.0.0").exit_code == 2
    renewed = json.loads(certs("renew", "--json").stdout)["certificates"]
    assert [each["id"] for each in renewed] == ["n1", "n2", "n3", "n4"]
    assert renewed[3]["hosts"] == one["hosts"] and renewed[3]["ends_at"] > one["ends_at"]
    assert len(json.loads(certs("renew", "n2", "--json").stdout)["certificates"]) == 1


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The folder `certs` after `certs init`, in the current directory."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "cluster.yml").write_text(VALID_CONFIG, encoding="utf-8")
    assert certs("init").stderr == ""
    return Path("certs")


@pytest.mark.parametrize("name", ["ca.key", "ca.pem"])
def test_missing_file_of_the_ca_is_named_and_init_is_not_advised(folder: Path, name: str) -> None:
    (folder / name).unlink()
    before = {file: file.read_bytes() for file in folder.iterdir()}
    for refused in (certs("renew"), certs("issue", "n1", "--host", "10.0.0.1")):
        assert refused.exit_code == 2
        assert f"certs/{name} is missing" in refused.stderr and "certs init" not in refused.stderr
    assert {file: file.read_bytes() for file in folder.iterdir()} == before


def test_init_keeps_every_earlier_certificate_of_a_ca_without_key(folder: Path) -> None:
    earlier = {}
    for number in (1, 2):
        (folder / "ca.key").unlink()
        copy = folder / f"ca.pem.old-{number}"
        earlier[copy] = (folder / "ca.pem").read_bytes()
        created = certs("init", "--json")
        assert created.exit_code == 0 and f"kept as {copy}" in created.stderr
    assert {copy: copy.read_bytes() for copy in earlier} == earlier
    renewed = json.loads(certs("renew", "--json").stdout)["certificates"]
    assert [certificate["id"] for certificate in renewed] == ["n1", "n2", "n3"]


def test_renewal_of_all_leaves_the_certificate_of_another_ca(folder: Path) -> None:
    public = authority.Authority.create(Path("public"), "public").issue("site", ["desks.example.org"], 90)
    pem = public.cert_file.rename(folder / "site.pem").read_bytes()
    renewed = certs("renew")
    assert renewed.exit_code == 0 and "certs/n3.pem" in renewed.stdout
    assert "certs/site.pem is not renewed" in renewed.stderr
    assert (folder / "site.pem").read_bytes() == pem


@pytest.mark.slow
def test_node_check_validates_certificate_without_starting(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    """`deskraft node --check` creates no files and opens no ports."""
    # Skip the preflight check, because the config's fixed ports may be in use.
    monkeypatch.setattr("deskraft.api.server.preflight.check_start", lambda *_: "")
    monkeypatch.chdir(tmp_path)
    assert Keyring.create(tmp_path / "data" / "secret")
    path = tmp_path / "cluster.yml"
    path.write_text(VALID_CONFIG, encoding="utf-8")
    assert certs("init").exit_code == 0
    text = (
        VALID_CONFIG
        + 'peer_tls: {cert_file: "certs/{id}.pem", key_file: "certs/{id}.key", ca_file: certs/ca.pem}\n'
    )
    path.write_text(text, encoding="utf-8")
    before = sorted(tmp_path.rglob("*"))
    words = ["node", "--id", "n1", "--check"]
    password = {"DESKRAFT_ADMIN_PASSWORD": "a long pass phrase"}
    checked = CliRunner().invoke(main, words, env=password)
    assert checked.exit_code == 0 and "are valid for n1" in checked.stdout
    assert "certificate-ends" not in checked.stderr + caplog.text
    assert certs("renew", "--days", "1").exit_code == 0
    checked = CliRunner().invoke(main, words, env=password)
    assert checked.exit_code == 0
    assert "event=certificate-ends" in checked.stderr + caplog.text
    assert certs("issue", "n1", "--host", "10.9.9.9").exit_code == 0
    assert CliRunner().invoke(main, words, env=password).exit_code == 2
    assert sorted(tmp_path.rglob("*")) == before


def test_renewal_explains_the_end_of_the_authority(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(authority, "AUTHORITY_DAYS", 30)
    (tmp_path / "cluster.yml").write_text(VALID_CONFIG, encoding="utf-8")
    assert certs("init").exit_code == 0
    ends_on = f"{authority.Authority.open(Path('certs')).ends_at:%Y-%m-%d}"
    assert certs("renew", "--days", "29").stderr == ""
    shortened = certs("renew")
    assert shortened.exit_code == 0
    assert f"the CA in certs expires on {ends_on}" in shortened.stderr

    class Later(datetime):
        @classmethod
        def now(cls, tz=None):
            return datetime.now(UTC) + timedelta(days=31)

    monkeypatch.setattr(authority, "datetime", Later)
    before = Path("certs/n1.key").read_bytes()
    for refused in (certs("renew"), certs("issue", "n1", "--host", "10.0.0.1")):
        assert refused.exit_code == 2
        assert f"the CA in certs expired on {ends_on}" in refused.stderr
        assert "replace the CA: docs/operating/install.md#renewing-certificates" in refused.stderr
    assert Path("certs/n1.key").read_bytes() == before
