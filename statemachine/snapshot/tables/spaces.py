"""The snapshot tables of spaces, their seats, rules, floor plans and time zones."""

from itertools import chain

from deskraft.statemachine.snapshot.frames import require
from deskraft.statemachine.snapshot.personal_data import ACTS_ON_OTHERS, NOT_PERSONAL, Erasure, PersonalData
from deskraft.statemachine.snapshot.tables.registry import table
from deskraft.statemachine.spaces.inventory.model import NeverBooked
from deskraft.statemachine.spaces.kiosks.model import Kiosk
from deskraft.statemachine.spaces.pictures.model import FloorPicture, PicturePart
from deskraft.statemachine.spaces.spaces.model import (
    PendingChange,
    SeatDetails,
    Space,
    SpaceRules,
    named_groups,
)
from deskraft.statemachine.spaces.time_zones.model import ZoneData, ZoneShift
from deskraft.statemachine.store.frozen_view import listed, nested, one_by_one
from deskraft.statemachine.store.tables import Tables


@table("spaces", Space, lambda tables, _: one_by_one(tables.spaces.by_id.values()), NOT_PERSONAL)
def _load_space(tables: Tables, space: Space) -> None:
    require(space.id not in tables.spaces.by_id, "duplicate space")
    tables.put_space(space)


@table("space_rules", SpaceRules, lambda tables, _: one_by_one(tables.spaces.rules.values()), NOT_PERSONAL)
def _load_space_rules(tables: Tables, rules: SpaceRules) -> None:
    require(rules.space_id not in tables.spaces.rules, "duplicate space rules")
    require(rules.space_id in tables.spaces.by_id, "rules for an unknown space")
    require(named_groups(rules) <= tables.accounts.groups.keys(), "rules for an unknown group")
    tables.spaces.put_rules(rules)


@table(
    "seat_details", SeatDetails, lambda tables, _: listed(tables.spaces.seat_details.values()), NOT_PERSONAL
)
def _load_seat_details(tables: Tables, details: SeatDetails) -> None:
    require(tables.spaces.details_of(details.space_id, details.seat_id) is None, "duplicate seat details")
    require(details.space_id in tables.spaces.by_id, "seat details for an unknown space")
    is_listed = any(seat.id == details.seat_id for seat in tables.spaces.by_id[details.space_id].seats)
    require(is_listed != details.retired, "details for an unknown seat")
    tables.put_seat_details(details)


@table(
    "never_booked",
    NeverBooked,
    lambda tables, _: one_by_one(tables.never_booked.by_space.values()),
    NOT_PERSONAL,
)
def _load_never_booked(tables: Tables, row: NeverBooked) -> None:
    require(row.space_id in tables.spaces.by_id, "unbooked seats for an unknown space")
    require(row.space_id not in tables.never_booked.by_space, "duplicate list of unbooked seats")
    require(set(row.seat_ids) <= set(tables.occupancy.seat_ids(row.space_id)), "unknown unbooked seat")
    tables.never_booked.put(row)


@table("kiosks", Kiosk, lambda tables, _: nested(tables.spaces.kiosks), NOT_PERSONAL)
def _load_kiosk(tables: Tables, kiosk: Kiosk) -> None:
    require(kiosk.id not in tables.spaces.kiosks.get(kiosk.space_id, {}), "duplicate kiosk")
    require(kiosk.secret_hash not in tables.spaces.kiosks_by_hash, "duplicate kiosk secret")
    require(kiosk.space_id in tables.spaces.by_id, "kiosk for an unknown space")
    tables.spaces.add_kiosk(kiosk)


@table(
    "picture_parts",
    PicturePart,
    lambda tables, _: one_by_one(tables.spaces.picture_parts.values()),
    NOT_PERSONAL,
)
def _load_picture_part(tables: Tables, part: PicturePart) -> None:
    require(part.id not in tables.spaces.picture_parts, "duplicate image part")
    tables.spaces.put_picture_part(part)


@table(
    "pictures",
    FloorPicture,
    lambda tables, _: one_by_one(
        chain.from_iterable(by_floor.values() for by_floor in tables.spaces.pictures.values())
    ),
    NOT_PERSONAL,
)
def _load_picture(tables: Tables, picture: FloorPicture) -> None:
    require(
        picture.floor not in tables.spaces.pictures.get(picture.space_id, {}), "duplicate floor plan image"
    )
    require(picture.space_id in tables.spaces.by_id, "floor plan image for an unknown space")
    require(tables.spaces.picture_parts.keys() >= set(picture.parts), "floor plan image with missing parts")
    tables.spaces.put_picture(picture)


@table(
    "pending_changes",
    PendingChange,
    lambda tables, _: one_by_one(tables.pending_changes.by_revision.values()),
    PersonalData("who closed a space, and the reason that they typed", Erasure.ANONYMISED, ACTS_ON_OTHERS),
)
def _load_pending_change(tables: Tables, change: PendingChange) -> None:
    require(change.revision not in tables.pending_changes.by_revision, "duplicate pending change")
    tables.pending_changes.put(change)


@table(
    "zone_data",
    ZoneData,
    lambda tables, _: one_by_one(
        [data for zone_versions in tables.zone_data.values() for data in zone_versions]
    ),
    NOT_PERSONAL,
)
def _load_zone_data(tables: Tables, data: ZoneData) -> None:
    tables.zone_data[data.zone] = (*tables.zone_data.get(data.zone, ()), data)


@table(
    "zone_shifts", ZoneShift, lambda tables, _: one_by_one(tables.zone_shifts.by_zone.values()), NOT_PERSONAL
)
def _load_zone_shift(tables: Tables, shift: ZoneShift) -> None:
    require(shift.zone not in tables.zone_shifts.by_zone, "duplicate move of a time zone's bookings")
    require(len(tables.zone_data.get(shift.zone, ())) > 1, "move of bookings without new time zone data")
    tables.zone_shifts.put(shift)
