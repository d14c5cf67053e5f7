"""Counts each person's booked time, charges and no-shows, from the bookings and the pass ledger."""

from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import date

from deskraft.api.core.local_time import instant_of_cell, zone_of
from deskraft.api.core.transport.pacing import paced
from deskraft.node.archive.columns import CONTINUES, HOUR_MS, NO_PERSON, Batch, person_key
from deskraft.node.archive.reader import ArchiveReader
from deskraft.node.reports.booking_statistics import Span, all_batches, confirmed_time, pasts_of
from deskraft.node.reports.leavers_in_reports import is_charge_held
from deskraft.node.reports.space_past import SpacePast
from deskraft.statemachine.booking.passes.model import LedgerLine
from deskraft.statemachine.booking.passes.units import Unit
from deskraft.statemachine.limits import MAX_LEDGER_LINES
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.state import State


@dataclass(slots=True)
class Usage:
    """One person's counts. `charged` has stored amounts by unit, net of refunds, and `sold` by kind of sale and unit."""

    desk_minutes: int = 0
    room_minutes: int = 0
    no_shows: int = 0
    charged: Counter[str] = field(default_factory=Counter)
    sold: Counter[tuple[str, Unit]] = field(default_factory=Counter)

    def add(self, other: Usage) -> None:
        """Add another person's counts."""
        self.desk_minutes += other.desk_minutes
        self.room_minutes += other.room_minutes
        self.no_shows += other.no_shows
        self.charged.update(other.charged)
        self.sold.update(other.sold)

    def is_empty(self) -> bool:
        """Return whether all counts are zero, as after a booking that was cancelled and refunded."""
        return not (self.desk_minutes or self.room_minutes or self.no_shows or any(self.charged.values()))


class PeopleTally:
    """The usage of some spaces by `person_key`, which is that of a member's id or of a guest's booking id."""

    def __init__(self, state: State, spans: Sequence[Span]) -> None:
        self._state = state
        self._spans = {span.space.id: span for span in spans}
        self.by_person: dict[int, Usage] = defaultdict(Usage)
        self.charges_incomplete = False  # Whether a charge that has lost its date may belong to the spans.
        self._undated_until_ms = -1  # The time of the latest charge whose date the ledger may have lost.
        self._evicted_until_ms = -1  # The same, but only for losses to a full ledger, not to retention.
        self._first_charges_ms: dict[tuple[str, int, int], int] = {}  # By space, person and date.

    async def count(self, archive: ArchiveReader, first: date, last: date) -> None:
        """Count the spans, which cover these local dates. Charges come first, because bookings are checked against them."""
        await self._count_charges(first, last)
        await self._count_bookings(archive)

    async def _count_bookings(self, archive: ArchiveReader) -> None:
        """Add the booked time within the spans, and the no-shows that start within them."""
        pasts: dict[str, SpacePast] = {}
        async for batch in all_batches(self._state, archive, list(self._spans.values())):
            span = self._spans[batch.space_id]
            self.charges_incomplete = self.charges_incomplete or self._may_lack_charge(batch, span)
            if batch.status == "confirmed":
                if batch.space_id not in pasts:
                    pasts |= await pasts_of(self._state, [span])
                self._count_time(batch, pasts[batch.space_id])
            elif batch.status == "released":
                for person in batch.beginning_in(span.start_cell, span.end_cell).people:
                    self.by_person[person].no_shows += 1

    def _may_lack_charge(self, batch: Batch, span: Span) -> bool:
        """Return whether the charge of one of these bookings may have lost its date. No charge is older than its booking."""
        zone = zone_of(span.space.timezone)
        for person, start, cells, lead_hours in zip(
            batch.people, batch.starts, batch.cells, batch.leads, strict=True
        ):
            created_ms = start * CELL_MS - (lead_hours + 1) * HOUR_MS  # Up to an hour too early.
            is_in_span = start < span.end_cell and start + cells > span.start_cell
            if not is_in_span or lead_hours & CONTINUES or created_ms > self._undated_until_ms:
                continue
            if created_ms <= self._evicted_until_ms:
                return True
            # Retention clears a date's oldest charges first, so a charge as old as the booking shows that none is lost.
            day = instant_of_cell(max(start, span.start_cell), zone).toordinal()
            charged_ms = self._first_charges_ms.get((batch.space_id, person, day))
            if charged_ms is None or charged_ms > created_ms + HOUR_MS:
                return True
        return False

    def _count_time(self, batch: Batch, past: SpacePast) -> None:
        for person, is_room, minutes in confirmed_time(past, batch):
            if is_room:
                self.by_person[person].room_minutes += minutes
            else:
                self.by_person[person].desk_minutes += minutes

    async def _count_charges(self, first: date, last: date) -> None:
        """Add the charges and refunds for these local dates. A group's passes count for the member who spent them."""
        days = range(first.toordinal(), last.toordinal() + 1)
        first_named_days = {space_id: self._first_named_day(span) for space_id, span in self._spans.items()}
        since_ms = min((span.start_cell for span in self._spans.values()), default=0) * CELL_MS
        passes = self._state.passes
        if passes.ledger and passes.count > MAX_LEDGER_LINES:
            # A full ledger may have deleted its oldest lines without a trace.
            self._undated_until_ms = self._evicted_until_ms = next(iter(passes.ledger.values())).at_ms
        # The order does not matter here, and copying a full ledger in its order would hold up the event loop.
        lines: list[LedgerLine] = list(dict.values(passes.ledger))
        async for line in paced(lines):
            if line.kind not in ("spent", "refunded") or is_charge_held(self._state, line):
                continue
            if not line.day:
                self._undated_until_ms = max(self._undated_until_ms, line.at_ms)
                if line.carried:
                    self._evicted_until_ms = max(self._evicted_until_ms, line.at_ms)
            elif line.day in days and line.space_id in self._spans:
                is_named = line.day >= first_named_days[line.space_id]
                person = person_key(line.user_id) if is_named else NO_PERSON
                self.by_person[person].charged[line.key.unit] -= line.amount
                if line.kind == "spent":
                    key = line.space_id, person, line.day
                    self._first_charges_ms[key] = min(line.at_ms, self._first_charges_ms.get(key, line.at_ms))
                elif not self._has_date(line.reverses):
                    since_ms = 0  # The booking may have left the spans, so its age is unknown.
        self.charges_incomplete = self._undated_until_ms >= since_ms

    def _has_date(self, line_number: int) -> bool:
        line = self._state.passes.ledger.get(line_number)
        return line is not None and line.day != 0

    def _first_named_day(self, span: Span) -> int:
        """Return the first date within the space's retention period. The ledger is anonymised later than the bookings."""
        cutoff_cell = self._state.archive.view().redaction.cutoffs.get(span.space.id, 0)
        return instant_of_cell(cutoff_cell, zone_of(span.space.timezone)).toordinal()
