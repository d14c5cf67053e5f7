"""Request bodies for notification settings and address confirmation."""

from typing import Annotated, Literal

from msgspec import Meta

from deskraft.api.core.routing.bodies import Body
from deskraft.node.delivery.mail.address_confirmation import MAX_ADDRESS_CHARACTERS
from deskraft.statemachine.delivery.notifications.model import Language, MailKind, MoreKind
from deskraft.statemachine.limits import MAX_REMIND_MINUTES

ALL_KINDS: tuple[MailKind, ...] = ("confirmed", "moved", "cancelled", "released", "affected", "promoted")
MORE_KINDS: tuple[MoreKind, ...] = ("colleagues", "requests")
MAX_CODE_CHARACTERS = 32  # Longer than a code, to allow for spaces and dashes that the user types.


class NotificationsBody(Body, frozen=True):
    """The caller's notification settings. They replace all previous settings."""

    address: Annotated[
        Annotated[str, Meta(max_length=MAX_ADDRESS_CHARACTERS)] | None,
        Meta(description="An email address in ASCII; null turns emails off.", examples=["ann@example.com"]),
    ]
    language: Language
    kinds: Annotated[
        Annotated[list[Literal[MailKind, MoreKind]], Meta(max_length=len(ALL_KINDS) + len(MORE_KINDS))]
        | None,
        Meta(description="The topics. If omitted or null, all but `colleagues` and `requests`."),
    ] = None
    remind_minutes: Annotated[
        int,
        Meta(
            ge=0,
            le=MAX_REMIND_MINUTES,
            description="How many minutes before the start of a booking to send a reminder; 0: no reminder.",
        ),
    ] = 0
    monthly_report: Annotated[bool, Meta(description="A monthly report on the spaces where I am staff.")] = (
        False
    )
    delete_address: Annotated[
        bool, Meta(description="With a null address: also delete the stored address.")
    ] = False


class CodeBody(Body, frozen=True):
    """The code that was mailed to the address."""

    code: Annotated[str, Meta(max_length=MAX_CODE_CHARACTERS, examples=["7K2M9-QX4TD"])]
    take_over: Annotated[
        bool,
        Meta(description="If false, a code is refused that would take the address from another account."),
    ] = True
