"""Tests of the API's guarantees on real processes: one winner per seat, exactly-once writes, no stale reads, bounded latency.

The tests use plain HTTP (`scripts.tools.cluster.raw`), because the client library's retries would hide a node's actual
responses. Each test prints its seed; set DESKRAFT_TEST_SEED to repeat a run.
"""

import asyncio
import random
import time
from collections import Counter
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest
import pytest_asyncio

from scripts.tools.cluster.cluster import NodeProcess, ProcessCluster, running_cluster
from scripts.tools.cluster.raw import (
    Connection,
    Raw,
    RawResponse,
    one_request,
    read_response,
    request_bytes,
    slot,
)
from scripts.tools.seeds import seed_of_run
from tests.speed import ATTEMPTS, HANGING_FACTOR, assert_best_of_three

ANSWER_SECONDS = 2.5  # Guaranteed response time. SLACK_SECONDS allows for delays on a shared machine.
SLACK_SECONDS = 0.5
PATIENCE = {"timeout_seconds": ANSWER_SECONDS * HANGING_FACTOR}
RACERS = 100
# Number of leaders killed in mid-request. The nightly chaos runs lose thousands of responses.
LOST_ANSWERS = 5
ROUNDS = [(False, False), (False, True), (True, True)]  # The `long` and `alone` arguments of each `_Round`.
LINKS_GIVEN_UP_SECONDS = (
    # After this time, peers have dropped and redialled their connections to a paused node (node/transport/link_watch.py).
    5.0
)
HAMMER_SECONDS = 0.7
DAY = "2038-03-01"


@pytest_asyncio.fixture
async def cluster(tmp_path: Path) -> AsyncIterator[ProcessCluster]:
    """Yield a ready three-node cluster, and assert at teardown that no log contains a traceback."""
    async with running_cluster(tmp_path) as running:
        yield running
        running.assert_no_traceback()


@pytest.fixture
def rng() -> random.Random:
    """Return a random number generator whose seed is printed."""
    return random.Random(seed_of_run())


def _others(cluster: ProcessCluster, node: NodeProcess) -> list[NodeProcess]:
    return [other for other in cluster if other is not node]


def _state_of(page: RawResponse, seat: str, starts_at: str) -> str:
    """Return the state of one slot of `seat` in an availability response."""
    column = [each["starts_at"] for each in page.body["slots"]].index(starts_at)
    (row,) = [each["slots"] for each in page.body["seats"] if each["id"] == seat]
    return str(row[column])


async def test_one_of_100_concurrent_bookings_succeeds(cluster: ProcessCluster, rng: random.Random) -> None:
    """Of 100 concurrent requests for one slot across three nodes, one gets 201 and 99 get 409 with alternatives.

    Every alternative must be free at the index of the refusals, and the first alternative must be bookable.
    """
    nodes = list(cluster)
    connector = aiohttp.TCPConnector(limit=0)
    async with aiohttp.ClientSession(connector=connector) as session:
        people = [await Raw(session).sign_in(nodes, f"ada{number}", rng=rng) for number in range(4)]
        ends = await asyncio.gather(
            *(people[n % 4].post(nodes[n % 3], "/api/v1/bookings", slot(DAY, 10)) for n in range(RACERS))
        )
        assert Counter(reply.status for reply in ends) == {201: 1, 409: RACERS - 1}
        refused = [reply for reply in ends if reply.status == 409]
        assert {reply.code for reply in refused} == {"seat-taken"}
        places = {tuple(sorted(place.items())) for reply in refused for place in reply.body["alternatives"]}
        assert places
        latest = max(reply.index for reply in ends)
        for response in refused:
            assert response.body["alternatives"], "each refusal offers something"
        for number, place in enumerate(map(dict, places)):
            path = f"/api/v1/spaces/{place['space_id']}/availability?date={place['starts_at'][:10]}"
            page = await people[0].get(nodes[number % 3], path, min_index=latest)
            assert page.index >= latest
            assert _state_of(page, place["seat_id"], place["starts_at"]) == "free", place
        offered = refused[0].body["alternatives"][0]
        body = {name: offered[name] for name in ("space_id", "seat_id", "starts_at")}
        booked = await people[1].post(nodes[2], "/api/v1/bookings", body)
        assert (booked.status, booked.body["ends_at"]) == (201, offered["ends_at"])


async def test_retry_on_another_node_after_leader_kill_books_once(
    cluster: ProcessCluster, rng: random.Random
) -> None:
    """The leader is killed 0 to 5 ms after it is sent a booking request.

    A retry on another node with the same idempotency key and body always gets 201, and the booking exists once. The same key
    with a different body is refused.
    """
    ada = await Raw(cluster.session).sign_in(list(cluster), "ada", rng=rng)
    made: set[str] = set()
    answered = 0
    for attempt in range(LOST_ANSWERS):
        leader = await cluster.wait_for_leader()
        body, key = slot(DAY, 8 + attempt % 14, f"A{1 + attempt // 14}"), f"lost-{attempt}"
        reader, writer = await one_request(leader)
        writer.write(request_bytes(leader, "POST", "/api/v1/bookings", ada.token, body, key))
        if delay := rng.choice((0.0, rng.uniform(0, 0.002), rng.uniform(0, 0.005))):
            await asyncio.sleep(delay)
        leader.kill()
        first = await read_response(reader)
        writer.close()
        again = await ada.post_with_retries(_others(cluster, leader), "/api/v1/bookings", body, key, rng=rng)
        assert again.status == 201, again
        if first is not None:
            answered += 1
            assert (first.status, first.body) == (201, again.body)
        made.add(again.body["id"])
        other_body = slot(DAY, 8, "A16")
        reused = await ada.post_with_retries(
            _others(cluster, leader), "/api/v1/bookings", other_body, key, rng=rng
        )
        assert (reused.status, reused.code) == (422, "key-reused")
        leader.start()
        await cluster.wait_until_ready()
    print(f"{answered} of {LOST_ANSWERS} answers came before the end of the leader")
    assert len(made) == LOST_ANSWERS
    await cluster.wait_until_equal()
    for node in cluster:
        there = [booking["id"] for booking in await ada.all_bookings(node)]
        assert sorted(there) == sorted(made), node.id


class _Round:
    """One test round: pause the leader, commit writes without it, and send it requests the moment it resumes.

    `long`: wait until the peers drop their connections to the old leader, so that no missed messages wait in its sockets.
    `alone`: pause the peers while the old leader resumes, so that no message reveals the new term to it.
    """

    def __init__(
        self, cluster: ProcessCluster, ada: Raw, rng: random.Random, hour: int, long: bool, alone: bool
    ) -> None:
        self.cluster = cluster
        self.ada = ada
        self.rng = rng
        self.hour = hour
        self.long = long
        self.alone = alone
        self.index = 0  # Highest log index acknowledged while the old leader was paused.
        self.cancelled = ""
        self.booked = ""
        self.seen: Counter[str] = Counter()

    async def _write(self, path: str, body: Any, key: str, nodes: list[NodeProcess]) -> RawResponse:
        response = await self.ada.post_with_retries(nodes, path, body, f"{key}-{self.hour}", rng=self.rng)
        assert response.status in {200, 201}, response
        return response

    def _slot(self, seat: str) -> dict[str, Any]:
        return slot(DAY, self.hour, seat)

    def _paths(self) -> list[str]:
        """Return the paths of linearizable reads that reflect the writes made while the leader was paused."""
        page = f"/api/v1/spaces/hq/availability?date={DAY}"
        return ["/history", f"/api/v1/bookings/{self.cancelled}", f"/api/v1/bookings/{self.booked}", page]

    def _check(self, path: str, response: RawResponse | None) -> None:
        """Check that a read sent after the acknowledged writes includes them, fails, or is a stale read with an older index."""
        if response is None:
            self.seen["silent"] += 1
            return
        stale = "consistency=stale" in path
        # One account sends 200 reads a second to a node that has just resumed, so any read may be shed.
        if response.status == 429 or (response.status == 503 and not stale):
            self.seen["refused"] += 1
            return
        if stale and response.index < self.index:
            self.seen["old, and says so"] += 1
            assert response.status in {200, 404}, (path, response)
            return
        self.seen["fresh stale" if stale else "fresh"] += 1
        assert response.status == 200, (path, response)
        assert response.index >= self.index, (
            f"{path}: {response.index} is older than the acknowledged {self.index}"
        )
        if "/availability" in path:
            instant = f"{DAY}T{self.hour:02}:00:00+03:00"
            shown = (_state_of(response, "A1", instant), _state_of(response, "A2", instant))
            assert shown == ("free", "mine"), (path, shown, response.index, self.index)
        elif path.startswith("/history"):
            statuses = {item["id"]: item["status"] for item in response.body["items"]}
            shown = (statuses.get(self.cancelled, ""), statuses.get(self.booked, ""))
            assert shown == ("cancelled", "confirmed"), (path, shown, response.index, self.index)
        else:
            expected = "cancelled" if self.cancelled in path else "confirmed"
            assert response.body["status"] == expected, (path, response, self.index)

    async def run(self) -> list[str]:
        """Run the round and return the ids of the acknowledged bookings that must stay confirmed."""
        cluster, ada = self.cluster, self.ada
        first = await self._write("/api/v1/bookings", self._slot("A1"), "first", list(cluster))
        self.cancelled = first.body["id"]
        old = await cluster.wait_for_leader()
        others = _others(cluster, old)
        ready = [await one_request(old) for _ in range(4 * 3 + 4 + 2)]
        await ada.get(old, "/livez")  # Once this returns, the node has accepted all the connections above.
        flying, flying_writer = await one_request(old)
        flying_writer.write(
            request_bytes(old, "POST", "/api/v1/bookings", ada.token, self._slot("A3"), f"flying-{self.hour}")
        )
        await asyncio.sleep(self.rng.uniform(0, 0.003))
        old.pause()
        await cluster.wait_for_leader(not_=old)
        if self.long:
            await asyncio.sleep(LINKS_GIVEN_UP_SECONDS)
        gone = await self._write(f"/api/v1/bookings/{self.cancelled}/cancel", {}, "cancel", others)
        new = await self._write("/api/v1/bookings", self._slot("A2"), "second", others)
        self.booked, self.index = new.body["id"], max(gone.index, new.index)
        conflict, own = await self._hammer(old, others, ready)
        assert conflict is None or conflict.status in {409, 503}, ("a taken seat was given away", conflict)
        later = await self._write("/api/v1/bookings", self._slot("A4"), "own", [old, *others])
        if own is not None and own.status != 503:
            assert (own.status, own.body) == (201, later.body), "a key is executed once"
        result = await read_response(flying)
        flying_writer.close()
        flown = await self._write("/api/v1/bookings", self._slot("A3"), "flying", others)
        if result is not None and result.status != 503:
            assert (result.status, result.body) == (201, flown.body), "what was confirmed has vanished"
        return [self.booked, flown.body["id"], later.body["id"]]

    async def _hammer(
        self, old: NodeProcess, others: list[NodeProcess], ready: list[Connection]
    ) -> tuple[RawResponse | None, RawResponse | None]:
        """Queue requests in the paused node's sockets, resume the node, and keep sending it reads.

        Return the node's responses to a booking of a taken seat and to a booking of a free seat.
        """
        token = self.ada.token
        reads = [path for path in self._paths() for _ in range(3)]
        reads += [f"{path}{'&' if '?' in path else '?'}consistency=stale" for path in self._paths()]
        self.rng.shuffle(reads)
        for path, (_, writer) in zip(reads, ready, strict=False):
            writer.write(request_bytes(old, "GET", path, token))
        writes = (("A2", f"conflict-{self.hour}"), ("A4", f"own-{self.hour}"))
        for (seat, key), (_, writer) in zip(writes, ready[len(reads) :], strict=True):
            writer.write(request_bytes(old, "POST", "/api/v1/bookings", token, self._slot(seat), key))
        if self.alone:
            for other in others:
                other.pause()
        old.resume()
        asked = []
        until = time.monotonic() + HAMMER_SECONDS
        while time.monotonic() < until:
            asked += [(path, asyncio.create_task(self._read(old, path))) for path in self._paths()]
            await asyncio.sleep(0.02)
        for other in others:
            if not other.running:
                other.resume()
        for path, task in asked:
            self._check(path, await task)
        ends = [await read_response(reader) for reader, _ in ready]
        for _, writer in ready:
            writer.close()
        for path, response in zip(reads, ends, strict=False):
            self._check(path, response)
        return ends[-2], ends[-1]

    async def _read(self, node: NodeProcess, path: str) -> RawResponse | None:
        try:
            return await self.ada.get(node, path)
        except aiohttp.ClientError, OSError, TimeoutError:
            return None


async def test_resumed_old_leader_serves_no_stale_linearizable_read(
    cluster: ProcessCluster, rng: random.Random
) -> None:
    """The leader is paused with a booking in flight, its peers commit writes, and it gets requests as soon as it resumes.

    Some of those requests were already queued in its sockets. No linearizable read may miss an acknowledged write, no seat may
    be booked twice, and no acknowledged booking may be lost.
    """
    ada = await Raw(cluster.session).sign_in(list(cluster), "ada", rng=rng)
    kept: list[str] = []
    seen: Counter[str] = Counter()
    for number, (long, alone) in enumerate(ROUNDS):
        round_ = _Round(cluster, ada, rng, 8 + number, long, alone)
        kept += await round_.run()
        print(f"long={long} alone={alone}: {dict(round_.seen)}")
        seen += round_.seen
        await cluster.wait_until_ready()
    assert seen["fresh"]
    assert seen["old, and says so"], "no round caught the old leader with old data"
    await cluster.wait_until_equal()
    for node in cluster:
        there = {booking["id"]: booking["status"] for booking in await ada.all_bookings(node, stale=True)}
        assert {there.get(booking_id) for booking_id in kept} == {"confirmed"}, node.id
        assert len(there) == 4 * len(ROUNDS), "each key was executed once"


async def test_read_your_writes_holds_on_any_node(cluster: ProcessCluster, rng: random.Random) -> None:
    """A write is visible on another node to the next linearizable read, and to a stale read with `Deskraft-Min-Index`.

    A minimum index that no node has reached gets 503 `unavailable` within the guaranteed response time.
    """
    nodes = list(cluster)
    ada = await Raw(cluster.session).sign_in(nodes, "ada", rng=rng)
    for attempt in range(30):
        here, there, yonder = rng.sample(nodes, 3)
        booked = await ada.post(
            here, "/api/v1/bookings", slot(DAY, 8 + attempt % 14, f"A{1 + attempt // 14}")
        )
        assert booked.status == 201, booked
        path = f"/api/v1/bookings/{booked.body['id']}"
        seen = await ada.get(there, path + "?consistency=stale", min_index=booked.index)
        assert (seen.status, seen.body["status"], seen.index >= booked.index) == (200, "confirmed", True)
        assert (await ada.get(yonder, path)).body == booked.body
        own = await ada.get(here, path + "?consistency=stale")
        assert own.status == 200, "a node that confirmed a write shows it at once"

    async def seconds_until_refusal():
        refusals = await asyncio.gather(
            ada.get(nodes[0], "/history", min_index=10**9, **PATIENCE),
            ada.get(nodes[1], "/history?consistency=stale", min_index=10**9, **PATIENCE),
        )
        for response in refusals:
            assert (response.status, response.code) == (503, "unavailable")
            assert "Retry-After" in response.headers
        return max(response.seconds for response in refusals)

    await assert_best_of_three(seconds_until_refusal, ANSWER_SECONDS + SLACK_SECONDS)


async def test_node_without_quorum_responds_in_time_and_serves_only_stale_reads(
    cluster: ProcessCluster, rng: random.Random, speed
) -> None:
    """With two of three nodes killed, the survivor promptly returns 503 to writes and linearizable reads, and 200 to stale reads.

    Once the quorum is back, a retry of the refused write takes effect exactly once.
    """
    ada = await Raw(cluster.session).sign_in(list(cluster), "ada", rng=rng)
    booked = await ada.post(cluster["n1"], "/api/v1/bookings", slot(DAY, 10))
    await cluster.wait_until_equal()
    last = rng.choice(list(cluster))
    for node in _others(cluster, last):
        node.kill()

    async def knows() -> bool:
        return (await ada.get(last, "/readyz")).status == 503

    calls: list[tuple[str, str, Any, str | None, set[int]]] = [
        ("POST", "/api/v1/bookings", slot(DAY, 11), "no-majority", {503}),
        ("POST", f"/api/v1/bookings/{booked.body['id']}/cancel", {}, None, {503}),
        ("POST", "/book", {"seat": "A1", "date": DAY, "time": "12:00", "space": "hq"}, None, {503}),
        ("GET", "/history", None, None, {503}),
        ("GET", "/api/v1/spaces", None, None, {503}),
        ("GET", f"/api/v1/bookings/{booked.body['id']}", None, None, {503}),
        ("GET", f"/api/v1/spaces/hq/availability?date={DAY}", None, None, {503}),
        ("GET", f"/api/v1/bookings/{booked.body['id']}?consistency=stale", None, None, {200}),
        ("GET", "/history?consistency=stale", None, None, {200}),
        ("GET", "/api/v1/spaces?consistency=stale", None, None, {200}),
        ("GET", "/livez", None, None, {200}),
        ("GET", "/metrics", None, None, {200}),
        ("GET", "/api/v1/cluster", None, None, {200}),
    ]
    slowest = []
    for moment in ("at once", *["later"] * (ATTEMPTS - 1)):
        ends = await asyncio.gather(
            *(
                ada.request(last, method, path, body, key=key, **PATIENCE)
                for method, path, body, key, _ in calls
            )
        )
        slowest.append(max(response.seconds for response in ends))
        for (method, path, _, _, expected), response in zip(calls, ends, strict=True):
            assert response.status in expected, (moment, method, path, response)
            if response.status == 503:
                allowed = {"unavailable", "outcome-unknown"} if method == "POST" else {"unavailable"}
                assert response.code in allowed, (moment, path, response)
                assert "Retry-After" in response.headers, (moment, path, response)
        await cluster.wait_until(knows, 10, "readyz does not notice")
    assert min(slowest) < ANSWER_SECONDS + SLACK_SECONDS
    assert max(slowest) < speed.limit(ANSWER_SECONDS + SLACK_SECONDS)
    for node in _others(cluster, last):
        node.start()
    await cluster.wait_until_ready()
    settled = await ada.post_with_retries(
        list(cluster), "/api/v1/bookings", slot(DAY, 11), "no-majority", rng=rng
    )
    assert settled.status == 201, settled
    await cluster.wait_until_equal()
    hours = Counter(booking["starts_at"] for booking in await ada.all_bookings(last))
    assert hours[f"{DAY}T11:00:00+03:00"] == 1
    assert max(hours.values()) == 1
