"""Makes the archive's segments tiny and turns the caches off, so that a few bookings reach every way of reading."""

from collections.abc import Iterator

import pytest

from deskraft.api.core.json_encoding import encode
from deskraft.api.core.transport.content import ResponseCache
from deskraft.api.core.views.serializers import BookingTexts, booking_view
from deskraft.node.archive import reader, segments
from scripts.tools.small_limits import limited
from tests.api.conftest import Node
from tests.api.support.archive import NO_ARCHIVE, Past
from tests.api.support.bookings import PLACE, create_booking
from tests.api.support.paths import BOOKINGS


@pytest.fixture
def request_seconds() -> float:
    return 30.0


@pytest.fixture(autouse=True)
def small_and_uncached(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.setattr(ResponseCache, "get", lambda *_: None)
    monkeypatch.setattr(
        BookingTexts, "_encode_and_cache", lambda _self, _key, *terms: encode(booking_view(*terms))
    )
    monkeypatch.setattr(reader, "MAX_CACHED_ROWS", 0)
    monkeypatch.setattr(reader, "WAIT_SECONDS", 30.0)
    monkeypatch.setattr(segments, "BLOCK_ROWS", 2)
    with limited(
        {
            "deskraft.statemachine.limits.ARCHIVE_SEGMENT_ROWS": 5,
            "deskraft.statemachine.limits.ARCHIVE_STEP": 6,
        }
    ):
        yield


@pytest.fixture
async def past(node: Node) -> Past:
    async def log_in(login: str) -> str:
        return str((await node.tokens(login))["access_token"])

    with limited(NO_ARCHIVE):
        alice, bob = await node.user(), await node.user("bob")
        ids, series = [], []
        for number, day in enumerate((1, 28, 2, 3, 29, 4, 30, 1, 5, 20)):
            more = {"seat_id": "A3" if number == 7 else "A1", "note": f"note {number}", "subject": "mine"}
            ids.append(
                (await create_booking(node, alice, starts_at=f"2026-12-{day:02}T10:00:00+03:00", **more))[
                    "id"
                ]
            )
        ids.append(
            (
                await create_booking(
                    node, alice, space_id="york", seat_id="Y1", starts_at="2026-12-01T17:00:00-05:00", slots=6
                )
            )["id"]
        )
        await create_booking(node, bob, seat_id="B1")
        for hour, count in ((12, 5), (14, 2)):
            body = PLACE | {
                "starts_at": f"2026-12-01T{hour}:00:00+03:00",
                "rrule": f"FREQ=WEEKLY;COUNT={count}",
            }
            series.append((await (await node.post("/api/v1/series", body, alice)).json())["id"])
        node.replica.set_clock("2026-12-01T10:05:00+03:00")
        alice = await log_in("alice")
        for number, act, terms in (
            (0, "checkin", {}),
            (2, "cancel", {"reason": "ill"}),
            (4, "cancel", {}),
            (7, "cancel", {}),
            (3, "move", {"seat_id": "A2"}),
        ):
            assert (await node.post(f"{BOOKINGS}/{ids[number]}/{act}", terms, alice)).status == 200
        node.replica.set_clock("2026-12-21T12:00:00+03:00")
        return Past(node, await log_in("alice"), await log_in("bob"), await node.admin(), ids, series)
