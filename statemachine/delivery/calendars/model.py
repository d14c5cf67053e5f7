"""A calendar feed: the record, the commands and their events.

A feed is an address that anybody may read who knows it. The state keeps a hash of the secret in the address and never the
secret, so neither a snapshot nor a backup gives it away; the node that takes the request makes the secret from the feed's
id and the key that the members share.
"""

from __future__ import annotations

from deskraft.statemachine.record import Record


class CalendarFeed(Record, frozen=True, tag="calendar"):
    """A feed of a user: of their own bookings, or of those of a space or one of its seats."""

    user_id: str
    id: str
    secret_hash: bytes
    created_at_ms: int
    revision: str
    space_id: str = ""  # empty: of the user's own bookings
    seat_id: str = ""  # empty: of all seats
    names: bool = False  # show occupants' names, while the user is staff there


class OpenCalendar(Record, frozen=True, tag=50):
    """Create a feed for the session's user, replacing any for the same target. Names are for staff of the space."""

    feed_id: str
    secret_hash: bytes
    space_id: str = ""
    seat_id: str = ""
    names: bool = False


class CloseCalendar(Record, frozen=True, tag=51):
    """Revoke a feed of the session's user, if it exists."""

    feed_id: str


class CalendarOpened(Record, frozen=True, tag="calendar-opened"):
    """A calendar feed was created.

    Its hash is only in the feed's record, because events are copied to other systems.
    """

    user_id: str
    at_ms: int


class CalendarClosed(Record, frozen=True, tag="calendar-closed"):
    """A calendar feed was deleted."""

    user_id: str
    at_ms: int


CalendarCommand = OpenCalendar | CloseCalendar
CalendarEvent = CalendarOpened | CalendarClosed
