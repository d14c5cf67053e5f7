"""The feed: the last FEED_EVENTS_KEPT events of the log, with their positions.

**Why it is state.** Streams, mails, webhooks and the broker all deliver events, and all resume from a position after a disconnect or a
leader change. So every member keeps the same window of events, even right after a restart or a snapshot install, and all agree on what
follows a position.

**Invariants.** Positions increase. Nothing is missing between two events that are kept. Every dropped event was at or before
`lost_through`; a reader at that position or later has missed nothing. The window is bounded, and the oldest go first.

An event's **position** is (index, position): the entry of the log, and the event within it. Events hold records, not bytes: nothing is
encoded while an entry is applied. Logins and the ids of sessions are left out of what is kept, and when an account is erased its id is
taken out of everything that was kept before (`purge`): the positions remain, and identify nobody.

Erasure costs the same however full the window is: it is noted, and applied to each event as it is read or written to a snapshot.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import OrderedDict
from collections.abc import Callable, Iterable, Iterator, Mapping
from operator import attrgetter
from typing import get_args

from msgspec.structs import replace

from deskraft.statemachine.accounts.password_recovery.model import AddressReplaced
from deskraft.statemachine.accounts.registration.model import UserRegistered
from deskraft.statemachine.accounts.sessions.model import SessionEnded, SessionOpened, SessionRotated
from deskraft.statemachine.accounts.users.model import ERASED, AccountErased
from deskraft.statemachine.booking.approval.model import BookingDeclined
from deskraft.statemachine.booking.bookings.model import BookingCancelled
from deskraft.statemachine.booking.moves.model import BookingMoved
from deskraft.statemachine.limits import FEED_EVENTS_KEPT
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.store.paged_list import Pages, View

EventPosition = tuple[int, int]  # index, position
LoggedEvent = tuple[int, int, Event]
FeedRow = tuple[int, int, Event | None]  # of a snapshot; without an event, in front: lost through here

_NAMING_USERS = ("user_id", "by_user_id", "admin_id")
_RECORDS_OF_USERS = ("booking", "before", "waiter", "assignment", "session")

BEGINNING: EventPosition = (0, 0)  # before every event: entries that change something have higher indexes


class _Redactions:
    """What is withheld from the events up to some position."""

    __slots__ = ("addresses", "cutoffs", "users")

    def __init__(self) -> None:
        self.users: OrderedDict[str, EventPosition] = OrderedDict()  # by position
        self.addresses = False  # whether replaced email addresses are removed too
        self.cutoffs: dict[str, tuple[int, EventPosition]] = {}  # by space: a cell

    def copy(self) -> _Redactions:
        """One that later erasures leave as it is."""
        copy = _Redactions()
        copy.users, copy.cutoffs = self.users.copy(), self.cutoffs.copy()
        copy.addresses = self.addresses
        return copy

    def drop_through(self, place: EventPosition) -> None:
        """The events up to here are evicted."""
        while self.users and next(iter(self.users.values())) <= place:
            self.users.popitem(last=False)

    def applied(self, rows: list[LoggedEvent]) -> list[LoggedEvent]:
        """The rows as readers may see them."""
        return list(map(self._redacted, rows)) if self.users or self.cutoffs else rows

    def _redacted(self, row: LoggedEvent) -> LoggedEvent:
        index, position, event = row
        for user_id in _USERS_OF[type(event)](event):
            if user_id in self.users and (index, position) <= self.users[user_id]:
                event = _anonymous(event, user_id, addresses=self.addresses)
        if self.cutoffs and (booking := getattr(event, "booking", None)) is not None:
            cell, through = self.cutoffs.get(booking.space_id, (0, BEGINNING))
            if booking.end_cell < cell and (index, position) <= through and booking.user_id != ERASED:
                event = _anonymous(event, booking.user_id)
        return row if event is row[2] else (index, position, event)


class EventLog:
    """Appended to by `apply` alone; read by everybody else, in between."""

    __slots__ = ("_redactions", "_rows", "erasures", "last", "lost_through")

    def __init__(self) -> None:
        self._rows: Pages[LoggedEvent] = Pages()
        self._redactions = _Redactions()
        self.lost_through: EventPosition = BEGINNING
        self.last: EventPosition | None = None  # of the newest event that is kept
        # Calls of `purge` on this member: events cached elsewhere may still name erased users.
        self.erasures = 0

    def __len__(self) -> int:
        return len(self._rows)

    @property
    def first(self) -> EventPosition | None:
        """The place of the oldest event that is kept."""
        row = self._rows.first()
        return None if row is None else (row[0], row[1])

    def extend(self, index: int, events: Iterable[tuple[int, Event]]) -> None:
        """Add what an entry did."""
        rows = [
            (index, position, _without_names(event) if type(event) in _WITH_NAMES else event)
            for position, event in events
        ]
        if rows:
            self.append(*rows)

    def append(self, *rows: LoggedEvent) -> None:
        """Add one event or more; the oldest make room."""
        assert rows[0][:2] > (self.last or self.lost_through)
        self._rows.extend(rows)
        self.last = rows[-1][:2]
        if (excess := len(self._rows) - FEED_EVENTS_KEPT) > 0:
            self.lost_through = self._rows.slice(excess - 1, 1)[0][:2]
            self._rows.drop(excess)
            self._redactions.drop_through(self.lost_through)

    def after(self, place: EventPosition, limit: int) -> list[LoggedEvent]:
        """The events after a position, oldest first. `lost_through` shows whether any in between were evicted."""
        if self.last is None or place >= self.last:
            return []
        return self._redactions.applied(self._rows.slice(self._count_through(place), limit))

    def before(self, place: EventPosition, limit: int) -> list[LoggedEvent]:
        """The last events before a position, oldest first. They are not redacted: pass them to `naming`."""
        end = self._count_through((place[0], place[1] - 1))
        return self._rows.slice(max(0, end - limit), min(end, limit))

    def naming(self, user_id: str, rows: list[LoggedEvent]) -> list[LoggedEvent]:
        """The rows that name a user, as readers may see them."""
        return self._redactions.applied([row for row in rows if user_id in _USERS_OF[type(row[2])](row[2])])

    def count_after(self, place: EventPosition) -> int:
        """How many of the kept events come after a place."""
        return len(self._rows) - self._count_through(place)

    def sample(self, newest: int, count: int) -> list[LoggedEvent]:
        """About `count` evenly spaced events among the `newest` ones. They are not redacted."""
        end = len(self._rows)
        return [self._rows.slice(at, 1)[0] for at in range(end - newest, end, max(1, newest // count))]

    def has(self, place: EventPosition) -> bool:
        """Whether this is a valid reader position: at an event, at the beginning, or where the window was cut."""
        if place in (BEGINNING, self.lost_through):
            return True
        at = self._count_through(place)
        return at > 0 and self._rows.slice(at - 1, 1)[0][:2] == place

    def _count_through(self, place: EventPosition) -> int:
        rows = self._rows
        return bisect_right(range(len(rows)), place, key=lambda at: rows.slice(at, 1)[0][:2])

    def purge(self, user_id: str, *, addresses: bool = False) -> None:
        """Remove a user from the events that are kept now."""
        self.erasures += 1
        if self.last is not None:
            self._redactions.addresses = addresses
            self._redactions.users[user_id] = self.last
            self._redactions.users.move_to_end(user_id)

    def purge_before(self, cutoffs: Mapping[str, int]) -> None:
        """Take their users out of the events about bookings that ended before the cutoff cell of their space. A cutoff only rises."""
        self.erasures += 1
        if self.last is not None:
            self._redactions.cutoffs.update(
                {space_id: (cell, self.last) for space_id, cell in cutoffs.items()}
            )

    def view(self) -> EventLogView:
        """The rows of a snapshot, as they are now."""
        return EventLogView(self.lost_through, self._rows.view(), self._redactions.copy())

    def load(self, row: FeedRow) -> bool:
        """Add a row of a snapshot; whether it can stand here."""
        index, position, event = row
        place = (index, position)
        if position < 0 or place <= (self.last or self.lost_through):
            return False
        if event is not None:
            self.append((index, position, event))
            return True
        if self.last is not None or self.lost_through != BEGINNING:
            return False
        self.lost_through = place
        return True


_WITH_NAMES = frozenset((UserRegistered, SessionOpened, SessionRotated, SessionEnded))


def _without_names(event: Event) -> Event:
    if isinstance(event, UserRegistered):
        return replace(event, login="")
    if isinstance(event, SessionOpened | SessionRotated):
        return replace(event, session=replace(event.session, id=""))
    return replace(event, session_id="") if isinstance(event, SessionEnded) else event


def _users_of(kind: type[Event]) -> Callable[[Event], tuple[str, ...]]:
    """The getter for the users that an event of this type names; resolved once, as it runs on a hundred thousand events at a time. The
    erasure event itself names nobody here: late consumers still need to know whom to erase.
    """
    fields = () if kind is AccountErased else kind.__struct_fields__
    names = [name for name in _NAMING_USERS if name in fields]
    names += [f"{record}.user_id" for record in _RECORDS_OF_USERS if record in fields]
    names += ["at_ms"] * (2 - len(names))  # with two names or more it is a tuple that is given
    return attrgetter(*names)


_USERS_OF: dict[type[Event], Callable[[Event], tuple[str, ...]]] = {
    kind: _users_of(kind) for kind in get_args(Event)
}


def without_user(event: Event, user_id: str, *, addresses: bool = False) -> Event:
    """The same object when it does not name the user."""
    return (
        _anonymous(event, user_id, addresses=addresses) if user_id in _USERS_OF[type(event)](event) else event
    )


def _anonymous(event: Event, user_id: str, *, addresses: bool = False) -> Event:
    """The event without the user, and without the reason that may name them."""
    changes: dict[str, object] = {}
    for name in _NAMING_USERS:
        if getattr(event, name, None) == user_id:
            changes[name] = ERASED
    for name in _RECORDS_OF_USERS:
        record = getattr(event, name, None)
        if record is not None and record.user_id == user_id:
            changes[name] = replace(record, user_id=ERASED)
    if isinstance(event, BookingCancelled | BookingDeclined | BookingMoved):
        changes["reason"] = ""
    if addresses and isinstance(event, AddressReplaced):
        changes["address"] = ""
    return replace(event, **changes)


class EventLogView:
    """A frozen view of the event log; it can be iterated repeatedly."""

    __slots__ = ("_lost_through", "_redactions", "_rows")

    def __init__(self, lost_through: EventPosition, rows: View[LoggedEvent], redactions: _Redactions) -> None:
        self._redactions = redactions
        self._lost_through = lost_through
        self._rows = rows

    def __len__(self) -> int:
        return len(self._rows) + (self._lost_through != BEGINNING)

    def runs(self) -> Iterator[list[FeedRow]]:
        """Its rows, oldest first."""
        if self._lost_through != BEGINNING:
            yield [(*self._lost_through, None)]
        for run in self._rows.runs():
            yield [*self._redactions.applied(run)]
