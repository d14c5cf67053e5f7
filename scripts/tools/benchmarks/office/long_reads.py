"""The part of the `office` benchmark whose cost could follow the whole office: the bell, and a space's calendar feed.

It has a cluster of its own, because it needs to know how many events and bookings there are.
"""

import asyncio
from contextlib import closing
from pathlib import Path
from statistics import median

from deskraft.demo import log_progress
from scripts.tools.benchmarks import cases
from scripts.tools.benchmarks.goals import common
from scripts.tools.benchmarks.load import Request
from scripts.tools.benchmarks.office.flood import loop_cpu_ms, probe
from scripts.tools.benchmarks.office.workload import SLOTS, Administrator, space, start_of
from scripts.tools.benchmarks.over_http import quantile
from scripts.tools.benchmarks.people import Requester, SetupFailedError, compose
from scripts.tools.cluster.cluster import NodeProcess, ProcessCluster, running_cluster

DESKS = 200
SPACE = space(DESKS)
OTHER_SPACE = space(100)  # The bookings whose delay is measured are made here, so the feed stays the same.
USUAL_EVENTS = 9_600  # A month of a usual office. Ten times as many still fit into the event feed.
OWN_BOOKINGS = 20
MEMBERS = 20
SERIES_DAYS = 45  # Two such series fill the days that a feed covers.
BELL_ROUNDS, BELL_READS = 9, 50
FEED_READS = 5
BOOKINGS, BOOKINGS_PER_SECOND = 300, 50


class _Office:
    """The benchmark's cluster, with the steps that fill and measure it. Reads go to the leader."""

    def __init__(self, nodes: ProcessCluster, world: cases.World, leader: NodeProcess) -> None:
        self._world = world
        self._admin = Administrator(nodes)
        self._address = leader.address
        self._pid = leader.pid
        self._events = 0

    async def book_series(self, seat_id: str, day: int, slot: int, days: int, user: int) -> str:
        """Book a seat for a user on consecutive days, and return the path of the series."""
        with closing(Requester(self._address)) as requester:
            _, account = await requester.request("GET", "/api/v1/me", None, self._world.users[user].header)
        body = {
            "space_id": SPACE["id"],
            "seat_id": seat_id,
            "starts_at": start_of(self._world, day, slot),
            "rrule": f"FREQ=DAILY;COUNT={days}",
            "user_id": account["id"],
        }
        self._events += days
        return f"/api/v1/series/{(await self._admin.request('POST', '/api/v1/series', body))['id']}"

    async def cause_events(self, total: int) -> None:
        """Book and cancel for the members other than the first, until there are `total` events."""
        await self._admin.log_in()
        while self._events < total:
            user = 1 + self._events // (2 * SERIES_DAYS) % (MEMBERS - 1)
            series = await self.book_series(SPACE["seats"][0], 0, 1, SERIES_DAYS, user)
            await self._admin.request("POST", f"{series}/cancel", {})
            self._events += SERIES_DAYS

    async def fill_desks(self) -> None:
        """Book every desk on every day."""
        for number, seat_id in enumerate(SPACE["seats"]):
            for day in (0, SERIES_DAYS):
                await self.book_series(seat_id, day, 2, SERIES_DAYS, 1 + number % (MEMBERS - 1))

    async def _read(self, path: str, header: bytes, times: int = 1) -> tuple[float, bytes]:
        """Return the CPU time of the node's event loop for one read, in milliseconds, and the last body."""
        with closing(Requester(self._address)) as requester:
            before_ms = loop_cpu_ms(self._pid)
            for _ in range(times):
                status, body = await requester.patiently(compose("GET", path, b"", header))
                if status != 200:
                    raise SetupFailedError(f"a read got {status}: {body[:200]!r}")
            return (loop_cpu_ms(self._pid) - before_ms) / times, body

    async def bell_ms(self) -> float:
        """Return the CPU time of the first member's inbox."""
        header = self._world.users[0].header
        rounds = [await self._read("/api/v1/me/inbox", header, BELL_READS) for _ in range(BELL_ROUNDS)]
        if (items := rounds[-1][1].count(b'"deskraft.booking.confirmed"')) != OWN_BOOKINGS:
            raise RuntimeError(f"the bell has {items} of {OWN_BOOKINGS} bookings")
        return median(cpu_ms for cpu_ms, _ in rounds)

    async def feed_figures(self) -> dict[str, float]:
        """Measure the space's feed alone, and then bookings while a reader fetches it without a pause."""
        path = (await self._admin.request("POST", "/api/v1/me/calendars", {"space_id": SPACE["id"]}))["path"]
        reads = [await self._read(path, b"") for _ in range(FEED_READS)]
        feed = reads[-1][1]
        if (events := feed.count(b"BEGIN:VEVENT")) != DESKS * 2 * SERIES_DAYS + OWN_BOOKINGS:
            raise RuntimeError(f"the calendar feed has {events} events")

        async def read_for_ever() -> None:
            while True:
                await self._read(path, b"")

        requests, gaps_ms = list(map(self._booking, range(BOOKINGS))), list[float]()
        tasks = [
            asyncio.create_task(work) for work in (read_for_ever(), probe(self._address, self._pid, gaps_ms))
        ]
        try:
            answers = await common.paced(self._address, requests, BOOKINGS_PER_SECOND)
            for task in filter(asyncio.Task.done, tasks):
                await task  # Re-raise the exception that ended the task.
        finally:
            for task in tasks:
                task.cancel()
        common.refuse([f"a booking got {answer.status}" for answer in answers if answer.status != 201])
        return {
            "office.feed.cpu": median(cpu_ms for cpu_ms, _ in reads),
            "office.feed.size": len(feed) / 1e6,
            "office.feed.silence": max(gaps_ms),
            "office.feed.p99": quantile(sorted(answer.seconds for answer in answers), 0.99) * 1000,
        }

    def _booking(self, number: int) -> Request:
        seat, slot = divmod(number, SLOTS)
        body = '{{"space_id":"{}","seat_id":"{}","starts_at":"{}"}}'
        text = body.format(OTHER_SPACE["id"], OTHER_SPACE["seats"][seat], start_of(self._world, 0, slot))
        return Request(
            self._world.post(number % MEMBERS, "/api/v1/bookings", text.encode()), frozenset({201}), None
        )


async def run(folder: Path) -> dict[str, float]:
    """Measure the bell in a usual office and after ten times the events, and then the feed."""
    log_progress("case office, the bell and a calendar feed")
    async with running_cluster(folder, spaces=[SPACE, OTHER_SPACE]) as nodes:
        office = _Office(nodes, await common.world_on(nodes, MEMBERS), await nodes.wait_for_leader())
        await office.book_series(SPACE["seats"][0], 0, 0, OWN_BOOKINGS, user=0)
        await office.cause_events(USUAL_EVENTS)
        usual_ms = await office.bell_ms()
        await office.fill_desks()
        await office.cause_events(10 * USUAL_EVENTS)
        large_ms = await office.bell_ms()
        figures = await office.feed_figures()
    return figures | {"office.bell.cpu": usual_ms, "office.bell.growth": large_ms / usual_ms}
