"""Request bodies for account self-service and user administration."""

from typing import Annotated

from msgspec import UNSET, Meta, UnsetType

from deskraft.api.core.routing.bodies import Body, Name
from deskraft.api.spaces.spaces.schemas import OverrideBody
from deskraft.statemachine.limits import MAX_OWN_POLICIES, MAX_SPACES
from deskraft.wire.fields import Instant

GivenPassword = Annotated[str, Meta(max_length=1024)]


class ChangePasswordBody(Body, frozen=True):
    """The caller's current password and new password."""

    old_password: GivenPassword
    new_password: Annotated[str, Meta(description="8 to 128 characters, not a common one.")]


class EraseBody(Body, frozen=True):
    """The password, to confirm the deletion. It may be empty within five minutes of a single sign-on."""

    password: GivenPassword


class StaffBody(Body, frozen=True):
    """The spaces where a user is staff. Replaces the stored list."""

    staff_of: Annotated[
        tuple[Name, ...],
        Meta(
            max_length=MAX_SPACES,
            description="Ids of the spaces where the user is staff; an empty list removes the role.",
        ),
    ]


class OwnPolicyBody(Body, frozen=True):
    """A user's own limits in a space, which go over those of the user's groups and of the space."""

    space_id: Name
    policy: OverrideBody


class BarredBody(Body, frozen=True):
    """A period in which a user cannot book. It is widened to multiples of five minutes."""

    starts_at: Instant
    ends_at: Instant


class LimitsBody(Body, frozen=True, omit_defaults=True):
    """Changes to a user's own limits. An omitted field is unchanged.

    `policies` lists every space in which the user has own limits. A null `barred` lifts the ban.
    """

    policies: Annotated[tuple[OwnPolicyBody, ...], Meta(max_length=MAX_OWN_POLICIES)] | UnsetType = UNSET
    barred: BarredBody | UnsetType | None = UNSET
