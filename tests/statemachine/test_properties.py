"""Properties of every log: no overlapping bookings, determinism, exactly-once execution, and refusals that change nothing.

`tests/controls` tests the checkers themselves, on state machines with planted bugs.
"""

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from deskraft.statemachine.state import restore
from scripts.tools.model import properties
from scripts.tools.model.builders import state_at
from scripts.tools.model.checker import complaints
from scripts.tools.model.logs import Batch, encoded, logs
from scripts.tools.model.snapshot_roundtrip import differences
from tests.search_length import examples

QUICK = settings(
    max_examples=examples(nightly=100),
    deadline=None,
    suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large],
)

CHECKS = [
    properties.departures,
    properties.partings,
    properties.changing_refusals,
    properties.repetitions,
    properties.empty_offers,
]


# MRBS had this bug: users found duplicate bookings of the same room and time.
# https://github.com/meeting-room-booking-system/mrbs-code/issues/522
@pytest.mark.system
@QUICK
@given(logs())
def test_random_log_passes_all_property_checks(batches: list[Batch]) -> None:
    """Check that the state matches the model, replicas stay equal, refusals and retries change nothing, and offered seats are free.

    All checks share one log, because generating a log takes longer than checking it.
    """
    for check in CHECKS:
        assert check(batches) == [], check.__name__


@pytest.mark.system
@settings(QUICK, max_examples=examples(nightly=40))
@given(logs(restores=True))
def test_random_log_with_restores_matches_the_model_and_survives_snapshots(batches: list[Batch]) -> None:
    assert properties.departures(batches) == []
    assert properties.partings(batches) == []


@pytest.mark.system
@QUICK
@given(logs(), st.data())
def test_apply_is_deterministic_through_snapshots(batches: list[Batch], data: st.DataObject) -> None:
    straight, broken = state_at(), state_at()
    for index, batch in enumerate(batches, 1):
        one = straight.apply(index, encoded(batch))
        if data.draw(st.booleans(), label="restored before"):
            broken = restore(broken.freeze().chunks())
        other = broken.apply(index, encoded(batch))
        assert one == other
        assert straight.digest == broken.digest
        assert straight.checksum() == broken.checksum()
    assert complaints(broken) == []
    assert differences(straight) == []
