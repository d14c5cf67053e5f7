"""The fingerprint by which a repeated `Idempotency-Key` is recognised as the same request.

It is a keyed hash of method, path and body. The log compares fingerprints byte for byte, and releases write the body differently:

- version 3 on: *canonical*, without the members that have their default value, so it stays the same when a release adds fields;
- versions 1 and 2: *as sent*. Nodes of those releases compute nothing else, so it is written for as long as one may be a member;
- before version 1: *as declared*, in the order of the body's fields and with some defaults filled in.

When the log answers `key-reused`, `matches` tries the stored fingerprint against all three, and the node repeats the command with it.
"""

from __future__ import annotations

import hashlib
import hmac
from collections.abc import Callable, Collection, Iterator
from datetime import datetime
from functools import cache
from itertools import chain, combinations, islice
from typing import Any

import msgspec
from msgspec import NODEFAULT, UNSET, Struct

from deskraft.api.core.routing.bodies import Body

CANONICAL_SINCE = 3  # the version of the rules
MAX_SPELLINGS = 128  # of one body that are tried against a fingerprint stored as sent
MAX_SPELLED_BYTES = 256 * 1024  # of all those together

# The defaults that the release before version 1 filled in, by path.
_FILLED_IN = {
    "/api/v1/auth/login": ("device_token",),
    "/api/v1/me/notifications": ("kinds", "remind_minutes"),
    "/api/v1/bookings": ("slots",),
    "/book": ("space", "slots"),
    "/api/v1/cluster/members/{id}/replace": ("incarnation",),
    "/api/v1/cluster/transfer": ("to",),
}

_encode_sorted = msgspec.json.Encoder(order="sorted").encode
_Field = tuple[type, str]


def fingerprint(key: bytes, method: str, path: str, text: bytes) -> bytes:
    """The keyed hash of a request whose body is written as `text`."""
    return hashlib.blake2b(
        b"\n".join((method.encode(), path.encode(), text)), key=key, digest_size=16
    ).digest()


def text_to_store(body: Body, version: int) -> bytes:
    """The body as a cluster of that version fingerprints it."""
    if version < CANONICAL_SINCE:
        return _encode_sorted(body.sent)
    return _encode_sorted(_canonical(body, body.sent))


def _canonical(body: Body, sent: Any) -> Any:
    """`_written` without defaults. Every write pays for this, so it looks only at what was sent, and at texts and numbers no further."""
    if not isinstance(sent, dict):
        return sent
    members = {}
    for name, json_name, default in _fields(type(body)):
        if json_name in sent and (member := getattr(body, name)) != default and member is not UNSET:
            plain = type(member) is str or type(member) is int
            members[json_name] = (
                sent[json_name] if plain else _written(member, sent[json_name], lambda _: False)
            )
    return members


def matches(stored: bytes, keys: Collection[bytes], method: str, path: str, route: str, body: Body) -> bool:
    """Whether some release made `stored` of this request, under one of the keys. `route` is the path with its placeholders."""
    return any(
        hmac.compare_digest(stored, fingerprint(key, method, path, text))
        for text in _texts(body, route)
        for key in keys
    )


def _texts(body: Body, route: str) -> Iterator[bytes]:
    sent = body.sent
    defaulted: dict[_Field, None] = {}  # the fields that could be spelled out, in order
    canonical = _encode_sorted(_written(body, sent, lambda field: bool(defaulted.setdefault(field))))
    yield canonical
    yield _encode_sorted(sent)
    filled_in = {(type(body), name) for name in _FILLED_IN.get(route, ())}
    yield msgspec.json.encode(_written(body, sent, filled_in.__contains__))
    # The first attempt may have spelled out other defaults than this one: all of them, or few.
    choices = chain([tuple(defaulted)], *(combinations(defaulted, size) for size in range(len(defaulted))))
    for spelled in islice(choices, min(MAX_SPELLINGS, MAX_SPELLED_BYTES // len(canonical))):
        yield _encode_sorted(_written(body, sent, spelled.__contains__, as_sent=True))


def _written(value: Any, sent: Any, spell: Callable[[_Field], bool], *, as_sent: bool = False) -> Any:
    """The JSON that `value` was decoded from, in the order of its fields; a default stands only where `spell` asks for it.

    Instants are written in one way, unless `as_sent`.
    """
    if isinstance(value, Struct) and isinstance(sent, dict):
        members = {}
        for name, json_name, default in _fields(type(value)):
            member = getattr(value, name)
            if member is UNSET:
                continue
            if member == default:
                if spell((type(value), name)):
                    members[json_name] = default
            elif json_name in sent:
                members[json_name] = _written(member, sent[json_name], spell, as_sent=as_sent)
        return members
    if isinstance(value, list | tuple) and isinstance(sent, list):
        return [_written(*pair, spell, as_sent=as_sent) for pair in zip(value, sent, strict=True)]
    return value if isinstance(value, datetime) and not as_sent else sent


@cache
def _fields(kind: type[Struct]) -> tuple[tuple[str, str, Any], ...]:
    """Name, name in JSON and default of each field."""
    return tuple(
        (
            each.name,
            each.encode_name,
            each.default if each.default_factory is NODEFAULT else each.default_factory(),
        )
        for each in msgspec.structs.fields(kind)
    )
