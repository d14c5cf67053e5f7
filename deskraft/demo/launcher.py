"""`deskraft demo`: run the nodes of one cluster.yml as child processes. `./scripts/run` does the same from a checkout.

In `data_dir` the demo creates the secret and the recovery key (never deleted), `<id>/` and `<id>.log` for each node, and
`run.json`. That file lists the nodes that the demo created, which determines what `--fresh` may remove and which cluster size
and ports the data is for. The demo holds a lock on the file while it runs.

A node that dies is reported but not restarted, so that users can watch the effect of a crash.
"""

from __future__ import annotations

import asyncio
import errno
import fcntl
import http.client
import json
import os
import secrets
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import count as count_from
from pathlib import Path
from typing import IO, Any

import msgspec
import yaml

from deskraft.client.errors import DeskraftError
from deskraft.client.private_files import write_private
from deskraft.demo.world import furnish
from deskraft.node.config.cluster_file import Config, NodeAddress, load_config
from deskraft.node.config.keyring import Keyring
from deskraft.node.storage.backup_key import RecoveryKey
from deskraft.node.storage.data_directory import needs_migration
from deskraft.operating_system import shell_word, signal_at_parent_death
from deskraft.wire.cluster import VerdictView
from deskraft.wire.verdict import time_ahead_text

# A test checks that this file equals the repository's cluster.yml.
SAMPLE = Path(__file__).parents[1] / "cluster.yml"

READY_SECONDS = 60.0
STOP_SECONDS = 20.0
POLL_SECONDS = 0.2
TIME_CHECK_SECONDS = 5.0
TAIL_LINES = 15
MAX_LOG_BYTES = 16 * 1024 * 1024  # A larger log is renamed to <id>.log.1 at the next start.
PASSWORD_RANDOM_BYTES = 12

# Ignores proxy settings, because requests go to loopback addresses.
_direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class LaunchError(Exception):
    """A failure of the demo, with a message for the user. `status` is the exit status."""

    def __init__(self, message: str, status: int = 1) -> None:
        super().__init__(message)
        self.status = status


@dataclass
class Child:
    """A node's child process and its log file."""

    node_id: str
    process: subprocess.Popen[bytes]
    log: Path
    reported: bool = False

    def ending(self) -> str:
        """Describe how the process ended: by which signal, or with which exit status."""
        code = self.process.returncode
        if code is not None and code < 0:
            return f"was killed by {signal.Signals(-code).name}"
        return f"ended with status {code}"


class Signals:
    """Counts stop signals: the first triggers a graceful shutdown, and the second kills the nodes."""

    def __init__(self) -> None:
        self.count = 0
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            # Leave ignored signals ignored: under nohup, closing the terminal must not stop the demo.
            if signal.getsignal(number) is not signal.SIG_IGN:
                signal.signal(number, self._note)

    def _note(self, _number: int, _frame: object) -> None:
        self.count += 1


def log_progress(text: str) -> None:
    """Print a progress message."""
    print(f"» {text}", flush=True)


# --- Configuration ---------------------------------------------------------------------------------


def has_sample_spaces(config: Config) -> bool:
    """Return whether the configured bootstrap spaces equal those of the sample cluster.yml."""
    sample = load_config(SAMPLE).bootstrap
    assert sample is not None
    return config.bootstrap is not None and config.bootstrap.spaces == sample.spaces


def chosen_config(
    path: Path, count: int | None, port: int | None, *, empty: bool = False
) -> tuple[Path, Config]:
    """Return the path and the parsed content of the configuration that the nodes will use.

    A derived file is written if `count` exceeds the number of nodes in cluster.yml, if `empty` removes the sample spaces, or
    if `port` is given. The nodes then take consecutive ports from `port`: first for their APIs, then for Raft.
    """
    config = load_config(path)
    count = count or len(config.nodes)
    empty = empty and has_sample_spaces(config)
    if count == len(config.nodes) and not empty and port is None:
        return path, config
    if count < len(config.nodes):
        raise LaunchError(
            f"{path.name} names {len(config.nodes)} nodes; --nodes {count} would leave some out", 2
        )
    document = _with_absolute_paths(yaml.safe_load(path.read_text(encoding="utf-8")), path.parent)
    last = list(config.nodes.values())[-1]
    taken = {port for node in config.nodes.values() for port in (node.raft_port, node.api_port)}

    def next_port(port: int) -> int:
        """Reserve and return the first port above `port` that no node uses."""
        free_port = next(candidate for candidate in count_from(port + 1) if candidate not in taken)
        taken.add(free_port)
        return free_port

    raft_port = last.raft_port
    api_port = last.api_port
    for number in range(len(config.nodes) + 1, count + 1):
        raft_port = next_port(raft_port)
        api_port = next_port(api_port)
        document["nodes"][f"n{number}"] = {
            "raft": NodeAddress(last.raft_host, raft_port, "", 0).raft,
            "api": NodeAddress("", 0, last.api_host, api_port).api,
        }
    if port is not None:
        for number, node in enumerate(document["nodes"].values()):
            node.pop("bind", None)
            for kind, offset in (("api", number), ("raft", count + number)):
                node[kind] = f"{node[kind].rpartition(':')[0]}:{port + offset}"
    if empty:
        document["bootstrap"]["spaces"] = []
    document["data_dir"] = str(config.data_dir)
    derived = config.data_dir / f"cluster-{count}.yml"
    derived.parent.mkdir(parents=True, exist_ok=True)
    text = yaml.safe_dump(document, allow_unicode=True, sort_keys=False)
    derived.write_text(f"# Made by deskraft demo from {path.name}.\n{text}", encoding="utf-8")
    return derived, load_config(derived)


def _with_absolute_paths(value: Any, folder: Path, key: str = "") -> Any:
    """Resolve every setting that names a path against `folder`, because the derived configuration is in another folder."""
    if isinstance(value, dict):
        return {name: _with_absolute_paths(item, folder, str(name)) for name, item in value.items()}
    is_path = key.endswith("_file") or key == "breached_passwords" or (key == "to" and "://" not in value)
    return str(folder / value) if is_path and value else value


def server_urls(config: Config) -> dict[str, str]:
    """Return the URLs for the demo's own requests, by node id. They use HTTPS only if the nodes require it."""
    scheme = "https" if config.tls is not None and config.tls.mode == "require" else "http"
    return {node_id: f"{scheme}://{address.api}" for node_id, address in config.nodes.items()}


# --- Data directory --------------------------------------------------------------------------------


class Record:
    """The demo's `run.json`: the nodes that the demo created, their `--port`, and whether the cluster has ever been ready."""

    def __init__(self, data_dir: Path) -> None:
        data_dir.mkdir(mode=0o700, parents=True, exist_ok=True)
        self._data_dir = data_dir
        self._file: IO[str] = (data_dir / "run.json").open("a+", encoding="utf-8")
        try:
            fcntl.flock(self._file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise LaunchError(f"another demo is using {data_dir}") from None
        self._file.seek(0)
        text = self._file.read()
        saved = json.loads(text) if text else {}
        self.nodes: list[str] = saved.get("nodes", [])
        self.port: int | None = saved.get("port")
        self.ready_once: bool = saved.get("ready_once", False)

    def write(self) -> None:
        """Save the record to `run.json`."""
        self._file.seek(0)
        self._file.truncate()
        self._file.write(json.dumps({"nodes": self.nodes, "port": self.port, "ready_once": self.ready_once}))
        self._file.flush()

    def remove_nodes(self) -> None:
        """Remove the data and logs of the nodes that the demo created, and nothing else."""
        for node_id in self.nodes:
            folder = self._data_dir / node_id
            if folder.is_symlink():
                raise LaunchError(f"{folder} is a link; remove it yourself")
            if folder.is_dir():
                shutil.rmtree(folder)
            for log in (self._data_dir / f"{node_id}.log", self._data_dir / f"{node_id}.log.1"):
                log.unlink(missing_ok=True)
        self.nodes = []
        self.ready_once = False
        self.write()

    def settle(self, wanted: list[str], port: int | None) -> None:
        """Record the node ids and `--port`, or raise `LaunchError` if the directory holds data of other nodes or ports."""
        if self.nodes and self.port != port:
            raise LaunchError(
                f"{self._data_dir} holds a cluster on other ports: leave out --port, or start over with --fresh",
                2,
            )
        if self.nodes and self.nodes != wanted:
            raise LaunchError(
                f"{self._data_dir} holds a cluster of {len(self.nodes)} nodes, not of {len(wanted)}: "
                f"use --nodes {len(self.nodes)}, or start over with --fresh",
                2,
            )
        if not self.nodes:
            foreign = [node_id for node_id in wanted if (self._data_dir / node_id).exists()]
            if foreign:
                raise LaunchError(f"{self._data_dir / foreign[0]} was not made by this demo; move it away", 2)
        self.nodes = wanted
        self.port = port
        self.write()


def ensure_secret(path: Path) -> None:
    """Create the secret file if it is missing. Raise `SecretError` if an existing file is unusable."""
    if path.exists():
        Keyring.load(path)
    else:
        Keyring.create(path)
        log_progress(f"made {path}")


def ensure_recovery_key(secret_file: Path, path: Path) -> None:
    """Add a backup key to the secret file if it has none.

    The demo stores the matching recovery key beside the data, so that the user does not have to keep it.
    """
    if Keyring.load(secret_file).backup_keys:
        return
    if path.exists():
        key = RecoveryKey.from_text(path.read_text(encoding="utf-8"))
    else:
        key = RecoveryKey.generate()
        write_private(path, f"{key.text}\n".encode())
        log_progress(
            f"made {path}, which opens the demo's backups; in production, keep this key away from the nodes"
        )
    Keyring.add_backup_key(secret_file, key.backup_key)


def refuse_taken_ports(nodes: Mapping[str, NodeAddress], *, keeps_data: bool) -> None:
    """Raise `LaunchError` if a node's port is unavailable, so that the user sees one clear error instead of crashing nodes."""
    other_port = 8101 if any(address.api_port == 9001 for address in nodes.values()) else 9001
    advice = f"Stop the program that uses it, or choose other ports with --port {other_port}"
    if keeps_data:
        advice += " --fresh, which removes the demo's data"
    for node_id, address in nodes.items():
        for kind, host, port in (
            ("raft", address.raft_host, address.raft_port),
            ("api", address.api_host, address.api_port),
        ):
            family = socket.AF_INET6 if ":" in host else socket.AF_INET
            with socket.socket(family) as probe:
                probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                try:
                    probe.bind((host, port))
                except OSError as error:
                    name = address.raft if kind == "raft" else address.api
                    message = f"{name} ({kind} of {node_id}) cannot be used: {error.strerror}"
                    if error.errno == errno.EADDRINUSE:
                        message += f". {advice}"
                    raise LaunchError(message) from None


# --- Child processes -------------------------------------------------------------------------------


def start(
    node_id: str,
    config_path: Path,
    log: Path,
    environment: Mapping[str, str],
    *options: str,
    python: str = sys.executable,
) -> Child:
    """Start one node with its output going to its log."""
    if log.exists() and log.stat().st_size > MAX_LOG_BYTES:
        log.replace(log.with_name(f"{log.name}.1"))
    command = [
        python,
        "-m",
        "deskraft.console",
        "node",
        "--config",
        str(config_path),
        "--id",
        node_id,
        *options,
    ]
    with log.open("ab") as output:
        process = subprocess.Popen(  # noqa: S603 - runs this program's interpreter with arguments built above
            command,
            cwd=config_path.parent,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.STDOUT,
            env=dict(environment),
            start_new_session=True,  # Ctrl-C reaches only the launcher, which forwards it as SIGTERM.
            preexec_fn=signal_at_parent_death(signal.SIGTERM),  # A killed launcher leaves no node behind.
        )
    return Child(node_id, process, log)


def tail(log: Path) -> str:
    """Return the last lines of a log, indented."""
    lines = log.read_text(encoding="utf-8", errors="replace").splitlines()[-TAIL_LINES:]
    return "\n".join(f"    {line}" for line in lines) or "    (it is empty)"


def wait_until_ready(children: list[Child], urls: Mapping[str, str], signals: Signals) -> bool:
    """Wait until every node answers /readyz with 200. Return False if a stop signal arrives first."""
    give_up_at = time.monotonic() + READY_SECONDS
    waiting = {child.node_id: child for child in children}
    reasons: dict[str, str] = {}
    while waiting:
        for node_id, child in list(waiting.items()):
            if child.process.poll() is not None:
                child.reported = True
                raise LaunchError(f"{node_id} {child.ending()}; the end of {child.log}:\n{tail(child.log)}")
            reason = _not_ready_because(urls[node_id])
            if reason is None:
                log_progress(f"{node_id} is ready")
                del waiting[node_id]
            else:
                reasons[node_id] = reason
        if signals.count:
            return False
        if waiting and time.monotonic() > give_up_at:
            details = "\n".join(
                f"  {node_id}: {reasons[node_id]}; the end of {child.log}:\n{tail(child.log)}"
                for node_id, child in waiting.items()
            )
            raise LaunchError(f"not ready after {READY_SECONDS:.0f} s:\n{details}")
        if waiting:
            time.sleep(POLL_SECONDS)
    return True


def _not_ready_because(url: str) -> str | None:
    try:
        with _direct.open(f"{url}/readyz", timeout=3):
            return None
    except urllib.error.HTTPError as error:
        with error:
            try:
                return str(json.loads(error.read(65_536)).get("detail", error.reason))
            except ValueError:
                return f"status {error.code}"
    except OSError as error:
        if isinstance(getattr(error, "reason", None), ssl.SSLCertVerificationError):
            raise LaunchError(
                f"{url} is not trusted: set SSL_CERT_FILE to the file of its CA ({error})", 2
            ) from None
        return f"no answer ({error})"


def stop(children: list[Child], signals: Signals) -> bool:
    """Send SIGTERM to all nodes and wait. Return whether all exited gracefully.

    Nodes that are still running after the timeout or a second Ctrl-C get SIGKILL.
    """
    for child in children:
        if child.process.poll() is None:
            child.process.terminate()
    signals_before = signals.count
    give_up_at = time.monotonic() + STOP_SECONDS
    graceful = True
    while alive := [child for child in children if child.process.poll() is None]:
        if time.monotonic() > give_up_at or signals.count > signals_before:
            for child in alive:
                log_progress(f"{child.node_id} did not stop; killing it")
                child.process.kill()
                child.process.wait()
            graceful = False
        time.sleep(0.05)
    for child in children:
        # The node was stopped before it installed its signal handlers.
        early = child.process.returncode == -signal.SIGTERM
        if not child.reported and child.process.returncode != 0 and not early:
            log_progress(f"{child.node_id} {child.ending()}; see {child.log}")
            graceful = False
    return graceful


class TimeWatch:
    """Reports that the cluster's time is ahead. The demo's nodes share one clock, so no majority outvotes its jump."""

    def __init__(self, urls: Sequence[str]) -> None:
        self._urls = urls
        self._check_at = 0.0
        self._was_ahead = False

    def check(self) -> None:
        """Ask the nodes if that is due, and report a gap once."""
        if time.monotonic() < self._check_at:
            return
        gap_seconds = max(map(_time_ahead_seconds, self._urls), default=0)
        self._check_at = time.monotonic() + TIME_CHECK_SECONDS
        if gap_seconds and not self._was_ahead:
            log_progress(f"this computer's clock has gone back: {time_ahead_text(gap_seconds)}")
            log_progress(
                "if the clock is right now, wait that long, or start over with --fresh, which removes the demo's data"
            )
        self._was_ahead = bool(gap_seconds)


def _time_ahead_seconds(url: str) -> int:
    try:
        with _direct.open(f"{url}/api/v1/cluster/verdict", timeout=1) as response:
            return msgspec.json.decode(response.read(), type=VerdictView).time_ahead_seconds
    except (OSError, http.client.HTTPException, msgspec.DecodeError):
        return 0  # The user may have killed this node.


def watch(children: list[Child], signals: Signals, urls: Sequence[str] = ()) -> None:
    """Report nodes that die and a time that is ahead, until a stop signal arrives. Raise `LaunchError` if no node is left."""
    time_watch = TimeWatch(urls)
    while not signals.count:
        time_watch.check()
        for child in children:
            if child.process.poll() is not None and not child.reported:
                child.reported = True
                log_progress(f"{child.node_id} {child.ending()}; the end of {child.log}:\n{tail(child.log)}")
                command = " ".join(shell_word(str(part)) for part in child.process.args)  # type: ignore[union-attr]  # `start` passes a list
                log_progress(f"it is not restarted automatically; to restart it: {command}")
        if all(child.reported for child in children):
            raise LaunchError("no node is left")
        time.sleep(POLL_SECONDS)


# --- Launcher --------------------------------------------------------------------------------------


def password_works(url: str, login: str, password: str) -> bool:
    """Return False if the cluster rejects the password, for example because an earlier, unfinished start bootstrapped it with another."""
    request = urllib.request.Request(  # noqa: S310 - the URL is from `server_urls`
        f"{url}/api/v1/auth/login",
        data=json.dumps({"login": login, "password": password}).encode(),
        headers={"Content-Type": "application/json"},
    )
    try:
        with _direct.open(request, timeout=5):
            return True
    except urllib.error.HTTPError as error:
        with error:
            return error.code != 401
    except OSError:
        return True


def administrator(config: Config, made_password: str | None, first_time: bool) -> str:
    """Return the administrator's login instructions. Only a generated password is shown, never one that the user supplied."""
    assert config.bootstrap is not None  # `chosen_config` always returns a configuration with `bootstrap`.
    login = config.bootstrap.admin_login
    if not first_time:
        return f"{login}, with the password of the first start"
    if made_password is None:
        return f"{login}, with the password in {config.bootstrap.admin_password_env}"
    if password_works(next(iter(server_urls(config).values())), login, made_password):
        return f"{login}\nPassword:      {made_password}   (made for you and shown this once: keep it)"
    return f"{login}, with the password of an earlier start; when it is lost: --fresh"


def command() -> str:
    """Return the command that runs this `deskraft` executable from the current directory."""
    executable = Path(sys.executable).with_name("deskraft")
    folder = Path.cwd()
    if not executable.exists():
        return "deskraft"
    if executable.is_relative_to(folder):
        executable = executable.relative_to(folder)
    return shell_word(executable)


def announce(config: Config, children: list[Child], made_password: str | None, first_time: bool) -> None:
    """Print the nodes' URLs, the login instructions and the location of the logs."""
    assert config.bootstrap is not None
    scheme = "http" if config.tls is None else "https"
    print("\nDeskraft is ready.\n")
    for child in children:
        print(
            f"  {child.node_id}  {scheme}://{config.nodes[child.node_id].api}/   (process {child.process.pid})"
        )
    print(f"\nAdministrator: {administrator(config, made_password, first_time)}")
    servers = ",".join(f"{scheme}://{address.api}" for address in config.nodes.values())
    print(f"Log in with:   {command()} login {config.bootstrap.admin_login} --server {servers}")
    print(f"\nLogs: {config.data_dir}/<id>.log. Ctrl-C stops all nodes.\n", flush=True)


def add_example(config: Config, password: str | None) -> None:
    """Add sample data to a new demo cluster. A cluster with custom spaces gets none."""
    assert config.bootstrap is not None
    if password is None or not has_sample_spaces(config):
        return
    log_progress("adding a sample office with users and bookings")
    try:
        asyncio.run(furnish(list(server_urls(config).values()), config.bootstrap.admin_login, password))
    except DeskraftError as error:
        log_progress(f"not all of them could be added: {error}")


def launch(
    path: Path, count: int | None, port: int | None, fresh: bool, options: Sequence[str], *, example: bool
) -> int:
    """Start the nodes, monitor them until a stop signal, then stop them. Return the exit status."""
    config = load_config(path)
    record = Record(config.data_dir)
    if port is None and not fresh:
        port = record.port  # The cluster's data holds the members' addresses.
    elif port == next(iter(config.nodes.values())).api_port:
        port = None
    config_path, config = chosen_config(path, count, port, empty=not example)
    refuse_taken_ports(config.nodes, keeps_data=bool(record.nodes) and not fresh)
    if fresh:
        record.remove_nodes()
        log_progress("removed the data of the nodes")
    if any(needs_migration(config.data_dir / node_id) for node_id in config.nodes):
        raise LaunchError(
            f"{config.data_dir} is in the format of release a7b097a. Convert it, keeping the old files: "
            f"{command()} migrate --config {shell_word(config_path)}"
        )
    record.settle(list(config.nodes), port)
    ensure_secret(config.secret_file)
    ensure_recovery_key(config.secret_file, config.data_dir / "recovery.key")
    assert config.bootstrap is not None
    environment = dict(os.environ)
    made_password = None
    if not record.ready_once and not environment.get(config.bootstrap.admin_password_env):
        made_password = secrets.token_urlsafe(PASSWORD_RANDOM_BYTES)
        environment[config.bootstrap.admin_password_env] = made_password
    signals = Signals()
    log_progress(f"starting {', '.join(config.nodes)}")
    children: list[Child] = []
    try:
        for node_id in config.nodes:
            log = config.data_dir / f"{node_id}.log"
            children.append(start(node_id, config_path, log, environment, *options))
        if wait_until_ready(children, server_urls(config), signals):
            if example and not record.ready_once:
                add_example(config, environment.get(config.bootstrap.admin_password_env))
            announce(config, children, made_password, first_time=not record.ready_once)
            record.ready_once = True
            record.write()
            watch(children, signals, list(server_urls(config).values()))
        log_progress("stopping")
    except LaunchError:
        if made_password is not None and not record.ready_once:
            log_progress(f"the generated administrator's password was {made_password}")
        raise
    finally:
        graceful = stop(children, signals)
    log_progress("stopped")
    return 0 if graceful else 1


def config_or_sample(path: Path) -> Path:
    """Return `path`, after copying the sample there if it names a missing cluster.yml, so that the user can read and edit it."""
    if not path.exists() and path.name == SAMPLE.name and path.parent.is_dir():
        path.write_bytes(SAMPLE.read_bytes())
        log_progress(f"made {path}")
    return path
