"""Tests that the responses of three real nodes conform to `/openapi.json`.

These are short runs of `conformance.py`; `scripts/conformance` does the long run. Each failure is shown with the seed and a
request that reproduces it.
"""

import asyncio
from collections.abc import Sequence
from pathlib import Path

import pytest

from scripts.tools.cluster.cluster import running_cluster
from scripts.tools.cluster.conformance import EXTRA, Fixtures, Plan, explore
from scripts.tools.seeds import seed_of_run

BOOKING = r"^/(api/v1/bookings\b|book$|cancel$|history$)"
EDGES = (Plan("admin", 1, 60, ("coverage",), BOOKING),)
ALL_EDGES = (Plan("admin", 1, 240, ("coverage",)),)
PLANS = (
    Plan("admin", 1, 28, ("coverage", "fuzzing")),
    Plan("user", 1, 22, ("coverage", "stateful")),
    Plan("nobody", 1, 10, ("fuzzing",)),
    Plan("leaver", 1, 12, ("examples", "fuzzing")),
)
# Minimum share of the tried API operations that must succeed; below it, the fuzzer is not exercising the API.
# This is a share because the number of operations tried depends on the machine's speed.
LEAST_SERVED = 1 / 3


@pytest.mark.nightly
@pytest.mark.timeout(300)
async def test_booking_endpoints_conform_at_schema_boundaries(tmp_path: Path) -> None:
    """Schemathesis deterministically calls each booking endpoint with each field at and just beyond its limits."""
    await _explore(tmp_path, EDGES)


@pytest.mark.nightly
@pytest.mark.timeout(400)
async def test_all_endpoints_conform_at_schema_boundaries(tmp_path: Path) -> None:
    """Schemathesis deterministically calls every endpoint with each field at and just beyond its limits."""
    await _explore(tmp_path, ALL_EDGES)


@pytest.mark.nightly
@pytest.mark.timeout(300)
async def test_responses_to_random_requests_conform_to_openapi(tmp_path: Path) -> None:
    """Random requests and request sequences are sent under every user role."""
    await _explore(tmp_path, PLANS)


async def _explore(tmp_path: Path, plans: Sequence[Plan]) -> None:
    seed = seed_of_run()
    served: set[str] = set()
    asked: set[str] = set()
    async with running_cluster(tmp_path, extra=EXTRA) as cluster:
        urls = cluster.urls
        ground = await asyncio.to_thread(Fixtures, urls[0], cluster.folder)
        for number, plan in enumerate(plans):
            url = urls[number % len(urls)]
            report = await asyncio.to_thread(explore, url, ground, plan, seed)
            print(
                f"{plan.role}: {report.requests} requests, {len(report.served)} of {len(report.statuses)} calls served"
            )
            assert not report.findings, f"seed {seed}: {report.shown()}"
            served |= report.served
            asked |= set(report.statuses)
        cluster.assert_no_traceback()
        await cluster.wait_until_equal()
    assert len(served) > len(asked) * LEAST_SERVED, f"seed {seed}: of {len(asked)} only {sorted(served)}"
