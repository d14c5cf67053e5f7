"""Request bodies for the webhook endpoints."""

from typing import Annotated, Literal

from msgspec import UNSET, Meta, UnsetType

from deskraft.api.core.routing.bodies import Body
from deskraft.api.spaces.spaces.schemas import SpaceId
from deskraft.node.delivery.transports.ssrf_guard import MAX_URL_CHARACTERS
from deskraft.statemachine.limits import MAX_OVERLAP_MS, MAX_WEBHOOK_TYPES

MAX_DESCRIPTION_CHARACTERS = 200
MAX_OVERLAP_HOURS = MAX_OVERLAP_MS // 3_600_000
DEFAULT_OVERLAP_HOURS = 24

Url = Annotated[
    str,
    Meta(
        min_length=1,
        max_length=MAX_URL_CHARACTERS,
        description="http or https, without a password; its address has to be public, or allowed by the operator.",
        examples=["https://example.org/hooks/deskraft"],
    ),
]
Description = Annotated[str, Meta(max_length=MAX_DESCRIPTION_CHARACTERS)]
EventType = Annotated[
    str,
    Meta(
        max_length=64,
        pattern=r"^deskraft\.[a-z]+(-[a-z]+)*(\.[a-z]+(-[a-z]+)*)*$",
        description="An event type, or a prefix of types that ends before a dot.",
        examples=["deskraft.booking", "deskraft.booking.confirmed"],
    ),
]
EventTypes = Annotated[
    tuple[EventType, ...],
    Meta(max_length=MAX_WEBHOOK_TYPES, description="The event types to deliver; if empty, all types."),
]
SpaceIds = Annotated[
    tuple[SpaceId, ...],
    Meta(max_length=MAX_WEBHOOK_TYPES, description="Only events of these spaces; if empty, all events."),
]


class NewWebhookBody(Body, frozen=True, omit_defaults=True):
    """A new webhook: its destination and event filters."""

    url: Url
    description: Description = ""
    types: EventTypes = ()
    space_ids: SpaceIds = ()
    chat: Annotated[
        Literal["slack", "mattermost", "teams", "telegram"] | None,
        Meta(
            description="Send lines of text to an incoming webhook of this chat, instead of events. They contain no names."
        ),
    ] = None
    language: Annotated[Literal["en", "ru"], Meta(description="The language of chat messages.")] = "en"


class WebhookChangeBody(Body, frozen=True, omit_defaults=True):
    """Changes to a webhook; `state` must be sent on its own."""

    url: Url | UnsetType = UNSET
    description: Description | UnsetType = UNSET
    types: EventTypes | UnsetType = UNSET
    space_ids: SpaceIds | UnsetType = UNSET
    state: Annotated[
        Literal["active", "paused"] | UnsetType,
        Meta(description="`active` also re-enables a `disabled` webhook."),
    ] = UNSET


class RotateBody(Body, frozen=True, omit_defaults=True):
    """How long deliveries are also signed with the old secret after a rotation."""

    overlap_hours: Annotated[
        int,
        Meta(
            ge=0,
            le=MAX_OVERLAP_HOURS,
            description="How many hours the old secret stays valid; 0 revokes it at once.",
        ),
    ] = DEFAULT_OVERLAP_HOURS
