"""Custom mail templates."""

from typing import Annotated

from msgspec import Meta, Struct

from deskraft.wire.fields import known

_INHERITED = Meta(description="From the template for all spaces, which is sent while this space has none.")


class MailTextView(Struct, frozen=True):
    """The template for one kind of email in one language. An empty `subject` or `opening` means the default."""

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
    inherited_subject: Annotated[str, _INHERITED] = ""
    inherited_opening: Annotated[str, _INHERITED] = ""


class MailTextsView(Struct, frozen=True):
    """The email templates of one space or, if `space_id` is null, the defaults for all spaces."""

    space_id: str | None
    items: list[MailTextView]


class MailPreviewView(Struct, frozen=True):
    """A preview of an email template, rendered for a sample booking."""

    subject: str
    text: str
    html: Annotated[str, Meta(description="The email as self-contained HTML.")]


class MailTestView(Struct, frozen=True):
    """The result of a test mail. `answer` has the server's last reply, or why there was none. An accepted mail may still bounce."""

    accepted: bool
    answer: str
    duration_ms: int
