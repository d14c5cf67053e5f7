"""Finds the members who may owe a monthly fee without spending a pass: those with a flat rate, and those with
a fixed desk.

A flat rate counts for the local dates at whose end it applied. So one that is taken back on the same day is
not invoiced.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from operator import attrgetter

from msgspec.structs import replace

from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.views.assignments import date_text
from deskraft.node.delivery.icalendar import label_of
from deskraft.node.reports.booking_statistics import Span
from deskraft.node.reports.space_past import periods_within
from deskraft.node.time_zones import offsets_around
from deskraft.statemachine import gates
from deskraft.statemachine.accounts.departures.dates import counted_desk
from deskraft.statemachine.accounts.users.model import ERASED
from deskraft.statemachine.archive.sweep import cutoff_cell
from deskraft.statemachine.booking.assignments.days import day_at, weekdays_between
from deskraft.statemachine.booking.assignments.model import Assignment
from deskraft.statemachine.booking.past.flat_rates import OWN_LIMITS, source_of
from deskraft.statemachine.booking.past.model import NO_PRICING, GroupPricing, PastTerms, Pricing
from deskraft.statemachine.booking.past.recording import presumed_terms, terms_of
from deskraft.statemachine.booking.past.store import pricing_of
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import Offsets
from deskraft.statemachine.state import State
from deskraft.wire.groups import GroupNameView
from deskraft.wire.people_report import FixedDeskPeriodView, FlatRateView


class FeesTally:
    """The flat rates and fixed desks of some spaces, by user id.

    `payer_ids` are the users who get a row for them. With `user_id`, the tally counts only that user.
    """

    def __init__(self, state: State, spans: Sequence[Span], user_id: str = "") -> None:
        self._user_id = user_id
        self._state = state
        self._spans = spans
        self.flat_rates: dict[str, list[FlatRateView]] = defaultdict(list)
        self.fixed_desks: dict[str, list[FixedDeskPeriodView]] = defaultdict(list)
        self.payer_ids: set[str] = set()

    async def count(self) -> None:
        """Collect the fixed desks and the flat rates that overlap the spans."""
        all_terms = None
        for span in self._spans:
            desks = self._desks(span.space.id)
            offsets = offsets_around(span.space.timezone, span.start_cell, span.end_cell) if desks else ()
            async for desk in paced(desks):
                if view := self._fixed_desk(counted_desk(self._state, desk), span, offsets):
                    self.fixed_desks[desk.user_id].append(view)
                    self.payer_ids.add(desk.user_id)
            if pricings := self._pricings(span):
                all_terms = all_terms or await self._all_terms()
                await self._count_flat_rates(span, pricings, all_terms)

    def _desks(self, space_id: str) -> list[Assignment]:
        assignments = self._state.assignments
        if self._user_id:
            return [desk for desk in assignments.of_user(self._user_id) if desk.space_id == space_id]
        return assignments.of_space(space_id)

    def _fixed_desk(self, desk: Assignment, span: Span, offsets: Offsets) -> FixedDeskPeriodView | None:
        """Return the desk's dates within the span, if it has any. Days that its holder has released count too."""
        start_cell = max(span.start_cell, desk.since_cell)
        end_cell = min(span.end_cell, desk.until_cell)
        if start_cell >= end_cell:
            return None
        first = max(desk.first_day, day_at(offsets, start_cell))
        last = min(desk.last_day, day_at(offsets, end_cell - 1))
        if not desk.weekdays & weekdays_between(first, last):
            return None
        return FixedDeskPeriodView(
            space_id=desk.space_id,
            seat_id=desk.seat_id,
            label=label_of(self._state, desk.space_id, desk.seat_id),
            date=date_text(first),
            until=date_text(last),
        )

    def _pricings(self, span: Span) -> list[tuple[int, int, Pricing]]:
        """Return the periods of the span in which its space required passes of anybody."""
        earlier = [(row.until_cell, row.pricing) for row in self._state.past.pricings.of(span.space.id)]
        current = pricing_of(self._state.spaces.rules.get(span.space.id))
        periods = periods_within(earlier, current, (span.start_cell, span.end_cell))
        return [period for period in periods if period[2] != NO_PRICING]

    async def _all_terms(self) -> list[PastTerms]:
        """Return the earlier and current terms of all users who may have had a flat rate, earliest first."""
        accounts, past = self._state.accounts, self._state.past
        if self._user_id:
            user_ids = {self._user_id}
            rows = list(past.terms.of(self._user_id))
        else:
            user_ids = set(accounts.own_limits)
            async for group_id in paced(list(past.priced_in), 1):
                user_ids.update(accounts.members.get(group_id, ()))
            rows = list(past.terms.rows.values())
        async for user_id in paced(user_ids):
            since_cell = past.terms_since.get(user_id, accounts.users[user_id].created_at_ms // CELL_MS)
            rows.append(PastTerms(0, user_id, since_cell, MAX_CELL, terms_of(self._state, user_id)))
            is_stored = self._state.version >= gates.PAST_KEPT
            if not is_stored and (presumed := presumed_terms(self._state, user_id, self._state.now_ms)):
                rows.append(presumed)
        return sorted(rows, key=attrgetter("since_cell"))

    async def _count_flat_rates(
        self, span: Span, pricings: list[tuple[int, int, Pricing]], all_terms: list[PastTerms]
    ) -> None:
        space_id, offsets = span.space.id, offsets_around(span.space.timezone, span.start_cell, span.end_cell)
        rules = self._state.spaces.rules.get(space_id)
        months = rules.keep_history_months if rules else 0
        named_from = cutoff_cell(self._state.now_ms, months) if months else 0
        async for row in paced(all_terms):
            for start, end, group in _flat_periods(row, space_id, pricings):
                first, last = day_at(offsets, start), day_at(offsets, end) - 1
                last = min(last, self._state.departures.last_day_of(row.user_id) or last)
                if first <= last:
                    rate = FlatRateView(space_id, self._group_view(group), date_text(first), date_text(last))
                    user_id = row.user_id if end > named_from else ERASED
                    _append(self.flat_rates[user_id], rate, date_text(first - 1))
                    if not row.is_presumed:
                        self.payer_ids.add(user_id)

    def _group_view(self, group: GroupPricing) -> GroupNameView | None:
        if group is OWN_LIMITS:
            return None
        current = self._state.accounts.groups.get(group.group_id)
        return GroupNameView(group.group_id, current.name if current else group.name or group.group_id)


def _flat_periods(
    row: PastTerms, space_id: str, pricings: list[tuple[int, int, Pricing]]
) -> Iterator[tuple[int, int, GroupPricing]]:
    """Yield the start, the end and the source of each flat rate that these terms gave in a space."""
    for since_cell, until_cell, pricing in pricings:
        start, end = max(since_cell, row.since_cell), min(until_cell, row.until_cell)
        if start < end and (source := source_of(row.terms, space_id, pricing)):
            yield start, end, source


def _append(rates: list[FlatRateView], rate: FlatRateView, day_before: str) -> None:
    """Add a flat rate to a row, or extend the same one that ends on the day before."""
    for position, earlier in enumerate(rates):
        if (earlier.space_id, earlier.group, earlier.until) == (rate.space_id, rate.group, day_before):
            rates[position] = replace(earlier, until=rate.until)
            return
    rates.append(rate)
