"""Custom seat fields of a space, such as adjustable height, screen size or side of the room.

A space has `SeatField`s, its seats have `FieldValue`s of them, and a search has `Condition`s. A seat without a value
meets no condition on that field, so a value that is removed never makes a seat fit.
"""

from __future__ import annotations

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
    """Whether a seat with these values has all that is asked for. Both are of fields of its space."""
    known = {each.field_id: each.value for each in values}
    return all(is_met(known.get(each.field_id), each) for each in conditions)


def is_met(value: bool | int | str | None, condition: Condition) -> bool:
    """Whether a value of the condition's field meets it; None is no value."""
    wanted = condition.value
    if condition.relation == "is":
        return value == wanted
    if not isinstance(value, int) or not isinstance(wanted, int):
        return False
    return value >= wanted if condition.relation == "at-least" else value <= wanted


def are_fields_valid(fields: tuple[SeatField, ...]) -> bool:
    """Whether these can be the fields of a space."""
    return (
        len(fields) <= MAX_SEAT_FIELDS
        and len({each.id for each in fields}) == len(fields)
        and all(_is_field_valid(each) for each in fields)
    )


def _is_field_valid(field: SeatField) -> bool:
    options = field.options
    return (
        0 < len(field.id) <= MAX_ID_CHARS
        and 0 < len(field.name) <= MAX_TEXT_CHARS
        and len(field.unit) <= (MAX_TEXT_CHARS if field.kind == "number" else 0)
        and (0 < len(options) <= MAX_FIELD_OPTIONS if field.kind == "choice" else not options)
        and len(set(options)) == len(options)
        and all(0 < len(each) <= MAX_TEXT_CHARS for each in options)
    )


def is_of(field: SeatField, value: bool | int | str) -> bool:
    """Whether a field can have this value."""
    if field.kind == "flag":
        return value is True
    if field.kind == "number":
        return type(value) is int and abs(value) <= MAX_FIELD_NUMBER
    return value in field.options


def fitting(fields: tuple[SeatField, ...], values: tuple[FieldValue, ...]) -> tuple[FieldValue, ...]:
    """Those of the values that the fields can have."""
    known = {each.id: each for each in fields}
    return tuple(
        each for each in values if each.field_id in known and is_of(known[each.field_id], each.value)
    )


def are_values_valid(fields: tuple[SeatField, ...], values: tuple[FieldValue, ...]) -> bool:
    """Whether a seat can have these: one at most of each field, in the order of their ids."""
    in_order = all(one.field_id < other.field_id for one, other in pairwise(values))
    return in_order and fitting(fields, values) == values


def are_conditions_valid(fields: tuple[SeatField, ...], conditions: tuple[Condition, ...]) -> bool:
    """Whether these can be asked of the seats of a space with these fields. They come in order, none twice."""
    known = {each.id: each for each in fields}
    return (
        len(conditions) <= MAX_CONDITIONS
        and all(place_of(one) < place_of(other) for one, other in pairwise(conditions))
        and all(
            each.field_id in known
            and is_of(known[each.field_id], each.value)
            and (each.relation == "is" or known[each.field_id].kind == "number")
            for each in conditions
        )
    )


def place_of(condition: Condition) -> tuple[str, str, str]:
    """The sort key of a condition, so that equal requests give equal records."""
    return condition.field_id, condition.relation, str(condition.value)
