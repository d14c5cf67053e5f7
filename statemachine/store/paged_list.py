"""A FIFO sequence with point-in-time views.

Large tables keep their row order in such a sequence. Taking a view costs time proportional to the number of *pages*, a
thousandth of the number of items. A view is stable, because full pages never change, and the view records the start of the
first page and the length of the last.

An item may also be **purged** out of order. A purged item stays in its page and is skipped, and its memory is freed when the
page is dropped. Earlier views still show the item.

Full pages are tuples, because the garbage collector does not track a tuple of untracked objects. So a million ids or records
add nothing to a collection.
"""

from bisect import bisect_right
from collections import deque
from collections.abc import Iterator, Sequence
from itertools import accumulate, batched, chain, compress, islice
from operator import not_

PAGE_ITEMS = 1024
RUN_ITEMS = 16  # Items per batch when a view is iterated.


class Pages[T]:
    """A paged FIFO queue: items are appended at the end and removed from the front."""

    __slots__ = ("_full", "_gone", "_length", "_skip", "_tail")

    def __init__(self) -> None:
        self._full: deque[tuple[T, ...]] = deque()
        self._tail: list[T] = []  # The last, partly filled page. It is append-only, because views share it.
        self._skip = 0  # The number of items already removed from the first page.
        self._gone: set[int] = set()  # The `id()` of each purged item that is still in a page.
        self._length = 0

    def __len__(self) -> int:
        return self._length

    def __iter__(self) -> Iterator[T]:
        return chain.from_iterable(self.view().runs())

    def __eq__(self, other: object) -> bool:
        return list(self) == list(other) if isinstance(other, Pages) else NotImplemented

    __hash__ = None  # type: ignore[assignment]  # The sequence is mutable.

    def append(self, item: T) -> None:
        """Add an item at the end."""
        self._length += 1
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
            self._length += len(items)
            return
        at = 0
        while at < len(items):
            # The last item of each run goes through `append`, which closes a full page.
            end = min(len(items), at + PAGE_ITEMS - len(self._tail)) - 1
            self._tail += items[at:end]
            self._length += end - at
            self.append(items[end])
            at = end + 1

    def first(self) -> T | None:
        """Return the oldest item, or None if the sequence is empty."""
        while self._gone and (oldest := self._oldest()) is not None and id(oldest) in self._gone:
            self._gone.discard(id(oldest))
            self._drop_oldest()
        return self._oldest()

    def _oldest(self) -> T | None:
        if self._full:
            return self._full[0][self._skip]
        return self._tail[self._skip] if self._skip < len(self._tail) else None

    def drop_first(self) -> None:
        """Remove the oldest item. A page is freed once all its items are removed."""
        if self._gone:
            self.first()  # Called for its side effect: it drops purged items from the front.
        self._drop_oldest()
        self._length -= 1

    def drop(self, count: int) -> None:
        """Remove the oldest `count` items. Only valid for a sequence on which `purge` is never called."""
        assert not self._gone
        assert count <= len(self)
        self._length -= count
        pages, self._skip = divmod(self._skip + count, PAGE_ITEMS)
        for _ in range(pages):
            self._full.popleft()

    def purge(self, item: T) -> None:
        """Mark an item as deleted, so that it is skipped from now on. The item is matched by identity and must occur exactly once."""
        if id(item) not in self._gone:
            self._gone.add(id(item))
            self._length -= 1

    def compact(self) -> None:
        """Rebuild the pages without the purged items, once these exceed a quarter of all items."""
        if 3 * len(self._gone) > len(self):
            pages = list(self.view().runs(PAGE_ITEMS))
            self._tail = pages.pop() if pages and len(pages[-1]) < PAGE_ITEMS else []
            self._full, self._skip, self._gone = deque(map(tuple, pages)), 0, set()

    def slice(self, first: int, count: int) -> list[T]:
        """Return up to `count` items from index `first`. Only valid for a sequence on which `purge` is never called."""
        assert not self._gone
        last = min(first + count, len(self))
        result: list[T] = []
        at = first
        while at < last:
            page, offset = divmod(at + self._skip, PAGE_ITEMS)
            items = self._full[page] if page < len(self._full) else self._tail
            page_slice = items[offset : offset + last - at]
            result += page_slice
            at += len(page_slice)
        return result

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
        """Return a point-in-time view that later changes do not affect."""
        raw = len(self) + len(self._gone)
        return View(tuple(self._full), self._tail, self._skip, raw, frozenset(self._gone))


class SplicedPages[T]:
    """A paged sequence that supports appending, and removal at any index. Pages have any length up to PAGE_ITEMS."""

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

    __hash__ = None  # type: ignore[assignment]  # The sequence is mutable.

    def append(self, item: T) -> None:
        """Add an item at the end."""
        tail = self._tail
        tail.append(item)
        if len(tail) == PAGE_ITEMS:
            self._full.append(tuple(tail))
            self._tail = []

    def _find(self, place: int) -> tuple[int, int]:
        """Return the number of the page that holds index `place`, and the index of that page's first item."""
        starts = list(accumulate(map(len, self._full), initial=0))
        page = bisect_right(starts, place) - 1
        return page, starts[page]

    def slice(self, first: int, count: int) -> list[T]:
        """Return up to `count` items from index `first`."""
        page, start = self._find(first)
        return list(islice(chain(*self._full[page:], self._tail), first - start, first - start + count))

    def splice(self, first: int, count: int, kept: list[T]) -> None:
        """Replace `count` items from index `first` by `kept`. Existing views are not affected."""
        # Include the previous page, so that short pages merge.
        low, start = self._find(max(0, first - PAGE_ITEMS))
        high, _ = self._find(first + count)
        items = list(chain(*self._full[low : high + 1]))
        if high == len(self._full):
            items += self._tail
            self._tail = []
        items[first - start : first - start + count] = kept
        self._full[low : high + 1] = batched(items, PAGE_ITEMS, strict=False)

    def view(self) -> View[T]:
        """Return a point-in-time view that later changes do not affect."""
        return View(tuple(self._full), self._tail, 0, len(self), frozenset())


class View[T]:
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
        """Yield the items in order, in batches of `size` (default RUN_ITEMS).

        Batches ignore page boundaries, so equal sequences yield equal batches.
        """
        items: Iterator[T] = chain.from_iterable(self._chunks())
        if self._gone:
            are_gone = map(self._gone.__contains__, map(id, chain.from_iterable(self._chunks())))
            items = compress(items, map(not_, are_gone))
        yield from map(list, batched(items, size or RUN_ITEMS, strict=False))

    def _chunks(self) -> Iterator[Iterator[T]]:
        remaining = self._length
        skip = self._skip
        for page in chain(self._full, (self._tail,)):
            # The last page may have grown since the view was taken.
            yield islice(page, skip, skip + remaining)
            remaining -= len(page) - skip
            skip = 0
