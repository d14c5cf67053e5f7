"""The simulation and chaos runs that a release needs, and whether `docs/results` has them for this code."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from scripts.tools import product
from scripts.tools.chaos import recorded
from scripts.tools.simulator import record as records
from scripts.tools.simulator.nemesis.failpoints import never_struck

SIMULATED_HOURS = 40
CHAOS_MINUTES = {3: 60, 5: 20}  # by the number of nodes
STALE = "it is older than the last change to the product"


def problems(root: Path = product.ROOT) -> Iterator[str]:
    """One line for each record that is missing, failed, too short or of other code."""
    results, code = root / "docs" / "results", product.digest(root)
    if reason := _simulation_problem(results / recorded.SIMULATION.name, code):
        yield f"the simulation: {reason}"
    runs = {run["members"]: run for run in recorded.storms(results / recorded.STORMS.name)}
    for nodes, minutes in CHAOS_MINUTES.items():
        if reason := _chaos_problem(runs.get(nodes), minutes, code):
            yield f"chaos with {nodes} nodes: {reason}"


def _simulation_problem(path: Path, code: str) -> str:
    try:
        record = records.load(path)
    except ValueError as error:
        return str(error)
    if not record.count:
        return "there is no record"
    if record.violations:
        return f"seed {record.violations[0].seed} failed"
    if record.product != code:
        return STALE
    if record.simulated_hours < SIMULATED_HOURS:
        return f"it has {record.simulated_hours:.2f} of {SIMULATED_HOURS} simulated hours"
    if missed := never_struck(record.failpoints):
        return f"these failpoints were never struck: {', '.join(missed)}"
    return ""


def _chaos_problem(run: recorded.Run | None, minutes: int, code: str) -> str:
    if run is None:
        return "there is no record"
    if run["verdict"] != "ok":
        return "it failed"
    if run.get("product") != code:
        return STALE
    if run["seconds"] < minutes * 60:
        return f"it ran for {run['seconds'] / 60:g} of {minutes} minutes"
    return ""
