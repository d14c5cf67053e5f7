"""A space's retention period reaches the ledger: old lines keep their amounts, but no longer say who sat where."""

from __future__ import annotations

from collections.abc import Mapping

from msgspec.structs import replace

from deskraft.statemachine.limits import LEDGER_SWEEP_STEP
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.store.tables import Tables


def purge_places(tables: Tables, cutoffs: Mapping[str, int]) -> bool:
    """Take the booking, space and date out of the next lines that were written before the cutoff cell of their space, unless the booking
    is still in the state. Returns whether the walk over the ledger is complete.
    """
    passes = tables.passes
    first = max(passes.swept + 1, next(iter(passes.ledger), passes.count + 1))
    numbers = range(first, min(first + LEDGER_SWEEP_STEP, passes.count + 1))
    latest_ms = max(cutoffs.values(), default=0) * CELL_MS
    passes.swept = 0
    for line in filter(None, map(passes.ledger.get, numbers)):
        if line.at_ms >= latest_ms:
            return True
        if (
            line.at_ms < cutoffs.get(line.space_id, 0) * CELL_MS
            and line.booking_id not in tables.bookings.by_id
        ):
            passes.ledger[line.number] = replace(line, booking_id="", space_id="", day=0)
    if numbers.stop <= passes.count:
        passes.swept = numbers[-1]
    return not passes.swept
