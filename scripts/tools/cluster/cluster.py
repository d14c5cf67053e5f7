"""Runs real nodes for tests, chaos runs and benchmarks, on free loopback ports and in their own directory.

Every wait polls for a condition and has a timeout; the exception contains the reason and the tail of each log. Processes are
signalled only by pid. All of them are killed when the context exits, and by the kernel if the test process is killed.

    async with running_cluster(tmp_path) as cluster:
        leader = await cluster.wait_for_leader()
        leader.kill()
        await cluster.wait_for_leader()
        leader.start()
        await cluster.wait_until_equal()
"""

import asyncio
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import asynccontextmanager
from http import HTTPStatus
from pathlib import Path
from typing import IO, Any, Protocol

import aiohttp
import msgspec
import yaml

from deskraft.api.auth.tokens import MemberTokens
from deskraft.client.models import Cluster
from deskraft.node.config.keyring import Keyring
from deskraft.operating_system import raise_open_files_limit, signal_at_parent_death
from scripts.tools.ports import free_ports

ROOT = Path(__file__).resolve().parents[3]
CLUSTER = "test"  # The cluster name in cluster.yml.
ADMIN_LOGIN = "admin"
ADMIN_PASSWORD = "correct-horse-battery"
READY_SECONDS = 40.0
LEADER_SECONDS = 20.0
EQUAL_SECONDS = 20.0
STOP_SECONDS = 20.0
POLL_SECONDS = 0.05
TAIL_LINES = 25
ENDS_NOW = "; exiting"  # The end of the message that `api.server.watchdog` logs before it exits the process.
OPEN_FILES = 4096  # A terminal on macOS starts with 256, too few for a hundred clients.
die_with_parent = signal_at_parent_death(signal.SIGKILL)  # The `preexec_fn` of every child process.
NODE_COMMAND = (sys.executable, "-m", "deskraft.console", "node")
RUN_CONSOLE = "\nfrom deskraft.console import main\nmain(prog_name='deskraft')"
LOG_LINE = re.compile(r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d{3} (DEBUG|INFO|WARNING) ")

SPACES: list[dict[str, Any]] = [
    {
        "id": "hq",
        "name": "Коворкинг на Мясницкой",
        "timezone": "Europe/Moscow",
        "opens": "08:00",
        "closes": "22:00",
        "slot_minutes": 60,
        "seats": [f"A{number}" for number in range(1, 17)],
    },
    {
        "id": "neva",
        "name": "Коворкинг у Невы",
        "timezone": "Europe/Moscow",
        "opens": "10:00",
        "closes": "24:00",
        "slot_minutes": 60,
        "seats": [f"W{number}" for number in range(1, 9)],
    },
]


class Process(Protocol):
    """The handle of a started node: a `subprocess.Popen` or a fork from `scripts.tools.cluster.forked`."""

    @property
    def pid(self) -> int: ...

    def poll(self) -> int | None:
        """Return the exit status (negative if killed by a signal), or None while the process runs."""

    def wait(self, timeout: float | None = None) -> int:
        """Wait for the process and return its exit status. Raise TimeoutExpired on timeout."""


def start_command(command: Sequence[str], output: IO[bytes], environment: Mapping[str, str]) -> Process:
    """Start a command in a new session. On Linux the child is killed when this process exits."""
    return subprocess.Popen(
        command,
        cwd=ROOT,
        stdin=subprocess.DEVNULL,
        stdout=output,
        stderr=subprocess.STDOUT,
        env=environment,
        start_new_session=True,
        preexec_fn=die_with_parent,
    )


Starter = Callable[[Sequence[str], IO[bytes], Mapping[str, str]], Process]
starter: Starter = start_command


def patched(code: str) -> tuple[str, ...]:
    """Return a `deskraft` command that runs `code` first. The code must work whether or not Deskraft is already imported."""
    return sys.executable, "-c", code + RUN_CONSOLE


def with_constants(values: Mapping[str, float]) -> tuple[str, ...]:
    """Return a node command that overrides constants, given as `module.NAME`, so that tests need not wait for production timeouts."""
    code = (
        f"from scripts.tools.small_limits import limited\nblock = limited({dict(values)})\nblock.__enter__()"
    )
    return *patched(code), "node"


async def ended(
    command: Sequence[str], environment: Mapping[str, str], timeout_seconds: float
) -> tuple[int, str]:
    """Run a command to completion and return its exit status and its combined output."""
    with tempfile.TemporaryFile() as output:
        process = starter(command, output, environment)
        try:
            status = await asyncio.to_thread(process.wait, timeout_seconds)
        finally:
            if process.poll() is None:
                os.kill(process.pid, signal.SIGKILL)
                process.wait(STOP_SECONDS)
        output.seek(0)
        return status, output.read().decode()


class NodeProcess:
    """A node process that can be killed, paused, and restarted with the same data directory."""

    def __init__(
        self, node_id: str, api: str, raft: str, folder: Path, environment: Mapping[str, str]
    ) -> None:
        self.id = node_id
        self.api = api
        self.raft = raft
        self.url = f"http://{api}"
        self.data_dir = folder / "data" / node_id
        self.log = folder / f"{node_id}.log"
        self._config = folder / "cluster.yml"
        self._environment = dict(environment)
        self._process: Process | None = None
        self._paused = False
        # The command that runs this node, which selects its release.
        self.program: tuple[str, ...] = NODE_COMMAND
        self.options: tuple[str, ...] = ()  # Extra command-line options for every start.
        self.under: tuple[str, ...] = ()  # A wrapper command that execs the node, such as prlimit.

    @property
    def pid(self) -> int:
        """Return the process id of the running node."""
        assert self._process is not None, f"{self.id} has not been started"
        return self._process.pid

    @property
    def address(self) -> tuple[str, int]:
        """Return the host and the port of the node's API."""
        host, _, port = self.api.rpartition(":")
        return host, int(port)

    @property
    def alive(self) -> bool:
        """Return whether the process exists, even if it is paused."""
        return self._process is not None and self._process.poll() is None

    @property
    def running(self) -> bool:
        """Return whether the process exists and is not paused."""
        return self.alive and not self._paused

    @property
    def exit_status(self) -> int | None:
        """Return the exit status of the last run (negative if killed by a signal), or None while the node runs."""
        return None if self._process is None else self._process.poll()

    def _command(self) -> list[str]:
        """Return the command line that starts the node."""
        return [*self.program, "--config", str(self._config), "--id", self.id]

    def start(self, *options: str) -> None:
        """Start the process without waiting for the node to be ready."""
        assert not self.alive, f"{self.id} runs already"
        command = [*self.under, *self._command(), *self.options, *options]
        with self.log.open("ab") as output:
            output.write(f"--- start {time.strftime('%H:%M:%S')}\n".encode())
            output.flush()
            self._process = starter(command, output, self._environment)
        self._paused = False

    def kill(self) -> None:
        """Send SIGKILL and wait until the process has exited."""
        if self.alive:
            os.kill(self.pid, signal.SIGKILL)
            assert self._process is not None
            self._process.wait(STOP_SECONDS)
        self._paused = False

    def pause(self) -> None:
        """Send SIGSTOP. The node's connections stay open, but it stops responding."""
        os.kill(self.pid, signal.SIGSTOP)
        self._paused = True

    def resume(self) -> None:
        """Resume a paused node with SIGCONT."""
        os.kill(self.pid, signal.SIGCONT)
        self._paused = False

    def terminate_nowait(self) -> None:
        """Send SIGTERM without waiting for the process to exit."""
        os.kill(self.pid, signal.SIGTERM)

    async def terminate(self) -> int:
        """Send SIGTERM, wait for the graceful shutdown, and return the exit status."""
        self.terminate_nowait()
        return await self.wait_for_exit()

    async def wait_for_exit(self, timeout_seconds: float = STOP_SECONDS) -> int:
        """Wait until the process exits on its own, and return the exit status."""
        await self._until(lambda: not self.alive, timeout_seconds, "it does not end")
        assert self._process is not None
        return self._process.wait()

    async def wait_until_over(self, timeout_seconds: float) -> None:
        """Wait until the process is dead or a zombie, or its watchdog has logged that it is exiting.

        Unlike `wait_for_exit`, this tolerates a leftover thread that is blocked in the kernel or by a tracer.
        """
        await self._until(
            lambda: _is_over(self.pid) or any(ENDS_NOW in line for line in self.last_run()),
            timeout_seconds,
            "it does not end",
        )

    def tail(self, lines: int = TAIL_LINES) -> str:
        """Return the last lines of the node's log."""
        text = self.log.read_text(encoding="utf-8", errors="replace") if self.log.exists() else ""
        return "\n".join(text.splitlines()[-lines:])

    def last_run(self) -> list[str]:
        """Return the lines that the node has logged since its last start."""
        text = self.log.read_text(encoding="utf-8", errors="replace")
        return text.rpartition("--- start ")[2].splitlines()[1:]

    async def refuses_to_start(
        self, *options: str, environment: Mapping[str, str] | None = None
    ) -> tuple[int, str]:
        """Start the node, expecting it to exit on its own. Return the exit status and the output without regular log lines.

        This starts a separate process; if the node is already running, it keeps running.
        """
        given = self._environment if environment is None else environment
        status, output = await ended([*self._command(), *options], given, STOP_SECONDS)
        return status, "\n".join(line for line in output.splitlines() if not LOG_LINE.match(line))

    @property
    def environment(self) -> dict[str, str]:
        """Return a copy of the environment variables that the node is started with."""
        return dict(self._environment)

    async def _until(self, reached: Callable[[], bool], timeout_seconds: float, otherwise: str) -> None:
        give_up_at = time.monotonic() + timeout_seconds
        while not reached():
            if time.monotonic() > give_up_at:
                raise TimeoutError(f"{self.id}: {otherwise} within {timeout_seconds} s\n{self.tail()}")
            await asyncio.sleep(POLL_SECONDS)


class JoiningProcess(NodeProcess):
    """A node that is not listed in cluster.yml. It starts with `--join` and without the administrator's password."""

    def __init__(self, node_id: str, cluster: ProcessCluster) -> None:
        raft, api = free_ports(2)
        environment = {k: v for k, v in os.environ.items() if k != "DESKRAFT_ADMIN_PASSWORD"}
        folder = cluster.folder
        super().__init__(
            node_id, f"127.0.0.1:{api}", f"127.0.0.1:{raft}", folder, {**environment, "PYTHONUNBUFFERED": "1"}
        )
        self._secret = folder / "secret"
        self.join = ",".join(cluster.urls)

    def _command(self) -> list[str]:
        where = ["--raft", self.raft, "--api", self.api, "--data-dir", str(self.data_dir)]
        joining = ["--join", self.join, "--id", self.id, "--secret-file", str(self._secret)]
        return [*self.program, *joining, *where]


def _stat(pid: int) -> list[str]:
    """Return the fields of /proc/PID/stat that follow the process's name, which may contain spaces."""
    return Path(f"/proc/{pid}/stat").read_text(encoding="utf-8").rpartition(")")[2].split()


def cpu_seconds(pid: int) -> float:
    """Return a process's user and system CPU time over all threads, with a resolution of 10 ms."""
    user_ticks, system_ticks = _stat(pid)[11:13]
    return (int(user_ticks) + int(system_ticks)) / os.sysconf("SC_CLK_TCK")


def _is_over(pid: int) -> bool:
    try:
        return _stat(pid)[0] in "ZX"
    except FileNotFoundError, ProcessLookupError:
        return True


class ProcessCluster:
    """The node processes of one cluster, with helpers to query their status. Created by `running_cluster`."""

    def __init__(self, nodes: Iterable[NodeProcess], folder: Path, session: aiohttp.ClientSession) -> None:
        self.nodes = {node.id: node for node in nodes}
        self.everybody = list(self.nodes.values())  # Includes nodes that have been removed from the cluster.
        self.folder = folder
        self.session = session

    @property
    def urls(self) -> list[str]:
        """Return the base URLs of all members."""
        return [node.url for node in self.nodes.values()]

    @property
    def addresses(self) -> list[tuple[str, int]]:
        """Return the API addresses of all members."""
        return [node.address for node in self.nodes.values()]

    def cpu_seconds(self) -> float:
        """Return the total CPU time of the live nodes."""
        return sum(cpu_seconds(node.pid) for node in self if node.alive)

    def __getitem__(self, node_id: str) -> NodeProcess:
        return self.nodes[node_id]

    def __iter__(self) -> Any:
        return iter(self.nodes.values())

    def include(self, node: NodeProcess) -> None:
        """Track an additional node as a member of the cluster."""
        self.nodes[node.id] = node
        self.everybody.append(node)

    def exclude(self, node: NodeProcess) -> None:
        """Stop tracking the node as a member. Its process is still killed when the cluster shuts down."""
        del self.nodes[node.id]

    def kill_all(self) -> None:
        """Send SIGKILL to all live nodes at once, before any of them can notice that a peer has died."""
        running = [node for node in self if node.alive]
        for node in running:
            os.kill(node.pid, signal.SIGKILL)
        for node in running:
            node.kill()

    async def status(self, node: NodeProcess, timeout_seconds: float = 1.0) -> Cluster | None:
        """Return the node's response to GET /api/v1/cluster, or None if the node is unreachable or still starting."""
        try:
            timeout = aiohttp.ClientTimeout(total=timeout_seconds)
            headers = {"Authorization": f"Bearer {self._member_token()}"}
            async with self.session.get(
                f"{node.url}/api/v1/cluster", timeout=timeout, headers=headers
            ) as response:
                if response.status != HTTPStatus.OK:
                    return None  # The node is still loading its data.
                return msgspec.json.decode(await response.read(), type=Cluster)
        except aiohttp.ClientError, TimeoutError, OSError:
            return None

    async def wait_for_status(self, node: NodeProcess) -> Cluster:
        """Return the node's status as soon as it responds. A node dials its peers before its API is open."""
        found: list[Cluster] = []

        async def responds() -> bool:
            if status := await self.status(node):
                found.append(status)
            return bool(found)

        await self.wait_until(responds, READY_SECONDS, f"{node.id} does not respond")
        return found[0]

    def _member_token(self) -> str:
        """Return a token, derived from the cluster's secret file, that grants access to the full cluster status."""
        return MemberTokens(Keyring.load(self.folder / "secret")).active

    async def statuses(self, nodes: Iterable[NodeProcess] | None = None) -> dict[str, Cluster]:
        """Query all running nodes concurrently, and return the status of each node that responds, by node id."""
        asked = [node for node in (self if nodes is None else nodes) if node.running]
        answers = await asyncio.gather(*(self.status(node) for node in asked))
        return {node.id: seen for node, seen in zip(asked, answers, strict=True) if seen is not None}

    async def wait_until_ready(
        self,
        nodes: Iterable[NodeProcess] | None = None,
        timeout_seconds: float = READY_SECONDS,
        *,
        indexed: bool = False,
    ) -> None:
        """Wait until /readyz returns 200 on the given nodes (default: all running nodes).

        With `indexed`, also wait until their archives are readable. Raise RuntimeError if a node exits meanwhile.
        """
        wanted = [node for node in self if node.running] if nodes is None else list(nodes)

        async def ready(node: NodeProcess) -> bool:
            if not node.alive:
                raise RuntimeError(f"{node.id} ended with status {node.exit_status}\n{node.tail()}")
            try:
                async with self.session.get(
                    f"{node.url}/readyz",
                    headers={"Deskraft-Require": "archive"} if indexed else {},
                    timeout=aiohttp.ClientTimeout(total=3),
                ) as answer:
                    return answer.status == 200
            except aiohttp.ClientError, TimeoutError, OSError:
                return False

        async def all_ready() -> bool:
            return all(await asyncio.gather(*(ready(node) for node in wanted)))

        await self.wait_until(all_ready, timeout_seconds, f"{[node.id for node in wanted]} are not ready")

    async def wait_for_leader(
        self, timeout_seconds: float = LEADER_SECONDS, not_: NodeProcess | None = None
    ) -> NodeProcess:
        """Wait until a majority of all members recognizes a running node other than `not_` as leader, and return that node."""
        found: list[NodeProcess] = []

        async def agreed() -> bool:
            seen = await self.statuses()
            for node_id, response in seen.items():
                followers = [
                    other
                    for other in seen.values()
                    if other.leader_id == node_id and other.term == response.term
                ]
                new = not_ is None or node_id != not_.id
                if response.role == "leader" and new and len(followers) * 2 > len(self.nodes):
                    found.append(self.nodes[node_id])
                    return True
            return False

        await self.wait_until(agreed, timeout_seconds, "nobody leads")
        return found[0]

    async def wait_for_version(self, version: int) -> None:
        """Wait until all nodes report at least this cluster version. A new cluster starts serving shortly before its version is raised."""

        async def risen() -> bool:
            statuses = (await self.statuses()).values()
            return sum(status.version >= version for status in statuses) == len(self.urls)

        await self.wait_until(risen, EQUAL_SECONDS, f"the version is below {version}")

    async def wait_until_equal(self, timeout_seconds: float = EQUAL_SECONDS) -> tuple[int, str]:
        """Wait until all running nodes have applied the same log index, and return that index and the state digest.

        Fail immediately if two nodes have different digests at the same index.
        """
        ends: list[tuple[int, str]] = []

        async def equal() -> bool:
            running = [node for node in self if node.running]
            seen = await self.statuses(running)
            by_index: dict[int, set[str]] = {}
            for response in seen.values():
                by_index.setdefault(response.applied_index, set()).add(response.digest)
            assert all(len(digests) == 1 for digests in by_index.values()), "digests differ: " + ", ".join(
                f"{node_id} has {status.digest} at entry {status.applied_index}"
                for node_id, status in seen.items()
            )
            if len(seen) < len(running) or len(by_index) != 1:
                return False
            ((index, (digest,)),) = by_index.items()
            ends.append((index, digest))
            return True

        await self.wait_until(equal, timeout_seconds, "the nodes are not at one index")
        return ends[0]

    async def wait_until(
        self, reached: Callable[[], Awaitable[bool]], timeout_seconds: float, otherwise: str
    ) -> None:
        """Poll until the condition holds. On timeout, raise TimeoutError with the message `otherwise` and the nodes' logs."""
        give_up_at = time.monotonic() + timeout_seconds
        while not await reached():
            if time.monotonic() > give_up_at:
                raise TimeoutError(f"{otherwise} after {timeout_seconds} s\n{self.logs()}")
            await asyncio.sleep(POLL_SECONDS)

    def assert_no_traceback(self) -> None:
        """Assert that no node has logged a traceback or an internal error."""
        for node in self.everybody:
            text = node.log.read_text(encoding="utf-8", errors="replace")
            for sign in ("Traceback", "internal-error", "Exception ignored", "never retrieved"):
                at = text.find(sign)
                assert at < 0, f"{node.id}: {text[max(0, at - 500) : at + 3000]}"

    def logs(self) -> str:
        """Return the last lines of every node's log."""
        return "\n".join(
            f"=== {node.id} (exit status {node.exit_status})\n{node.tail()}" for node in self.everybody
        )


def write_config(
    folder: Path,
    count: int,
    spaces: list[dict[str, Any]],
    extra: Mapping[str, Any],
    hosts: Sequence[str] = (),
) -> dict[str, Any]:
    """Write cluster.yml and the secret file to `folder`, and return the configuration. `hosts` replaces the loopback addresses."""
    ports = free_ports(2 * count)
    nodes = {
        f"n{number + 1}": {
            "raft": f"{host}:{ports[2 * number]}",
            "api": f"{host}:{ports[2 * number + 1]}",
        }
        for number, host in enumerate(hosts or ["127.0.0.1"] * count)
    }
    document: dict[str, Any] = {
        "cluster": CLUSTER,
        "nodes": nodes,
        "data_dir": "data",
        "secret_file": "secret",
        "bootstrap": {
            "admin": {"login": ADMIN_LOGIN, "password_env": "DESKRAFT_ADMIN_PASSWORD"},
            "spaces": spaces,
        },
        **extra,
    }
    (folder / "cluster.yml").write_text(yaml.safe_dump(document, allow_unicode=True), encoding="utf-8")
    Keyring.create(folder / "secret")
    return document


@asynccontextmanager
async def running_cluster(
    folder: Path,
    count: int = 3,
    *,
    spaces: list[dict[str, Any]] | None = None,
    extra: Mapping[str, Any] | None = None,
    wait_until_ready: bool = True,
    environment_of: Callable[[str], Mapping[str, str]] = lambda _: {},
    under_of: Callable[[str], tuple[str, ...]] = lambda _: (),
    hosts: Sequence[str] = (),
    program: tuple[str, ...] = (),
) -> AsyncIterator[ProcessCluster]:
    """Run a new cluster of `count` nodes in `folder`.

    - `extra` adds keys to cluster.yml, such as snapshot_every_entries.
    - `environment_of` returns extra environment variables for a node id.
    - `under_of` returns the wrapper command for a node id (`NodeProcess.under`).
    - `hosts` are the nodes' addresses (default: loopback).
    - `program` is the command that runs a node.
    """
    raise_open_files_limit(OPEN_FILES)
    document = write_config(folder, count, SPACES if spaces is None else spaces, extra or {}, hosts)
    environment = {**os.environ, "DESKRAFT_ADMIN_PASSWORD": ADMIN_PASSWORD, "PYTHONUNBUFFERED": "1"}
    nodes = [
        NodeProcess(
            node_id, address["api"], address["raft"], folder, {**environment, **environment_of(node_id)}
        )
        for node_id, address in document["nodes"].items()
    ]
    for node in nodes:
        node.under = under_of(node.id)
        # Read NODE_COMMAND at call time, because tests with planted defects patch it.
        node.program = program or NODE_COMMAND
    async with aiohttp.ClientSession() as session:
        cluster = ProcessCluster(nodes, folder, session)
        try:
            for node in nodes:
                node.start()
            if wait_until_ready:
                await cluster.wait_until_ready()
            yield cluster
        except BaseException as error:
            error.add_note(cluster.logs())
            raise
        finally:
            for node in cluster.everybody:
                node.kill()
