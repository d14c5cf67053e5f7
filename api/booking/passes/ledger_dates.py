"""The local date under which a ledger line counts. Month's end and the ledger's file share it, so that they add up."""

from bisect import bisect_left
from collections.abc import Iterator
from datetime import date, datetime
from zoneinfo import ZoneInfo

from deskraft.api.core.local_time import zone_of
from deskraft.node.reports.space_past import periods_within
from deskraft.statemachine.booking.passes.model import LedgerLine
from deskraft.statemachine.booking.passes.plans import LONGEST_MONTH, renewal_before
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.state import State


class LedgerDates:
    """Finds the dates of ledger lines, as ordinals."""

    def __init__(self, state: State) -> None:
        self._periods = set(_zone_periods(state))
        self._edges = sorted({cell for since, until, _ in self._periods for cell in (since, until)})
        self._zones: dict[int, list[ZoneInfo]] = {}  # By the number of edges that lie before the cell.

    def of(self, line: LedgerLine) -> int:
        """Return the booked date, the first date of a plan's month, or else the date of the line. Return 0 if the date is lost."""
        if line.carried or line.kind in ("spent", "refunded", "advanced"):
            return line.day
        if line.kind == "granted" and line.monthly_amount:
            return line.valid_from or line.day or self._start_of_any_date_month(line)
        return self.written_on(line)

    def written_on(self, line: LedgerLine) -> int:
        """Return the date of the line's time in the space that was westernmost then, as plans renew."""
        zones = self._zones_at(line.at_ms // CELL_MS)
        return min(datetime.fromtimestamp(line.at_ms // 1000, zone).toordinal() for zone in zones)

    def _zones_at(self, cell: int) -> list[ZoneInfo]:
        """Return the spaces' time zones at a cell's start, or the first ones if there was no space yet."""
        position = max(1, bisect_left(self._edges, cell))
        if position not in self._zones:
            names = {
                name for since, until, name in self._periods if since <= self._edges[position - 1] < until
            }
            self._zones[position] = [zone_of(name) for name in names or {"UTC"}]
        return self._zones[position]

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


def _zone_periods(state: State) -> Iterator[tuple[int, int, str]]:
    """Yield the first cell, the end cell and the name of each time zone that a space has had."""
    past = state.past
    yield from ((row.since_cell, row.until_cell, row.timezone) for row in past.zones.rows.values())
    for space in state.spaces.by_id.values():
        earlier = ((row.until_cell, row.opening.timezone) for row in past.openings.of(space.id))
        yield from periods_within(earlier, space.timezone, (past.zone_since(space.id), MAX_CELL))
