"""The time zones with which this process resolves local times.

A zone's UTC offsets come from the log (`statemachine/spaces/time_zones`), so all nodes agree on "10:00"
whatever data their hosts have. Only a zone that the log lacks comes from this node's time zone database.

The result of `zone_of` changes when newer data enters the log. So a cache must be keyed by the zone object,
never by the zone's name.
"""

from datetime import UTC, datetime, tzinfo
from functools import lru_cache
from types import SimpleNamespace
from typing import Protocol, cast
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from deskraft.statemachine.record import CELL_SECONDS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import Offsets
from deskraft.statemachine.spaces.time_zones.editions import record_at
from deskraft.statemachine.spaces.time_zones.model import ZoneData
from deskraft.statemachine.state import State
from deskraft.timezone_data import timezone_release, zone_with_offsets

# The bookable years. Within them, all UTC offsets are whole cells.
FIRST_YEAR = 2000
LAST_YEAR = 2100
# Step size for finding offset transitions, which `zoneinfo` does not list. An offset that lasts less than one
# step may be missed.
PROBE_CELLS = 3 * CELLS_PER_DAY
_FIRST_CELL, _END_CELL = (
    int(datetime(year, 1, 1, tzinfo=UTC).timestamp()) // CELL_SECONDS for year in (FIRST_YEAR, LAST_YEAR + 1)
)


class UnknownZoneError(LookupError):
    """Neither the log nor this node's time zone database has a zone."""

    def __init__(self, name: str) -> None:
        super().__init__(
            f"This node's time zone database does not include {name}. Try another node, and update tzdata on this one."
        )


class _HasState(Protocol):
    @property
    def state(self) -> State: ...


# Stands in for the replica of a process that serves none.
_NO_REPLICA = cast("_HasState", SimpleNamespace(state=SimpleNamespace(zone_data={})))


class _Source:
    """The replica whose log has the offsets, and the zones that were built from them."""

    def __init__(self) -> None:
        self.replica = _NO_REPLICA
        self.zones: dict[str, tuple[tuple[ZoneData, ...], ZoneInfo]] = {}


_source = _Source()


def resolve_zones_from(replica: _HasState | None) -> None:
    """Take time zones from this replica's state from now on. A process serves one replica."""
    _source.replica = _NO_REPLICA if replica is None else replica


def zone_of(name: str) -> ZoneInfo:
    """Return the time zone with this IANA name. Raises UnknownZoneError."""
    history = _source.replica.state.zone_data.get(name)
    if not history:
        return own_zone(name)
    built = _source.zones.get(name)
    if built is None or built[0] is not history:
        built = _source.zones[name] = history, _zone_with(name, history[-1].offsets)
    return built[1]


def zone_at(state: State, name: str, at_ms: int, revision: str) -> ZoneInfo:
    """Return a time zone as it was at a change, so that the change's times read as they did then."""
    history = state.zone_data.get(name, ())
    number = max(0, record_at(history, at_ms, revision))
    return _zone_with(name, history[number].offsets) if number < len(history) - 1 else zone_of(name)


@lru_cache(maxsize=512)
def _zone_with(name: str, offsets: Offsets) -> ZoneInfo:
    return zone_with_offsets(name, [(cell * CELL_SECONDS, offset * CELL_SECONDS) for cell, offset in offsets])


def offsets_in_use(name: str) -> Offsets:
    """Return the UTC offsets of `zone_of(name)`. Raises UnknownZoneError."""
    history = _source.replica.state.zone_data.get(name)
    return history[-1].offsets if history else offsets_of(own_zone(name))


@lru_cache(maxsize=512)
def own_zone(name: str) -> ZoneInfo:
    """Return a zone from this node's time zone database. Raises UnknownZoneError."""
    try:
        zone = ZoneInfo.no_cache(name)
    except ZoneInfoNotFoundError, ValueError, OSError:
        raise UnknownZoneError(name) from None
    timezone_release(
        name
    )  # Cache the release now: after an update of the files, it would be that of other data.
    return zone


def own_offsets(name: str) -> Offsets:
    """Return a zone's UTC offsets from this node's time zone database, or () if that lacks the zone."""
    try:
        return offsets_of(own_zone(name))
    except UnknownZoneError:
        return ()


@lru_cache(maxsize=512)
def offsets_of(zone: tzinfo) -> Offsets:
    """Return the zone's UTC offsets and the cells at which they start.

    The first call for a zone takes tens of milliseconds.
    """
    return _offsets_between(zone, _FIRST_CELL, _END_CELL)


def offsets_around(name: str, start_cell: int, end_cell: int) -> Offsets:
    """Return UTC offsets of `zone_of(name)` that are right for the local dates of a range of cells."""
    return _offsets_between(zone_of(name), start_cell - PROBE_CELLS, end_cell + PROBE_CELLS)


def _offsets_between(zone: tzinfo, first_cell: int, end_cell: int) -> Offsets:
    def offset_at(cell: int) -> int:
        offset = datetime.fromtimestamp(cell * CELL_SECONDS, zone).utcoffset()
        return int(offset.total_seconds()) // CELL_SECONDS if offset else 0

    offsets = [(0, offset_at(first_cell))]
    low = first_cell
    while low < end_cell:
        high = low + PROBE_CELLS
        if offset_at(high) != offsets[-1][1]:
            while high - low > 1:
                middle = (low + high) // 2
                low, high = (middle, high) if offset_at(middle) == offsets[-1][1] else (low, middle)
            offsets.append((high, offset_at(high)))
        low = high
    return tuple(offsets)
