"""Account self-service and user administration: commands 21 to 29, 40 to 49 and 170 of the log.

Passwords were hashed and verified outside. A command that rests on a verification carries the hash that was
verified, and is refused with `credentials-changed` when it is no longer the user's.
"""

from __future__ import annotations

from deskraft.statemachine.records import Device, Record, Role, ShownTo
from deskraft.statemachine.records.spaces import OwnPolicy


class ChangePassword(Record, frozen=True, tag=21):
    """Replace one's own password; all other sessions end."""

    verified_hash: str
    new_hash: str


class EndSessions(Record, frozen=True, tag=22):
    """End one of one's own sessions, or all of them when `target_session_id` is empty."""

    target_session_id: str


class EndSessionsOf(Record, frozen=True, tag=29):
    """Log a user out everywhere; they may log in again."""

    user_id: str


class EndAllSessions(Record, frozen=True, tag=170):
    """End every session but the administrator's present one; with `tokens`, all access tokens and reset links too."""

    tokens: bool


class SetBlocked(Record, frozen=True, tag=23):
    """Block a user, whose sessions end, or let the user in again."""

    user_id: str
    blocked: bool


class ResetPassword(Record, frozen=True, tag=24):
    """Give a user a one-time password: all sessions end, and the next one can only change the password."""

    user_id: str
    new_hash: str


class SetRole(Record, frozen=True, tag=25):
    """Promote or demote a user."""

    user_id: str
    role: Role


class SetStaff(Record, frozen=True, tag=40):
    """Name the spaces whose front desk a user tends from now on; none: no longer staff."""

    user_id: str
    space_ids: tuple[str, ...]


class PutGroup(Record, frozen=True, tag=44):
    """A new group, or another name for a known one."""

    group_id: str
    name: str
    new: bool


class RemoveGroup(Record, frozen=True, tag=45):
    """Delete a group and its memberships."""

    group_id: str


class ChangeGroup(Record, frozen=True, tag=46):
    """Add users to a group, and take others out."""

    group_id: str
    add: tuple[str, ...]
    remove: tuple[str, ...]


class SetLimits(Record, frozen=True, tag=47):
    """The limits that a user has of their own from now on, and no others; see `OwnLimits`."""

    user_id: str
    policies: tuple[OwnPolicy, ...]
    barred: tuple[int, int]


class SetFavourites(Record, frozen=True, tag=48):
    """The seats that one likes, each as (space, seat), the dearest first."""

    seats: tuple[tuple[str, str], ...]


class SetDeputies(Record, frozen=True, tag=49):
    """Set the deputies, who may make, move and cancel bookings for the session's user."""

    user_ids: tuple[str, ...]


class ShowTo(Record, frozen=True, tag=77):
    """Set who sees where the session's user sits."""

    shown_to: ShownTo


class Follow(Record, frozen=True, tag=79):
    """Set the users whose bookings the session's user follows."""

    user_ids: tuple[str, ...]


class AddDevice(Record, frozen=True, tag=86):
    """Register a browser for push notifications to the session's user, or update its address. `device` has no revision yet."""

    device: Device


class RemoveDevice(Record, frozen=True, tag=87):
    """Unregister a browser from push notifications."""

    device_id: str


class EraseAccount(Record, frozen=True, tag=26):
    """Erase one's own account."""

    verified_hash: str


class NewPerson(Record, frozen=True):
    """Somebody who gets an account without a password, and the ids of their groups in order."""

    user_id: str
    login: str
    login_key: str
    groups: tuple[str, ...] = ()


class ImportPeople(Record, frozen=True, tag=80):
    """Create accounts for these people atomically. Existing accounts are unchanged."""

    people: tuple[NewPerson, ...]


class CountLogIns(Record, frozen=True, tag=27):
    """Log-ins that count as failed until one succeeds: pairs of a throttle key and how many.

    A node sends it before it looks at a password, and does so only when the answer is `ok`.
    """

    attempts: tuple[tuple[str, int], ...]


class NoteAct(Record, frozen=True, tag=28):
    """Record an administrative action that is not a state machine command, such as a change of members."""

    what: str
    subject: str
    detail: str


PeopleCommand = (
    ChangePassword
    | EndSessions
    | EndSessionsOf
    | EndAllSessions
    | SetBlocked
    | ResetPassword
    | SetRole
    | SetStaff
    | PutGroup
    | RemoveGroup
    | ChangeGroup
    | SetLimits
    | SetFavourites
    | SetDeputies
    | ShowTo
    | Follow
    | AddDevice
    | RemoveDevice
    | EraseAccount
    | ImportPeople
    | CountLogIns
    | NoteAct
)
