"""Request bodies for account self-service and user administration."""

from __future__ import annotations

from typing import Annotated, Literal

from msgspec import Meta

from deskraft.api.schemas.common import Body, Name
from deskraft.api.schemas.spaces import PolicyBody
from deskraft.node.delivery.address_confirmation import MAX_ADDRESS_CHARACTERS
from deskraft.statemachine.limits import MAX_OWN_POLICIES, MAX_REMIND_MINUTES, MAX_SPACES
from deskraft.statemachine.records.notifications import Language, MailKind, MoreKind
from deskraft.wire.fields import Instant

ALL_KINDS: tuple[MailKind, ...] = ("confirmed", "moved", "cancelled", "released", "affected", "promoted")
MORE_KINDS: tuple[MoreKind, ...] = ("colleagues", "requests")
MAX_CODE_CHARACTERS = 32  # with room for how people write one

GivenPassword = Annotated[str, Meta(max_length=1024)]


class ChangePasswordBody(Body, frozen=True):
    """The password so far, and another one."""

    old_password: GivenPassword
    new_password: Annotated[str, Meta(description="8 to 128 characters, not a common one.")]


class EraseBody(Body, frozen=True):
    """The password, so that nobody erases an account whose screen was left open. Empty within five minutes of a single sign-on."""

    password: GivenPassword


class StaffBody(Body, frozen=True):
    """Whose front desk somebody tends from now on."""

    staff_of: Annotated[
        tuple[Name, ...], Meta(max_length=MAX_SPACES, description="Ids of spaces; none: no longer staff.")
    ]


class OwnPolicyBody(Body, frozen=True):
    """What somebody may take of a space, instead of what others may; what is left out has no limit."""

    space_id: Name
    policy: PolicyBody


class BarredBody(Body, frozen=True):
    """A time for which somebody cannot have a seat; it is widened to whole five minutes."""

    starts_at: Instant
    ends_at: Instant


class LimitsBody(Body, frozen=True, omit_defaults=True):
    """All limits that somebody has of their own from now on; none: those that others have."""

    policies: Annotated[tuple[OwnPolicyBody, ...], Meta(max_length=MAX_OWN_POLICIES)] = ()
    barred: BarredBody | None = None


class NotificationsBody(Body, frozen=True):
    """My notification settings. They replace the previous ones."""

    address: Annotated[
        Annotated[str, Meta(max_length=MAX_ADDRESS_CHARACTERS)] | None,
        Meta(description="Of mail, in ASCII; null: nothing is mailed.", examples=["ann@example.com"]),
    ]
    language: Language
    kinds: Annotated[
        Annotated[list[Literal[MailKind, MoreKind]], Meta(max_length=len(ALL_KINDS) + len(MORE_KINDS))]
        | None,
        Meta(
            description="Each once; left out or null: all about my own bookings, which are neither `colleagues` nor `requests`."
        ),
    ] = None
    remind_minutes: Annotated[
        int, Meta(ge=0, le=MAX_REMIND_MINUTES, description="Before the start of a booking; 0: no reminder.")
    ] = 0
    monthly_report: Annotated[
        bool, Meta(description="How the spaces were used whose front desk I tend, once a month.")
    ] = False


class CodeBody(Body, frozen=True):
    """The code that was mailed to the address."""

    code: Annotated[str, Meta(max_length=MAX_CODE_CHARACTERS, examples=["7K2M9-QX4TD"])]
