"""Tests that network faults built on namespaces and nftables affect real packets, and that a chaos run works over them.

Each test runs in a subprocess, because a process that enters its own namespace cannot leave it again.
"""

import select
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from deskraft.proxied_wire import Impairment
from scripts.tools.chaos.namespace_network import (
    HERE,
    RESET_MS,
    NetworkNamespace,
    PacketWire,
    live_apart,
    missing,
    spaces_for,
)
from scripts.tools.chaos.proxy_network import API
from scripts.tools.cluster.cluster import ROOT
from scripts.tools.seeds import seed_of_run

FAULTS = "isolate,halves,one-way,loss,throttle,reconnect,drop-clients,kill"
ECHO = """
import socketserver, sys

class Echo(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            self.wfile.write(line)

socketserver.ThreadingTCPServer.daemon_threads = True
server = socketserver.ThreadingTCPServer((sys.argv[1], 7000), Echo)
print("there", flush=True)
server.serve_forever()
"""
SHORT_SECONDS = 0.5  # Timeout when no reply is expected.
LONG_SECONDS = 20.0  # Timeout when a reply is expected.


class Talk:
    """A TCP connection to the echo server."""

    def __init__(self, address: str) -> None:
        self._socket = socket.create_connection((address, 7000), LONG_SECONDS)
        self._count = 0

    def heard(self, timeout_seconds: float = LONG_SECONDS) -> bool:
        """Send a numbered line and return whether it is echoed before the timeout. Echoes of earlier lines are ignored."""
        self._count += 1
        self._socket.sendall(b"%d\n" % self._count)
        give_up_at = time.monotonic() + timeout_seconds
        while (left := give_up_at - time.monotonic()) > 0:
            if not select.select([self._socket], [], [], left)[0]:
                return False
            result = self._socket.recv(1 << 12)
            if not result:
                raise ConnectionResetError
            if result.endswith(b"%d\n" % self._count):
                return True
        return False


@contextmanager
def echo(space: NetworkNamespace) -> Iterator[None]:
    """Run the echo server inside the given network namespace."""
    command = [*space.enter, sys.executable, "-c", ECHO, space.address]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as server:
        try:
            assert server.stdout is not None and server.stdout.readline() == b"there\n"
            yield
        finally:
            server.kill()


def try_wires() -> None:
    """Check blocking, retransmission, packet loss, throttling and resets against an echo server in a network namespace."""
    with spaces_for(["n1", "n2"]) as spaces, echo(spaces.of["n1"]):
        space = spaces.of["n1"]
        wire = PacketWire(API, "n1", HERE, space, f"{space.address}:7000")
        other = PacketWire("n2", "n1", spaces.of["n2"].address, space, "")
        talk = Talk(space.address)
        assert talk.heard()
        other.hold()
        assert talk.heard(), "another's wire is silent"
        wire.hold()
        wire.hold()
        assert not talk.heard(SHORT_SECONDS)
        wire.let_go()
        assert not talk.heard(SHORT_SECONDS), "one of two holds is left"
        wire.let_go()
        assert talk.heard(), "what was dropped is sent again"

        wire.impairment = Impairment(loss=0.999)
        assert not talk.heard(SHORT_SECONDS)
        wire.impairment = Impairment(loss=0.2)
        assert talk.heard()
        wire.impairment = Impairment(bytes_per_second=300e3)
        assert talk.heard()
        wire.impairment = Impairment()

        wire.break_connections()
        with pytest.raises(ConnectionError):
            talk.heard()
        time.sleep(2 * RESET_MS / 1000)  # The rule that resets connections expires after RESET_MS.
        assert Talk(space.address).heard()


def in_a_process_of_its_own(*command: str) -> str:
    """Run Python with the given arguments, assert exit status 0, and return its standard output."""
    done = subprocess.run(
        [sys.executable, *command], cwd=ROOT, capture_output=True, text=True, timeout=150, check=False
    )
    print(done.stdout)
    assert done.returncode == 0, done.stdout[-3000:] + done.stderr[-3000:]
    return done.stdout


def test_dropped_packets_are_retransmitted() -> None:
    """The kernel itself drops the packets, and TCP retransmits them."""
    if why := missing():
        pytest.skip(why)
    in_a_process_of_its_own("-m", "tests.chaos.test_packets")


@pytest.mark.nightly
def test_chaos_run_passes_with_packet_level_faults(tmp_path: Path) -> None:
    """A chaos run with the nodes in network namespaces finds no violation."""
    if why := missing():
        pytest.skip(why)
    options = [
        "--minutes",
        "0.25",
        "--every",
        "3",
        "--rate",
        "100",
        "--faults",
        FAULTS,
        "--report",
        str(tmp_path),
    ]
    output = in_a_process_of_its_own(
        "-m", "scripts.tools.chaos.runner", "--network", "namespaces", "--seed", str(seed_of_run()), *options
    )
    assert output.splitlines()[-1].startswith("OK: ")


if __name__ == "__main__":
    live_apart()
    try_wires()
