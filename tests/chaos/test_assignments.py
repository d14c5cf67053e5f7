"""Tests of the checker for races between reclaiming a fixed desk and booking it."""

import asyncio
from datetime import date
from unittest.mock import AsyncMock

import pytest

from scripts.tools.chaos.assignments import Race, Races, find_violations


@pytest.mark.parametrize(
    ("reclaim", "book", "is_held", "is_booked", "found"),
    [
        ("ok", "refused", True, False, 0),
        ("refused", "ok", False, True, 0),
        ("unknown", "unknown", False, False, 0),
        ("ok", "ok", True, True, 1),
        ("ok", "refused", False, False, 1),
        ("refused", "ok", True, False, 2),
        ("unknown", "refused", False, True, 1),
    ],
)
def test_race_to_reclaim_and_book_fixed_desk_is_checked_against_final_state(
    reclaim, book, is_held, is_booked, found
) -> None:
    race = Race(date(2026, 12, 1), "ok", reclaim, book)
    assert len(find_violations(race, is_held=is_held, is_booked=is_booked)) == found


async def test_race_that_is_cancelled_as_it_starts_leaves_no_request_unawaited():
    client = AsyncMock()
    task = asyncio.create_task(Races(client, "1").run(0))
    await asyncio.sleep(0)  # The two requests' tasks now exist, but have not started.
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task
    client.assignments.release.assert_awaited_once()
    client.assignments.reclaim.assert_not_called()
    client.book.assert_not_called()
