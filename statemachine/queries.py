"""Read-only queries on the state, shared by the API and the tools."""

from collections.abc import Sequence

from deskraft.statemachine.accounts.addresses import holders_of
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
    """The state's tables, with common read-only queries."""

    def user_by_login_key(self, login_key: str) -> User | None:
        """Return the user with this canonical login, or None."""
        user_id = self.accounts.users_by_login.get(login_key)
        return None if user_id is None else self.accounts.users[user_id]

    def user_by_address(self, address: str) -> User | None:
        """Return the user whose confirmed or imported email address this is, or None."""
        return next(iter(holders_of(self, address)), None)

    def session(self, session_id: str, now_ms: int) -> Session | None:
        """Return the log-in session or access token with this id if it is valid at `now_ms`; otherwise None."""
        session = self.accounts.session(session_id)
        return session if session is not None and session.expires_at_ms > now_ms else None

    def user_sessions(self, user_id: str) -> list[Session]:
        """Return the sessions of a user, oldest first."""
        accounts = self.accounts
        return list(filter(None, map(accounts.login, accounts.sessions_by_user.get(user_id, ()))))

    def outcome_of(self, scope: str, key: str) -> Outcome | None:
        """Return the cached outcome of an idempotency key, or None."""
        cached = self.idempotency.outcomes.get(key_name(scope, key))
        return None if cached is None else cached.outcome

    def remembered(self, scope: str, key: str) -> Remembered | None:
        """Return the cache record of an idempotency key, with its outcome, fingerprint and expiry, or None."""
        return self.idempotency.outcomes.get(key_name(scope, key))

    def seat_cells(self, space_id: str, seat_id: str, day: int) -> int:
        """Return the bitmap of a seat's booked cells on one UTC day. Bit `i` is the cell `day * 288 + i`."""
        days: SeatDays | None = self.occupancy.seat(space_id, seat_id)
        return 0 if days is None else days.get(day, 0)

    @property
    def booking_count(self) -> int:
        """Return the total number of bookings, including archived bookings."""
        return len(self.bookings.by_id) + self.archive.mark.bookings

    def user_bookings(self, user_id: str) -> Sequence[str]:
        """Return the ids of the bookings of a user that are not archived, oldest first."""
        return self.bookings.by_user.get(user_id, ())

    def user_bookings_on_day(self, user_id: str, day: int) -> Sequence[str]:
        """Return the ids of a user's live bookings that touch a UTC day, oldest first."""
        return tuple(self.bookings.live_on(user_id, day))

    def history_of(self, booking: Booking) -> Sequence[BookingChange]:
        """Return the changes of a booking, oldest first."""
        return history.history_of(self, booking)
