"""Tests that reports count the time for which a booking actually ran, both before and after archiving."""

import pytest

from deskraft.statemachine.protocol import encode_batch
from scripts.tools.small_limits import limited
from tests.api.conftest import Node
from tests.api.support.bookings import create_booking
from tests.api.support.paths import BOOKINGS
from tests.api.support.responses import expect_ok

DAY = "space_id=hq&from=2026-12-01&to=2026-12-01"


async def figures(node: Node) -> dict[str, object]:
    admin = await node.admin()

    async def report(path: str) -> dict:
        return await expect_ok(await node.get(f"/api/v1/admin/reports/{path}&{DAY}", admin))

    total = (await report("bookings?by=day"))["total"]
    found = {name: total[name] for name in ("bookings", "people", "minutes", "cancelled")}
    for by in ("seat", "hour", "group"):
        rows = (await report(f"occupancy?by={by}"))["rows"]
        found[by] = {row["key"]: row["taken_minutes"] for row in rows if row["taken_minutes"]}
    return found


@pytest.mark.parametrize("segment_rows", [1, 100], ids=["full segments", "an open segment"])
async def test_report_counts_used_time_of_bookings_ended_early(node: Node, segment_rows: int) -> None:
    alice = await node.user()
    ids = [(await create_booking(node, alice, seat_id=seat, slots=4))["id"] for seat in ("A1", "A2", "A3")]
    for clock, at, action in (
        ("09:50", 0, "checkin"),
        ("09:50", 2, "cancel"),
        ("11:30", 1, "end"),
        ("13:55", 0, "cancel"),
    ):
        node.replica.set_clock(f"2026-12-01T{clock}:00+03:00")
        alice = (await node.tokens("alice"))["access_token"]
        await expect_ok(await node.post(f"{BOOKINGS}/{ids[at]}/{action}", None, alice))
    expected = {
        "bookings": 2,
        "people": 1,
        "minutes": 355,
        "cancelled": 1,
        "seat": {"A1": 235, "A2": 120},
        "hour": {"10": 120, "11": 120, "12": 60, "13": 55},
        "group": {"": 355},
    }
    assert await figures(node) == expected
    with limited({"deskraft.statemachine.limits.ARCHIVE_SEGMENT_ROWS": segment_rows}):
        node.replica.set_clock("2026-12-20T12:00:00+03:00")
        state = node.replica.state
        state.apply(state.index + 1, encode_batch(node.replica.now_ms(), []))
        node.replica.receipts.note(state.index, state.digest)
        assert state.bookings.by_id == {}
        node.replica.store_archive()
        assert await figures(node) == expected
