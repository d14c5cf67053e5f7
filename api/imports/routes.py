"""Imports tables of people, seats, bookings and fixed desks. All rows become one command, which is applied atomically.

As for a single booking, each row's space, seat, user and time are resolved here, and resolved again if a space changes before
the command is applied. Errors include their line and column. `?dry_run=true` runs the state machine's validation
(`statemachine.imports.rules`) and changes nothing.
"""

import asyncio
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from itertools import batched
from typing import cast

from aiohttp import web

from deskraft.api.auth.handlers import MAX_RESOLUTIONS, error_of, execute_resolved, require_admin
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import KINDS, ApiError
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.transport.responses import json_response
from deskraft.api.imports.assignments import plan_assignments
from deskraft.api.imports.bookings import plan_bookings
from deskraft.api.imports.directory import Directory
from deskraft.api.imports.people.person import StaffOptions
from deskraft.api.imports.plans import ROWS_A_TURN, Ledger, Plan, first_lines, unreadable_view
from deskraft.api.imports.reader.errors import LineError, size_advice, too_many_rows
from deskraft.api.imports.reader.opening import open_table
from deskraft.api.imports.reader.sandbox import MAX_WORKBOOK_SECONDS
from deskraft.api.imports.reader.table import Row, Table
from deskraft.api.imports.reader.vocabulary import What
from deskraft.api.imports.review import Entry, Review, fits_one_entry
from deskraft.api.imports.schemas import (
    MAX_FILE_BYTES,
    MAX_IMPORT_BYTES,
    BalancesBody,
    ClosuresBody,
    ImportBody,
    options_of,
    source_of,
    staff_options_of,
)
from deskraft.api.imports.seats import plan_seats
from deskraft.api.spaces.spaces.admin import DRY_RUN
from deskraft.statemachine import gates
from deskraft.statemachine.booking.assignments import importing
from deskraft.statemachine.booking.assignments.model import ImportAssignments
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.rooms.model import ImportedMeeting
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.imports import rules as imports
from deskraft.statemachine.imports.model import (
    ImportBookings,
    ImportCommand,
    Imported,
    ImportPeople,
    ImportSeats,
    NewPerson,
)
from deskraft.statemachine.limits import MAX_IMPORTED, MAX_IMPORTED_UPDATES
from deskraft.statemachine.state import State
from deskraft.wire.problems import LineView, ReadingView
from deskraft.wire.tables import ImportView

BOOKINGS_A_TURN = 50  # The number of import rows resolved before yielding to the event loop.
# Archived bookings that one import request may compare with its history rows. More cause the line error too-much-history.
MAX_ARCHIVED_COMPARED = 20_000


# Reading a workbook waits for a child process, so it stays out of the default pool, which other requests need.
_READERS = ThreadPoolExecutor(thread_name_prefix="table reader")

ROUTES = Routes()


@ROUTES.post(
    "/api/v1/admin/import",
    "Import people, seats, bookings or fixed desks",
    {200: ImportView},
    body=ImportBody,
    max_body_bytes=MAX_IMPORT_BYTES,
    outside_seconds=MAX_WORKBOOK_SECONDS,
    query=(DRY_RUN,),
    problems=("forbidden", "import-refused", "no-room", "rules-changed"),
    example={"what": "people", "csv": "login,groups\nada,founders\n"},
)
async def import_table(context: RequestContext, body: ImportBody) -> web.Response:
    """Imports all rows or none. The response describes how the file was read; a dry run also shows the first rows as they would be stored.

    An import never grants the administrator or staff role. A person is matched to an account by login, employee id or email
    address, unless the row contradicts the account. The account then follows the cells that differ from the last list. People
    who have left are blocked. A token needs the scope `admin:people` for every table but people.

    With `hold`, a doubtful row of a staff list does not refuse the file. It waits, and `held` in the response says why. A row
    that would reopen a blocked account under another name waits even without `hold`.

    A file with more than 1,000 rows or 1 MiB, or one that changes more than 100 accounts, needs an import job.
    Import jobs do not support `assignments`, so split such a file instead.
    """
    await require_admin(context)
    dry_run = context.query.get("dry_run") == "true"
    staff_options = staff_options_of(body, context.identity(), context.services.replica.state)
    try:
        table, rows = await read_table(context, body, body.what)
    except TableRefusedError as refusal:
        if not dry_run:
            raise
        return json_response(unreadable_view(refusal.lines, refusal.reading), context.index)
    if body.what == "people" or (body.history and body.what == "bookings"):
        return await _reviewed(context, body, table, rows, staff_options, dry_run=dry_run)
    now_ms = context.services.replica.now_ms()
    directory = Directory(body.space_id)
    if body.what == "bookings":
        await directory.stored_bookings.load(context.services.replica)
    plans = [_with_questions(await _in_turns(context, body, rows, directory, now_ms), table)]
    if dry_run:
        actions = check_rows(context, plans[0].command)
        return json_response(plans[0].ledger.preview(table, imports.summary(actions), actions), context.index)
    fresh = True

    def command(state: State) -> ImportCommand | ImportAssignments:
        nonlocal fresh
        if not fresh:
            renewed = Directory(body.space_id)
            renewed.stored_bookings = directory.stored_bookings
            plans[0] = _with_questions(_plan(state, body, rows, renewed, now_ms), table)
        fresh = False
        if plans[0].ledger.errors:
            raise TableRefusedError(plans[0].ledger.errors, table.reading())
        return _bounded(plans[0].command, body.what)

    outcome = await execute_resolved(context, body, command, "not-found")
    if not isinstance(outcome.result, Imported):
        raise error_of(context, outcome)
    if outcome.code == "import-refused":
        raise TableRefusedError(plans[0].ledger.refusals(outcome.result), table.reading())
    return json_response(plans[0].ledger.report(table, outcome.result), outcome.index)


async def _reviewed(
    context: RequestContext,
    body: ImportBody,
    table: Table,
    rows: list[Row],
    staff_options: StaffOptions,
    *,
    dry_run: bool,
) -> web.Response:
    """Import people, or past and future bookings, as one command. Bookings are checked against the archive, and checked again if another
    import commits first.
    """
    replica = context.services.replica
    is_people = body.what == "people"
    batches = [list(batch) for batch in batched(rows, ROWS_A_TURN, strict=False)]
    for _ in range(MAX_RESOLUTIONS):
        review = Review(
            replica,
            "people" if is_people else "bookings",
            body.space_id,
            with_history=True,
            paid=body.paid,
            staff_options=staff_options,
        )
        await review.prepare()
        await review.check_rows(table, lambda: batches)
        if not await review.compare_with_archive(MAX_ARCHIVED_COMPARED):
            detail = "the archive has too many bookings of these dates for one request: send the file as an import job"
            review.errors.append(LineView(1, "too-much-history", detail))
        await review.finish()
        # A multi-day row expands into several bookings, which can exceed the limit.
        entries = list(review.entries())
        if len(entries) > MAX_IMPORTED:
            review.errors.append(too_many_rows(1, MAX_IMPORTED, size_advice(body.what)).view())
        elif sum(_is_update(replica.state, entry) for entry in entries) > MAX_IMPORTED_UPDATES:
            detail = f"one request can change at most {MAX_IMPORTED_UPDATES} accounts: send the file as an import job"
            review.errors.append(LineView(1, "too-many-rows", detail, str(MAX_IMPORTED_UPDATES)))
        if dry_run:
            return json_response(review.preview(table, table.reading()), context.index)
        if review.held_despite_errors is not None:
            # The request's idempotency key is not used, because a retry must be refused too.
            doubts = ImportPeople(people=(), held=review.held_despite_errors)
            await context.execute_as_caller(doubts, body, None)
        if review.errors:
            raise TableRefusedError(review.errors, table.reading())
        command, entries = review.command(entries)
        outcome = await context.execute_as_caller(
            _bounded(command, body.what), body, context.idempotency_key()
        )
        if outcome.code not in ("rules-changed", "duplicate-id"):
            break
    result = outcome.result
    if not isinstance(result, Imported):
        raise error_of(context, outcome)
    if result.refused:
        # A retried request gets the original rejection, whose item indexes may not match the current entries.
        lines = [
            LineView(entries[at].line if at < len(entries) else 1, code, KINDS[code].title)
            for at, code in result.refused
        ]
        raise TableRefusedError(lines, table.reading())
    return json_response(
        review.report(table, table.reading(), result.added, result.changed, result.left), outcome.index
    )


def _is_update(state: State, entry: Entry) -> bool:
    """Return whether the entry counts against MAX_IMPORTED_UPDATES."""
    if not isinstance(entry.item, NewPerson) or entry.item.user_id not in state.accounts.users:
        return False
    return entry.action != imports.UNCHANGED or state.version < gates.LISTINGS_UNCOUNTED


def _bounded(command: ImportCommand | ImportAssignments, what: What) -> ImportCommand | ImportAssignments:
    if not fits_one_entry(command):
        raise ApiError(
            "body-too-large", f"There is too much text in the table for one request: {size_advice(what)}."
        )
    return command


class TableRefusedError(ApiError):
    """The `import-refused` error. It lists the invalid lines and, if a header was found, describes how the file was read."""

    def __init__(self, lines: Iterable[LineView], reading: ReadingView | None) -> None:
        self.lines = first_lines(lines)
        self.reading = reading
        super().__init__(
            "import-refused", extra_fields={"lines": self.lines, **({"reading": reading} if reading else {})}
        )


async def read_table(
    context: RequestContext, body: ImportBody | BalancesBody | ClosuresBody, what: What
) -> tuple[Table, list[Row]]:
    """Parse the request's table in a thread, and return the table and its rows. Raises `TableRefusedError`."""
    source = source_of(body)
    options = options_of(body)
    if len(source) > MAX_FILE_BYTES:
        megabytes = str(MAX_FILE_BYTES // 2**20)
        detail = f"one request takes a file of up to {megabytes} MiB: {size_advice(what)}"
        raise TableRefusedError([LineView(1, "file-too-large", detail, megabytes)], None)

    def read() -> tuple[Table, list[Row]]:
        table = None
        try:
            table = open_table(source, what, options)
            table.scan()
            return table, list(table.rows())
        except LineError as error:
            if table is None:
                raise TableRefusedError([error.view()], None) from None
            raise TableRefusedError(table.refusal(error), table.reading()) from None

    with context.waiting_outside():
        return await asyncio.get_running_loop().run_in_executor(_READERS, read)


def check_rows(context: RequestContext, command: ImportCommand | ImportAssignments) -> list[str]:
    """Validate each item of the command against the current state. Return an action or an error code per item."""
    state = context.services.replica.state
    if isinstance(command, ImportSeats):
        return imports.check_seat_rows(state, command)
    if isinstance(command, ImportAssignments):
        return importing.check_rows(
            state, ApplyContext(state.index, context.services.replica.now_ms()), command
        )
    assert isinstance(command, ImportBookings)
    actions = imports.check_booking_rows(
        state, ApplyContext(state.index, context.services.replica.now_ms()), command
    )
    if isinstance(actions, str):
        raise ApiError(actions)
    return actions


def _plan(state: State, body: ImportBody, rows: list[Row], directory: Directory, now_ms: int) -> Plan:
    if body.what == "seats":
        return plan_seats(state, rows, directory)
    if body.what == "assignments":
        return plan_assignments(state, rows, directory, now_ms)
    return plan_bookings(state, rows, directory, now_ms, paid=body.paid)


def _with_questions(plan: Plan, table: Table) -> Plan:
    """Add the questions that depend on all rows of the file."""
    plan.ledger.errors += plan.ledger.second_desks.questions(table)
    return plan


async def _in_turns(
    context: RequestContext, body: ImportBody, rows: list[Row], directory: Directory, now_ms: int
) -> Plan:
    """Build the plan for the whole table. Booking rows are slow to resolve but independent, so they are planned in batches that
    yield to the event loop.
    """
    replica = context.services.replica
    if body.what != "bookings":
        return _plan(replica.state, body, rows, directory, now_ms)
    ledger = Ledger()
    items: list[BookFor] = []
    meetings: list[ImportedMeeting] = []
    paid_ids: list[str] = []
    batches = batched(rows, BOOKINGS_A_TURN, strict=False)
    async for batch in paced(batches, 1 if len(rows) > BOOKINGS_A_TURN else 0):
        part = plan_bookings(replica.state, list(batch), directory, now_ms, paid=body.paid)
        command = cast("ImportBookings", part.command)
        items += command.items
        meetings += command.meetings
        paid_ids += command.paid_ids
        ledger.extend(part.ledger)
        # A multi-day row expands into several bookings, which can exceed the limit.
        if len(items) > MAX_IMPORTED:
            ledger.errors.append(
                too_many_rows(ledger.sent[MAX_IMPORTED].line, MAX_IMPORTED, size_advice(body.what)).view()
            )
            break
    command = ImportBookings(tuple(items), meetings=tuple(meetings), paid=body.paid, paid_ids=tuple(paid_ids))
    return Plan(command, ledger)
