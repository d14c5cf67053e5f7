"""Redacts seats in hidden zones from other users' events before a subscriber receives them."""

from deskraft.api.core.views.hidden_zones import HiddenZones
from deskraft.node.delivery.cloudevents import SEAT_STATE, Data, PublicEvent, Seen, seat_states

_COLLEAGUE_BOOKED = "deskraft.user.colleague-booked"


def without_hidden(seen: PublicEvent | Seen, hidden: HiddenZones) -> PublicEvent | Seen | None:
    """Return the event itself if it mentions no hidden seat. Otherwise return a copy without the hidden seats, or None if nothing remains."""
    data = seen.data
    # A full event is the subscriber's own and needs no redaction, unless it announces a colleague's booking.
    if isinstance(seen, PublicEvent):
        return None if seen.type == _COLLEAGUE_BOOKED and _names_hidden(data, hidden) else seen
    if seen.type == SEAT_STATE:
        places = [place for place in data["places"] if not _names_hidden(place, hidden)]
        if len(places) == len(data["places"]):
            return seen
        return seat_states(*places) if places else None
    if "seats" in data:
        seats = [seat for seat in data["seats"] if not hidden.has_seat(data["space_id"], seat["id"])]
        if len(seats) == len(data["seats"]):
            return seen
        return Seen(seen.type, seen.subject, {**data, "seats": seats})
    return None if "seat_id" in data and _names_hidden(data, hidden) else seen


def _names_hidden(data: Data, hidden: HiddenZones) -> bool:
    space_id = data["space_id"]
    return hidden.has_seat(space_id, data["seat_id"]) or (space_id, data.get("zone")) in hidden.zones
