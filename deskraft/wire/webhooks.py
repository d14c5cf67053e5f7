"""Webhook views for administrators."""

from typing import Annotated

from msgspec import Meta, Struct

from deskraft.wire.fields import Instant
from deskraft.wire.sinks import SinkState


class WebhookView(Struct, frozen=True):
    """A webhook. `waiting` counts events that await a retry, and `dead_letters` those that have failed permanently.

    `missed` counts events that left the feed before delivery, and `dropped` counts dead letters discarded beyond the limit.
    Deliveries have been failing since `troubled_since`, for the reason `why`.

    `url` is truncated after the host if the session needs step-up authentication. A chat webhook's `url` is also truncated for
    access tokens.
    """

    id: str
    url: str
    description: str
    types: tuple[str, ...]
    space_ids: tuple[str, ...]
    state: SinkState
    created_at: Instant
    told_through: Annotated[str, Meta(description="The id of the last processed event.")]
    delivered: int
    waiting: int
    dead_letters: int
    missed: int
    dropped: int
    troubled_since: Instant | None
    why: str | None
    old_secret_until: Annotated[Instant | None, Meta(description="Until when the old secret also signs.")]
    chat: Annotated[
        str | None, Meta(description="The chat service to which the webhook sends lines of text.")
    ] = None


class WebhookWithSecretView(WebhookView, frozen=True, kw_only=True):
    """A webhook with its new secret, which is shown only once."""

    secret: Annotated[str, Meta(examples=["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"])]


class WebhooksView(Struct, frozen=True):
    """All webhooks."""

    items: list[WebhookView]
    next: Annotated[str | None, Meta(description="Always null, because the list has one page.")]


class WebhookTestView(Struct, frozen=True):
    """The result of a test event."""

    delivered: bool
    status: Annotated[int | None, Meta(description="The status of the response; null if there was none.")]
    why: Annotated[str | None, Meta(description="Why the test event was not delivered.")]
    duration_ms: int
