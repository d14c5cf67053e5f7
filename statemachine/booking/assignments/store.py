"""Storage for fixed-desk assignments and the cells that they hold. It contains no business rules.

Ended assignments are kept for the front desk and for reports on past days.
"""

from bisect import insort
from collections.abc import Iterator, Sequence

from msgspec.structs import replace

from deskraft.statemachine.accounts.users.model import ERASED
from deskraft.statemachine.booking.assignments.days import Period, day_at, reach_of
from deskraft.statemachine.booking.assignments.model import Assignment, AssignmentZone
from deskraft.statemachine.booking.past.store import Replaced
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.store.scan_meter import ScanMeter


def _latest_first(assignment: Assignment) -> tuple[int, str]:
    return -reach_of(assignment), assignment.id


class AssignmentStore:
    """The fixed-desk assignments and their indexes.

    A space has an entry in `zones` from its first assignment on. `changes` counts modifications, so that caches can be invalidated.
    """

    def __init__(self, meter: ScanMeter) -> None:
        self._meter = meter
        self.replaced = Replaced()  # `Tables` puts the one here that all stores share.
        self.by_id: dict[str, Assignment] = {}  # All assignments by id, oldest first.
        self.zones: dict[str, AssignmentZone] = {}  # Each space's UTC offsets, by space id.
        # Derived indexes. Assignment ids are ordered oldest first.
        self.by_space: dict[str, dict[str, None]] = {}
        self.by_user: dict[str, dict[str, None]] = {}
        self._by_seat: dict[tuple[str, str], list[Assignment]] = {}
        self.changes = 0
        self.changed: dict[str, int] = {}  # The value of `changes` at each space's last modification.
        # The last `Period` is cached, because many seats are queried for the same cell range.
        self._period: Period | None = None

    def put_zone(self, zone: AssignmentZone) -> None:
        """Set the UTC offsets that define a space's local dates."""
        self.zones[zone.space_id] = zone
        self._note_change(zone.space_id)

    def put(self, assignment: Assignment) -> None:
        """Add an assignment, or replace the assignment with the same id."""
        of_seat = self._by_seat.setdefault((assignment.space_id, assignment.seat_id), [])
        before = self.by_id.get(assignment.id)
        if self.replaced.is_open:
            self.replaced.desks.setdefault(assignment.id, before)
        if before is not None:
            of_seat.remove(before)
            if before.user_id != assignment.user_id:
                _unlist(self.by_user, before.user_id, before.id)
        insort(of_seat, assignment, key=_latest_first)
        self.by_id[assignment.id] = assignment
        self.by_space.setdefault(assignment.space_id, {})[assignment.id] = None
        if assignment.user_id != ERASED:
            self.by_user.setdefault(assignment.user_id, {})[assignment.id] = None
        self._note_change(assignment.space_id)

    def drop(self, assignment: Assignment) -> None:
        """Delete an assignment and its index entries."""
        del self.by_id[assignment.id]
        if self.replaced.is_open:
            self.replaced.desks.setdefault(assignment.id, assignment)
        seat = assignment.space_id, assignment.seat_id
        self._by_seat[seat].remove(assignment)
        if not self._by_seat[seat]:
            del self._by_seat[seat]
        _unlist(self.by_space, assignment.space_id, assignment.id)
        _unlist(self.by_user, assignment.user_id, assignment.id)
        self._note_change(assignment.space_id)

    def purge_holders_before(self, space_id: str, cell: int) -> None:
        """Anonymise the space's assignments that ended before `cell`."""
        for assignment in self.of_space(space_id):
            if assignment.user_id != ERASED and reach_of(assignment) < cell:
                self.put(replace(assignment, user_id=ERASED))

    def _note_change(self, space_id: str) -> None:
        self.changes += 1
        self.changed[space_id] = self.changes

    def of_space(self, space_id: str) -> list[Assignment]:
        """Return the space's assignments, including ended ones, oldest first."""
        self._meter.walk(len(self.by_space.get(space_id, ())))
        return [self.by_id[assignment_id] for assignment_id in self.by_space.get(space_id, ())]

    def of_user(self, user_id: str) -> list[Assignment]:
        """Return the user's assignments, including ended ones. After a hand-over, the order differs between nodes: see `desks_in_order`."""
        self._meter.walk(len(self.by_user.get(user_id, ())))
        return [self.by_id[assignment_id] for assignment_id in self.by_user.get(user_id, ())]

    def of_seat(self, space_id: str, seat_id: str) -> Sequence[Assignment]:
        """Return the seat's assignments, including ended ones, latest end first."""
        return self._by_seat.get((space_id, seat_id), ())

    def reaching(self, space_id: str, seat_id: str, cell: int) -> Iterator[Assignment]:
        """Yield the seat's assignments that may extend to `cell` or later."""
        for assignment in self.of_seat(space_id, seat_id):
            if reach_of(assignment) <= cell:
                return
            yield assignment

    def today(self, space_id: str, now_ms: int) -> int:
        """Return the current local date in a space. The space must have had an assignment."""
        return day_at(self.zones[space_id].offsets, now_ms // CELL_MS)

    def is_over(self, assignment: Assignment, now_ms: int) -> bool:
        """Return whether the assignment was ended or its last date has passed."""
        if assignment.until_cell < MAX_CELL:
            return True
        return assignment.last_day < self.today(assignment.space_id, now_ms)

    def period(self, space_id: str, start_cell: int, end_cell: int) -> Period:
        """Return the cell range split into the space's local dates. The space must have had an assignment."""
        offsets, cached = self.zones[space_id].offsets, self._period
        if (
            cached is None
            or cached.offsets is not offsets
            or cached.start_cell != start_cell
            or cached.end_cell != end_cell
        ):
            cached = self._period = Period(offsets, start_cell, end_cell)
        return cached

    def held_cells(self, space_id: str, seat_id: str, start_cell: int, end_cell: int) -> int:
        """Return the bitmap of the cells in `[start_cell, end_cell)` in which the seat is assigned as a fixed desk. Bit 0 is `start_cell`."""
        bits = 0
        if self.by_id and (space_id, seat_id) in self._by_seat:
            period = self.period(space_id, start_cell, end_cell)
            for assignment in self.reaching(space_id, seat_id, start_cell):
                bits |= period.held_by(assignment)
        return bits


def _unlist(index: dict[str, dict[str, None]], key: str, assignment_id: str) -> None:
    ids = index.get(key)
    if ids is not None:
        del ids[assignment_id]
        if not ids:
            del index[key]
