"""Filters on a space's custom seat fields, such as `standing`, `screen>=27` or `side=window`.

Each such expression is a condition, with the same syntax in queries and request bodies. Its meaning depends on the space's seat
fields, so it is parsed against the space's rules.
"""

import re
from collections.abc import Iterable
from typing import Annotated

from msgspec import Meta

from deskraft.statemachine.limits import MAX_CONDITIONS
from deskraft.statemachine.spaces.spaces.model import SpaceRules
from deskraft.statemachine.spaces.spaces.seat_fields import Condition, Relation, SeatField, is_of, place_of

FIELD_ID = "[a-z][a-z0-9_-]{0,31}"
MAX_CONDITION_CHARS = 200
_RELATIONS: dict[str, Relation] = {"=": "is", ">=": "at-least", "<=": "at-most"}
_SIGNS = {relation: sign for sign, relation in _RELATIONS.items()}
_CONDITION = re.compile(rf"({FIELD_ID})(?:(=|>=|<=)(.+))?", re.DOTALL)
_NUMBER = re.compile(r"-?[0-9]{1,7}")

ConditionText = Annotated[str, Meta(max_length=MAX_CONDITION_CHARS, examples=["screen>=27"])]
Conditions = Annotated[tuple[ConditionText, ...], Meta(max_length=MAX_CONDITIONS)]


class NoSuchConditionError(Exception):
    """Raised for a condition that is malformed or does not match the space's seat fields. The message gives the reason."""


def conditions_of(rules: SpaceRules | None, asked: Iterable[str]) -> tuple[Condition, ...]:
    """Parse conditions on a space's seat fields, deduplicated and sorted. Raises `NoSuchConditionError`."""
    fields = {} if rules is None else {seat_field.id: seat_field for seat_field in rules.seat_fields}
    conditions = {_condition_of(fields, text) for text in asked}
    return tuple(sorted(conditions, key=place_of))


def _condition_of(fields: dict[str, SeatField], text: str) -> Condition:
    parts = _CONDITION.fullmatch(text)
    if parts is None:
        raise NoSuchConditionError(f"{text!r} is not a condition such as screen>=27")
    name, sign, operand = parts.groups()
    field = fields.get(name)
    if field is None:
        field_ids = ", ".join(fields) or "none"
        raise NoSuchConditionError(f"the seats of the space have no {name!r}; its fields: {field_ids}")
    if field.kind == "flag":
        if sign is not None:
            raise NoSuchConditionError(f"{name!r} takes no value: it is a yes/no field")
        return Condition(name, "is", True)
    if sign is None or (field.kind == "choice" and sign != "="):
        signs = "= and one of its options" if field.kind == "choice" else "=, >= or <= and a number"
        raise NoSuchConditionError(f"{name!r} needs {signs}")
    value = int(operand) if field.kind == "number" and _NUMBER.fullmatch(operand) else operand
    if not is_of(field, value):
        expected = f"one of {', '.join(field.options)}" if field.kind == "choice" else "a whole number"
        raise NoSuchConditionError(f"{name!r} is {expected}")
    return Condition(name, _RELATIONS[sign], value)


def text_of(condition: Condition) -> str:
    """Format a condition in its query syntax, such as `screen>=27`."""
    if condition.value is True:
        return condition.field_id
    return f"{condition.field_id}{_SIGNS[condition.relation]}{condition.value}"
