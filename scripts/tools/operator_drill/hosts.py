"""Disposable Debian hosts with systemd and sshd, booted by systemd-nspawn from a shared root file system.

The hosts run in the drill's own mount, PID and network namespaces, so nothing outlives the drill. Their addresses are on the
drill's loopback interface, and their disks are small tmpfs mounts.
"""

import secrets
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

from scripts.tools.cluster.cluster import ROOT

BUILD = ROOT / "build" / "operator-drill"
SERVER = BUILD / "server"
_DRAFT = BUILD / "draft"
APART = ("unshare", "--mount", "--pid", "--fork")
LOG = BUILD / "drill.log"
PACKAGES = (
    "systemd systemd-sysv dbus openssh-server python3 python3-apt ca-certificates tzdata procps "
    "curl jq minisign nftables libfaketime strace prometheus ansible-core"
)
WORKSTATION = 100
STRANGER = 200
WAIT_SECONDS = 120.0
COMMAND_SECONDS = 1800.0
CLEAN = (
    "env",
    "-i",
    "HOME=/root",
    "LANG=C.UTF-8",
    "PATH=/usr/local/bin:/usr/sbin:/usr/bin",
    "DEBIAN_FRONTEND=noninteractive",
)


class DrillError(Exception):
    """A command failed, or its outcome differs from the runbook's description."""


def expect(condition: object, otherwise: str) -> None:
    """Raise `DrillError` with the message `otherwise` if the condition is false."""
    if not condition:
        raise DrillError(otherwise)


def wait(condition: Callable[[], object], otherwise: str) -> None:
    """Poll until the condition is true, retrying after OSError and `DrillError`. On timeout, raise `DrillError` with the last error."""
    deadline = time.monotonic() + WAIT_SECONDS
    while True:
        try:
            if condition():
                return
            reason = otherwise
        except (OSError, DrillError) as error:
            reason = f"{otherwise}: {error}"
        expect(time.monotonic() < deadline, reason)
        time.sleep(1)


def run(*words: str | Path) -> str:
    """Run a command, log it, and return its standard output. Raise `DrillError` if it fails."""
    done = subprocess.run(
        words,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        errors="replace",
        timeout=COMMAND_SECONDS,
        check=False,
    )
    command = " ".join(map(str, words))
    with LOG.open("a", encoding="utf-8") as log:
        log.write(f"$ {command}\n{done.stdout}{done.stderr}\n")
    expect(
        not done.returncode,
        f"exit status {done.returncode} of {command}\n{done.stdout[-2000:]}{done.stderr[-2000:]}",
    )
    return done.stdout


def bootstrap(suite: str, root: Path) -> None:
    """Create a minimal root file system of this Debian release, unless `root` exists."""
    if root.exists():
        return
    run("rm", "-rf", _DRAFT)
    run(*APART, "debootstrap", "--variant=minbase", suite, _DRAFT)
    (_DRAFT / "etc/dpkg/dpkg.cfg.d/drill").write_text("force-unsafe-io\n")
    run(
        "chroot",
        _DRAFT,
        "sh",
        "-c",
        "apt-get clean; rm -r /usr/share/doc/* /usr/share/locale/* /var/lib/apt/lists/*",
    )
    _DRAFT.rename(root)


def make_server(suite: str) -> None:
    """Create `SERVER`, the hosts' root file system, unless it exists."""
    if not SERVER.exists():
        minimal = BUILD / suite
        bootstrap(suite, minimal)
        run("rm", "-rf", _DRAFT)
        run("cp", "-a", minimal, _DRAFT)
        script = f"""
            mount -t proc proc /proc
            printf '#!/bin/sh\\nexit 101\\n' > /usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d
            apt-get update; apt-get install --yes --no-install-recommends {PACKAGES}
            apt-get clean; rm -r /var/lib/apt/lists/* /usr/sbin/policy-rc.d
            systemctl disable prometheus
            ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519
            cp /root/.ssh/id_ed25519.pub /root/.ssh/authorized_keys
            echo "* $(cat /etc/ssh/ssh_host_ed25519_key.pub)" > /root/.ssh/known_hosts
            echo KexAlgorithms curve25519-sha256 > /root/.ssh/config
        """
        run(*APART, "chroot", _DRAFT, *CLEAN, "sh", "-ec", script)
        _DRAFT.rename(SERVER)


class Hosts:
    """The drill's virtual hosts. Host N has the address 10.0.0.N."""

    def __init__(self) -> None:
        run("ip", "link", "set", "lo", "up")
        # The containers and the stranger use these addresses without booting a host.
        for number in (1, 2, 3, STRANGER):
            run("ip", "address", "add", f"10.0.0.{number}/32", "dev", "lo")
        run("mount", "-t", "tmpfs", "tmpfs", "/run")
        run("mount", "-t", "tmpfs", "tmpfs", "/sys/fs/cgroup")
        run("mount", "-t", "cgroup2", "cgroup2", "/sys/fs/cgroup")
        self._groups = Path(f"/sys/fs/cgroup/deskraft-drill-{secrets.token_hex(4)}")
        self._groups.mkdir()
        self._running: dict[int, subprocess.Popen[bytes]] = {}

    def root(self, number: int) -> Path:
        """Return the path of the host's root file system, as seen from outside the host."""
        return Path(f"/run/hosts/{number}/root")

    def fresh(self, *numbers: int) -> None:
        """Boot new hosts with these numbers, destroying any existing hosts that have them."""
        self.lose(*numbers)
        for number in numbers:
            self._boot(number)

    def _boot(self, number: int) -> None:
        run("ip", "address", "replace", f"10.0.0.{number}/32", "dev", "lo")
        root = self.root(number)
        group = self._groups / str(number)
        disk = root.parent
        disk.mkdir(parents=True, exist_ok=True)
        run("mount", "-t", "tmpfs", "-o", "size=900M", "tmpfs", disk)
        for folder in (root, group, disk / "upper", disk / "work"):
            folder.mkdir()
        run(
            "mount",
            "-t",
            "overlay",
            "-o",
            f"lowerdir={SERVER},upperdir={disk}/upper,workdir={disk}/work",
            "overlay",
            root,
        )
        (root / "etc/ssh/sshd_config.d/drill.conf").write_text(f"ListenAddress 10.0.0.{number}\n")
        boot = (
            f"echo $$ > {group}/cgroup.procs && exec systemd-nspawn --quiet --boot --directory={root} --machine=host{number} "
            "--register=no --keep-unit --link-journal=no --resolv-conf=off --console=passive --capability=CAP_NET_ADMIN"
        )
        with LOG.open("ab") as log:
            self._running[number] = subprocess.Popen(
                ["sh", "-c", boot], stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )
        wait(lambda: self.shell(number, "systemctl is-active ssh"), f"host {number} does not boot")

    def shell(self, number: int, script: str) -> str:
        """Run a bash script as root on the host and return its output. Raise `DrillError` at the first command that fails."""
        init = (self._groups / f"{number}/payload/init.scope/cgroup.procs").read_text().partition("\n")[0]
        enter = ("nsenter", f"--target={init}", "--mount", "--pid", "--uts", "--ipc")
        return run(*enter, *CLEAN, "bash", "-eo", "pipefail", "-c", script)

    def renumber(self, *numbers: int) -> None:
        """Move these hosts from 10.0.0.N to 10.0.1.N. Their nodes keep running."""
        for number in numbers:
            run("ip", "address", "add", f"10.0.1.{number}/32", "dev", "lo")
            self.shell(
                number, "sed -i s/10.0.0./10.0.1./ /etc/ssh/sshd_config.d/drill.conf; systemctl restart ssh"
            )
            run("ip", "address", "delete", f"10.0.0.{number}/32", "dev", "lo")

    def lose(self, *numbers: int) -> None:
        """Simulate the loss of these hosts: kill all their processes and destroy their disks."""
        for number in self._running.keys() & numbers:
            self._lose(number)

    def _lose(self, number: int) -> None:
        group = self._groups / str(number)
        (group / "cgroup.kill").write_text("1")
        self._running.pop(number).wait()
        wait(lambda: "populated 0" in (group / "cgroup.events").read_text(), f"host {number} does not stop")
        run("find", group, "-type", "d", "-delete")
        run("umount", "--recursive", "--lazy", self.root(number).parent)

    def clear(self) -> None:
        """Destroy all hosts, after copying their nodes' journals to the drill's log."""
        for number in list(self._running):
            journal = self.root(number) / "var/log/journal"
            with LOG.open("ab") as log:
                subprocess.run(
                    ["journalctl", f"--directory={journal}", "--unit=deskraft@*"],
                    stdout=log,
                    stderr=log,
                    check=False,
                )
            self._lose(number)

    def close(self) -> None:
        """Destroy all hosts and remove their cgroups, which would outlive the namespaces."""
        self.clear()
        self._groups.rmdir()
