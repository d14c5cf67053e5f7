"""Fixtures that give a test of the node a cluster, a disk or a clock."""

import gc
from collections.abc import AsyncIterator, Iterator
from contextlib import closing
from pathlib import Path

import pytest

from deskraft.node.storage.disk import RealDisk
from scripts.tools.small_limits import limited
from tests.node.support.fakes import Walked
from tests.node.support.trio import Trio


@pytest.fixture
async def trio(fast_forward: None, tmp_path: Path) -> AsyncIterator[Trio]:
    trio = Trio(tmp_path)
    yield trio
    await trio.stop()


@pytest.fixture
def archive_disk(tmp_path: Path) -> Iterator[RealDisk]:
    sizes = {
        "deskraft.statemachine.limits.ARCHIVE_SEGMENT_ROWS": 4,
        "deskraft.node.archive.segments.BLOCK_ROWS": 3,
    }
    with limited(sizes), closing(RealDisk(tmp_path)) as made:
        yield made


@pytest.fixture
def walked() -> Iterator[Walked]:
    """Yield a `Walked` counter whose gc callback runs before the callback of `Collector`."""
    counter = Walked()
    gc.callbacks.insert(0, counter.on_collection)
    yield counter
    gc.callbacks.remove(counter.on_collection)
