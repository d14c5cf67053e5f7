"""Offers a member one desk for a day: the usual one, else a favourite, else the nearest."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import date, timedelta
from itertools import count
from math import gcd
from zlib import crc32

from msgspec.structs import replace

from deskraft.api.booking.bookable import Purpose, cost_of, pass_filter, seat_filter
from deskraft.api.booking.seat_order import SeatOrders
from deskraft.api.booking.week.habits import Habit
from deskraft.api.booking.week.team import WHOLE_DAY
from deskraft.api.core.local_time import (
    instant_of_cell,
    instant_of_ms,
    local_date,
    open_cells,
    window_of,
    zone_of,
)
from deskraft.api.core.views.booking_terms import cutoff_ms
from deskraft.api.spaces.spaces.availability import ALL_SEATS
from deskraft.api.spaces.spaces.user_limits import refusal_view, trial_place
from deskraft.statemachine.booking import personal_limits, policies
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import Hours, Space
from deskraft.statemachine.state import State
from deskraft.wire.spaces import SlotRefusalView
from deskraft.wire.week import DeskOfferView, WantedTimeView, WeekDayView

# With more desks than these, the search for any free desk has an order that depends on the member.
# Otherwise newcomers would all be offered one desk.
FEW_DESKS = 4
# A space that opens before this hour is open at night. It offers WORKING_DAY by default, instead of its whole day.
MORNING_HOUR = 6
WORKING_DAY = Hours(9 * 60, 18 * 60)


@dataclass(slots=True)
class Offers:
    """Makes the offers of one week. `chosen_hours` are the hours that the request names, which override the habit."""

    state: State
    orders: SeatOrders
    space: Space
    purpose: Purpose
    habit: Habit
    chosen_hours: Hours | None
    now_ms: int

    def default_hours(self, day: date) -> Hours:
        """Return the hours for a member who has never booked."""
        start, count = window_of(self.space, day, self.state.spaces.rules.get(self.space.id))
        opens = instant_of_cell(start, zone_of(self.space.timezone))
        opens_at_night = count > 0 and opens.hour < MORNING_HOUR
        return WORKING_DAY if opens_at_night else WHOLE_DAY

    def is_open(self, day: date) -> bool:
        """Return whether the space has opening hours left on a local date."""
        start, count = window_of(self.space, day, self.state.spaces.rules.get(self.space.id))
        return count > 0 and (start + count * self.space.slot_cells) * CELL_MS > self.now_ms

    def wanted_starts(self, day: date) -> list[int]:
        """Return the first cells of the slots that the member wants on a day."""
        if self.chosen_hours is not None:
            return self._starts_within(day, self.chosen_hours)
        hours = self.habit.hours_on(day) or self.default_hours(day)
        starts = self._starts_within(day, hours)
        # A limit would leave only the night of a booking around the clock.
        if hours == WHOLE_DAY and starts and self._allowed_slots(starts) < len(starts):
            return self._starts_within(day, self.default_hours(day))
        return starts

    def _starts_within(self, day: date, hours: Hours) -> list[int]:
        """Return the first cells of the day's slots within the hours.

        If the space is closed during them, a habit keeps its length at the nearer end of the day, and hours that the request
        names become the whole day. A habit from another space also keeps its length if this space opens later.
        """
        space = self.space
        rules = self.state.spaces.rules.get(self.space.id)
        start, count = window_of(space, day, rules)
        closes = start + count * space.slot_cells
        next_start, next_count = window_of(space, day + timedelta(1), rules)
        is_open_overnight = count > 0 and next_start == closes
        last = closes + next_count * space.slot_cells if is_open_overnight else closes
        first, end = open_cells(space.timezone, hours, day)
        cells = [
            cell
            for cell in range(start, last, space.slot_cells)
            if first < cell + space.slot_cells and cell < end
        ]
        starts_later = first < start and self.habit.is_from_elsewhere and self.chosen_hours is None
        if cells and cells[0] < closes and not starts_later:
            return cells
        whole_day = list(range(start, closes, space.slot_cells))
        if self.chosen_hours is not None:
            return whole_day
        slots = max(1, (end - first) // space.slot_cells)
        return whole_day[:slots] if first < start else whole_day[-slots:]

    def _allowed_slots(self, starts: list[int]) -> int:
        """Return how many of these slots the member's limits allow. If none, return all, so that the refusal names the limit."""
        if policies.is_administrator(self.state, self.purpose.actor_id):
            return len(starts)
        first_slot = trial_place(self.state, self.space, starts[0], 1)
        context = ApplyContext(0, self.now_ms)
        minutes = personal_limits.most_minutes(self.state, context, self.purpose.user_id, first_slot)
        if minutes is None or minutes < self.space.slot_minutes:
            return len(starts)
        return min(len(starts), minutes // self.space.slot_minutes)

    def add_to(self, view: WeekDayView, day: date, starts: list[int], usual_id: str) -> WeekDayView:
        """Add the time and an offer, or the reason why there is none, to a day. `usual_id` is the preferred desk, or "".

        The slot in progress is left out, because booking it would also check the member in.
        """
        state = self.state
        space = self.space
        starts = [cell for cell in starts if cell * CELL_MS > self.now_ms]
        if not starts or local_date(space, starts[0]) != day:
            return view
        start = starts[0]
        slots = self._allowed_slots(starts)
        violation, is_bookable = seat_filter(state, space, start, slots, self.purpose, ALL_SEATS, self.now_ms)
        if violation and violation[0] == "too-late-to-book" and len(starts) > 1:
            return self.add_to(view, day, starts[1:], usual_id)
        zone = zone_of(space.timezone)
        ends_at = instant_of_cell(start + slots * space.slot_cells, zone)
        view = replace(view, time=WantedTimeView(instant_of_cell(start, zone), ends_at, slots))
        if violation:
            return replace(view, refusal=refusal_view(violation, zone))
        best = None if is_bookable is None else self._best_desk(start, slots, usual_id, is_bookable)
        if best is None:
            return replace(view, refusal=SlotRefusalView("seat-taken"))
        seat_id, reason = best
        return replace(view, offer=self._offer(start, slots, seat_id, reason))

    def _best_desk(
        self, start: int, slots: int, usual_id: str, is_bookable: Callable[[str], bool]
    ) -> tuple[str, str] | None:
        """Return a seat id and its reason. A substitute costs a pass only if the usual desk does too, or if no other is left."""
        spends_pass = pass_filter(self.state, self.space, start, slots, self.purpose, self.now_ms)
        last_resort = None
        for seat_id, reason in self._candidates(usual_id):
            is_dearer = (
                spends_pass and reason != "favourite" and spends_pass(seat_id) and not spends_pass(usual_id)
            )
            if not is_dearer and is_bookable(seat_id):
                return seat_id, reason
            if is_dearer and last_resort is None and is_bookable(seat_id):
                last_resort = seat_id, reason
        return last_resort

    def _offer(self, start: int, slots: int, seat_id: str, reason: str) -> DeskOfferView:
        state = self.state
        purpose = self.purpose
        want = replace(trial_place(state, self.space, start, slots), seat_id=seat_id)
        cost = cost_of(state, purpose, want, self.now_ms)
        cancel_by_ms = cutoff_ms(state, purpose.user_id, want)
        return DeskOfferView(
            seat_id=seat_id,
            seat_label=state.spaces.labels_of(self.space)[seat_id],
            reason=reason,
            cost=cost if cost.unit else None,
            needs_approval=bool(policies.approval_due_ms(state, purpose.actor_id, purpose.user_id, want)),
            cancel_by=instant_of_ms(cancel_by_ms, zone_of(self.space.timezone)) if cancel_by_ms else None,
        )

    def _candidates(self, usual_id: str) -> Iterator[tuple[str, str]]:
        """Yield seat ids with their reasons, best first. The whole space is reached only if the member's area is full."""
        state = self.state
        space = self.space
        choices = state.accounts.choices.get(self.purpose.user_id)
        listed = state.spaces.labels_of(space)
        favourites = [
            seat_id
            for space_id, seat_id in (choices.favourites if choices else ())
            if space_id == space.id and seat_id in listed
        ]
        if usual_id:
            yield usual_id, "usual"
        yield from ((seat_id, "favourite") for seat_id in favourites)
        if anchor := usual_id or next(iter(favourites), ""):
            yield from ((seat_id, "nearest") for seat_id in self.orders.neighbours(state, space, anchor))
        desks = self.orders.ordinary_desks(state, space)
        yield from ((seat_id, "free") for seat_id in _own_order(desks, self.purpose.user_id))
        ordinary = set(desks)
        yield from (
            (seat_id, "free") for seat_id in self.orders.of(state, space, "") if seat_id not in ordinary
        )


def _own_order(desks: list[str], user_id: str) -> Iterator[str]:
    """Yield the better half of the desks and then the rest, each in an order of the member's own.

    Members differ in their step as well as their start, so their searches do not all end at the first desk after the taken ones.
    """
    if len(desks) <= FEW_DESKS:
        yield from desks
        return
    middle = len(desks) // 2
    for half in (desks[:middle], desks[middle:]):
        size = len(half)
        rest, start = divmod(crc32(user_id.encode()), size)
        # A step that has no common divisor with the size visits every desk.
        step = next(step for step in count(rest % size) if gcd(step, size) == 1)
        yield from (half[(start + step * number) % size] for number in range(size))
