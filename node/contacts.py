"""Whose full name and email address a member may learn. The API and the emails share this rule.

Only the other person's own act makes a contact. Naming somebody as a deputy or an invitee does not, because
anybody who can register can type a login.
"""

from collections.abc import Iterator
from functools import cached_property

from deskraft.statemachine.accounts.choices.rules import is_shown
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.booking.rooms.model import Meeting
from deskraft.statemachine.state import State

MAX_RECENT_MEETINGS = 200  # How many of the meetings that a user is invited to are scanned for contacts.


def has_opted_out(state: State, user_id: str) -> bool:
    """Return whether the user has opted out of the directory."""
    choices = state.accounts.choices.get(user_id)
    return choices is not None and choices.unlisted


def is_listed(state: State, user_id: str) -> bool:
    """Return whether every member can find this user by name."""
    return state.registration.rule.lists_everyone and not has_opted_out(state, user_id)


class Contacts:
    """The people whom one reader knows.

    Use an instance for one response, because it caches what it has read.
    """

    def __init__(self, state: State, reader_id: str, *, has_role: bool = True) -> None:
        """The reader id "" stands for an administrator.

        `has_role` is False for a token with only a member's rights.
        """
        self._state = state
        self._reader_id = reader_id
        status = state.accounts.statuses.get(reader_id)
        is_administrator = not reader_id or (has_role and reader_id in state.accounts.administrators)
        self._knows_everybody = is_administrator or (status is not None and bool(status.staff_of))
        self._of_organisers: dict[str, Contacts] = {}

    def knows(self, user_id: str) -> bool:
        """Return whether the user is the reader's contact, or was introduced by a meeting's organiser."""
        return self._knows_directly(user_id) or any(
            self._of(organiser_id)._knows_directly(user_id) for organiser_id in self._met.get(user_id, ())
        )

    def name_in_meeting(self, user: User, organiser_id: str) -> str:
        """Return an attendee's full name if the reader or the organiser knows them, or else the login."""
        is_known = self._knows_directly(user.id) or self._of(organiser_id)._knows_directly(user.id)
        return (user.display_name if is_known else "") or user.login

    def _knows_directly(self, user_id: str) -> bool:
        state, reader_id = self._state, self._reader_id
        choices = state.accounts.choices.get(reader_id)
        return (
            self._knows_everybody
            or user_id == reader_id
            or is_listed(state, user_id)
            or is_shown(state, user_id, reader_id)
            or user_id in state.accounts.represents.get(reader_id, ())
            or user_id in state.accounts.followers.get(reader_id, ())
            # The reader could follow these colleagues only while they showed themselves.
            or (choices is not None and user_id in choices.colleagues)
            or user_id in self._inviter_ids
        )

    def _of(self, organiser_id: str) -> Contacts:
        if organiser_id == self._reader_id:
            return self
        if organiser_id not in self._of_organisers:
            self._of_organisers[organiser_id] = Contacts(self._state, organiser_id)
        return self._of_organisers[organiser_id]

    @cached_property
    def _inviter_ids(self) -> set[str]:
        return {organiser_id for organiser_id, _ in self._attended()}

    @cached_property
    def _met(self) -> dict[str, set[str]]:
        """Map each attendee of the reader's meetings to the organisers who invited both."""
        met: dict[str, set[str]] = {}
        for organiser_id, meeting in self._attended():
            for attendee in meeting.attendees:
                met.setdefault(attendee.user_id, set()).add(organiser_id)
        return met

    def _attended(self) -> Iterator[tuple[str, Meeting]]:
        """Yield the organiser's id and the meeting, for each recent meeting that the reader is invited to."""
        meetings = self._state.meetings
        for booking_id in sorted(meetings.by_member.get(self._reader_id, ()))[-MAX_RECENT_MEETINGS:]:
            yield self._state.bookings.by_id[booking_id].user_id, meetings.by_booking[booking_id]
