"""Shared fixtures and helpers for the tests of archive."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from deskraft.node.archive import segments
from deskraft.node.storage.disk import RealDisk
from deskraft.statemachine.archive.rows import ArchiveView
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from scripts.tools.model.builders import DAY_MS, SEATS, World
from scripts.tools.small_limits import limited


@pytest.fixture
def disk(tmp_path: Path) -> Iterator[RealDisk]:
    sizes = {
        "deskraft.statemachine.limits.ARCHIVE_SEGMENT_ROWS": 4,
        "deskraft.node.archive.segments.BLOCK_ROWS": 3,
    }
    with limited(sizes), closing(RealDisk(tmp_path)) as made:
        yield made


def archive(disk: RealDisk, ids: str = "abcdef") -> ArchiveView:
    """Write an archive with one booking per character of `ids` to the disk, and return its view. The owners alternate between Ann and Bob."""
    world = World()
    world.do(RaiseVersion(2))
    for number, name in enumerate(ids):
        world.booked(name, SEATS[number], user=("ann", "bob")[number % 2])
    world.now_ms += 9 * DAY_MS
    world.batch()
    for number, data in enumerate(segments.contents(disk, world.state.archive.view())):
        segments.write(disk, number, data)
    world.state.archive.release(len(ids))
    return world.state.archive.view()
