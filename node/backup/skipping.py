"""Replay of a log in which some steps raise (`statemachine.steps`), for `deskraft cluster recover --skip`.

**Only a step that fails is skipped.** One that works may have been acknowledged, and leaving it out would lose a write. So the log is
first replayed as it is. A step that raises may have half changed the state: the replay starts again from the snapshot, without that step.

**No acknowledged write is lost.** A node acknowledges a command after it has applied the whole entry, and no node got past the failing
one. The other commands of that entry, and all later entries, are applied too; their clients were told that the outcome is unknown.
"""

from __future__ import annotations

import signal
from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from types import FrameType

from deskraft.node.backup.verify import Examined, Failure, Replayed, StepFailedError, examine_files
from deskraft.node.failed_steps import Position, applying, current_step, describe_subject, progress
from deskraft.statemachine.cluster.upgrades import rules as upgrades
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE

MAX_UNNAMED_FAILURES = 20  # found in one run beyond those that the operator named; each costs a replay
POLL_SECONDS = 0.5
NAMED_STALL_SECONDS = 5.0  # without progress; well within the time after which the nodes' watchdog gave up
STALL_SECONDS = 60.0  # the same for other steps: this machine may be much slower than the nodes


class NoProgressError(Exception):
    """Raised inside a step that hangs."""


def replay_skipping(
    path: Path, segment_bytes: int, others: Sequence[Path], named: Collection[Position]
) -> tuple[Examined, Replayed | None, list[Failure]]:
    """Replay a member's files without the steps that fail, and list these. Callers must check the faults first."""
    failures: list[Failure] = []
    while True:
        examined = Examined(str(path))
        skip = {(each.step.entry, each.step.position) for each in failures}
        try:
            return examined, examine_files(examined, segment_bytes, others, skip), failures
        except StepFailedError as error:
            step = error.failure.step
            if not step.can_be_skipped or (step.entry, step.position) in skip:
                examined.faults.append(f"{error.failure}, and that cannot be skipped")
                return examined, None, []
            failures.append(error.failure)
        if len(skip - set(named)) >= MAX_UNNAMED_FAILURES:
            return examined, None, failures


@contextmanager
def interrupting_hangs(named: Collection[Position]) -> Iterator[None]:
    """Make a step that hangs raise, so that it can be skipped. For the main thread; uses SIGALRM."""
    seen: tuple[int, ...] = ()
    polls = 0

    def poll(_signal: int, frame: FrameType | None) -> None:
        nonlocal seen, polls
        state = applying(frame)
        now = progress(state) if state else ()
        seen, polls = now, polls + 1 if now == seen else 0
        if state is None or (step := current_step(state)) is None:
            return
        seconds = NAMED_STALL_SECONDS if (step.entry, step.position) in named else STALL_SECONDS
        if polls * POLL_SECONDS >= seconds:
            polls = 0
            raise NoProgressError(f"no progress for {seconds:g} s")

    handler = signal.signal(signal.SIGALRM, poll)
    timer = signal.setitimer(signal.ITIMER_REAL, POLL_SECONDS, POLL_SECONDS)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, *timer)
        signal.signal(signal.SIGALRM, handler)


def version_needed(state: State) -> int:
    """The version that the new cluster starts with: snapshots of older ones cannot hold what is suspended."""
    return max(state.version, SINCE["suspended_steps"]) if state.timers.suspended else state.version


def raise_version_if_needed(state: State) -> None:
    """Bring the state to `version_needed`, also when upgrades are held."""
    while state.version < version_needed(state):
        upgrades.enter_next_version(state, ApplyContext(state.index, state.now_ms))


def suspended(state: State) -> list[str]:
    """The timers and the upkeep that do not run, in words."""
    return [describe_subject(subject) for subject in state.timers.suspended]
