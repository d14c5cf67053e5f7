"""Request bodies for custom mail templates."""

from typing import Annotated

from msgspec import Meta

from deskraft.api.core.routing.bodies import Body, Name
from deskraft.statemachine.delivery.mail_texts.model import TextKind
from deskraft.statemachine.delivery.notifications.model import Language
from deskraft.statemachine.limits import MAX_MAIL_OPENING_CHARS, MAX_MAIL_SUBJECT_CHARS

_BRACES = "`{seat}`, `{space}`, `{when}`, `{reason}` and `{usual}`, the usual sentence, are filled in. Empty: as usual."


class MailTextBody(Body, frozen=True, omit_defaults=True):
    """The template for one kind of email in one language."""

    language: Language
    kind: TextKind
    space_id: Annotated[
        Name | None,
        Meta(description="For this space only. If omitted, for all spaces without their own template."),
    ] = None
    subject: Annotated[str, Meta(max_length=MAX_MAIL_SUBJECT_CHARS, description=_BRACES)] = ""
    opening: Annotated[str, Meta(max_length=MAX_MAIL_OPENING_CHARS, description=_BRACES)] = ""
