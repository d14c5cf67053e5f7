"""Custom mail templates."""

from __future__ import annotations

from typing import Annotated

from msgspec import Meta, Struct

from deskraft.wire.fields import known


class MailTextView(Struct, frozen=True):
    """One kind of mail in one language. An empty `subject` or `opening` is the usual one."""

    language: Annotated[str, known("ru", "en")]
    kind: Annotated[
        str,
        known(
            "confirmed",
            "requested",
            "approved",
            "declined",
            "moved",
            "cancelled",
            "released",
            "affected",
            "promoted",
            "reminder",
        ),
    ]
    subject: str
    opening: str
    usual_subject: str
    usual_opening: str


class MailTextsView(Struct, frozen=True):
    """The words for bookings in one space, or in all that have none of their own (null)."""

    space_id: str | None
    items: list[MailTextView]


class MailPreviewView(Struct, frozen=True):
    """A mail about a booking that is made up."""

    subject: str
    text: str
    html: Annotated[str, Meta(description="The same as a page that fetches nothing.")]


class MailTestView(Struct, frozen=True):
    """The result of a test mail. `answer` has the server's last reply, or why there was none. An accepted mail may still bounce."""

    accepted: bool
    answer: str
    duration_ms: int
