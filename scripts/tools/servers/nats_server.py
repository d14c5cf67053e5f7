"""Runs a real `nats-server` (Debian's package) with JetStream on a free port. It can be restarted with the same data."""

import asyncio
import signal
import socket
import subprocess
import time
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from pathlib import Path

from scripts.tools.cluster.cluster import die_with_parent
from scripts.tools.ports import free_ports
from scripts.tools.servers.installed import program

START_SECONDS = 20.0
STOP_SECONDS = 20.0
POLL_SECONDS = 0.02


class NatsServer:
    """A `nats-server` process that keeps its data and its log in one directory."""

    def __init__(self, folder: Path, options: Sequence[str]) -> None:
        self.port = free_ports(1)[0]
        self.log = folder / "nats.log"
        self._command = [
            program("nats-server"),
            "-a",
            "127.0.0.1",
            "-p",
            str(self.port),
            "-js",
            "-sd",
            str(folder / "jetstream"),
        ]
        self._command += options
        self._process: subprocess.Popen[bytes] | None = None

    @property
    def url(self) -> str:
        return f"nats://127.0.0.1:{self.port}"

    async def start(self) -> None:
        """Start the server and wait until it accepts connections."""
        process = self._spawn()
        deadline = time.monotonic() + START_SECONDS
        while True:
            assert process.poll() is None, self.log.read_text()
            with socket.socket() as probe:
                if probe.connect_ex(("127.0.0.1", self.port)) == 0:
                    return
            assert time.monotonic() < deadline, self.log.read_text()
            await asyncio.sleep(POLL_SECONDS)

    def _spawn(self) -> subprocess.Popen[bytes]:
        with self.log.open("ab") as output:
            self._process = subprocess.Popen(
                self._command,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
                preexec_fn=die_with_parent,
            )
        return self._process

    def stop(self, with_signal: int = signal.SIGTERM) -> None:
        """Send the signal and wait for the server to exit. Kill it after `STOP_SECONDS`."""
        if self._process is not None and self._process.poll() is None:
            self._process.send_signal(with_signal)
            try:
                self._process.wait(STOP_SECONDS)
            except subprocess.TimeoutExpired:
                self._process.kill()
                self._process.wait(STOP_SECONDS)


@asynccontextmanager
async def nats_server(folder: Path, *options: str) -> AsyncIterator[NatsServer]:
    """Run a NATS server for the duration of the block."""
    server = NatsServer(folder, options)
    await server.start()
    try:
        yield server
    finally:
        server.stop()
