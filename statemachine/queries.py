"""Look-ups that the API and the tools share. None changes the state."""

from __future__ import annotations

from collections.abc import Sequence

from deskraft.statemachine.accounts.sessions.model import Session
from deskraft.statemachine.accounts.users.model import (
    User,
)
from deskraft.statemachine.booking.bookings import history
from deskraft.statemachine.booking.bookings.model import Booking, BookingChange
from deskraft.statemachine.outcomes import Outcome, Remembered
from deskraft.statemachine.store.occupancy import SeatDays
from deskraft.statemachine.store.tables import Tables, key_name


class Queries(Tables):
    """The tables, with their common look-ups."""

    def user_by_login_key(self, login_key: str) -> User | None:
        """The user whose canonical login this is."""
        user_id = self.accounts.users_by_login.get(login_key)
        return None if user_id is None else self.accounts.users[user_id]

    def user_by_address(self, address: str) -> User | None:
        """The user who has confirmed this address, or was imported with it. Of several, the oldest account."""
        owners = map(self.accounts.users.__getitem__, self.notifications.by_address.get(address.lower(), ()))
        return min(owners, key=lambda user: (user.created_at_ms, user.id), default=None)

    def session(self, session_id: str, now_ms: int) -> Session | None:
        """A log-in or a token that is alive at `now_ms`."""
        session = self.accounts.session(session_id)
        return session if session is not None and session.expires_at_ms > now_ms else None

    def user_sessions(self, user_id: str) -> list[Session]:
        """The sessions of a user, oldest first."""
        accounts = self.accounts
        return list(filter(None, map(accounts.login, accounts.sessions_by_user.get(user_id, ()))))

    def outcome_of(self, scope: str, key: str) -> Outcome | None:
        """The remembered outcome under an idempotency key."""
        known = self.idempotency.outcomes.get(key_name(scope, key))
        return None if known is None else known.outcome

    def remembered(self, scope: str, key: str) -> Remembered | None:
        """The outcome stored under an idempotency key, with its terms."""
        return self.idempotency.outcomes.get(key_name(scope, key))

    def seat_cells(self, space_id: str, seat_id: str, day: int) -> int:
        """The taken cells of one UTC day of a seat: bit `i` is the cell `day * 288 + i`."""
        days: SeatDays | None = self.occupancy.seat(space_id, seat_id)
        return 0 if days is None else days.get(day, 0)

    @property
    def booking_count(self) -> int:
        """How many bookings there have ever been."""
        return len(self.bookings.by_id) + self.archive.mark.bookings

    def user_bookings(self, user_id: str) -> Sequence[str]:
        """The ids of the bookings of a user that are not archived, oldest first."""
        return self.bookings.by_user.get(user_id, ())

    def user_bookings_on_day(self, user_id: str, day: int) -> Sequence[str]:
        """The ids of a user's live bookings that touch a UTC day, oldest first."""
        return tuple(self.bookings.live_on(user_id, day))

    def history_of(self, booking: Booking) -> Sequence[BookingChange]:
        """The changes of a booking, oldest first."""
        return history.history_of(self, booking)
