"""Reports do not double-count the time during which a walk-in overlaps a cancelled booking."""

from array import array

import pytest

from deskraft.node.archive.columns import Batch
from deskraft.node.reports.partial_usage import Overlaps, Stay


def booking(person: int, start_cell: int, cells: int) -> Batch:
    return Batch(
        "hq", "confirmed", ["A1"], *(array("I", [value]) for value in (start_cell, 0, cells, 0, person))
    )


@pytest.mark.parametrize("order", [1, -1])
def test_report_subtracts_overlap_of_two_bookings_from_the_one_that_ends_last(order: int) -> None:
    overlaps = Overlaps({"A1": [(100, 104)]})
    for batch in [booking(1, 100, 12), booking(2, 100, 24)][::order]:
        overlaps.note(batch)
    assert list(overlaps.corrections()) == [Stay("hq", "A1", 2, 0, 100, -4)]
