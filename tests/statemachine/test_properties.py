"""What holds for every log: no overlap, determinism, exactly once, refusals that change nothing.

The checkers are proved too: `tests/controls` shows each of them state machines with planted bugs, and they have to notice.
"""

from __future__ import annotations

from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from deskraft.statemachine.state import State, restore
from scripts.tools.model import properties
from scripts.tools.model.checker import complaints
from scripts.tools.model.derived import differences
from scripts.tools.model.logs import Batch, encoded, logs

QUICK = settings(
    max_examples=100, deadline=None, suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large]
)

CHECKS = [
    properties.departures,
    properties.partings,
    properties.changing_refusals,
    properties.repetitions,
    properties.empty_offers,
]


# Reported elsewhere: users find duplicate bookings of one room and time.
# https://github.com/meeting-room-booking-system/mrbs-code/issues/522
@QUICK
@given(logs())
def test_every_log_passes_every_judge(batches: list[Batch]) -> None:
    """The model agrees, members do not part, refusals change nothing, repetitions neither, and what is offered is free.

    One log is for all of them: to make one up takes longer than to check it.
    """
    for check in CHECKS:
        assert check(batches) == [], check.__name__


@QUICK
@given(logs(), st.data())
def test_apply_is_deterministic_through_snapshots(batches: list[Batch], data: st.DataObject) -> None:
    straight, broken = State(), State()
    for index, batch in enumerate(batches, 1):
        one = straight.apply(index, encoded(batch))
        if data.draw(st.booleans(), "restored before"):
            broken = restore(broken.freeze().chunks())
        other = broken.apply(index, encoded(batch))
        assert one == other
        assert straight.digest == broken.digest
        assert straight.checksum() == broken.checksum()
    assert complaints(broken) == []
    assert differences(straight) == []
