"""Runs the chaos workload through the Python client, for drills and tests in which no call may fail."""

import asyncio
import time
from collections import Counter
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from scripts.tools.chaos import checker
from scripts.tools.chaos.clients import LibraryWorker
from scripts.tools.chaos.verdict import RunFindings
from scripts.tools.chaos.workload import Call, History, Workload
from scripts.tools.cluster.cluster import ProcessCluster

FIRST_LOG_INS_SECONDS = 60.0  # Each log-in needs a password hash, which is slow on a weak machine.
PROGRESS_SECONDS = 20.0
CALLS_PER_DAY = 400  # The people move on to the next day before all its slots are taken.
HASHING = ("register", "log in")  # The kinds of call that hash a password.


class LibraryLoad:
    """The calls that the people have completed since all of them logged in. Created by `library_load`."""

    def __init__(self, cluster: ProcessCluster, workload: Workload) -> None:
        self._cluster = cluster
        self._workload = workload
        self._began = time.monotonic()

    @property
    def calls(self) -> list[Call]:
        """Return the completed calls."""
        return [call for call in self._workload.history.calls if call.began >= self._began]

    @property
    def failed(self) -> Counter[str]:
        """Count the calls without a final response or with a 401, 429 or 5xx status, by kind and reason."""
        failures = (call for call in self.calls if not call.answered or call.status >= 500)
        return Counter(f"{call.kind}: {call.result}" for call in failures)

    def during(self, began: float, ended: float) -> list[Call]:
        """Return the calls that overlap a period, except those that queue for a password hash."""
        calls = (call for call in self.calls if call.kind not in HASHING)
        return [call for call in calls if call.began < ended and call.ended > began]

    async def progress(self, bookings: int) -> None:
        """Wait until this many more bookings are confirmed."""

        def confirmed() -> int:
            return sum(call.kind == "book" and call.status == 200 for call in self.calls)

        wanted = confirmed() + bookings

        async def reached() -> bool:
            return confirmed() >= wanted

        await self._cluster.wait_until(reached, PROGRESS_SECONDS, "nobody can book any more")

    async def check(self) -> RunFindings:
        """Once the load has ended, check its history and every node's final bookings for linearizability."""
        history = self._workload.history
        verdict = RunFindings(behaviour=list(history.violations))
        await self._cluster.wait_until_equal()
        await checker.final_reads(self._cluster, self._workload, self._cluster.session, verdict)
        checker.check_client_history(history.operations, verdict)
        return verdict


@asynccontextmanager
async def library_load(
    cluster: ProcessCluster, *, people: int, per_second: float, seed: int = 1
) -> AsyncIterator[LibraryLoad]:
    """Let people book, cancel and read during the block. The cluster needs the workload's `SPACE_RULES`."""
    workload = Workload(History(), seed, people / per_second)
    workload.day_seconds = CALLS_PER_DAY / per_second
    urls = {node.id: node.url for node in cluster}
    workers = [LibraryWorker(workload, f"lib{number}", urls) for number in range(people)]

    async def are_logged_in() -> bool:
        return all(worker.user_id for worker in workers)

    try:
        async with asyncio.TaskGroup() as tasks:
            for worker in workers:
                tasks.create_task(worker.work())
            await cluster.wait_until(are_logged_in, FIRST_LOG_INS_SECONDS, "the people cannot log in")
            yield LibraryLoad(cluster, workload)
            workload.stopping.set()
    finally:
        for worker in workers:
            await worker.close()
