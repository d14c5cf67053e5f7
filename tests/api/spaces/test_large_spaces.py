"""Tests that the availability and suggestion optimisations for large spaces match the unoptimised results."""

import gzip
import random
import zlib
from types import SimpleNamespace

import pytest

from deskraft.api.booking.ranking import Ranking
from deskraft.api.booking.seat_order import SeatOrders
from deskraft.api.core.transport.content import Content, JoinedContent, ResponseCache
from deskraft.api.spaces.spaces import availability, user_limits
from deskraft.api.spaces.spaces.availability import BLOCK_SEATS, DayPage, DayPages
from deskraft.node.reports import seat_usage
from tests.api.conftest import Node
from tests.api.support.accounts import show_to
from tests.api.support.cluster import services_of
from tests.api.support.paths import GROUPS, HQ
from tests.api.support.responses import expect_ok
from tests.api.support.spaces import FOUNDERS

TODAY, DAY = "2026-11-22", "2026-11-24"  # The local time in the space is 15:00 on TODAY.
SEATS = [f"S{number}" for number in range(3 * BLOCK_SEATS)]


async def furnish(node: Node, rng: random.Random) -> list[str]:
    """Add SEATS to `hq`, with the whole second block in the zone "attic", and return the tokens of two users."""
    admin = await node.admin()
    seats = [
        {
            "id": seat_id,
            "label": seat_id,
            "attributes": rng.sample(["monitor", "quiet"], rng.randrange(3)),
            "zone": "attic" if BLOCK_SEATS - 8 <= number < 2 * BLOCK_SEATS else "hall",
        }
        for number, seat_id in enumerate(SEATS)
    ]
    await expect_ok(await node.post(f"{HQ}/seat-changes", {"add": seats}, admin))
    await expect_ok(await node.post(GROUPS, FOUNDERS, admin), 201)
    return [await node.user("alice"), await node.user("bobby")]


async def book(node: Node, token: str, seat_id: str, day: str, hour: int, slots: int = 1) -> str | None:
    place = {
        "space_id": "hq",
        "seat_id": seat_id,
        "starts_at": f"{day}T{hour:02}:00:00+03:00",
        "slots": slots,
    }
    answer = await node.post("/api/v1/bookings", place, token)
    return (await answer.json())["id"] if answer.status == 201 else None


def test_joined_response_parts_decompress_as_one_gzip_stream() -> None:
    rng = random.Random(1)
    bodies = [b"", b"a", b"free," * 5_000, rng.randbytes(70_000), b"free," * 5_000]
    joined = JoinedContent([Content(body) for body in bodies])
    unpacker = zlib.decompressobj(16 + zlib.MAX_WBITS)
    assert unpacker.decompress(joined.gzipped) == joined.body == b"".join(bodies)
    assert unpacker.eof and not unpacker.unused_data
    assert gzip.decompress(JoinedContent([]).gzipped) == b""
    assert joined.tag != JoinedContent([Content(body) for body in bodies[::-1]]).tag


@pytest.mark.slow
async def test_booking_rebuilds_cached_availability_only_for_its_own_block_of_seats(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    alice, bobby = await furnish(node, random.Random(1))
    path = f"/api/v1/spaces/hq/availability?date={DAY}"
    await node.get(path, bobby)
    built, build = [], DayPage._block_json
    monkeypatch.setattr(DayPage, "_block_json", lambda *terms: built.append(terms[1]) or build(*terms))
    assert await book(node, alice, "S40", DAY, 10)
    for reader, state, blocks in ((bobby, "taken", 1), (alice, "mine", 2), (None, "taken", 2)):
        seats = (await expect_ok(await node.get(path, reader)))["seats"]
        assert next(seat for seat in seats if seat["id"] == "S40")["slots"][2] == state
        assert len(built) == blocks


@pytest.mark.slow
async def test_availability_from_cached_blocks_equals_uncached_result(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The cases include a hidden zone that covers a whole block, a slot in progress, and limits checked per slot."""
    rng, services, admin = random.Random(2), services_of(node), await node.admin()
    tokens, made = await furnish(node, rng), []
    policies = [
        {"daily_minutes": 360, "one_seat_at_a_time": True, "horizon_days": 2},
        {"gap_minutes": 60, "notice_minutes": 150, "longest_minutes": 300},
        {"weekly_minutes": 1_200, "horizon_days": 2},
    ]
    seen = set()
    for step in range(45):
        if step % 15 == 0:
            zones = [{"zone": "attic", "groups": ["founders"], "hidden": step == 15}] if step else []
            await expect_ok(
                await node.patch(HQ, {"policy": policies[step // 15], "zone_rules": zones}, admin)
            )
        token, day = rng.choice([*tokens, admin]), rng.choice((TODAY, DAY))
        if made and rng.random() < 0.3:
            await expect_ok(
                await node.post(f"/api/v1/bookings/{made.pop(rng.randrange(len(made)))}/cancel", None, admin)
            )
        elif booking_id := await book(node, token, rng.choice(SEATS), day, rng.randrange(8, 21)):
            made.append(booking_id)
        path, reader = f"/api/v1/spaces/hq/availability?date={day}", rng.choice([*tokens, None])
        cached = await expect_ok(await node.get(path, reader))
        with monkeypatch.context() as plain:
            plain.setattr(availability, "BLOCK_SEATS", 10_000)
            plain.setattr(user_limits, "SHORTEST_RUN", 10_000)
            plain.setattr(services, "response_cache", ResponseCache())
            pages, services.features[DayPages] = services.features[DayPages], DayPages()
            assert cached == await expect_ok(await node.get(path, reader)), step
            services.features[DayPages] = pages
        seen |= {each["code"] for each in cached.get("refusals", ()) if each} | cached.keys()
    assert {"running", "beyond-horizon", "too-late-to-book", "too-close", "seated-elsewhere"} <= seen


@pytest.mark.slow
async def test_optimised_suggestions_equal_ranking_of_all_seats(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    rng, services, admin = random.Random(3), services_of(node), await node.admin()
    tokens = await furnish(node, rng)
    alice, bobby = tokens
    favourites = [{"space_id": "hq", "seat_id": seat_id} for seat_id in rng.sample(SEATS, 4)]
    assert (await node.put("/api/v1/me/favourites", {"seats": favourites}, alice)).status == 204
    assert await book(node, bobby, "S70", DAY, 8, 14)
    for hour in (8, 9):
        assert await book(node, alice, "S90", DAY, hour)
    assert await book(node, alice, "S80", DAY, 10)
    await show_to(node, bobby, "everybody")
    reasons = set()
    for step in range(40):
        assert await book(node, admin, SEATS[step], DAY, rng.randrange(8, 18), 4)
        if step % 10 == 5:
            change = {"attributes": [], "x": rng.randrange(9), "y": 1}
            await expect_ok(
                await node.patch(f"{HQ}/seats/{rng.choice(['S70', 'S71', 'S95'])}", change, admin)
            )
        more = rng.choice(("", "&space_id=hq", "&near=bobby", "&near=bobby&zone=hall", "&attributes=quiet"))
        path = f"/api/v1/suggestions?date={DAY}&time={rng.randrange(8, 20):02}:00&slots=2{more}"
        quick = await expect_ok(await node.get(path, alice))
        with monkeypatch.context() as plain:
            plain.setattr(Ranking, "seats", every_seat)
            orders, services.features[SeatOrders] = services.features[SeatOrders], SeatOrders()
            assert quick == await expect_ok(await node.get(path, alice)), path
            services.features[SeatOrders] = orders
        reasons |= {reason for item in quick["items"] for reason in item["reasons"]}
    assert reasons == {"near", "usual", "favourite", "last"}


def every_seat(ranking, accepts):
    seats = [
        (ranking._drawbacks(seat_id), ranked)
        for seat_id, ranked in ranking._order.items()
        if accepts(seat_id)
    ]
    return sorted(seats, key=lambda seat: (seat[0], ranking.preference(seat[1]), seat[1].place))


@pytest.mark.parametrize(("others_ms", "most_pauses"), [(0, 1_000), (20, 30)])
async def test_usage_report_yields_less_often_on_busy_event_loop(
    monkeypatch, others_ms: int, most_pauses: int
) -> None:
    """The report's computation takes 200 ms on a fake clock, and other tasks run for `others_ms` each time it yields."""
    now, pauses = 0.0, 0

    async def others_run(_seconds: float) -> None:
        nonlocal now, pauses
        now, pauses = now + others_ms / 1000, pauses + 1

    monkeypatch.setattr(seat_usage, "perf_counter", lambda: now)
    monkeypatch.setattr(seat_usage, "asyncio", SimpleNamespace(sleep=others_run))
    async for _ in seat_usage.sliced(range(2_000)):
        now += 0.0001
    assert most_pauses / 3 < pauses <= most_pauses


async def test_availability_is_fully_rebuilt_after_many_changes(node, monkeypatch) -> None:
    alice, _ = await furnish(node, random.Random(1))
    path = f"/api/v1/spaces/hq/availability?date={DAY}"
    await expect_ok(await node.get(path))
    monkeypatch.setattr(availability, "CHANGES_PER_SEAT", 0)
    assert await book(node, alice, SEATS[-1], DAY, 10)
    assert (await expect_ok(await node.get(path)))["seats"][-1]["slots"].count("taken") == 1


async def test_large_per_user_responses_do_not_evict_shared_availability_from_cache(
    node, monkeypatch
) -> None:
    tokens, path = await furnish(node, random.Random(1)), f"/api/v1/spaces/hq/availability?date={DAY}"
    for token, seat_id in zip(tokens, SEATS, strict=False):
        assert await book(node, token, seat_id, DAY, 10)
    size = len(await (await node.get(path)).read())
    monkeypatch.setattr(availability, "MAX_PERSONAL_BYTES", size // 2)
    monkeypatch.setattr(services_of(node), "response_cache", ResponseCache(4 * size))
    for token in tokens:
        await expect_ok(await node.get(path, token))
    monkeypatch.setattr(DayPage, "_block_json", lambda *_: pytest.fail("a block was rebuilt"))
    for token in tokens:
        await expect_ok(await node.get(path, token))
