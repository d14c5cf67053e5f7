"""The event feed: the last FEED_EVENTS_KEPT events of the log, with their positions.

**Replicated.** Streams, emails, webhooks and the broker all deliver events, and all resume from a position after a disconnect
or a leader change. So every member keeps the same window of events, even right after a restart or a snapshot install, and
returns the same events after a position.

**Invariants.** Positions increase. There are no gaps between retained events. Every evicted event was at or before
`lost_through`, so a reader at that position or later has missed nothing. The window is bounded, and the oldest events are
evicted first.

An event's **position** is (index, position): the log entry, and the event within that entry. Events are stored as records, not
bytes, so nothing is encoded while an entry is applied. Logins and session ids are stripped from stored events. When an account
is erased, its id is removed from all earlier events (`purge`); the events keep their positions but no longer identify the user.

Each event is linked to the previous event of its recipient (`recipient_of`), so a user's inbox is read
without walking other users' events. The links are derived, and snapshots do not hold them.

Erasure takes constant time: it is only recorded, and is applied to each event when the event is read or written to a snapshot.
"""

from bisect import bisect_right
from collections import OrderedDict, deque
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
from deskraft.statemachine.booking.rooms.model import AttendeeDeclined
from deskraft.statemachine.limits import FEED_EVENTS_KEPT
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.store.paged_list import Pages, View

# A restored cluster's log continues at the next multiple of this index. It is more entries than a cluster
# writes between a backup and the loss of its data.
INDEX_STRIDE = 100_000_000
EventPosition = tuple[int, int]  # (log index of the entry, position of the event in the entry)
LoggedEvent = tuple[int, int, Event]
# A snapshot row. A first row without an event holds the position `lost_through`.
FeedRow = tuple[int, int, Event | None]

_NAMING_USERS = ("user_id", "by_user_id", "admin_id")
_RECORDS_OF_USERS = ("booking", "before", "waiter", "assignment", "session")

# Precedes every event, because entries that emit events have higher indexes.
BEGINNING: EventPosition = (0, 0)


class _Redactions:
    """The recorded erasures and retention cutoffs, each of which applies to the events up to some position."""

    __slots__ = ("addresses", "cutoffs", "users")

    def __init__(self) -> None:
        # Maps an erased user to the last event position to redact, in position order.
        self.users: OrderedDict[str, EventPosition] = OrderedDict()
        self.addresses = False  # True if replaced email addresses are also removed from the events.
        # Maps a space id to its cutoff cell and the last event position to redact.
        self.cutoffs: dict[str, tuple[int, EventPosition]] = {}

    def copy(self) -> _Redactions:
        """Return a copy that later erasures do not affect."""
        copy = _Redactions()
        copy.users, copy.cutoffs = self.users.copy(), self.cutoffs.copy()
        copy.addresses = self.addresses
        return copy

    def drop_through(self, place: EventPosition) -> None:
        """Discard the erasures that apply only to events up to `place`, which have been evicted."""
        while self.users and next(iter(self.users.values())) <= place:
            self.users.popitem(last=False)

    def applied(self, rows: list[LoggedEvent]) -> list[LoggedEvent]:
        """Return the rows with all recorded redactions applied."""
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
    """The bounded window of recent events. Only `apply` appends to it; other code reads it between entries."""

    __slots__ = (
        "_evicted",
        "_newest",
        "_next_number",
        "_previous",
        "_redactions",
        "_rows",
        "erasures",
        "last",
        "lost_through",
    )

    def __init__(self) -> None:
        self._rows: Pages[LoggedEvent] = Pages()
        # An event's number counts the events that this object received before it.
        self._evicted = 0  # The number of the oldest retained event.
        self._next_number = 0
        self._newest: dict[str, int] = {}  # Maps a recipient to the number of their newest event.
        # For each row, the number of its recipient's previous event, or -1.
        self._previous: deque[int] = deque()
        self._redactions = _Redactions()
        self.lost_through: EventPosition = BEGINNING
        self.last: EventPosition | None = None  # Position of the newest retained event.
        # Counts this member's purges. When the count changes, events cached elsewhere may still identify erased users.
        self.erasures = 0

    def __len__(self) -> int:
        return len(self._rows)

    @property
    def first(self) -> EventPosition | None:
        """Return the position of the oldest retained event, or None."""
        row = self._rows.first()
        return None if row is None else (row[0], row[1])

    def extend(self, index: int, events: Iterable[tuple[int, Event]]) -> None:
        """Append the events of one log entry, stripped of logins and session ids."""
        rows = [
            (index, position, _without_names(event) if type(event) in _WITH_NAMES else event)
            for position, event in events
        ]
        if rows:
            self.append(*rows)

    def append(self, *rows: LoggedEvent) -> None:
        """Append one or more events, evicting the oldest events beyond FEED_EVENTS_KEPT."""
        assert rows[0][:2] > (self.last or self.lost_through)
        for _, _, event in rows:
            user_id = _RECIPIENT_OF[type(event)](event)
            self._previous.append(self._newest.get(user_id, -1))
            self._newest[user_id] = self._next_number
            self._next_number += 1
        self._rows.extend(rows)
        self.last = rows[-1][:2]
        if (excess := len(self._previous) - FEED_EVENTS_KEPT) > 0:
            self._evict(excess)

    def _evict(self, count: int) -> None:
        rows = self._rows.slice(0, count)
        for number, (_, _, event) in enumerate(rows, self._evicted):
            user_id = _RECIPIENT_OF[type(event)](event)
            if self._newest[user_id] == number:
                del self._newest[user_id]
            self._previous.popleft()
        self._evicted += count
        self._rows.drop(count)
        self.lost_through = rows[-1][:2]
        self._redactions.drop_through(self.lost_through)

    def after(self, place: EventPosition, limit: int) -> list[LoggedEvent]:
        """Return up to `limit` events after a position, oldest first. Check `lost_through` to see whether earlier events were evicted."""
        if self.last is None or place >= self.last:
            return []
        return self._redactions.applied(self._rows.slice(self._count_through(place), limit))

    def before(self, place: EventPosition, limit: int) -> list[LoggedEvent]:
        """Return the last `limit` events before a position, oldest first. They are not redacted."""
        end = self._count_through((place[0], place[1] - 1))
        return self._rows.slice(max(0, end - limit), min(end, limit))

    def of_recipient(self, user_id: str) -> Iterator[LoggedEvent]:
        """Yield the events whose recipient is the user, newest first.

        Entries may be applied between two items.
        """
        number = self._newest.get(user_id, -1)
        while (at := number - self._evicted) >= 0:
            number = self._previous[at]
            (row,) = self._redactions.applied(self._rows.slice(at, 1))
            if recipient_of(row[2]) == user_id:
                yield row

    def count_after(self, place: EventPosition) -> int:
        """Return the number of retained events after a position."""
        return len(self._rows) - self._count_through(place)

    def sample(self, newest: int, count: int) -> list[LoggedEvent]:
        """Return about `count` evenly spaced events from the last `newest` events. They are not redacted."""
        end = len(self._rows)
        return [self._rows.slice(at, 1)[0] for at in range(end - newest, end, max(1, newest // count))]

    def has(self, place: EventPosition) -> bool:
        """Return whether `place` is a valid reader position: a retained event's position, `BEGINNING` or `lost_through`."""
        if place in (BEGINNING, self.lost_through):
            return True
        at = self._count_through(place)
        return at > 0 and self._rows.slice(at - 1, 1)[0][:2] == place

    def _count_through(self, place: EventPosition) -> int:
        rows = self._rows
        return bisect_right(range(len(rows)), place, key=lambda at: rows.slice(at, 1)[0][:2])

    def purge(self, user_id: str, *, addresses: bool = False) -> None:
        """Anonymise a user in all currently retained events."""
        self.erasures += 1
        if self.last is not None:
            self._redactions.addresses = addresses
            self._redactions.users[user_id] = self.last
            self._redactions.users.move_to_end(user_id)

    def purge_before(self, cutoffs: Mapping[str, int]) -> None:
        """Anonymise the users in events about bookings that ended before their space's cutoff cell. Cutoffs must only increase."""
        self.erasures += 1
        if self.last is not None:
            self._redactions.cutoffs.update(
                {space_id: (cell, self.last) for space_id, cell in cutoffs.items()}
            )

    def view(self) -> EventLogView:
        """Return a point-in-time view of the feed, for a snapshot."""
        return EventLogView(self.lost_through, self._rows.view(), self._redactions.copy())

    def load(self, row: FeedRow) -> bool:
        """Load one snapshot row. Return False if the row is invalid or out of order."""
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
    """Return a getter for the user ids in events of this type.

    The getter is built once per type, because it runs on a hundred thousand events at a time. `AccountErased` is exempt: late
    consumers still need its user id to erase their own copies.
    """
    fields = () if kind is AccountErased else kind.__struct_fields__
    names = [name for name in _NAMING_USERS if name in fields]
    names += [f"{record}.user_id" for record in _RECORDS_OF_USERS if record in fields]
    # Pad to two names, because `attrgetter` returns a tuple only for two or more.
    names += ["at_ms"] * (2 - len(names))
    return attrgetter(*names)


_USERS_OF: dict[type[Event], Callable[[Event], tuple[str, ...]]] = {
    kind: _users_of(kind) for kind in get_args(Event)
}


def _recipient_getter(kind: type[Event]) -> Callable[[Event], str]:
    # The `user_id` of a declined invitation is the attendee, but the notice is for the organiser.
    if "user_id" in kind.__struct_fields__ and kind is not AttendeeDeclined:
        return attrgetter("user_id")
    for record in ("booking", "waiter", "assignment"):
        if record in kind.__struct_fields__:
            return attrgetter(f"{record}.user_id")
    return lambda _: ""


_RECIPIENT_OF = {kind: _recipient_getter(kind) for kind in get_args(Event)}


def recipient_of(event: Event) -> str:
    """Return the id of the only user whose inbox may show the event, or "".

    That is the event's `user_id`, or else the owner of its booking, waitlist entry or fixed desk.
    """
    return _RECIPIENT_OF[type(event)](event)


def without_user(event: Event, user_id: str, *, addresses: bool = False) -> Event:
    """Return the event with the user anonymised, or the same object if the event does not refer to the user."""
    return (
        _anonymous(event, user_id, addresses=addresses) if user_id in _USERS_OF[type(event)](event) else event
    )


def _anonymous(event: Event, user_id: str, *, addresses: bool = False) -> Event:
    """Return a copy of the event with the user's id replaced by `ERASED`, and without the free-text reason, which may name the user."""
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
        """Yield the snapshot rows in batches, oldest first."""
        if self._lost_through != BEGINNING:
            yield [(*self._lost_through, None)]
        for run in self._rows.runs():
            yield [*self._redactions.applied(run)]
