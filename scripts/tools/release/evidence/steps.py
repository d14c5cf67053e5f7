"""The steps of `./scripts/release --evidence`, with their fixed loads and the code that each depends on."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from scripts.benchmark import HTTP_CASES, STORES
from scripts.tools import product
from scripts.tools.chaos import recorded
from scripts.tools.chaos.faults import ONE_MEMBER
from scripts.tools.seeds import seed_of_release
from scripts.tools.simulator import record as simulation

SIMULATED_HOURS = 10
SEEDS_PER_HOUR = 64  # A seed simulates slightly less than a minute.
# A fault and its recovery take 20 s on average. The rest is for the kinds that have no effect at their first turn.
SECONDS_PER_FAULT = 22
DECK_MINUTES = round(len(ONE_MEMBER) * SECONDS_PER_FAULT / 60)
LONG_CHAOS_MINUTES = 60
CHAOS_NODES = 3
CHAOS_RATE = 85  # Operations a second.
# A slow product lowers the load and the number of faults by itself, and would then pass more easily.
MIN_SHARE_OF_RATE = 0.95
MIN_FAULTS_PER_MINUTE = 2
FAILOVER_ROUNDS = 5
CPU_RATIO_ROUNDS = 7  # Three rounds are too noisy for a comparison with the last release.

# These patterns match the verdict of a complete run whose only failure is a missed speed target.
SLOW_CHAOS = r"VIOLATED: too slow \(\d+\), no data lost or doubled;"
SLOW_BENCHMARK = r"bench: FAILED --check, but nothing violated(?!.*NOT JUDGED)"


@dataclass(frozen=True)
class Step:
    """One command, which prints its verdict on its last line and exits with 0 if it passed."""

    name: str
    command: str
    inputs: tuple[str, ...]  # An edit to these files and folders repeats the step.
    is_for_every_release: bool = (
        False  # Otherwise an earlier release's result stands until the inputs change.
    )
    is_timed: bool = True
    # A last line that begins with this pattern is a miss, which the manual publishes. Any other failure blocks the release.
    miss: str = ""
    # Returns why the finished run was too mild to count, or "".
    shortfall: Callable[[], str] = lambda: ""


def steps_of(version: str, *, is_long: bool) -> list[Step]:
    """Return the steps in their order. The short ones that can block a release come first, and the simulations last."""
    seed = seed_of_release(version)
    return [
        Step(
            "old-api-tests",
            ".venv/bin/python -m pytest -q -s -m release tests/releases",
            product.SERVER,
            is_for_every_release=True,
            is_timed=False,
        ),
        Step(
            "upgrade-drill", "./scripts/upgrade-drill", product.SERVER_AND_CLIENT, is_for_every_release=True
        ),
        Step(
            "requirements-3",
            "./scripts/chaos --requirements --nodes 3 --record",
            product.SERVER_AND_CLIENT,
            is_for_every_release=True,
        ),
        Step(
            "requirements-5",
            "./scripts/chaos --requirements --nodes 5 --record",
            product.FAILOVER,
            miss=SLOW_CHAOS,
        ),
        _chaos(seed, LONG_CHAOS_MINUTES if is_long else DECK_MINUTES),
        Step("operator-drill", "./scripts/operator-drill", product.OPERATIONS),
        *map(_failover, recorded.NODE_COUNTS),
        *_benchmarks(),
        Step(
            "long-simulation",
            "./scripts/simulate --long",
            product.CONSENSUS,
            is_for_every_release=is_long,
            is_timed=False,
        ),
        _simulation(seed),
    ]


def _benchmarks() -> list[Step]:
    booking = product.BOOKING_PATH
    delivery = (*booking, "node/delivery", "api/delivery/events")
    peers = f"--case {','.join(HTTP_CASES)} --seconds 9 --peers {','.join(STORES)}"
    return [
        _benchmark("peers", peers, booking, CPU_RATIO_ROUNDS),
        _benchmark("office", "--case office,delivery --seconds 12", delivery, CPU_RATIO_ROUNDS),
        _benchmark(
            "pressure", "--case heavy,flood,writes,rush --seconds 12", (*delivery, "api/booking/reports")
        ),
        _benchmark("crowd", "--case crowd --seconds 30", (*booking, "api/delivery")),
        _benchmark("outage", "--case outage,proxies,logins", (*product.FAILOVER, "api/auth", "deploy/proxy")),
        _benchmark("scaling", "--case scaling --seconds 9", booking),
        Step(
            "sizes",
            "./scripts/bench --case growth,worst --only ImportPeople --sizes tenfold --check",
            (
                "node/storage",
                "node/archive",
                "statemachine/accounts",
                "statemachine/snapshot",
                "statemachine/store",
            ),
            miss=SLOW_BENCHMARK,
        ),
        Step(
            "page",
            ".venv/bin/python -m scripts.tools.nightly.first_visit --runs 3 --record",
            product.PAGE,
            miss="missed: ",
        ),
    ]


def _chaos(seed: int, minutes: int) -> Step:
    command = (
        f"./scripts/chaos --nodes {CHAOS_NODES} --minutes {minutes} --rate {CHAOS_RATE} --seed {seed} "
        "--every 20 --one-at-a-time --settle-minutes 2 --record"
    )
    return Step(
        "chaos",
        command,
        product.SERVER_AND_CLIENT,
        is_for_every_release=True,
        miss=SLOW_CHAOS,
        shortfall=_chaos_shortfall,
    )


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


def _simulation(seed: int) -> Step:
    path = simulation.PUBLISHED.relative_to(product.ROOT)
    command = f"./scripts/simulate --first {seed} --seeds {SIMULATED_HOURS * SEEDS_PER_HOUR} --record {path}"
    return Step(
        "simulation",
        command,
        product.SIMULATED,
        is_for_every_release=True,
        is_timed=False,
        shortfall=_simulation_shortfall,
    )


def _simulation_shortfall() -> str:
    hours = simulation.load(simulation.PUBLISHED).simulated_hours
    if hours < SIMULATED_HOURS:
        return f"the campaign has {hours:.2f} of {SIMULATED_HOURS} simulated hours"
    return ""


def _benchmark(name: str, arguments: str, inputs: tuple[str, ...], rounds: int = 3) -> Step:
    command = f"./scripts/bench {arguments} --rounds {rounds} --check --record"
    return Step(name, command, inputs, miss=SLOW_BENCHMARK)


def _failover(nodes: int) -> Step:
    cases = ",".join(recorded.SHOWN)
    command = f"./scripts/chaos --targets --nodes {nodes} --only {cases} --rounds {FAILOVER_ROUNDS} --record"
    return Step(f"failover-{nodes}", command, product.FAILOVER, miss="MISSED: ")
