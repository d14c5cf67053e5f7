"""Finds the members who may owe a monthly fee without spending a pass: those with a flat rate, and those with a fixed desk."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from datetime import date

from deskraft.api.core.transport.pacing import paced
from deskraft.node.booking_statistics import Span
from deskraft.node.delivery.icalendar import label_of
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.accounts.users.rules import is_erased
from deskraft.statemachine.booking.assignments.days import day_at, weekdays_between
from deskraft.statemachine.booking.assignments.model import Assignment
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.state import State
from deskraft.wire.groups import GroupNameView
from deskraft.wire.people_report import FixedDeskPeriodView, FlatRateView


class FeesTally:
    """The flat rates and fixed desks of some spaces, by user id. Policies have no history, so the flat rates are today's."""

    def __init__(self, state: State, spans: Sequence[Span]) -> None:
        self._state = state
        self._spans = spans
        self.flat_rates: dict[str, list[FlatRateView]] = defaultdict(list)
        self.fixed_desks: dict[str, list[FixedDeskPeriodView]] = defaultdict(list)

    async def count(self) -> None:
        """Collect the fixed desks that overlap the spans, and the flat rates of the members who had joined by their end."""
        state = self._state
        for span in self._spans:
            async for desk in paced(state.assignments.of_space(span.space.id)):
                if view := self._fixed_desk(desk, span):
                    self.fixed_desks[desk.user_id].append(view)
            async for user in paced(self._with_special_policy(span.space.id)):
                has_joined = user.created_at_ms < span.end_cell * CELL_MS
                if has_joined and (rate := self._flat_rate(user, span.space.id)):
                    self.flat_rates[user.id].append(rate)

    def _fixed_desk(self, desk: Assignment, span: Span) -> FixedDeskPeriodView | None:
        """Return the desk's dates within the span, if it has any. Days that its holder has released count too."""
        start_cell = max(span.start_cell, desk.since_cell)
        end_cell = min(span.end_cell, desk.until_cell)
        if start_cell >= end_cell:
            return None
        offsets = self._state.assignments.zones[desk.space_id].offsets
        first = max(desk.first_day, day_at(offsets, start_cell))
        last = min(desk.last_day, day_at(offsets, end_cell - 1))
        if not desk.weekdays & weekdays_between(first, last):
            return None
        return FixedDeskPeriodView(
            space_id=desk.space_id,
            seat_id=desk.seat_id,
            label=label_of(self._state, desk.space_id, desk.seat_id),
            date=date.fromordinal(first).isoformat(),
            until=date.fromordinal(last).isoformat(),
        )

    def _with_special_policy(self, space_id: str) -> list[User]:
        """Return the users whose own or group's policy may exempt them in a space that requires passes of anybody."""
        accounts = self._state.accounts
        rules = self._state.spaces.rules.get(space_id)
        if rules is None or rules.retired:
            return []
        policies = [rules.policy, *(entry.policy for entry in rules.group_policies)]
        if not any(policy.passes_required for policy in policies):
            return []
        user_ids = set(accounts.own_limits)
        for entry in rules.group_policies:
            if not entry.policy.passes_required:
                user_ids.update(accounts.members.get(entry.group_id, ()))
        return [accounts.users[user_id] for user_id in user_ids]

    def _flat_rate(self, user: User, space_id: str) -> FlatRateView | None:
        """Return the flat rate if the user's policy needs no passes, and replaces a policy that needs them."""
        accounts = self._state.accounts
        rules = self._state.spaces.rules.get(space_id)
        if rules is None or is_erased(user) or user.role == "admin":
            return None
        limits = accounts.own_limits.get(user.id)
        own = [entry.policy for entry in (limits.policies if limits else ()) if entry.space_id == space_id]
        group_ids = accounts.groups_of(user.id)
        of_groups = [entry for entry in rules.group_policies if entry.group_id in group_ids]
        policy, *replaced = [*own, *(entry.policy for entry in of_groups), rules.policy]
        if policy.passes_required or not any(other.passes_required for other in replaced):
            return None
        if own:
            return FlatRateView(space_id, group=None)
        group = accounts.groups[of_groups[0].group_id]
        return FlatRateView(space_id, GroupNameView(group.id, group.name))
