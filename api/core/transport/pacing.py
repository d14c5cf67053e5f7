"""Lets a long read share the event loop, on which this node also applies the log and answers its peers.

Entries are applied during a pause. So loop over a copy, never over a table of the state, and expect a row that is looked up
after a pause to have changed or gone.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Iterable
from typing import TypeVar

ROWS_A_TURN = 500  # of about ten microseconds each

T = TypeVar("T")


async def paced(
    items: Iterable[T], per_turn: int = 0, weight: Callable[[T], int] | None = None
) -> AsyncIterator[T]:
    """The items, with a pause after every `per_turn` of them, by default `ROWS_A_TURN`; one may count as `weight(item)`.

    Fewer items cause no pause.
    """
    most, done = per_turn or ROWS_A_TURN, 0
    for item in items:
        yield item
        done += 1 if weight is None else weight(item)
        if done >= most:
            done = 0
            await asyncio.sleep(0)
