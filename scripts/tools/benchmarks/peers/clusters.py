"""Starts the clusters of the comparison systems. Like three Deskraft nodes, each acknowledges a write once two copies are synced."""

import json
import os
import shutil
import signal
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from scripts.benchmark import postgres_programs, rqlite_program
from scripts.tools.benchmarks.peers.stores import SCHEMA, SQLITE_SCHEMA
from scripts.tools.benchmarks.people import SetupFailedError
from scripts.tools.benchmarks.processes import Servers
from scripts.tools.cluster.cluster import cpu_seconds
from scripts.tools.ports import free_ports

START_SECONDS = 60.0


class Daemon:
    """One server process of PostgreSQL, etcd or rqlite."""

    def __init__(self, stack: ExitStack, command: list[str], log: Path, user: str | None = None) -> None:
        self._stack, self._command, self._log, self._user = stack, command, log, user
        self.start()

    def start(self) -> None:
        """Start the process. It is terminated when the exit stack closes."""
        with self._log.open("ab") as output:
            self.process = subprocess.Popen(
                self._command, stdout=output, stderr=output, user=self._user, cwd="/"
            )
        self._stack.enter_context(self.process)
        # All three stores exit immediately on SIGQUIT.
        self._stack.callback(self.process.send_signal, signal.SIGQUIT)


class Peer(Servers):
    """A comparison system: three HTTP servers and the database processes behind them."""

    def __init__(self, kind: str, ports: list[int], daemons: list[Daemon]) -> None:
        super().__init__([["scripts.tools.benchmarks.peers.server", kind, str(port)] for port in ports])
        self.daemons = daemons

    def cpu_seconds(self) -> float:
        """Return the total CPU time of the HTTP servers, the database processes and their children."""
        total, own = super().cpu_seconds(), [daemon.process.pid for daemon in self.daemons]
        for stat in Path("/proc").glob("[0-9]*/stat"):
            with suppress(FileNotFoundError, ProcessLookupError):  # The process has exited since the listing.
                pid, parent = int(stat.parent.name), int(stat.read_text().rpartition(")")[2].split()[1])
                if pid in own or parent in own:
                    total += cpu_seconds(pid)
        return total


def _request(port: int, path: str, body: object = None) -> bytes:
    """Send an HTTP request to the store and return the body, retrying while the store starts."""
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    data = None if body is None else json.dumps(body).encode()
    give_up_at = time.monotonic() + START_SECONDS
    while True:
        try:
            with direct.open(f"http://127.0.0.1:{port}{path}", data, START_SECONDS) as answer:
                return bytes(answer.read())
        except OSError:
            if time.monotonic() > give_up_at:
                raise
        time.sleep(0.1)


def _wait_for(text: str, log: Path) -> None:
    give_up_at = time.monotonic() + START_SECONDS
    while text not in (output := log.read_text()):
        if time.monotonic() > give_up_at:
            raise SetupFailedError(f"{log.stem} has not started: {output[-1000:]}")
        time.sleep(0.1)


@contextmanager
def etcd(folder: Path) -> Iterator[Peer]:
    """Run three etcd members with default settings, each behind an HTTP server. Raises SetupFailedError and OSError."""
    ports = free_ports(6)
    urls = [f"http://127.0.0.1:{port}" for port in ports]
    cluster = ",".join(f"e{number}={urls[3 + number]}" for number in range(3))
    logs = [folder / f"etcd{number}.log" for number in range(3)]
    with ExitStack() as stack:
        daemons = []
        for number, log in enumerate(logs):
            command = [
                "etcd", f"--name=e{number}", f"--data-dir={folder / str(number)}", f"--initial-cluster={cluster}",
                f"--listen-client-urls={urls[number]}", f"--advertise-client-urls={urls[number]}",
                f"--listen-peer-urls={urls[3 + number]}", f"--initial-advertise-peer-urls={urls[3 + number]}",
            ]  # fmt: skip
            daemons.append(Daemon(stack, command, log))
        for log in logs:
            _wait_for("ready to serve client requests", log)
        yield stack.enter_context(Peer("etcd", ports[:3], daemons))


@contextmanager
def postgres(folder: Path) -> Iterator[Peer]:
    """Run a primary with a synchronous standby, and three HTTP servers that use the primary. Raises SetupFailedError and OSError."""
    if (programs := postgres_programs()) is None:
        raise SetupFailedError("PostgreSQL is missing; on Debian and Ubuntu: apt-get install postgresql")
    user = "nobody" if os.geteuid() == 0 else None  # PostgreSQL refuses to run as root.
    primary, standby = free_ports(2)
    client = ["-h", "127.0.0.1", "-p", str(primary), "-U", "bench"]

    def run(program: str, *words: str) -> None:
        done = subprocess.run(
            [programs / program, *words], user=user, cwd="/", capture_output=True, text=True
        )
        if done.returncode:
            raise SetupFailedError(f"{program}: {done.stderr}")

    def start(name: str, port: int, *words: str) -> Daemon:
        command = [
            str(programs / "postgres"),
            "-D",
            f"{data}/{name}",
            "-p",
            str(port),
            "-k",
            "",
            "-h",
            "127.0.0.1",
        ]
        daemon = Daemon(stack, [*command, *words], folder / f"{name}.log", user)
        _wait_for("ready to accept", folder / f"{name}.log")
        return daemon

    with tempfile.TemporaryDirectory(dir="/var/tmp" if user else folder) as data, ExitStack() as stack:
        if user:
            shutil.chown(data, user)
        run("initdb", "-D", f"{data}/primary", "-U", "bench", "--auth=trust", "--locale=C", "--no-sync")
        daemons = [start("primary", primary, "-c", "synchronous_standby_names=*")]
        run("pg_basebackup", *client, "-D", f"{data}/standby", "-R", "--checkpoint=fast")
        daemons.append(start("standby", standby))
        run("psql", *client, "-c", SCHEMA, "postgres")
        yield stack.enter_context(Peer("postgres", [primary] * 3, daemons))


@contextmanager
def rqlite(folder: Path) -> Iterator[Peer]:
    """Run three rqlite members with default settings, each behind an HTTP server. Raises SetupFailedError and OSError."""
    if (program := rqlite_program()) is None:
        raise SetupFailedError("rqlite is missing: put rqlited on the PATH, or leave it out of --peers")
    ports = free_ports(6)
    addresses = [f"127.0.0.1:{port}" for port in ports]
    with ExitStack() as stack:
        daemons = []
        for number in range(3):
            command = [
                program, f"-node-id=r{number}", f"-http-addr={addresses[number]}", f"-raft-addr={addresses[3 + number]}",
                "-bootstrap-expect=3", f"-join={','.join(addresses[3:])}", str(folder / f"rqlite{number}"),
            ]  # fmt: skip
            daemons.append(Daemon(stack, command, folder / f"rqlite{number}.log"))
        for port in ports[:3]:
            _request(port, "/readyz")
        if b'"error"' in (result := _request(ports[0], "/db/execute", SQLITE_SCHEMA.split(";")[:-1])):
            raise SetupFailedError(f"rqlite: {result!r}")
        yield stack.enter_context(Peer("rqlite", ports[:3], daemons))


PEERS = {"postgres": postgres, "etcd": etcd, "rqlite": rqlite}
