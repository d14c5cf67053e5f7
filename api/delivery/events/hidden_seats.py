"""Removes the seats of hidden zones from what a reader sees of other people's events."""

from __future__ import annotations

from deskraft.api.core.views.hidden_zones import HiddenZones
from deskraft.node.delivery.cloudevents import SEAT_STATE, Data, PublicEvent, Seen, seat_states

_COLLEAGUE_BOOKED = "deskraft.user.colleague-booked"


def without_hidden(seen: PublicEvent | Seen, hidden: HiddenZones) -> PublicEvent | Seen | None:
    """The same object if it names no hidden seat; else a copy without them, or None if nothing is left."""
    data = seen.data
    if isinstance(seen, PublicEvent):  # the reader's own, but for a colleague's booking
        return None if seen.type == _COLLEAGUE_BOOKED and _names_hidden(data, hidden) else seen
    if seen.type == SEAT_STATE:
        places = [each for each in data["places"] if not _names_hidden(each, hidden)]
        if len(places) == len(data["places"]):
            return seen
        return seat_states(*places) if places else None
    if "seats" in data:
        seats = [each for each in data["seats"] if not hidden.has_seat(data["space_id"], each["id"])]
        if len(seats) == len(data["seats"]):
            return seen
        return Seen(seen.type, seen.subject, {**data, "seats": seats})
    return None if "seat_id" in data and _names_hidden(data, hidden) else seen


def _names_hidden(data: Data, hidden: HiddenZones) -> bool:
    space_id = data["space_id"]
    return hidden.has_seat(space_id, data["seat_id"]) or (space_id, data.get("zone")) in hidden.zones
