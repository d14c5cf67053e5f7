"""The limits on attendee lists, and each organiser's share of those limits.

A list counts until it is deleted, even if its meeting is cancelled.

A blocked organiser keeps their meetings, since a block can be lifted, but those meetings stop counting against other
organisers. The discount is capped at the limit itself, so that the lists stay bounded however many accounts are blocked.

An import is done by an administrator, so its `organiser_id` is None and no share applies.
"""

from deskraft.statemachine import gates
from deskraft.statemachine.limits import (
    ATTENDEE_SHARE,
    MAX_ATTENDEES_IN_ALL,
    MAX_MEETINGS_PER_MEMBER,
    MEETING_SHARE,
)
from deskraft.statemachine.shares import exceeds_share
from deskraft.statemachine.store.tables import Tables


def can_list_member(tables: Tables, organiser_id: str | None, user_id: str, lists: int) -> bool:
    """Return whether a member may be added to `lists` more attendee lists."""
    meetings, limit = tables.meetings, MAX_MEETINGS_PER_MEMBER
    total = meetings.lists_with(user_id) + lists
    if tables.version < gates.MEETING_SHARES:
        return total <= limit
    total -= min(limit, meetings.blocked_usage.lists.get(user_id, 0))
    if organiser_id is None:
        return total <= limit
    own = meetings.usage[organiser_id].lists.get(user_id, 0) if organiser_id in meetings.usage else 0
    return not exceeds_share(own + lists, total, limit, MEETING_SHARE)


def can_add_attendees(tables: Tables, organiser_id: str | None, attendees: int) -> bool:
    """Return whether `attendees` more attendees fit within the global limit and the organiser's share."""
    meetings, limit = tables.meetings, MAX_ATTENDEES_IN_ALL
    total = meetings.attendees + attendees
    if tables.version < gates.MEETING_SHARES:
        return total <= limit
    total -= min(limit, meetings.blocked_usage.attendees)
    if organiser_id is None:
        return total <= limit
    own = meetings.usage[organiser_id].attendees if organiser_id in meetings.usage else 0
    return not exceeds_share(own + attendees, total, limit, ATTENDEE_SHARE)
