"""Refusals and failures."""

from __future__ import annotations

from typing import Annotated

from msgspec import Meta, Struct

from deskraft.wire.bookings import AlternativeView, BookingView, Left, NextStart, Until
from deskraft.wire.fields import known
from deskraft.wire.groups import GroupNameView


class FieldErrorView(Struct, frozen=True):
    """What is wrong at one place of the body."""

    pointer: str
    detail: str


class PlacedView(Struct, frozen=True):
    """What would have become of one of several wishes: `ok`, or the code of its refusal, with free places instead."""

    code: str
    alternatives: list[AlternativeView]
    limit: Annotated[int | None, Meta(description="Of the policy that refuses it.")] = None
    left: Left = None
    until: Until = None
    next_start: NextStart = None


class AffectedView(Struct, frozen=True):
    """Accepted bookings that a change of a space or seat touches: how many, the token that names this list of them, and
    the first of them as of the log index.
    """

    count: int
    token: str
    index: int
    bookings: list[BookingView]


class LineView(Struct, frozen=True):
    """What is wrong on one line of a table."""

    line: Annotated[int, Meta(description="Of the file, counted from 1.")]
    code: str
    detail: str
    value: Annotated[str, Meta(description="What stands there, or is missing.")] = ""
    column: Annotated[
        str, Meta(description="Its heading in the file; `#3` for the third column if it has none.")
    ] = ""


class ColumnView(Struct, frozen=True):
    """A column of a file, counted from 1, and the field that it fills; `field` is empty if it is ignored."""

    number: int
    heading: str
    field: str


class ReadingView(Struct, frozen=True):
    """How a file was read. What does not apply to it is empty."""

    format: Annotated[str, known("csv", "xlsx")]
    encoding: str
    delimiter: str
    sheet: str
    sheets: list[str]
    header_line: int
    date_order: Annotated[str, Meta(description="`dmy`, `mdy` or `ymd`.")]
    columns: list[ColumnView]
    fields: Annotated[list[str], Meta(description="All that a column of this table can be mapped to.")]


class ProblemView(Struct, frozen=True, omit_defaults=True):
    """An error, RFC 9457."""

    type: str
    title: str
    status: int
    detail: str
    errors: list[FieldErrorView] = []
    alternatives: list[AlternativeView] = []
    limit: Annotated[
        int | None, Meta(description="The limit of the space's policy that the refusal rests on.")
    ] = None
    affected: Annotated[AffectedView | None, Meta(description="The bookings that a change would touch.")] = (
        None
    )
    items: list[PlacedView] = []
    lines: Annotated[list[LineView], Meta(description="What is wrong in a table, the first of it.")] = []
    parameter: Annotated[str, Meta(description="The parameter or header that is meant.")] = ""
    incident: Annotated[str, Meta(description="Under which name the node has logged what happened.")] = ""
    until: Until = None
    left: Left = None
    next_start: NextStart = None
    groups: Annotated[list[GroupNameView], Meta(description="Whose the seat is, until then.")] = []
    newest: Annotated[int | None, Meta(description="The newest index that the node knows.")] = None
    oldest: Annotated[int | None, Meta(description="The oldest index that the node remembers.")] = None
    challenge: Annotated[str, Meta(description="Of the proof of work that is needed.")] = ""
    bits: Annotated[int, Meta(description="With how many zero bits its hash has to begin.")] = 0
    ticket: Annotated[str, Meta(description="With which a log-in goes on to its second factor.")] = ""
    reading: Annotated[ReadingView | None, Meta(description="How a refused table was read.")] = None
