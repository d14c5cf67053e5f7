"""Keeps one account from pushing other users' undelivered events out of the feed.

The feed evicts its oldest events, even if a lagging sink has not delivered them. Each account's share of that *backlog* is the
feed's remaining capacity, but at least MIN_EVENTS. Above its share, the node that receives the account's write rejects it
before it reaches the log.

Only the last day's events count, so ordinary use never reaches the share, however long a sink is down. Paused and disabled
sinks are ignored, and administrators are exempt, so that they can import data and pause the sink. Nothing here is replicated.
"""

from collections import Counter

from deskraft.node.replica import OverloadedError
from deskraft.statemachine.accounts.factors.model import PasskeyLogIn
from deskraft.statemachine.accounts.sessions.model import CloseSession, OpenSession, RotateSession
from deskraft.statemachine.accounts.sso.model import ProviderLogIn
from deskraft.statemachine.accounts.tokens.model import RevokeToken
from deskraft.statemachine.accounts.users.model import EndSessions
from deskraft.statemachine.booking.front_desk.model import BookFirstFree
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.rooms.model import BookRoom
from deskraft.statemachine.delivery.sinks.eviction import account_of
from deskraft.statemachine.dispatch import grows
from deskraft.statemachine.limits import FEED_EVENTS_KEPT
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.state import State

MIN_EVENTS = 10_000  # An account may always have this many undelivered events from the last day.
# Commands that add no data, such as cancellations, are accepted up to this multiple of the share.
RELEASE_FACTOR = 2
WINDOW_MS = 24 * 3600 * 1000  # Events older than this do not count against any account.
REFRESH_MS = 100  # The minimum interval between two estimates of the accounts' usage.
SAMPLES = 500  # The number of events sampled for an estimate, which keeps it to about a millisecond.

# Always accepted, because these commands stop a flood from a stolen token.
_NEVER_REFUSED = (CloseSession, EndSessions, RevokeToken)


class FeedShare:
    """One node's estimate of the accounts that exceed their share of the backlog."""

    def __init__(self) -> None:
        self._estimated_at_ms = -REFRESH_MS
        # Usage by account as a multiple of the share; only values above 1 are kept.
        self._usage: dict[str, float] = {}

    def admit(self, state: State, envelope: Envelope, now_ms: int) -> None:
        """Raise OverloadedError if the sender has too many undelivered events. A retry of an applied command is always admitted."""
        if abs(now_ms - self._estimated_at_ms) >= REFRESH_MS:
            self._estimated_at_ms, self._usage = now_ms, _usage(state, now_ms)
        if not self._usage or isinstance(envelope.command, _NEVER_REFUSED):
            return
        user = state.accounts.users.get(_sender(state, envelope))
        if user is None or user.role == "admin" or state.outcome_of(envelope.scope, envelope.key) is not None:
            return
        # Add the owner's usage: some events of a deputy's commands, such as notices to attendees, are attributed only to the owner.
        usage = self._usage.get(user.id, 0.0)
        owner_id = _owner(state, envelope.command)
        is_for_another = owner_id != user.id and state.accounts.acts_as_deputy(user.id)
        if is_for_another or owner_id in state.accounts.represents.get(user.id, ()):
            usage += self._usage.get(owner_id, 0.0)
        if usage > (1 if grows(envelope.command) else RELEASE_FACTOR):
            raise OverloadedError(
                "too many changes of this account are waiting to be delivered by email or webhook; try again "
                "later, or ask an administrator to check the deliveries"
            )


def _usage(state: State, now_ms: int) -> dict[str, float]:
    """Estimate from a sample of the backlog which accounts exceed their share, and return their usage as multiples of it."""
    cursors = [sink.cursor for sink in state.outbox.sinks.values() if sink.state == "active"]
    backlog = state.feed.count_after(min(cursors)) if cursors else 0
    share = max(MIN_EVENTS, FEED_EVENTS_KEPT - backlog)
    if backlog <= share:
        return {}
    sample = state.feed.sample(backlog, SAMPLES)
    counts = Counter(
        getattr(event, "by_user_id", "") or account_of(event)
        for _, _, event in sample
        if event.at_ms > now_ms - WINDOW_MS
    )
    usage = {account: count * backlog / (len(sample) * share) for account, count in counts.items() if account}
    return {account: used for account, used in usage.items() if used > 1}


def _owner(state: State, command: object) -> str:
    """Return the id of the user for whom a command books, or whose booking or series it changes, or "" if there is none."""
    if isinstance(command, BookRoom | BookFirstFree):
        command = command.request
    elif isinstance(command, MoveBooking):
        command = command.want
    booking = state.bookings.by_id.get(getattr(command, "booking_id", ""))
    series = state.series.by_id.get(getattr(command, "series_id", ""))
    return str(getattr(booking or series or command, "user_id", ""))


def _sender(state: State, envelope: Envelope) -> str:
    """Return the id of the user who sent a command, including log-ins and token refreshes, or "" if there is none."""
    match envelope.command:
        case OpenSession(user_id=user_id) | PasskeyLogIn(user_id=user_id):
            return user_id
        case RotateSession(target_session_id=session_id):
            session = state.accounts.sessions.get(session_id)
            return "" if session is None else session.user_id
        case ProviderLogIn(claims=claims):
            identity = state.sso.identities.get((claims.provider_id, claims.subject))
            return "" if identity is None else identity.user_id
    return envelope.scope if envelope.session_id else ""
