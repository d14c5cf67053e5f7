from __future__ import annotations

from deskraft.migration.rules0.records import Booking, Step, StepKind
from deskraft.migration.rules0.tables import Entry, Tables


def note(
    tables: Tables,
    entry: Entry,
    before: Booking,
    after: Booking,
    kind: StepKind,
    by_user_id: str,
    reason: str = "",
) -> None:
    if before.id not in tables.steps_by_booking:
        if kind == "cancelled" and by_user_id == before.user_id and (not reason):
            return
        tables.add_step(_step(before, "confirmed", before.created_at_ms, before.user_id, ""))
    tables.add_step(_step(after, kind, entry.now_ms, by_user_id, reason))


def _step(booking: Booking, kind: StepKind, at_ms: int, by_user_id: str, reason: str) -> Step:
    return Step(
        booking.id,
        kind,
        at_ms,
        by_user_id,
        reason,
        booking.space_id,
        booking.seat_id,
        booking.start_cell,
        booking.end_cell,
        booking.revision,
    )
