"""Request body types, used for decoding and for the OpenAPI document. Unknown fields are rejected."""

from __future__ import annotations

from typing import Annotated, Any

from msgspec import Meta, Struct

from deskraft.api.booking.day_grid import MAX_SLOTS
from deskraft.statemachine.limits import MAX_GUEST_CHARS, MAX_NOTE_CHARS, MAX_REASON_CHARS
from deskraft.wire.fields import Instant

MAX_NAME_CHARACTERS = 64  # no identifier in the state is longer
MAX_SECRET_CHARACTERS = 64  # of a link's secret, with slack for copy and paste
MAX_ADDRESS_CHARACTERS = 300  # the longest host name, brackets and a port

SlotCount = Annotated[int, Meta(ge=1, le=MAX_SLOTS, description="How many slots in a row.")]
Name = Annotated[str, Meta(min_length=1, max_length=MAX_NAME_CHARACTERS)]


class Body(Struct, frozen=True, forbid_unknown_fields=True, dict=True):
    """A request body."""

    @property
    def sent(self) -> Any:
        """The JSON that it was decoded from: a field that was left out there stays out, whatever default it has in this program."""
        return self.__dict__.get("sent", {})


class ProvenBody(Body, frozen=True, kw_only=True):
    """A body that may need a proof of work."""

    proof: Annotated[
        Annotated[str, Meta(max_length=200)] | None, Meta(description="After a 403 `proof-needed`.")
    ] = None

    @property
    def sent(self) -> Any:
        """Without the proof: a request that is repeated with another one is the same request."""
        return {name: value for name, value in super().sent.items() if name != "proof"}


class RegisterBody(ProvenBody, frozen=True, omit_defaults=True):
    """A new user."""

    login: Annotated[str, Meta(description="3 to 64 letters of one script, digits and . _ @ + -")]
    password: Annotated[str, Meta(description="8 to 128 characters, not a common one.")]
    invitation: Annotated[
        Annotated[str, Meta(max_length=MAX_SECRET_CHARACTERS)] | None,
        Meta(description="The code of an invitation, where one is needed."),
    ] = None


class SignInBody(Body, frozen=True):
    """Who wants to sign in from a page."""

    login: str
    password: Annotated[str, Meta(max_length=1024)]


class LoginBody(SignInBody, frozen=True):
    """Who wants to log in."""

    device_token: Annotated[
        Annotated[str, Meta(max_length=200)] | None,
        Meta(description="From an earlier log-in: strangers' failures do not delay this one."),
    ] = None


class RefreshBody(Body, frozen=True):
    """The refresh token to exchange."""

    refresh_token: Annotated[str, Meta(max_length=512)]


class EmptyBody(Body, frozen=True):
    """Nothing; the body may be left out."""


class ReasonBody(Body, frozen=True, omit_defaults=True):
    """Why; the body may be left out."""

    reason: Annotated[str, Meta(max_length=MAX_REASON_CHARS, description="For the history.")] = ""


class NoteBody(Body, frozen=True, omit_defaults=True):
    """New text for a booking. An empty value clears it; an omitted one is unchanged."""

    note: Annotated[
        Annotated[str, Meta(max_length=MAX_NOTE_CHARS)] | None,
        Meta(description="Shown to whose booking it is and to staff."),
    ] = None
    subject: Annotated[
        Annotated[str, Meta(max_length=MAX_NOTE_CHARS)] | None,
        Meta(description="Only whose booking it is writes it, and sees it."),
    ] = None


class GuestBody(Body, frozen=True):
    """Somebody without an account."""

    name: Annotated[str, Meta(max_length=MAX_GUEST_CHARS, pattern=r"\S", examples=["Vera Orlova"])]


class ForWhomBody(Body, frozen=True, omit_defaults=True, kw_only=True):
    """For whom a booking is: for oneself when nobody is named."""

    user_id: Annotated[
        Name | None,
        Meta(
            description="Another person. For staff of the space, administrators, and who may book for that person."
        ),
    ] = None
    guest: Annotated[
        GuestBody | None,
        Meta(description="Instead of `user_id`; for staff and administrators. The name is kept for a month."),
    ] = None
    note: Annotated[
        str, Meta(max_length=MAX_NOTE_CHARS, description="Shown to whose booking it is and to staff.")
    ] = ""
    subject: Annotated[
        str,
        Meta(max_length=MAX_NOTE_CHARS, description="Nobody else sees it. Only for a booking of one's own."),
    ] = ""
    here: Annotated[
        bool,
        Meta(description="One is at the seat: the first slot may have begun, and one is then checked in."),
    ] = False


class BookingBody(ForWhomBody, frozen=True, omit_defaults=True):
    """A seat for a time."""

    space_id: Name
    seat_id: Name
    starts_at: Instant
    slots: SlotCount = 1


class BookBody(ForWhomBody, frozen=True, omit_defaults=True):
    """A seat for a time that is local to the space: from `time` on, or for a `part` of the day."""

    seat: Name
    date: Annotated[str, Meta(description="Local date, as 2026-12-01.", examples=["2026-12-01"])]
    time: Annotated[str | None, Meta(description="Local time, as 10:00.", examples=["10:00"])] = None
    space: Annotated[Name | None, Meta(description="May be left out when only one space has the seat.")] = (
        None
    )
    slots: SlotCount = 1
    part: Annotated[
        Name | None,
        Meta(description="Instead of `time` and `slots`: one of the `day_parts` of the space, or `day`."),
    ] = None


class CancelBody(Body, frozen=True):
    """Which booking to cancel."""

    booking_id: Name


class AddMemberBody(Body, frozen=True):
    """A new member: its id, and where it will listen for its peers and for clients, as in cluster.yml."""

    id: Annotated[str, Meta(max_length=MAX_NAME_CHARACTERS, examples=["n4"])]
    raft: Annotated[str, Meta(max_length=MAX_ADDRESS_CHARACTERS, examples=["10.0.0.4:7001"])]
    api: Annotated[str, Meta(max_length=MAX_ADDRESS_CHARACTERS, examples=["10.0.0.4:8001"])]


class ReplaceBody(Body, frozen=True):
    """Which disk is given up; the body may be left out."""

    incarnation: Annotated[
        Name | None, Meta(description="Nothing is done when the member has another disk by now.")
    ] = None


class TransferBody(Body, frozen=True):
    """The new leader; the body is optional."""

    to: Annotated[Name | None, Meta(description="A voter. The most caught-up one when left out.")] = None


class UpgradeBody(Body, frozen=True):
    """Whether to hold the cluster at its version, whatever programs its members run."""

    held: bool
