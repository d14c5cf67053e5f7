"""Custom mail templates: the record, the command, and its event."""

from __future__ import annotations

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
    """The text of one kind of mail about bookings in a space, or in all that have no text of their own (`space_id` is empty). An empty subject or
    opening is the usual one.
    """

    space_id: str
    language: Language
    kind: TextKind
    subject: str
    opening: str

    @property
    def key(self) -> TextKey:
        """The space, language and kind that identify this text."""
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
