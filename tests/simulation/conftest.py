import gc
from collections.abc import Iterator

import pytest

from scripts.tools.simulator.campaign import GARBAGE_EVERY


@pytest.fixture(autouse=True)
def rare_garbage_collection() -> Iterator[None]:
    """Run the garbage collector rarely, as campaign workers do: simulations create many objects and few reference cycles."""
    thresholds = gc.get_threshold()
    gc.set_threshold(GARBAGE_EVERY)
    yield
    gc.set_threshold(*thresholds)
