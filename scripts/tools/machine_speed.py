"""Measures how fast this machine runs Python and system calls. As a script, it is a worker of
`free_slow_cores`.
"""

import select
import socket
import subprocess
import sys
import time
from collections.abc import Callable

REFERENCE_TURNS = 500
SLOW_CORE_MS = 700  # The `python_work_ms` of a slow core, which is the manual's unit of speed.
# A slow core's time to write, poll and read one message on loopback. Two cores that needed 11 µs were at the
# limit with five nodes, although they ran Python fast enough.
SLOW_CORE_MESSAGE_SECONDS = 20e-6
SAMPLE_SECONDS = 1.0


def _work(turn: int) -> None:
    table = {f"{turn}:{number}": [number] for number in range(1_000)}
    assert sum(len(key) + value[0] for key, value in table.items()) > 0


def python_work_ms() -> float:
    """Return the CPU time of a fixed Python workload, which indicates the current speed of a shared machine."""
    began = time.process_time()
    for turn in range(REFERENCE_TURNS):
        _work(turn)
    return (time.process_time() - began) * 1000


def free_slow_cores(processes: int) -> float:
    """Return the work that this many processes get done together, in slow cores.

    Unlike a count of the cores, this reflects their speed, a container's quota and other busy programs.
    Nodes need both Python and system calls, so the slower of the two counts.
    """
    return min(_slow_cores_at(kind, processes) for kind in _SAMPLES)


def _slow_cores_at(kind: str, processes: int) -> float:
    command = [sys.executable, "-I", "-S", __file__, kind]
    workers = [subprocess.Popen(command, stdout=subprocess.PIPE) for _ in range(processes)]
    return sum(float(worker.communicate()[0]) for worker in workers) / SAMPLE_SECONDS


def _turns_in_sample(work: Callable[[int], None]) -> int:
    ends_at = time.monotonic() + SAMPLE_SECONDS
    turns = 0
    while time.monotonic() < ends_at:
        work(turns)
        turns += 1
    return turns


def _sample_python() -> float:
    return _turns_in_sample(_work) / REFERENCE_TURNS * SLOW_CORE_MS / 1000


def _sample_system_calls() -> float:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        sender = socket.create_connection(listener.getsockname())
        receiver, _ = listener.accept()
    sender.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def pass_message(_turn: int) -> None:
        sender.send(b"x")
        select.select([receiver], [], [])
        receiver.recv(1)

    with sender, receiver:
        return _turns_in_sample(pass_message) * SLOW_CORE_MESSAGE_SECONDS


# Each returns the seconds that a slow core would need for the work that this process did in one sample.
_SAMPLES = {"python": _sample_python, "system-calls": _sample_system_calls}

if __name__ == "__main__":
    print(_SAMPLES[sys.argv[1]]())
