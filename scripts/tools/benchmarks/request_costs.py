"""Compares the bytecodes that a node executes for each everyday request with those of a fixed release.

    python -m scripts.tools.benchmarks.request_costs
    python -m scripts.tools.benchmarks.request_costs --where book

Both are counted now, by `bytecode_counter.py`, with the same Python and libraries. No count is stored, so none can be recorded again
to hide a loss, and small losses cannot add up from release to release.
"""

import argparse
import json
import os
import subprocess
import sys
import tempfile
import zipfile
from pathlib import Path

from scripts.tools.release.fixtures import COST_BASELINE, KEPT, wheel_of

ROOT = Path(__file__).resolve().parents[3]
WHEEL = wheel_of(KEPT / COST_BASELINE)
MAX_RATIO = 1.03
MIN_BYTECODES = (
    1_000  # The HTTP server alone executes more, so a lower count means that the counter is blind.
)

Counts = dict[str, dict[str, float]]  # By request, and then by function.


def count(source: Path) -> Counts:
    """Count the requests of the `deskraft` package in the directory `source`, in a process of its own."""
    with tempfile.NamedTemporaryFile() as output:
        command = [sys.executable, "-m", "scripts.tools.benchmarks.bytecode_counter", output.name]
        subprocess.run(command, cwd=source, env={**os.environ, "PYTHONPATH": str(ROOT)}, check=True)
        counts: Counts = json.load(output)
    return counts


def count_release() -> Counts:
    """Count the requests of COST_BASELINE."""
    with tempfile.TemporaryDirectory() as folder, zipfile.ZipFile(WHEEL) as wheel:
        wheel.extractall(folder)
        return count(Path(folder))


def verdict(released: float, current: float) -> str:
    """Return "ok", or what is wrong with a request's bytecodes."""
    if min(released, current) < MIN_BYTECODES:
        return "the counter is blind"
    if current > released * MAX_RATIO:
        return f"over the limit of {MAX_RATIO}"
    return "ok"


def _print_functions(released: dict[str, float], current: dict[str, float]) -> None:
    """Print one request's bytecodes by function, the largest increase first."""
    for function in sorted(released | current, key=lambda name: released.get(name, 0) - current.get(name, 0)):
        print(f"{released.get(function, 0):6.0f} {current.get(function, 0):6.0f}  {function}")


def main() -> int:
    """Print the counts. Return 1 if a request costs too much."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--where", metavar="REQUEST", help="list one request's bytecodes by function")
    chosen = parser.parse_args()
    released, current = count_release(), count(ROOT)
    if chosen.where and chosen.where not in current:
        parser.error(f"--where takes one of {list(current)}")
    print(f"{COST_BASELINE:>6} {'now':>6}")
    if chosen.where:
        _print_functions(released[chosen.where], current[chosen.where])
        return 0
    verdicts = set()
    for request in current:
        before, now = sum(released[request].values()), sum(current[request].values())
        result = verdict(before, now)
        verdicts.add(result)
        print(f"{before:6.0f} {now:6.0f}  {now / max(before, 1):.3f}  {request:22}{result}")
    return 0 if verdicts == {"ok"} else 1


if __name__ == "__main__":
    sys.exit(main())
