"""Encodes each event once in its full form and once in its public form.

`EventEncoder` caches the newest events, so that ten thousand streams share one copy. The cache is bounded,
and no decision depends on it.
"""

from __future__ import annotations

import msgspec
from msgspec import Struct

from deskraft.api.core.views.hidden_zones import HiddenZones
from deskraft.api.delivery.events.hidden_seats import without_hidden
from deskraft.node.delivery.cloudevents import PublicEvent, cloud_event, place_text, seen_by, to_public_event
from deskraft.statemachine.event_log import EventLog, EventPosition, LoggedEvent

MAX_REMEMBERED_EVENTS = 4_096  # beyond it: events are encoded again

_encode = msgspec.json.Encoder().encode


class EventFilter(Struct, frozen=True):
    """A reader's filter and identity; an empty `user_id` is anonymous. Empty `spaces` and `types`: all."""

    user_id: str = ""
    administrator: bool = False
    staff_of: tuple[str, ...] = ()
    spaces: tuple[str, ...] = ()
    types: tuple[str, ...] = ()
    group_ids: tuple[str, ...] = ()  # the reader's; a stream looks them up for each event of a group

    def wants(self, public_event: PublicEvent, kind: str) -> bool:
        """Whether an event that the reader sees under the type `kind` is among what was asked for."""
        if self.spaces and not any(space in self.spaces for space in public_event.spaces):
            return False
        return not self.types or any(kind == each or kind.startswith(f"{each}.") for each in self.types)


class EncodedEvent:
    """An event, its position, and its lazily encoded forms."""

    __slots__ = ("_cluster", "_full", "_public", "event", "place", "public_event")

    def __init__(self, cluster: str, logged: LoggedEvent) -> None:
        self._cluster = cluster
        self.place: EventPosition = (logged[0], logged[1])
        self.event = logged[2]
        self.public_event = to_public_event(logged[2])
        self._full = b""
        self._public = b""

    def text(self, view: EventFilter, hidden: HiddenZones | None = None) -> bytes:
        """The CloudEvent as the reader sees it, or nothing when there is nothing to see or it was not asked for."""
        public_event = self.public_event
        seen = seen_by(
            public_event,
            view.user_id,
            administrator=view.administrator,
            staff_of=view.staff_of,
            group_ids=view.group_ids,
        )
        if seen is None or not view.wants(public_event, seen.type):
            return b""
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
        """The same as a server-sent event (WHATWG HTML, 9.2): `id` first, so that a cut after it loses nothing."""
        text = self.text(view, hidden)
        return b"id: %s\ndata: %s\n\n" % (place_text(self.place).encode(), text) if text else b""


class EventEncoder:
    """Encodes events, and caches two generations of at most MAX_REMEMBERED_EVENTS each."""

    def __init__(self, cluster: str) -> None:
        self._cluster = cluster
        self._young: dict[EventPosition, EncodedEvent] = {}
        self._old: dict[EventPosition, EncodedEvent] = {}

    def after(self, feed: EventLog, place: EventPosition, limit: int) -> list[EncodedEvent]:
        """The next events after a position."""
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
        """Up to `limit` encoded events after a position, scanning about `examined` at most; and the position reached."""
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
        if encoded is None or encoded.event is not logged[2]:  # an erasure has put another event there
            encoded = EncodedEvent(self._cluster, logged)
        if len(self._young) >= MAX_REMEMBERED_EVENTS:
            self._old, self._young = self._young, {}
        self._young[place] = encoded
        return encoded
