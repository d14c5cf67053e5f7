"""The rules of the whole product without a cluster, with batches as small as they can be, and with months that pass in a run."""

from __future__ import annotations

import pytest

from scripts.tools.model.derived import differences
from scripts.tools.simulator.workloads.alone import Alone
from scripts.tools.small_limits import CHUNKS, limited

MONTH_IN_A_RUN = 120_000.0


@pytest.mark.parametrize("hurry", [1.0, MONTH_IN_A_RUN], ids=["as it is", "a month"])
@pytest.mark.parametrize("size", range(4))
def test_a_snapshot_gives_back_every_table(size: int, hurry: float) -> None:
    """Derived tables too, and empty ones; and a state that is restored again and again answers like one that never was."""
    with limited({name: size for name, sizes in CHUNKS.items() if size in sizes}):
        alone = Alone(size, hurry, front_desk=size % 2 == 1)
        alone.run(20.0)
        assert alone.parted == ""
        assert alone.state.checksum() == alone.twin.checksum()
        assert differences(alone.state) == differences(alone.twin) == []
        assert alone.product.complaints(alone.state) == []
