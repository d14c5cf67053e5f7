"""A tree that describes part of the public interface, and the rules for which changes to it are backward compatible."""

import re
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

from msgspec import Struct

# Matches JSON keys that vary between runs: a date, an id or a node name.
_GENERATED_KEY = re.compile(r"\d{4}-\d\d-\d\d.*|[0-9a-f-]{32,36}|n\d")


class Node(Struct, omit_defaults=True):
    """A route, field, flag, label or key. Later releases must keep its children, and may add only optional ones."""

    children: dict[str, Node] = {}
    # An input's accepted types and `=value` literals; None means any. Later releases may only add to them.
    accepts: list[str] | None = None
    # An output's possible types; None means any. Later releases may only remove types.
    gives: list[str] | None = None
    required: bool = False  # Whether this input is mandatory.
    always: bool = False  # Whether this output is always present.
    fixed: dict[str, str] = {}  # Properties that must never change, such as a default value.
    # `lower` and `upper` are an input's bounds. Later releases may only relax them.
    lower: dict[str, float] = {}
    upper: dict[str, float] = {}
    patterns: list[str] = []  # The patterns that an input must match. Later releases may not add any.


class Break(NamedTuple):
    """A backward-incompatible change: where it is in the public interface, and what changed."""

    place: str
    change: str

    def __str__(self) -> str:
        return f"{self.place}: {self.change}"


def compare(old: Node, new: Node, place: str) -> Iterator[Break]:
    """Yield every incompatible difference between the two trees, prefixing each path with `place`."""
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
    """Return a tree of the keys and types in the JSON samples. Each type is a child node, so a type that disappears counts as removed.

    Nulls are ignored, because they carry no type. Keys that differ between runs are all named `*`.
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
