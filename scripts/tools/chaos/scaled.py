"""`python -m scripts.tools.chaos.scaled LIMITS PYTHON -m MODULE …` runs that module here with smaller limits: JSON, as `limited` takes them.

The product remembers two million keys for a day and archives after a week, which no storm reaches. All members must have the same numbers: they
are rules of the replicated state. They say that they follow the product's rules all the same, as the tools do that speak to them as a member
(`faults/absence.py`).
"""

from __future__ import annotations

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
    """What goes before a member's command line."""
    return (sys.executable, "-m", __name__, json.dumps(limits)) if limits else ()


if __name__ == "__main__":
    _, given, _, _, module, *rest = sys.argv
    sys.argv = [module, *rest]
    assert asyncio_driver.PROGRAM.rules  # made from the limits as they are here, not below
    with limited(json.loads(given)):
        runpy.run_module(module, run_name="__main__", alter_sys=True)
