"""Runs the HTTP benchmark cases: starts nodes, logs in users, applies load, audits the bookings and measures the cost per request."""

import asyncio
import contextlib
from array import array
from itertools import pairwise
from pathlib import Path
from statistics import median
from typing import NamedTuple

from msgspec import Struct

from deskraft.demo import log_progress
from deskraft.node.raft.log_budget import BURST_STEP_SECONDS
from scripts.tools.benchmarks import cases, people
from scripts.tools.benchmarks.load import Load, Tally
from scripts.tools.benchmarks.people import USERS, Requester, SetupFailedError, compose
from scripts.tools.benchmarks.processes import Constants, Nodes, Servers

WARM_UP_SECONDS = 0.5
SLICES = 3  # Each case runs in this many slices, with a baseline slice before and after each.
READY_POLL_SECONDS = 0.1
RETURN_SECONDS = 30.0
REST_POLL_SECONDS = 0.5
RESTING_CORES = 0.07  # Three idle nodes use about 0.02 of a core together.


class Figures(Struct):
    """The results of one HTTP benchmark case."""

    name: str
    requests: int
    seconds: float
    per_second: float
    p50_ms: float
    p99_ms: float
    max_ms: float
    cpu_s_per_1000: float  # CPU time summed over all nodes (or baseline servers).
    own_cpu_s_per_1000: float  # CPU time of the load generator.
    statuses: dict[int, int]
    errors: dict[str, int]
    failed: int
    violations: list[str]
    # CPU time of the constant-response baseline, measured between the slices.
    constant_cpu_s_per_1000: float | None = None
    constant_per_second: float | None = None
    # Median over the slices of CPU per request, relative to the adjacent baseline slices.
    ratio: float | None = None


def quantile(ordered: array[float] | list[float], share: float) -> float:
    """Return the `share` quantile of a sorted list, or 0 if the list is empty."""
    return ordered[min(len(ordered) - 1, int(len(ordered) * share))] if ordered else 0.0


def figures_of(name: str, tally: Tally, cpu_seconds: float) -> Figures:
    """Compute throughput, latency percentiles and CPU cost from a tally."""
    ordered = array("d", sorted(tally.latencies))
    thousands = max(tally.answered, 1) / 1000
    return Figures(
        name,
        tally.answered,
        tally.seconds,
        tally.answered / tally.seconds,
        quantile(ordered, 0.5) * 1000,
        quantile(ordered, 0.99) * 1000,
        quantile(ordered, 1.0) * 1000,
        cpu_seconds / thousands,
        tally.own_cpu_seconds / thousands,
        dict(sorted(tally.statuses.items())),
        dict(sorted(tally.errors.items())),
        tally.failed,
        tally.violations,
    )


class Slice(NamedTuple):
    """The tally of one load run and the CPU time that the servers used during it."""

    tally: Tally
    cpu_seconds: float

    @property
    def cpu_s_per_request(self) -> float:
        """Return the servers' CPU seconds per request."""
        return self.cpu_seconds / max(self.tally.answered, 1)


async def loaded(
    processes: Nodes | Servers, load: Load, seconds: float, warm_up_seconds: float = WARM_UP_SECONDS
) -> Slice:
    """Run `load` and return its tally together with the CPU time used by `processes`."""
    clock: list[float] = []
    load.on_measuring = load.on_measured = lambda: clock.append(processes.cpu_seconds())  # type: ignore[method-assign]
    tally = await load.run(warm_up_seconds, seconds)
    return Slice(tally, clock[1] - clock[0])


async def loaded_until_rest(
    processes: Nodes | Servers, load: Load, world: cases.World, seconds: float
) -> Slice:
    """Run `load` like `loaded`, and charge it with the snapshot that nodes postpone until a burst of writes has ended.

    That work counts as CPU time and lowers the rate, and it does not disturb the system that is measured next.
    """
    bookings_before = world.ledger.total()
    tally, cpu_seconds = await loaded(processes, load, seconds)
    if not isinstance(processes, Nodes) or world.ledger.total() == bookings_before:
        return Slice(tally, cpu_seconds)
    measured_share = seconds / (WARM_UP_SECONDS + seconds)
    total_seconds = cpu_seconds + measured_share * await _cpu_seconds_until_rest(processes)
    tally.seconds *= total_seconds / cpu_seconds
    return Slice(tally, total_seconds)


async def _cpu_seconds_until_rest(nodes: Nodes) -> float:
    """Wait until the nodes are idle, and return the CPU time of their work until then. Raises RuntimeError."""
    work_seconds = 0.0
    for poll in range(int(RETURN_SECONDS / REST_POLL_SECONDS)):
        before = nodes.cpu_seconds()
        await asyncio.sleep(REST_POLL_SECONDS)
        used_seconds = nodes.cpu_seconds() - before
        if used_seconds > RESTING_CORES * REST_POLL_SECONDS:
            work_seconds += used_seconds
        elif poll * REST_POLL_SECONDS >= BURST_STEP_SECONDS:
            return work_seconds
    raise RuntimeError(f"the nodes were still busy {RETURN_SECONDS:g} s after the load")


async def measured(
    name: str, nodes: Nodes, constants: Constants | None, script: cases.Case, seconds: float
) -> Figures:
    """Measure a case in slices interleaved with baseline slices, so that machine noise affects both equally."""
    constant = cases.Constant(script.world, "write" if name == "book" else "read")

    async def beside() -> list[Slice]:
        if constants is None:
            return []
        load = Load(constants.addresses, USERS, constant)
        return [await loaded(constants, load, seconds / SLICES / 3)]

    own: list[Slice] = []
    around = await beside()
    for _ in range(SLICES):
        load = Load(nodes.addresses, USERS, script)
        own.append(await loaded_until_rest(nodes, load, script.world, seconds / SLICES))
        around += await beside()
    tally = merged([each.tally for each in own])
    for wrong in script.check():
        tally.violate(wrong)
    figures = figures_of(name, tally, sum(each.cpu_seconds for each in own))
    if around:
        whole = merged([each.tally for each in around])
        for wrong in whole.violations:
            tally.violate(f"constant: {wrong}")
        figures.constant_cpu_s_per_1000 = (
            sum(each.cpu_seconds for each in around) * 1000 / max(whole.answered, 1)
        )
        figures.constant_per_second = whole.answered / whole.seconds
        pairs = [(x.cpu_s_per_request + y.cpu_s_per_request) / 2 for x, y in pairwise(around)]
        figures.ratio = median(each.cpu_s_per_request / pair for each, pair in zip(own, pairs, strict=True))
    return figures


def merged(tallies: list[Tally]) -> Tally:
    """Combine several tallies into one."""
    whole = Tally()
    for tally in tallies:
        whole.seconds += tally.seconds
        whole.answered += tally.answered
        whole.latencies.extend(tally.latencies)
        whole.statuses.update(tally.statuses)
        whole.errors.update(tally.errors)
        whole.failed += tally.failed
        whole.own_cpu_seconds += tally.own_cpu_seconds
        for wrong in tally.violations:
            whole.violate(wrong)
    return whole


async def until_ready(address: tuple[str, int], within_seconds: float = RETURN_SECONDS) -> None:
    """Poll a node's `/readyz` until it returns 200. Raises TimeoutError."""
    async with asyncio.timeout(within_seconds):
        while True:
            requester = Requester(address)
            with contextlib.suppress(OSError, EOFError):  # The node is still starting.
                status, _ = await requester.raw(compose("GET", "/readyz", b"", b""))
                if status == 200:
                    return
            requester.close()
            await asyncio.sleep(READY_POLL_SECONDS)


async def run(folder: Path, names: list[str], with_constant: bool, seconds: float) -> list[Figures]:
    """Run the named HTTP cases and return their results."""
    found: list[Figures] = []
    log_progress("starting three nodes")
    with Nodes(folder, cases.SPACES) as nodes, contextlib.ExitStack() as stack:
        log_progress(f"registering and logging in {USERS} users (two argon2 hashes each)")
        users = await people.sign_in(nodes.addresses)
        world = cases.World(users)
        await prepare(nodes.addresses, world)
        constants = stack.enter_context(Constants()) if with_constant else None
        for name in names:
            log_progress(f"case {name}")
            world.users[:] = await people.renew(nodes.addresses, world.users)
            script = cases.CASES[name](world)
            try:
                figures = await measured(name, nodes, constants, script, seconds)
            except (
                TimeoutError,
                OSError,
                EOFError,
            ) as error:  # Record a violation and continue, so that earlier results are still reported.
                tally = Tally(
                    seconds=seconds, violations=[f"{name}: not measured: {type(error).__name__} {error}"]
                )
                figures = figures_of(name, tally, 0.0)
            for dead in nodes.dead():
                figures.violations.append(dead)
            found.append(figures)
        log_progress("auditing: reading back every booking")
        world.users[:] = await people.renew(nodes.addresses, world.users)
        wrong = await people.audit(nodes.addresses, world.users, world.ledger)
        log_progress(f"audited {world.ledger.total()} bookings")
        found[-1].violations += wrong
    return found


async def prepare(addresses: list[tuple[str, int]], world: cases.World) -> None:
    """Book slots of `hq` so that every user has a booking on each day that is read, and a full page of history."""
    script = cases.Prepare(world)
    log_progress(f"booking {len(script.slots)} slots to look at")

    async def some(first: int) -> None:
        requester = Requester(addresses[first % len(addresses)])
        for number in range(first, len(script.slots), USERS):
            user, slot = number % USERS, script.slots[number]
            status, body = await requester.patiently(world.booking(user, slot).data)
            wrong = world.ledger.booked(user, slot, cases.booking_id(body) or "") if status == 201 else status
            if wrong is not None:
                raise SetupFailedError(f"{slot} cannot be booked: {wrong} {body!r}")
        requester.close()

    await asyncio.gather(*map(some, range(USERS)))
