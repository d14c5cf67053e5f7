"""Response types of the paginated event feed and the user's inbox."""

from typing import Any

from msgspec import Struct

from deskraft.wire.fields import Instant


class CloudEventView(Struct, frozen=True):
    """A CloudEvent 1.0. Its `id` is `index.position`; `data` depends on its `type` (docs/integrating/events.md)."""

    specversion: str
    id: str
    source: str
    type: str
    subject: str
    time: str
    datacontenttype: str
    data: dict[str, Any]


class EventsView(Struct, frozen=True):
    """A page of the feed. `next` is null if there are no newer events yet; poll later with `after` set to `position`.

    `reset` means that the requested events are no longer retained, and the page begins with the oldest retained event.
    """

    items: list[CloudEventView]
    next: str | None
    position: str
    reset: bool


class InboxItemView(Struct, frozen=True):
    """An event about the user. `title` is the booking's; `name` is the attendee who declined, or the colleague who booked."""

    id: str
    type: str
    time: Instant
    data: dict[str, Any]
    title: str | None
    name: str | None


class InboxView(Struct, frozen=True):
    """A user's events up to log entry `index`, newest first. Events up to entry `read_index` are marked as read."""

    items: list[InboxItemView]
    index: int
    read_index: int
