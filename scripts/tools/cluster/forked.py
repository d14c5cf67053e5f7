"""Starts `deskraft` commands by forking preloaded template processes, because tests start hundreds of nodes.

Importing a node's modules and building the web page takes seconds of CPU time; a fork takes almost none. The child gets the
command's arguments, environment and output file, starts a new session, and runs the regular console entry point. Nodes rotate
among three templates with different hash seeds, so code that depends on set order still diverges, as it would in separately
started processes. The workers of one pytest run share these templates. An installed wheel gets one template of its own.

Variables that the interpreter or the loader reads at startup (`LD_PRELOAD`, `PYTHONPATH`, …) cannot be changed in a fork.
Commands that set them, or that run under a wrapper command, fall back to `start_command`.

Forks of the working tree differ from production in two ways. They hash passwords at the lowest cost, unless their environment
includes `REAL_HASHING`. And the leader polls its periodic tasks more often, so a new cluster reaches the newest version at once
instead of seconds into a test.
"""

import atexit
import hashlib
import itertools
import json
import os
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import IO, Any

from scripts.tools.cluster import clocks, fork_server
from scripts.tools.cluster.cluster import ROOT, RUN_CONSOLE, Process, start_command

REAL_HASHING = {"DESKRAFT_TEST_REAL_HASHING": "1"}
HASH_SEEDS = ("1", "2", "3")
# Prefixes of variables that may differ between a template and its fork, because they do not affect interpreter startup.
READ_LATER = ("DESKRAFT_", "PYTEST_", "XDG_", "HOME", "PYTHONUNBUFFERED", "PYTHONTZPATH", "TZ")
POLL_SECONDS = 0.005
CHEAP_HASHING = """
import functools
from deskraft.api.auth import password_hashing
password_hashing.Cost = functools.partial(password_hashing.Cost, memory_kib=8, passes=1)
"""
# Unloading a template's modules takes longer than most commands. Nodes still do it, because tests read the errors that it reveals.
RUN_WITHOUT_TEARDOWN = """
import os, sys
from deskraft.console import main
try:
    main(prog_name="deskraft")
except SystemExit as ended:
    if not isinstance(ended.code, int):
        raise
    sys.stdout.flush()
    os._exit(ended.code)
"""


class Template:
    """A connection to a `fork_server`. The first process of a test run that needs the server starts it."""

    def __init__(self, command: Sequence[str], environment: Mapping[str, str]) -> None:
        self._command = command
        self._environment = environment
        run = os.environ.get("PYTEST_XDIST_TESTRUNUID", os.getpid())
        identity = repr((run, ROOT, command, sorted(environment.items())))
        self._address = f"\0deskraft-{hashlib.sha256(identity.encode()).hexdigest()}"
        self._server: subprocess.Popen[bytes] | None = None
        self._socket: socket.socket | None = None
        # Allow one request at a time, because other threads poll for exit statuses.
        self._one_question = threading.Lock()
        self._start_unless_running()
        atexit.register(self._end)

    def request(self, question: Any, *files: int) -> Any:
        """Send a request, with optional file descriptors, to the template process and return its response."""
        with self._one_question:
            self._socket = self._socket or self._connect()
            socket.send_fds(self._socket, [json.dumps(question).encode()], files)
            return json.loads(self._socket.recv(fork_server.MESSAGE_BYTES))

    def _start_unless_running(self) -> None:
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listener:
            try:
                listener.bind(self._address)
            except OSError:
                return
            listener.listen()
            self._server = subprocess.Popen(
                [*self._command, str(listener.fileno())],
                cwd=ROOT,
                env={**self._environment, "PYTHONUNBUFFERED": "1"},
                stdin=subprocess.PIPE,
                stdout=subprocess.DEVNULL,
                pass_fds=[listener.fileno()],
                start_new_session=True,
            )

    def _connect(self) -> socket.socket:
        """Wait until the server is ready. A server ends with the process that started it, so this one may have to start another."""
        while True:
            connection = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
            with suppress(ConnectionError):
                connection.connect(self._address)
                if fork_server.is_same_user(connection) and connection.recv(fork_server.MESSAGE_BYTES):
                    return connection
            connection.close()
            if self._server is not None:
                raise RuntimeError("the template process has ended; its error is in the standard error")
            time.sleep(POLL_SECONDS)
            self._start_unless_running()

    def _end(self) -> None:
        if self._socket is not None:
            self._socket.close()
        if self._server is not None:
            self._server.communicate()


class Forked:
    """The handle of a forked process. It implements `Process`, a subset of `subprocess.Popen`."""

    def __init__(self, template: Template, pid: int) -> None:
        self.pid = pid
        self._template = template
        self._status: int | None = None

    def poll(self) -> int | None:
        """Return the exit status (negative if killed by a signal), or None while the process runs."""
        if self._status is None:
            self._status = self._template.request(self.pid)
        return self._status

    def wait(self, timeout: float | None = None) -> int:
        """Wait for the process and return its exit status. Raise TimeoutExpired on timeout."""
        give_up_at = None if timeout is None else time.monotonic() + timeout
        while (status := self.poll()) is None:
            if give_up_at is not None and time.monotonic() > give_up_at:
                raise subprocess.TimeoutExpired("deskraft", timeout or 0.0)
            time.sleep(POLL_SECONDS)
        return status


class Templates:
    """A replacement for `cluster.starter` that forks commands from template processes."""

    def __init__(self) -> None:
        self._environment = _read_at_startup(os.environ)
        self._of_tree: list[Template] = []
        self._of_wheels: dict[str, Template] = {}  # by interpreter
        self._turns = itertools.cycle(range(len(HASH_SEEDS)))

    def __call__(self, command: Sequence[str], output: IO[bytes], environment: Mapping[str, str]) -> Process:
        """Start the command by forking a template if that is equivalent, and as a regular subprocess otherwise."""
        if not self._fits(environment):
            return start_command(command, output, environment)
        match list(command):
            case [sys.executable, "-m", "deskraft.console", *arguments]:
                run = RUN_CONSOLE if arguments[:1] == ["node"] else RUN_WITHOUT_TEARDOWN
                template = self._next_of_tree()
                code = _patches(environment) + run
            case [sys.executable, "-c", patched, *arguments] if patched.endswith(RUN_CONSOLE):
                template = self._next_of_tree()
                code = _patches(environment) + patched
            case [python, "-I", "-m", "deskraft.console", *arguments]:  # See `release.wheel.install`.
                if python not in self._of_wheels:
                    self._of_wheels[python] = Template(
                        [python, "-I", fork_server.__file__], self._environment
                    )
                template = self._of_wheels[python]
                code = RUN_CONSOLE
            case _:
                return start_command(command, output, environment)
        return Forked(template, template.request([code, arguments, dict(environment)], output.fileno()))

    def _fits(self, environment: Mapping[str, str]) -> bool:
        if not hasattr(socket, "SO_PEERCRED"):  # Templates use Linux's abstract sockets and peer credentials.
            return False
        differ = {name for name, _ in _read_at_startup(environment).items() ^ self._environment.items()}
        if clocks.VARIABLE in environment:
            # PYTHONPATH then only loads the clock patch, which `_patches` applies in a fork.
            differ -= {clocks.VARIABLE, "PYTHONPATH"}
        return not differ

    def _next_of_tree(self) -> Template:
        command = [sys.executable, "-m", fork_server.__name__]
        self._of_tree = self._of_tree or [
            Template(command, self._environment | {"PYTHONHASHSEED": seed}) for seed in HASH_SEEDS
        ]
        return self._of_tree[next(self._turns)]


def _read_at_startup(environment: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in environment.items() if not name.startswith(READ_LATER)}


def _patches(environment: Mapping[str, str]) -> str:
    """Return the code that a fork of the working tree runs before its command."""
    code = ""
    if clocks.VARIABLE in environment:
        code += f"exec({clocks.SITECUSTOMIZE!r}, {{}})\n"
    return code if REAL_HASHING.items() <= environment.items() else code + CHEAP_HASHING
