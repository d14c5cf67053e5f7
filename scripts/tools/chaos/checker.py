"""Checks the history of a chaos run against the documented guarantees.

1. **Linearizability** of the whole history, per seat and per user (`scripts.tools.checkers.linearizability`). The history
includes every user's final booking list from *every* node, so a lost booking, a twice-applied idempotency key or a double
booking is a violation.
2. **Sessions**: each response matches the log index that it reports, and no client reads backwards in time
(`scripts.tools.checkers.sessions`).
3. **Keys**: a write that is repeated at the end with its idempotency key returns its original status.
4. **Members**: digests are equal at the end, no log has a traceback, no member exits unexpectedly, and no descriptors or memory leak.
5. **Responses**: the only 5xx errors are those that the API contract allows.
6. **Files**, if bookings get archived: offline `verify` finds no fault within a member or between members.

`scripts.tools.chaos.service` checks availability.
"""

import asyncio
import os
import random
import time
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import batched
from pathlib import Path

import aiohttp

from deskraft.node.backup.verify import examine_directories
from scripts.tools.chaos.clients import HttpWorker
from scripts.tools.chaos.faults.archive import archive_metrics
from scripts.tools.chaos.verdict import RunFindings
from scripts.tools.chaos.workload import KeyedWrite, Workload
from scripts.tools.checkers.history import Book, Listed, Operation, ReadUser
from scripts.tools.checkers.linearizability import check_history
from scripts.tools.checkers.sessions import check_sessions
from scripts.tools.cluster.cluster import NodeProcess, ProcessCluster
from scripts.tools.cluster.raw import PASSWORD
from scripts.tools.small_limits import limited

KEYS_ASKED_AGAIN = 200
# Do not replay a key this close to its expiry, because the write might be applied again.
KEY_MARGIN_SECONDS = 10.0
MORE_DESCRIPTORS = 64  # Allowed growth in descriptors over the run, to cover idle connections.
READY_AGAIN_SECONDS = 60.0  # After a one-hour run, a restarted member has a lot of data to load.
# Allowed memory above that of a freshly restarted member. About 45 MiB is normal after an hour.
MORE_MEMORY_BYTES = 192 << 20
SESSIONS_AT_ONCE = 4
EQUAL_SECONDS = 30.0


@dataclass(frozen=True)
class ResourceUsage:
    """The resource usage of a node process."""

    descriptors: int
    memory_bytes: int


def resource_usage(node: NodeProcess) -> ResourceUsage:
    """Return a running member's open descriptors and resident memory, read from /proc."""
    return ResourceUsage(len(os.listdir(f"/proc/{node.pid}/fd")), resident_bytes(node))


def resident_bytes(node: NodeProcess) -> int:
    """Return the member's resident memory, or 0 if its process has just exited."""
    try:
        return int(Path(f"/proc/{node.pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE")
    except FileNotFoundError, ProcessLookupError:
        return 0


async def check_idempotency(
    cluster: ProcessCluster,
    workload: Workload,
    session: aiohttp.ClientSession,
    rng: random.Random,
    verdict: RunFindings,
) -> None:
    """Replay a sample of writes whose idempotency keys have not expired, and compare the statuses."""

    def is_kept(row: KeyedWrite) -> bool:
        return time.monotonic() - row.sent_at < workload.settle_seconds - KEY_MARGIN_SECONDS

    asked = 0
    urls = {node.id: node.url for node in cluster}
    kept = list(filter(is_kept, workload.history.keys))
    by_user: dict[str, list[KeyedWrite]] = {}
    for row in rng.sample(kept, min(KEYS_ASKED_AGAIN, len(kept))):
        by_user.setdefault(row.user_id, []).append(row)
    for user_id, rows in by_user.items():
        worker = Auditor(workload, session, urls, user_id)
        login = workload.history.passwords[user_id]
        if not await worker.authenticate(login, verdict):
            continue
        for row in filter(is_kept, rows):
            asked += 1
            status = await worker.replay(rng.choice(sorted(urls)), row.path, row.body, row.key)
            if status is None:
                verdict.errors.append(f"the replay of key {row.key} of {login} got no answer")
            elif status != row.status:
                verdict.safety.append(f"key {row.key} of {login} was answered {row.status}, and now {status}")
    verdict.checked["keys"] = asked
    if not asked:
        verdict.not_judged.append("replayed idempotency keys")


async def check_digests(cluster: ProcessCluster, verdict: RunFindings) -> None:
    """Check that all nodes reach one log index with one digest."""
    try:
        await cluster.wait_until_equal(EQUAL_SECONDS)
    except AssertionError as error:
        verdict.safety.append(f"the nodes have different data: {error}")
    except TimeoutError as error:
        verdict.errors.append(f"the nodes' data could not be compared: {error}")


async def check_archive(cluster: ProcessCluster, limits: Mapping[str, int], verdict: RunFindings) -> None:
    """Kill the members and verify their files offline."""
    rows = max([(await archive_metrics(cluster, node)).get("rows", 0) for node in cluster])
    cluster.kill_all()
    with limited(limits):
        examined = examine_directories([node.data_dir for node in cluster])
    verdict.safety += [f"verify of {each.node_id}: {fault}" for each in examined for fault in each.faults]
    if not rows:
        verdict.errors.append("no booking has reached the archive")
    verdict.checked |= {"bookings": examined[0].bookings, "archived": rows}


async def final_reads(
    cluster: ProcessCluster, workload: Workload, session: aiohttp.ClientSession, verdict: RunFindings
) -> None:
    """Read every user's bookings from every node into the history, and check that no seat is booked twice."""
    history = workload.history
    held: dict[str, Counter[tuple[str, int]]] = {node.id: Counter() for node in cluster}
    urls = {node.id: node.url for node in cluster}

    async def request(user_id: str, login: str) -> None:
        worker = Auditor(workload, session, urls, user_id)
        if not await worker.authenticate(login, verdict):
            return
        for node in cluster:
            lines = await worker.listed(node.id)
            if lines is None:
                verdict.errors.append(f"{node.id} does not return the final history of {login}")
                continue
            held[node.id].update((line.seat, line.start) for line in lines if line.status == "confirmed")

    waiting = sorted(history.passwords.items())
    for batch in _batches(waiting):
        await asyncio.gather(*(request(user_id, login) for user_id, login in batch))
    for node_id, seats in held.items():
        verdict.safety += [
            f"{node_id}: {seat} is booked twice at cell {start}"
            for (seat, start), n in seats.items()
            if n > 1
        ]


def _batches(rows: Sequence[tuple[str, str]]) -> list[Sequence[tuple[str, str]]]:
    return list(batched(rows, SESSIONS_AT_ONCE, strict=False))


class Auditor(HttpWorker):
    """A client that logs in as an existing user after the run, to query each node."""

    def __init__(
        self, workload: Workload, session: aiohttp.ClientSession, urls: dict[str, str], user_id: str
    ) -> None:
        super().__init__(workload, f"final {user_id}", session, urls)
        self.user_id = user_id

    async def authenticate(self, login: str, verdict: RunFindings) -> bool:
        """Log in with retries, and return whether that succeeded. A failure is added to the verdict."""
        for _ in range(20):
            response = await self._request(
                "log in", self.rng.choice(sorted(self._urls)), "POST", "/api/v1/auth/login",
                {"login": login, "password": PASSWORD}, None,
            )  # fmt: skip
            if response is not None and response.status == 200:
                self._token = response.body["access_token"]
                return True
            if response is not None and response.status == 401:
                verdict.safety.append(f"the account {login} no longer accepts its password")
                return False
            await asyncio.sleep(0.5)
        verdict.errors.append(f"{login} could not log in for the final checks")
        return False

    async def listed(self, node: str) -> list[Listed] | None:
        """Read all of the user's bookings from one node and record the read in the history. Return None if the read fails."""
        only, self._urls = self._urls, {node: self._urls[node]}
        try:
            number = self.workload.history.begin(self.name, ReadUser(self.user_id))
            seen = await self.read_bookings()
            if seen is None:
                return None
            self._complete(number, frozenset(seen[1]), seen[0])
            return seen[1]
        finally:
            self._urls = only

    async def replay(self, node: str, path: str, body: dict[str, object], key: str) -> str | None:
        """Replay a write with its idempotency key and return the response status as text, or None if there was no answer."""
        response = await self._request("again", node, "POST", path, body, key)
        if response is None or response.status == 429 or response.status >= 500:
            return None
        return str(response.status)


def check_client_history(operations: Sequence[Operation], verdict: RunFindings) -> None:
    """Check a client history for linearizability and session guarantees. No cluster is needed."""
    report = check_history(operations)
    if any(part.outcome == "violation" for part in report.verdicts):
        verdict.safety.append(report.explanation)
    elif not report.ok:
        verdict.errors.append(report.explanation)
    verdict.is_linearizable = report.ok
    verdict.safety += check_sessions(operations)[:20]
    if not any(operation.answer == "ok" for operation in operations):
        verdict.errors.append("the history has no acknowledged write, so it proves nothing")
    verdict.checked |= {"operations": len(operations), "parts": len(report.verdicts), "steps": report.steps}
    verdict.checked["acknowledged_bookings"] = sum(
        isinstance(operation.request, Book) and operation.answer == "ok" for operation in operations
    )
    verdict.checked["races"] = _races(operations)


def _races(operations: Sequence[Operation]) -> int:
    """Count the slots for which two answered bookings were under way at the same moment."""
    last_returned: dict[tuple[str, int], float] = {}
    contested = set()
    for operation in sorted(operations, key=lambda operation: operation.invoked):
        if operation.answer is None or not isinstance(operation.request, Book):
            continue
        slot = operation.request.seat, operation.request.start
        if operation.invoked < last_returned.get(slot, 0.0):
            contested.add(slot)
        last_returned[slot] = operation.returned
    return len(contested)


def check_processes(cluster: ProcessCluster, verdict: RunFindings) -> None:
    """Check that every node is running and has logged no traceback."""
    try:
        cluster.assert_no_traceback()
    except AssertionError as error:
        verdict.behaviour.append(f"a log holds a traceback: {error}")
    for node in cluster:
        if not node.alive:
            verdict.behaviour.append(f"{node.id} exited with status {node.exit_status}: {node.tail(5)}")


async def check_leaks(
    cluster: ProcessCluster, before: dict[str, ResourceUsage], verdict: RunFindings
) -> dict[str, list[int]]:
    """Check the running nodes for descriptor and memory leaks.

    Return each node's memory in MiB before the run, after it, and after a restart.

    Memory legitimately grows with the stored bookings, keys and events, so the baseline is a freshly restarted member, and the
    excess counts as leaked. All members hold the same state, but one that only loaded a snapshot uses less memory than one that
    also replayed a journal (a sixth less after an hour). The baseline is therefore the largest of the restarted members.
    """
    after = {}
    for node in cluster:
        if not node.alive:
            continue
        now = resource_usage(node)
        then = before[node.id]
        after[node.id] = now
        if now.descriptors > then.descriptors + MORE_DESCRIPTORS:
            verdict.behaviour.append(
                f"{node.id} holds {now.descriptors} descriptors, {then.descriptors} before the chaos run"
            )
    anew = {}
    for node in cluster:
        if node.id not in after:
            continue
        status = await node.terminate()
        if status != 0:
            verdict.behaviour.append(f"{node.id} exited with status {status} on SIGTERM: {node.tail(5)}")
        node.start()
        await cluster.wait_until_ready([node], READY_AGAIN_SECONDS)
        anew[node.id] = resource_usage(node).memory_bytes
    needed = max(anew.values(), default=0)
    verdict.behaviour += [
        f"{id_} holds {after[id_].memory_bytes >> 20} MiB, {needed >> 20} are needed after a restart"
        for id_ in anew
        if after[id_].memory_bytes > needed + MORE_MEMORY_BYTES
    ]
    return {
        id_: [size >> 20 for size in (before[id_].memory_bytes, after[id_].memory_bytes, begun)]
        for id_, begun in anew.items()
    }
