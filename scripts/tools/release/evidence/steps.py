"""The steps of `./scripts/release --evidence`, with their fixed loads."""

from __future__ import annotations

import zlib
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from scripts.benchmark import HTTP_CASES, STORES
from scripts.tools.chaos import recorded
from scripts.tools.product import ROOT
from scripts.tools.simulator import record as simulation

SIMULATED_HOURS = 10
LONG_SIMULATED_HOURS = 40
SEEDS_PER_HOUR = 64  # A seed simulates slightly less than a minute.
CHAOS_MINUTES = 20
LONG_CHAOS_MINUTES = 60
CHAOS_NODES = 3
CHAOS_RATE = 85  # Operations a second.
# A slow product lowers the load and the number of faults by itself, and would then pass more easily.
MIN_SHARE_OF_RATE = 0.95
MIN_FAULTS_PER_MINUTE = 2
FAILOVER_ROUNDS = 5

# These patterns match the verdict of a complete run whose only failure is a missed speed target.
SLOW_CHAOS = r"VIOLATED: too slow \(\d+\), no data lost or doubled;"
SLOW_BENCHMARK = r"bench: FAILED --check, but nothing violated(?!.*NOT JUDGED)"


@dataclass(frozen=True)
class Step:
    """One command, which prints its verdict on its last line and exits with 0 if it passed."""

    name: str
    command: str
    # A last line that begins with this pattern is a miss, which the manual publishes. Any other failure blocks the release.
    miss: str = ""
    # Returns why the finished run was too mild to count, or "".
    shortfall: Callable[[], str] = lambda: ""


def seed_of(version: str) -> int:
    """Return the seed of a release. Nobody chooses it, and a repeated step uses it again."""
    return zlib.crc32(version.encode()) % (1 << 30)


def steps_of(version: str, *, is_long: bool) -> list[Step]:
    """Return the steps in their order: the requirements, the benchmarks, the long runs, and the drills."""
    seed = seed_of(version)
    return [
        *(
            Step(f"requirements-{nodes}", f"./scripts/chaos --requirements --nodes {nodes} --record")
            for nodes in recorded.NODE_COUNTS
        ),
        _benchmark("peers", f"--case {','.join(HTTP_CASES)} --seconds 9 --peers {','.join(STORES)}"),
        _benchmark("office", "--case office,delivery --seconds 12"),
        _benchmark("pressure", "--case heavy,flood,writes,rush --seconds 12"),
        _benchmark("crowd", "--case crowd --seconds 30"),
        _benchmark("outage", "--case outage,proxies,logins"),
        _benchmark("scaling", "--case scaling --seconds 9"),
        Step(
            "sizes",
            "./scripts/bench --case growth,worst --only ImportPeople --sizes tenfold --check",
            miss=SLOW_BENCHMARK,
        ),
        Step(
            "page", ".venv/bin/python -m scripts.tools.nightly.first_visit --runs 3 --record", miss="missed: "
        ),
        *map(_failover, recorded.NODE_COUNTS),
        _chaos(seed, LONG_CHAOS_MINUTES if is_long else CHAOS_MINUTES),
        _simulation(seed, LONG_SIMULATED_HOURS if is_long else SIMULATED_HOURS),
        Step("upgrade-drill", "./scripts/upgrade-drill"),
        Step("old-api-tests", ".venv/bin/python -m pytest -q -s -m release tests/releases"),
        Step("operator-drill", "./scripts/operator-drill"),
    ]


def _chaos(seed: int, minutes: int) -> Step:
    command = (
        f"./scripts/chaos --nodes {CHAOS_NODES} --minutes {minutes} --rate {CHAOS_RATE} --seed {seed} "
        "--every 20 --one-at-a-time --settle-minutes 2 --record"
    )
    return Step("chaos", command, miss=SLOW_CHAOS, shortfall=_chaos_shortfall)


def _chaos_shortfall() -> str:
    run = recorded.storms()[CHAOS_NODES]
    if run["asked_per_second"] < CHAOS_RATE * MIN_SHARE_OF_RATE:
        return f"the clients sent {run['asked_per_second']:g} of {CHAOS_RATE} requests a second"
    faults = sum(run["faults"].values())
    needed = MIN_FAULTS_PER_MINUTE * run["seconds"] / 60
    if faults < needed:
        return f"the run had {faults} of {needed:g} faults"
    if missing := [kind for kind in run["possible_faults"] if kind not in run["faults"]]:
        return f"the run did not inject {', '.join(missing)}"
    return ""


def _simulation(seed: int, hours: int) -> Step:
    path = recorded.SIMULATION.relative_to(ROOT)
    command = f"./scripts/simulate --first {seed} --seeds {hours * SEEDS_PER_HOUR} --record {path}"
    return Step("simulation", command, shortfall=partial(_simulation_shortfall, hours))


def _simulation_shortfall(hours: int) -> str:
    campaign = simulation.load(recorded.SIMULATION)
    if campaign.simulated_hours < hours:
        return f"the campaign has {campaign.simulated_hours:.2f} of {hours} simulated hours"
    # The rarest failpoints are triggered about once in seven hours, so only the long campaign must have them all.
    if hours == LONG_SIMULATED_HOURS and campaign.failpoints_never_struck:
        return f"these failpoints were never triggered: {', '.join(campaign.failpoints_never_struck)}"
    return ""


def _benchmark(name: str, arguments: str) -> Step:
    return Step(name, f"./scripts/bench {arguments} --rounds 3 --check --record", miss=SLOW_BENCHMARK)


def _failover(nodes: int) -> Step:
    cases = ",".join(recorded.SHOWN)
    command = f"./scripts/chaos --targets --nodes {nodes} --only {cases} --rounds {FAILOVER_ROUNDS} --record"
    return Step(f"failover-{nodes}", command, miss="MISSED: ")
