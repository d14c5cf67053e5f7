"""Runs the benchmark's own HTTP servers, which exit when this process exits, and times the disk."""

import os
import subprocess
import sys
import time
from pathlib import Path
from types import TracebackType
from typing import IO, Self

from scripts.tools.cluster.cluster import ROOT, cpu_seconds


class Servers:
    """The benchmark's own HTTP server subprocesses. Each command is a module name plus arguments; see `baseline_server.serve`."""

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
