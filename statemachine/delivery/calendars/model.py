"""The record, commands and events of calendar feeds.

A feed is a secret URL, readable by anyone who has it. The state keeps only a hash of the URL's secret, so neither a snapshot
nor a backup reveals the URL. The node that handles the request derives the secret from the feed's id and the members' shared
key.
"""

from deskraft.statemachine.record import Record


class CalendarFeed(Record, frozen=True, tag="calendar"):
    """A user's calendar feed. It shows the user's own bookings, or the bookings of a space or of one seat."""

    user_id: str
    id: str
    secret_hash: bytes
    created_at_ms: int
    revision: str
    space_id: str = ""  # Empty for a feed of the user's own bookings.
    seat_id: str = ""  # Empty for a feed of all seats in the space.
    names: bool = False  # Show occupants' names, as long as the user is staff of the space.


class OpenCalendar(Record, frozen=True, tag=50):
    """Create a calendar feed for the session's user, replacing their feed for the same target. Only the space's staff may set `names`."""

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
