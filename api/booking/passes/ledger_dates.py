"""The local date under which a ledger line counts. Month's end and the ledger's file share it, so that they add up."""

from __future__ import annotations

from datetime import date, datetime

from deskraft.api.core.local_time import zone_of
from deskraft.statemachine.booking.passes.model import LedgerLine
from deskraft.statemachine.booking.passes.plans import LONGEST_MONTH, renewal_before
from deskraft.statemachine.state import State


class LedgerDates:
    """Finds the dates of ledger lines, as ordinals."""

    def __init__(self, state: State) -> None:
        names = {space.timezone for space in state.spaces.by_id.values()} or {"UTC"}
        self._zones = [zone_of(name) for name in names]

    def of(self, line: LedgerLine) -> int:
        """Return the booked date, the first date of a plan's month, or else the date of the line. Return 0 if the date is lost."""
        if line.carried or line.kind in ("spent", "refunded", "advanced"):
            return line.day
        if line.kind == "granted" and line.monthly_amount:
            return line.valid_from or line.day or self._start_of_any_date_month(line)
        return self.written_on(line)

    def written_on(self, line: LedgerLine) -> int:
        """Return the date of the line's time in the westernmost space, by whose clock plans renew."""
        return min(datetime.fromtimestamp(line.at_ms // 1000, zone).toordinal() for zone in self._zones)

    def _start_of_any_date_month(self, line: LedgerLine) -> int:
        """Such a line stores only its month's last date, and a renewal is written late after an outage."""
        written_on = self.written_on(line)
        if line.by_user_id:  # Staff have started the plan.
            return written_on
        renewal = line.expires_on + 1
        day_of_month = date.fromordinal(renewal).day
        earliest = renewal_before(renewal, day_of_month)
        if date.fromordinal(renewal + 1).day > 1:
            return earliest
        # A renewal on a month's last day may stand for a later day, such as the 31st.
        return max(earliest, min(written_on, renewal_before(renewal, LONGEST_MONTH)))
