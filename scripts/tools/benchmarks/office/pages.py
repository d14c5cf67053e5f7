"""The open pages of the `office` benchmark: 1,000 booking screens on two of the three nodes, which make the page's requests.

Each page holds an event stream, and shows the member's week beside one of the office's days, as on a desktop. Every day keeps
changing and everybody shows where they sit, so each page rereads its week and the longest possible list of people as often as
its scripts allow. A slot has just begun, and the round covers the peak of the pages' reloads of their days. The delays are read
from the page's scripts.
"""

import asyncio
import random
import re
import time
from collections import Counter
from collections.abc import Callable
from itertools import starmap

from scripts.tools.benchmarks import cases
from scripts.tools.benchmarks.goals import common
from scripts.tools.benchmarks.load import Load
from scripts.tools.benchmarks.office.workload import DAYS, Administrator, Office, space
from scripts.tools.benchmarks.over_http import quantile
from scripts.tools.benchmarks.people import USERS, Requester, SetupFailedError, compose
from scripts.tools.cluster.cluster import ROOT, ProcessCluster
from scripts.tools.cluster.listeners import Listener, allow_descriptors, open_streams

PAGES = 1_000
SEATS = 1_000
OPEN_FILES = 4_096
OPEN_SECONDS = 600.0  # How long the pages have been open when the round begins.
WARM_UP_SECONDS = 3.0  # Pages that have been open for long would have filled the nodes' caches.
TEAM = 20  # The size of the group whose bookings a week lists.
PEOPLE_PER_SECOND = 100  # The requests of the people who book meanwhile.
CHANGES_PER_SECOND = PEOPLE_PER_SECOND * 2 / 5  # Two of their five calls book or cancel.
_GZIP = b"Accept-Encoding: gzip\r\n"
_TYPES = "?type=deskraft.assignment,deskraft.booking,deskraft.passes,deskraft.seat,deskraft.space,deskraft.waitlist"


def constant(script: str, name: str) -> int:
    """Return a number that a script of the page declares. Raises SetupFailedError."""
    match = re.search(rf"^const {name} = ([\d_]+);", (ROOT / "api/web" / script).read_text(), re.MULTILINE)
    if match is None:
        raise SetupFailedError(f"{script} no longer declares {name}")
    return int(match[1])


class Delays:
    """The page's random delays, in seconds."""

    def __init__(self) -> None:
        self._random = random.Random(cases.SEED)
        self._spread = constant("lib/spaces.js", "SPREAD_MS") * SEATS / 1000
        self._people_wait = constant("screens/book/company.js", "WAIT_MS") / 1000
        self._people_spreads = constant("screens/book/company.js", "SPREADS")
        self._team_wait = constant("screens/week/index.js", "TEAM_WAIT_MS") / 1000
        self._team_spreads = constant("screens/week/index.js", "TEAM_SPREADS")
        self._jitter = constant("screens/book/feed.js", "JITTER_MS") / 1000
        self._slot_spreads = constant("screens/book/feed.js", "SLOT_SPREADS")

    def people(self) -> float:
        """Return the time between two reads of the people."""
        uniform = self._random.uniform
        return uniform(0, self._people_wait) + self._people_spreads * uniform(0, self._spread)

    def week(self) -> float:
        """Return the time between two reads of the week. A change of the offered desk is read sooner than the team's."""
        spread = self._random.uniform(0, self._spread)
        desk_changes = self._random.expovariate(CHANGES_PER_SECOND / SEATS)
        return min(self._team_wait + self._team_spreads * spread, desk_changes + spread)

    def reload(self) -> float:
        """Return the time of the day's reload after the start of a slot, counted from when such reloads peak."""
        uniform = self._random.uniform
        return uniform(0, self._jitter) + self._slot_spreads * uniform(0, self._spread) - self._jitter


def repeated(delay: Callable[[], float], seconds: float) -> list[float]:
    """Return the times of a repeated read within a round, for a page that has been open for long."""
    due = -OPEN_SECONDS
    times = []
    while (due := due + delay()) < seconds:
        times.append(due)
    return [due for due in times if due >= 0]


class _Stream(Listener):
    """An event stream that is received as a browser receives it, and not decoded."""

    def __init__(self, request: bytes) -> None:
        super().__init__(request.replace(b"\r\n\r\n", b"\r\n" + _GZIP + b"\r\n"))

    def data_received(self, data: bytes) -> None:
        if not self.opened.done():
            self.opened.set_result(data.split(b"\r\n", 1)[0])


def _reads(delays: Delays, date: str, seconds: float) -> list[tuple[float, str]]:
    """Return when one page reads which path."""
    space_id = space(SEATS)["id"]
    reload = delays.reload()
    reads = [
        (reload, f"/api/v1/spaces/{space_id}/availability?date={date}"),
        (reload, f"/api/v1/bookings?space_id={space_id}&from={date}&to={date}&limit=200&role=owner"),
        (reload, "/api/v1/waitlist"),
    ]
    reads += [
        (due, f"/api/v1/spaces/{space_id}/people?date={date}") for due in repeated(delays.people, seconds)
    ]
    reads += [(due, f"/api/v1/me/week?space_id={space_id}") for due in repeated(delays.week, seconds)]
    return [read for read in reads if 0 <= read[0] < seconds]


async def _prepare(nodes: ProcessCluster, world: cases.World, admin: Administrator) -> None:
    """Put the users into teams, and let everybody show where they sit."""
    requester = Requester(nodes.addresses[0])
    user_ids = []
    for header in (admin.header, *(user.header for user in world.users)):
        request = compose("PUT", "/api/v1/me/visibility", b'{"shown_to":"everybody"}', header)
        status, body = await requester.patiently(request)
        if status != 204:
            raise SetupFailedError(f"a user cannot show where they sit: {status} {body!r}")
        _, account = await requester.request("GET", "/api/v1/me", None, header)
        user_ids.append(account["id"])
    requester.close()
    for first in range(1, len(user_ids), TEAM):
        await admin.request("POST", "/api/v1/admin/groups", {"id": f"team{first}", "name": f"Team {first}"})
        members = {"add": user_ids[first : first + TEAM]}
        await admin.request("POST", f"/api/v1/admin/groups/team{first}/members", members)


async def run(
    nodes: ProcessCluster, script: Office, admin: Administrator, seconds: float
) -> dict[str, float]:
    """Run one round with open pages. Every request is timed from when it was due."""
    if not allow_descriptors(OPEN_FILES):
        raise SetupFailedError(f"the open pages need `ulimit -n {OPEN_FILES}`")
    world = script.world
    delays = Delays()
    addresses = nodes.addresses[:2]
    await _prepare(nodes, world, admin)
    tokens = [user.header.split()[-1].decode() for user in world.users]
    streams = []
    for host, port in addresses:
        streams += await open_streams(
            f"{host}:{port}", PAGES // 2, lambda at: tokens[at % USERS], lambda _: _TYPES, _Stream
        )
    common.refuse([f"a stream was not opened: {stream!r}" for stream in streams if isinstance(stream, bytes)])
    schedule = [
        (due, page, path)
        for page in range(PAGES)
        for due, path in _reads(delays, world.hq_dates[page % DAYS], WARM_UP_SECONDS + seconds)
    ]
    statuses = Counter[int]()
    latencies = list[float]()
    began = time.monotonic()

    async def read(due: float, page: int, path: str) -> None:
        await asyncio.sleep(began + due - time.monotonic())
        requester = Requester(addresses[page // USERS % 2])
        status, _ = await requester.raw(compose("GET", path, b"", world.users[page % USERS].header + _GZIP))
        requester.close()
        statuses[status] += 1
        if due >= WARM_UP_SECONDS:
            latencies.append(time.monotonic() - began - due)

    script.resume()
    script.may_fail = True  # A refusal must show in the figures, not end the run.
    load = Load(nodes.addresses, USERS, script, per_second=PEOPLE_PER_SECOND)
    reads = asyncio.gather(*starmap(read, schedule))
    tally, _ = await asyncio.gather(load.run(WARM_UP_SECONDS, seconds), reads)
    for stream in streams:
        if isinstance(stream, Listener):
            stream.transport.abort()
    common.refuse(
        tally.violations + [f"a page's read got {status}" for status in statuses.keys() - {200, 429, 503}]
    )
    return {
        "office.pages.rate": len(latencies) / seconds,
        "office.pages.p99": quantile(sorted([*latencies, *tally.latencies]), 0.99) * 1000,
        "office.pages.refused": sum((statuses + tally.statuses)[status] for status in (429, 503)),
    }
