"""Warnings about passes that their holder cannot spend, because `desks_by_hour` decides which unit pays for a desk."""

from collections.abc import Iterable, Iterator, Sequence

from deskraft.api.core.views.people import person_view
from deskraft.statemachine.accounts.user_limits.model import OwnPolicy
from deskraft.statemachine.booking.passes.model import AccountKey
from deskraft.statemachine.booking.passes.units import UNITS, Unit, desk_unit
from deskraft.statemachine.booking.policies import zone_name
from deskraft.statemachine.spaces.spaces.model import SpaceRules
from deskraft.statemachine.spaces.spaces.overrides import merged, overrides_for
from deskraft.statemachine.state import State
from deskraft.wire.groups import GroupNameView
from deskraft.wire.spaces import PolicyWarningView


class Spending:
    """Finds the units in which holders are charged. `planned` replaces the stored rules of its space."""

    def __init__(self, state: State, planned: SpaceRules | None = None) -> None:
        self._state = state
        self._rules = state.spaces.rules | ({planned.space_id: planned} if planned else {})
        self._space_id = planned.space_id if planned else ""
        self._ruled_groups = {
            entry.group_id for rules in self._rules.values() for entry in rules.group_policies
        }
        self._cache: dict[object, set[Unit]] = {}
        self._kinds: dict[str, set[tuple[str, bool]]] = {}

    def choose_unit(self, user_id: str, group_id: str, candidates: Sequence[Unit]) -> list[Unit]:
        """Return the unit of an amount that names none, or several units if staff must choose.

        The first candidate applies if nothing charges the holder yet. So do desk days, if the holder can
        spend them.
        """
        charged: set[Unit] = set().union(*self._units_of_spenders(AccountKey(user_id, group_id, "day")))
        if not charged or (candidates[0] == "day" and "day" in charged):
            return [candidates[0]]
        return [unit for unit in candidates if unit in charged] or list(candidates)

    def is_unusable(self, key: AccountKey) -> bool:
        """Return whether no space charges the holder in this unit.

        Desk days and room hours are often granted before passes are required. So they count only for a
        holder who pays by the hour, or whose flat rate makes the rooms free.
        """
        pays_by_hour = False
        for units in self._units_of_spenders(key):
            if key.unit in units:
                return False
            pays_by_hour |= "desk_hour" in units
        return pays_by_hour or key.unit == "desk_hour" or self.has_free_rooms(key)

    def has_free_rooms(self, key: AccountKey) -> bool:
        """Return whether only flat rates keep the holder from spending room hours."""
        if key.unit != "room_hour" or any(key.unit in units for units in self._units_of_spenders(key)):
            return False
        return any(key.unit in units for units in self._units_of_spenders(key, flat_rates=False))

    def warnings(self, keys: Iterable[AccountKey]) -> Iterator[PolicyWarningView]:
        """Yield a warning for each of these accounts that has passes or a plan, and is unusable."""
        for key in keys:
            account = self._state.passes.accounts.get(key)
            if account is not None and (account.lots or account.plan) and self.is_unusable(key):
                yield self._warning(key)

    def _warning(self, key: AccountKey) -> PolicyWarningView:
        user = self._state.accounts.users.get(key.user_id)
        group = self._state.accounts.groups.get(key.group_id)
        return PolicyWarningView(
            "unusable-passes",
            unusable_text(user.login if user else f"The group {key.group_id}", key.unit),
            self._space_id,
            group=GroupNameView(group.id, group.name) if group else None,
            user=person_view(user) if user else None,
            unit=key.unit,
        )

    def _units_of_spenders(self, key: AccountKey, *, flat_rates: bool = True) -> Iterator[set[Unit]]:
        accounts = self._state.accounts
        user_ids = accounts.members.get(key.group_id, ()) if key.group_id else (key.user_id,)
        if not user_ids:
            yield self._units((key.group_id,), (), flat_rates=flat_rates)
        for user_id in user_ids:
            limits = accounts.own_limits.get(user_id)
            yield self._units(
                accounts.groups_of(user_id), limits.policies if limits else (), flat_rates=flat_rates
            )

    def _units(
        self, group_ids: tuple[str, ...], own_policies: tuple[OwnPolicy, ...], *, flat_rates: bool
    ) -> set[Unit]:
        groups = frozenset(self._ruled_groups.intersection(group_ids))
        terms = groups, own_policies, flat_rates
        if terms not in self._cache:
            own = {entry.space_id: entry for entry in own_policies}
            self._cache[terms] = set(self._charged_units(groups, own, flat_rates=flat_rates))
        return self._cache[terms]

    def _charged_units(
        self, groups: frozenset[str], own: dict[str, OwnPolicy], *, flat_rates: bool
    ) -> Iterator[Unit]:
        for space_id in self._rules.keys() | own.keys():
            rules = self._rules.get(space_id) or SpaceRules(space_id)
            overrides = overrides_for(rules, groups, own.get(space_id))
            policy = merged(rules.policy, overrides)
            is_required = policy.passes_required
            if not flat_rates:
                weaker = (merged(rules.policy, overrides[first:]) for first in range(len(overrides) + 1))
                is_required = any(layer.passes_required for layer in weaker)
            zones = {zone.zone for zone in rules.zones if zone.passes_required}
            if rules.retired or not (is_required or zones):
                continue
            for zone, is_room in self._seat_kinds(space_id):
                if is_required or zone in zones:
                    yield "room_hour" if is_room else desk_unit(by_hour=policy.desks_by_hour)

    def _seat_kinds(self, space_id: str) -> set[tuple[str, bool]]:
        """Return the zones of a space's seats, each with whether the seat is a room.

        A space that has no seats yet counts as having desks.
        """
        if space_id not in self._kinds:
            state = self._state
            space = state.spaces.by_id.get(space_id)
            self._kinds[space_id] = {
                (zone_name(state, space_id, seat.id), state.spaces.is_room(space_id, seat.id))
                for seat in (space.seats if space else ())
            } or {("", False)}
        return self._kinds[space_id]


def unusable_text(holder: str, unit: Unit) -> str:
    """Say that a holder cannot spend a unit, and what to do about it."""
    advice = (
        "Grant another unit, or check passes_required and desks_by_hour in the limits that apply to them."
    )
    if unit == "room_hour":
        advice = (
            "To charge for rooms despite a flat rate, turn on passes_required in the rules of their zone."
        )
    return f"{holder} cannot spend {UNITS[unit].label}s, because no space charges them in that unit. {advice}"


def usable_accounts(state: State, user_ids: Iterable[str]) -> list[AccountKey]:
    """Return the users' own accounts that are usable now, for `Spending.warnings` to check after a change."""
    spending = Spending(state)
    keys = (AccountKey(user_id, "", unit) for user_id in user_ids for unit in UNITS)
    return [key for key in keys if key in state.passes.accounts and not spending.is_unusable(key)]
