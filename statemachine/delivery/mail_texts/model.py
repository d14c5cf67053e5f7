"""Custom mail templates: the record, the command, and its event."""

from typing import Literal

from deskraft.statemachine.delivery.notifications.model import Language
from deskraft.statemachine.record import Record

TextKind = Literal[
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
]
TextKey = tuple[str, Language, TextKind]


class MailText(Record, frozen=True):
    """A custom template for one kind of booking email in one space.

    With an empty `space_id`, the template applies to all spaces that have none of their own. An empty `subject` or `opening`
    means the built-in text.
    """

    space_id: str
    language: Language
    kind: TextKind
    subject: str
    opening: str

    @property
    def key(self) -> TextKey:
        """Return the space, language and kind that identify this text."""
        return self.space_id, self.language, self.kind


class PutMailText(Record, frozen=True, tag=84):
    """Set a mail template; both texts empty restores the default. A node has validated the placeholders."""

    text: MailText


class MailTextSet(Record, frozen=True, tag="mail-text-set"):
    """An email template changed. The event does not contain its text."""

    space_id: str
    language: Language
    kind: TextKind
    by_user_id: str
    at_ms: int


MailTextCommand = PutMailText
MailTextEvent = MailTextSet
