"""`deskraft` commands forked from processes that have everything imported: for tests, which start hundreds of members.

Importing what a member is made of and building the page takes seconds of processor time, and a fork almost none. The child gets the
arguments, variables and output of the command and a session of its own, and runs the same console. Members take turns with three such
processes, whose hashes have different seeds: a rule that depends on the order of a set is found out as among members that were started one by one.

What the interpreter and the loader read at their start (`LD_PRELOAD`, `PYTHONTZPATH`, …) cannot be changed later. Such a start, and one under another
command, is left to `start_command`.

Forks differ from the product in two ways. They hash passwords at the lowest cost, unless `REAL_HASHING` is among their variables. And their
leader looks for its own tasks more often, so a new cluster has the newest version at once instead of seconds into a test.
"""

from __future__ import annotations

import atexit
import functools
import gc
import importlib
import itertools
import json
import os
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Mapping, Sequence
from typing import IO, Any

from aiohttp import web

from scripts.tools.cluster import clocks
from scripts.tools.cluster.cluster import CLUSTER, ROOT, RUN_CONSOLE, Process, die_with_parent, start_command

COMMAND = [sys.executable, "-m", "deskraft.console"]
MODULES = (
    "deskraft.console",
    "deskraft.api.server.preflight",
    "deskraft.api.server.process",
    "deskraft.api.server.watchdog",
    "deskraft.client._async_client",
    "deskraft.client.cli.main",
    "deskraft.offline",
    "encodings.idna",
    "uvloop",
)
REAL_HASHING = {"DESKRAFT_TEST_REAL_HASHING": "1"}
HASH_SEEDS = ("1", "2", "3")
# Variables that mean nothing to an interpreter's start, or whose absence does no harm.
READ_LATER = ("DESKRAFT_", "PYTEST_", "XDG_", "HOME", "PYTHONUNBUFFERED")
MESSAGE_BYTES = 1 << 18
POLL_SECONDS = 0.005
LEADER_TASKS_SECONDS = 0.03


class Template:
    """A process that has imported everything, and forks when it is asked to."""

    def __init__(self, hash_seed: str) -> None:
        self._environment = {**os.environ, "PYTHONUNBUFFERED": "1"}
        self._socket, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        with theirs:
            self._process = subprocess.Popen(
                [sys.executable, "-m", __name__, str(theirs.fileno())],
                cwd=ROOT,
                env=self._environment | {"PYTHONHASHSEED": hash_seed},
                stdin=subprocess.DEVNULL,
                pass_fds=[theirs.fileno()],
                start_new_session=True,
            )
        self._one_question = threading.Lock()  # at a time: some threads wait for an end
        atexit.register(self._end)

    def fits(self, environment: Mapping[str, str]) -> bool:
        """Whether a command with these variables can be a fork."""
        differ = {name for name, _ in environment.items() ^ self._environment.items()}
        if clocks.VARIABLE in environment:
            differ -= {clocks.VARIABLE, "PYTHONPATH"}  # which leads to what `serve` does in a fork
        return all(name.startswith(READ_LATER) for name in differ)

    def request(self, question: Any, *files: int) -> Any:
        """Its answer."""
        with self._one_question:
            socket.send_fds(self._socket, [json.dumps(question).encode()], files)
            return json.loads(self._socket.recv(MESSAGE_BYTES))

    def _end(self) -> None:
        self._socket.close()
        self._process.wait()


class Forked:
    """As much of `subprocess.Popen` as a `Process` has."""

    def __init__(self, template: Template, pid: int) -> None:
        self.pid = pid
        self._template = template
        self._status: int | None = None

    def poll(self) -> int | None:
        """The exit status, negative for a signal; None while it runs."""
        if self._status is None:
            self._status = self._template.request(self.pid)
        return self._status

    def wait(self, timeout: float | None = None) -> int:
        """The exit status; raises TimeoutExpired."""
        give_up_at = None if timeout is None else time.monotonic() + timeout
        while (status := self.poll()) is None:
            if give_up_at is not None and time.monotonic() > give_up_at:
                raise subprocess.TimeoutExpired(COMMAND, timeout or 0.0)
            time.sleep(POLL_SECONDS)
        return status


class Templates:
    """Takes the place of `cluster.starter`."""

    def __init__(self) -> None:
        self._templates: list[Template] = []
        self._turns = itertools.cycle(range(len(HASH_SEEDS)))

    def __call__(self, command: Sequence[str], output: IO[bytes], environment: Mapping[str, str]) -> Process:
        """Start it, forked where that is the same."""
        head, arguments = list(command[: len(COMMAND)]), list(command[len(COMMAND) :])
        if head == COMMAND:
            code = RUN_CONSOLE
        elif head[:2] == [sys.executable, "-c"] and head[2].endswith(RUN_CONSOLE):  # `cluster.patched`
            code = head[2]
        else:
            return start_command(command, output, environment)
        self._templates = self._templates or [Template(seed) for seed in HASH_SEEDS]
        template = self._templates[next(self._turns)]
        if not template.fits(environment):
            return start_command(command, output, environment)
        question = [code, arguments, dict(environment)]
        return Forked(template, template.request(question, output.fileno()))


def serve(asked: socket.socket) -> str:
    """Answer until the socket is closed. Returns only in a child, with the code to run."""
    while True:
        message, files, _, _ = socket.recv_fds(asked, MESSAGE_BYTES, 1)
        if not message:
            sys.exit()
        question = json.loads(message)
        if isinstance(question, int):
            pid, status = os.waitpid(question, os.WNOHANG)
            asked.send(json.dumps(os.waitstatus_to_exitcode(status) if pid else None).encode())
            continue
        (output,) = files
        if pid := os.fork():
            os.close(output)
            asked.send(json.dumps(pid).encode())
            continue
        asked.close()
        os.setsid()
        die_with_parent()
        for standard in (1, 2):
            os.dup2(output, standard)
        os.close(output)
        code, sys.argv[1:], environment = question
        os.environ.clear()
        os.environ.update(environment)
        if clocks.VARIABLE in environment:
            exec(clocks.SITECUSTOMIZE, {})
        if not REAL_HASHING.items() <= environment.items():
            hashing: Any = sys.modules["deskraft.api.auth.password_hashing"]
            hashing.Cost = functools.partial(hashing.Cost, memory_kib=8, passes=1)
        return str(code)


def prepare() -> None:
    """Do once what every start would repeat, and whose result is cached."""
    for module in MODULES:
        importlib.import_module(module)
    leader_tasks: Any = importlib.import_module("deskraft.node.leader_tasks")
    leader_tasks.until_next = lambda _: LEADER_TASKS_SECONDS
    router = web.UrlDispatcher()
    for route in importlib.import_module("deskraft.api.app").routes_of(CLUSTER, bundled=True):
        router.add_resource(route.path)  # `re` keeps the compiled patterns
    gc.collect()
    gc.freeze()  # or a child's first collection would copy every page


if __name__ == "__main__":
    prepare()
    exec(serve(socket.socket(fileno=int(sys.argv[1]))), {"__name__": "__main__"})
