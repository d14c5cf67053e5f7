"""Finds the nested records and the `Literal` values of a record type from its annotations, for `versions.py`."""

from collections.abc import Iterator
from functools import cache
from itertools import repeat
from types import UnionType
from typing import Any, Literal, Union, get_args, get_origin, get_type_hints

from msgspec import Struct


@cache
def annotations_of(kind: type) -> dict[str, Any]:
    """Return the annotation of each field of a record type or a named tuple."""
    return get_type_hints(kind)


def record_types(kind: type[Struct]) -> Iterator[type[Struct]]:
    """Yield the record type and every record type that is nested in it."""
    pending_types: list[Any] = [kind]
    visited = set()
    while pending_types:
        current = pending_types.pop()
        if not _is_subclass(current, Struct):
            pending_types += _parts_of(current)
        elif current not in visited:
            visited.add(current)
            yield current
            pending_types += annotations_of(current).values()


def allowed_literals(annotation: Any) -> Iterator[str]:
    """Yield the literal values that an annotation allows, except those inside nested records."""
    if get_origin(annotation) is Literal:
        yield from get_args(annotation)
    else:
        for part in _parts_of(annotation):
            yield from allowed_literals(part)


def literals_in(value: Any, annotation: Any) -> Iterator[str]:
    """Yield the literal values that a field holds, except those inside nested records. Free text never counts, whatever it says."""
    origin, parts = get_origin(annotation), _parts_of(annotation)
    if origin is Literal:
        if value in parts:
            yield value
    elif origin in (Union, UnionType):
        for member in parts:
            yield from literals_in(value, member)
    elif isinstance(value, tuple):
        item_types = repeat(parts[0]) if ... in parts else parts
        for item, item_type in zip(value, item_types, strict=False):
            yield from literals_in(item, item_type)


def _parts_of(annotation: Any) -> tuple[Any, ...]:
    """Return the members of a union, the values of a `Literal`, or the item types of a tuple or a named tuple."""
    if _is_subclass(annotation, tuple):
        return tuple(annotations_of(annotation).values())
    return get_args(annotation)


def _is_subclass(annotation: Any, base: type) -> bool:
    return isinstance(annotation, type) and issubclass(annotation, base)
