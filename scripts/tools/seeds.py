"""Random seeds for tests.

`./scripts/test` decides whether unrelated work may land, so whatever it draws is the same in every run: one fixed seed here, derandomised Hypothesis
(`conftest.py`), a corpus of simulated worlds (`simulation/corpus.txt`). `./scripts/nightly` runs the same tests with fresh seeds.
"""

from __future__ import annotations

import os

FIXED_SEED = 1
VARIABLE = "DESKRAFT_TEST_SEED"


def seed_of_run() -> int:
    """The seed of this run, which pytest shows when the test fails; DESKRAFT_TEST_SEED sets another one."""
    seed = int(os.environ.get(VARIABLE, FIXED_SEED))
    print(f"{VARIABLE}={seed}")
    return seed
