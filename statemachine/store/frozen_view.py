"""A copy-on-write view of a table's rows at one index.

**How.** Records never change, so what a view has to protect itself against is records being replaced or dropped. Of the large tables
only the lists of pages are copied (`paged_list.py`): the ids of users and bookings are kept in the order in which they came;
remembered outcomes are queues of the records themselves. Tables of few rows are listed. Before a user, a booking or the
sessions of a user change, the tables hand every live view what it was (a *pre-image*, `pre_images.py`), and the view keeps the first it is
given. A row of the view is its pre-image, or, where there is none, the row of the live table. No dictionary that changes is ever walked.

**Order.** It follows from the state alone, so equal states have equal snapshots. Sessions stand by their users, oldest first.

**Overlapping views** are allowed: each has its own pre-images. The tables know views by weak references only, so one that is abandoned costs
nothing from that moment on; whoever walks a table holds the view.

A view is walked on the thread that applies; between two steps of a walk anything may be applied.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from functools import partial
from itertools import chain, islice
from typing import Any, Generic, NamedTuple, Protocol, TypeVar

from deskraft.statemachine.accounts.sessions.model import Session
from deskraft.statemachine.accounts.store import AccountStore
from deskraft.statemachine.store.paged_list import RUN_ITEMS, Pages, SplicedPages, View

Row = TypeVar("Row")

USERS_EXAMINED = 1024  # without a session, before a walk over sessions lets others have their turn


class FrozenTable(NamedTuple, Generic[Row]):
    """How many rows a table had, and a walk over them that may begin again: few at a time, in order; an empty run says that looking
    took long enough.
    """

    length: int
    runs: Callable[[], Iterator[list[Row]]]


class _Paged(Protocol[Row]):
    def __len__(self) -> int: ...

    def runs(self) -> Iterator[list[Row]]: ...


def listed(rows: Iterable[Row]) -> FrozenTable[Row]:
    """A table of few rows."""
    copy = list(rows)
    return FrozenTable(len(copy), partial(_runs_of, copy))


def one_by_one(rows: Iterable[Row]) -> FrozenTable[Row]:
    """A table of few rows, each of which may be as large as hundreds of others."""
    copy = list(rows)
    return FrozenTable(len(copy), lambda: ([row] for row in copy))


def pairs(rows: dict[str, int]) -> FrozenTable[tuple[str, int]]:
    """A table of numbers by name."""
    copy = rows.copy()
    return FrozenTable(len(copy), partial(_runs_of, copy.items()))


def nested(rows: Mapping[Any, Mapping[Any, Row]]) -> FrozenTable[Row]:
    """A small table whose rows are spread over several dictionaries."""
    return listed(chain.from_iterable(each.values() for each in rows.values()))


def joined(parts: list[Collection[Row]]) -> FrozenTable[Row]:
    """A table whose parts no longer change."""
    return FrozenTable(sum(map(len, parts)), lambda: _runs_of(chain.from_iterable(parts)))


def paged(view: _Paged[Row]) -> FrozenTable[Row]:
    """A table whose rows are kept in pages."""
    return FrozenTable(len(view), view.runs)


def records(
    ids: Pages[str] | SplicedPages[str], before: Mapping[str, Row], now: Mapping[str, Row]
) -> FrozenTable[Row]:
    """A table in the order of its ids, with the pre-images of the rows that are replaced or dropped."""
    frozen = ids.view()
    return FrozenTable(len(frozen), partial(_walk_records, frozen, before, now))


def sessions(accounts: AccountStore, before: Mapping[str, list[Session]]) -> FrozenTable[Session]:
    """The table of sessions, with the pre-images of those of a user."""
    user_ids = accounts.user_ids.view()
    return FrozenTable(len(accounts.sessions), partial(_walk_sessions, accounts, user_ids, before))


def _runs_of(rows: Iterable[Row]) -> Iterator[list[Row]]:
    left = iter(rows)
    while run := list(islice(left, RUN_ITEMS)):
        yield run


def _walk_records(ids: View[str], before: Mapping[str, Row], now: Mapping[str, Row]) -> Iterator[list[Row]]:
    for run in ids.runs():
        yield [before[each] if each in before else now[each] for each in run]


def _walk_sessions(
    accounts: AccountStore, user_ids: View[str], before: Mapping[str, list[Session]]
) -> Iterator[list[Session]]:
    now, by_user = accounts.sessions, accounts.sessions_by_user
    found: list[Session] = []
    examined = 0
    for ids in user_ids.runs():
        for user_id in ids:
            if user_id in before:
                found += before[user_id]
            else:
                found += [now[session_id] for session_id in by_user.get(user_id, ())]
            if len(found) >= RUN_ITEMS:
                yield found
                found = []
                examined = 0
        examined += len(ids)
        if examined >= USERS_EXAMINED:
            yield found
            found = []
            examined = 0
    if found:
        yield found
