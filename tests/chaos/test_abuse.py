"""Tests of how a chaos run measures the service that ordinary clients get during abuse, using only their recorded calls."""

import subprocess
import sys

from scripts.tools.chaos import reduced_limits
from scripts.tools.chaos.faults import InjectedFault
from scripts.tools.chaos.service import HEALED_SECONDS, honest
from scripts.tools.chaos.workload import Call

LOOK = Call(0.0, 0.01, "look", "n1", 200, "", final=True, write=False)
LATER = LOOK._replace(kind="log in", status=429, code="overloaded")
SILENT = LOOK._replace(status=0, final=False)


def test_success_rate_below_99_9_percent_is_reported() -> None:
    """A 429 response counts as a failure. Calls that start before or after the abuse are not counted."""
    abuse = InjectedFault("hash-flood", ("n1",), began=100.0, ended=110.0)
    served = [LOOK._replace(began=100 + number / 100) for number in range(999)]
    outside = [SILENT._replace(began=99.9), SILENT._replace(began=110.0)]
    one_failed = honest([*outside, LATER._replace(began=105.0), *served], [abuse])["hash-flood"]
    assert (one_failed.asked, one_failed.enough) == (1000, True)
    two_failed = honest([SILENT._replace(began=106.0), LATER._replace(began=105.0), *served], [abuse])
    assert not two_failed["hash-flood"].enough
    result = two_failed["hash-flood"].violation("hash-flood")
    assert result == (
        "hash-flood: only 99.8 % of 1001 honest requests were answered; "
        "failed: log in: 429 overloaded (1), look: no answer (1)"
    )


def test_calls_affected_by_another_fault_are_not_blamed_on_abuse() -> None:
    """Calls that overlap another fault, or the recovery period after that fault, are excluded."""
    faults = [
        InjectedFault("slow-readers", ("n1",), began=100.0, ended=120.0),
        InjectedFault("kill", ("n2",), began=105.0, ended=107.0),
    ]
    asked = (104.0, 106.0, 107.0 + HEALED_SECONDS - 0.1, 107.0 + HEALED_SECONDS + 0.1)
    calls = [SILENT._replace(began=began, seconds=1.5) for began in asked]
    assert honest(calls, faults)["slow-readers"].asked == 1


def test_scaled_wrapper_runs_module_with_lower_idempotency_key_limit() -> None:
    """The `scaled` wrapper runs the target module in its own process, as `python -m` would, but with lower limits."""
    program = "from deskraft.statemachine.state import State; print(State().idempotency.keys_left(''))"
    command = [*reduced_limits.command({reduced_limits.KEYS: 160}), sys.executable, "-m", "timeit"]
    ended = subprocess.run([*command, "-n1", "-r1", program], capture_output=True, text=True, check=True)
    assert ended.stdout.startswith("10\n")
