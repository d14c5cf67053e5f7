"""The reference model of the state machine, using sets of cells and linear searches instead of indexes.

It shares only the command types with the state machine. It returns result codes, which must match the state machine's for any random log.
"""

from dataclasses import dataclass, field

from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.accounts.sessions.model import CloseSession, OpenSession, RotateSession
from deskraft.statemachine.booking.bookings.model import BookSeat, CancelBooking
from deskraft.statemachine.booking.undo.model import RestoreBooking
from deskraft.statemachine.cluster.bootstrap.model import BirthCluster
from deskraft.statemachine.limits import ADMINISTRATOR_SESSION_MS, REFRESH_GRACE_MS, SESSION_MS
from deskraft.statemachine.protocol import Envelope

CELL_MS = 300_000
FORGETTABLE = {
    "unauthenticated",
    "deadline-passed",
    "malformed",
    "too-many-keys",
    "credentials-changed",
    "refresh-reused",
    "duplicate-id",
    "not-born",
    "rules-changed",
    "booking-changed",
}


@dataclass
class Taken:
    seat: tuple[str, str]
    user: str
    cells: range
    live: bool = True
    cancelled_by: str = ""


@dataclass
class Model:
    now_ms: int = 0
    bootstrapped: bool = False
    seats: dict[str, set[str]] = field(default_factory=dict)
    hashes: dict[str, str] = field(default_factory=dict)  # user -> password hash
    logins: set[str] = field(default_factory=set)
    administrators: set[str] = field(default_factory=set)
    # session id -> (user, generation, expiry time, creation time, last rotation time); times are in milliseconds
    sessions: dict[str, tuple[str, int, int, int, int]] = field(default_factory=dict)
    bookings: dict[str, Taken] = field(default_factory=dict)
    # (scope, idempotency key) -> (request fingerprint, expiry time in milliseconds, result code)
    keys: dict[tuple[str, str], tuple[bytes, int, str]] = field(default_factory=dict)
    commands_in_entry: int = 0

    def tick(self, stamp_ms: int) -> None:
        self.commands_in_entry = 0
        self.now_ms = max(self.now_ms, stamp_ms)
        self.sessions = {sid: session for sid, session in self.sessions.items() if session[2] > self.now_ms}
        self.keys = {name: known for name, known in self.keys.items() if known[1] > self.now_ms}

    def decide(self, envelope: Envelope, revisions: dict[str, str], *, is_busy: bool = False) -> str:
        """Apply the command to the model and return its result code.

        The model does not meter work, so `is_busy` passes in that the state machine returned `busy`. The model returns `busy`
        too, without changing anything, only where that result is allowed.
        """
        self.commands_in_entry += 1
        name = (envelope.scope, envelope.key)
        if name in self.keys:
            fingerprint, _, code = self.keys[name]
            if fingerprint and envelope.fingerprint and fingerprint != envelope.fingerprint:
                return "key-reused"
            return code
        if self.now_ms > envelope.deadline_ms:
            return "deadline-passed"
        if is_busy and self.commands_in_entry > 1 and envelope.session_id in self.sessions:
            return "busy"
        code = self.carry_out(envelope, revisions)
        if code not in FORGETTABLE:
            kept = 15_000 if envelope.keep_ms <= 15_000 else 86_400_000
            self.keys[name] = (envelope.fingerprint, self.now_ms + kept, code)
        return code

    def carry_out(self, envelope: Envelope, revisions: dict[str, str]) -> str:
        # Typed as object because narrowing the union of all commands costs mypy seconds.
        command: object = envelope.command
        match command:
            case BirthCluster():
                return self.bootstrap(command)
            case _ if not self.bootstrapped:
                return "not-born"
            case RegisterUser():
                if command.login_key in self.logins:
                    return "login-taken"
                if command.user_id in self.hashes:
                    return "duplicate-id"
                self.hashes[command.user_id] = command.password_hash
                self.logins.add(command.login_key)
                return "ok"
            case OpenSession():
                if self.hashes.get(command.user_id) != command.verified_hash:
                    return "credentials-changed"
                if command.session_id in self.sessions:
                    return "duplicate-id"
                self.hashes[command.user_id] = command.new_hash or command.verified_hash
                end_ms = self.now_ms + min(command.lifetime_ms, self.longest_ms(command.user_id))
                self.sessions[command.session_id] = (command.user_id, 0, end_ms, self.now_ms, self.now_ms)
                return "ok"
            case RotateSession():
                return self.rotate(command)
        if envelope.session_id not in self.sessions:
            return "unauthenticated"
        user = self.sessions[envelope.session_id][0]
        if user != envelope.scope:
            return "unauthenticated"
        match command:
            case CloseSession():
                del self.sessions[envelope.session_id]
                return "ok"
            case BookSeat():
                return self.book(command, user, revisions)
            case CancelBooking():
                return self.cancel(command, user)
            case RestoreBooking():
                return self.restore(command.want, user, revisions)
            case _:
                raise AssertionError(f"the logs of the model hold no {type(command).__name__}")

    def bootstrap(self, command: BirthCluster) -> str:
        if self.bootstrapped:
            return "already-born"
        self.bootstrapped = True
        self.hashes[command.admin_id] = command.admin_password_hash
        self.administrators.add(command.admin_id)
        self.logins.add(command.admin_login_key)
        self.seats = {space.id: {seat.id for seat in space.seats} for space in command.spaces}
        return "ok"

    def rotate(self, command: RotateSession) -> str:
        if command.target_session_id not in self.sessions:
            return "unauthenticated"
        user, generation, _, created_ms, rotated_ms = self.sessions[command.target_session_id]
        if command.generation > generation:
            return "unauthenticated"
        if command.generation == generation - 1 and self.now_ms - rotated_ms <= REFRESH_GRACE_MS:
            return "ok"
        if command.generation < generation:
            del self.sessions[command.target_session_id]
            return "refresh-reused"
        end_ms = min(self.now_ms + command.lifetime_ms, created_ms + self.longest_ms(user))
        self.sessions[command.target_session_id] = (user, generation + 1, end_ms, created_ms, self.now_ms)
        return "ok"

    def longest_ms(self, user_id: str) -> int:
        """Return the maximum session lifetime for the user, in milliseconds."""
        return ADMINISTRATOR_SESSION_MS if user_id in self.administrators else SESSION_MS

    def book(self, command: BookSeat, user: str, revisions: dict[str, str], *, begun: bool = False) -> str:
        if command.space_id not in self.seats:
            return "unknown-space"
        if command.grid.rules_revision != revisions[command.space_id]:
            return "rules-changed"
        if command.seat_id not in self.seats[command.space_id]:
            return "unknown-seat"
        step = command.grid.slot_cells
        slots = [first + number * step for first, count in command.grid.windows for number in range(count)]
        wanted = [command.start_cell + number * step for number in range(command.slots)]
        if not wanted:
            return "off-grid"
        if not any(slot <= command.start_cell < slot + step for slot in slots):
            return "closed"
        if any(slot not in slots for slot in wanted):
            return "off-grid"
        if command.start_cell * CELL_MS <= self.now_ms and not begun:
            return "past"
        if command.booking_id in self.bookings:
            return "duplicate-id"
        cells = range(command.start_cell, command.start_cell + command.slots * step)
        seat = (command.space_id, command.seat_id)
        if any(
            other.live and other.seat == seat and set(other.cells) & set(cells)
            for other in self.bookings.values()
        ):
            return "seat-taken"
        self.bookings[command.booking_id] = Taken(seat, user, cells)
        return "ok"

    def cancel(self, command: CancelBooking, user: str) -> str:
        booking = self.bookings.get(command.booking_id)
        if booking is None or (booking.user != user and user != "root"):
            return "booking-not-found"
        if not booking.live:
            return "ok"
        if booking.cells.stop * CELL_MS <= self.now_ms:
            return "booking-completed"
        booking.live = False
        booking.cancelled_by = user
        return "ok"

    def restore(self, want: BookSeat, user: str, revisions: dict[str, str]) -> str:
        booking = self.bookings.get(want.booking_id)
        if booking is None or (booking.user != user and user != "root"):
            return "booking-not-found"
        if booking.live:
            return "ok"
        if booking.cells.stop * CELL_MS <= self.now_ms:
            return "booking-completed"
        cells = range(want.start_cell, want.start_cell + want.slots * want.grid.slot_cells)
        if (booking.seat, booking.cells) != ((want.space_id, want.seat_id), cells):
            return "booking-changed"
        if user not in ("root", booking.cancelled_by):
            return "cancelled-by-staff"
        del self.bookings[want.booking_id]
        code = self.book(want, booking.user, revisions, begun=True)
        self.bookings.setdefault(want.booking_id, booking)
        return code
