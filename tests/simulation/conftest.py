from __future__ import annotations

import gc
from collections.abc import Iterator

import pytest

from scripts.tools.simulator.campaign import GARBAGE_EVERY


@pytest.fixture(autouse=True)
def rare_garbage_collection() -> Iterator[None]:
    """As in a campaign's workers: worlds make many objects and few cycles."""
    thresholds = gc.get_threshold()
    gc.set_threshold(GARBAGE_EVERY)
    yield
    gc.set_threshold(*thresholds)
