"""The course of a `--requirements` run: each node in turn is killed and returns; then the leader and a follower hang.

The nodes run with the product's defaults, and the clients reach them directly. The faults are plain signals, so that the run
needs neither root nor Linux.
"""

import asyncio
import os
import signal
import time
from contextlib import aclosing
from dataclasses import dataclass
from pathlib import Path

from scripts.tools.chaos import checker
from scripts.tools.chaos.faults.nemesis import READY_SECONDS, InjectedFault
from scripts.tools.chaos.narration import say
from scripts.tools.chaos.requirements import plain_fsync, table
from scripts.tools.chaos.requirements.load import SPACE_RULES, Load
from scripts.tools.chaos.service import p99_ms
from scripts.tools.chaos.timeline import RoleSample, Timeline, freeze_history, in_background, poll_roles
from scripts.tools.chaos.verdict import RunFindings
from scripts.tools.chaos.workload import History, Workload
from scripts.tools.cluster.cluster import NodeProcess, ProcessCluster, running_cluster
from scripts.tools.machine_speed import python_work_ms

WATCH_SECONDS = 0.5
HANGS = 2
DESCRIPTORS = 4096  # Each person has connections to every node. Some systems start with a limit of 256.


@dataclass(frozen=True)
class Plan:
    """The parameters of a run. Only tests change the load or the length of an outage."""

    nodes: int = 3
    seed: int = 1
    seconds: float = 150.0  # The duration of the load, besides the time that killed nodes take to start.
    people: int = 100
    calls_per_second: float = 200.0
    outage_seconds: float = 6.0  # Well over the limit for a call, so that waiting a fault out cannot pass.

    @property
    def calm_seconds(self) -> float:
        """Return the time without a fault before, between and after the faults."""
        faults = self.nodes + HANGS
        return (self.seconds - faults * self.outage_seconds) / (faults + 1)


@dataclass
class Outcome:
    """The results of a run."""

    timeline: Timeline
    history: History
    verdict: RunFindings
    rows: list[table.Row]
    generator_lag_p99_ms: float
    generator_lag_max_ms: float
    generator_cores: float  # The load generator's CPU time for each second of the run.
    python_work_ms: float  # The cores' speed before the nodes started; see `machine_speed`.


class Faults:
    """Injects the faults one after another, and prints each event."""

    def __init__(
        self, plan: Plan, cluster: ProcessCluster, load: Load, history: History, injected: list[InjectedFault]
    ) -> None:
        self._plan = plan
        self._cluster = cluster
        self._load = load
        self._history = history
        self._injected = injected
        self._reported_calls = 0
        self.idle_hangs: list[InjectedFault] = []  # Hangs of a follower that no client was using.
        self.began = time.monotonic()

    def say(self, text: str) -> None:
        """Print an event with the time since the load began."""
        say(self.began, text)

    async def inject_all(self) -> None:
        """Inject every fault. Raises TimeoutError or RuntimeError if the cluster does not recover from one."""
        await self._calm()
        # The leader goes first and its successor last, so that every run kills both roles.
        first = await self._cluster.wait_for_leader()
        await self._inject(table.KILL, first)
        successor = await self._cluster.wait_for_leader()
        for node in (*self._followers(successor), successor):
            if node is not first:
                await self._inject(table.KILL, node)
        await self._inject(table.HANG, await self._cluster.wait_for_leader())
        followers = self._followers(await self._cluster.wait_for_leader())
        # Clients do not return to a node that failed, so one follower may have none, and its hang would show nothing.
        await self._inject(table.HANG, max(followers, key=lambda node: self._load.people_on(node.url)))

    def _followers(self, leader: NodeProcess) -> list[NodeProcess]:
        return [node for node in self._cluster if node is not leader]

    async def _inject(self, kind: str, node: NodeProcess) -> None:
        await self._cluster.wait_until_ready(self._cluster, READY_SECONDS)
        leader = await self._cluster.wait_for_leader()
        fault = InjectedFault(kind, (node.id,), time.monotonic(), led=node is leader, down=True)
        self._injected.append(fault)
        try:
            if kind == table.KILL:
                await self._kill(node, fault)
            else:
                await self._hang(node, fault)
            await self._cluster.wait_until_ready([node], READY_SECONDS)
        finally:
            fault.ended = time.monotonic()
        self.say(f"{node.id} is back")
        await self._calm()

    async def _kill(self, node: NodeProcess, fault: InjectedFault) -> None:
        os.kill(node.pid, signal.SIGKILL)  # `node.kill` would block the load until the process is gone.
        await self._outage(node, fault, "is killed")
        await node.wait_for_exit()
        node.start()

    async def _hang(self, node: NodeProcess, fault: InjectedFault) -> None:
        if not fault.led and not self._load.people_on(node.url):
            self.idle_hangs.append(fault)
        node.pause()
        try:
            await self._outage(node, fault, "hangs")
        finally:
            node.resume()

    async def _outage(self, node: NodeProcess, fault: InjectedFault, event: str) -> None:
        role = "the leader" if fault.led else "a follower"
        self.say(f"{node.id}, {role}, {event}; it was serving {self._load.people_on(node.url)} of the people")
        if fault.led:
            successor = await self._cluster.wait_for_leader(not_=node)
            self.say(f"{successor.id} is the new leader")
        await asyncio.sleep(fault.began + self._plan.outage_seconds - time.monotonic())

    async def _calm(self) -> None:
        """Let the load run without a fault, then print the figures of the calls since the last such line."""
        await asyncio.sleep(self._plan.calm_seconds)
        calls = self._history.calls[self._reported_calls :]
        self._reported_calls += len(calls)
        answered = sum(call.answered for call in calls)
        seconds = [call.seconds for call in calls]
        self.say(
            f"  {answered:,} of {len(calls):,} calls answered, "
            f"p99 {p99_ms(seconds):.0f} ms, longest {max(seconds, default=0) * 1e3:.0f} ms"
        )


async def _watch(cluster: ProcessCluster, role_samples: list[RoleSample]) -> None:
    """Poll each node by itself, so that a hung node leaves no gap in the chart of the others."""

    async def watch_node(node: NodeProcess) -> None:
        while True:
            freeze_history()
            role_samples.extend(await poll_roles(cluster, [node]))
            await asyncio.sleep(WATCH_SECONDS)

    await asyncio.gather(*map(watch_node, cluster))


async def run(plan: Plan, folder: Path) -> Outcome:
    """Carry out the plan in `folder` and judge it. Raises DeskraftError, TimeoutError or RuntimeError if the set-up fails."""
    history = History()
    workload = Workload(history, plan.seed, pause_seconds=0.0)
    verdict = RunFindings()
    injected: list[InjectedFault] = []
    role_samples: list[RoleSample] = []
    work_ms = python_work_ms()
    print(f"Starting {plan.nodes} nodes", flush=True)
    program = plain_fsync.NODE_COMMAND if plain_fsync.is_needed() else ()
    async with (
        running_cluster(folder, plan.nodes, spaces=[SPACE_RULES], program=program) as cluster,
        aclosing(
            Load(
                {node.id: node.url for node in cluster}, history, injected, people=plan.people, seed=plan.seed
            )
        ) as load,
    ):
        print(f"{plan.people} people register and log in", flush=True)
        await load.join()
        faults = Faults(plan, cluster, load, history, injected)
        faults.say(
            f"They look, book, read their history and cancel, {plan.calls_per_second:g} calls a second"
        )
        cpu_before = time.process_time()
        async with in_background(_watch(cluster, role_samples)), asyncio.TaskGroup() as tasks:
            tasks.create_task(load.run(plan.calls_per_second, workload.stopping))
            try:
                await faults.inject_all()
            except (TimeoutError, RuntimeError) as error:
                verdict.behaviour.append(f"the cluster was not ready, so the run ended early: {error}")
            workload.stopping.set()
        cpu_seconds = time.process_time() - cpu_before
        timeline = Timeline(
            nodes=list(cluster.nodes),
            began=faults.began,
            ended=time.monotonic(),
            calls=list(history.calls),
            faults=injected,
            role_samples=role_samples,
        )
        faults.say("The load has ended; checking every person's bookings on every node")
        await checker.check_digests(cluster, verdict)
        await checker.final_reads(cluster, workload, cluster.session, verdict)
        checker.check_processes(cluster, verdict)
    checker.check_client_history(history.operations, verdict)
    verdict.checked["sent_to_down_nodes"] = load.sent_to_down_nodes()
    rows = [
        table.consistent(history.operations, [slot.in_history for slot in load.races], verdict),
        table.available(timeline.calls, verdict),
        table.fast(timeline.calls, injected, verdict),
        table.hung_node(
            timeline.calls, [fault for fault in injected if fault not in faults.idle_hangs], verdict
        ),
    ]
    verdict.not_judged += [row.requirement for row in rows if row.result == table.NOT_JUDGED]
    return Outcome(
        timeline=timeline,
        history=history,
        verdict=verdict,
        rows=rows,
        generator_lag_p99_ms=p99_ms(load.lags_seconds),
        generator_lag_max_ms=max(load.lags_seconds) * 1e3,
        generator_cores=cpu_seconds / (timeline.ended - timeline.began),
        python_work_ms=work_ms,
    )
