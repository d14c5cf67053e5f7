"""Random seeds for tests.

`./scripts/test` decides whether unrelated changes may land, so its random inputs are the same in every run: one fixed seed
here, derandomised Hypothesis (`conftest.py`), and a fixed corpus of simulator seeds (`simulation/corpus.txt`).
`./scripts/nightly` runs the same tests with fresh seeds.
"""

import os
import zlib

FIXED_SEED = 1
VARIABLE = "DESKRAFT_TEST_SEED"


def seed_of_run() -> int:
    """Return this run's seed, and print it so that pytest shows it on failure. DESKRAFT_TEST_SEED overrides the default."""
    seed = int(os.environ.get(VARIABLE, FIXED_SEED))
    print(f"{VARIABLE}={seed}")
    return seed


def seed_of_release(version: str) -> int:
    """Return the seed of a release, which its development versions share. Nobody chooses it, and a repeated run uses it again."""
    return zlib.crc32(version.partition(".dev")[0].encode()) % (1 << 30)
