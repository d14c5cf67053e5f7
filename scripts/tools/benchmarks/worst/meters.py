"""Work meters: CPU time for the benchmark, and machine-independent counts of executed lines or instructions for tests."""

import resource
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from types import FrameType
from typing import Any


@dataclass
class Work:
    """The cost of a case, in its meter's unit. `problem`, if set, explains why the measurement is incomplete or invalid."""

    longest_turn: float = 0.0
    total: float = 0.0
    turns: int = 0
    problem: str = ""

    def add_turn(self, amount: float) -> None:
        """Record the cost of one event loop turn."""
        self.longest_turn = max(self.longest_turn, amount)
        self.total += amount
        self.turns += 1


class Meter:
    """Measures this thread's user-mode CPU time in milliseconds.

    Kernel time is excluded: after a fork it consists of copy-on-write page faults, which a real node does not incur.
    """

    def read(self) -> float:
        """Return the thread's user-mode CPU time so far, in milliseconds."""
        return resource.getrusage(resource.RUSAGE_THREAD).ru_utime * 1000

    @contextmanager
    def running(self) -> Iterator[None]:
        """Enable the meter. Readings are valid only inside this context."""
        yield


class LineMeter(Meter):
    """Counts executed lines of product code, including every iteration of a loop or comprehension. Work inside built-ins is not counted."""

    opcodes = False  # Whether to count bytecode instructions instead of lines.

    def __init__(self) -> None:
        self._lines = 0

    def read(self) -> float:
        """Return the number of lines, or instructions, counted so far."""
        return self._lines

    @contextmanager
    def running(self) -> Iterator[None]:
        """Trace the current thread while the context is active."""

        def count(_frame: FrameType, _event: str, _argument: object) -> Any:
            self._lines += 1
            return count

        def enter(frame: FrameType, _event: str, _argument: object) -> Any:
            if not frame.f_globals.get("__name__", "").startswith("deskraft."):
                return None
            frame.f_trace_opcodes, frame.f_trace_lines = self.opcodes, not self.opcodes
            return count

        before = sys.gettrace()
        sys.settrace(enter)
        try:
            yield
        finally:
            sys.settrace(before)


class InstructionMeter(LineMeter):
    """Counts executed bytecode instructions of product code. Work inside built-ins is not counted."""

    opcodes = True
