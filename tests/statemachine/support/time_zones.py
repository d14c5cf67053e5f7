"""Gives a world's space new time zone data, and reads its bookings' local times."""

from deskraft.statemachine.booking.bookings.model import Alternative
from deskraft.statemachine.booking.series.model import BookSeries, SeriesPlan
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.closing import EPOCH_DAY, offset_at
from deskraft.statemachine.spaces.time_zones.model import BookingShifted, NoteZoneData
from scripts.tools.model.builders import HOUR, TODAY

TOMORROW = (TODAY + 1) * CELLS_PER_DAY


def at(hour, day=1):
    """Return the cell of an hour in UTC, `day` days from today."""
    return (TODAY + day) * CELLS_PER_DAY + hour * HOUR


def offsets(hours):
    """Return the offsets of a zone that is UTC today, and `hours` ahead of UTC from tomorrow on."""
    return ((0, 0), (TOMORROW, hours * HOUR)) if hours else ((0, 0),)


def offer(world, hours, release=""):
    """Offer data to the log as a node does, and return the outcome's code."""
    return world.do(NoteZoneData(world.state.spaces.by_id["hq"].timezone, offsets(hours), release)).code


def records(world):
    return world.state.zone_data[world.state.spaces.by_id["hq"].timezone]


def local_hour(world, cell):
    return (cell + offset_at(records(world)[-1].offsets, cell)) % CELLS_PER_DAY / HOUR


def local_hours(world):
    """Return the local hour at which each booking starts, by booking id."""
    return {
        booking.id: local_hour(world, booking.start_cell) for booking in world.state.bookings.by_id.values()
    }


def events_of(world, kind):
    return [event for _, _, event in world.state.feed.after((0, 0), 100_000) if isinstance(event, kind)]


def told(world):
    """Return the booking and the recipient of each notice that a booking could not move."""
    return [(event.booking.id, event.user_id) for event in events_of(world, BookingShifted)]


def book_series(world, name, seat, hour, days=3):
    """Book a seat for Ann at an hour in UTC, on each of the next days."""
    items = tuple(world.booking(f"{name}{day}", seat, at(hour, day)) for day in range(1, days + 1))
    dates = tuple(EPOCH_DAY + TODAY + day for day in range(1, days + 1))
    plan = SeriesPlan("FREQ=DAILY", Alternative("hq", seat, at(hour), at(hour + 1)), dates)
    assert world.do(BookSeries(name, plan.rule, True, items, plan=plan), session="s-ann").ok
