"""`./scripts/chaos --targets`: compares failover times with their targets, for docs/operating/reliability.md.

A chaos run checks correctness, while this tool measures time. It repeats one kind of fault on a healthy cluster under load
(`scripts.tools.chaos.probes`). At the moment of the fault, it sends a write and a linearizable read to every surviving node,
and measures the time from the fault to the response:

- *First write* ends when any surviving node acknowledges, and *on every node* when the last one responds. Reads use the read
  index protocol, also on followers.
- In the *distant* cases, proxies put the same round trip between every two nodes. The leader is killed with as many others as
  may fail, and its last write has missed one of the survivors.
- During planned operations (a restart or a leadership transfer) no call may fail. *Longest call* is the slowest client library
  call in that period, and *longest silence* is the longest interval in which no call completed.

Results are stored as JSON, and `--table FILE…` renders them side by side as Markdown.
"""

import argparse
import asyncio
import json
import os
import platform
import statistics
import sys
import time
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import asdict, dataclass
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import Any

from deskraft.proxied_wire import Impairment
from scripts.tools.chaos.probes import (
    Bench,
    running_bench,
)
from scripts.tools.cluster.cluster import NodeProcess
from scripts.tools.simulator.record import release_name

AFTER_SECONDS = 0.5  # Keep measuring for this long after a restart or leadership transfer has finished.
SETTLE_SECONDS = 1.0  # Distant links carry the load for this long before the leader is killed.


@dataclass(frozen=True)
class Bound:
    """The target median and maximum for one measurement."""

    what: str
    median_ms: float
    max_ms: float

    def met(self, seen: dict[str, Any]) -> bool:
        """Return whether a summary from `spread_ms` is within both targets."""
        return bool(seen["median_ms"] <= self.median_ms and seen["max_ms"] <= self.max_ms)


@dataclass(frozen=True)
class Case:
    """One failover scenario. `inject` runs one round and records its samples in `Bench.seen`."""

    title: str
    rounds: int
    bounds: tuple[Bound, ...]
    inject: Callable[[Bench], Awaitable[None]]
    wires: bool = False
    gentle: bool = False  # Whether this is a planned operation, during which no client library call may fail.


async def _kill(bench: Bench) -> None:
    leader = await bench.calm()
    injected_at = time.monotonic()
    os.kill(leader.pid, 9)
    await bench.probes(injected_at, bench.others(leader))
    leader.kill()
    leader.start()


async def _kill_minority(bench: Bench) -> None:
    """Kill the largest tolerable minority, including the leader, at once, and probe the survivors."""
    await _kill_and_probe(bench, _minority_with(bench, await bench.calm()))


async def _kill_distant(bench: Bench, round_trip_seconds: float) -> None:
    """Kill the largest tolerable minority while the nodes are far apart, and one survivor's log is shorter than the others'."""
    await bench.calm()
    network = bench.network
    assert network is not None
    with network.under(Impairment(delay_seconds=round_trip_seconds / 2), network.among(lambda *_: True)):
        await asyncio.sleep(SETTLE_SECONDS)
        leader = await bench.cluster.wait_for_leader()
        victims = _minority_with(bench, leader)
        lagging = bench.rng.choice(bench.others(*victims))
        with network.held(network.between(leader.id, lagging.id)):
            await bench.probe(leader, time.monotonic(), write=True)
            await _kill_and_probe(bench, victims)


def _minority_with(bench: Bench, leader: NodeProcess) -> list[NodeProcess]:
    return [leader, *bench.others(leader)[: (len(bench.cluster.nodes) - 1) // 2 - 1]]


async def _kill_and_probe(bench: Bench, victims: list[NodeProcess]) -> None:
    injected_at = time.monotonic()
    for node in victims:
        os.kill(node.pid, 9)
    await bench.probes(injected_at, bench.others(*victims))
    for node in victims:
        node.kill()
        node.start()


async def _stop(bench: Bench) -> None:
    leader = await bench.calm()
    injected_at = time.monotonic()
    leader.pause()
    try:
        await bench.probes(injected_at, bench.others(leader))
    finally:
        leader.resume()


async def _cut(bench: Bench) -> None:
    leader = await bench.calm()
    assert bench.network is not None
    wires = bench.network.among(lambda one, other: leader.id in (one, other))
    injected_at = time.monotonic()
    with bench.network.held(wires):
        await bench.probes(injected_at, bench.others(leader))


async def _restart(bench: Bench) -> None:
    """Restart each member in turn. Each restart is one sample, from SIGTERM until the member is ready again."""
    for node in list(bench.cluster):
        await bench.calm()
        began = time.monotonic()
        status = await node.terminate()
        assert status == 0, (status, node.tail())
        node.start()
        await bench.cluster.wait_until_ready([node])
        await asyncio.sleep(AFTER_SECONDS)
        bench.note_pause(began)


async def _transfer(bench: Bench) -> None:
    await bench.calm()
    began = time.monotonic()
    await bench.admin.transfer_leadership()
    await asyncio.sleep(AFTER_SECONDS)
    bench.note_pause(began)


FAST = (150.0, 500.0)
SILENT = (1000.0, 2000.0)
PAUSE = (100.0, 300.0)


def _away(median_ms: float, max_ms: float) -> tuple[Bound, ...]:
    return (Bound("first write", median_ms, max_ms), Bound("read on every node", median_ms, max_ms))


def _distant(round_trip_ms: int, target_ms: float) -> Case:
    inject = partial(_kill_distant, round_trip_seconds=round_trip_ms / 1000)
    title = f"SIGKILL of the leader, with survivors {round_trip_ms} ms apart"
    return Case(title, 10, (Bound("first write", target_ms, target_ms),), inject, wires=True)


CASES = {
    "kill": Case("SIGKILL of the leader", 50, _away(*FAST), _kill),
    "stop": Case("SIGSTOP of the leader", 20, _away(*SILENT), _stop),
    "cut": Case("full partition of the leader", 20, _away(*SILENT), _cut, wires=True),
    "restart": Case("rolling restart, each node", 6, (Bound("longest call", *PAUSE),), _restart, gentle=True),
    "transfer": Case("leadership transfer", 20, (Bound("longest call", *PAUSE),), _transfer, gentle=True),
    "minority": Case("SIGKILL of as many as may fail, the leader among them", 10, (), _kill_minority),
    "distant-150": _distant(150, 2000.0),
    "distant-300": _distant(300, 3000.0),
}


async def measure(case: Case, members: int, rounds: int, seed: int) -> dict[str, Any]:
    """Run a scenario for `rounds` rounds on a new cluster, and return its results as a JSON-serializable dict."""
    async with running_bench(members, seed, wires=case.wires) as bench:
        await bench.calm()
        for number in range(rounds):
            await case.inject(bench)
            shown = ", ".join(f"{what} {values[-1] * 1e3:.0f} ms" for what, values in bench.seen.items())
            print(f"  {number + 1} of {rounds}: {shown}", flush=True)
        await bench.calm()
    seen = {what: spread_ms(values) for what, values in bench.seen.items()}
    failed = bench.load.failed
    met = not (case.gentle and failed) and all(bound.met(seen[bound.what]) for bound in case.bounds)
    return {
        "title": case.title,
        "rounds": rounds,
        "bounds": [asdict(bound) for bound in case.bounds],
        "seen": seen,
        "library_calls": len(bench.load.calls),
        "library_failed": failed.total(),
        "failures": sorted(failed)[:5],
        "met": met,
    }


def machine() -> str:
    """Describe this machine for a published measurement."""
    return f"{os.cpu_count()} cores, {platform.system()} {platform.machine()}, Python {platform.python_version()}"


def spread_ms(values: Sequence[float]) -> dict[str, float]:
    """Summarize durations in seconds as count, median, p90, p99 and maximum in milliseconds."""
    ordered = sorted(value * 1e3 for value in values)
    ranks = {"p90_ms": 0.9, "p99_ms": 0.99}
    return {
        "count": len(ordered),
        "median_ms": round(statistics.median(ordered), 1),
        **{name: round(ordered[min(len(ordered) - 1, int(len(ordered) * rank))], 1) for name, rank in ranks.items()},
        "max_ms": round(ordered[-1], 1),
    }  # fmt: skip


def table(results: Sequence[dict[str, Any]]) -> str:
    """Render the results for different cluster sizes side by side as Markdown. Cells show median / p90 / maximum in milliseconds."""
    heads = [f"{result['members']} voters" for result in results]
    lines = [f"| Event | Target | {' | '.join(heads)} |", "|---|---|" + "---|" * len(heads)]
    for name, case in CASES.items():
        rows = [result["rows"].get(name) for result in results]
        bounds = {bound.what: bound for bound in case.bounds}
        for what in dict.fromkeys(what for row in rows if row for what in row["seen"]):
            bound = bounds.get(what)
            wanted = f"≤ {bound.median_ms:.0f} / – / {bound.max_ms:.0f}" if bound else ""
            cells = [_cell(row, what, bound) for row in rows]
            lines.append(f"| {case.title}: {what} | {wanted} | {' | '.join(cells)} |")
        if case.gentle and any(rows):
            cells = [f"{row['library_failed']} of {row['library_calls']:,}" if row else "" for row in rows]
            lines.append(f"| {case.title}: failed calls of the library | 0 | {' | '.join(cells)} |")
    return "\n".join(lines)


def _cell(row: dict[str, Any] | None, what: str, bound: Bound | None) -> str:
    if row is None:
        return ""
    seen = row["seen"][what]
    missed = "**missed:** " if bound is not None and not bound.met(seen) else ""
    figures = f"{seen['median_ms']:.0f} / {seen['p90_ms']:.0f} / {seen['max_ms']:.0f}"
    return f"{missed}{figures} ({seen['count']:,.0f} times)"


def _arguments(argv: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="./scripts/chaos --targets",
        description="Measure failover times under load. The last line is the verdict; it exits 0 when every target was met.",
    )
    names = ", ".join(CASES)
    parser.add_argument(
        "--only", default="", metavar="LIST", help=f"measure only these targets, from {names} (default: all)"
    )
    parser.add_argument(
        "--rounds",
        type=int,
        default=0,
        metavar="N",
        help="the number of rounds for each target (default: the target's own number)",
    )
    parser.add_argument(
        "--nodes", type=int, choices=(3, 5), default=3, help="the number of nodes (default 3)"
    )
    parser.add_argument(
        "--seed", type=int, default=1, metavar="N", help="the seed of the pauses between faults"
    )
    parser.add_argument("--json", type=Path, metavar="FILE", help="write the figures to this JSON file")
    parser.add_argument(
        "--record", action="store_true", help="write the figures to docs/, for docs/operating/reliability.md"
    )
    parser.add_argument(
        "--table",
        type=Path,
        nargs="+",
        metavar="FILE",
        help="only print these result files as a Markdown table",
    )
    given = parser.parse_args(argv)
    if given.record:
        given.json = Path(__file__).resolve().parents[3] / "docs" / "results" / f"targets-{given.nodes}.json"
    given.chosen = [name for name in given.only.split(",") if name] or list(CASES)
    if unknown := set(given.chosen) - set(CASES):
        parser.error(f"no such case: {', '.join(sorted(unknown))}; there are {names}")
    return given


def main(argv: Sequence[str]) -> int:
    """Measure the failover times. Return 0 if every target was met and 1 otherwise; a usage error exits with 2."""
    given = _arguments(argv)
    if given.table:
        print(table([json.loads(path.read_text(encoding="utf-8")) for path in given.table]))
        return 0
    began = time.monotonic()
    load_average = round(os.getloadavg()[0], 1)
    rows: dict[str, Any] = {}
    for name in given.chosen:
        case = CASES[name]
        print(f"{case.title}, {given.nodes} nodes", flush=True)
        rows[name] = asyncio.run(measure(case, given.nodes, given.rounds or case.rounds, given.seed))
    result = {
        "members": given.nodes,
        "release": release_name(),
        "date": datetime.now(UTC).date().isoformat(),
        "machine": machine(),
        "load_average": load_average,
        "seconds": round(time.monotonic() - began),
        "rows": rows,
    }
    if given.json is not None:
        given.json.parent.mkdir(parents=True, exist_ok=True)
        given.json.write_text(json.dumps(result, indent=1) + "\n", encoding="utf-8")
    print(table([result]))
    missed = [row["title"] for row in rows.values() if not row["met"]]
    print(
        f"{'MISSED: ' + ', '.join(missed) if missed else 'OK'}: {len(rows)} cases on {given.nodes} nodes in {result['seconds']} s"
    )
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
