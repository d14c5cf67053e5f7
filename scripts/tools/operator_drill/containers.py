"""Tests `deploy/docker` without a container daemon: buildah builds the Dockerfile, and bubblewrap runs the Compose file's services."""

import json
import os
import re
import shutil
import signal
import ssl
import subprocess
import sys
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path

import yaml

from deskraft.client._sync_client import Client
from scripts.tools.cluster.cluster import ROOT
from scripts.tools.operator_drill.hosts import (
    BUILD,
    LOG,
    WAIT_SECONDS,
    bootstrap,
    expect,
    run,
    wait,
)
from scripts.tools.operator_drill.runbook_runner import PASSWORD

DOCKER = ROOT / "deploy/docker"
IMAGE, MANIFEST = BUILD / "image", BUILD / "image.json"
VOLUMES = Path("/run/volumes")
NODES = ("n1", "n2", "n3")


def build() -> None:
    """Build the image and unpack it into `IMAGE`.

    The Dockerfile's Debian release with this machine's Python stands in for the base image.
    """
    (suite,) = re.findall(r"BASE=python:\S+-slim-(\w+)", (DOCKER / "Dockerfile").read_text())
    bootstrap(suite, BUILD / suite)
    storage = BUILD / "storage"
    run("rm", "-rf", storage, IMAGE, MANIFEST)
    buildah = partial(
        run, "buildah", f"--root={storage}/root", f"--runroot={storage}/run", "--storage-driver=vfs"
    )
    base = buildah("from", "scratch").strip()
    buildah("add", base, BUILD / suite, "/")
    mounted = Path(buildah("mount", base).strip())
    prefix = Path(sys.base_prefix).resolve()
    copy = mounted / prefix.relative_to("/")
    copy.mkdir(parents=True, exist_ok=True)
    run("cp", "-a", "--no-target-directory", prefix, copy)
    run("ln", "-sfn", Path(sys.executable).resolve(), mounted / "usr/bin/python3")
    buildah("commit", "--rm", base, "localhost/base")
    trust = []
    # Make pip in the build trust the same certificate authorities as this machine.
    if authorities := ssl.get_default_verify_paths().cafile:
        (storage / "pip.conf").write_text("[global]\ncert = /run/ca.pem\n")
        trust = [f"--volume={authorities}:/run/ca.pem:ro", f"--volume={storage}/pip.conf:/etc/pip.conf:ro"]
    options = ("--isolation=chroot", "--format=docker", "--pull-never", "--build-arg=BASE=localhost/base")
    buildah("build", *options, *trust, f"--file={DOCKER}/Dockerfile", "--tag=localhost/deskraft", ROOT)
    Path(buildah("mount", buildah("from", "localhost/deskraft").strip()).strip()).rename(IMAGE)
    MANIFEST.write_text(buildah("inspect", "--type=image", "localhost/deskraft"))
    shutil.rmtree(storage)


def _command(name: str, instead: list[str] | None = None) -> list[str]:
    """Return the bubblewrap command that runs a Compose service, or the command `instead` in that service's container.

    It runs as the image's user, on a read-only root file system, without capabilities.
    """
    image = json.loads(MANIFEST.read_text())["Docker"]["config"]
    compose = yaml.safe_load((DOCKER / "compose.yml").read_text())
    service = compose["services"][name]
    words = ["bwrap", "--ro-bind", str(IMAGE), "/", "--proc", "/proc", "--dev", "/dev", "--chdir", "/"]
    words += ["--unshare-pid", "--as-pid-1", "--unshare-uts", "--hostname", service.get("hostname", name)]
    files = {
        each["target"]: DOCKER / compose["configs"][each["source"]]["file"] for each in service["configs"]
    }
    for target, source in (files | {"/etc/hosts": VOLUMES / "hosts"}).items():
        (IMAGE / target[1:]).touch()
        words += ["--ro-bind", str(source), target]
    for target in service["tmpfs"]:
        words += ["--perms", "1777", "--tmpfs", target]
    for each in service["volumes"]:
        volume, target, *read_only = each.split(":")
        if not (VOLUMES / volume).exists():
            # Like Docker, initialize a new volume from the image.
            run("cp", "-a", IMAGE / target[1:], VOLUMES / volume)
        words += ["--ro-bind" if read_only else "--bind", str(VOLUMES / volume), target]
    user, group = image["User"].split(":")
    expect(int(user) and service["read_only"], "the container runs as root, or may write to its root")
    words += [
        "/usr/bin/setpriv",
        f"--reuid={user}",
        f"--regid={group}",
        "--clear-groups",
        "--inh-caps=-all",
        "--bounding-set=-all",
    ]
    words += [
        "/usr/bin/env",
        "-i",
        *image["Env"],
        *(f"{each}={PASSWORD}" for each in service.get("environment", ())),
    ]
    return [*words, *(instead or image["Entrypoint"] + service["command"])]


def play() -> None:
    """Check that the nodes become healthy, stop gracefully as PID 1, and keep their bookings in new containers.

    Raise `DrillError` on failure.
    """
    VOLUMES.mkdir()
    (VOLUMES / "hosts").write_text("".join(f"10.0.0.{name[1]} {name}\n" for name in NODES))
    check = json.loads(MANIFEST.read_text())["Docker"]["config"]["Healthcheck"]["Test"][1:]
    run(*_command("init"))
    expect(
        subprocess.run(_command("n1", check), capture_output=True, check=False).returncode,
        "healthy without a node",
    )
    for earlier in (0, 1):
        with LOG.open("ab") as log:
            nodes = [subprocess.Popen(_command(name), stdout=log, stderr=log) for name in NODES]
        wait(lambda: [run(*_command(name, check)) for name in NODES], "the containers are not healthy")
        with Client("http://10.0.0.2:8001") as admin:
            admin.login("admin", PASSWORD)
            expect(len(list(admin.history())) == earlier, "a booking is lost")
            admin.book_local("A1", f"{datetime.now(UTC) + timedelta(days=2 + earlier):%F}", "10:00")
        for node in nodes:
            os.kill(int(run("ps", "-o", "pid=", "--ppid", str(node.pid))), signal.SIGTERM)
            expect(node.wait(WAIT_SECONDS) == 0, "a container does not stop gracefully")
