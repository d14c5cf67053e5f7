"""Finds the seats that have given attributes and field values, without looking at each seat."""

from collections.abc import Iterable

from deskraft.statemachine.spaces.spaces.model import Attribute, SeatDetails
from deskraft.statemachine.spaces.spaces.seat_fields import Condition, is_met

CONDITIONS_CACHED = 1_024


class SeatIndex:
    """An index over a fixed list of seats; None is a seat without details. Sets of seats are bitmaps: bit `i` is the list's seat `i`."""

    def __init__(self, seats: Iterable[SeatDetails | None]) -> None:
        self._all = 0
        self._by_attribute: dict[Attribute, int] = {}
        self._by_value: dict[str, dict[bool | int | str, int]] = {}  # Seat bitmaps by field id and value.
        self._by_condition: dict[Condition, int] = {}
        for number, details in enumerate(seats):
            bit = 1 << number
            if details is None or details.kind != "room":
                self._all |= bit
            if details is None:
                continue
            for attribute in details.attributes:
                self._by_attribute[attribute] = self._by_attribute.get(attribute, 0) | bit
            for entry in details.values:
                by_value = self._by_value.setdefault(entry.field_id, {})
                by_value[entry.value] = by_value.get(entry.value, 0) | bit

    def matching(self, attributes: Iterable[Attribute], conditions: Iterable[Condition]) -> int:
        """Return the bitmap of the desks that have all the attributes and meet all the conditions. A room never matches."""
        matches = self._all
        for attribute in attributes:
            matches &= self._by_attribute.get(attribute, 0)
        for condition in conditions:
            matches &= self._meeting(condition)
        return matches

    def _meeting(self, condition: Condition) -> int:
        matches = self._by_condition.get(condition)
        if matches is None:
            if len(self._by_condition) >= CONDITIONS_CACHED:
                self._by_condition.clear()
            by_value = self._by_value.get(condition.field_id, {})
            matches = sum(seats for value, seats in by_value.items() if is_met(value, condition))
            self._by_condition[condition] = matches
        return matches
