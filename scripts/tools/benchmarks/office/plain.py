"""Benchmark `office`: the office workload at two sizes and at a fixed rate, in rounds that alternate between sizes and systems.

Further rounds load the systems side by side, to compare their CPU time (`paired.py`).
A last round on this tree adds open pages (`pages.py`). Then `long_reads.py` measures the bell and a calendar feed.
"""

import tempfile
from argparse import Namespace
from collections import defaultdict
from contextlib import AsyncExitStack
from pathlib import Path
from statistics import median

from deskraft.demo import log_progress
from scripts.tools.benchmarks import cases, over_http, paired, people, report
from scripts.tools.benchmarks.goals import common
from scripts.tools.benchmarks.goals.table import OFFICE_CALLS, OFFICE_SEATS, shown
from scripts.tools.benchmarks.load import Load
from scripts.tools.benchmarks.office import long_reads, pages
from scripts.tools.benchmarks.office.workload import STEADY_PER_SECOND, Administrator, Office, space
from scripts.tools.benchmarks.people import USERS

Round = dict[str, float]  # The metrics of one round: "rate", "cpu", and the p99 of each call.
# By system and seats: a request's CPU time in each round, in ms.
CpuTimes = dict[tuple[str, int], list[float]]


async def one_round(system: paired.System, script: Office, seconds: float) -> Round:
    """Run one round of the workload and return its metrics. Raises RuntimeError on a violation."""
    script.resume()
    load = Load(system.servers.addresses, USERS, script)
    measured = await over_http.loaded_until_rest(system.servers, load, system.world, seconds)
    tally = measured.tally
    common.refuse([f"{system.name}: {text}" for text in tally.violations])
    rates = {"rate": tally.answered / tally.seconds, "cpu": measured.cpu_s_per_request * 1000}
    return rates | script.p99_ms(tally.latencies)


async def steady_round(system: paired.System, script: Office, seconds: float) -> Round:
    """Run one round at the fixed rate, and return the median and p99 of all calls. Raises RuntimeError on a violation."""
    load = Load(system.servers.addresses, USERS, script, per_second=STEADY_PER_SECOND)
    measured = await over_http.loaded_until_rest(system.servers, load, system.world, seconds)
    figures = over_http.figures_of(*measured)
    common.refuse([f"{system.name}: {text}" for text in figures.violations])
    return {"p50": figures.p50_ms, "p99": figures.p99_ms}


async def run(folder: Path, chosen: Namespace) -> dict[str, float]:
    """Run each size on each system for `--seconds` in total. Return the medians for this tree and for the compared release."""
    async with AsyncExitStack() as stack:
        turns: list[tuple[paired.System, int, Office, list[Round]]] = []
        steady: dict[str, list[Round]] = {}
        clusters = []
        for name in paired.names_of_nodes(chosen):
            log_progress(f"starting {name}")
            own_folder = Path(tempfile.mkdtemp(dir=folder))
            nodes = await stack.enter_async_context(
                paired.nodes_of(name, own_folder, [*map(space, OFFICE_SEATS)], chosen)
            )
            world, admin = cases.World(await people.sign_in(nodes.addresses)), Administrator(nodes)
            clusters.append((nodes, world))
            for seats in OFFICE_SEATS:
                await admin.furnish(world, seats)
                turns.append((paired.System(name, nodes, world), seats, Office(world, seats), []))
        for number in range(chosen.rounds):
            log_progress(f"case office, round {number + 1} of {chosen.rounds}")
            seconds = chosen.seconds / chosen.rounds
            for system, seats, script, rounds in turns[:: -1 if number % 2 else 1]:
                await paired.renew(system)
                rounds.append(await one_round(system, script, seconds))
                if seats == OFFICE_SEATS[-1]:
                    steady.setdefault(system.name, []).append(await steady_round(system, script, seconds))
        cpu_ms = await _cpu_side_by_side([turn[:3] for turn in turns], chosen)
        log_progress(f"case office, with {pages.PAGES:,} open pages")
        nodes, _ = clusters[0]
        _, _, script, _ = turns[OFFICE_SEATS.index(pages.SEATS)]
        admin = Administrator(nodes)  # The token of the set-up may have expired.
        await admin.log_in()
        figures = await pages.run(nodes, script, admin, chosen.seconds)
        for nodes, world in clusters:
            await common.audit(nodes, world)
    figures |= await long_reads.run(Path(tempfile.mkdtemp(dir=folder)))
    measured = {(system.name, seats): rounds for system, seats, _, rounds in turns}
    print("", *_table(measured, cpu_ms), "", *_steady_table(steady), sep="\n", flush=True)
    release = paired.compared(chosen)[0]
    ours_ms, theirs_ms = (
        [round_ms for seats in OFFICE_SEATS for round_ms in cpu_ms[name, seats]]
        for name in (paired.OURS, release)
    )
    figures["office.regression"] = paired.cpu_ratio(ours_ms, theirs_ms)
    for prefix, name in (("office", paired.OURS), ("office.against", release)):
        for seats in OFFICE_SEATS:
            rounds = measured[name, seats]
            figures |= {f"{prefix}.{seats}.{key}": median(each[key] for each in rounds) for key in rounds[0]}
        figures |= {
            f"{prefix}.steady.{key}": median(each[key] for each in steady[name]) for key in steady[name][0]
        }
        small, large = (measured[name, seats] for seats in OFFICE_SEATS)
        figures[f"{prefix}.growth"] = median(_cpu_ratios(large, small))
    return figures


async def _cpu_side_by_side(offices: list[tuple[paired.System, int, Office]], chosen: Namespace) -> CpuTimes:
    """Load all systems at the same moment, with one size after the other."""
    cpu_ms: CpuTimes = defaultdict(list)
    for number in range(chosen.rounds):
        log_progress(f"case office, round {number + 1} of {chosen.rounds} side by side")
        for size in OFFICE_SEATS:
            for system in {system.name: system for system, _, _ in offices}.values():
                await paired.renew(system)
            loads = {
                system.name: one_round(system, script, chosen.seconds / chosen.rounds)
                for system, seats, script in offices
                if seats == size
            }
            for name, metrics in (await paired.side_by_side(loads, number)).items():
                cpu_ms[name, size].append(metrics["cpu"])
    return cpu_ms


def _cpu_ratios(these: list[Round], those: list[Round]) -> list[float]:
    return paired.ratios([each["cpu"] for each in these], [each["cpu"] for each in those])


def _steady_table(steady: dict[str, list[Round]]) -> list[str]:
    rows = []
    for name, rounds in steady.items():
        ratios = paired.ratios(*([each["p99"] for each in side] for side in (rounds, steady[paired.OURS])))
        latencies = (shown(median(each[key] for each in rounds)) for key in rounds[0])
        rows.append((name, *latencies, _ratio_text(name, ratios)))
    return report.columns(
        (f"office at {STEADY_PER_SECOND} a second", "p50 ms", "p99 ms", "its p99 / ours"), rows
    )


def _ratio_text(name: str, ratios: list[float]) -> str:
    return "-" if name == paired.OURS else f"{median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"


def _table(measured: dict[tuple[str, int], list[Round]], cpu_ms: CpuTimes) -> list[str]:
    rows = []
    for (name, seats), rounds in measured.items():
        ratio = _ratio_text(name, paired.ratios(cpu_ms[name, seats], cpu_ms[paired.OURS, seats]))
        rows.append(
            (name, f"{seats:,}", *(shown(median(each[key] for each in rounds)) for key in rounds[0]), ratio)
        )
    return report.columns(
        ("office", "seats", "per s", "CPU ms", *(f"p99 {call}" for call in OFFICE_CALLS), "its CPU / ours"),
        rows,
    )
