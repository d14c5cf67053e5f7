"""A short fingerprint of this program's rules for each version. Members compare them before they communicate.

Two programs that differ in a command, an event, a row of the state or a limit may each apply the same entry, and come to different states: one
answers `ok` where the others find the command malformed. So a member and its peers must follow the same rules.

A released version keeps the text that it was released with (`released.py`); the newest one is open until then.

Types and limits enter the fingerprint automatically (`schemas`). FINGERPRINT_REVISION covers behaviour: until the newest version is released,
**raise it for any change to what `apply` does, however small**, or to what members rely on in each other.
`tests/statemachine/test_rules.py` replays a fixed log to catch an omission. After a release, `tests/releases` enforces the released behaviour.
"""

from __future__ import annotations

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

FINGERPRINT_REVISION = 19
FINGERPRINT_BYTES = 8

_BOUNDS = ("gt", "ge", "lt", "le", "multiple_of", "min_length", "max_length", "pattern")
_PLAIN = (int, str, bytes, bool, type(None))  # defaults whose text is the same in every Python


def fingerprints(versions: range, **more: Any) -> tuple[str, ...]:
    """The fingerprint of each version: the released one, or the current one for an unreleased version."""
    return tuple(RELEASED.get(version) or fingerprint(**more) for version in versions)


@cache
def fingerprint(**more: Any) -> str:
    """The fingerprint of the newest rules and of the types `more`, in hexadecimal; the same under every version of Python and msgspec."""
    text = repr((FINGERPRINT_REVISION, sorted(schemas(VERSION, **more).items())))
    return blake2b(text.encode(), digest_size=FINGERPRINT_BYTES).hexdigest()


def schemas(version: int, **more: Any) -> dict[str, str]:
    """What that version puts into the log and into snapshots, and the types `more`: each command, event and other record of a union by its tag,
    each table by its name, each limit.
    """
    unions = {"command": Command, "event": Event, **more}
    known = [(name, kind) for name, union in unions.items() for kind in get_args(union) or (union,)]
    tagged = {f"{name} {_tag(kind)}".strip(): kind for name, kind in known if _is_of(version, kind.__name__)}
    tables = [name for name in TABLES if _is_of(version, name)]
    rows = {f"table {name}": TABLES[name].row_type for name in tables}
    kinds = {"batch": Batch, "envelope": Envelope, "header": Header, "rows": Rows, "trailer": Trailer}
    # described separately: their tag will do
    apart = {kind: _tag(kind) for kind in tagged.values() if _tag(kind)}
    named = {**tagged, **rows, **kinds}
    # Together, so that what they share is read once.
    described = msgspec.inspect.multi_type_info(named.values())
    found = {
        name: _described(info, {each: tag for each, tag in apart.items() if each is not kind}, version)
        for (name, kind), info in zip(named.items(), described, strict=True)
    }
    bounds = {f"limit {name}": repr(value) for name, value in vars(limits).items() if name.isupper()}
    return {"tables": " ".join(tables), **found, **bounds}


def _is_of(version: int, name: object) -> bool:
    """Whether something came with that version, or with one before."""
    return not isinstance(name, str) or SINCE.get(name, 1) <= version


def _is_word_of(version: int, word: object) -> bool:
    """The same for a word, which stands in quotes where a table has its name."""
    return _is_of(version, word) and _is_of(version, repr(word))


def _tag(kind: type[msgspec.Struct]) -> str:
    tag = kind.__struct_config__.tag
    return "" if tag is None else str(tag)


def _described(kind: Any, met: dict[type, int | str], version: int) -> str:
    """Built from what matters to the bytes, not from a `repr` that others may change; `met` ends what contains itself."""
    if isinstance(kind, msgspec.inspect.StructType):
        return _described_struct(kind, met, version)
    parts = [type(kind).__name__]
    parts += [f"{name}={getattr(kind, name)}" for name in _BOUNDS if getattr(kind, name, None) is not None]
    parts += sorted(repr(value) for value in getattr(kind, "values", ()) if _is_word_of(version, value))
    types = [one for one in getattr(kind, "types", ()) if _is_of(version, _name(one))]
    parts += sorted(_described(one, dict(met), version) for one in types)
    inner = [getattr(kind, name, None) for name in ("key_type", "value_type", "item_type")]
    inner += getattr(kind, "item_types", ())
    parts += [_described(one, met, version) for one in inner if one is not None]
    return f"({' '.join(parts)})"


def _name(kind: Any) -> str | None:
    return kind.cls.__name__ if isinstance(kind, msgspec.inspect.StructType) else None


def _described_struct(kind: msgspec.inspect.StructType, met: dict[type, int | str], version: int) -> str:
    if kind.cls in met:
        return f"({met[kind.cls]})"
    met[kind.cls] = sum(isinstance(each, int) for each in met.values())
    fields = [
        f"{field.encode_name}{'' if field.required else _default(field.default)}:{_described(field.type, met, version)}"
        for field in kind.fields
        if _is_of(version, f"{kind.cls.__name__}.{field.name}")
    ]
    return f"({kind.tag!r} {kind.array_like} {kind.forbid_unknown_fields} {' '.join(fields)})"


def _default(value: object) -> str:
    return f"={value!r}" if isinstance(value, _PLAIN) else "=…"
