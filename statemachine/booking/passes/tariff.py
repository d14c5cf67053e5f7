"""Says which seats cost a user passes, and in which unit."""

from functools import cached_property

from deskraft.statemachine.accounts.users.model import NOBODY
from deskraft.statemachine.booking import policies
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.passes.units import UNITS, Unit, desk_unit
from deskraft.statemachine.store.tables import Tables


def is_required_somewhere(tables: Tables, user_id: str, space_id: str) -> bool:
    """Return whether a user needs passes for at least one seat of a space."""
    policy, rules = policies.policy_for(tables, user_id, space_id), tables.spaces.rules.get(space_id)
    return (
        (policy is not None and policy.passes_required)
        or (rules is not None and bool(rules.zones) and any(zone.passes_required for zone in rules.zones))
    ) and not (not user_id or user_id in NOBODY or policies.is_administrator(tables, user_id))


class Tariff:
    """Determines, for one user and space, which seats require passes and in which unit.

    `changing` is a booking that is being changed. It keeps the unit in which it was paid, whatever the policy says now.
    """

    def __init__(self, tables: Tables, user_id: str, space_id: str, changing: Booking | None = None) -> None:
        self._tables, self._space_id = tables, space_id
        self._user_id = user_id
        self._changing = changing
        self.everywhere = False
        self._zones: set[str] = set()
        if is_required_somewhere(tables, user_id, space_id):
            policy, rules = policies.policy_for(tables, user_id, space_id), tables.spaces.rules.get(space_id)
            self.everywhere = policy is not None and policy.passes_required
            self._zones = {zone.zone for zone in (rules.zones if rules else ()) if zone.passes_required}

    @cached_property
    def _desk_unit(self) -> Unit:
        payment = self._tables.passes.payments.get(self._changing.id) if self._changing else None
        if payment is not None:
            for due in payment.dues + payment.approved_dues:
                if due.space_id == self._space_id and UNITS[due.unit].seat_kind == "desk":
                    return desk_unit(by_hour=payment.by_hour)
        policy = policies.policy_for(self._tables, self._user_id, self._space_id)
        return desk_unit(by_hour=policy is not None and policy.desks_by_hour)

    @property
    def varies(self) -> bool:
        """Whether passes are required in some zones but not in the whole space."""
        return bool(self._zones) and not self.everywhere

    def unit_of(self, seat_id: str) -> Unit | None:
        """Return the pass unit in which a seat is paid, or None if the seat is free of charge."""
        if not (self.everywhere or policies.zone_name(self._tables, self._space_id, seat_id) in self._zones):
            return None
        return self.unit_if_charged(seat_id)

    def unit_if_charged(self, seat_id: str) -> Unit:
        """Return the unit that pays for a seat where passes are required."""
        return "room_hour" if self._tables.spaces.is_room(self._space_id, seat_id) else self._desk_unit
