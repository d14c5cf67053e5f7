"""Cooperative iteration, which cuts a long loop into steps. `request_budget.py` decides when a handler's next step runs.

Log entries are applied during a pause. So iterate over a copy, never over a table of the state, and expect that a row looked up
after a pause may have been changed or deleted.
"""

import asyncio
from collections.abc import AsyncIterator, Callable, Iterable

ROWS_A_TURN = 500  # Rows processed between pauses. A row takes about ten microseconds.


async def paced[T](
    items: Iterable[T], per_turn: int = 0, weight: Callable[[T], int] | None = None
) -> AsyncIterator[T]:
    """Yield the items, and let other tasks run after every `per_turn` items (by default `ROWS_A_TURN`).

    With `weight`, an item counts as `weight(item)` items. A shorter sequence causes no pause.
    """
    batch_size, done = per_turn or ROWS_A_TURN, 0
    for item in items:
        yield item
        done += 1 if weight is None else weight(item)
        if done >= batch_size:
            done = 0
            await asyncio.sleep(0)
