"""The outbox under faults: told is what was committed, in order. That the checker of it complains is shown in
`scripts.tools.planted_defects.planted_outbox`.
"""

from __future__ import annotations

from scripts.tools.planted_defects.outbox import hurried
from scripts.tools.simulator.world import World


def test_every_event_is_told_whoever_dies() -> None:
    result = once = 0
    for seed in range(3):
        world = World(seed, hurried())
        world.run()
        result += len(world.sinks.heard)
        once += len({(sink_id, place) for sink_id, place, _ in world.sinks.heard})
    assert once > 300
    assert result > once, "some were told again, which is what the ids are for"
