"""Request bodies for table imports and closed days."""

from typing import Annotated, Literal

from msgspec import UNSET, Meta, UnsetType, field

from deskraft.api.auth.scopes import is_staff_list_only
from deskraft.api.auth.tokens import Identity
from deskraft.api.core.problems import ApiError, body_error
from deskraft.api.core.routing.bodies import Body, Name
from deskraft.api.imports.people.person import StaffOptions
from deskraft.api.imports.reader.decoding import is_encoding
from deskraft.api.imports.reader.table import Options
from deskraft.api.imports.reader.times import Order
from deskraft.api.imports.reader.vocabulary import JobWhat
from deskraft.api.spaces.spaces.schemas import ConsentBody, OpenClosed
from deskraft.statemachine.state import State

MAX_FILE_BYTES = 1024 * 1024  # Size of a file that is imported in one request.
MAX_IMPORT_BYTES = 1536 * 1024  # Size of an import request's body, including the base64-encoded file.
MAX_CHUNK_BODY_BYTES = 768 * 1024  # Size of a request body that carries one chunk of an import job's file.
MAX_MAPPED_COLUMNS = 200  # Entries in the `columns` mapping of an import request.
MAX_ANSWERS = 1_000  # Entries in the `answers` mapping of an import request.

Text = Annotated[
    str,
    Meta(
        max_length=MAX_IMPORT_BYTES,
        description="CSV text that is already decoded; instead of `file`.",
        examples=["login\nada\n"],
    ),
]
File = Annotated[
    bytes, Meta(description="A CSV file in any common encoding, or an .xlsx workbook, in base64.")
]
Columns = Annotated[
    dict[Annotated[str, Meta(max_length=200)], Annotated[str, Meta(max_length=50)]],
    Meta(
        max_length=MAX_MAPPED_COLUMNS,
        description="The field for a heading, or for a column number such as `#3`. An empty field leaves the column out.",
    ),
]
Answers = Annotated[
    dict[Annotated[str, Meta(max_length=50)], Annotated[str, Meta(max_length=254)]],
    Meta(
        max_length=MAX_ANSWERS,
        description="Maps the `question` of an error or warning to one of its `choices`.",
        examples=[{"line-5": "floor"}],
    ),
]
DateOrder = Annotated[
    Order | None,
    Meta(
        description="The order of day, month and year in dates such as 03/02/2031, if the file does not show it."
    ),
]
GivenEncoding = Annotated[
    str,
    Meta(
        max_length=30,
        description="The file's encoding, such as `windows-1250`. If omitted and unclear, the import asks.",
    ),
]
Sheet = Annotated[
    str, Meta(max_length=100, description="The sheet of a workbook. Defaults to the best match.")
]
WithHistory = Annotated[
    bool,
    Meta(description="Also import bookings that have already started. No notifications are sent for them."),
]
Paid = Annotated[
    bool,
    Meta(
        description="The bookings are paid for already: they spend no passes, and cancelling them refunds none."
    ),
]
CreateGroups = Annotated[
    bool | None,
    Meta(
        description="Create the missing groups of people. By default: those of the column `team`, not of `groups`."
    ),
]
Sync = Annotated[
    bool,
    Meta(
        description="For people: block those who are missing, if an import created them or a `sync` list named them."
    ),
]
Adopt = Annotated[
    bool,
    Meta(description="`sync` also blocks missing people whom only a list without `sync` has named."),
]
Update = Annotated[bool, Meta(description="For people: if false, existing accounts stay as they are.")]
Hold = Annotated[
    bool,
    Meta(
        description="For people: a doubtful row and the accounts that it may mean stay untouched, and the other rows apply."
    ),
]
OneSpace = Annotated[Name | None, Meta(description="The space to import into, whatever the table says.")]
Country = Annotated[
    str, Meta(pattern="^[A-Z]{2}$", description="The country's ISO 3166-1 code.", examples=["RU"])
]
Region = Annotated[
    str,
    Meta(
        max_length=50,
        description="The region's ISO 3166-2 code, without the country prefix.",
        examples=["BY"],
    ),
]
Year = Annotated[int, Meta(ge=2000, le=2100)]
Language = Literal["en", "ru"]


class ImportBody(Body, frozen=True, omit_defaults=True):
    """A table of people, seats, bookings or fixed desks to import, sent as either `file` or `csv`."""

    what: Literal["people", "seats", "bookings", "assignments"]
    csv: Text | UnsetType = UNSET
    space_id: OneSpace = None
    file: File | None = None
    columns: Columns = field(default_factory=dict)
    date_order: DateOrder = None
    encoding: GivenEncoding = ""
    sheet: Sheet = ""
    answers: Answers = field(default_factory=dict)
    history: WithHistory = False
    paid: Paid = False
    create_groups: CreateGroups = None
    sync: Sync = False
    adopt: Adopt = False
    update: Update = True
    hold: Hold = False


class ImportJobBody(Body, frozen=True, omit_defaults=True):
    """A new import job: the table type and size of its file, and the options for reading it."""

    what: JobWhat
    size: Annotated[int, Meta(ge=1, le=2**53, description="The size of the file, in bytes.")]
    dry_run: Annotated[bool, Meta(description="Stop after the validation; the job can be started then.")] = (
        False
    )
    space_id: OneSpace = None
    columns: Columns = field(default_factory=dict)
    date_order: DateOrder = None
    encoding: GivenEncoding = ""
    sheet: Sheet = ""
    answers: Answers = field(default_factory=dict)
    history: WithHistory = False
    paid: Paid = False
    create_groups: CreateGroups = None
    sync: Sync = False
    adopt: Adopt = False
    update: Update = True
    hold: Hold = False


class BalancesBody(Body, frozen=True, omit_defaults=True):
    """A table of pass balances, sent as either `file` or `csv`. Its columns are `login` or `group`, `amount`, and optionally
    `unit`, `expires_on` and `valid_until`.
    """

    csv: Text | None = None
    file: File | None = None
    columns: Columns = field(default_factory=dict)
    date_order: DateOrder = None
    encoding: GivenEncoding = ""
    sheet: Sheet = ""
    answers: Answers = field(default_factory=dict)


class FilePieceBody(Body, frozen=True):
    """One chunk of an import job's file."""

    offset: Annotated[int, Meta(ge=0, le=2**53, description="The chunk's offset in the file, in bytes.")]
    data: Annotated[bytes, Meta(min_length=1, description="The chunk's content in base64, up to 512 KiB.")]


class ClosuresBody(ConsentBody, frozen=True, omit_defaults=True):
    """Dates on which a space is closed or has special hours, given as a table or as a country's remaining public holidays in a year."""

    csv: Text | None = None
    country: Country | None = None
    region: Region = ""
    year: Year | None = None
    language: Annotated[Language, Meta(description="The language of the holiday names.")] = "en"
    file: File | None = None
    columns: Columns = field(default_factory=dict)
    date_order: DateOrder = None
    encoding: GivenEncoding = ""
    sheet: Sheet = ""
    answers: Answers = field(default_factory=dict)
    open_closed: OpenClosed = False


def source_of(body: ImportBody | BalancesBody | ClosuresBody) -> bytes | str:
    """Return the body's `file` or `csv` content. Raises `ApiError` unless exactly one is set."""
    sources = [source for source in (body.file, body.csv) if isinstance(source, bytes | str)]
    if len(sources) != 1:
        raise body_error("/csv", "give exactly one of `csv` and `file`")
    return sources[0]


def options_of(body: ImportBody | BalancesBody | ImportJobBody | ClosuresBody) -> Options:
    """Return the table-reading options from the request body. Raises `ApiError` for an unknown encoding."""
    if body.encoding and not is_encoding(body.encoding):
        raise body_error("/encoding", "is not a known encoding, such as windows-1251")
    sync = isinstance(body, ImportBody | ImportJobBody) and body.sync
    return Options(body.columns, body.date_order, body.encoding, body.sheet, body.answers, must_be_whole=sync)


def staff_options_of(body: ImportBody | ImportJobBody, identity: Identity, state: State) -> StaffOptions:
    """Return the options for a staff list. Raises `ApiError` if they conflict, or the caller's token may import only people."""
    is_limited = is_staff_list_only(identity.scopes)
    if body.what != "people" and is_limited:
        detail = "The access token needs the scope admin:people."
        raise ApiError("not-in-scope", detail, extra_fields={"scope": "admin:people"})
    options = {"sync": body.sync, "adopt": body.adopt, "update": not body.update, "hold": body.hold}
    used = [name for name, is_set in options.items() if is_set]
    if used and body.what != "people":
        raise body_error(f"/{used[0]}", "applies only to people")
    if not body.update and (body.sync or body.adopt):
        raise body_error("/update", f"cannot be false with `{used[0]}`, which blocks accounts")
    token = state.accounts.tokens.get(identity.session_id)
    return StaffOptions(
        create_groups=body.create_groups,
        sync=body.sync,
        adopt=body.adopt,
        update=body.update,
        hold=body.hold,
        importer_id=identity.user_id,
        is_limited=is_limited,
        maker_id="" if token is None else token.by_user_id,
    )
