"""Manages the measured processes: cluster nodes in their own folder, and constant-response baseline servers.

Nodes are started the same way as by `scripts/run`. All processes are signalled only by pid, and exit when this process exits.
"""

import os
import secrets
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from types import TracebackType
from typing import IO, Any, Self

import yaml

from deskraft import demo as launch
from deskraft.client._async_client import Client
from deskraft.node.config.cluster_file import load_config
from deskraft.node.config.keyring import Keyring
from scripts.tools.ports import free_ports

ROOT = Path(__file__).resolve().parents[3]
PASSWORD_ENV = "DESKRAFT_BENCH_ADMIN_PASSWORD"
STALL_MS = 40.0
_TICKS_PER_SECOND = os.sysconf("SC_CLK_TCK")
# Index of utime in /proc/<pid>/stat, counted after the process name, which may contain spaces.
_UTIME_FIELD = 11

Edit = Callable[[dict[str, Any]], None]  # A callback that modifies cluster.yml before it is written.


def cpu_seconds(pid: int) -> float:
    """Return a process's user plus system CPU time over all threads, with 10 ms resolution."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[_UTIME_FIELD]) + int(fields[_UTIME_FIELD + 1])) / _TICKS_PER_SECOND


def resident_mb(pid: int) -> float:
    """Return a process's resident memory in megabytes."""
    pages = int(Path(f"/proc/{pid}/statm").read_text().split()[1])
    return pages * os.sysconf("SC_PAGE_SIZE") / 1e6


def write_cluster(
    folder: Path, spaces: list[dict[str, Any]], voters: int = 3, edit: Edit | None = None
) -> Path:
    """Write cluster.yml, with the nodes on free ports, and the cluster secret. Return the path of cluster.yml."""
    ports = free_ports(2 * voters)
    document = {
        "cluster": "bench",
        "nodes": {
            f"n{i + 1}": {"raft": f"127.0.0.1:{ports[2 * i]}", "api": f"127.0.0.1:{ports[2 * i + 1]}"}
            for i in range(voters)
        },
        "data_dir": "data",
        "secret_file": "secret",
        "bootstrap": {"admin": {"login": "admin", "password_env": PASSWORD_ENV}, "spaces": spaces},
    }
    if edit is not None:
        edit(document)
    path = folder / "cluster.yml"
    path.write_text(yaml.safe_dump(document, allow_unicode=True), encoding="utf-8")
    Keyring.create(folder / "secret")
    return path


class Nodes:
    """A cluster of node subprocesses. If `source` is given, the nodes run the code in that directory."""

    def __init__(
        self,
        folder: Path,
        spaces: list[dict[str, Any]],
        source: Path | None = None,
        *,
        voters: int = 3,
        edit: Edit | None = None,
        python: str = sys.executable,
    ) -> None:
        self._python = python
        self._folder = folder
        self._path = write_cluster(folder, spaces, voters, edit)
        self.config = load_config(self._path)
        self.addresses = [(node.api_host, node.api_port) for node in self.config.nodes.values()]
        self.admin_password = secrets.token_urlsafe(12)
        self._environment = {**os.environ, PASSWORD_ENV: self.admin_password}
        if source is not None:
            self._environment["PYTHONPATH"] = str(source)
        self._signals = launch.Signals()
        self._children: list[launch.Child] = []
        self._killed: set[str] = set()
        self._spent_seconds = 0.0  # CPU time used by nodes that have been killed.

    def __enter__(self) -> Nodes:
        try:
            for node_id in self.config.nodes:
                self._children.append(self._start(node_id))
            self._wait_until_ready()
        except BaseException:
            self._kill_all()
            raise
        return self

    def _wait_until_ready(self) -> None:
        if not launch.wait_until_ready(self._children, launch.server_urls(self.config), self._signals):
            raise KeyboardInterrupt

    def _start(self, node_id: str, *options: str) -> launch.Child:
        return launch.start(
            node_id,
            self._path,
            self._folder / f"{node_id}.log",
            self._environment,
            *options,
            python=self._python,
        )

    async def add_learner(self) -> tuple[str, int]:
        """Add and start a non-voting member. Return its API address without waiting for it to be ready."""
        child, address = await self._join(f"n{len(self._children) + 1}", self.addresses[0])
        self._children.append(child)
        self.addresses.append(address)
        return address

    async def move(self, number: int) -> tuple[str, int]:
        """Move a member to new ports, as a learner with an empty disk. Return its API address without waiting for it to be ready."""
        node_id = self._children[number].node_id
        other = self.addresses[number - 1]
        self.kill(number)
        async with Client(["http://{}:{}".format(*other)]) as admin:
            await admin.login("admin", self.admin_password)
            await admin.remove_member(node_id)
        shutil.rmtree(self.config.data_dir / node_id)
        self._children[number], self.addresses[number] = await self._join(node_id, other)
        self._killed.discard(node_id)
        return self.addresses[number]

    async def _join(self, node_id: str, through: tuple[str, int]) -> tuple[launch.Child, tuple[str, int]]:
        ports = free_ports(2)
        raft, api = (f"127.0.0.1:{port}" for port in ports)
        url = "http://{}:{}".format(*through)
        async with Client([url]) as admin:
            await admin.login("admin", self.admin_password)
            await admin.add_member(node_id, raft, api)
        options = (
            f"--join {url} --learner --raft {raft} --api {api} --data-dir data/{node_id} --secret-file secret"
        )
        return self._start(node_id, *options.split()), ("127.0.0.1", ports[1])

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._kill_all()

    def _kill_all(self) -> None:
        for child in self._children:
            if child.process.poll() is None:
                child.process.kill()
                child.process.wait()

    def interrupted(self) -> bool:
        """Return whether a termination signal, such as Ctrl-C, has been received."""
        return self._signals.count > 0

    def cpu_seconds(self) -> float:
        """Return the total CPU time of all nodes, including killed ones."""
        return self._spent_seconds + sum(cpu_seconds(child.process.pid) for child in self._alive())

    def pids(self) -> list[int]:
        """Return the pids of the running nodes."""
        return [child.process.pid for child in self._alive()]

    def resident_mb(self) -> list[float]:
        """Return the resident memory of each running node, in megabytes."""
        return [resident_mb(child.process.pid) for child in self._alive()]

    def _alive(self) -> list[launch.Child]:
        return [child for child in self._children if child.process.poll() is None]

    def dead(self) -> list[str]:
        """Describe each node that exited unexpectedly, with its exit status and the end of its log."""
        return [
            f"{child.node_id} {child.ending()}; the end of its log:\n{launch.tail(child.log)}"
            for child in self._children
            if child.process.poll() is not None and child.node_id not in self._killed
        ]

    def kill(self, number: int) -> None:
        """Send SIGKILL to a node and wait for it to exit."""
        child = self._children[number]
        self._killed.add(child.node_id)
        self._spent_seconds += cpu_seconds(child.process.pid)
        child.process.send_signal(signal.SIGKILL)
        child.process.wait()

    def restart(self, number: int) -> None:
        """Restart a killed node on its existing data, without waiting for it to be ready."""
        node_id = self._children[number].node_id
        self._children[number] = self._start(node_id)
        self._killed.discard(node_id)


class Servers:
    """The benchmark's own HTTP server subprocesses. Each command is a module name plus arguments; see `constant.serve`."""

    def __init__(self, commands: list[list[str]]) -> None:
        self._commands = commands
        self._processes: list[subprocess.Popen[bytes]] = []
        self.addresses: list[tuple[str, int]] = []

    def __enter__(self) -> Self:
        for command in self._commands:
            process = subprocess.Popen(
                [sys.executable, "-m", *command],
                cwd=ROOT,
                stdin=subprocess.PIPE,  # The server exits when this pipe closes.
                stdout=subprocess.PIPE,
            )
            self._processes.append(process)
        for process in self._processes:
            self.addresses.append(("127.0.0.1", int(_line(process.stdout))))
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        for process in self._processes:
            process.kill()
            process.communicate()

    def cpu_seconds(self) -> float:
        """Return the total CPU time of all server processes."""
        return sum(cpu_seconds(process.pid) for process in self._processes)


class Constants(Servers):
    """Three constant-response baseline servers, matching the number of nodes."""

    def __init__(self) -> None:
        super().__init__([["scripts.tools.benchmarks.baseline_server"]] * 3)


def _line(stream: IO[bytes] | None) -> bytes:
    assert stream is not None
    return stream.readline()


def disk_sync_ms(folder: Path, count: int = 200) -> list[float]:
    """Time `count` fdatasync calls, each after a 4 KiB append, and return the sorted durations in milliseconds."""
    path = folder / "sync-probe"
    took = []
    with path.open("wb", buffering=0) as file:
        for _ in range(count):
            file.write(bytes(4096))
            began = time.perf_counter()
            os.fdatasync(file.fileno())
            took.append((time.perf_counter() - began) * 1000)
    path.unlink()
    return sorted(took)


def wait_for_quiet_disk(folder: Path, seconds: float) -> None:
    """Wait until no sync has stalled for `seconds`, but at most four times that long.

    After bulk writes, a virtual disk occasionally stalls for 100 ms or more. Such stalls would dominate any p99, regardless of
    the operation being measured.
    """
    began = quiet_since = time.monotonic()
    while time.monotonic() < min(quiet_since + seconds, began + 4 * seconds):
        if disk_sync_ms(folder, 20)[-1] > STALL_MS:
            quiet_since = time.monotonic()
        time.sleep(STALL_MS / 2000)
