"""Tests that a webhook receiver gets every committed booking, and no other, while leaders are killed under load."""

from pathlib import Path

import pytest

from scripts.tools.cluster import webhook_failover


@pytest.mark.timeout(300)
@pytest.mark.parametrize(("kills", "bookings"), [(2, 120), pytest.param(5, 240, marks=pytest.mark.nightly)])
async def test_webhook_gets_all_committed_events_across_leader_kills(
    tmp_path: Path, kills: int, bookings: int
) -> None:
    verdict = await webhook_failover.run(tmp_path, kills, bookings, print)
    print(verdict)
    assert verdict.complaints == ()
    assert verdict.committed == verdict.received >= bookings
