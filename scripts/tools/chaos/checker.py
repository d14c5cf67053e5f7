"""Checks the history of a chaos run against the documented guarantees.

1. **Linearizability** of the whole history, seat by seat and user by user (`scripts.tools.checkers.linearizability`); the last lists of every
person on
   *every* node are part of it, so a 201 that is gone anywhere, a key that was carried out twice and a seat that is doubled have no order.
2. **Sessions**: answers stand where they say they do, and nobody goes back in time (`scripts.tools.checkers.sessions`).
3. **Keys**: asked again at the end, each is answered as it was.
4. **Members**: equal digests at the end; no traceback in a log; no member that ended by itself; descriptors and memory as before the storm.
5. **Answers**: no 5xx but the two that the contract has.
6. **Abuse**: while somebody means harm, at least 99.9 % of what the others ask is served.
7. **Files**, when bookings settle: offline `verify` finds no fault in any member, nor between them.
"""

from __future__ import annotations

import asyncio
import os
import random
import statistics
import time
from bisect import bisect_left
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from itertools import accumulate
from pathlib import Path
from typing import Any

import aiohttp

from deskraft.node.backup.verify import examine_directories
from scripts.tools.chaos.clients import RawPerson
from scripts.tools.chaos.faults import Struck
from scripts.tools.chaos.faults.archive import archive_metrics
from scripts.tools.chaos.faults.field import ABUSES, HEAVY, Return
from scripts.tools.chaos.people import ATTEMPT_SECONDS, Call, Keyed, Storm
from scripts.tools.checkers.history import Listed, Operation, ReadUser
from scripts.tools.checkers.linearizability import check_history
from scripts.tools.checkers.sessions import check_sessions
from scripts.tools.cluster.cluster import NodeProcess, ProcessCluster
from scripts.tools.cluster.raw import PASSWORD
from scripts.tools.small_limits import limited

KEYS_ASKED_AGAIN = 200
KEY_MARGIN_SECONDS = 10.0  # before its end a key is not asked any more: the write would be carried out again
MORE_DESCRIPTORS = 64  # than before the storm: connections that idle
READY_AGAIN_SECONDS = 60.0  # after an hour's storm there is much to read
MORE_MEMORY_BYTES = 192 << 20  # than when it has just begun anew from its disk; 45 MiB after an hour
SESSIONS_AT_ONCE = 4
LEADER_GONE = ("kill", "kill-leader", "kill-majority", "kill-all")
LEADER_SILENT = ("pause", "isolate", "one-way")
P99_TARGET_MS = 200  # of the others' requests, beside a heavy member or administrator
HEALED_SECONDS = 3.0  # after a fault, until all is as before
HANDED_OVER = ("rolling", "transfer", "hand-over")


@dataclass(frozen=True)
class Footing:
    """What a process holds."""

    descriptors: int
    memory_bytes: int


@dataclass
class Verdict:
    """How it ended."""

    violations: list[str] = field(default_factory=list)
    checked: dict[str, int] = field(default_factory=dict)

    @property
    def ok(self) -> bool:
        """Whether every promise was kept."""
        return not self.violations


def footing(node: NodeProcess) -> Footing:
    """Descriptors and resident memory of a running member, as Linux counts them."""
    return Footing(len(os.listdir(f"/proc/{node.pid}/fd")), resident_bytes(node))


def resident_bytes(node: NodeProcess) -> int:
    """0 when it has ended this moment."""
    try:
        return int(Path(f"/proc/{node.pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE")
    except (FileNotFoundError, ProcessLookupError):
        return 0


async def keys_again(
    cluster: ProcessCluster, storm: Storm, session: aiohttp.ClientSession, rng: random.Random
) -> tuple[list[str], int]:
    """Repeat some writes whose keys are still remembered. What is wrong, in words, and how many were asked."""

    def is_kept(row: Keyed) -> bool:
        return time.monotonic() - row.sent_at < storm.settle_seconds - KEY_MARGIN_SECONDS

    wrong, asked = [], 0
    urls = {node.id: node.url for node in cluster}
    kept = list(filter(is_kept, storm.diary.keys))
    by_user: dict[str, list[Keyed]] = {}
    for row in rng.sample(kept, min(KEYS_ASKED_AGAIN, len(kept))):
        by_user.setdefault(row.user_id, []).append(row)
    for user_id, rows in by_user.items():
        person, login = Auditor(storm, session, urls, user_id), storm.diary.passwords[user_id]
        if not await person.come(login):
            wrong.append(f"{login} cannot log in any more")
            continue
        for row in filter(is_kept, rows):
            asked += 1
            status = await person.again(rng.choice(sorted(urls)), row.path, row.body, row.key)
            if status != row.status:
                wrong.append(f"key {row.key} of {login} was answered {row.status}, and now {status}")
    return wrong, asked


async def check_archive(
    cluster: ProcessCluster, limits: Mapping[str, int]
) -> tuple[list[str], dict[str, int]]:
    """End the members and verify their files offline. What is wrong, and how many bookings there are."""
    rows = max([(await archive_metrics(cluster, node)).get("rows", 0) for node in cluster])
    cluster.kill_all()
    with limited(limits):
        examined = examine_directories([node.data_dir for node in cluster])
    wrong = [f"verify of {each.node_id}: {fault}" for each in examined for fault in each.faults]
    if not rows:
        wrong.append("no booking has reached the archive")
    return wrong, {"bookings": examined[0].bookings, "archived": rows}


async def last_lists(cluster: ProcessCluster, storm: Storm, session: aiohttp.ClientSession) -> list[str]:
    """Ask every node for every person's bookings. What is wrong, in words."""
    wrong: list[str] = []
    diary = storm.diary
    held: dict[str, Counter[tuple[str, int]]] = {node.id: Counter() for node in cluster}
    urls = {node.id: node.url for node in cluster}

    async def request(user_id: str, login: str) -> None:
        person = Auditor(storm, session, urls, user_id)
        if not await person.come(login):
            wrong.append(f"{login} cannot log in any more")
            return
        for node in cluster:
            lines = await person.listed(node.id)
            if lines is None:
                wrong.append(f"{node.id} does not answer the last list of {login}")
                continue
            held[node.id].update((line.seat, line.start) for line in lines if line.status == "confirmed")

    waiting = sorted(diary.passwords.items())
    for batch in _batches(waiting):
        await asyncio.gather(*(request(user_id, login) for user_id, login in batch))
    for node_id, seats in held.items():
        wrong += [
            f"{node_id}: {seat} is doubled at cell {start}" for (seat, start), n in seats.items() if n > 1
        ]
    return wrong


def _batches(rows: Sequence[tuple[str, str]]) -> list[Sequence[tuple[str, str]]]:
    return [rows[at : at + SESSIONS_AT_ONCE] for at in range(0, len(rows), SESSIONS_AT_ONCE)]


class Auditor(RawPerson):
    """A person who comes back at the end, and looks at every node."""

    def __init__(
        self, storm: Storm, session: aiohttp.ClientSession, urls: dict[str, str], user_id: str
    ) -> None:
        super().__init__(storm, f"final {user_id}", session, urls)
        self.user_id = user_id

    async def come(self, login: str) -> bool:
        """Log in."""
        for _ in range(20):
            response = await self._request(
                "log in", self.rng.choice(sorted(self._urls)), "POST", "/api/v1/auth/login",
                {"login": login, "password": PASSWORD}, None,
            )  # fmt: skip
            if response is not None and response.status == 200:
                self._token = response.body["access_token"]
                return True
            await asyncio.sleep(0.5)
        return False

    async def listed(self, node: str) -> list[Listed] | None:
        """All bookings as one node returns them; part of the history."""
        only, self._urls = self._urls, {node: self._urls[node]}
        try:
            number = self.storm.diary.begin(self.name, ReadUser(self.user_id))
            seen = await self.list()
            if seen is None:
                return None
            self._complete(number, frozenset(seen[1]), seen[0])
            return seen[1]
        finally:
            self._urls = only

    async def again(self, node: str, path: str, body: dict[str, object], key: str) -> str:
        """The status that a key is answered with now."""
        response = await self._request("again", node, "POST", path, body, key)
        if response is None:
            return "no answer"
        return str(response.status if response.status < 500 else response)


def check_client_history(operations: Sequence[Operation]) -> Verdict:
    """Of what clients saw alone."""
    verdict = Verdict()
    report = check_history(operations)
    if not report.ok:
        verdict.violations.append(report.explanation)
    complaints = check_sessions(operations)
    verdict.violations += complaints[:20]
    verdict.checked = {"operations": len(operations), "parts": len(report.verdicts), "steps": report.steps}
    return verdict


async def check_members(
    cluster: ProcessCluster, before: dict[str, Footing]
) -> tuple[list[str], dict[str, list[int]]]:
    """Logs, ends, descriptors and memory. What is wrong; and the MiB that each held before, after, and begun anew.

    Bookings, keys and events are kept, so memory grows with them: what a member that begins anew needs is its state, the rest leaked.
    All members hold the same state. One that has just read it from a snapshot holds less than one that replayed a journal as well, by a sixth
    after an hour, so each is compared with whichever of them needs most.
    """
    wrong = []
    try:
        cluster.assert_no_traceback()
    except AssertionError as error:
        wrong.append(f"a log holds a traceback: {error}")
    after = {}
    for node in cluster:
        if not node.alive:
            wrong.append(f"{node.id} ended by itself with status {node.exit_status}: {node.tail(5)}")
            continue
        now, then = footing(node), before[node.id]
        after[node.id] = now
        if now.descriptors > then.descriptors + MORE_DESCRIPTORS:
            wrong.append(
                f"{node.id} holds {now.descriptors} descriptors, {then.descriptors} before the storm"
            )
    anew = {}
    for node in cluster:
        if node.id not in after:
            continue
        status = await node.terminate()
        if status != 0:
            wrong.append(f"{node.id} ended with status {status} when it was asked to: {node.tail(5)}")
        node.start()
        await cluster.wait_until_ready([node], READY_AGAIN_SECONDS)
        anew[node.id] = footing(node).memory_bytes
    needed = max(anew.values(), default=0)
    wrong += [
        f"{id_} holds {after[id_].memory_bytes >> 20} MiB, {needed >> 20} are needed when it begins anew"
        for id_ in anew
        if after[id_].memory_bytes > needed + MORE_MEMORY_BYTES
    ]
    return wrong, {
        id_: [size >> 20 for size in (before[id_].memory_bytes, after[id_].memory_bytes, begun)]
        for id_, begun in anew.items()
    }


# Figures.


def recoveries(calls: Sequence[Call], struck: Sequence[Struck], kinds: Sequence[str]) -> list[float]:
    """Seconds from each fault of the leader to the end of the first acknowledged write that was asked after it."""
    writes = sorted(
        (call for call in calls if call.write and call.final and call.code == ""), key=lambda c: c.began
    )
    times = []
    for fault in struck:
        if fault.led and fault.kind in kinds:
            after = [call.began + call.seconds for call in writes if call.began >= fault.began]
            if after:
                times.append(min(after) - fault.began)
    return times


def availability(calls: Sequence[Call]) -> dict[str, float | int]:
    """Shares of requests that got a final answer: raw ones to members that are up, and calls of the library."""
    raw = [call for call in calls if call.node]
    library = [call for call in calls if not call.node]
    return {
        "raw_requests": len(raw),
        "raw_answered": sum(call.final for call in raw) / max(1, len(raw)),
        "library_calls": len(library),
        "library_answered": sum(call.final for call in library) / max(1, len(library)),
    }


@dataclass
class Served:
    """How people were served who share the cluster with somebody who means harm."""

    asked: int = 0
    failed: Counter[str] = field(default_factory=Counter)  # by what was asked and what came
    seconds: list[float] = field(default_factory=list)

    @property
    def p99_ms(self) -> float:
        """Of all requests, answered or not; 0 when there were none."""
        ordered = sorted(self.seconds)
        return round(ordered[int(len(ordered) * 0.99)] * 1e3, 1) if ordered else 0.0

    @property
    def enough(self) -> bool:
        """At least 99.9 %; of fewer than a thousand requests, all but one."""
        return self.failed.total() <= max(1, self.asked // 1000)

    @property
    def share(self) -> float:
        """Of what was asked."""
        return 1 - self.failed.total() / max(1, self.asked)

    def note(self, call: Call) -> None:
        """A request to retry later does not count as served."""
        self.asked += 1
        self.seconds.append(call.seconds)
        if not call.final or call.status in (401, 429):
            self.failed[f"{call.kind}: {call.status or 'no answer'} {call.code}".strip()] += 1

    def complaint(self, kind: str) -> str:
        """What is wrong when it is not enough."""
        failures = ", ".join(f"{what} ({count})" for what, count in self.failed.most_common(5))
        return f"{kind}: only {self.share:.2%} of the other clients' {self.asked} requests were served; failed: {failures}"

    def figures(self) -> dict[str, Any]:
        """For the report."""
        return {
            "asked": self.asked,
            "served": self.share,
            "p99_ms": self.p99_ms,
            "failed": dict(self.failed.most_common(5)),
        }


def honest(calls: Sequence[Call], struck: Sequence[Struck]) -> dict[str, Served]:
    """How the storm's own people were served under each kind of abuse.

    What was asked while another fault lasted, or just after it, says nothing of the abuse and is left out.
    """
    ordered = sorted(calls, key=lambda call: call.began)
    moments = [call.began for call in ordered]
    found: dict[str, Served] = {}
    for abuse in struck:
        if abuse.kind not in ABUSES:
            continue
        served = found.setdefault(abuse.kind, Served())
        others = [
            (each.began, each.ended + HEALED_SECONDS)
            for each in struck
            if each.kind not in ABUSES
            and each.began < abuse.ended + ATTEMPT_SECONDS
            and each.ended + HEALED_SECONDS > abuse.began
        ]
        for call in ordered[bisect_left(moments, abuse.began) : bisect_left(moments, abuse.ended)]:
            if any(began < call.began + call.seconds and call.began < ended for began, ended in others):
                continue
            served.note(call)
    return found


def in_quiet(calls: Sequence[Call], struck: Sequence[Struck]) -> Served:
    """How people were served while nothing struck. Where that is not enough, the machine is too busy to say anything of abuse."""
    windows = sorted((each.began, each.ended + HEALED_SECONDS) for each in struck)
    starts = [began for began, _ in windows]
    latest = list(accumulate((ended for _, ended in windows), max))
    served = Served()
    for call in calls:
        before = bisect_left(starts, call.began + call.seconds)
        if not before or latest[before - 1] <= call.began:
            served.note(call)
    return served


def fast_enough(quiet: Served) -> bool:
    """Whether latency can be checked: a machine that needs half of the target without any fault proves nothing."""
    return quiet.asked > 0 and quiet.p99_ms <= P99_TARGET_MS / 2


def too_slow(under: dict[str, Served], quiet: Served) -> list[str]:
    """The heavy faults under which others waited too long."""
    return [
        f"{kind}: the others' requests took {served.p99_ms:.0f} ms at p99, more than {P99_TARGET_MS}"
        for kind, served in under.items()
        if kind in HEAVY and served.p99_ms > P99_TARGET_MS and fast_enough(quiet)
    ]


def late(calls: Sequence[Call]) -> int:
    """Raw requests that took longer than any request may."""
    return sum(bool(call.node) and call.seconds > ATTEMPT_SECONDS + 0.25 for call in calls)


def returns(calls: Sequence[Call], came_back: Sequence[Return]) -> list[dict[str, float | str]]:
    """How long each that came back to a backlog took, and what raw requests to the others took meanwhile, beside just before."""
    summaries: list[dict[str, float | str]] = []
    for one in came_back:

        def p99_ms(since: float, until: float, member: str = one.member) -> float:
            took = sorted(
                call.seconds
                for call in calls
                if call.node not in ("", member) and since <= call.began < until
            )
            return round(took[int(len(took) * 0.99)] * 1e3, 1) if took else 0.0

        summaries.append(
            {
                "member": one.member,
                "seconds": round(one.caught_up_at - one.started_at, 1),
                "p99_before_ms": p99_ms(one.quiet_at, one.started_at),
                "p99_meanwhile_ms": p99_ms(one.started_at, one.caught_up_at),
            }
        )
    return summaries


def spread(values: Sequence[float]) -> dict[str, float | int]:
    """Of seconds, in milliseconds."""
    if not values:
        return {"count": 0}
    ordered = sorted(values)
    return {
        "count": len(ordered),
        "median_ms": round(statistics.median(ordered) * 1e3, 1),
        "p90_ms": round(ordered[min(len(ordered) - 1, int(len(ordered) * 0.9))] * 1e3, 1),
        "max_ms": round(ordered[-1] * 1e3, 1),
    }
