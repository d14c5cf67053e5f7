"""`./scripts/upgrade-drill`: a cluster of the last release becomes one of the tree, member by member, while people work on it.

What an operator does is done in the order of docs/operating/upgrade.md: hold the version, give one member after the other the new program, and let
the version rise. In between the leader is killed, and members go back to the old program. People use the client library alone. None of their
calls may fail, and their history must be linearizable (`scripts.tools.chaos.checker`).
"""

from __future__ import annotations

import argparse
import asyncio
import gc
import os
import random
import statistics
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

import aiohttp

from deskraft.client._async_client import Client
from scripts.tools.chaos import checker
from scripts.tools.chaos.clients import LibraryPerson
from scripts.tools.chaos.people import SPACE_RULES, Call, Diary, Storm
from scripts.tools.cluster.cluster import (
    ADMIN_LOGIN,
    ADMIN_PASSWORD,
    NODE_COMMAND,
    NodeProcess,
    ProcessCluster,
    running_cluster,
)
from scripts.tools.release import kept
from scripts.tools.release.wheel import build, install

SNAPSHOT_ENTRIES = 500  # so that members also read what the other program has written there
FIRST_LOG_INS_SECONDS = 60.0  # on a slow machine: each takes a password hash
AFTER_SECONDS = 0.5  # each step is watched for so long after its end
RISE_SECONDS = 20.0
# Printed by a member whose release is too old; the first form by releases up to 0.3.0.
REFUSED = ("the cluster works by version", "the cluster runs version")


@dataclass(frozen=True)
class Plan:
    """What is asked for."""

    members: int = 3
    operations_per_second: float = 300.0
    people: int = 16
    back: int = 3  # members that go back to the old program, and forth again
    seed: int = 1


@dataclass(frozen=True)
class Step:
    """Something that an operator did, or that happened. Monotonic seconds."""

    title: str
    began: float
    ended: float


@dataclass
class Drill:
    """The cluster, and what was done to it."""

    cluster: ProcessCluster
    admin: Client
    older: tuple[str, ...]
    steps: list[Step] = field(default_factory=list)

    async def _until_ready(self, title: str, began: float, node: NodeProcess) -> None:
        node.start()
        await self.cluster.wait_until_ready([node], indexed=True)
        await asyncio.sleep(AFTER_SECONDS)
        self.steps.append(Step(title, began, time.monotonic()))
        print(f"  {title}", flush=True)

    async def install(self, node: NodeProcess, program: tuple[str, ...]) -> None:
        """Stop a member, and start it with that program over the same folder."""
        began = time.monotonic()
        status = await node.terminate()
        assert status == 0, f"{node.id} ended with status {status}\n{node.tail()}"
        node.program = program
        which = "old" if program is self.older else "new"
        await self._until_ready(f"{node.id} runs the {which} program", began, node)

    async def kill_leader(self) -> None:
        """SIGKILL; it comes back with the program that it had."""
        leader = await self.cluster.wait_for_leader()
        began = time.monotonic()
        leader.kill()
        await self._until_ready(f"{leader.id}, which led, was killed and is back", began, leader)

    async def roll(self, back: int) -> None:
        """To the new program, with a death in the middle, and back again on some members."""
        nodes = list(self.cluster)
        for number, node in enumerate(nodes):
            if number == len(nodes) // 2:
                await self.kill_leader()
            await self.install(node, NODE_COMMAND)
        for node in nodes[:back]:
            await self.install(node, self.older)
        for node in nodes[:back]:
            await self.install(node, NODE_COMMAND)

    async def let_rise(self) -> str:
        """Release the version; afterwards the old program has to be refused. What there was to do, in words."""
        seen = await self.admin.cluster()
        newest = min(member.versions[-1] for member in seen.members)
        if newest == seen.version:
            return f"both programs run version {newest} of the rules, so nothing rises"
        began = time.monotonic()
        await self.admin.hold_upgrades(False)

        async def risen() -> bool:
            return {response.version for response in (await self.cluster.statuses()).values()} == {newest}

        await self.cluster.wait_until(risen, RISE_SECONDS, f"the cluster does not run version {newest}")
        self.steps.append(Step(f"the cluster runs version {newest}", began, time.monotonic()))
        node = next(iter(self.cluster))
        await node.terminate()
        node.program = self.older
        node.start()
        status = await node.wait_for_exit()
        assert status == 1 and any(text in node.tail() for text in REFUSED), (
            f"the old release keeps running\n{node.tail()}"
        )
        node.program = NODE_COMMAND
        node.start()
        await self.cluster.wait_until_ready([node], indexed=True)
        return (
            f"the version rose from {seen.version} to {newest}, and the old program is refused from then on"
        )


HASHING = ("register", "log in")  # calls that need a password to be hashed


@dataclass
class Outcome:
    """What came of it."""

    steps: list[Step]
    calls: list[Call]
    rise: str
    verdict: checker.Verdict

    @property
    def failed(self) -> Counter[str]:
        """Calls of the library that were not answered as a person expects, by kind and reason."""
        return Counter(
            f"{call.kind}: {call.status or 'no answer'} {call.code}"
            for call in self.calls
            if not call.final or call.status in (401, 429) or call.status >= 500
        )

    @property
    def ok(self) -> bool:
        """Whether nobody has noticed more than a pause."""
        return self.verdict.ok and not self.failed

    def pause_ms(self, step: Step) -> float:
        """The longest call that was under way during a step. Passwords wait for their turn to be hashed, whoever is upgraded."""
        took = (
            call.seconds
            for call in self.calls
            if call.kind not in HASHING and call.began < step.ended and call.began + call.seconds > step.began
        )
        return max(took, default=0.0) * 1e3


async def run(plan: Plan, folder: Path, wheel: Path) -> Outcome:
    """The whole drill in an empty folder."""
    older = install(wheel, folder / "older")
    # What this process and its disk do by themselves would be taken for pauses of the cluster.
    os.sync()  # thousands of new files, which would be written half a minute later
    gc.disable()  # the process ends with the drill
    storm = Storm(Diary(), plan.seed, plan.people / plan.operations_per_second)
    extra = {"snapshot_every_entries": SNAPSHOT_ENTRIES}
    async with (
        aiohttp.ClientSession() as session,
        running_cluster(folder, plan.members, spaces=[SPACE_RULES], extra=extra, program=older) as cluster,
        Client(cluster.urls) as admin,
    ):
        await admin.login(ADMIN_LOGIN, ADMIN_PASSWORD)
        await admin.hold_upgrades()
        drill = Drill(cluster, admin, older)
        urls = {node.id: node.url for node in cluster}
        people = [LibraryPerson(storm, f"lib{number}", urls) for number in range(plan.people)]
        async with asyncio.TaskGroup() as tasks:
            for person in people:
                tasks.create_task(person.work())

            async def at_work() -> bool:
                return all(person.user_id for person in people)

            await cluster.wait_until(at_work, FIRST_LOG_INS_SECONDS, "people do not get to work")
            began = time.monotonic()
            await drill.roll(plan.back)
            rise = await drill.let_rise()
            await asyncio.sleep(AFTER_SECONDS)
            storm.stopping.set()
        for person in people:
            await person.close()
        calls = [call for call in storm.diary.calls if call.began >= began]
        await cluster.wait_until_equal()
        wrong = await checker.last_lists(cluster, storm, session)
        wrong += (await checker.keys_again(cluster, storm, session, random.Random(plan.seed)))[0]
        cluster.assert_no_traceback()
    verdict = checker.check_client_history(storm.diary.operations)
    verdict.violations += [*storm.diary.strange, *wrong]
    return Outcome(drill.steps, calls, rise, verdict)


def summary(outcome: Outcome) -> list[str]:
    """Each step with its pause, what went wrong, and the verdict in one line."""
    pauses = [outcome.pause_ms(step) for step in outcome.steps]
    lines = [
        f"{pause:6.0f} ms  longest call while {step.title}"
        for step, pause in zip(outcome.steps, pauses, strict=True)
    ]
    lines += [f"failed {count} times: {what}" for what, count in outcome.failed.most_common()]
    lines += outcome.verdict.violations[:5]
    lines.append(outcome.rise)
    lines.append(
        f"{'OK' if outcome.ok else 'FAILED'}: {len(outcome.calls)} calls of the library, {outcome.failed.total()} failed, "
        f"{len(outcome.verdict.violations)} violations, pauses {statistics.median(pauses):.0f} ms in the median and {max(pauses):.0f} ms at most"
    )
    return lines


def main(argv: Sequence[str] | None = None) -> int:
    """0: nobody has noticed more than a pause. 1: somebody has. 2: wrong usage."""
    parser = argparse.ArgumentParser(
        prog="./scripts/upgrade-drill",
        description="Upgrade a cluster of real processes from the last release to the working tree, one member at a time, under load. "
        "The leader is killed in the middle, and members are rolled back and upgraded again. The last line is the verdict.",
    )
    parser.add_argument("--nodes", type=int, choices=(3, 5), default=3, help="members (default 3)")
    parser.add_argument(
        "--rate", type=float, default=300.0, metavar="N", help="operations a second (default 300)"
    )
    parser.add_argument(
        "--from", dest="release", metavar="VERSION", default="",
        help="the release to begin with, of those in tests/fixtures (default: the last)",
    )  # fmt: skip
    given = parser.parse_args(argv)
    known = {folder.name: folder for folder in kept.releases()}
    if given.release and given.release not in known:
        parser.error(f"{given.release} is not kept in tests/fixtures; there are {', '.join(known) or 'none'}")
    plan = Plan(given.nodes, given.rate, back=given.nodes)
    with tempfile.TemporaryDirectory(prefix="deskraft-upgrade-") as made:
        folder = Path(made)
        release = given.release or max(known, key=list(known).index, default="")
        print(f"{plan.members} members from {release or 'a wheel of the tree'} to the tree", flush=True)
        wheel = kept.wheel_of(known[release]) if release else build(folder)
        outcome = asyncio.run(run(plan, folder, wheel))
    print("\n".join(summary(outcome)))
    return 0 if outcome.ok else 1


if __name__ == "__main__":
    sys.exit(main())
