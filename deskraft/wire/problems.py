"""Error responses (RFC 9457 problem details) and their parts."""

from typing import Annotated

from msgspec import UNSET, Meta, Struct, UnsetType

from deskraft.wire.bookings import (
    AlternativeView,
    BookingView,
    LackingUnit,
    Left,
    LimitDetails,
    NextStart,
    PersonView,
    RenewsOn,
    ShortageView,
    Until,
)
from deskraft.wire.fields import known
from deskraft.wire.groups import GroupNameView


class FieldErrorView(Struct, frozen=True):
    """An error in one field of the body."""

    pointer: str
    detail: str


class PlacedView(LimitDetails, frozen=True):
    """The result for one item of a refused request: `ok`, or an error code with free alternatives."""

    code: str
    alternatives: list[AlternativeView]
    limit: Annotated[int | None, Meta(description="The policy limit that rejects this item.")] = None


class EndedAssignmentView(Struct, frozen=True):
    """A fixed desk that a change ends or takes time from.

    `first` and `until` are its dates before the change.
    """

    id: str
    seat_id: str
    seat_label: str
    user: PersonView | None
    first: str
    until: str | None


class ZoneMoveView(Struct, frozen=True):
    """Seats that get other rules by moving from one zone to another. A null zone means no zone."""

    seats: Annotated[list[str], Meta(description="The labels of the seats.")]
    zone: str | None
    to: str | None
    rules_of: Annotated[str | None, Meta(description="The zone whose rules the seats get; null: none.")]
    detail: str


class AffectedView(Struct, frozen=True):
    """The bookings that a change to a space or seat affects, as of log entry `index`: their `count`, a `token` that identifies
    the set, and the first `bookings`.

    `count` includes the fixed desks that the change ends (`assignments`) and the `zone_moves`. It leaves out
    `fixed_desks`, which only lose time.
    """

    count: int
    token: str
    index: int
    bookings: list[BookingView]
    assignments: list[EndedAssignmentView] = []
    zone_moves: list[ZoneMoveView] = []
    fixed_desks: list[EndedAssignmentView] = []
    people: Annotated[
        list[PersonView],
        Meta(description="For a change of a space or seat: the owners of the listed bookings."),
    ] = []


class LineView(Struct, frozen=True):
    """An error or warning about one line of an imported table."""

    line: Annotated[int, Meta(description="The line of the file, counted from 1.")]
    code: str
    detail: str
    value: Annotated[str, Meta(description="The value that is wrong or missing.")] = ""
    column: Annotated[
        str,
        Meta(description="The column's heading in the file; `#3` for the third column if it has no heading."),
    ] = ""
    question: Annotated[
        str, Meta(description="If the file can be read in several ways here: the key to send in `answers`.")
    ] = ""
    choices: Annotated[
        list[str], Meta(description="The possible answers. In a warning, the first one has been applied.")
    ] = []
    about: (
        Annotated[
            str, Meta(description="In a question about who a person is: the name and address in the row.")
        ]
        | UnsetType
    ) = UNSET
    samples: (
        Annotated[
            list[str],
            Meta(
                description="In the question `encoding`: the first and last name, as each choice reads them."
            ),
        ]
        | UnsetType
    ) = UNSET


class ColumnView(Struct, frozen=True):
    """A column of a file, counted from 1, and the field that it fills; `field` is empty if it is ignored."""

    number: int
    heading: str
    field: str


class ReadingView(Struct, frozen=True):
    """The format and column mapping with which an imported file was parsed. Fields that do not apply to the format are empty."""

    format: Annotated[str, known("csv", "xlsx")]
    encoding: str
    delimiter: str
    sheet: str
    sheets: list[str]
    header_line: int
    date_order: Annotated[str, Meta(description="`dmy`, `mdy` or `ymd`.")]
    columns: list[ColumnView]
    fields: Annotated[list[str], Meta(description="The fields that a column of this table can be mapped to.")]


class ProblemView(Struct, frozen=True, omit_defaults=True):
    """An error, RFC 9457."""

    type: str
    title: str
    status: int
    detail: str
    errors: list[FieldErrorView] = []
    alternatives: list[AlternativeView] = []
    limit: Annotated[int | None, Meta(description="The limit that the request would exceed.")] = None
    affected: Annotated[AffectedView | None, Meta(description="The bookings that a change would affect.")] = (
        None
    )
    items: list[PlacedView] = []
    lines: Annotated[list[LineView], Meta(description="The first errors in a table.")] = []
    parameter: Annotated[str, Meta(description="The invalid parameter or header.")] = ""
    incident: Annotated[str, Meta(description="The id of the error in the node's log.")] = ""
    until: Until = None
    left: Left = None
    next_start: NextStart = None
    groups: Annotated[
        list[GroupNameView], Meta(description="The groups for which the seat is reserved.")
    ] = []
    newest: Annotated[int | None, Meta(description="The newest index that the node knows.")] = None
    oldest: Annotated[int | None, Meta(description="The oldest index that the node retains.")] = None
    challenge: Annotated[str, Meta(description="The challenge of the required proof of work.")] = ""
    bits: Annotated[
        int, Meta(description="The number of leading zero bits that the hash of the proof of work needs.")
    ] = 0
    ticket: Annotated[
        str, Meta(description="Send this ticket with the second factor to finish the log-in.")
    ] = ""
    reading: Annotated[ReadingView | None, Meta(description="How a refused table was read.")] = None
    contact: Annotated[str, Meta(description="How to reach the front desk, if its staff can help.")] = ""
    unit: LackingUnit = None
    renews_on: RenewsOn = None
    shortage: ShortageView | None = None
    user_id: Annotated[str, Meta(description="The account to which the staff list gives an address.")] = ""
    own_booking_id: Annotated[
        str,
        Meta(
            description="For a new booking: the person's own booking that holds the seat, or with `any` a "
            "matching desk, for some of that time. Only callers who may read that booking get it."
        ),
    ] = ""
