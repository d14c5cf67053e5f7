"""Replays a log in which some steps raise (`statemachine.steps`), for `deskraft cluster recover --skip`.

**Only failing steps are skipped.** A step that succeeds may have been acknowledged, and omitting it would lose a write, so the
log is first replayed unchanged. A step that raises may have partly changed the state, so the replay then restarts from the
snapshot without that step.

**No acknowledged write is lost.** A node acknowledges a command only after it has applied the whole entry, and no node got past
the failing entry. That entry's other commands, and all later entries, are applied too; their clients got "outcome unknown".
"""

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

# How many failing steps one run looks for beyond those that the operator named. Each costs a full replay.
MAX_UNNAMED_FAILURES = 20
POLL_SECONDS = 0.5
# A step named by the operator counts as hung after this long without progress, well below the nodes' watchdog timeout.
NAMED_STALL_SECONDS = 5.0
# Other steps get longer before they count as hung, because this machine may be much slower than the nodes.
STALL_SECONDS = 60.0


class NoProgressError(Exception):
    """Raised inside a state machine step that hangs, to interrupt it."""


def replay_skipping(
    path: Path, segment_bytes: int, others: Sequence[Path], named: Collection[Position]
) -> tuple[Examined, Replayed | None, list[Failure]]:
    """Replay a member's files, skipping the steps that fail. Return the report, the replay result and the failures.

    Callers must check the report's faults before using the result.
    """
    failures: list[Failure] = []
    while True:
        examined = Examined(str(path))
        skip = {(failure.step.entry, failure.step.position) for failure in failures}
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
    """Make a hanging step raise `NoProgressError`, so that it can be skipped. This uses SIGALRM, so it works only on the main thread."""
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
    """Return the rules version that the new cluster must start with. Snapshots of older versions cannot store suspended timers."""
    return max(state.version, SINCE["suspended_steps"]) if state.timers.suspended else state.version


def raise_version_if_needed(state: State) -> None:
    """Upgrade the state to `version_needed`, even if upgrades are on hold."""
    while state.version < version_needed(state):
        upgrades.enter_next_version(state, ApplyContext(state.index, state.now_ms))


def suspended(state: State) -> list[str]:
    """Return descriptions of the suspended timers and upkeep jobs."""
    return [describe_subject(subject) for subject in state.timers.suspended]
