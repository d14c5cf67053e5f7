"""The simulator finds nothing in the shipped code, and the same run from the same seed. That it finds what is planted is in `tests/controls`."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from scripts.tools.simulator.world import Settings, World

ROOT = Path(__file__).resolve().parents[2]


@pytest.mark.parametrize(("seed", "members"), [(4, 3), (51, 5)])
def test_fixed_seeds(seed: int, members: int) -> None:
    """One world of each size, which mutants are tried against as well; the corpus has many more."""
    World(seed, Settings(members=members)).run()


def test_threads_are_heard_in_order_when_a_pause_is_lifted() -> None:
    """Else an older report that a frame is durable takes back a newer one, which no event loop does."""
    world = World(1, Settings(members=1, faults=()))
    node = world.nodes["n1"]
    node.boot()
    heard: list[int] = []
    node.paused_until = 2.0
    node._on_loop(lambda: heard.append(1))
    node.paused_until = world.now
    node._on_loop(lambda: heard.append(2))
    world.timeline.run_until(1.0)
    assert heard == [1, 2]


ONE_RUN = """
from scripts.tools.simulator.world import Settings, World
world = World(7, Settings(members=5, fault_seconds=12.0, calm_seconds=5.0, operation_every_seconds=0.08))
world.run()
print(world.trace_hash, world.network.messages)
print(*(f"{moment!r} {text}" for moment, text in world.trace.lines), sep="\\n")
"""


def test_the_same_seed_gives_the_same_run() -> None:
    """Byte for byte, in other processes, whatever order their sets have: every message and every line enters the hash."""
    runs = [
        subprocess.run(
            [sys.executable, "-c", ONE_RUN],
            cwd=ROOT,
            env={**os.environ, "PYTHONHASHSEED": hash_seed, "PYTHONPATH": str(ROOT)},
            stdout=subprocess.PIPE,
            check=True,
        ).stdout
        for hash_seed in ("1", "2")
    ]
    assert runs[0].count(b"\n") > 100
    assert runs[0] == runs[1]
