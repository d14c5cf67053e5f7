"""Measures the cost of applying log entries. Each `apply` call corresponds to one turn of a node's event loop."""

import signal
from types import FrameType

from deskraft.statemachine.protocol import encode_batch
from deskraft.statemachine.state import State
from scripts.tools.benchmarks.worst.meters import Meter, Work
from scripts.tools.benchmarks.worst.office import Office
from scripts.tools.benchmarks.worst.registry import EntryCase

GAVE_UP = "given up"


def measure(case: EntryCase, office: Office, meter: Meter, cpu_seconds: float) -> dict[str, Work]:
    """Apply a case's entry, then empty entries while work is still due, for at most `cpu_seconds`. Return the measured work.

    This modifies `office` and the process's signal handlers.
    """
    built = case.build(office)
    commands = [] if built is None else built if isinstance(built, list) else [built]
    office.now_ms += 1
    envelopes = [office.envelope_of(each, case.by) for each in commands]
    state, work = office.state, Work()
    signal.signal(signal.SIGVTALRM, _give_up)
    signal.setitimer(signal.ITIMER_VIRTUAL, cpu_seconds)
    try:
        with meter.running():
            while True:
                codes = _apply(state, encode_batch(office.now_ms, envelopes), meter, work)
                if unexpected := set(codes) - {case.expect, "busy"}:
                    work.problem = f"answered {', '.join(sorted(unexpected))}, not {case.expect}"
                # Resend the commands that exceeded the entry's work budget, as a node does.
                envelopes = [each for each, code in zip(envelopes, codes, strict=True) if code == "busy"]
                if not envelopes:
                    break
            while state.due_ms is not None and state.due_ms <= office.now_ms:
                _apply(state, encode_batch(office.now_ms, []), meter, work)
    except TimeoutError:
        work.problem = GAVE_UP
    signal.setitimer(signal.ITIMER_VIRTUAL, 0)
    return {case.name: work}


def _apply(state: State, payload: bytes, meter: Meter, work: Work) -> list[str]:
    before = meter.read()
    try:
        applied = state.apply(state.index + 1, payload)
    finally:
        work.add_turn(meter.read() - before)
    return [outcome.code for *_, outcome in applied.results]


def _give_up(_number: int, _frame: FrameType | None) -> None:
    raise TimeoutError
