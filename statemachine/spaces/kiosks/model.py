"""Kiosks, which are screens at the door: record, commands and events.

A kiosk's key grants read-only access to seat availability. The state stores a hash of the key, as it does for calendar feeds
(`statemachine/delivery/calendars/model.py`).
"""

from deskraft.statemachine.record import Record


class Kiosk(Record, frozen=True, tag="kiosk"):
    """A screen that shows a space, or one of its seats. It belongs to the space, not to its creator."""

    id: str
    space_id: str
    seat_id: str  # Empty if the kiosk shows all seats.
    name: str
    initials: bool  # Whether the kiosk shows the occupants' initials.
    secret_hash: bytes
    created_at_ms: int
    revision: str


class AddKiosk(Record, frozen=True, tag=52):
    """Add a kiosk to a space, as its staff. Only an administrator may enable `initials`."""

    kiosk_id: str
    space_id: str
    seat_id: str
    name: str
    initials: bool
    secret_hash: bytes


class RemoveKiosk(Record, frozen=True, tag=53):
    """Remove a kiosk, if it exists."""

    space_id: str
    kiosk_id: str


class KioskAdded(Record, frozen=True, tag="kiosk-added"):
    """A kiosk was added.

    The hash of its key is stored only in the kiosk's record, because events are copied to other systems.
    """

    kiosk_id: str
    space_id: str
    seat_id: str
    by_user_id: str
    at_ms: int


class KioskRemoved(Record, frozen=True, tag="kiosk-removed"):
    """A kiosk was removed."""

    kiosk_id: str
    space_id: str
    seat_id: str
    by_user_id: str
    at_ms: int


KioskCommand = AddKiosk | RemoveKiosk
KioskEvent = KioskAdded | KioskRemoved
