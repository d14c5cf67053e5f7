"""`./scripts/chaos`: runs clients against a cluster of real processes, injects random faults, and checks the results.

One seed determines the faults, their order, the choice of victims and the clients' operations. Timing depends on the machine,
so a seed reproduces a similar run, not an identical one. `history.jsonl` records everything that the clients observed, and
`--judge FILE` rechecks it without a cluster.
"""

import argparse
import asyncio
import contextlib
import functools
import math
import random
import secrets
import statistics
import sys
import tempfile
import time
from collections import Counter
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import Any

import aiohttp

from scripts.tools.chaos import checker, recorded, records, reduced_limits, service, targets
from scripts.tools.chaos.any_desks import rushing
from scripts.tools.chaos.assignments import racing
from scripts.tools.chaos.clients import HttpWorker, LibraryWorker
from scripts.tools.chaos.consumers import CATCH_UP_SECONDS, Receiver, consuming
from scripts.tools.chaos.faults import (
    FAULTS,
    GROUPS,
    ONE_MEMBER,
    Nemesis,
    named,
    testbed_for,
    unsuited,
    unsupported,
)
from scripts.tools.chaos.faults.testbed import Testbed, keep_mounts_to_ourselves
from scripts.tools.chaos.injection import inject_until
from scripts.tools.chaos.namespace_network import HERE, live_apart, spaces_for
from scripts.tools.chaos.namespace_network import missing as missing_spaces
from scripts.tools.chaos.passes import PassLoad
from scripts.tools.chaos.proxy_network import Network, on_wires
from scripts.tools.chaos.report import write_report
from scripts.tools.chaos.requirements import command as requirements
from scripts.tools.chaos.rooms import meeting
from scripts.tools.chaos.timeline import RoleSample, Timeline, freeze_history, in_background, poll_roles
from scripts.tools.chaos.verdict import RunFindings
from scripts.tools.chaos.workload import SPACE_RULES, Call, History, Worker, Workload
from scripts.tools.cluster.cluster import ProcessCluster, running_cluster
from scripts.tools.measuring import measuring
from scripts.tools.ports import free_ports

NETWORKS = ("proxies", "namespaces")
WATCH_SECONDS = 0.1
SNAPSHOT_ENTRIES = 2000  # Short runs take frequent snapshots.
# Runs longer than LONG_SECONDS have a larger state and take fewer snapshots, about one every 90 seconds.
LONG_SECONDS = 900.0
LONG_SNAPSHOT_ENTRIES = 10_000
PROGRESS_SECONDS = 10.0
SETTLE_SECONDS = 30.0
LOG_IN_SECONDS = 120.0
WRITING_SHARE = 0.6  # Slight overestimate of the fraction of client operations that are writes.
# Allowed range of --settle-minutes. Idempotency keys must outlive client retries, and access tokens must outlive the archiving
# delay.
SETTLE_MINUTES = (0.5, 5.0)
# Extra idempotency keys. A user may hold a sixteenth of the free keys, which must be enough for one normal client.
SPARE_KEYS = 6000


@dataclass
class Plan:
    """The parameters of a chaos run, mostly from the command line."""

    seconds: float = 120.0
    members: int = 3
    faults: tuple[str, ...] = tuple(FAULTS)
    seed: int = 0
    every_seconds: float = 6.0
    overlapping: bool = True
    people: int = 16
    operations_per_second: float = 300.0
    # The run is extended until this many faults have been injected, which matters on a busy machine.
    least_faults: int = 1
    network: str = NETWORKS[0]
    warm_seconds: float = 3.0  # Duration of the fault-free load before and after the faults.
    # Time allowed after the run for the event readers and the webhook receiver to catch up, besides that for the backlog.
    catch_up_seconds: float = CATCH_UP_SECONDS
    # Delay until bookings are archived and idempotency keys expire; 0 keeps the product's defaults.
    settle_seconds: float = 0.0
    # The kinds in `faults` that the options rule out, each with the reason.
    excluded: dict[str, str] = field(default_factory=dict)


@dataclass
class Outcome:
    """The results of a chaos run, from which the report is generated."""

    plan: Plan
    timeline: Timeline
    history: History
    verdict: RunFindings
    figures: dict[str, Any]

    @property
    def checks_not_judged(self) -> list[str]:
        """What the run says nothing about, besides the faults that it did not inject."""
        return sorted(set(self.verdict.not_judged) - self.figures["not_injected"].keys())


async def _watch(cluster: ProcessCluster, nemesis: Nemesis, role_samples: list[RoleSample]) -> None:
    while True:
        _note_ends(cluster, nemesis)
        for sample in await poll_roles(cluster, cluster):
            role_samples.append(sample)
            if sample.role == "leader":
                nemesis.leader = sample.member
        await asyncio.sleep(WATCH_SECONDS)


def _note_ends(cluster: ProcessCluster, nemesis: Nemesis) -> None:
    """Record a violation, once per process, for each member that exited while no fault had marked it as down."""
    for node in cluster:
        if not node.alive and nemesis.up(node.id) and (node.id, node.pid) not in nemesis.ended:
            nemesis.ended.add((node.id, node.pid))
            nemesis.verdict.behaviour.append(
                f"{node.id} exited with status {node.exit_status}: {node.tail(5)}"
            )


async def _report_progress(workload: Workload, nemesis: Nemesis, until: float) -> None:
    while True:
        await asyncio.sleep(PROGRESS_SECONDS)
        freeze_history()
        left = max(0.0, until - time.monotonic())
        faults = len(nemesis.faults)
        held = "/".join(
            str(checker.resident_bytes(node) >> 20) if node.alive else "-" for node in nemesis.cluster
        )
        nemesis.say(
            f"  requests: {len(workload.history.calls)}; faults: {faults}; memory: {held} MiB; {left:.0f} s left"
        )


def _limits(plan: Plan) -> dict[str, int]:
    """Return the limits that this run reduces from the product's defaults."""
    limits = {}
    if plan.settle_seconds:
        limits[reduced_limits.ARCHIVE_AFTER_MS] = limits[reduced_limits.KEY_LIFE_MS] = int(
            plan.settle_seconds * 1000
        )
    # Allow only slightly more keys than the normal clients need, so that the flood can reach the limit.
    if "key-flood" in plan.faults:
        seconds = (plan.settle_seconds or plan.seconds) + SETTLE_SECONDS
        limits[reduced_limits.KEYS] = SPARE_KEYS + int(seconds * plan.operations_per_second * WRITING_SHARE)
    return limits


@asynccontextmanager
async def _cluster_of(
    plan: Plan, ids: list[str], folder: Path, testbed: Testbed, receiver: Receiver
) -> AsyncIterator[tuple[ProcessCluster, Network]]:
    """Start the cluster, and yield it with the network that carries its peer and client traffic."""
    often = SNAPSHOT_ENTRIES if plan.seconds <= LONG_SECONDS else LONG_SNAPSHOT_ENTRIES
    under = (*testbed.under, *reduced_limits.command(_limits(plan)))
    extra = {"snapshot_every_entries": often, "outbox": {"webhook_allow": [receiver.address]}}
    start = functools.partial(
        running_cluster, folder, plan.members, spaces=[SPACE_RULES], extra=extra, environment_of=testbed.environment_of
    )  # fmt: skip
    if plan.network == "proxies":
        async with start(under_of=lambda _: under) as cluster, on_wires(cluster, testbed.names) as network:
            yield cluster, network
        return
    with spaces_for(ids) as spaces:
        under_of = {member: (*space.enter, *under) for member, space in spaces.of.items()}
        async with start(under_of=under_of.__getitem__, hosts=spaces.hosts) as cluster:
            yield cluster, spaces.network(cluster)


async def _until_logged_in(cluster: ProcessCluster, people: Sequence[Worker]) -> None:
    async def are_logged_in() -> bool:
        return all(worker.user_id for worker in people)

    await cluster.wait_until(are_logged_in, LOG_IN_SECONDS, "the clients cannot log in")


def _omitted(plan: Plan) -> dict[str, str]:
    """Return the reason for each planned fault that cannot be injected."""
    needs_options = unsuited(plan.faults, plan.network, settles=bool(plan.settle_seconds))
    return unsupported(plan.faults) | needs_options | plan.excluded


async def run(plan: Plan, folder: Path) -> Outcome:
    """Execute the chaos run of `plan` in `folder`, check the results and return the outcome."""
    omitted = _omitted(plan)
    plan = replace(plan, faults=tuple(name for name in plan.faults if name not in omitted))
    assert plan.faults, f"none of these faults can be injected: {omitted}"
    verdict = RunFindings()
    workload = Workload(History(), plan.seed, plan.people / plan.operations_per_second)
    workload.settle_seconds = plan.settle_seconds or math.inf
    rng = random.Random(f"storm {plan.seed}")
    receiver = Receiver("127.0.0.1" if plan.network == "proxies" else HERE, free_ports(1)[0], folder)
    connector = aiohttp.TCPConnector(limit=0)
    ids = [f"n{number + 1}" for number in range(plan.members)]
    async with contextlib.AsyncExitStack() as stack:
        testbed = stack.enter_context(testbed_for(folder, ids, [FAULTS[name] for name in plan.faults]))
        session = await stack.enter_async_context(aiohttp.ClientSession(connector=connector))
        cluster, network = await stack.enter_async_context(_cluster_of(plan, ids, folder, testbed, receiver))
        nemesis = Nemesis(
            cluster,
            network,
            rng,
            receiver=receiver,
            testbed=testbed,
            verdict=verdict,
            events={name: kind.event for name, kind in FAULTS.items()},
            one_at_a_time=not plan.overlapping,
        )
        workload.up = nemesis.up
        workload.short_of_disk_space = nemesis.short_of_disk_space
        workload.abused = nemesis.abused
        urls = {node.id: network.api_url(node.id) for node in cluster}
        direct = {node.id: node.url for node in cluster}
        people: list[Worker] = [
            HttpWorker(workload, f"raw{number}", session, urls)
            if number % 2
            else LibraryWorker(workload, f"lib{number}", direct)
            for number in range(plan.people)
        ]
        passes = PassLoad(cluster, session, plan.seed)
        role_samples: list[RoleSample] = []
        began = nemesis.began
        async with (
            in_background(_watch(cluster, nemesis, role_samples)),
            consuming(cluster, urls, receiver, plan.seed) as consumers,
        ):
            async with (
                racing(cluster, plan.seconds, verdict),
                meeting(cluster, plan.seconds, verdict),
                rushing(cluster, plan.seconds, verdict),
                asyncio.TaskGroup() as tasks,
            ):
                for worker in people:
                    tasks.create_task(worker.work())
                if await passes.set_up():
                    tasks.create_task(passes.work(workload.stopping))
                else:
                    verdict.errors.append("the set-up of the passes failed")
                await _until_logged_in(cluster, people)
                await asyncio.sleep(plan.warm_seconds)
                before = {node.id: checker.resource_usage(node) for node in cluster}
                until = time.monotonic() + plan.seconds
                async with in_background(_report_progress(workload, nemesis, until)):
                    not_injected = omitted | await inject_until(nemesis, plan, until)
                await asyncio.sleep(plan.warm_seconds)
                workload.stopping.set()
            ended = time.monotonic()
            for worker in people:
                if isinstance(worker, LibraryWorker):
                    await worker.close()
            nemesis.say("The load has ended; checking the results")
            calls = list(workload.history.calls)
            await checker.check_idempotency(cluster, workload, session, rng, verdict)
            await consumers.catch_up(plan.catch_up_seconds)
        await checker.check_digests(cluster, verdict)
        await checker.final_reads(cluster, workload, session, verdict)
        await passes.check(verdict)
        checker.check_processes(cluster, verdict)
        memory_mib = await checker.check_leaks(cluster, before, verdict)
        if plan.settle_seconds:
            await checker.check_archive(cluster, _limits(plan), verdict)
    checker.check_client_history(workload.history.operations, verdict)
    verdict.safety += consumers.check(workload.history.operations)
    verdict.behaviour += workload.history.violations
    verdict.checked |= {"paid_bookings": passes.bookings, "archive_reads": workload.history.archive_reads}
    sent = [(call.node, call.began) for call in calls]
    verdict.checked["sent_to_down_nodes"] = service.sent_to_down_nodes(sent, nemesis.faults)
    verdict.not_judged += not_injected
    # Exclude the warm-up, when all clients register at once.
    measured_from = until - plan.seconds
    measured = [call for call in calls if call.began >= measured_from]
    healthy = service.on_healthy_nodes(measured, nemesis.faults, plan.members)
    under_abuse = service.honest(measured, nemesis.faults)
    service.check_availability(healthy, under_abuse, verdict)
    figures = _figures(calls, nemesis) | consumers.figures() | _pace(plan, workload.history, until)
    figures["memory_mib"] = memory_mib
    figures["not_injected"] = not_injected
    figures["latency_judged"] = False  # Only `--requirements` judges latency.
    figures["in_quiet"] = service.without_faults(measured, nemesis.faults).figures()
    figures["measured_seconds"] = round(ended - measured_from, 1)
    figures["seconds_without_service"] = round(
        service.seconds_without_service(calls, measured_from, ended), 1
    )
    figures["healthy"] = healthy.figures()
    figures["honest"] = {kind: served.figures() for kind, served in under_abuse.items()}
    timeline = Timeline(
        nodes=ids, began=began, ended=ended, calls=calls, faults=nemesis.faults, role_samples=role_samples
    )
    return Outcome(plan, timeline, workload.history, verdict, figures)


def _figures(calls: list[Call], nemesis: Nemesis) -> dict[str, Any]:
    faults = nemesis.faults
    errors = Counter(f"{call.kind}: {call.result}" for call in calls if not call.answered)
    return {
        "requests": len(calls),
        "faults": dict(Counter(fault.kind for fault in faults)),
        **service.availability(calls),
        "late": service.late(calls),
        "latency_ms": service.spread([call.seconds for call in calls if call.answered]),
        "after_kill_of_leader": service.spread(service.recoveries(calls, faults, service.LEADER_GONE)),
        "after_silence_of_leader": service.spread(service.recoveries(calls, faults, service.LEADER_SILENT)),
        "after_handing_over": service.spread(service.recoveries(calls, faults, service.HANDED_OVER)),
        "errors": dict(errors.most_common(20)),
        "heavy_requests": dict(nemesis.heavy_requests),
        "heavy_cancellations": nemesis.heavy_cancellations,
        "returns": service.catch_ups(calls, nemesis.catch_ups),
    }


def _pace(plan: Plan, history: History, until: float) -> dict[str, Any]:
    """Return the requested operation rate and the median rate actually achieved per second."""
    rates = [history.asked[second] for second in range(int(until - plan.seconds) + 1, int(until))]
    return {
        "clients": plan.people,
        "asked_per_second_wanted": plan.operations_per_second,
        "asked_per_second": statistics.median(rates) if rates else 0,
    }


def line(outcome: Outcome) -> str:
    """Format the run's verdict as one line."""
    figures = outcome.figures
    plan = outcome.plan
    healthy = figures["healthy"]
    return (
        f"{outcome.verdict.headline}; {sum(figures['faults'].values())} faults; "
        f"healthy nodes answered {service.percent(healthy['served'])} of {healthy['asked']:,} requests; "
        f"{service.describe_downtime(figures)} without service; seed {plan.seed}"
    )


def _arguments(argv: Sequence[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="./scripts/chaos",
        description="Start a cluster of real processes, run clients against it, inject faults, and check the history.",
        epilog="faults: "
        + ", ".join(FAULTS)
        + "; groups of them: "
        + ", ".join(f"{group} ({', '.join(names)})" for group, names in GROUPS.items())
        + ". The last line is the verdict; it exits 0 only when nothing was violated and no set-up failed.",
    )
    parser.add_argument(
        "--requirements",
        action="store_true",
        help="only show consistency, availability and speed while nodes fail; see --requirements --help",
    )
    parser.add_argument(
        "--minutes", type=float, default=2.0, metavar="M", help="how long to inject faults (default 2)"
    )
    parser.add_argument(
        "--nodes", type=int, choices=(3, 5), default=3, help="the number of nodes (default 3)"
    )
    parser.add_argument(
        "--faults",
        default="",
        metavar="LIST",
        help="inject only these faults, comma-separated (default: all)",
    )
    parser.add_argument(
        "--seed", type=int, metavar="N", help="the seed of the faults (default: a random one, printed)"
    )
    parser.add_argument(
        "--every", type=float, default=6.0, metavar="S", help="seconds between faults (default 6)"
    )
    parser.add_argument(
        "--network", choices=NETWORKS, default=NETWORKS[0],
        help="the network between nodes: TCP proxies, or namespaces with nft, which can drop packets",
    )  # fmt: skip
    parser.add_argument(
        "--one-at-a-time", action="store_true", help="never disturb more than one node at a time"
    )
    parser.add_argument(
        "--rate", type=float, default=300.0, metavar="N", help="operations a second (default 300)"
    )
    parser.add_argument(
        "--settle-minutes", type=float, default=0.0, metavar="M",
        help="archive bookings and forget idempotency keys after M minutes, not days; adds the faults of the archive",
    )  # fmt: skip
    parser.add_argument(
        "--people", type=int, default=16, metavar="N", help="the number of clients (default 16)"
    )
    parser.add_argument(
        "--report", type=Path, default=Path("build/chaos"), metavar="DIR",
        help="where report.html, timeline.png, history.jsonl and result.json go (default build/chaos)",
    )  # fmt: skip
    parser.add_argument(
        "--targets", action="store_true", help="only measure failover times; see --targets --help"
    )
    parser.add_argument("--record", action="store_true", help="store this run in docs/results/storms.jsonl")
    parser.add_argument(
        "--draw", action="store_true", help="only update docs/operating/reliability.md from the records"
    )
    parser.add_argument(
        "--judge", dest="history", type=Path, metavar="FILE", help="only check a history.jsonl again"
    )
    given = parser.parse_args(argv)
    if given.requirements or given.targets:  # `main` has handled the full names.
        parser.error("--requirements and --targets cannot be abbreviated")
    least, most = SETTLE_MINUTES
    if given.settle_minutes and not least <= given.settle_minutes <= min(most, given.minutes / 2):
        parser.error(f"--settle-minutes must be from {least:g} to {most:g}, and at most half of --minutes")
    return given


def _plan(given: argparse.Namespace) -> Plan:
    """Return the plan that the arguments describe. Raises ValueError if it cannot be carried out."""
    if sys.platform != "linux":
        raise ValueError("random faults need Linux; --requirements runs on this system")
    if given.record and given.faults:
        raise ValueError("a recorded run has all faults: leave out --faults")
    faults = named(given.faults)
    too_wide = [name for name in faults if given.one_at_a_time and name not in ONE_MEMBER]
    if given.network == "namespaces" and (reason := missing_spaces()):
        raise ValueError(reason)
    plan = Plan(
        seconds=given.minutes * 60,
        members=given.nodes,
        faults=faults,
        seed=secrets.randbelow(1 << 31) if given.seed is None else given.seed,
        every_seconds=given.every,
        overlapping=not given.one_at_a_time,
        people=given.people,
        operations_per_second=given.rate,
        network=given.network,
        settle_seconds=given.settle_minutes * 60,
        excluded=dict.fromkeys(too_wide, "it disturbs several nodes, which --one-at-a-time forbids"),
    )
    omitted = _omitted(plan)
    for name, reason in omitted.items():
        print(f"The fault {name} is left out: {reason}", flush=True)
    if len(omitted) == len(faults):
        raise ValueError("none of these faults can be injected")
    needs_every_fault = given.record or given.faults
    if needs_every_fault and (missing := unsupported(name for name in faults if name not in too_wide)):
        raise ValueError(f"this machine cannot inject {', '.join(missing)}")
    return plan


def main(argv: Sequence[str] | None = None) -> int:
    """Run the chaos command. Return 0 if all guarantees held, 1 after a violation or an error, and 2 for a usage error."""
    words = list(sys.argv[1:] if argv is None else argv)
    if "--requirements" in words:
        return requirements.main([word for word in words if word != "--requirements"])
    if "--targets" in words:
        return targets.main([word for word in words if word != "--targets"])
    given = _arguments(words)
    if given.draw:
        state = "updated" if recorded.redraw() else "unchanged"
        print(f"docs/operating/reliability.md is {state}")
        return 0
    if given.history is not None:
        return _recheck(given.history)
    try:
        plan = _plan(given)
    except ValueError as error:
        print(f"scripts/chaos: {error}", file=sys.stderr)
        return 2
    print(
        f"seed {plan.seed}: {plan.members} nodes, {given.minutes:g} min, network of {plan.network}",
        flush=True,
    )
    if plan.network == "namespaces":
        live_apart()
    keep_mounts_to_ourselves()
    with tempfile.TemporaryDirectory(prefix="deskraft-chaos-") as folder:
        outcome = asyncio.run(run(plan, Path(folder)))
    result = {**outcome.verdict.figures(), "plan": asdict(outcome.plan), **outcome.figures}
    records.save_run(given.report, outcome.history.operations, result)
    if given.record:
        recorded.keep(result)
        recorded.redraw()
    write_report(given.report, outcome, line(outcome))
    _print_results(outcome)
    print(f"report: {given.report / 'report.html'}")
    print(line(outcome))
    return 0 if outcome.verdict.ok else 1


def _print_results(outcome: Outcome) -> None:
    for failure in (*outcome.verdict.violations[:5], *outcome.verdict.errors[:5]):
        print(failure)
    print(outcome.verdict.coverage())
    held = ", ".join(f"{id_} {'/'.join(map(str, mib))}" for id_, mib in outcome.figures["memory_mib"].items())
    print(f"Memory in MiB before, at the end, and after a restart: {held}")
    print("Latency of honest requests, which only --requirements and ./scripts/bench --check judge:")
    print(f"  on healthy nodes: p99 {outcome.figures['healthy']['p99_ms']:.0f} ms")
    for kind, served in outcome.figures["honest"].items():
        if served["asked"]:
            print(f"  under {kind}: p99 {served['p99_ms']:.0f} ms")
    rate = outcome.figures["asked_per_second"]
    print(
        f"The clients sent {rate:.0f} of the planned {outcome.plan.operations_per_second:g} requests a second"
    )
    if outcome.checks_not_judged:
        print(f"NOT JUDGED: {', '.join(outcome.checks_not_judged)}")
    if not_injected := outcome.figures["not_injected"]:
        print(f"Kinds of faults that were not injected: {len(not_injected)}; the report says which, and why")


def _recheck(path: Path) -> int:
    verdict = RunFindings()
    checker.check_client_history(records.read(path), verdict)
    for failure in verdict.failures[:5]:
        print(failure)
    print(verdict.line(f"{verdict.checked['operations']} operations"))
    return 0 if verdict.ok else 1


if __name__ == "__main__":
    with measuring():
        sys.exit(main())
