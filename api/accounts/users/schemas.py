"""Request bodies for account self-service and user administration."""

from __future__ import annotations

from typing import Annotated

from msgspec import Meta

from deskraft.api.core.bodies import Body, Name
from deskraft.api.spaces.spaces.schemas import PolicyBody
from deskraft.statemachine.limits import MAX_OWN_POLICIES, MAX_SPACES
from deskraft.wire.fields import Instant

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
