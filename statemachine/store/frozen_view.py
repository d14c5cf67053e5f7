"""A copy-on-write view of a table's rows at one log index.

**Mechanism.** Records are immutable, so a view only has to guard against records being replaced or deleted. For large tables,
only the list of pages is copied (`paged_list.py`): user and booking ids are paged in creation order, and cached outcomes are
paged queues of the records themselves. Small tables are copied to a list. Before a user, a booking or a user's sessions change,
the store gives every live view the old value (a *pre-image*, `pre_images.py`), and the view keeps the first pre-image that it
gets. A view's row is its pre-image if there is one, and otherwise the row of the live table. A dictionary that can change is
never iterated.

**Order.** The row order depends only on the state, so equal states have equal snapshots. Sessions are grouped by user, oldest first.

**Overlapping views** are allowed; each has its own pre-images. The stores hold only weak references to views, so an abandoned
view costs nothing. Code that iterates a table must keep a reference to the view.

A view is iterated on the thread that applies entries. Any entry may be applied between two iteration steps.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from functools import partial
from itertools import batched, chain
from typing import Any, NamedTuple, Protocol

from deskraft.statemachine.accounts.sessions.model import Session
from deskraft.statemachine.accounts.store import AccountStore
from deskraft.statemachine.store.paged_list import RUN_ITEMS, Pages, SplicedPages, View

# The session scan yields after examining this many users, even if it found no session, so that other tasks can run.
USERS_EXAMINED = 1024


class FrozenTable[Row](NamedTuple):
    """A frozen table: its row count, and a function that iterates over its rows in small batches, in order.

    `runs` may be called repeatedly. An empty batch lets the caller pause during a long scan.
    """

    length: int
    runs: Callable[[], Iterator[list[Row]]]


class _Paged[Row](Protocol):
    def __len__(self) -> int: ...

    def runs(self) -> Iterator[list[Row]]: ...


def listed[Row](rows: Iterable[Row]) -> FrozenTable[Row]:
    """Freeze a small table by copying its rows to a list."""
    copy = list(rows)
    return FrozenTable(len(copy), partial(_runs_of, copy))


def one_by_one[Row](rows: Iterable[Row]) -> FrozenTable[Row]:
    """Freeze a small table of large rows. Each batch has a single row."""
    copy = list(rows)
    return FrozenTable(len(copy), lambda: ([row] for row in copy))


def pairs(rows: dict[str, int]) -> FrozenTable[tuple[str, int]]:
    """Freeze a dictionary of numbers as a table of (name, number) rows."""
    copy = rows.copy()
    return FrozenTable(len(copy), partial(_runs_of, copy.items()))


def nested[Row](rows: Mapping[Any, Mapping[Any, Row]]) -> FrozenTable[Row]:
    """Freeze a small table whose rows are stored in nested dictionaries."""
    return listed(chain.from_iterable(inner.values() for inner in rows.values()))


def joined[Row](parts: list[Collection[Row]]) -> FrozenTable[Row]:
    """Freeze a table that consists of several collections which no longer change. No rows are copied."""
    return FrozenTable(sum(map(len, parts)), lambda: _runs_of(chain.from_iterable(parts)))


def paged[Row](view: _Paged[Row]) -> FrozenTable[Row]:
    """Wrap a view of a paged list as a frozen table."""
    return FrozenTable(len(view), view.runs)


def records[Row](
    ids: Pages[str] | SplicedPages[str], before: Mapping[str, Row], now: Mapping[str, Row]
) -> FrozenTable[Row]:
    """Freeze a table in the order of `ids`. A row is read from the pre-images in `before` if present, otherwise from `now`."""
    frozen = ids.view()
    return FrozenTable(len(frozen), partial(_walk_records, frozen, before, now))


def sessions(accounts: AccountStore, before: Mapping[str, list[Session]]) -> FrozenTable[Session]:
    """Freeze the session table. A user's sessions are read from the pre-images in `before` if present, otherwise from the store."""
    user_ids = accounts.user_ids.view()
    return FrozenTable(len(accounts.sessions), partial(_walk_sessions, accounts, user_ids, before))


def _runs_of[Row](rows: Iterable[Row]) -> Iterator[list[Row]]:
    return map(list, batched(rows, RUN_ITEMS, strict=False))


def _walk_records[Row](
    ids: View[str], before: Mapping[str, Row], now: Mapping[str, Row]
) -> Iterator[list[Row]]:
    for run in ids.runs():
        yield [before[row_id] if row_id in before else now[row_id] for row_id in run]


def _walk_sessions(
    accounts: AccountStore, user_ids: View[str], before: Mapping[str, list[Session]]
) -> Iterator[list[Session]]:
    now, by_user = accounts.sessions, accounts.sessions_by_user
    batch: list[Session] = []
    examined = 0
    for ids in user_ids.runs():
        for user_id in ids:
            if user_id in before:
                batch += before[user_id]
            else:
                batch += [now[session_id] for session_id in by_user.get(user_id, ())]
            if len(batch) >= RUN_ITEMS:
                yield batch
                batch = []
                examined = 0
        examined += len(ids)
        if examined >= USERS_EXAMINED:
            yield batch
            batch = []
            examined = 0
    if batch:
        yield batch
