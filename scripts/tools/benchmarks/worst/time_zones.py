"""Worst cases of new time zone data, which moves every booking and waitlist entry of the office."""

from msgspec.structs import replace

from deskraft.statemachine import limits
from deskraft.statemachine.booking.approval.held_places import place_of
from deskraft.statemachine.booking.rooms.model import SeriesCalendar
from deskraft.statemachine.booking.series.model import Series
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import Offsets
from deskraft.statemachine.spaces.time_zones.model import NoteZoneData, ZoneData, ZoneShift
from deskraft.statemachine.store.timers import SHIFT_DUE
from scripts.tools.benchmarks.worst.office import MEMBER, REVISION, SPACE, Office, cell
from scripts.tools.benchmarks.worst.registry import command, timer
from scripts.tools.model.builders import HOUR

MANY_SERIES = 20_000


def _offsets(hours: int, edition: int = 0) -> Offsets:
    """Return the longest list of offsets that ends `hours` ahead of UTC from tomorrow on."""
    seasons = (
        (number * CELLS_PER_DAY, (number + edition) % 24) for number in range(limits.MAX_ZONE_OFFSETS - 2)
    )
    return (*seasons, (cell(-2), 0), (cell(0), hours * HOUR))


def _record(office: Office, zone: str, *hours: int) -> None:
    """Fill a zone's history. Its last records have these offsets, and are newer than the office's bookings."""
    older = [
        ZoneData(zone, _offsets(0, edition), 0) for edition in range(limits.MAX_ZONE_DATA_KEPT - len(hours))
    ]
    newer = [ZoneData(zone, _offsets(ahead), office.now_ms + 1) for ahead in hours]
    office.state.zone_data[zone] = (*older, *newer)
    office.now_ms += 2


@command(NoteZoneData, "moves every booking")
def _new_data(office: Office) -> Command:
    _record(office, office.space.timezone)
    return NoteZoneData(office.space.timezone, _offsets(-1), "2027b")


@command(NoteZoneData, "revises every space")
def _many_spaces(office: Office) -> Command:
    office.state.put_space(replace(office.space, id="last", timezone="Europe/Berlin"))
    _record(office, "Europe/Berlin")
    return NoteZoneData("Europe/Berlin", _offsets(1), "2027b")


@timer(SHIFT_DUE, "the upgrade finds bookings that cannot move back")
def _stuck(office: Office) -> None:
    state, zone = office.state, office.space.timezone
    pattern = place_of(office.held[MEMBER][0])
    for number in range(office.size.table(MANY_SERIES)):
        name, user_id = f"moved{number}", office.people[number % len(office.people)]
        state.series.add(Series(name, user_id, "FREQ=DAILY", (), office.now_ms, REVISION))
        state.series.calendars[name] = SeriesCalendar(name, zone, pattern, includes_owner=True)
    _record(office, zone, 1)
    for seat in range(len(state.spaces.by_id[SPACE].seats)):
        office.add_booking(office.people[seat % len(office.people)], seat, cell(0, -1))
    state.zone_shifts.put(ZoneShift(zone, True, f"{state.index}.0", office.now_ms, office.now_ms))
