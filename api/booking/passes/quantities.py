"""Reads the amounts of an imported row of balances, and finds their units."""

import re
from collections.abc import Callable, Sequence

from deskraft.api.booking.passes.amounts import stored_amount
from deskraft.api.imports.reader.columns import names_plain_hours, remark_of
from deskraft.api.imports.reader.errors import LineError, shortened
from deskraft.api.imports.reader.table import Row
from deskraft.api.imports.reader.vocabulary import meaning
from deskraft.statemachine.booking.passes.units import UNITS, Unit
from deskraft.wire.passes import TYPED_AMOUNT

# This is not the question `unit`, because programs that answer that one rely on plain amounts keeping their unit.
PLAIN_UNIT_QUESTION = "plain-unit"

_AMOUNT_FIELDS = {
    "amount": None,
    "desk_days": "day",
    "room_hours": "room_hour",
    "desk_hours": "desk_hour",
}  # Maps each amount column to the unit that it implies.
_QUANTITY = re.compile(rf"(?P<number>{TYPED_AMOUNT}) ?(?P<unit>\D*)")


def amount_columns(row: Row) -> list[str]:
    """Return the fields in which the row has an amount."""
    return [name for name in _AMOUNT_FIELDS if row.get(name) and not meaning("holder", row.get(name))]


def quantity_of(row: Row, column: str, choose: Callable[[Sequence[Unit]], list[Unit]]) -> tuple[Unit, int]:
    """Read a cell's unit and stored amount. Raises `LineError`.

    If the table leaves the unit open, the answer to `plain-unit` decides, or else `choose` narrows it down.
    """
    match = _QUANTITY.fullmatch(row.get(column))
    if match is None or (match["unit"] and meaning("pass_unit", match["unit"]) is None):
        raise _invalid_amount(row, column)
    choices = _possible_units(row, column, match["unit"])
    if not _may_hold_desk_hours(row, column):
        choices = choices[:1]
    answered = [unit for unit in choices if unit == row.answer(PLAIN_UNIT_QUESTION)]
    unit, *others = answered or choose(choices)
    if others:
        labels = " or ".join(f"{UNITS[choice].label}s" for choice in (unit, *others))
        detail = f"the table does not say what this amount pays for: choose {labels}"
        raise row.error(column, "unit-missing", detail).asking(PLAIN_UNIT_QUESTION, unit, *others)
    try:
        return unit, stored_amount(unit, float(match["number"].replace(",", ".")))
    except ValueError:
        raise _invalid_amount(row, column) from None


def _possible_units(row: Row, column: str, cell_unit: str) -> tuple[Unit, ...]:
    """Return the units that fit the column's heading, the `unit` column and the cell itself, the default first."""
    if row.get("unit") and meaning("pass_unit", row.get("unit")) is None:
        raise row.error(
            "unit", "invalid-unit", f"{shortened(row.get('unit'))!r} is none of {', '.join(UNITS)}"
        )
    heading = row.table.heading(column)
    remark = remark_of(heading)
    names = {meaning("pass_unit", text) for text in (cell_unit, row.get("unit"), remark)}
    names.add("hour" if column == "room_hours" and names_plain_hours(heading) else _AMOUNT_FIELDS[column])
    names.discard(None)
    if remark and not names:
        if row.answer("unit") not in UNITS:
            detail = f"{remark!r} is neither days nor hours: choose the unit of this column"
            raise row.error(column, "ambiguous-unit", detail, remark).asking("unit", *UNITS)
        names = {row.answer("unit")}
    units = tuple(
        unit for unit, traits in UNITS.items() if names <= ({unit} if traits.per_date else {unit, "hour"})
    )
    if not units:
        raise row.error(column, "units-differ", "the row names two different units for this amount")
    return units


def _may_hold_desk_hours(row: Row, column: str) -> bool:
    """Return whether the question `plain-unit` is about this column. A table has one such column at most."""
    fields = row.table.header.fields
    if "desk_hours" in fields:
        return False
    has_plain_hours = "room_hours" in fields and names_plain_hours(row.table.heading("room_hours"))
    has_unknown_unit = "amount" in fields and remark_of(row.table.heading("amount"))
    return column == ("room_hours" if has_plain_hours and not has_unknown_unit else "amount")


def _invalid_amount(row: Row, column: str) -> LineError:
    detail = f"{shortened(row.get(column))!r} is not a number of whole days, or of hours such as 1.5"
    return row.error(column, "invalid-amount", detail)
