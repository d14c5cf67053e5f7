"""Response types for table imports and public holidays."""

from typing import Annotated

from msgspec import Meta, Struct

from deskraft.wire.fields import known
from deskraft.wire.problems import LineView, ReadingView

KEEP_BOTH = "both"  # The answer that lets a member keep a stored desk beside an imported one.
# The reason, warning and question of rows whose booking or fixed desk was cancelled, moved or ended.
CHANGED_SINCE = "changed-since"
IMPORT_AGAIN = "again"  # The answer that imports those rows all the same.
LOWER_SOLD = "lower"  # The answer that lets a row take away passes that were sold.


class RowView(Struct, frozen=True):
    """One row of an import, by field: the values as they would be stored or, for a skipped row, as they are in the file."""

    line: Annotated[int, Meta(description="0 for a person who is blocked for being missing from the list.")]
    action: Annotated[str, known("added", "changed", "unchanged", "skipped", "left")]
    values: dict[str, str]
    reason: Annotated[
        str,
        Meta(
            description="Why the row has no effect: `past`, `total`, `repeated`, `other-space`, `guest`, `system`, `leaver`, `held`, "
            "`same-name`, `changed-since`, `struck-out`, or a booking's status."
        ),
    ] = ""
    before: Annotated[dict[str, str], Meta(description="The present values of the fields that change.")] = {}


class ImportView(Struct, frozen=True):
    """The result of an import or of its dry run."""

    dry_run: bool
    rows: int
    added: int
    changed: int
    unchanged: Annotated[int, Meta(description="Rows that are already stored.")]
    skipped: Annotated[
        int,
        Meta(
            description="Rows that are skipped, such as totals, and bookings that have started or were cancelled."
        ),
    ]
    as_guests: Annotated[int, Meta(description="Bookings of people without an account, under their name.")]
    lines: Annotated[
        list[LineView],
        Meta(description="The first errors, by line. If there are any, nothing is imported."),
    ]
    reading: ReadingView | None = None
    preview: Annotated[
        list[RowView],
        Meta(
            description="The first rows of each action, and the last row; after an import, only skipped ones and leavers."
        ),
    ] = []
    warnings: Annotated[list[LineView], Meta(description="Content of the file that is not imported.")] = []
    new_groups: Annotated[
        list[str], Meta(description="The names of the groups that the import creates.")
    ] = []
    left: Annotated[
        int, Meta(description="Existing accounts that are blocked, because their people have left.")
    ] = 0
    skipped_by_reason: Annotated[
        dict[str, int],
        Meta(description="The number of skipped rows for each `reason`."),
    ] = {}
    held: Annotated[
        list[LineView],
        Meta(
            description="The first questions and errors of a staff list's rows that wait. `skipped_by_reason` counts these rows."
        ),
    ] = []
    ending_bookings: Annotated[
        int,
        Meta(
            description="Desk bookings after the last days that this list sets. They are cancelled seven days after the block."
        ),
    ] = 0
    ending_fixed_desks: Annotated[int, Meta(description="Fixed desks that end likewise.")] = 0
    emails_paused: Annotated[
        int,
        Meta(
            description="People whose emails pause, or stay paused on their return, until they prove an address."
        ),
    ] = 0


class ImportJobView(Struct, frozen=True):
    """The import job of a large file.

    A dry run pauses at `checked`. Other jobs end as `done`, `refused` (nothing was imported; see `result.lines`) or `stopped`
    (some rows may have been imported; send the file again).
    """

    id: str
    status: Annotated[
        str, known("receiving", "reading", "checking", "checked", "importing", "done", "refused", "stopped")
    ]
    done: Annotated[int, Meta(description="Progress of this step: bytes while receiving, then rows.")]
    total: Annotated[int, Meta(description="The total for this step; 0 while it is unknown.")]
    result: ImportView | None = None
    error_code: Annotated[str, Meta(description="The problem code that says why the job has stopped.")] = ""
    error: str = ""


class CountryView(Struct, frozen=True):
    """A country (ISO 3166) with holiday data. `regions` is filled only if the request named this country."""

    code: str
    regions: list[str]


class RegionView(Struct, frozen=True):
    """A region of a country. `name` is usually in the local language."""

    code: str
    name: str


class HolidayView(Struct, frozen=True):
    """A public holiday."""

    date: str
    name: str


class HolidaysView(Struct, frozen=True):
    """A country's holidays in one year or, if no country was requested, the list of supported countries.

    `working_days` are weekend days that are worked in exchange for a day off. `warning` says what may be
    missing: the holidays of a region, or the days off that the country moves by decree.
    """

    countries: list[CountryView]
    days: list[HolidayView]
    working_days: list[HolidayView] = []
    warning: str = ""
    regions: Annotated[
        list[RegionView],
        Meta(description="The country's regions. Empty if all have just the nationwide holidays that year."),
    ] = []
    moved_days_unknown: Annotated[
        bool, Meta(description="The country moves days off by decree, and none are known for that year.")
    ] = False
