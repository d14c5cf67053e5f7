"""Field types shared by several responses."""

from __future__ import annotations

from datetime import datetime
from typing import Annotated

from msgspec import Meta

Instant = Annotated[datetime, Meta(tz=True, description="RFC 3339 with an offset.")]


OPEN_ENUM = "x-extensible-enum"  # instead of `enum`, from which generators make types that refuse a new word


def known(*words: str) -> Meta:
    """The values of an open enum that this version writes. Readers also accept others, which a later version may write."""
    return Meta(extra_json_schema={OPEN_ENUM: sorted(words)})


Attribute = Annotated[str, known("monitor", "window", "quiet", "accessible")]  # what a seat has
