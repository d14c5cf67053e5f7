"""Plays a cluster's whole life on loopback, then builds the package and the image, and plays the runbook in separate Linux namespaces."""

import argparse
import os
import platform
import shutil
import subprocess
import sys
import tempfile
import time
from contextlib import closing
from pathlib import Path

from deskraft.client.errors import DeskraftError
from scripts.tools.measuring import measuring
from scripts.tools.operator_drill import containers, page_checks, python_install, whole_life
from scripts.tools.operator_drill.hosts import BUILD, LOG, DrillError, Hosts, make_server, run
from scripts.tools.operator_drill.page_checks import RELEASE, SITUATIONS
from scripts.tools.operator_drill.runbook_runner import Stage
from scripts.tools.release import artifacts

LIFE = "life"
PARTS = {
    "runbook": [page for page in SITUATIONS if page != "ansible"],
    "ansible": ["ansible"],
    "containers": ["containers"],
}
PROGRAMS = {
    "debootstrap": "debootstrap",
    "systemd-nspawn": "systemd-container",
    "minisign": "minisign",
    "ip": "iproute2",
    "buildah": "buildah",
    "bwrap": "bubblewrap",
}


def check_machine() -> str:
    """Return the reason why the drill cannot run on this machine, or "" if it can."""
    if os.geteuid() or platform.freedesktop_os_release()["ID"] != "debian":
        return "it needs root on Debian: use a virtual machine"
    if sys.base_prefix == "/usr":
        return "it copies its Python into the image: make .venv with a Python that has a folder of its own"
    if not shutil.which("micromamba"):
        return "install micromamba first: see docs/operating/runbook/python.md"
    missing = [package for name, package in PROGRAMS.items() if not shutil.which(name)]
    return f"install its tools first: apt-get install {' '.join(missing)}" if missing else ""


def _build(parts: list[str], reuse: bool) -> None:
    BUILD.mkdir(mode=0o700, parents=True, exist_ok=True)
    LOG.write_text("")
    print("making the root file systems (once)", flush=True)
    make_server(platform.freedesktop_os_release()["VERSION_CODENAME"])
    python_install.install()
    if parts != ["containers"] and not (reuse and (RELEASE / "CHECKSUMS.minisig").exists()):
        print("building the Debian package", flush=True)
        run("rm", "-rf", RELEASE)
        RELEASE.mkdir()
        python_install.build_packages(RELEASE)
        with tempfile.TemporaryDirectory() as folder:
            key = Path(folder) / "key"
            run("minisign", "-G", "-W", "-s", key, "-p", RELEASE / "minisign.pub")
            artifacts.sign(RELEASE, key)
    if "containers" in parts and not (reuse and containers.MANIFEST.exists()):
        print("building the container image", flush=True)
        containers.build()


def _play_life() -> None:
    folder = BUILD / LIFE
    shutil.rmtree(folder, ignore_errors=True)
    BUILD.mkdir(mode=0o700, parents=True, exist_ok=True)
    folder.mkdir()
    for stage in whole_life.play(folder):
        print(f"{stage:<18}ok", flush=True)


def _play(steps: list[str]) -> None:
    with closing(Hosts()) as hosts:
        stage = Stage(hosts)
        for step in steps:
            print(f"{step:<18}", end="", flush=True)
            began = time.monotonic()
            if step == "containers":
                hosts.clear()
                containers.play()
            else:
                page_checks.play(stage, step)
            print(f"ok {time.monotonic() - began:4.0f} s", flush=True)


def main() -> int:
    """Run the drill. Return 0 if all steps pass and 1 if a step fails. Exit with 2 on a usage error or an unsuitable machine."""
    parser = argparse.ArgumentParser(
        prog="./scripts/operator-drill",
        description="Build the Debian package and the container image, boot throw-away hosts, and run the commands of docs/operating/runbook on "
        "them. Needs root on Debian and 6 GB of memory. Installs nothing on this machine; its files are in build/operator-drill.",
    )
    parser.add_argument(
        "--only",
        action="append",
        choices=[LIFE, *PARTS],
        help="run only this part; may be repeated. The part life, a TLS cluster from its first start "
        "until it is restored, runs on loopback without root",
    )
    parser.add_argument("--reuse", action="store_true", help="reuse the package and image of the last run")
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    given = parser.parse_args()
    parts = [part for part in PARTS if part in (given.only or PARTS)]
    if parts and (reason := check_machine()):
        parser.error(reason)
    steps = [step for part in parts for step in PARTS[part]]
    os.umask(0o022)
    try:
        if not given.inside and LIFE in (given.only or [LIFE]):
            _play_life()
        if not parts:
            print("OK: every member started with the printed command, and no booking was lost")
            return 0
        if not (given.inside and os.getpid() == 1):
            _build(parts, given.reuse)
            apart = ["unshare", "--mount", "--net", "--cgroup", "--pid", "--mount-proc", "--kill-child"]
            os.execvp(
                "unshare",
                [*apart, sys.executable, "-m", "scripts.tools.operator_drill", "--inside", *sys.argv[1:]],
            )
        _play(steps)
    except (DrillError, DeskraftError, subprocess.SubprocessError, OSError) as error:
        print(f"\n{error}\nFAILED: the logs are in {BUILD}")
        return 1
    except KeyboardInterrupt:
        print("\nSTOPPED before the end")
        return 130
    print(f"OK: {len(steps)} steps went as written, and no booking was lost")
    return 0


if __name__ == "__main__":
    with measuring():
        sys.exit(main())
