"""Schemas and validation for the attendee list in a request body."""

from collections.abc import Sequence
from typing import Annotated, Literal

from msgspec import Meta
from msgspec.structs import replace

from deskraft.api.auth.person_lookup import known_to
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import Body, Name
from deskraft.api.core.views.people import tidy_name
from deskraft.node.delivery.mail.address_confirmation import MAX_ADDRESS_CHARACTERS, is_address
from deskraft.statemachine.accounts.addresses import unpaused_owner_of
from deskraft.statemachine.booking.attendee_edits.model import AttendeeEdit
from deskraft.statemachine.booking.attendee_edits.rules import edited
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.rooms.model import Invitations, Invitee
from deskraft.statemachine.booking.rooms.rules import identity_of, listed_in
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.limits import MAX_ATTENDEES, MAX_GUEST_CHARS
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE


class AttendeeBody(Body, frozen=True, omit_defaults=True):
    """An attendee: a member identified by `user_id`, or a guest identified by `name`. A guest with an `email`
    is sent an invitation.

    The address of a member whom the caller may know of invites that member.
    """

    user_id: Name | None = None
    name: Annotated[str, Meta(max_length=MAX_GUEST_CHARS, examples=["Vera Orlova"])] | None = None
    email: Annotated[str, Meta(max_length=MAX_ADDRESS_CHARACTERS, examples=["vera@example.org"])] | None = (
        None
    )


Attendees = Annotated[
    tuple[AttendeeBody, ...],
    Meta(
        max_length=MAX_ATTENDEES,
        description="The people invited to a room booking. "
        "The organiser also counts towards the room's capacity.",
    ),
]
GuestLanguage = Annotated[Literal["en", "ru"], Meta(description="The language of the emails to guests.")]


class AttendeesBody(Body, frozen=True, omit_defaults=True):
    """The new list of attendees."""

    attendees: Attendees
    language: GuestLanguage = "en"


Added = Annotated[
    tuple[AttendeeBody, ...],
    Meta(
        max_length=MAX_ATTENDEES,
        description="The people to invite, unless they are on the list already. "
        "To invite somebody again who has declined, name them in `remove_attendees` too.",
    ),
]
Removed = Annotated[
    tuple[AttendeeBody, ...],
    Meta(
        max_length=MAX_ATTENDEES,
        description="The people to take off the list, if they are on it: "
        "by `user_id`, by `email`, or by `name` for a guest without an address.",
    ),
]


class AttendeeEditBody(Body, frozen=True, omit_defaults=True):
    """Additions to the attendees, and removals. Everybody else stays on the list."""

    add_attendees: Added = ()
    remove_attendees: Removed = ()
    language: GuestLanguage = "en"


async def edit_of(
    context: RequestContext, body: AttendeeEditBody, organiser_id: str, booking_ids: Sequence[str]
) -> AttendeeEdit:
    """Convert the request's additions and removals for a command. Raises `ApiError`."""
    state = context.services.replica.state
    removed = list(map(_invitee_of, body.remove_attendees))
    if errors := [
        (f"/remove_attendees/{number}", "must have either user_id, or email or name")
        for number, person in enumerate(removed)
        if bool(person.user_id) == bool(person.email or person.name)
    ]:
        raise ApiError("invalid-body", errors=errors)
    removed = list(dict.fromkeys(removed + _one_per_mailbox(context, removed, organiser_id, booking_ids)))
    added = await invitations_of(
        context, body.add_attendees, body.language, organiser_id, booking_ids, field="add_attendees"
    )
    # A member who is already invited as a guest stays a guest, and so gets no second invitation. That shows
    # whose the address is, so the caller must know the member.
    caller = state.accounts.users.get(context.identity().user_id)
    may_know = caller and known_to(state, caller)
    by_login = False
    leaving = set(map(identity_of, removed))
    as_guests = {
        owner.id: Invitee(name=guest.name, email=guest.email)
        for booking_id in booking_ids
        for key, guest in listed_in(state.meetings.by_booking.get(booking_id)).items()
        if guest.email and key not in leaving and (owner := unpaused_owner_of(state, guest.email))
        if may_know and may_know(owner, by_login)
    }
    invitees = tuple(as_guests.get(invitee.user_id, invitee) for invitee in added.invitees)
    return AttendeeEdit(replace(added, invitees=invitees, network=_network_of(context)), tuple(removed))


def as_one_list(state: State, bookings: Sequence[Booking], edit: AttendeeEdit) -> Invitations | None:
    """Return the list that the edit gives to all these bookings, if the cluster's rules have no edits yet.

    Return None if the edit itself must be sent. Older rules refuse it, and so keep the lists that differ.
    """
    if state.version >= SINCE["AttendeeEdit"] or not bookings:
        return None
    lists = [edited(state, ApplyContext(0, state.now_ms), booking, edit) for booking in bookings]
    distinct = {frozenset(map(identity_of, people.invitees)) for people in lists}
    return lists[0] if len(distinct) == 1 else None


def _invitee_of(body: AttendeeBody) -> Invitee:
    return Invitee(body.user_id or "", tidy_name(body.name or ""), (body.email or "").strip())


def _network_of(context: RequestContext) -> str:
    return context.services.throttle.name_of_client(context.client.address)


async def invitations_of(
    context: RequestContext,
    bodies: Sequence[AttendeeBody],
    language: Literal["en", "ru"],
    organiser_id: str,
    booking_ids: Sequence[str] = (),
    field: str = "attendees",
) -> Invitations:
    """Convert the request's attendees into `Invitations` for a command.

    `booking_ids` are the bookings whose lists are being replaced. Raises an `ApiError` that lists every
    invalid attendee.
    """
    invitees: list[Invitee] = []
    errors: list[tuple[str, str]] = []
    seen: set[tuple[str, str, str]] = set()
    for number, body in enumerate(bodies):
        invitee = _invitee_of(body)
        key = invitee.user_id, invitee.email.lower(), "" if invitee.email else invitee.name
        if (error := _validation_error(invitee, organiser_id)) is not None:
            part, message = error
            errors.append((f"/{field}/{number}{part}", message))
        elif key in seen:
            errors.append((f"/{field}/{number}", "is listed twice"))
        seen.add(key)
        invitees.append(invitee)
    if errors:
        raise ApiError("invalid-body", errors=errors)
    if any(invitee.email for invitee in invitees):
        await context.catch_up()  # The address may be that of a new member.
    invitees = _one_per_mailbox(context, invitees, organiser_id, booking_ids)
    sends_email = any(invitee.email for invitee in invitees)
    network = _network_of(context) if sends_email else ""
    return Invitations(tuple(invitees), language, network)


def _one_per_mailbox(
    context: RequestContext, invitees: list[Invitee], organiser_id: str, booking_ids: Sequence[str]
) -> list[Invitee]:
    """Replace each guest's address by its account, if the caller may know of the account.

    No such person is listed twice. A guest who is already on the list stays a guest, so that the guest is not
    sent a cancellation and a second invitation.
    """
    state = context.services.replica.state
    owners = {
        invitee: owner
        for invitee in invitees
        if invitee.email and (owner := unpaused_owner_of(state, invitee.email))
    }
    caller = state.accounts.users.get(context.identity().user_id)
    if not owners or caller is None:
        return invitees
    may_know = known_to(state, caller)
    by_login = False  # The owners were found by address.
    meetings = filter(None, map(state.meetings.by_booking.get, booking_ids))
    listed = {
        identity_of(attendee)
        for meeting in meetings
        for attendee in meeting.attendees
        if attendee.status != "removed"
    }
    people: dict[str | Invitee, Invitee] = {}
    for invitee in invitees:
        owner = owners.get(invitee)
        if owner is None or not (owner.id == organiser_id or may_know(owner, by_login)):
            person = invitee.user_id or invitee
            entry = invitee
        else:
            person = owner.id
            entry = invitee if identity_of(invitee) in listed else Invitee(user_id=owner.id)
        if person != organiser_id and (person not in people or identity_of(entry) in listed):
            people[person] = entry
    return list(people.values())


def _validation_error(invitee: Invitee, organiser_id: str) -> tuple[str, str] | None:
    if invitee.user_id:
        if invitee.name or invitee.email:
            return "/user_id", "cannot be combined with name or email"
        if invitee.user_id == organiser_id:
            return "/user_id", "is the organiser, who is counted already"
        return None
    if not 0 < len(invitee.name) <= MAX_GUEST_CHARS:
        return "/name", f"must have 1 to {MAX_GUEST_CHARS} characters, unless user_id is given"
    if invitee.email and not is_address(invitee.email):
        return "/email", "is not an email address"
    return None
