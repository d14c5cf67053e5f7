"""Storage for the unfinished moves after new time zone data. It contains no business rules."""

from deskraft.statemachine.spaces.time_zones.model import ZoneShift
from deskraft.statemachine.store.timers import SHIFT_DUE, Timers


class ZoneShiftStore:
    """The unfinished moves, at most one for each time zone. Each has a timer."""

    def __init__(self, timers: Timers) -> None:
        self._timers = timers
        self.by_zone: dict[str, ZoneShift] = {}

    def put(self, shift: ZoneShift) -> None:
        """Add a move or update its progress, and set its timer."""
        self.by_zone[shift.zone] = shift
        self._timers.set(SHIFT_DUE + shift.zone, shift.due_ms)

    def drop(self, zone: str) -> None:
        """Delete a finished move, and cancel its timer."""
        del self.by_zone[zone]
        self._timers.cancel(SHIFT_DUE + zone)
