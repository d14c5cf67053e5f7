from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator
from operator import attrgetter
from typing import get_args

from msgspec.structs import replace

from deskraft.migration.rules0.events import (
    BookingCancelled,
    Event,
    SessionEnded,
    SessionOpened,
    SessionRotated,
    UserRegistered,
)
from deskraft.migration.rules0.limits import FEED_EVENTS_KEPT
from deskraft.migration.rules0.pages import Pages, View
from deskraft.migration.rules0.records import ERASED

Place = tuple[int, int]
Told = tuple[int, int, Event]
FeedRow = tuple[int, int, Event | None]
_NAMING_USERS = ("user_id", "by_user_id", "admin_id")
_RECORDS_OF_USERS = ("booking", "before", "waiter", "session")
BEGINNING: Place = (0, 0)
END_OF_ENTRY = 2**31 - 1


class Feed:
    __slots__ = ("_rows", "erasures", "is_open", "last", "lost_through")

    def __init__(self) -> None:
        self._rows: Pages[Told] = Pages()
        self.lost_through: Place = BEGINNING
        self.last: Place | None = None
        self.is_open = False
        self.erasures = 0

    def __len__(self) -> int:
        return len(self._rows)

    @property
    def first(self) -> Place | None:
        row = self._rows.first()
        return None if row is None else (row[0], row[1])

    def begin(self, index: int) -> None:
        assert not self.is_open
        assert self.last is None
        self.lost_through = (index - 1, END_OF_ENTRY)
        self.is_open = True

    def extend(self, index: int, events: Iterable[tuple[int, Event]]) -> None:
        for position, event in events:
            self.append((index, position, _without_names(event)))

    def append(self, row: Told) -> None:
        place = (row[0], row[1])
        assert place > (self.last or self.lost_through)
        self._rows.append(row)
        self.last = place
        while len(self._rows) > FEED_EVENTS_KEPT:
            oldest = self.first
            assert oldest is not None
            self.lost_through = oldest
            self._rows.drop_first()

    def after(self, place: Place, limit: int) -> list[Told]:
        if self.last is None or place >= self.last:
            return []
        return self._rows.slice(self._count_through(place), limit)

    def has(self, place: Place) -> bool:
        if place in (BEGINNING, self.lost_through):
            return True
        at = self._count_through(place)
        return at > 0 and self._rows.slice(at - 1, 1)[0][:2] == place

    def _count_through(self, place: Place) -> int:
        rows = self._rows
        return bisect_right(range(len(rows)), place, key=lambda at: rows.slice(at, 1)[0][:2])

    def forget(self, user_id: str) -> None:
        self.erasures += 1

        def change(told: Told) -> Told:
            event = told[2]
            if user_id not in _USERS_OF[type(event)](event):
                return told
            return (told[0], told[1], _anonymous(event, user_id))

        self._rows.rewrite(change)

    def view(self) -> FeedView:
        return FeedView(self.lost_through, self._rows.view())

    def load(self, row: FeedRow) -> bool:
        self.is_open = True
        index, position, event = row
        place = (index, position)
        if not 0 <= position <= END_OF_ENTRY or place <= (self.last or self.lost_through):
            return False
        if event is not None:
            self.append((index, position, event))
            return True
        if self.last is not None or self.lost_through != BEGINNING:
            return False
        self.lost_through = place
        return True


def _without_names(event: Event) -> Event:
    if isinstance(event, UserRegistered):
        return replace(event, login="")
    if isinstance(event, SessionOpened | SessionRotated):
        return replace(event, session=replace(event.session, id=""))
    return replace(event, session_id="") if isinstance(event, SessionEnded) else event


def _users_of(kind: type[Event]) -> Callable[[Event], tuple[str, ...]]:
    fields = kind.__struct_fields__
    names = [name for name in _NAMING_USERS if name in fields]
    names += [f"{record}.user_id" for record in _RECORDS_OF_USERS if record in fields]
    names += ["at_ms"] * (2 - len(names))
    return attrgetter(*names)


_USERS_OF: dict[type[Event], Callable[[Event], tuple[str, ...]]] = {
    kind: _users_of(kind) for kind in get_args(Event)
}


def without_user(event: Event, user_id: str) -> Event:
    return _anonymous(event, user_id) if user_id in _USERS_OF[type(event)](event) else event


def _anonymous(event: Event, user_id: str) -> Event:
    changes: dict[str, object] = {}
    for name in _NAMING_USERS:
        if getattr(event, name, None) == user_id:
            changes[name] = ERASED
    for name in _RECORDS_OF_USERS:
        record = getattr(event, name, None)
        if record is not None and record.user_id == user_id:
            changes[name] = replace(record, user_id=ERASED)
    if isinstance(event, BookingCancelled):
        changes["reason"] = ""
    return replace(event, **changes)


class FeedView:
    __slots__ = ("_lost_through", "_rows")

    def __init__(self, lost_through: Place, rows: View[Told]) -> None:
        self._lost_through = lost_through
        self._rows = rows

    def __len__(self) -> int:
        return len(self._rows) + (self._lost_through != BEGINNING)

    def runs(self) -> Iterator[list[FeedRow]]:
        if self._lost_through != BEGINNING:
            yield [(*self._lost_through, None)]
        for run in self._rows.runs():
            yield [*run]
