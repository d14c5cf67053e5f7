"""Request bodies for table imports and closed days."""

from __future__ import annotations

from typing import Annotated, Literal

from msgspec import Meta

from deskraft.api.core.bodies import Body, Name
from deskraft.api.spaces.spaces.schemas import ConsentBody

MAX_TABLE_CHARACTERS = 200_000

Table = Annotated[
    str,
    Meta(
        min_length=1,
        max_length=MAX_TABLE_CHARACTERS,
        description="CSV (RFC 4180) with the names of the columns on the first line.",
        examples=["login\nada\n"],
    ),
]
Country = Annotated[str, Meta(pattern="^[A-Z]{2}$", description="ISO 3166-1.", examples=["RU"])]
Region = Annotated[str, Meta(max_length=50, description="ISO 3166-2 without the country.", examples=["BY"])]
Year = Annotated[int, Meta(ge=2000, le=2100)]
Language = Literal["en", "ru"]


class ImportBody(Body, frozen=True, omit_defaults=True):
    """A table of people, seats or bookings."""

    what: Literal["people", "seats", "bookings"]
    csv: Table
    space_id: Annotated[
        Name | None, Meta(description="Whose seats and bookings they are, whatever the table says.")
    ] = None


class ClosuresBody(ConsentBody, frozen=True, omit_defaults=True):
    """Many dates on which a space is closed or has other hours: a table, or the public holidays of a year that are still to come."""

    csv: Table | None = None
    country: Country | None = None
    region: Region = ""
    year: Year | None = None
    language: Annotated[Language, Meta(description="Of the names of holidays.")] = "en"
