"""The price of a booking in passes: one desk day for each local date that a desk booking touches, and a room's time by the minute.
With `desks_by_hour`, a desk costs its time too.

The policy of the booking's owner, or the seat's zone, can require passes. Guests and administrators need none. A member always
pays for their own booking, even if another user makes it.
"""

from collections.abc import Iterable, Iterator
from functools import lru_cache

from deskraft.statemachine import gates
from deskraft.statemachine.booking import policies
from deskraft.statemachine.booking.bookings.model import Booking, BookSeat, DayGrid
from deskraft.statemachine.booking.passes.dues import Dues, difference
from deskraft.statemachine.booking.passes.model import Due
from deskraft.statemachine.booking.passes.replacements import without_free_time
from deskraft.statemachine.booking.passes.tariff import Tariff
from deskraft.statemachine.booking.passes.units import Unit, is_per_date
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.closing import EPOCH_DAY, day_start, offset_at
from deskraft.statemachine.spaces.spaces.model import DAYS_OF_WEEK, Offsets
from deskraft.statemachine.store.tables import Tables

_FIRST_MONDAY = 4  # 1970-01-05, in days since the Unix epoch.
_CLOCK_CHANGE_CELLS = 12


def cheapest_first(tables: Tables, user_id: str, space_id: str, seat_ids: Iterable[str]) -> Iterator[str]:
    """Yield the seats that are free of charge for the user, then the others. Both groups keep their input order."""
    tariff = Tariff(tables, user_id, space_id) if tables.version >= gates.FREE_SEATS_FIRST else None
    if tariff is None or not tariff.varies:
        yield from seat_ids
        return
    paid = []
    for seat_id in seat_ids:
        tables.meter.charge(4)
        if tariff.unit_of(seat_id) is None:
            yield seat_id
        else:
            paid.append(seat_id)
    yield from paid


def price(tables: Tables, unit: Unit | None, want: BookSeat) -> Dues:
    """Return the dues of a new booking; empty if `unit` is None."""
    start, end = policies.range_of(want)
    if unit is None:
        return ()
    if not is_per_date(unit) and tables.version < gates.PASS_SETTLEMENT:
        return (Due(unit, want.space_id, 0, start, end),)
    return dated(tables, unit, want, start, end)


def of_booking(tables: Tables, booking: Booking) -> Dues:
    """Return what a stored booking would cost its owner today, in the unit in which it was paid, if any."""
    unit = Tariff(tables, booking.user_id, booking.space_id, booking).unit_of(booking.seat_id)
    dues = price(tables, unit, request_for(booking))
    return without_free_time(tables, dues, booking.user_id, booking.user_id, booking.seat_id, booking)


def paid_by_fixed_desk(tables: Tables, booking: Booking) -> Dues:
    """Return the time of a stored booking that would cost passes, if its owner's fixed desks did not pay."""
    if booking.user_id not in tables.assignments.by_user or tables.version < gates.FIXED_DESK_PAYS:
        return ()
    unit = Tariff(tables, booking.user_id, booking.space_id, booking).unit_of(booking.seat_id)
    return difference(price(tables, unit, request_for(booking)), of_booking(tables, booking))


def request_for(booking: Booking) -> BookSeat:
    """Return a request for a stored booking's seat and time, which serves only to price them."""
    grid = DayGrid(rules_revision="", slot_cells=booking.end_cell - booking.start_cell, windows=())
    return BookSeat(booking.id, booking.space_id, booking.seat_id, booking.start_cell, 1, grid)


def dated(tables: Tables, unit: Unit, want: BookSeat, start_cell: int, end_cell: int) -> Dues:
    """Split a cell range into one due per local date of the space of `want`.

    Until the UTC offsets of the space's time zone are stored, the midnights are estimated from the grid of `want`.
    """
    offsets = tables.version >= gates.EXACT_CHARGE_DATES and _offsets_of(tables, want.space_id)
    if not offsets:
        return tuple(Due(unit, want.space_id, *chunk) for chunk in _dates(want.grid, start_cell, end_cell))
    dues, day = [], local_day(tables, want.space_id, start_cell)
    while start_cell < end_cell:
        midnight = min(end_cell, day_start(offsets, day + 1))
        if start_cell < midnight:
            dues.append(Due(unit, want.space_id, day, start_cell, midnight))
        start_cell, day = max(start_cell, midnight), day + 1
    tables.meter.charge(3 * len(dues))
    return tuple(dues)


def local_day(tables: Tables, space_id: str, cell: int) -> int:
    """Return the ordinal of a space's local date at a cell, or of the UTC date if the space has no stored offsets."""
    offsets = _offsets_of(tables, space_id)
    return EPOCH_DAY + (cell + (offset_at(offsets, cell) if offsets else 0)) // CELLS_PER_DAY


def _offsets_of(tables: Tables, space_id: str) -> Offsets:
    space = tables.spaces.by_id.get(space_id)
    history = space and tables.zone_data.get(space.timezone)
    return history[-1].offsets if history else ()


def approved_dues(tables: Tables, booking: Booking) -> Dues:
    """Return the dues for the approved time of a live booking."""
    payment = tables.passes.payments.get(booking.id)
    if payment is None:
        return ()
    return payment.dues if booking.status == "confirmed" else payment.approved_dues


@lru_cache(maxsize=4096)  # The function is pure, so caching cannot make nodes diverge.
def _dates(grid: DayGrid, start: int, end: int) -> tuple[tuple[int, int, int], ...]:
    """Split a cell range at local midnights, and return `(date ordinal, start cell, end cell)` for each part.

    The grid's week begins at a local midnight, which is nearer to its own Monday in
    UTC than to any other Monday. Other midnights are a whole number of days from the week's boundaries, except after a clock
    change; in that case, the edge of an opening window locates the midnight.
    """
    monday, next_monday = grid.week
    if monday >= next_monday:  # The grid has no week, so use UTC dates.
        monday = _FIRST_MONDAY * CELLS_PER_DAY
        next_monday = monday + DAYS_OF_WEEK * CELLS_PER_DAY
    week = (monday // CELLS_PER_DAY - _FIRST_MONDAY + DAYS_OF_WEEK // 2) // DAYS_OF_WEEK
    monday_ordinal = EPOCH_DAY + _FIRST_MONDAY + week * DAYS_OF_WEEK

    def midnight(days: int) -> int:
        later = days - DAYS_OF_WEEK
        cell = monday + days * CELLS_PER_DAY if later < 0 else next_monday + later * CELLS_PER_DAY
        edges = [
            edge
            for first, count in grid.windows
            if count > 1 and first < cell < (last := first + count * grid.slot_cells)
            for edge in (first, last)
        ]
        return next((edge for edge in edges if abs(edge - cell) <= _CLOCK_CHANGE_CELLS), cell)

    chunks = []
    for days in range((start - monday) // CELLS_PER_DAY - 1, (end - monday) // CELLS_PER_DAY + 2):
        first, last = max(start, midnight(days)), min(end, midnight(days + 1))
        if first < last:
            chunks.append((monday_ordinal + days, first, last))
    return tuple(chunks)
