"""Custom seat fields of a space, such as adjustable height, screen size or side of the room.

A space defines `SeatField`s, its seats have `FieldValue`s for them, and a search has `Condition`s. A seat without a value meets
no condition on that field, so removing a value never makes a seat match.
"""

from itertools import pairwise
from typing import Literal

from deskraft.statemachine.limits import (
    MAX_CONDITIONS,
    MAX_FIELD_NUMBER,
    MAX_FIELD_OPTIONS,
    MAX_ID_CHARS,
    MAX_SEAT_FIELDS,
    MAX_TEXT_CHARS,
)
from deskraft.statemachine.record import Record

FieldKind = Literal["flag", "number", "choice"]
Relation = Literal["is", "at-least", "at-most"]


class SeatField(Record, frozen=True):
    """A custom seat field of a space. `unit` applies to a number, `options` to a choice."""

    id: str
    name: str
    kind: FieldKind
    unit: str = ""
    options: tuple[str, ...] = ()


class FieldValue(Record, frozen=True):
    """A seat's value of a field: True for a flag (False is stored as no value), an integer, or an option."""

    field_id: str
    value: bool | int | str


class Condition(Record, frozen=True):
    """A condition on a seat field. Flags and choices support only `is`."""

    field_id: str
    relation: Relation
    value: bool | int | str


def meets(values: tuple[FieldValue, ...], conditions: tuple[Condition, ...]) -> bool:
    """Return whether a seat's field values meet all conditions. Values and conditions must refer to the fields of the seat's space."""
    values_by_field = {entry.field_id: entry.value for entry in values}
    return all(is_met(values_by_field.get(condition.field_id), condition) for condition in conditions)


def is_met(value: bool | int | str | None, condition: Condition) -> bool:
    """Return whether a field value meets the condition. A `value` of None means that the seat has no value."""
    operand = condition.value
    if condition.relation == "is":
        return value == operand
    if not isinstance(value, int) or not isinstance(operand, int):
        return False
    return value >= operand if condition.relation == "at-least" else value <= operand


def are_fields_valid(fields: tuple[SeatField, ...]) -> bool:
    """Return whether a space's custom field definitions are well formed, have unique ids and are within the limits."""
    return (
        len(fields) <= MAX_SEAT_FIELDS
        and len({field.id for field in fields}) == len(fields)
        and all(_is_field_valid(field) for field in fields)
    )


def _is_field_valid(field: SeatField) -> bool:
    options = field.options
    return (
        0 < len(field.id) <= MAX_ID_CHARS
        and 0 < len(field.name) <= MAX_TEXT_CHARS
        and len(field.unit) <= (MAX_TEXT_CHARS if field.kind == "number" else 0)
        and (0 < len(options) <= MAX_FIELD_OPTIONS if field.kind == "choice" else not options)
        and len(set(options)) == len(options)
        and all(0 < len(option) <= MAX_TEXT_CHARS for option in options)
    )


def is_of(field: SeatField, value: bool | int | str) -> bool:
    """Return whether the value is valid for the field."""
    if field.kind == "flag":
        return value is True
    if field.kind == "number":
        return type(value) is int and abs(value) <= MAX_FIELD_NUMBER
    return value in field.options


def fitting(fields: tuple[SeatField, ...], values: tuple[FieldValue, ...]) -> tuple[FieldValue, ...]:
    """Return the values that are valid for one of these fields."""
    fields_by_id = {field.id: field for field in fields}
    return tuple(
        entry
        for entry in values
        if entry.field_id in fields_by_id and is_of(fields_by_id[entry.field_id], entry.value)
    )


def are_values_valid(fields: tuple[SeatField, ...], values: tuple[FieldValue, ...]) -> bool:
    """Return whether a seat's values are valid for these fields, sorted by field id, and at most one per field."""
    in_order = all(earlier.field_id < later.field_id for earlier, later in pairwise(values))
    return in_order and fitting(fields, values) == values


def are_conditions_valid(fields: tuple[SeatField, ...], conditions: tuple[Condition, ...]) -> bool:
    """Return whether the search conditions are valid for these fields, sorted, and free of duplicates."""
    fields_by_id = {field.id: field for field in fields}
    return (
        len(conditions) <= MAX_CONDITIONS
        and all(place_of(earlier) < place_of(later) for earlier, later in pairwise(conditions))
        and all(
            condition.field_id in fields_by_id
            and is_of(fields_by_id[condition.field_id], condition.value)
            and (condition.relation == "is" or fields_by_id[condition.field_id].kind == "number")
            for condition in conditions
        )
    )


def place_of(condition: Condition) -> tuple[str, str, str]:
    """Return the sort key of a condition. Conditions are sorted so that equal requests give equal records."""
    return condition.field_id, condition.relation, str(condition.value)
