"""The template process behind `scripts.tools.cluster.forked`: it imports Deskraft once, and then forks commands on request.

It runs as a script, also in the environment of an earlier release, so it imports nothing from `scripts`.
"""

import ctypes
import gc
import importlib
import json
import os
import select
import signal
import socket
import struct
import sys
import time
import zoneinfo
from contextlib import suppress
from typing import Any

MODULES = (
    "deskraft.console",
    "deskraft.api.server.preflight",
    "deskraft.api.server.process",
    "deskraft.api.server.watchdog",
    "deskraft.client._async_client",
    "deskraft.client.cli.main",
    "deskraft.demo",
    "deskraft.offline",
    "encodings.idna",
    "uvloop",
)
CLUSTERS = ("test", "demo")  # A node of another cluster builds its own routes.
MESSAGE_BYTES = 1 << 18
PR_SET_PDEATHSIG = 1  # The value is from linux/prctl.h.
_CREDENTIALS = struct.Struct("iII")  # The process, user and group ids of SO_PEERCRED.


def is_same_user(connection: socket.socket) -> bool:
    """Return whether the peer runs as this user. A socket in the abstract namespace has no file permissions."""
    peer = connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, _CREDENTIALS.size)
    return bool(_CREDENTIALS.unpack(peer)[1] == os.getuid())


def _module(name: str) -> Any:
    return importlib.import_module(f"deskraft.{name}")


def _build_routes() -> None:
    router = importlib.import_module("aiohttp.web").UrlDispatcher()
    routes = [_module("api.app").routes_of(name, "", bundled=True) for name in CLUSTERS]
    for route in routes[0]:
        router.add_resource(route.path)  # This compiles the route's pattern, which `re` caches.


def _fill_caches() -> None:
    _module("timezone_data").prefer_newer_timezone_data()
    _module("node.time_zones").own_offsets("Europe/Moscow")
    importlib.import_module("zxcvbn").zxcvbn("a pass phrase of 2030")
    for record in _module("statemachine.record").Record.__subclasses__():
        _module("statemachine.record_types").annotations_of(record)


def prepare(*, is_release: bool) -> None:
    """Do the cacheable start-up work, so that forks inherit the results. A release may lack some of these modules and names."""
    gc.disable()
    tolerated = (ImportError, AttributeError, TypeError) if is_release else ()
    with suppress(*tolerated):
        for name in MODULES:
            importlib.import_module(name)
        _build_routes()
        _fill_caches()
    gc.freeze()  # Otherwise a child's first garbage collection would copy every shared memory page.
    gc.enable()


def accept(listener: socket.socket) -> socket.socket:
    """Fork a server for each client until standard input is closed. Return only in such a server, with its connection."""
    while listener in select.select([listener, sys.stdin], [], [])[0]:
        connection, _ = listener.accept()
        if is_same_user(connection) and not os.fork():
            listener.close()
            os.dup2(os.open(os.devnull, os.O_RDONLY | os.O_CLOEXEC), 0)
            return connection
        connection.close()
    os._exit(0)


def serve(connection: socket.socket) -> str:
    """Serve fork and exit-status requests until the socket is closed. Return only in a forked child, with the code to run."""
    connection.send(b"ready")
    while True:
        message, files, _, _ = socket.recv_fds(connection, MESSAGE_BYTES, 1)
        if not message:
            os._exit(0)
        question = json.loads(message)
        if isinstance(question, int):
            pid, status = os.waitpid(question, os.WNOHANG)
            connection.send(json.dumps(os.waitstatus_to_exitcode(status) if pid else None).encode())
            continue
        (output,) = files
        if pid := os.fork():
            os.close(output)
            connection.send(json.dumps(pid).encode())
            continue
        connection.close()
        os.setsid()
        ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
        for standard in (1, 2):
            os.dup2(output, standard)
        os.close(output)
        code, sys.argv[1:], environment = question
        os.environ.clear()
        os.environ.update(environment)
        _read_time_zone_variables()
        return str(code)


def _read_time_zone_variables() -> None:
    time.tzset()
    if "PYTHONTZPATH" in os.environ:
        zoneinfo.reset_tzpath()
        zoneinfo.ZoneInfo.clear_cache()
        _module("node.time_zones").own_zone.cache_clear()


if __name__ == "__main__":
    prepare(is_release=bool(sys.flags.isolated))
    exec(serve(accept(socket.socket(fileno=int(sys.argv[1])))), {"__name__": "__main__"})
