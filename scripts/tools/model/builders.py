"""A small state machine fixture for tests: one space, an administrator, two users, and a clock that the test advances."""

from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.accounts.security_log.model import Origin
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.booking.bookings.model import Booking, BookSeat, CancelBooking, DayGrid
from deskraft.statemachine.cluster.bootstrap.model import BirthCluster
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import (
    KEEP_NODE_KEY_MS,
    Command,
    Envelope,
    attributed,
    encode_batch,
    encode_envelope,
)
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import ChangeConsent, NewSpace, ReviseSpace, Seat, SpaceRules
from deskraft.statemachine.state import Applied, State
from deskraft.statemachine.versions import VERSION

NOW_MS = 1_800_000_000_000  # 2027-01-15 08:00 UTC
TODAY = NOW_MS // CELL_MS // CELLS_PER_DAY
NOW_CELL = NOW_MS // CELL_MS
HOUR = 12  # One hour, in five-minute cells.
HOUR_MS = 3_600_000
DAY_MS = 24 * HOUR_MS
OPEN_CELL = TODAY * CELLS_PER_DAY + 6 * HOUR  # 06:00 UTC, two hours before NOW_MS.
FREE_CELL = TODAY * CELLS_PER_DAY + 10 * HOUR  # 10:00 UTC, two hours after NOW_MS.
SEATS = ("A1", "A2", "A3", "A4", "A5", "A6")
MONTH_MS = 30 * DAY_MS


def new_space(space_id: str = "hq", slot_minutes: int = 60, seats: tuple[str, ...] = SEATS) -> NewSpace:
    return NewSpace(
        space_id, "HQ", "Europe/Moscow", 480, 1320, slot_minutes, tuple(Seat(seat, seat) for seat in seats)
    )


def bootstrap_command(*spaces: NewSpace) -> BirthCluster:
    return BirthCluster("root", "Admin", "admin", "hash-root", spaces or (new_space(),))


def state_at(version: int = VERSION) -> State:
    """Return an empty state that runs the rules of `version`."""
    state = State()
    state.version = version
    return state


class World:
    """A state machine with helper methods for tests. `do` applies one command as its own log entry.

    A new state runs the rules of `version`. A given `state` keeps its own version.
    """

    def __init__(
        self,
        state: State | None = None,
        *,
        populated: bool = True,
        spaces: tuple[NewSpace, ...] = (),
        version: int = VERSION,
    ) -> None:
        self.state = state_at(version) if state is None else state
        self.now_ms = NOW_MS
        self.requests = 0
        self.applied = Applied([], [])
        if populated:
            assert self.do(bootstrap_command(*spaces)).ok
            for user in ("ann", "bob"):
                assert self.do(RegisterUser(user, user, user, f"hash-{user}"), scope=f"login:{user}").ok
            for user in ("root", "ann", "bob"):
                session = OpenSession(f"s-{user}", user, f"hash-{user}", "", MONTH_MS)
                assert self.do(session, scope=f"login:{user}").ok

    def envelope(
        self,
        command: Command,
        *,
        scope: str | None = None,
        key: str | None = None,
        fingerprint: bytes = b"",
        keep_ms: int = KEEP_NODE_KEY_MS,
        deadline_ms: int | None = None,
        session: str = "",
        origin: Origin | None = None,
    ) -> bytes:
        self.requests += 1
        if scope is None:
            scope = session.removeprefix("s-") or "x"  # Idempotency keys are scoped to the session's user.
        deadline_ms = self.now_ms + 2_000 if deadline_ms is None else deadline_ms
        key = f"made-{self.requests}" if key is None else key
        return encode_envelope(
            attributed(
                Envelope(self.requests, scope, key, fingerprint, keep_ms, deadline_ms, session, command),
                origin,
            ),
            self.state.version,
        )

    def batch(self, *envelopes: bytes) -> list[Outcome]:
        return self.raw(encode_batch(self.now_ms, list(envelopes)))

    def raw(self, payload: bytes) -> list[Outcome]:
        self.applied = self.state.apply(self.state.index + 1, payload)
        return [outcome for _, _, _, outcome in self.applied.results]

    def do(self, command: Command, **terms: object) -> Outcome:
        (outcome,) = self.batch(self.envelope(command, **terms))  # type: ignore[arg-type]
        return outcome

    def grid(self, *windows: tuple[int, int], space: str = "hq", slot_cells: int = HOUR) -> DayGrid:
        """Return a grid of slots from (first cell, slot count) windows. The default is today from 06:00 to 20:00 UTC."""
        return DayGrid(self.state.spaces.by_id[space].revision, slot_cells, windows or ((OPEN_CELL, 14),))

    def booking(
        self, booking_id: str = "b1", seat: str = "A1", start: int = FREE_CELL, slots: int = 1, **more: object
    ) -> BookSeat:
        space = str(more.get("space", "hq"))
        grid = more.get("grid") or self.grid(space=space)
        assert isinstance(grid, DayGrid)
        return BookSeat(booking_id, space, seat, start, slots, grid)

    def book(
        self,
        booking_id: str = "b1",
        seat: str = "A1",
        start: int = FREE_CELL,
        slots: int = 1,
        *,
        user: str = "ann",
        **more: object,
    ) -> Outcome:
        return self.do(self.booking(booking_id, seat, start, slots, **more), scope=user, session=f"s-{user}")

    def booked(self, *args: object, **more: object) -> Booking:
        outcome = self.book(*args, **more)  # type: ignore[arg-type]
        assert outcome.code == "ok", outcome
        assert isinstance(outcome.result, Booking)
        return outcome.result

    def set_rules(self, rules: SpaceRules, *, user: str = "root") -> Outcome:
        """Replace the space's rules, keeping its other settings."""
        space = self.state.spaces.by_id[rules.space_id]
        change = ReviseSpace(
            space.id, space.revision, space.name, space.timezone, space.slot_minutes, rules, (), MAX_CELL, ChangeConsent("", "keep", "")
        )  # fmt: skip
        return self.do(change, session=f"s-{user}")

    def cancel(self, booking_id: str, *, user: str = "ann") -> Outcome:
        return self.do(CancelBooking(booking_id), scope=user, session=f"s-{user}")
