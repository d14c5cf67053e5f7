"""Runs three nodes of any release on loopback, with a webhook receiver and a mail server.

The nodes are started with only `deskraft node` and a `cluster.yml`, which every release supports.
This module cannot use `scripts.tools.cluster.cluster`, which imports today's `deskraft`: in the recording
process, that name belongs to the release that is recorded.
"""

import email
import email.policy
import json
import os
import queue
import re
import signal
import socket
import subprocess
import threading
import time
import urllib.request
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import IO, Any

from aiosmtpd.controller import Controller

lazy from scripts.tools.cluster.cluster import Process, Starter

PASSWORD = "seven-quiet-desks-by-the-window"
WAIT_SECONDS = 90.0
SPACE = {
    "id": "hq", "name": "Office", "opens": "08:00", "closes": "22:00", "slot_minutes": 60,
    "seats": ["A1", "A2", "A3", "A4"],
}  # fmt: skip


@dataclass
class Nodes:
    """The addresses of the running cluster and the emails that it has sent. `spare` holds reserved addresses that refuse connections."""

    folder: Path
    urls: list[str]
    receiver: str
    spare: list[str]
    mails: queue.Queue[str] = field(default_factory=queue.Queue)

    async def handle_DATA(self, _server: object, _session: object, envelope: Any) -> str:
        """Queue the plain-text body of a received email. aiosmtpd calls this handler."""
        body = email.message_from_bytes(envelope.content, policy=email.policy.default).get_body(("plain",))
        self.mails.put("" if body is None else body.get_content())
        return "250 OK"

    def mailed(self, pattern: str) -> str:
        """Wait for an email that matches the pattern and return the matched text. Raise `queue.Empty` on timeout."""
        while not (found := re.search(pattern, self.mails.get(timeout=WAIT_SECONDS))):
            continue
        return found[0]


class _Receiver(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()
        if (
            self.path == "/.well-known/openid-configuration"
        ):  # session.txt also registers this server as an OpenID Connect provider.
            here = f"http://{self.headers['Host']}"
            names = ("issuer", "authorization_endpoint", "token_endpoint", "jwks_uri")
            self.wfile.write(json.dumps(dict.fromkeys(names, here)).encode())
        else:
            self.wfile.write(b"not a node")

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


def fetch(url: str) -> str:
    """GET the URL and return the response body. Raise OSError on failure."""
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
        url, timeout=WAIT_SECONDS
    ) as response:
        return str(response.read().decode())


def start_process(command: Sequence[str], output: IO[bytes], environment: Mapping[str, str]) -> Process:
    """Start the command as a new process."""
    return subprocess.Popen(command, env=environment, stdout=output, stderr=output)


def _kill(process: Process) -> None:
    if process.poll() is None:
        os.kill(process.pid, signal.SIGKILL)
        process.wait()


@contextmanager
def running(deskraft: Sequence[str], folder: Path, start: Starter = start_process) -> Iterator[Nodes]:
    """Run three nodes with the command line `deskraft`.

    The subdirectories `restored` and `restored2` of `folder` get the same cluster.yml but no data.
    """
    with ExitStack() as stack:
        mail_port, *ports = (_reserve(stack) for _ in range(9))
        addresses = [f"127.0.0.1:{port}" for port in ports]
        receiver = stack.enter_context(ThreadingHTTPServer(("127.0.0.1", 0), _Receiver))
        threading.Thread(target=receiver.serve_forever, args=(0.05,), daemon=True).start()
        stack.callback(receiver.shutdown)
        urls = [f"http://{address}" for address in addresses[:3]]
        nodes = Nodes(folder, urls, f"http://127.0.0.1:{receiver.server_port}", addresses[6:])
        mail_server = Controller(
            nodes, "127.0.0.1", mail_port, ready_timeout=WAIT_SECONDS, server_hostname="localhost"
        )
        mail_server.start()
        stack.callback(mail_server.stop)
        members = {f"n{at + 1}": {"api": addresses[at], "raft": addresses[at + 3]} for at in range(3)}
        _write_config(folder, members, mail_port)
        environment = os.environ | {"DESKRAFT_ADMIN_PASSWORD": PASSWORD}
        log = stack.enter_context((folder / "nodes.log").open("wb"))
        processes = []
        for name in members:
            command = [*deskraft, "node", "--config", str(folder / "cluster.yml"), "--id", name]
            processes.append(start(command, log, environment))
            stack.callback(_kill, processes[-1])
        deadline = time.monotonic() + WAIT_SECONDS
        while not all(map(_is_ready, urls)):
            if time.monotonic() > deadline or any(each.poll() is not None for each in processes):
                raise RuntimeError(
                    f"the nodes did not start:\n{(folder / 'nodes.log').read_text('utf-8')[-2000:]}"
                )
            time.sleep(0.1)
        yield nodes


def _zone_at_noon() -> str:
    """Return a time zone whose local time is between 12:00 and 13:00, so that every recording sees an open space and a current slot."""
    # Etc/GMT names use the POSIX sign convention: west is positive.
    return f"Etc/GMT{datetime.now(UTC).hour - 12:+d}"


def _reserve(stack: ExitStack) -> int:
    """Reserve a port by binding it without listening. The kernel will not assign it elsewhere, but a server can still bind it."""
    holder = stack.enter_context(socket.socket())
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind(("127.0.0.1", 0))
    return int(holder.getsockname()[1])


def _write_config(folder: Path, members: dict[str, dict[str, str]], mail_port: int) -> None:
    (folder / "secret").touch(0o600)
    (folder / "secret").write_text(os.urandom(32).hex() + "\n", encoding="utf-8")
    document = {
        "cluster": "surface",
        "nodes": members,
        "data_dir": "data",
        "secret_file": str(folder / "secret"),
        "bootstrap": {
            "admin": {"login": "admin", "password_env": "DESKRAFT_ADMIN_PASSWORD"},
            "spaces": [SPACE | {"timezone": _zone_at_noon()}],
        },
        "outbox": {"webhook_allow": ["127.0.0.1"]},
        "smtp": {"host": "127.0.0.1", "port": mail_port, "security": "none", "from": "desks@example.org"},
    }
    for each in (folder, folder / "restored", folder / "restored2"):
        each.mkdir(exist_ok=True)
        (each / "cluster.yml").write_text(json.dumps(document), encoding="utf-8")


def _is_ready(url: str) -> bool:
    with suppress(OSError):
        return bool(fetch(f"{url}/readyz"))
    return False
