"""Bulk changes of seats and deletion of seats and spaces: records, commands and events."""

from deskraft.statemachine.record import Record
from deskraft.statemachine.spaces.spaces.model import ChangeConsent, SeatDetails, ZoneRenaming


class NeverBooked(Record, frozen=True):
    """The sorted ids of a space's seats that were never booked. Empty `seat_ids` means that no seat of the space was ever booked."""

    space_id: str
    seat_ids: tuple[str, ...] = ()


class ChangeSeats(Record, frozen=True, tag=250):
    """Add, change, retire and delete seats of a space atomically, based on its revision `base_revision`. This command cannot add outages."""

    space_id: str
    base_revision: str
    added: tuple[SeatDetails, ...]
    changed: tuple[SeatDetails, ...]
    deleted: tuple[str, ...]
    consent: ChangeConsent
    renaming: ZoneRenaming | None = None


class DeleteSpace(Record, frozen=True, tag=251):
    """Delete a space that was never booked, with its seats and settings."""

    space_id: str
    base_revision: str


class SeatDeleted(Record, frozen=True, tag="seat-deleted"):
    """An administrator deleted a seat that was never booked. `revision` is the space's new revision."""

    space_id: str
    seat_id: str
    zone: str
    revision: str
    by_user_id: str
    at_ms: int


class SpaceDeleted(Record, frozen=True, tag="space-deleted"):
    """An administrator deleted a space that was never booked."""

    space_id: str
    by_user_id: str
    at_ms: int


InventoryCommand = ChangeSeats | DeleteSpace
InventoryEvent = SeatDeleted | SpaceDeleted
