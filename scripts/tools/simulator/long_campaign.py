"""The rules of `./scripts/simulate --long`, the campaign that a change to consensus, the journal or snapshots needs."""

from __future__ import annotations

import os
import sys

from scripts.tools import product
from scripts.tools.measuring import wait_for_measurements
from scripts.tools.simulator.record import Record
from scripts.tools.simulator.runs import Job, Result, run_job

MIN_SEEDS = 1_500  # Real faults have needed over 1,100 seeds to show.
# The rarest failpoints are triggered about once in 400 seeds. One that this many seeds miss is probably unreachable.
MAX_SEEDS = 4_000
MORE_SEEDS = 100
LOCK = (
    product.ROOT / "build" / "long-simulation"
)  # Two runs in one checkout would overwrite each other's record.


def lower_priority() -> None:
    """Let this process and its children use only the processor time that other work leaves."""
    if sys.platform == "linux":
        os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
    else:
        os.nice(19)


def run_between_measurements(job: Job) -> Result:
    """Run a seed once no measurement runs."""
    wait_for_measurements()
    return run_job(job)


def resumed(record: Record, first_seed: int) -> Record:
    """Return the record to continue. An edit outside `product.CONSENSUS` does not start the campaign again."""
    campaign_id = f"{product.digest(product.CONSENSUS)}-{first_seed}"
    simulated = product.digest(product.SIMULATED)
    if record.long_campaign_id != campaign_id:
        return Record(product=simulated, long_campaign_id=campaign_id)
    if record.product != simulated:
        record.product = ""
    return record
