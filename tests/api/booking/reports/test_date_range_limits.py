"""The error for a date range that is too long names the longest range that the endpoint accepts."""

import re
from datetime import date, timedelta

import pytest
from aiohttp import ClientResponse

from tests.api.conftest import Node

FIRST = date(2026, 12, 1)


@pytest.mark.parametrize(
    "path",
    [
        "/api/v1/admin/reports/occupancy?space_id=hq&",
        "/api/v1/admin/reports/bookings?space_id=hq&",
        "/api/v1/admin/reports/people?space_id=hq&",
        "/api/v1/bookings/cancel-days",
        "/api/v1/admin/spaces/hq/days",
    ],
)
async def test_error_names_longest_accepted_range(node: Node, path: str) -> None:
    admin = await node.admin()

    async def request(days: int) -> ClientResponse:
        last = FIRST + timedelta(days)
        if "?" in path:
            return await node.get(f"{path}from={FIRST}&to={last}", admin)
        return await node.post(path, {"first": str(FIRST), "last": str(last)}, admin)

    named = re.search(r"(\d+) days", await (await request(1_000)).text())
    assert named is not None
    assert (await request(int(named[1]))).ok
    assert (await request(int(named[1]) + 1)).status == 422
