"""Command outcomes. A refusal is a value; no client input causes an exception.

The codes are the whole vocabulary; `api/core/problems.py` gives each its HTTP status and its words.
"""

from __future__ import annotations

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
from deskraft.statemachine.record import Record
from deskraft.statemachine.spaces.imports.model import Imported
from deskraft.statemachine.spaces.kiosks.model import Kiosk
from deskraft.statemachine.spaces.spaces.model import Affected, Limit, Space, SpaceChange

Code = Literal[
    "ok",
    "already-born",  # BirthCluster on a cluster that has been born
    "not-born",  # any other command before BirthCluster
    "deadline-passed",  # log time is past the envelope's deadline: not executed
    "busy",  # the entry's work budget is spent: not executed, and the node sends it again
    "malformed",  # an undecodable envelope: not executed
    "key-reused",  # this idempotency key was used with another request
    "too-many-keys",  # the user's allowance of remembered keys is spent
    "unauthenticated",  # the session has ended, or never was
    "login-taken",
    "credentials-changed",  # the password was changed between verification and log-in
    "too-many-attempts",  # a throttle key is in backoff: the password is not checked
    "refresh-reused",  # an old refresh token came back: the session has been ended
    "too-many-users",
    "reset-ended",  # the link of a forgotten password was used, or is too old
    "too-many-tokens",
    "token-not-found",  # or another user's
    "registration-closed",  # nobody can make an account
    "invitation-needed",  # registration requires an invitation
    "invitation-ended",  # used up, withdrawn, or too old
    "invitation-not-found",
    "too-many-invitations",
    "too-many-calendars",
    "too-many-kiosks",
    "too-many-pictures",
    "unknown-space",
    "unknown-seat",
    "rules-changed",  # the grid was made from an older revision of the space: resolve again
    "off-grid",  # not on a slot boundary of an open window, or running past its end
    "closed",  # the space has no open window there
    "past",  # the first slot has begun
    "seat-taken",  # with alternatives
    "booking-not-found",  # or another user's
    "not-live",  # the state does not hold that id, and the archive may: the node looks there
    "booking-completed",  # too late to cancel
    "booking-cancelled",  # too late to move
    "booking-begun",  # the same
    "booking-not-begun",  # too early to end it
    "booking-changed",  # the booking is not the one that a move was made from: resolve again
    "booking-requested",  # too early: staff has not approved it
    "not-requested",  # nothing to approve: it was answered or cancelled, or it has lapsed
    "too-early-to-check-in",
    "waiting-not-found",  # or another user's
    "too-many-waiting",  # the user is on the maximum number of waitlists
    "waitlist-full",
    "booked-already",  # one waits for nothing that one has
    "series-not-found",  # or another user's
    "too-many-changes",  # the history of the booking is full
    # Fixed desks (booking/assignments).
    "assignment-not-found",  # or another user's
    "seat-assigned",  # to somebody else on one of those dates
    "not-a-desk",  # a room cannot be assigned
    "not-assigned",  # the assignment has none of those dates
    "day-booked",  # a date that was given away cannot be taken back
    "too-many-assignments",
    "too-many-releases",
    # People (people.py).
    "user-blocked",  # by an administrator: no log-in
    "password-change-needed",  # a one-time password: nothing else may be done with the session
    "one-time-password-ended",  # it was made too long ago
    "last-administrator",  # who can be neither demoted nor blocked nor erased
    "user-not-found",
    "person-blocked",  # the user to book for is blocked
    "session-not-found",  # or another user's
    "unknown-group",
    "group-exists",
    "group-in-use",  # the rules of a space name it
    "too-many-groups",  # in all, or of one user; with `Limit`
    "group-full",  # with `Limit`
    # Second factors (factors.py, factor_checks.py).
    "factor-needed",
    "factor-setup-needed",
    "step-up-needed",
    "wrong-factor",
    "factor-not-found",
    "too-many-factors",
    "last-factor",
    "factor-review-needed",
    # Single sign-on (sso.py, sso_settings.py).
    "sso-failed",
    "sso-not-allowed",
    "sso-approval-needed",
    "passwords-off",
    "provider-not-found",
    "too-many-providers",
    "issuer-changed",
    "identity-taken",
    "last-way-in",
    # The outbox (outbox.py, notifications.py).
    "sink-not-found",
    "not-a-webhook",
    "too-many-sinks",
    "outbox-moved",  # the settlement is stale: recompute it
    "too-many-notifications",
    "too-many-addresses",  # codes mailed for one user in a day
    "too-many-codes",  # daily limit of one address, from all users
    "too-many-from-network",  # codes that one network asked for in a day
    "too-many-registrations",
    "address-declined",  # its owner opted out of codes
    "email-taken",  # an import gives an address that another account has
    "address-changed",  # the address is not the one that the code was mailed to
    "duplicate-id",  # an identifier made outside exists already
    # Spaces and seats (spaces.py).
    "forbidden",  # only administrators may do this
    "space-exists",
    "seat-exists",  # retired or not
    "in-use",  # it was booked, or may have been, or somebody waits for it
    "too-many-spaces",
    "too-many-seats",  # in one space, the retired ones too
    "affected-changed",  # accepted bookings would be touched that the request did not name; with `Affected`
    "too-many-affected",  # to be cancelled in one change; with `Limit`
    "import-refused",  # some rows cannot be had; with `Imported`
    # Booking policies (booking/decision.py); each with the `Limit`.
    "barred",  # an administrator lets the user have no seat then
    "reserved",  # the seat is for groups that the user is not in
    "beyond-horizon",
    "too-long",
    "too-many-live",
    "too-many-bookings",  # in all spaces, whatever their policies
    "too-many-that-day",
    "seated-elsewhere",  # the user has another seat of the space at that time
    "seated-in-another-space",
    "not-a-room",  # attendees on a desk
    "other-kind",  # a move between a desk and a room
    "over-capacity",
    "room-gap",
    "too-many-meetings",
    "too-close",  # to another booking of the user
    "too-much-that-day",  # minutes of the user; also the next two
    "too-much-that-week",
    "too-much-that-month",
    "too-late-to-cancel",
    "too-late-to-book",
    "no-pass",  # with what is needed, and what is left
    "pass-expired",  # a grant whose expiry is past
    "balance-too-low",  # for a correction
    "too-many-passes",
    "group-has-passes",
    "out-of-service",  # the seat, at that time; with alternatives
]

NOT_REMEMBERED: frozenset[Code] = frozenset(
    # Refusals that a retry may turn into success: after some time, a log-in, another role, or a fresh look at the data.
    # Over HTTP these are the 401, 403, 429 and 503, which no key keeps, the nodes' own internal retries, and
    # lists of bookings that are rebuilt each time.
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

# Refusals that a retry cannot change: not found, not the caller's, or never valid.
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
    """The answer to one command.

    `index` and `position` name the change, or, for an answer that changed nothing, the place in the log where it was
    given; a replay of an idempotency key answers with those of the first time.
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
        """Whether the command was carried out."""
        return self.code == "ok"


class Remembered(Record, frozen=True):
    """The first outcome under an idempotency key. `lasting` distinguishes a client's key from one made by a node."""

    scope: str
    key: str
    fingerprint: bytes
    lasting: bool
    expires_at_ms: int
    outcome: Outcome
