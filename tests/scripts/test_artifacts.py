"""Tests of the release files and the Kubernetes and Compose manifests. `./scripts/operator-drill` runs the package and image."""

import json
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner

from deskraft.console import main
from deskraft.node.config.cluster_file import load_config
from deskraft.node.config.keyring import Keyring
from deskraft.node.transport.certificates import Certificates
from scripts.tools.release import artifacts
from scripts.tools.release.__main__ import main as release
from scripts.tools.release.debian import DEPLOY, remove_scripts, run
from scripts.tools.servers.installed import program

MANIFESTS = DEPLOY / "kubernetes/deskraft.yml"


def test_pods_can_read_their_configuration(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The files are created as the manifest instructs, and given the permissions of a mounted Kubernetes Secret."""
    monkeypatch.chdir(tmp_path)
    shutil.copy(DEPLOY / "kubernetes/cluster.yml", tmp_path)
    for command in ("init", "cluster certs init --dir ."):
        assert CliRunner().invoke(main, command).exit_code == 0
    *_, stateful = yaml.safe_load_all(MANIFESTS.read_text(encoding="utf-8"))
    spec = stateful["spec"]
    for file in tmp_path.iterdir():
        file.chmod(spec["template"]["spec"]["volumes"][0]["secret"]["defaultMode"])
    config = load_config(tmp_path / "cluster.yml")
    Keyring.load(config.secret_file)
    assert list(config.nodes) == [f"{stateful['metadata']['name']}-{i}" for i in range(spec["replicas"])]
    for pod, address in config.nodes.items():
        assert address.raft_host == f"{pod}.{spec['serviceName']}"
        Certificates.load(config, pod)


@pytest.mark.nightly
def test_manifests_match_kubernetes_schemas(tmp_path: Path) -> None:
    validate = artifacts.tool("kubernetes-validate")
    assert run(validate, "--strict", MANIFESTS).count(" passed ") == 5
    wrong = tmp_path / "wrong.yml"
    wrong.write_text(MANIFESTS.read_text(encoding="utf-8").replace("preStop", "beforeStop"))
    with pytest.raises(subprocess.CalledProcessError):
        run(validate, "--strict", wrong)


@pytest.mark.nightly
@pytest.mark.skipif(not shutil.which("docker-compose"), reason="Docker Compose is not installed")
def test_compose_file_is_valid_and_lists_all_nodes() -> None:
    services = run("docker-compose", "--file", DEPLOY / "docker/compose.yml", "config", "--services")
    assert sorted(services.split()) == list(load_config(DEPLOY / "docker/cluster.yml").nodes)


def test_compose_builds_the_image_of_the_nodes_without_a_profile() -> None:
    services = yaml.safe_load((DEPLOY / "docker/compose.yml").read_text())["services"].values()
    nodes = [service for service in services if "profiles" not in service]
    assert {node["image"] for node in nodes} == {node["image"] for node in nodes if "build" in node}


def test_release_refuses_non_empty_artifacts_folder(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "old.deb").touch()
    assert release(["--artifacts", str(tmp_path)]) == 1
    assert "not an empty folder" in capsys.readouterr().err


@pytest.mark.nightly
@pytest.mark.timeout(1200)
def test_release_files_are_signed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    minisign, key, public, folder = program("minisign"), tmp_path / "key", tmp_path / "pub", tmp_path / "out"
    run(minisign, "-G", "-W", "-s", key, "-p", public)
    assert release(["--artifacts", str(folder), "--key", str(key), "--no-audit"]) == 0
    monkeypatch.chdir(folder)
    assert "pysyncobj" in {each["name"] for each in json.loads(Path("sbom.json").read_text())["components"]}
    assert run("sha256sum", "--check", "CHECKSUMS").count(": OK") == 3
    run(minisign, "-V", "-p", public, "-m", "CHECKSUMS")
    Path("CHECKSUMS").write_text("changed")
    with pytest.raises(subprocess.CalledProcessError):
        run(minisign, "-V", "-p", public, "-m", "CHECKSUMS")


def test_package_keeps_only_the_interpreter_among_its_scripts(tmp_path):
    (tmp_path / "python").symlink_to(sys.executable)
    (tmp_path / "vba_extract.py").touch()
    (tmp_path / "__pycache__").mkdir()
    (tmp_path / "__pycache__/vba_extract.cpython-311.pyc").touch()
    remove_scripts(tmp_path)
    assert [path.name for path in tmp_path.iterdir()] == ["python"]


@pytest.mark.parametrize(
    ("action", "python", "is_refused"),
    [
        ("install", "/opt/python3.15/bin/python3.15", False),
        ("upgrade", "/home/ops/python/bin/python3.15", True),
        ("install", "/root/python", True),
        ("install", "/tmp/python", True),
        ("install", "/missing/python", True),
        ("upgrade", "/missing/python", True),
        ("abort-upgrade", "/missing/python", False),
    ],
    ids=["present", "home", "home-of-root", "temporary", "missing", "missing-at-upgrade", "rollback"],
)
def test_package_refuses_a_host_without_its_python(action, python, is_refused):
    script = (DEPLOY / "debian/preinst").read_text().replace("@PYTHON@", python)
    only_missing_fails = 'setpriv() { [ "$5" != /missing/python ]; }\n'
    ended = subprocess.run(
        ["sh", "-c", only_missing_fails + script, "preinst", action], capture_output=True, text=True
    )
    assert (ended.returncode == 1, f"needs {python}" in ended.stderr) == (is_refused, is_refused)
