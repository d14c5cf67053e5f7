"""The event feed over HTTP: resumable streams, pagination, visibility rules, and limits on the resources that a reader can use."""

import asyncio
import gzip
import json
from collections.abc import Awaitable, Callable
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock

import pytest
from aiohttp import ClientSession, TCPConnector

from deskraft.api.app import SERVICES
from deskraft.api.delivery.events import batches, encoder
from deskraft.api.delivery.events import hub as streams_module
from deskraft.api.delivery.events import routes as events_module
from deskraft.api.delivery.events.hub import EventHub
from deskraft.node.delivery.cloudevents import cloud_event
from deskraft.node.replica import UnavailableError
from deskraft.statemachine import event_log as feed_module
from tests.api.conftest import PASSWORD, Node, expect_problem
from tests.api.support.events import WAIT_SECONDS, EventReader, all_events, listen, wait_until
from tests.api.support.paths import EVENTS

START = datetime(2026, 11, 23, 9, tzinfo=UTC)


async def book(node: Node, token: str, seat: str = "A1", hours: int = 0, space: str = "hq") -> dict[str, Any]:
    starts_at = (START + timedelta(hours=hours)).isoformat()
    body = {"space_id": space, "seat_id": seat, "starts_at": starts_at}
    answer = await node.post("/api/v1/bookings", body, token)
    assert answer.status == 201, await answer.text()
    booking: dict[str, Any] = await answer.json()
    return booking


async def cancel(node: Node, token: str, booking: dict[str, Any]) -> None:
    answer = await node.post(f"/api/v1/bookings/{booking['id']}/cancel", None, token)
    assert answer.status == 200


def streams_of(node: Node) -> streams_module.EventHub:
    app = node.client.server.app  # type: ignore[attr-defined]  # The test server's base class does not declare `app`.
    streams: streams_module.EventHub = app[SERVICES].features[EventHub]
    return streams


async def test_booking_events_are_anonymized_except_for_owner_and_admin(node: Node) -> None:
    ann, bob, root = await node.user("ann"), await node.user("bob"), await node.admin()
    readers = {
        name: await listen(node, token)
        for name, token in (("ann", ann), ("bob", bob), ("root", root), ("", None))
    }
    booking = await book(node, ann)
    await cancel(node, ann, booking)
    for name in ("ann", "root"):
        for kind, status in (
            ("deskraft.booking.confirmed", "confirmed"),
            ("deskraft.booking.cancelled", "cancelled"),
        ):
            events = await readers[name].event()
            assert (events["type"], events["subject"]) == (kind, f"bookings/{booking['id']}")
            assert (events["data"]["booking_id"], events["data"]["status"]) == (booking["id"], status)
            assert events["source"] == "/deskraft/demo"
    for name in ("bob", ""):
        for status in ("taken", "free"):
            events = await readers[name].event()
            assert events["type"] == "deskraft.seat.state"
            assert [each["state"] for each in events["data"]["places"]] == [status]
            assert booking["user_id"] not in json.dumps(events)
            assert booking["id"] not in json.dumps(events)
    assert len({reader.last_id for reader in readers.values()}) == 1, "one name for one change"


async def test_stream_resumes_from_last_event_id(node: Node) -> None:
    ann = await node.user("ann")
    first = await listen(node, ann)
    bookings = [await book(node, ann, hours=number) for number in range(3)]
    ids = [(await first.event())["data"]["booking_id"]]
    first.answer.close()
    for place in ({"Last_Event_ID": first.last_id}, {}):
        again = await listen(node, ann, "" if place else f"?last_event_id={first.last_id}", **place)
        assert again.last_id == first.last_id
        assert ids + [(await again.event())["data"]["booking_id"] for _ in range(2)] == [
            each["id"] for each in bookings
        ]
        again.answer.close()


@pytest.mark.parametrize("asked", ["9999.0", "nonsense", "2.77", "-1.0", "1"])
async def test_unknown_last_event_id_sends_reset_event(node: Node, asked: str) -> None:
    ann = await node.user("ann")
    answer = await node.get(EVENTS, ann, Last_Event_ID=asked)
    reader = EventReader(answer)
    result = await reader.next()
    assert result == ("reset", {"reason": "unknown", "id": reader.last_id})
    booking = await book(node, ann)
    assert (await reader.event())["data"]["booking_id"] == booking["id"], "it goes on from now"


async def test_expired_last_event_id_sends_reset_event(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    ann = await node.user("ann")
    reader = await listen(node, ann)
    old = reader.last_id
    reader.answer.close()
    monkeypatch.setattr(feed_module, "FEED_EVENTS_KEPT", 4)
    for number in range(6):
        await book(node, ann, hours=number)
    reader = EventReader(await node.get(EVENTS, ann, Last_Event_ID=old))
    result = await reader.next()
    assert result is not None
    assert (result[0], result[1]["reason"]) == ("reset", "too-old")
    page = await (await node.get(f"{EVENTS}?after={old}", ann)).json()
    assert (page["reset"], len(page["items"])) == (True, 4)
    page = await (await node.get(f"{EVENTS}?limit=9", ann)).json()
    assert (page["reset"], len(page["items"])) == (False, 4)


async def test_reader_lagging_behind_retention_gets_reset_event(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    ann = await node.user("ann")
    reader = await listen(node, ann)
    (stream,) = streams_of(node)._open
    stream.place = (1, 0)
    monkeypatch.setattr(feed_module, "FEED_EVENTS_KEPT", 1)
    await book(node, ann)
    result = await reader.next()
    assert result is not None
    assert result[0] == "reset"


async def test_events_are_filtered_by_space_and_type(node: Node) -> None:
    ann = await node.user("ann")
    hq = await listen(node, ann, "?space=hq")
    kinds = await listen(node, ann, "?type=deskraft.booking.cancelled,deskraft.user")
    anybody = await listen(node, None, "?space=berlin,kolkata&type=deskraft.seat")
    berlin = await book(node, ann, "D1", space="berlin")
    await cancel(node, ann, berlin)
    booking = await book(node, ann)
    assert (await hq.event())["data"]["booking_id"] == booking["id"]
    assert (await kinds.event())["data"]["booking_id"] == berlin["id"]
    assert await anybody.types(2) == ["seat.state", "seat.state"]
    assert len(await all_events(node, ann, "after=0&space=berlin")) == 3, "created, booked, cancelled"
    await expect_problem(await node.get(f"{EVENTS}?space=none"), 422, "unknown-space")
    for query in (
        "space=",
        "type=a,,b",
        "after=7",
        "after=x.y",
        "limit=0",
        "type=" + ",".join(map(str, range(21))),
    ):
        await expect_problem(await node.get(f"{EVENTS}?{query}"), 422, "invalid-parameter")


async def test_filtered_stream_continues_past_batches_without_matches(node, monkeypatch):
    monkeypatch.setattr(streams_module, "MAX_BATCH_EVENTS", 2)
    # Use a long tick to show that the stream continues without one.
    monkeypatch.setattr(streams_module, "TICK_SECONDS", 60.0)
    ann = await node.user("ann")
    first = await listen(node, ann)
    first.answer.close()
    bookings = [await book(node, ann, hours=hours) for hours in range(6)]
    await cancel(node, ann, bookings[0])
    reader = await listen(node, ann, "?type=deskraft.booking.cancelled", Last_Event_ID=first.last_id)
    assert (await reader.event())["data"]["booking_id"] == bookings[0]["id"]


@pytest.mark.slow
async def test_one_pass_sends_each_reader_its_own_view_of_a_whole_backlog(node: Node) -> None:
    ann, bob = await node.user("ann"), await node.user("bob")
    readers = {token: await listen(node, token) for token in (ann, bob, None)}
    hub = streams_of(node)
    start = next(iter(hub)).place
    for number in range(streams_module.BATCH_EVENTS):
        token = (ann, bob)[number % 2]
        await cancel(node, token, await book(node, token))
    for token, reader in readers.items():
        page = await node.get(f"{EVENTS}?after={start[0]}.{start[1]}&limit=200", token)
        items = (await page.json())["items"]
        assert len(items) == 2 * streams_module.BATCH_EVENTS
        readers[token] = reader, items
        assert [await reader.event() for _ in items] == items
    for stream in hub:
        stream.place = start
    assert not await hub._pass(node.replica.state.feed.last, asyncio.get_running_loop().time())
    for reader, items in readers.values():
        assert [await reader.event() for _ in items] == items


async def test_each_form_of_a_long_batch_is_encoded_over_several_event_loop_iterations(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    ann, admin = await node.user("ann"), await node.admin()
    start = node.replica.state.feed.last
    for _ in range(10):
        await cancel(node, ann, await book(node, ann))
    # The test makes the pass itself, so that both readers take part in the same one.
    hub = streams_of(node)
    monkeypatch.setattr(hub, "_pass", AsyncMock(return_value=False))
    readers = [await listen(node, token, Last_Event_ID=f"{start[0]}.{start[1]}") for token in (None, admin)]
    monkeypatch.setattr(streams_module, "BATCH_EVENTS", 4)
    monkeypatch.setattr(streams_module, "_SHORTEST_TURN_SECONDS", 0)
    monkeypatch.setattr(streams_module, "_LONGEST_TURN_SECONDS", 0)
    per_iteration = [0]

    def counted(*arguments: Any) -> Any:
        if not per_iteration[-1]:
            asyncio.get_running_loop().call_soon(per_iteration.append, 0)
        per_iteration[-1] += 1
        return cloud_event(*arguments)

    monkeypatch.setattr(encoder, "cloud_event", counted)
    await EventHub._pass(hub, node.replica.state.feed.last, asyncio.get_running_loop().time())
    for reader in readers:
        assert len({(await reader.event())["id"] for _ in range(20)}) == 20
    assert (sum(per_iteration), max(per_iteration)) == (40, 4)


@pytest.mark.parametrize(
    ("live", "replaying", "live_limit", "replay_limit"),
    [(700, 1, 456, 456), (100, 500, 512, 40), (5_000, 5_000, 32, 32)],
)
def test_batches_are_bounded_and_replaying_readers_leave_live_ones_theirs(
    live: int, replaying: int, live_limit: int, replay_limit: int
) -> None:
    places = [(10_000, 0)] * live + [(index, 0) for index in range(replaying)]
    limits = streams_module._batch_limits([SimpleNamespace(place=place) for place in places])
    assert (limits[10_000, 0], limits[0, 0]) == (live_limit, replay_limit)


@pytest.mark.slow
async def test_pages_and_stream_return_same_events(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    ann, root = await node.user("ann"), await node.admin()
    streamed = []
    for number in range(4):
        await cancel(node, ann, await book(node, ann, hours=number))
    for token in (ann, root, None):
        answer = await node.get(EVENTS, token, Last_Event_ID="0")
        reader = EventReader(answer)
        items = await all_events(node, token)
        streamed = [await reader.event() for _ in items]
        assert streamed == items
        places = [tuple(map(int, item["id"].split("."))) for item in items]
        assert places == sorted(set(places))
        for limit, examined in ((1, 3), (3, 1), (2, 2_000), (200, 2)):
            monkeypatch.setattr(events_module, "MAX_EXAMINED_EVENTS", examined)
            assert await all_events(node, token, f"after=0&limit={limit}") == items
    assert len(streamed) > 8


async def test_event_feed_cursor_advances_even_if_page_has_no_visible_events(node: Node) -> None:
    ann = await node.user("ann")
    page = await (await node.get(f"{EVENTS}?limit=200")).json()
    assert page["next"] is None
    assert page["position"] == (await listen(node)).last_id
    await node.user("carl")
    nothing = await (await node.get(f"{EVENTS}?after={page['position']}")).json()
    assert nothing["items"] == []
    assert nothing["position"] > page["position"]
    await book(node, ann)
    later = await (await node.get(f"{EVENTS}?after={nothing['position']}")).json()
    assert [item["type"] for item in later["items"]] == ["deskraft.seat.state"]


async def _log_out(node: Node, token: str) -> None:
    assert (await node.post("/api/v1/auth/logout", None, token)).status == 204


async def _block(node: Node, token: str) -> None:
    me = await (await node.get("/api/v1/me", token)).json()
    answer = await node.post(f"/api/v1/admin/users/{me['id']}/block", {}, await node.admin())
    assert answer.status in (200, 204), await answer.text()


async def _erase(node: Node, token: str) -> None:
    answer = await node.client.request(
        "DELETE", "/api/v1/me", json={"password": PASSWORD}, headers={"Authorization": f"Bearer {token}"}
    )
    assert answer.status == 204, await answer.text()


@pytest.mark.parametrize("end", [_log_out, _block, _erase])
async def test_ending_session_closes_its_streams(
    node: Node, end: Callable[[Node, str], Awaitable[None]]
) -> None:
    ann, bob = await node.user("ann"), await node.user("bob")
    mine, others = await listen(node, ann), await listen(node, bob)
    await end(node, ann)
    assert await mine.next() is None
    await book(node, bob)
    assert await others.types(1) == ["booking.confirmed"]
    assert len(streams_of(node)) == 1
    await expect_problem(await node.get(EVENTS, ann), 401, "unauthenticated")


async def test_token_expiry_closes_idle_stream(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    ann = await node.user("ann")
    reader = await listen(node, ann)
    monkeypatch.setattr(streams_module, "HEARTBEAT_SECONDS", 0.01)
    monkeypatch.setattr(streams_module, "TICK_SECONDS", 0.01)
    node.replica.advance(15 * 60)
    assert await reader.next() is None
    assert not len(streams_of(node))


async def test_token_expiry_closes_busy_stream(node: Node) -> None:
    """A busy stream sends no heartbeats, so token expiry must be checked independently of them."""
    reader = await listen(node, await node.user("ann"))
    (stream,) = streams_of(node)
    node.replica.advance(15 * 60)
    stream.checked_at -= streams_module.HEARTBEAT_SECONDS
    await book(node, await node.user("bob"))
    assert await reader.next() is None


async def test_heartbeats_advance_last_event_id(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(streams_module, "HEARTBEAT_SECONDS", 0.02)
    monkeypatch.setattr(streams_module, "TICK_SECONDS", 0.01)
    reader = await listen(node, None, "?space=berlin")
    before = reader.last_id
    ann = await node.user("ann")
    await book(node, ann)
    reading = asyncio.ensure_future(reader.next())
    await wait_until(lambda: reader.comments > 2 and reader.last_id > before)
    await book(node, ann, "D1", space="berlin")
    result = await reading
    assert result is not None
    assert result[1]["type"] == "deskraft.seat.state"


async def test_streams_over_user_or_node_limit_get_429(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(streams_module, "MAX_STREAMS_PER_USER", 2)
    ann, bob = await node.user("ann"), await node.user("bob")
    streams = streams_of(node)
    streams.limit = 4
    mine = [await listen(node, ann) for _ in range(2)]
    problem = await expect_problem(await node.get(EVENTS, ann), 429, "overloaded")
    assert problem["status"] == 429
    anybody = [await listen(node) for _ in range(2)]
    await expect_problem(await node.get(EVENTS), 429, "overloaded")
    await expect_problem(await node.get(EVENTS, bob), 429, "overloaded")
    head = await node.client.head(EVENTS, headers={"Authorization": f"Bearer {bob}"})
    assert head.status == 429
    assert (await node.get(f"{EVENTS}?limit=1", ann)).status == 200, "pages are no streams"
    mine.pop().answer.close()
    async with asyncio.timeout(WAIT_SECONDS):
        while (await node.get(EVENTS, ann)).status != 200:  # noqa: ASYNC110 - Poll until the node has detected the closed connection.
            await asyncio.sleep(0.01)
    del anybody


async def test_closed_stream_that_makes_room_for_another_is_ended(node: Node) -> None:
    streams, ann = streams_of(node), await node.user("ann")
    streams.limit_per_user = 1
    reader = await listen(node, ann)
    (stream,) = streams
    stream.transport.abort()
    streams.admit(stream.view.user_id)
    assert (len(streams), stream.ended.done()) == (0, True)
    reader.answer.close()


async def test_slow_reader_is_disconnected_without_blocking_others(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(streams_module, "STALLED_SECONDS", 0.05)
    monkeypatch.setattr(streams_module, "TICK_SECONDS", 0.01)
    ann = await node.user("ann")
    await listen(node, ann)
    quick = await listen(node, ann)
    streams = streams_of(node)
    stream = next(iter(streams._open))

    class Full:
        """A fake transport whose write buffer is always full."""

        aborted = False

        def is_closing(self) -> bool:
            return False

        def get_write_buffer_size(self) -> int:
            return streams_module.STREAM_BUFFER_BYTES + 1

        def write(self, data: bytes) -> None:
            raise AssertionError("it has enough")

        def abort(self) -> None:
            self.aborted = True

    real, full = stream.transport, Full()
    stream.transport = full  # type: ignore[assignment]  # The fake implements only the transport methods that the event hub calls.
    for number in range(5):
        await book(node, ann, hours=number)
    assert await quick.types(5) == ["booking.confirmed"] * 5
    await wait_until(lambda: full.aborted)
    assert streams.cut_off == 1
    assert list(streams._open) != [stream]
    real.close()


async def test_shutdown_closes_all_streams_immediately(node: Node) -> None:
    ann = await node.user("ann")
    readers = [await listen(node, ann), await listen(node)]
    began = asyncio.get_running_loop().time()
    streams_of(node).close()
    for reader in readers:
        assert await reader.next() is None
    assert asyncio.get_running_loop().time() - began < 1.0
    await expect_problem(await node.get(EVENTS, ann), 503, "unavailable")


async def test_node_without_leader_closes_its_streams(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(streams_module, "LOST_SECONDS", 0.05)
    monkeypatch.setattr(streams_module, "TICK_SECONDS", 0.01)
    reader = await listen(node)
    node.replica.not_ready = "no leader is known"
    assert await reader.next() is None


async def test_http_1_0_stream_is_not_chunked(node: Node) -> None:
    """HTTP/1.0 has no chunked encoding, so closing the connection ends the stream."""
    ann = await node.user("ann")
    reading, writing = await asyncio.open_connection(node.client.host, node.client.port)
    writing.write(f"GET {EVENTS} HTTP/1.0\r\nAuthorization: Bearer {ann}\r\n\r\n".encode())
    head = await asyncio.wait_for(reading.readuntil(b"\r\n\r\n"), WAIT_SECONDS)
    assert b"chunked" not in head.lower()
    assert (await reading.readline()).startswith(b"retry: ")
    assert (await reading.readline()).startswith(b"id: ")
    assert await reading.readline() == b"\n"
    await book(node, ann)
    assert (await asyncio.wait_for(reading.readline(), WAIT_SECONDS)).startswith(b"id: ")
    assert (await reading.readline()).startswith(b'data: {"specversion":"1.0"')
    streams_of(node).close()
    assert await asyncio.wait_for(reading.read(), WAIT_SECONDS) == b"\n"
    writing.close()


@pytest.mark.system
@pytest.mark.usefixtures("fast_forward")
async def test_new_stream_without_quorum_returns_503_unless_stale_reads_are_requested(node: Node) -> None:
    node.replica.failure = UnavailableError("no leader")
    await expect_problem(await node.get(EVENTS), 503, "unavailable")
    answer = await node.get(f"{EVENTS}?consistency=stale")
    assert answer.status == 200
    ahead = {"Last_Event_ID": "9999.0"}
    await expect_problem(await node.get(f"{EVENTS}?consistency=stale", **ahead), 503, "unavailable")
    await expect_problem(await node.get(EVENTS, Deskraft_Min_Index="9999"), 503, "unavailable")


@pytest.mark.system
@pytest.mark.timeout(60)
async def test_500_streams_receive_all_events_and_each_event_is_serialized_once(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Every stream receives all events in order, and each event is serialized once for all readers with the same visibility."""
    made: list[Any] = []

    def counted(*result: Any) -> Any:
        made.append(result)
        return cloud_event(*result)

    monkeypatch.setattr(encoder, "cloud_event", counted)
    ann = await node.user("ann")
    async with ClientSession(connector=TCPConnector(limit=0)) as session:
        url = str(node.client.make_url(EVENTS))
        answers = [
            await session.get(url, params={"space": "hq"} if number % 2 else {}) for number in range(500)
        ]
        bookings = [await book(node, ann, hours=number) for number in range(5)]
        for answer in answers:
            reader = EventReader(answer)
            events = [await reader.event() for _ in bookings]
            starts = [datetime.fromisoformat(each["data"]["places"][0]["starts_at"]) for each in events]
            assert starts == [datetime.fromisoformat(each["starts_at"]) for each in bookings]
        assert len(streams_of(node)) == 500
        for answer in answers:
            answer.close()
    assert len(made) == 5


async def test_compressed_stream_equals_plain_stream_and_leaves_private_events_uncompressed(
    node, monkeypatch
):
    monkeypatch.setattr(batches, "RUN_EVENTS", 3)
    ann, bob, admin = await node.user("ann"), await node.user("bob"), await node.admin()
    start = (await listen(node, ann)).last_id
    for token in (ann, bob, bob, bob, ann, ann, bob):
        await cancel(node, token, await book(node, token))
    url, answers = node.client.make_url(EVENTS), {}
    async with ClientSession(auto_decompress=False) as session:
        for name, token, coding in (
            ("plain", ann, "identity"),
            ("ann", ann, "gzip"),
            ("admin", admin, "gzip"),
        ):
            headers = {"Authorization": f"Bearer {token}", "Accept-Encoding": coding, "Last-Event-ID": start}
            answers[name] = await session.get(url, headers=headers)
        await (await listen(node, ann, **{"Last-Event-ID": start})).types(14)
        node.client.app[SERVICES].features[EventHub].close()
        plain, packed, _ = [await answer.read() for answer in answers.values()]
    assert [answer.headers.get("Content-Encoding") for answer in answers.values()] == [None, "gzip", None]
    assert gzip.decompress(packed) == plain
    messages = [message for message in plain.split(b"\n\n") if b"data: " in message]
    private = [message for message in messages if b'"user_id"' in message]
    assert (len(messages), len(private)) == (14, 6)
    assert [message for message in messages if message in packed] == private
