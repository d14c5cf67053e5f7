"""A tree that describes part of a public surface, and the rules by which a later tree may differ from it."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

from msgspec import Struct

_GENERATED_KEY = re.compile(r"\d{4}-\d\d-\d\d.*|[0-9a-f-]{32,36}|n\d")  # a date, an id or a member


class Node(Struct, omit_defaults=True):
    """A route, field, flag, label or key. Its children must stay; others may be added unless they are required."""

    children: dict[str, Node] = {}
    accepts: list[str] | None = None  # types and `=word`s of an input; may only grow. None: anything
    gives: list[str] | None = None  # types of an output; may only shrink. None: anything
    required: bool = False  # an input that must be given
    always: bool = False  # an output that is always present
    fixed: dict[str, str] = {}  # such as a default; may not change
    lower: dict[str, float] = {}  # bounds of an input; may only widen
    upper: dict[str, float] = {}
    patterns: list[str] = []  # that an input must match; none may be added


class Break(NamedTuple):
    """Something that a program written against a release can no longer rely on."""

    place: str
    change: str

    def __str__(self) -> str:
        return f"{self.place}: {self.change}"


def compare(old: Node, new: Node, place: str) -> Iterator[Break]:
    """Every incompatible difference at and below `place`."""
    for change in _changes(old, new):
        yield Break(place, change)
    for name, child in old.children.items():
        if name in new.children:
            yield from compare(child, new.children[name], f"{place} {name}")
        else:
            yield Break(f"{place} {name}", "removed")
    for name, child in new.children.items():
        if child.required and name not in old.children:
            yield Break(f"{place} {name}", "newly required")


def _changes(old: Node, new: Node) -> Iterator[str]:
    if new.required and not old.required:
        yield "newly required"
    if old.always and not new.always:
        yield "may be absent"
    if new.accepts is not None:
        for kind in ["anything"] if old.accepts is None else old.accepts:
            if not _covers(new.accepts, kind):
                yield f"no longer accepts {kind.removeprefix('=')}"
    if old.gives is not None:
        for kind in ["anything"] if new.gives is None else new.gives:
            if not _covers(old.gives, kind):
                yield f"may be {kind}"
    for name, value in old.fixed.items():
        if new.fixed.get(name) != value:
            yield f"{name} changed from {value} to {new.fixed.get(name)}"
    for name, bound in new.lower.items():
        if name not in old.lower or bound > old.lower[name]:
            yield f"{name} raised from {old.lower.get(name)} to {bound}"
    for name, bound in new.upper.items():
        if name not in old.upper or bound < old.upper[name]:
            yield f"{name} lowered from {old.upper.get(name)} to {bound}"
    for pattern in new.patterns:
        if pattern not in old.patterns:
            yield f"must match {pattern}"


def _covers(kinds: list[str], kind: str) -> bool:
    wider = "string" if kind.startswith("=") else "number" if kind == "integer" else kind
    return kind in kinds or wider in kinds


def shape(samples: Iterable[Any]) -> Node:
    """The keys and types seen in JSON values. Each type is a child, so one that is no longer seen counts as removed.

    Null says nothing about a type, and is left out. Keys that differ from run to run are all called `*`.
    """
    node = Node()
    members: dict[str, list[Any]] = {}
    for sample in samples:
        if isinstance(sample, dict):
            for key, value in sample.items():
                members.setdefault("*" if _GENERATED_KEY.fullmatch(key) else f".{key}", []).append(value)
        elif isinstance(sample, list):
            node.children["(array)"] = Node()
            for item in sample:
                members.setdefault("[]", []).append(item)
        elif sample is not None:
            kind = {str: "string", bool: "boolean"}.get(type(sample), "number")
            node.children[f"({kind})"] = Node()
    node.children.update({key: shape(values) for key, values in members.items()})
    return node
