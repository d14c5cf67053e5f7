"""Leaders are killed under load, and a webhook receiver hears of every booking that there is, and of no other."""

from __future__ import annotations

from pathlib import Path

import pytest

from scripts.tools.cluster import webhook_failover


@pytest.mark.timeout(300)
@pytest.mark.parametrize(("kills", "bookings"), [(2, 120), pytest.param(5, 240, marks=pytest.mark.nightly)])
async def test_everything_committed_is_told_through_kills_of_the_leader(
    tmp_path: Path, kills: int, bookings: int
) -> None:
    verdict = await webhook_failover.run(tmp_path, kills, bookings, print)
    print(verdict)
    assert verdict.complaints == ()
    assert verdict.committed == verdict.received >= bookings
