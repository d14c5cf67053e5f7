"""Planted defects in the outbox, one per function, for simulations in which leaders crash and sinks fail."""

import pytest

from deskraft.node.delivery.sink_scheduler import SinkScheduler
from deskraft.statemachine.delivery.sinks.model import Sink
from scripts.tools.simulator.settings import Settings

FAULTS = ("crash", "crash", "crash_all", "isolate", "transfer", "pause", "cut", "snapshot")


def hurried() -> Settings:
    """Return settings with frequent leader crashes and many events to deliver."""
    return Settings(
        faults=FAULTS,
        fault_seconds=12.0,
        calm_seconds=15.0,
        fault_every_seconds=1.0,
        operation_every_seconds=0.08,
        sinks=True,
    )


def advance_the_cursor_before_delivery(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: the cursor advances past every examined event, even if the sink has not accepted the event."""

    def hasty(self: SinkScheduler, sink: Sink, sheet: object, _included: object) -> tuple[int, int]:
        sheet.delivered += len(self._ahead)  # type: ignore[attr-defined]
        return max(sink.cursor, self._examined)

    patch.setattr(SinkScheduler, "_settle_ahead", hasty)


def keep_the_cursor_to_oneself(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: a new leader ignores the replicated sink cursors and resumes at the newest event."""
    original = SinkScheduler._examine

    def forgetful(self: SinkScheduler, state: object, *more: object) -> None:
        if not hasattr(self, "_begun"):
            self._begun = True  # type: ignore[attr-defined]
            if self._sequence:  # A previous leader has already recorded progress for this sink.
                self._examined = max(self._examined, state.feed.last or (0, 0))  # type: ignore[attr-defined]
        original(self, state, *more)  # type: ignore[arg-type]

    patch.setattr(SinkScheduler, "_examine", forgetful)


def lose_held_back(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: an event that awaits a retry does not block later events with the same subject."""
    original = SinkScheduler._choose_held

    def careless(self: SinkScheduler, held: object, busy: set[str], *more: object) -> None:
        original(self, held, set(), *more)  # type: ignore[arg-type]

    patch.setattr(SinkScheduler, "_choose_held", careless)
