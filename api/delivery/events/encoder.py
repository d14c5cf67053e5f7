"""Encodes each event at most once in its full form and once in its public form.

`EventEncoder` caches the newest events, so that ten thousand streams share one copy. The cache is bounded and affects only performance.
"""

import msgspec
from msgspec import Struct

from deskraft.api.core.views.hidden_zones import HiddenZones
from deskraft.api.delivery.events.hidden_seats import without_hidden
from deskraft.node.delivery.cloudevents import PublicEvent, cloud_event, place_text, seen_by, to_public_event
from deskraft.node.replica import Replica
from deskraft.statemachine.delivery.notifications.bursts import may_see_booking
from deskraft.statemachine.delivery.notifications.model import ColleagueBooked
from deskraft.statemachine.event_log import EventLog, EventPosition, LoggedEvent

MAX_REMEMBERED_EVENTS = 4_096  # Size of one cache generation. Evicted events are encoded again when needed.

_encode = msgspec.json.Encoder().encode


class EventFilter(Struct, frozen=True):
    """A subscriber's identity and event filter. An empty `user_id` is anonymous; empty `spaces` or `types` match everything."""

    user_id: str = ""
    administrator: bool = False
    staff_of: tuple[str, ...] = ()
    spaces: tuple[str, ...] = ()
    types: tuple[str, ...] = ()
    # The subscriber's groups. A stream looks them up again for each group event.
    group_ids: tuple[str, ...] = ()
    by_token: bool = False

    def wants(self, public_event: PublicEvent, kind: str) -> bool:
        """Return whether the event matches the space and type filters. `kind` is the event type as this subscriber sees it."""
        if self.spaces and not any(space in self.spaces for space in public_event.spaces):
            return False
        return not self.types or any(kind == prefix or kind.startswith(f"{prefix}.") for prefix in self.types)


class EncodedEvent:
    """An event with its feed position and its lazily encoded full and public forms."""

    __slots__ = ("_cluster", "_full", "_public", "_replica", "event", "place", "public_event")

    def __init__(self, cluster: str, replica: Replica, logged: LoggedEvent) -> None:
        self._replica = replica
        self._cluster = cluster
        self.place: EventPosition = (logged[0], logged[1])
        self.event = logged[2]
        self.public_event = to_public_event(logged[2])
        self._full = b""
        self._public = b""

    def text(self, view: EventFilter, hidden: HiddenZones | None = None) -> bytes:
        """Return the CloudEvent JSON for this subscriber, or empty bytes if the event is hidden from them or filtered out."""
        public_event = self.public_event
        seen = seen_by(
            public_event,
            view.user_id,
            administrator=view.administrator,
            staff_of=view.staff_of,
            group_ids=view.group_ids,
            by_token=view.by_token,
        )
        if seen is None or not view.wants(public_event, seen.type):
            return b""
        if isinstance(self.event, ColleagueBooked) and not (
            view.administrator or may_see_booking(self._replica.state, view.user_id, self.event.booking)
        ):
            return b""  # The colleague has since stopped showing where they sit.
        if hidden is not None and hidden.zones and (shown := without_hidden(seen, hidden)) is not seen:
            return (
                b"" if shown is None else _encode(cloud_event(self._cluster, self.place, public_event, shown))
            )
        if seen is public_event:
            self._full = self._full or _encode(cloud_event(self._cluster, self.place, public_event, seen))
            return self._full
        self._public = self._public or _encode(cloud_event(self._cluster, self.place, public_event, seen))
        return self._public

    def message(self, view: EventFilter, hidden: HiddenZones | None = None) -> bytes:
        """Return the event as a server-sent event (WHATWG HTML, 9.2), or empty bytes if the subscriber does not receive it. The
        `id` field comes first, so a disconnect after it loses nothing.
        """
        text = self.text(view, hidden)
        return b"id: %s\ndata: %s\n\n" % (place_text(self.place).encode(), text) if text else b""


class EventEncoder:
    """Encodes events, and caches two generations of at most MAX_REMEMBERED_EVENTS each."""

    def __init__(self, cluster: str, replica: Replica) -> None:
        self._replica = replica
        self._cluster = cluster
        self._young: dict[EventPosition, EncodedEvent] = {}
        self._old: dict[EventPosition, EncodedEvent] = {}

    def after(self, feed: EventLog, place: EventPosition, limit: int) -> list[EncodedEvent]:
        """Return up to `limit` events that follow the given feed position."""
        return [self._encoded_event(logged) for logged in feed.after(place, limit)]

    def page(
        self,
        feed: EventLog,
        place: EventPosition,
        view: EventFilter,
        limit: int,
        examined: int,
        hidden: HiddenZones | None = None,
    ) -> tuple[list[bytes], EventPosition]:
        """Return up to `limit` encoded events after `place`, and the position reached. At most `examined` events are scanned."""
        texts: list[bytes] = []
        while len(texts) < limit and examined > 0:
            encoded_events = self.after(feed, place, min(limit, examined))
            if not encoded_events:
                break
            examined -= len(encoded_events)
            for encoded in encoded_events:
                place = encoded.place
                if text := encoded.text(view, hidden):
                    texts.append(text)
                    if len(texts) == limit:
                        break
        return texts, place

    def _encoded_event(self, logged: LoggedEvent) -> EncodedEvent:
        place = (logged[0], logged[1])
        encoded = self._young.get(place)
        if encoded is not None and encoded.event is logged[2]:
            return encoded
        encoded = self._old.get(place)
        # The cached entry is stale if a user erasure has replaced the event at this position.
        if encoded is None or encoded.event is not logged[2]:
            encoded = EncodedEvent(self._cluster, self._replica, logged)
        if len(self._young) >= MAX_REMEMBERED_EVENTS:
            self._old, self._young = self._young, {}
        self._young[place] = encoded
        return encoded
