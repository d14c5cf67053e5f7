"""Field types shared by several responses."""

from datetime import datetime
from typing import Annotated

from msgspec import Meta, Struct

Instant = Annotated[datetime, Meta(tz=True, description="A timestamp in RFC 3339 format, with an offset.")]


# Used instead of `enum`, from which code generators create types that reject new values.
OPEN_ENUM = "x-extensible-enum"


def known(*words: str) -> Meta:
    """Return schema metadata that lists the values of an open enum in this release. Decoders also accept values that later releases add."""
    return Meta(extra_json_schema={OPEN_ENUM: sorted(words)})


Attribute = Annotated[str, known("monitor", "window", "quiet", "accessible")]  # A built-in feature of a seat.


class Named(Struct, frozen=True, kw_only=True):
    """Base class of responses that describe a person. `display_name` is keyword-only, so it comes after the subclass's fields."""

    display_name: Annotated[
        str | None, Meta(description="The name that people see. If null, show the login.")
    ] = None
