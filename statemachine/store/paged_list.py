"""A FIFO sequence with point-in-time views.

The large tables keep the order of their rows in one. A view of it is taken in time that grows with the number
of *pages*, a thousandth of the number of items, and stays as it was: full pages never change, and the view
notes how far the last one had been filled and where the first began.

An item may also be **forgotten** out of order. It stays in place and is skipped, costing only its memory until its page is dropped; earlier
views still show it.

Full pages are tuples, because a tuple of what the garbage collector does not follow is not followed either: a
million ids or records cost a collection nothing.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import deque
from collections.abc import Iterator, Sequence
from itertools import accumulate, chain, islice
from typing import Generic, TypeVar

T = TypeVar("T")

PAGE_ITEMS = 1024
RUN_ITEMS = 16  # how many items a walk hands out at once


class Pages(Generic[T]):
    """Append at the end, take from the beginning."""

    __slots__ = ("_full", "_gone", "_skip", "_tail")

    def __init__(self) -> None:
        self._full: deque[tuple[T, ...]] = deque()
        self._tail: list[T] = []  # appended to until it is full, and never changed otherwise
        self._skip = 0  # items of the first page that have been taken
        self._gone: set[int] = set()  # identities of forgotten items that are still in a page

    def __len__(self) -> int:
        return len(self._full) * PAGE_ITEMS + len(self._tail) - self._skip - len(self._gone)

    def __iter__(self) -> Iterator[T]:
        return chain.from_iterable(self.view().runs())

    def __eq__(self, other: object) -> bool:
        return list(self) == list(other) if isinstance(other, Pages) else NotImplemented

    __hash__ = None  # type: ignore[assignment] # it changes

    def append(self, item: T) -> None:
        """Add an item at the end."""
        tail = self._tail
        tail.append(item)
        if len(tail) == PAGE_ITEMS:
            self._full.append(tuple(tail))
            self._tail = []
            self._drop_taken()

    def extend(self, items: Sequence[T]) -> None:
        """Add items at the end."""
        if len(self._tail) + len(items) < PAGE_ITEMS:
            self._tail += items
        else:
            for item in items:
                self.append(item)

    def first(self) -> T | None:
        """The oldest item, if there is one."""
        while self._gone and (oldest := self._oldest()) is not None and id(oldest) in self._gone:
            self._gone.discard(id(oldest))
            self._drop_oldest()
        return self._oldest()

    def _oldest(self) -> T | None:
        if self._full:
            return self._full[0][self._skip]
        return self._tail[self._skip] if self._skip < len(self._tail) else None

    def drop_first(self) -> None:
        """Take the oldest item away. A page goes when all of it has been taken."""
        if self._gone:
            self.first()  # skips forgotten items
        self._drop_oldest()

    def drop(self, count: int) -> None:
        """Take so many of the oldest items away. Only for a sequence of which nothing is ever forgotten."""
        assert not self._gone
        assert count <= len(self)
        pages, self._skip = divmod(self._skip + count, PAGE_ITEMS)
        for _ in range(pages):
            self._full.popleft()

    def purge(self, item: T) -> None:
        """Skip an item from now on. It is matched by identity and must occur once in the sequence."""
        self._gone.add(id(item))

    def compact(self) -> None:
        """Free the memory of forgotten items, once they are a quarter of all."""
        if 3 * len(self._gone) > len(self):
            pages = list(self.view().runs(PAGE_ITEMS))
            self._tail = pages.pop() if pages and len(pages[-1]) < PAGE_ITEMS else []
            self._full, self._skip, self._gone = deque(map(tuple, pages)), 0, set()

    def slice(self, first: int, count: int) -> list[T]:
        """Some items by their places. Only for a sequence of which nothing is ever forgotten."""
        assert not self._gone
        last = min(first + count, len(self))
        found: list[T] = []
        at = first
        while at < last:
            page, place = divmod(at + self._skip, PAGE_ITEMS)
            items = self._full[page] if page < len(self._full) else self._tail
            taken = items[place : place + last - at]
            found += taken
            at += len(taken)
        return found

    def _drop_oldest(self) -> None:
        assert self._full or self._skip < len(self._tail)
        self._skip += 1
        if self._full:
            self._drop_taken()

    def _drop_taken(self) -> None:
        if self._skip == PAGE_ITEMS:
            self._full.popleft()
            self._skip = 0

    def view(self) -> View[T]:
        """The sequence as it is now; what happens later does not change it."""
        raw = len(self) + len(self._gone)
        return View(tuple(self._full), self._tail, self._skip, raw, frozenset(self._gone))


class SplicedPages(Generic[T]):
    """Append at the end, remove anywhere. Its pages have any length up to PAGE_ITEMS."""

    __slots__ = ("_full", "_tail")

    def __init__(self) -> None:
        self._full: list[tuple[T, ...]] = []
        self._tail: list[T] = []

    def __len__(self) -> int:
        return sum(map(len, self._full)) + len(self._tail)

    def __iter__(self) -> Iterator[T]:
        return chain(*self._full, self._tail)

    def __eq__(self, other: object) -> bool:
        return list(self) == list(other) if isinstance(other, SplicedPages) else NotImplemented

    __hash__ = None  # type: ignore[assignment] # it changes

    def append(self, item: T) -> None:
        """Add an item at the end."""
        tail = self._tail
        tail.append(item)
        if len(tail) == PAGE_ITEMS:
            self._full.append(tuple(tail))
            self._tail = []

    def _find(self, place: int) -> tuple[int, int]:
        """The page that holds a place, and where that page begins."""
        starts = list(accumulate(map(len, self._full), initial=0))
        page = bisect_right(starts, place) - 1
        return page, starts[page]

    def slice(self, first: int, count: int) -> list[T]:
        """Some items by their places."""
        page, start = self._find(first)
        return list(islice(chain(*self._full[page:], self._tail), first - start, first - start + count))

    def splice(self, first: int, count: int, kept: list[T]) -> None:
        """Put `kept` in the place of `count` items. Views that were taken before still show what was."""
        low, start = self._find(max(0, first - PAGE_ITEMS))  # with the page before, so that short ones merge
        high, _ = self._find(first + count)
        items = list(chain(*self._full[low : high + 1]))
        if high == len(self._full):
            items += self._tail
            self._tail = []
        items[first - start : first - start + count] = kept
        self._full[low : high + 1] = [
            tuple(items[at : at + PAGE_ITEMS]) for at in range(0, len(items), PAGE_ITEMS)
        ]

    def view(self) -> View[T]:
        """The sequence as it is now; what happens later does not change it."""
        return View(tuple(self._full), self._tail, 0, len(self), frozenset())


class View(Generic[T]):
    """A frozen view of a sequence; it can be iterated repeatedly."""

    __slots__ = ("_full", "_gone", "_length", "_skip", "_tail")

    def __init__(
        self, full: tuple[tuple[T, ...], ...], tail: list[T], skip: int, length: int, gone: frozenset[int]
    ) -> None:
        self._full = full
        self._tail = tail
        self._skip = skip
        self._length = length
        self._gone = gone

    def __len__(self) -> int:
        return self._length - len(self._gone)

    def runs(self, size: int = 0) -> Iterator[list[T]]:
        """The items in order, `size` or RUN_ITEMS at a time wherever the pages end: how a sequence is cut follows from its
        items alone.
        """
        items: Iterator[T] = chain.from_iterable(self._chunks())
        if self._gone:
            gone = self._gone
            items = (item for item in items if id(item) not in gone)
        while run := list(islice(items, size or RUN_ITEMS)):
            yield run

    def _chunks(self) -> Iterator[Iterator[T]]:
        left = self._length
        skip = self._skip
        for page in chain(self._full, (self._tail,)):
            yield islice(page, skip, skip + left)  # the last page may have grown since
            left -= len(page) - skip
            skip = 0
