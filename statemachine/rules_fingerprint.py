"""A short fingerprint of this release's rules for each version. Members compare fingerprints before they communicate.

Two builds that differ in a command, an event, a row of the state or a limit may apply the same entry and reach different
states: one returns `ok` where the other returns `malformed`. So a member and its peers must run the same rules.

A released version keeps the fingerprint that it was released with (`released.py`). The newest version's fingerprint may change
until its release.

Types and limits enter the fingerprint automatically (`schemas`). FINGERPRINT_REVISION covers behaviour: until the newest
version is released, **raise it for any change to what `apply` does, however small**, or to behaviour that other members rely
on. `tests/statemachine/test_rules.py` replays a fixed log to catch an omission. After a release, `tests/releases` enforces the
released behaviour.
"""

from functools import cache
from hashlib import blake2b
from typing import Any, get_args

import msgspec.inspect

from deskraft.statemachine import limits
from deskraft.statemachine.protocol import Batch, Command, Envelope, Event
from deskraft.statemachine.released import RELEASED
from deskraft.statemachine.snapshot.codec import Header, Rows, Trailer
from deskraft.statemachine.snapshot.tables import TABLES
from deskraft.statemachine.versions import SINCE, VERSION

FINGERPRINT_REVISION = 53
FINGERPRINT_BYTES = 8

_BOUNDS = ("gt", "ge", "lt", "le", "multiple_of", "min_length", "max_length", "pattern")
# Types of default values whose `repr` is the same in every Python version.
_PLAIN = (int, str, bytes, bool, type(None))


def fingerprints(versions: range, **more: Any) -> tuple[str, ...]:
    """Return each version's fingerprint: the recorded fingerprint if the version is released, otherwise the computed fingerprint."""
    return tuple(RELEASED.get(version) or fingerprint(**more) for version in versions)


@cache
def fingerprint(**more: Any) -> str:
    """Return the hexadecimal fingerprint of the newest rules and the extra types in `more`.

    The result is the same under every version of Python and msgspec.
    """
    text = repr((FINGERPRINT_REVISION, sorted(schemas(VERSION, **more).items())))
    return blake2b(text.encode(), digest_size=FINGERPRINT_BYTES).hexdigest()


def schemas(version: int, **more: Any) -> dict[str, str]:
    """Return a schema description of everything that this version writes to the log and to snapshots, and of the extra types in `more`.

    Commands, events and other union members are keyed by tag; tables and limits are keyed by name.
    """
    unions = {"command": Command, "event": Event, **more}
    union_members = [(name, kind) for name, union in unions.items() for kind in get_args(union) or (union,)]
    tagged = {
        f"{name} {_tag(kind)}".strip(): kind for name, kind in union_members if _is_of(version, kind.__name__)
    }
    tables = [name for name in TABLES if _is_of(version, name)]
    rows = {f"table {name}": TABLES[name].row_type for name in tables}
    kinds = {"batch": Batch, "envelope": Envelope, "header": Header, "rows": Rows, "trailer": Trailer}
    # Tagged types get their own description, so other descriptions refer to them by tag only.
    apart = {kind: _tag(kind) for kind in tagged.values() if _tag(kind)}
    named = {**tagged, **rows, **kinds}
    # Inspect all types in one call, so that shared types are analysed only once.
    described = msgspec.inspect.multi_type_info(named.values())
    descriptions = {
        name: _described(
            info, {other_kind: tag for other_kind, tag in apart.items() if other_kind is not kind}, version
        )
        for (name, kind), info in zip(named.items(), described, strict=True)
    }
    bounds = {f"limit {name}": repr(value) for name, value in vars(limits).items() if name.isupper()}
    return {"tables": " ".join(tables), **descriptions, **bounds}


def _is_of(version: int, name: object) -> bool:
    """Return whether the name was introduced in `version` or earlier, according to `SINCE`."""
    return not isinstance(name, str) or SINCE.get(name, 1) <= version


def _is_word_of(version: int, word: object) -> bool:
    """Return whether a literal value exists in `version`. `SINCE` quotes a literal that is also the name of a table."""
    return _is_of(version, word) and _is_of(version, repr(word))


def _tag(kind: type[msgspec.Struct]) -> str:
    tag = kind.__struct_config__.tag
    return "" if tag is None else str(tag)


def _described(kind: Any, met: dict[type, int | str], version: int) -> str:
    """Describe a type by the properties that affect its encoding, not by its `repr`, which a library update could change.

    `met` holds the structs that are already described, which ends the recursion for self-referential types.
    """
    if isinstance(kind, msgspec.inspect.StructType):
        return _described_struct(kind, met, version)
    parts = [type(kind).__name__]
    parts += [f"{name}={getattr(kind, name)}" for name in _BOUNDS if getattr(kind, name, None) is not None]
    parts += sorted(repr(value) for value in getattr(kind, "values", ()) if _is_word_of(version, value))
    types = [member for member in getattr(kind, "types", ()) if _is_of(version, _name(member))]
    parts += sorted(_described(member, dict(met), version) for member in types)
    inner = [getattr(kind, name, None) for name in ("key_type", "value_type", "item_type")]
    inner += getattr(kind, "item_types", ())
    parts += [_described(inner_type, met, version) for inner_type in inner if inner_type is not None]
    return f"({' '.join(parts)})"


def _name(kind: Any) -> str | None:
    return kind.cls.__name__ if isinstance(kind, msgspec.inspect.StructType) else None


def _described_struct(kind: msgspec.inspect.StructType, met: dict[type, int | str], version: int) -> str:
    if kind.cls in met:
        return f"({met[kind.cls]})"
    met[kind.cls] = sum(isinstance(reference, int) for reference in met.values())
    fields = [
        f"{field.encode_name}{'' if field.required else _default(field.default)}:{_described(field.type, met, version)}"
        for field in kind.fields
        if _is_of(version, f"{kind.cls.__name__}.{field.name}")
    ]
    return f"({kind.tag!r} {kind.array_like} {kind.forbid_unknown_fields} {' '.join(fields)})"


def _default(value: object) -> str:
    return f"={value!r}" if isinstance(value, _PLAIN) else "=…"
