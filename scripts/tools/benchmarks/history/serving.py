"""Benchmark `archive`: HTTP measurements of three nodes with a large archive. Any violation raises RuntimeError."""

import asyncio
import json
import shutil
import time
from collections import defaultdict
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, closing
from datetime import date, timedelta
from pathlib import Path
from statistics import median
from typing import Any
from uuid import uuid4

from scripts.tools.benchmarks import cases, generated_state
from scripts.tools.benchmarks.history import chain
from scripts.tools.benchmarks.history.figure import Figure
from scripts.tools.benchmarks.history.paced import LANES, PacedBookings, settled
from scripts.tools.benchmarks.history.past import Past
from scripts.tools.benchmarks.over_http import quantile, until_ready
from scripts.tools.benchmarks.people import Requester, User, compose
from scripts.tools.benchmarks.processes import Nodes, wait_for_quiet_disk

WAIT_SECONDS = 900.0
POLL_SECONDS = 0.1
ROUNDS = 5
# Time for freeing the oldest snapshot's disk blocks, which counts as part of taking a snapshot.
RECLAIM_SECONDS = 0.3
AFTER_THE_LIVE = timedelta(days=10)
REPORTS = (
    ("occupancy?by=space", 1.0),
    ("occupancy?by=weekday-hour&space_id=east", None),
    ("occupancy?by=group&space_id=east", None),
    ("bookings?by=day", None),
    ("bookings?by=lead", None),
    ("bookings?by=seat&space_id=east", None),
)

Spans = list[tuple[float, float]]
now = time.perf_counter


async def _request(
    nodes: Nodes, number: int, path: str, body: object = None, header: bytes = b""
) -> dict[str, Any]:
    key = f"Idempotency-Key: {uuid4()}\r\n".encode()
    with closing(Requester(nodes.addresses[number])) as requester:
        status, answer = await requester.request(
            "GET" if body is None else "POST", f"/api/v1/{path}", body, header + key
        )
    # The snapshot took longer than the request deadline, so retry.
    if status == 503 and "still being written" in answer["detail"]:
        return await _request(nodes, number, path, body, header)
    if status >= 300:
        raise RuntimeError(f"{path}: {status} {answer}")
    return answer


async def log_in(nodes: Nodes, login: str) -> User:
    """Log in as a generated user or as the administrator; all have the same password."""
    answer = await _request(nodes, 0, "auth/login", {"login": login, "password": nodes.admin_password})
    return User(login, "", f"Authorization: Bearer {answer['access_token']}\r\n".encode())


def _directory(nodes: Nodes, number: int) -> Path:
    return generated_state.directory_of(nodes.config, list(nodes.config.nodes)[number])


def snapshot_bytes(nodes: Nodes, number: int) -> int:
    """Return the size of the member's newest snapshot."""
    return max(_directory(nodes, number).glob("snapshot-*")).stat().st_size


async def figures(nodes: Nodes, past: Past, seconds: float) -> AsyncIterator[Figure]:
    """Yield the metrics of the archive benchmark. Reads go to the leader, after its files are loaded into the page cache."""
    admin = await log_in(nodes, "admin")
    users = [
        await log_in(nodes, f"{kind}-{number}") for number in range(LANES // 2) for kind in ("old", "new")
    ]
    leader = list(nodes.config.nodes).index((await _request(nodes, 0, "cluster"))["leader_id"])
    world = cases.World(users)
    world.hall_slots = (
        (chain.SPACE_IDS[0], seat, begins)
        for _, _, begins in cases.slots_of([""], 1, cases.OFFICE_HOURS, world.first_day + AFTER_THE_LIVE)
        for seat in chain.SEAT_IDS
    )
    _fill_page_cache(_directory(nodes, leader))
    with closing(Requester(nodes.addresses[leader])) as requester:
        for part in (
            _pages(requester, users, past),
            _reports(requester, admin, past),
            _snapshots(nodes, leader, admin, world, seconds),
            _new_member(nodes, leader, admin, world, seconds),
        ):
            async for figure in part:
                yield Figure(f"archive: {figure.name}", figure.value, figure.unit, figure.goal)
    await settled(nodes)


def _fill_page_cache(directory: Path) -> None:
    for path in directory.glob("archive-*"):
        with path.open("rb") as file:
            while file.read(1 << 20):
                pass


async def _timed(requester: Requester, path: str, user: User, took_ms: list[float]) -> Any:
    began = now()
    status, body = await requester.raw(compose("GET", path, b"", user.header))
    took_ms.append((now() - began) * 1000)
    if status != 200:
        raise RuntimeError(f"{path}: {status} {body[:300]!r}")
    return json.loads(body)


async def _pages(requester: Requester, users: list[User], past: Past) -> AsyncIterator[Figure]:
    """Time history pages: each user reads every page once (cold), and the newest page repeatedly (warm)."""
    took: dict[str, list[float]] = defaultdict(list)
    path = f"/history?limit={chain.PAGE}"
    for user in users:
        kind, number = user.login.split("-")
        page = await _timed(requester, path, user, took[kind])
        for _ in range(ROUNDS):
            await _timed(requester, path, user, took[f"{kind} again"])
        ids = {each["id"] for each in page["items"]}
        while page["next"]:
            page = await _timed(requester, f"{path}&cursor={page['next']}", user, took["deep"])
            ids.update(each["id"] for each in page["items"])
        if kind == "old" and len(ids) < past.counts[chain.PEOPLE[int(number)]]:
            raise RuntimeError(f"the history of {user.login} has only {len(ids)} bookings")
    ms = {name: median(values) for name, values in took.items()}
    yield Figure(f"a new user's page of {chain.PAGE}, p50", ms["new"], "ms")
    yield Figure("newest page, to a new user's", ms["old"] / ms["new"], "×", 1.2)
    yield Figure("newest page read again, to a new user's", ms["old again"] / ms["new again"], "×", 1.2)
    yield Figure("deep page, p50", ms["deep"], "ms", 5)
    yield Figure("deep page, p99", quantile(sorted(took["deep"]), 0.99), "ms")


async def _metrics(requester: Requester) -> dict[str, float]:
    _, text = await requester.raw(compose("GET", "/metrics", b"", b""))
    lines = (line.rpartition(" ") for line in text.decode().splitlines() if line.startswith("deskraft_"))
    return {name.removeprefix("deskraft_"): float(value) for name, _, value in lines}


async def _reports(requester: Requester, admin: User, past: Past) -> AsyncIterator[Figure]:
    last = date(1970, 1, 1) + timedelta(days=past.end_day - 1)
    days = f"from={last - timedelta(days=364)}&to={last}"
    rows = min(past.rows, 365 * chain.PER_DAY - -past.rows % chain.PER_DAY)
    for query, goal in REPORTS:
        before, took = await _metrics(requester), list[float]()
        for _ in range(3):
            answer = await _timed(requester, f"/api/v1/admin/reports/{query}&{days}", admin, took)
        grown = {name: value - before.get(name, 0) for name, value in (await _metrics(requester)).items()}
        if (
            query == "bookings?by=day"
            and sum(answer["total"][each] for each in ("bookings", "cancelled", "no_shows")) != rows
        ):
            raise RuntimeError(f"a year has {rows} bookings, and its report {answer['total']}")
        late = 1 - grown['loop_lag_seconds_bucket{le="0.005"}'] / max(1, grown["loop_lag_seconds_count"])
        yield Figure(f"a year of {query}", median(took) / 1000, "s", goal)
        yield Figure("timers over 5 ms late meanwhile", 100 * late, "%", goal and 0)


@asynccontextmanager
async def _booking(world: cases.World, addresses: list[tuple[str, int]]) -> AsyncIterator[PacedBookings]:
    load = PacedBookings(world, addresses)
    task = asyncio.create_task(load.run())
    try:
        await asyncio.sleep(1.0)
        yield load
    finally:
        load.ending = True
        await task
    if load.violations:
        raise RuntimeError(load.violations[0])


async def _span(seconds: float) -> tuple[float, float]:
    began = now()
    await asyncio.sleep(seconds)
    return began, now()


def _disturbance(what: str, load: PacedBookings, during: Spans, between: Spans) -> Iterator[Figure]:
    usual_ms = load.p99_ms(between)
    yield Figure(f"p99 of bookings without {what}", usual_ms, "ms")
    yield Figure(f"p99 of bookings during {what}", load.p99_ms(during) / usual_ms, "×", 1.3)


async def _snapshots(
    nodes: Nodes, leader: int, admin: User, world: cases.World, seconds: float
) -> AsyncIterator[Figure]:
    """Measure snapshots under load for `seconds` in total, with equally long gaps, because a p99 needs thousands of bookings."""
    during: Spans = []
    between: Spans = []
    took = []
    await asyncio.to_thread(wait_for_quiet_disk, nodes.config.data_dir, seconds)
    async with _booking(world, nodes.addresses) as load:
        while len(during) < ROUNDS or sum(end - began for began, end in during) < seconds:
            began = now()
            await _request(nodes, leader, "cluster/snapshot", {}, admin.header)
            took.append(now() - began)
            await asyncio.sleep(RECLAIM_SECONDS)
            during.append((began, now()))
            between.append(await _span(now() - began))
    yield Figure("time of the leader's snapshot", median(took), "s", 2)
    yield Figure("size of the snapshot", snapshot_bytes(nodes, leader) / 1e6, "MB", 20)
    for figure in _disturbance("a snapshot", load, during, between):
        yield figure


async def _new_member(
    nodes: Nodes, leader: int, admin: User, world: cases.World, seconds: float
) -> AsyncIterator[Figure]:
    """Wipe a follower's disk twice and measure its archive transfer.

    The first transfer runs under load, is interrupted by a kill and must resume. The second runs to completion without load.
    """
    new = (leader + 1) % len(nodes.addresses)
    directory, address = _directory(nodes, new), nodes.addresses[new]

    def files() -> dict[Path, int]:
        return {path: path.stat().st_size for path in directory.glob("*.arc")}

    async def replace() -> None:
        nodes.kill(new)
        shutil.rmtree(directory)
        await asyncio.to_thread(wait_for_quiet_disk, directory.parent, seconds / 2)
        await _request(nodes, leader, f"cluster/members/{directory.name}/replace", {}, admin.header)
        nodes.restart(new)

    async def fetches(number: int) -> None:
        async with asyncio.timeout(WAIT_SECONDS):
            while len(files()) < min(number, whole):  # noqa: ASYNC110 - another process writes them
                await asyncio.sleep(POLL_SECONDS)

    whole, between = len(files()), []
    await replace()
    async with _booking(world, [each for each in nodes.addresses if each != address]) as load:
        await fetches(1)
        began, before = now(), files()
        while now() < began + seconds and len(files()) < whole - 1:  # noqa: ASYNC110 - the same
            await asyncio.sleep(1.0)
        ended, fetched = now(), files()
        nodes.kill(new)
        between.append(await _span(ended - began))
    size = sum(fetched[path] for path in fetched.keys() - before.keys())
    yield Figure("transfer under load", size / (ended - began) / 1e6, "MB/s")
    for figure in _disturbance("the transfer", load, [(began, ended)], between):
        yield figure
    nodes.restart(new)
    await fetches(len(files()) + 1)
    with closing(Requester(address)) as requester:
        if len(fetched) < whole - 1 and (await _metrics(requester))["archive_fetched_segments_total"] >= len(
            files()
        ):
            raise RuntimeError("the transfer began anew after a restart")
    await replace()
    began = now()
    await fetches(whole)
    await until_ready(address, WAIT_SECONDS)
    yield Figure("a new member without load, until it is ready", now() - began, "s", 90)
    async for figure in _indexing(nodes, new, world, seconds):
        yield figure


async def _indexing(nodes: Nodes, new: int, world: cases.World, seconds: float) -> AsyncIterator[Figure]:
    """Compare booking latency on the other nodes while the new member indexes and while it is down. Yield nothing if indexing
    ends too early.
    """
    address = nodes.addresses[new]
    async with _booking(world, [each for each in nodes.addresses if each != address]) as load:
        # The member's load estimate is updated only once a second, so let it register the bookings.
        await asyncio.sleep(1.0)
        during = await _span(seconds)
        with closing(Requester(address)) as requester:
            seen = await _metrics(requester)
        if seen["archive_indexed_rows"] >= seen["archive_rows"]:
            return
        nodes.kill(new)
        between = await _span(seconds)
    nodes.restart(new)
    await until_ready(address, WAIT_SECONDS)
    for figure in _disturbance("its indexing", load, [during], [between]):
        yield Figure(figure.name, figure.value, figure.unit)
