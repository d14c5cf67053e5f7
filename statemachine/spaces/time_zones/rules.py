"""Keeps the time zone data from which all nodes resolve local times (`node/time_zones.py`).

Only data of a newer release replaces a zone's data, so nodes with different databases cannot overwrite each
other. Bookings are stored as instants, so `shifting.py` then moves them back to their local times. Fixed
desks are stored as local dates, and follow the new data at once.
"""

import re

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.booking.assignments import ending as assignments
from deskraft.statemachine.limits import MAX_ZONE_DATA_KEPT
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.spaces.spaces.closing import are_offsets_valid
from deskraft.statemachine.spaces.spaces.model import Offsets, SpaceRevised, SpaceRules
from deskraft.statemachine.spaces.time_zones import shifting
from deskraft.statemachine.spaces.time_zones.model import NoteZoneData, ZoneData, ZoneShift
from deskraft.statemachine.store.last_changes import SPACES
from deskraft.statemachine.store.tables import ApplyContext, Tables

# A release of the time zone database, or nothing. Such names sort in order of release: 2026z precedes 2026za.
_RELEASE = re.compile(r"([0-9]{4}[a-z]{1,8})?")


@rule(NoteZoneData, session=False, grows=False)
def note_zone_data(tables: Tables, context: ApplyContext, _: Envelope, command: NoteZoneData) -> Outcome:
    """Adopt a node's offsets if the log lacks the zone or has older data, and start moving the zone's
    bookings.

    Data with a release is newer than data without one. Before rules version 11, any other data is adopted,
    and no booking moves.
    """
    zone, offsets = command.zone, command.offsets
    zones = {space.timezone for space in tables.spaces.by_id.values()}
    if zone not in zones or not are_offsets_valid(offsets) or not _RELEASE.fullmatch(command.release):
        return context.refuse("malformed")
    history = tables.zone_data.get(zone, ())
    position = len(context.events)
    if not history or (tables.version < gates.ZONE_DATA_MOVES_BOOKINGS and history[-1].offsets != offsets):
        _adopt(tables, context, command)
        position = len(context.events)
    elif history[-1].release >= command.release:
        pass
    elif history[-1].offsets == offsets:
        latest = replace(history[-1], release=command.release)
        tables.zone_data = tables.zone_data | {zone: (*history[:-1], latest)}
    elif zone in tables.zone_shifts.by_zone or shifting.has_unfinished_change(tables, zone):
        return context.refuse("busy")
    else:
        _adopt(tables, context, command)
        _begin_shift(tables, context, zone)
    return Outcome("ok", context.index, position)


def _adopt(tables: Tables, context: ApplyContext, command: NoteZoneData) -> None:
    record_offsets(tables, context, command.zone, command.offsets, command.release)
    space_ids = [
        space_id
        for space_id in tables.assignments.zones
        if tables.spaces.by_id[space_id].timezone == command.zone
    ]
    assignments.follow_zone(tables, context, space_ids, command.offsets)


def _begin_shift(tables: Tables, context: ApplyContext, zone: str) -> None:
    """Schedule the moves, and revise the zone's spaces, so that times from the old data are refused."""
    spaces = [tables.spaces.by_id[space_id] for space_id in shifting.space_ids_in(tables, zone)]
    revisions = tuple((space.id, space.revision) for space in spaces if space.id in tables.waitlist.queues)
    now_ms = context.now_ms
    tables.zone_shifts.put(
        ZoneShift(zone, False, context.revision, at_ms=now_ms, due_ms=now_ms, space_revisions=revisions)
    )
    for space in spaces:
        revised = replace(space, revision=context.revision)
        tables.spaces.put(revised)
        context.record(
            SpaceRevised(revised, tables.spaces.rules.get(space.id) or SpaceRules(space.id), "", now_ms)
        )


def record_offsets(
    tables: Tables, context: ApplyContext, zone: str, offsets: Offsets, release: str = ""
) -> None:
    """Append these offsets to a time zone's history, and delete the data of time zones that no space uses."""
    revision = context.revision if tables.version >= gates.ZONE_DATA_MOVES_BOOKINGS else ""
    record = ZoneData(zone, offsets, context.now_ms, release, revision)
    history = (*tables.zone_data.get(zone, ()), record)[-MAX_ZONE_DATA_KEPT:]
    in_use = {space.timezone for space in tables.spaces.by_id.values()} | tables.zone_shifts.by_zone.keys()
    tables.zone_data = {name: data for name, data in tables.zone_data.items() if name in in_use} | {
        zone: history
    }
    tables.changes.note(SPACES)


def move_shifted_bookings(tables: Tables, context: ApplyContext) -> None:
    """Schedule the move of the bookings that new data shifted under earlier rules versions."""
    for zone, history in tables.zone_data.items():
        if len(history) > 1:
            now_ms = context.now_ms
            tables.zone_shifts.put(ZoneShift(zone, True, context.revision, at_ms=now_ms, due_ms=now_ms))
