"""The rules of `./scripts/simulate --long`, the campaign that every release needs."""

import os
import sys
from contextlib import suppress
from pathlib import Path

from scripts.tools import product
from scripts.tools.measuring import wait_for_measurements
from scripts.tools.seeds import seed_of_release
from scripts.tools.simulator.record import Record
from scripts.tools.simulator.runs import Job, Result, run_job

MIN_SEEDS = 1_500  # Real faults have needed over 1,100 seeds to show.
# The rarest failpoints are triggered about once in 400 seeds. One that this many seeds miss is probably unreachable.
MAX_SEEDS = 4_000
MORE_SEEDS = 100
FOLDER = product.ROOT / "build" / "long-simulation"  # The record stays here until the campaign is complete.
LOWEST_PRIORITY = 19


def lower_priority() -> None:
    """Let this worker process use only the processor time that other work leaves."""
    os.nice(LOWEST_PRIORITY)
    if sys.platform == "linux":
        os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
        # Linux may divide the time between sessions first ("autogroup" in sched(7)), so the worker needs a low session of its own.
        if os.getsid(0) != os.getpid():
            os.setsid()
        with suppress(OSError):  # The kernel may lack the feature.
            Path("/proc/self/autogroup").write_text(str(LOWEST_PRIORITY))


def run_between_measurements(job: Job) -> Result:
    """Run a seed at idle priority, once no measurement runs."""
    lower_priority()
    wait_for_measurements()
    return run_job(job)


def resumed(stored: list[Record], first_seed: int) -> Record:
    """Return this release's record that has come furthest. A change to the simulated code starts a new record."""
    simulated = product.digest(product.SIMULATED)
    matches = [
        record
        for record in stored
        if record.product == simulated and seed_of_release(record.release) == first_seed
    ]
    return max(matches, key=lambda record: record.count, default=Record(product=simulated))
