"""Field types shared by several responses."""

from __future__ import annotations

from datetime import datetime
from typing import Annotated

from msgspec import Meta, Struct

Instant = Annotated[datetime, Meta(tz=True, description="RFC 3339 with an offset.")]


OPEN_ENUM = "x-extensible-enum"  # instead of `enum`, from which generators make types that refuse a new word


def known(*words: str) -> Meta:
    """The values of an open enum that this version writes. Readers also accept others, which a later version may write."""
    return Meta(extra_json_schema={OPEN_ENUM: sorted(words)})


Attribute = Annotated[str, known("monitor", "window", "quiet", "accessible")]  # what a seat has


class Named(Struct, frozen=True, kw_only=True):
    """The base of responses that show a person. The field is keyword-only, so it comes after theirs."""

    display_name: Annotated[str | None, Meta(description="Null: show the login.")] = None
