"""Identifies the step of a log entry (`statemachine.steps`) that raised or hangs, and builds the recovery advice for operators."""

from collections.abc import Iterable
from types import FrameType
from typing import NamedTuple

from deskraft.statemachine.state import State
from deskraft.statemachine.steps import NO_STEP
from deskraft.statemachine.store import timers

RUNBOOK = "docs/operating/runbook/skip-entry.md"

Position = tuple[int, int]  # (log index of the entry, position of the step in the entry)

_TIMER_KINDS = {
    prefix: name.removesuffix("_DUE").lower()
    for name, prefix in vars(timers).items()
    if name.endswith("_DUE")
}


class Step(NamedTuple):
    """One step of a log entry. The description `what` contains ids but no personal names, so it is safe for logs and the audit."""

    entry: int
    position: int
    what: str

    @property
    def name(self) -> str:
        """The step's identifier in the format that `recover --skip` accepts."""
        return f"{self.entry}.{self.position}"

    @property
    def can_be_skipped(self) -> bool:
        """Whether recovery can skip the step. The bookkeeping at the end of every entry cannot be skipped."""
        return self.position != NO_STEP

    def __str__(self) -> str:
        return f"entry {self.name if self.can_be_skipped else self.entry} ({self.what})"


def describe_subject(subject: str) -> str:
    """Return a readable description of a step that runs a timer or a maintenance task."""
    prefix, colon, _ = subject.partition(":")
    return f"the {_TIMER_KINDS.get(prefix + colon, 'unknown')} timer {subject}" if colon else f"the {subject}"


def current_step(state: State) -> Step | None:
    """Return the step that is being applied, or at which `apply` raised. Return None between entries."""
    steps = state.steps
    context, position, subject = steps.context, steps.position, steps.subject
    if context is None:
        return None
    if isinstance(subject, str):
        return Step(context.index, position, describe_subject(subject) if subject else "its feed and digest")
    user = f" of user {subject.scope}" if subject.scope in state.accounts.users else ""
    return Step(context.index, position, f"the command {type(subject.command).__name__}{user}")


def applying(frame: FrameType | None) -> State | None:
    """Search the call stack upwards from `frame` and return the `State` whose `apply` is running, or None."""
    while frame is not None:
        if frame.f_code.co_name == "apply" and isinstance(state := frame.f_locals.get("self"), State):
            return state
        frame = frame.f_back
    return None


def progress(state: State) -> tuple[int, ...]:
    """Return a value that changes with each entry, step and event, to detect whether `apply` is making progress."""
    context = state.steps.context
    return state.index, state.steps.position, len(context.events) if context else 0


def skip_options(steps: Iterable[Step]) -> str:
    """Return the command-line options that make `recover` skip the given steps."""
    return " ".join(f"--skip {step.name}" for step in steps)


def advice(step: Step) -> str:
    """Return the operator's recovery instructions for a step that crashes the nodes."""
    if not step.can_be_skipped:
        return f"This part of an entry cannot be skipped: install a release that fixes the bug ({RUNBOOK})"
    return (
        "If every node stops here, stop them all and run, with one --from for each node's folder: "
        f"deskraft cluster recover --from DIR --config cluster.yml {skip_options([step])} ({RUNBOOK})"
    )
