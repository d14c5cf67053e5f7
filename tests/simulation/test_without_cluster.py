"""Tests of the state machine without a cluster, with minimal chunk sizes and with months of log time passing in one run."""

import pytest

from scripts.tools.model.snapshot_roundtrip import differences
from scripts.tools.simulator.workloads.single_state import Alone
from scripts.tools.small_limits import CHUNKS, limited

MONTH_IN_A_RUN = 120_000.0


@pytest.mark.parametrize("hurry", [1.0, MONTH_IN_A_RUN], ids=["as it is", "a month"])
@pytest.mark.parametrize("size", range(4))
def test_snapshot_restores_every_table(size: int, hurry: float) -> None:
    """Derived and empty tables are restored too, and a repeatedly restored state returns the same results as one never restored."""
    with limited({name: size for name, sizes in CHUNKS.items() if size in sizes}):
        alone = Alone(size, hurry, front_desk=size % 2 == 1)
        alone.run(20.0)
        assert alone.parted == ""
        assert alone.state.checksum() == alone.twin.checksum()
        assert differences(alone.state) == differences(alone.twin) == []
        assert alone.product.complaints(alone.state) == []
