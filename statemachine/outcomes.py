"""Command outcomes. A refusal is a return value; no client input causes an exception.

`Code` lists all outcome codes. `api/core/problems.py` maps each code to its HTTP status and message.
"""

from typing import Literal

from deskraft.statemachine.accounts.registration.model import Invitation
from deskraft.statemachine.accounts.sessions.model import Session
from deskraft.statemachine.accounts.tokens.model import AccessToken
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.booking.assignments.model import Assignment
from deskraft.statemachine.booking.baskets.model import BasketResult
from deskraft.statemachine.booking.bookings.model import Alternative, Booking
from deskraft.statemachine.booking.checkin.model import CheckInRule
from deskraft.statemachine.booking.passes.model import Adjusted
from deskraft.statemachine.booking.series.model import SeriesResult
from deskraft.statemachine.booking.waitlist.model import WaitlistEntry
from deskraft.statemachine.delivery.calendars.model import CalendarFeed
from deskraft.statemachine.delivery.notifications.model import Notifications
from deskraft.statemachine.delivery.sinks.model import Letters, Sink
from deskraft.statemachine.imports.model import Imported
from deskraft.statemachine.record import Record
from deskraft.statemachine.spaces.kiosks.model import Kiosk
from deskraft.statemachine.spaces.spaces.model import Affected, Limit, QuotaCode, Space, SpaceChange

Code = Literal[
    "ok",
    "already-born",  # The cluster is already bootstrapped.
    "not-born",  # The cluster is not bootstrapped yet, and the command is not BirthCluster.
    "deadline-passed",  # Log time is past the envelope's deadline; the command was not executed.
    "busy",  # The entry's work budget is spent; the command was not executed, and the node retries it.
    "malformed",  # The envelope is undecodable or invalid; the command was not executed.
    "key-reused",  # The idempotency key was already used for a different request.
    "too-many-keys",  # The user's quota of idempotency keys is used up.
    "unauthenticated",  # The session has ended or never existed.
    "login-taken",
    "credentials-changed",  # The password was changed between its verification and the log-in.
    "too-many-attempts",  # A throttle key is in backoff, so the password is not checked.
    "refresh-reused",  # An old refresh token was reused, so the session has been ended.
    "too-many-users",
    "reset-ended",  # The password reset link was already used or has expired.
    "too-many-tokens",
    "token-not-found",  # The token does not exist or belongs to another user.
    "registration-closed",  # The registration policy allows no new accounts.
    "invitation-needed",  # Registration requires an invitation.
    "invitation-ended",  # The invitation is used up, withdrawn or expired.
    "invitation-not-found",
    "too-many-invitations",
    "too-many-calendars",
    "too-many-kiosks",
    "too-many-pictures",
    "unknown-space",
    "unknown-seat",
    # The slot grid came from an older revision of the space; the node must rebuild the command.
    "rules-changed",
    # The booking is not aligned to the slots of an opening window, or runs past the window's end.
    "off-grid",
    "closed",  # The space is closed at the requested time.
    "past",  # The booking's first slot has already begun.
    "seat-taken",  # The seat is already booked; the outcome includes alternatives.
    "booking-not-found",  # The booking does not exist or belongs to another user.
    "not-live",  # The booking id is not in the state; the node then looks it up in the archive.
    "booking-completed",  # The booking has ended, so it cannot be cancelled.
    "booking-cancelled",  # The booking is cancelled, so it cannot be moved.
    "booking-begun",  # The booking has begun, so it cannot be moved.
    "booking-not-begun",  # The booking has not begun, so it cannot be ended early.
    "booking-changed",  # The booking changed after the command was built; the node must rebuild the command.
    "booking-requested",  # The booking still awaits approval by staff.
    # The booking does not await approval: its request was decided, cancelled or has expired.
    "not-requested",
    "too-early-to-check-in",
    "too-early-for-no-show",
    "already-checked-in",
    "waiting-not-found",  # The waitlist entry does not exist or belongs to another user.
    "too-many-waiting",  # The user has the maximum number of waitlist entries.
    "waitlist-full",
    "booked-already",  # The user already has the booking that the waitlist entry would wait for.
    "series-not-found",  # The series does not exist or belongs to another user.
    "too-many-changes",  # The booking's history is full.
    "cancelled-by-staff",  # Only staff can restore the booking.
    "not-restorable",  # The booking was released or declined, or its series has no room for it.
    # Fixed desks (booking/assignments).
    "assignment-not-found",  # The assignment does not exist or belongs to another user.
    "seat-assigned",  # The seat is assigned to another user on one of the requested dates.
    "not-a-desk",  # The seat is a room, and rooms cannot be assigned.
    "not-assigned",  # The assignment includes none of the requested dates.
    "day-booked",  # A released day has been booked, so the holder cannot reclaim it.
    "too-many-assignments",
    "too-many-releases",
    # Users and groups (accounts/users, accounts/groups).
    "user-blocked",  # An administrator has blocked the user, who cannot log in.
    "password-change-needed",  # The user must replace the one-time password first.
    "one-time-password-ended",  # The one-time password has expired.
    "last-administrator",  # The last administrator cannot be demoted, blocked or erased.
    "user-not-found",
    "person-blocked",  # The user whom the command is for, not the caller, is blocked.
    "session-not-found",  # The session does not exist or belongs to another user.
    "unknown-group",
    "group-exists",
    "group-in-use",  # The rules of a space refer to the group.
    "too-many-groups",  # The cluster or the user has the maximum number of groups; the result is a `Limit`.
    "group-full",  # The group has the maximum number of members; the result is a `Limit`.
    # Second factors (accounts/factors).
    "factor-needed",
    "factor-setup-needed",
    "step-up-needed",
    "wrong-factor",
    "factor-not-found",
    "too-many-factors",
    "last-factor",
    "factor-review-needed",
    # Single sign-on (accounts/sso, accounts/sso_settings).
    "sso-failed",
    "sso-not-allowed",
    "sso-approval-needed",
    "passwords-off",
    "provider-not-found",
    "too-many-providers",
    "issuer-changed",
    "provider-id-taken",
    "identity-taken",
    "last-way-in",
    # Sinks and notifications (delivery/sinks, delivery/notifications).
    "sink-not-found",
    "not-a-webhook",
    "too-many-sinks",
    "outbox-moved",  # The `Settle` command is stale; the delivery runner must recompute it.
    "too-many-notifications",
    "too-many-addresses",  # The user has reached the daily limit of confirmation codes.
    "too-many-codes",  # The mailbox has reached its daily limit of confirmation codes from all users.
    "too-many-from-network",  # The client's network has reached its daily limit of confirmation codes.
    "too-many-registrations",
    "address-declined",  # The owner of the address has opted out of confirmation codes.
    "email-taken",  # An imported email address belongs to another account.
    "address-changed",  # The user's current address is not the address that the code was sent to.
    "duplicate-id",  # An id that the node generated is already in use.
    # Spaces and seats (spaces/spaces).
    "forbidden",  # The caller lacks the permission, usually the administrator role.
    "space-exists",
    "seat-exists",  # The space already has this seat, possibly retired.
    # The seat or space cannot be deleted: it has or may have had bookings, or has waitlist entries.
    "in-use",
    "too-many-spaces",
    "too-many-seats",  # The space has the maximum number of seats, including retired seats.
    # The change affects bookings that the caller has not acknowledged; the result is `Affected`.
    "affected-changed",
    "too-many-affected",  # The change would cancel too many bookings; the result is a `Limit`.
    "import-refused",  # Some rows cannot be imported; the result is `Imported`.
    # Booking policies (booking/decision.py). The result of each refusal is the violated `Limit`.
    "barred",  # An administrator has barred the user from booking at that time.
    "after-last-day",  # The time is after the last day of the user's membership.
    "reserved",  # The seat is reserved for groups that the user is not in.
    "beyond-horizon",
    "too-long",
    "too-many-live",
    "too-many-bookings",  # The user has too many bookings across all spaces, regardless of their policies.
    "too-many-that-day",
    "seated-elsewhere",  # The user has another seat in the same space at that time.
    "seated-in-another-space",
    "not-a-room",  # Attendees were given for a desk instead of a room.
    "other-kind",  # A booking cannot be moved between a desk and a room.
    "over-capacity",
    "room-gap",
    "too-many-meetings",
    "too-close",  # The gap to another booking of the user is too short.
    QuotaCode,
    "too-late-to-cancel",
    "too-late-to-book",
    "no-plan",  # The holder has no monthly plan of that unit.
    "has-plan",  # A plan cannot start on a date, because the holder already has a plan of that unit.
    "no-pass",  # The user has too few passes; the result has the needed and the remaining amount.
    "pass-expired",  # The granted pass would already be expired.
    "balance-too-low",  # The correction would make the pass balance negative.
    "too-many-passes",
    "group-has-passes",
    "out-of-service",  # The seat is out of service at that time; the outcome includes alternatives.
]

NOT_REMEMBERED: frozenset[Code] = frozenset(
    # Refusals that are not cached, because a retry may succeed after a delay, a log-in, a role change or a reload of the data.
    # They are the HTTP statuses 401, 403, 429 and 503, the codes that nodes retry internally, and refusals whose list of
    # bookings is rebuilt on each attempt.
    (
        "unauthenticated",
        "credentials-changed",
        "refresh-reused",
        "deadline-passed",
        "busy",
        "duplicate-id",
        "malformed",
        "too-many-keys",
        "not-born",
        "one-time-password-ended",
        "rules-changed",
        "forbidden",
        "affected-changed",
        "booking-changed",
        "outbox-moved",
        "too-many-addresses",
        "too-many-codes",
        "too-many-from-network",
        "too-many-registrations",
        "too-many-attempts",
        "user-blocked",
        "password-change-needed",
        "factor-needed",
        "factor-setup-needed",
        "factor-review-needed",
        "step-up-needed",
        "reset-ended",
        "sso-failed",
        "sso-not-allowed",
        "sso-approval-needed",
        "passwords-off",
        "registration-closed",
        "invitation-needed",
        "invitation-ended",
    )
)

# Refusals that a retry cannot change: the target does not exist or is not the caller's, or the request can never be valid.
NEVER_OTHERWISE: frozenset[Code] = frozenset(
    (
        "booking-not-found",
        "not-live",
        "waiting-not-found",
        "series-not-found",
        "assignment-not-found",
        "session-not-found",
        "user-not-found",
        "token-not-found",
        "invitation-not-found",
        "sink-not-found",
        "unknown-group",
        "unknown-space",
        "unknown-seat",
        "off-grid",
        "closed",
        "past",
    )
)


class Outcome(Record, frozen=True):
    """The result of one command.

    `index` and `position` identify the change or, if nothing changed, the log position at which the command was decided. A
    retry with the same idempotency key returns the original values.
    """

    code: Code
    index: int
    position: int
    result: (
        Booking
        | Session
        | User
        | Space
        | SpaceChange
        | Affected
        | Limit
        | BasketResult
        | SeriesResult
        | WaitlistEntry
        | Assignment
        | CheckInRule
        | CalendarFeed
        | Kiosk
        | Sink
        | Letters
        | Notifications
        | Imported
        | Invitation
        | AccessToken
        | Adjusted
        | None
    ) = None
    alternatives: tuple[Alternative, ...] = ()

    @property
    def ok(self) -> bool:
        """Return whether the command succeeded."""
        return self.code == "ok"


class Remembered(Record, frozen=True):
    """The cached first outcome of an idempotency key. `lasting` is true for a client's key and false for a node's short-lived key."""

    scope: str
    key: str
    fingerprint: bytes
    lasting: bool
    expires_at_ms: int
    outcome: Outcome
