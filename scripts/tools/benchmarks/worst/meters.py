"""Measures of work: CPU time for the benchmark, and executed lines or instructions for tests, which must not depend on the machine."""

from __future__ import annotations

import inspect
import resource
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from types import FrameType
from typing import Any


@dataclass
class Work:
    """What a case cost, in the unit of its meter. `problem` says why the figures are incomplete or wrong."""

    longest_turn: float = 0.0
    total: float = 0.0
    turns: int = 0
    problem: str = ""

    def add_turn(self, amount: float) -> None:
        """Count one turn of the event loop."""
        self.longest_turn = max(self.longest_turn, amount)
        self.total += amount
        self.turns += 1


class Meter:
    """Milliseconds of this thread's CPU time in user mode.

    The kernel's share is left out: after a fork it is the copying of pages, which a node does not do.
    """

    def read(self) -> float:
        """The work so far."""
        return resource.getrusage(resource.RUSAGE_THREAD).ru_utime * 1000

    @contextmanager
    def running(self) -> Iterator[None]:
        """Readings are valid within this context."""
        yield


class LineMeter(Meter):
    """Lines of the product that were executed; each round of a loop or comprehension counts. Work inside built-ins does not."""

    opcodes = False  # whether instructions are counted instead

    def __init__(self) -> None:
        self._lines = 0

    def read(self) -> float:
        """The lines so far."""
        return self._lines

    @contextmanager
    def running(self) -> Iterator[None]:
        """Trace this thread."""

        def count(_frame: FrameType, _event: str, _argument: object) -> Any:
            self._lines += 1
            return count

        def enter(frame: FrameType, _event: str, _argument: object) -> Any:
            if not frame.f_globals.get("__name__", "").startswith("deskraft."):
                return None
            frame.f_trace_opcodes, frame.f_trace_lines = self.opcodes, not self.opcodes
            return count

        if (own_frame := inspect.currentframe()) is not None:
            own_frame.f_trace_opcodes = self.opcodes  # Python 3.12 needs this before `settrace`
        before = sys.gettrace()
        sys.settrace(enter)
        try:
            yield
        finally:
            sys.settrace(before)


class InstructionMeter(LineMeter):
    """Bytecode instructions of the product that were executed. Work inside built-ins does not count."""

    opcodes = True
