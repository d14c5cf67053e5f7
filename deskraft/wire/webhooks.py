"""Webhook views for administrators."""

from __future__ import annotations

from typing import Annotated

from msgspec import Meta, Struct

from deskraft.wire.fields import Instant
from deskraft.wire.sinks import SinkState


class WebhookView(Struct, frozen=True):
    """A webhook as administrators see it.

    `waiting` events are held back after a failure, `dead_letters` were given up. `missed` were forgotten by the feed before they could be
    delivered, `dropped` are dead letters beyond the limit. `troubled_since`: nothing can be delivered, for the reason `why`.
    `url` ends in `/…` after the host for a session that needs step-up and, if it is that of a chat, for an access token.
    """

    id: str
    url: str
    description: str
    types: tuple[str, ...]
    space_ids: tuple[str, ...]
    state: SinkState
    created_at: Instant
    told_through: Annotated[str, Meta(description="The id of the last event that was looked at.")]
    delivered: int
    waiting: int
    dead_letters: int
    missed: int
    dropped: int
    troubled_since: Instant | None
    why: str | None
    old_secret_until: Annotated[Instant | None, Meta(description="Until when the secret before signs, too.")]
    chat: Annotated[str | None, Meta(description="The chat that it sends lines of text to.")] = None


class WebhookWithSecretView(WebhookView, frozen=True, kw_only=True):
    """A webhook with its new secret, which is shown this once."""

    secret: Annotated[str, Meta(examples=["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"])]


class WebhooksView(Struct, frozen=True):
    """All webhooks."""

    items: list[WebhookView]
    next: None


class WebhookTestView(Struct, frozen=True):
    """What came of a test event."""

    delivered: bool
    status: Annotated[int | None, Meta(description="Of the answer; null: there was none.")]
    why: Annotated[str | None, Meta(description="Why it was not delivered.")]
    duration_ms: int
