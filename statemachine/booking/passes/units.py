"""The units of passes. Other modules ask a unit for its traits instead of comparing its name."""

from typing import Literal, NamedTuple

Unit = Literal["day", "room_hour", "desk_hour"]
SeatKind = Literal["desk", "room"]


class Traits(NamedTuple):
    """What a unit pays for, how it is counted, and how lost time is refunded.

    With `per_date`, one pass pays for all of a user's bookings in a space on a local date, and is refunded if at least half
    of the booked time is lost. Otherwise the unit is an hour, which is stored, charged and refunded by the minute.
    """

    label: str
    seat_kind: SeatKind
    per_date: bool

    @property
    def scale(self) -> int:
        """The stored amount of one pass."""
        return 1 if self.per_date else 60


# Rules process the units in this order, so a new unit comes last.
UNITS: dict[Unit, Traits] = {
    "day": Traits("desk day", "desk", per_date=True),
    "room_hour": Traits("room hour", "room", per_date=False),
    "desk_hour": Traits("desk hour", "desk", per_date=False),
}


def is_per_date(unit: Unit) -> bool:
    """Return whether a pass of this unit pays for a whole date, and not for an hour."""
    return UNITS[unit].per_date


def desk_unit(*, by_hour: bool) -> Unit:
    """Return the unit that pays for a desk."""
    return "desk_hour" if by_hour else "day"


def in_units(unit: Unit, amount: int) -> int | float:
    """Convert a stored amount to its display unit: days stay days, and minutes become hours."""
    scale = UNITS[unit].scale
    return round(amount / scale, 4) if amount % scale else amount // scale
