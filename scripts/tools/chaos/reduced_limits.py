"""Runs a module with reduced limits: `python -m scripts.tools.chaos.reduced_limits LIMITS PYTHON -m MODULE …`. LIMITS is JSON in the
format of `limited`.

The product keeps two million idempotency keys for a day and archives after a week, which no chaos run reaches. All members must
use the same limits, because the limits are rules of the replicated state. The members still advertise the product's unmodified
rules, to match the tools that connect to them as a peer (`faults/absence.py`).
"""

import json
import runpy
import sys
from collections.abc import Mapping

from deskraft.node import asyncio_driver
from scripts.tools.small_limits import limited

KEYS = "deskraft.statemachine.limits.MAX_CLIENT_KEYS"
KEY_LIFE_MS = "deskraft.statemachine.protocol.KEEP_CLIENT_KEY_MS"
ARCHIVE_AFTER_MS = "deskraft.statemachine.limits.ARCHIVE_AFTER_MS"


def command(limits: Mapping[str, int]) -> tuple[str, ...]:
    """Return the command prefix that runs a member with `limits`, or an empty tuple if there are none."""
    return (sys.executable, "-m", __name__, json.dumps(limits)) if limits else ()


if __name__ == "__main__":
    _, given, _, _, module, *rest = sys.argv
    sys.argv = [module, *rest]
    # Compute the advertised rules now, from the unmodified limits, before they are reduced below.
    assert asyncio_driver.PROGRAM.rules
    with limited(json.loads(given)):
        runpy.run_module(module, run_name="__main__", alter_sys=True)
