"""Tests that the simulator is deterministic and finds no violation in the production code. `tests/controls` covers planted defects."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from scripts.tools.simulator.world import Settings, World

ROOT = Path(__file__).resolve().parents[2]


@pytest.mark.parametrize(("seed", "members"), [(4, 3), (51, 5)])
def test_fixed_seeds_have_no_violation(seed: int, members: int) -> None:
    """Run one simulation per cluster size. The corpus has many more."""
    World(seed, Settings(members=members)).run()


def test_thread_callbacks_run_in_order_after_paused_node_resumes() -> None:
    """Otherwise an older durability notification could override a newer one, which cannot happen on a real event loop."""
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


def test_same_seed_gives_identical_run() -> None:
    """Processes with different `PYTHONHASHSEED` print identical output. The trace hash covers every message and trace line."""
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
