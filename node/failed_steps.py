"""Names the step of a log entry (`statemachine.steps`) that raised or hangs, and says how to get past it."""

from __future__ import annotations

from collections.abc import Iterable
from types import FrameType
from typing import NamedTuple

from deskraft.statemachine.state import State
from deskraft.statemachine.steps import NO_STEP
from deskraft.statemachine.store import timers

RUNBOOK = "docs/operating/runbook/skip-entry.md"

Position = tuple[int, int]  # index of the entry, position of the step

_TIMER_KINDS = {
    prefix: name.removesuffix("_DUE").lower()
    for name, prefix in vars(timers).items()
    if name.endswith("_DUE")
}


class Step(NamedTuple):
    """A step of an entry. `what` holds ids and no names, so it may enter logs and the audit."""

    entry: int
    position: int
    what: str

    @property
    def name(self) -> str:
        """As `recover --skip` takes it."""
        return f"{self.entry}.{self.position}"

    @property
    def can_be_skipped(self) -> bool:
        """False for the bookkeeping that ends every entry."""
        return self.position != NO_STEP

    def __str__(self) -> str:
        return f"entry {self.name if self.can_be_skipped else self.entry} ({self.what})"


def describe_subject(subject: str) -> str:
    """A timer or a chunk of upkeep, in words."""
    prefix, colon, _ = subject.partition(":")
    return f"the {_TIMER_KINDS.get(prefix + colon, 'unknown')} timer {subject}" if colon else f"the {subject}"


def current_step(state: State) -> Step | None:
    """The step that the state is applying, or at which `apply` raised. None between entries."""
    steps = state.steps
    context, position, subject = steps.context, steps.position, steps.subject
    if context is None:
        return None
    if isinstance(subject, str):
        return Step(context.index, position, describe_subject(subject) if subject else "its feed and digest")
    user = f" of user {subject.scope}" if subject.scope in state.accounts.users else ""
    return Step(context.index, position, f"the command {type(subject.command).__name__}{user}")


def applying(frame: FrameType | None) -> State | None:
    """The state whose `apply` is on the stack that ends with that frame."""
    while frame is not None:
        if frame.f_code.co_name == "apply" and isinstance(state := frame.f_locals.get("self"), State):
            return state
        frame = frame.f_back
    return None


def progress(state: State) -> tuple[int, ...]:
    """A value that changes while `apply` gets on: with each entry, step and event."""
    context = state.steps.context
    return state.index, state.steps.position, len(context.events) if context else 0


def skip_options(steps: Iterable[Step]) -> str:
    """The options of `recover` that leave out these steps."""
    return " ".join(f"--skip {step.name}" for step in steps)


def advice(step: Step) -> str:
    """What an operator does about a step that stops the nodes."""
    if not step.can_be_skipped:
        return f"This part of an entry cannot be skipped: install a release that fixes the bug ({RUNBOOK})"
    return (
        "If every node stops here, stop them all and run, with one --from for each member's folder: "
        f"deskraft cluster recover --from DIR --config cluster.yml {skip_options([step])} ({RUNBOOK})"
    )
