"""Imports tables of people, seats and bookings. The rows become one command, applied atomically.

Each row's space, seat, user and instant are resolved here, and again if a space changes meanwhile, as for a single booking. Errors carry
their line number. `?dry_run=true` runs the state machine's validation (`statemachine.spaces.imports.rules`) and changes nothing.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Callable, Sequence
from datetime import datetime
from typing import NamedTuple, cast, get_args

import msgspec
from aiohttp import web
from msgspec.structs import replace

from deskraft.api.auth.handlers import execute_resolved, refusal_of, require_admin
from deskraft.api.auth.login_names import canonical_login
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.local_time import FIRST_YEAR, LAST_YEAR, cell_of_instant, cell_of_local, grid_for
from deskraft.api.core.pacing import paced
from deskraft.api.core.problems import KINDS, Refusal
from deskraft.api.core.responses import json_answer
from deskraft.api.core.routes import Routes
from deskraft.api.core.serializers import Status
from deskraft.api.core.uuid7 import uuid7
from deskraft.api.spaces.imports.foreign_tables import LineError, Row, moment_of, read_table
from deskraft.api.spaces.imports.schemas import ImportBody
from deskraft.api.spaces.spaces.admin import DRY_RUN
from deskraft.api.spaces.spaces.schemas import MAX_TITLE_CHARACTERS
from deskraft.api.spaces.spaces.seat_fields import NoSuchConditionError, conditions_of
from deskraft.node.raft.proposals import MAX_COMMAND_BYTES
from deskraft.statemachine.booking.bookings.model import BookSeat
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.limits import MAX_BOOKING_SLOTS, MAX_GUEST_CHARS, MAX_NOTE_CHARS, MAX_PLACE
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.imports import rules as imports
from deskraft.statemachine.spaces.imports.model import (
    ImportBookings,
    Imported,
    ImportPeople,
    ImportSeats,
    NewPerson,
    SeatsOfSpace,
)
from deskraft.statemachine.spaces.spaces.model import Attribute, SeatDetails, Space
from deskraft.statemachine.spaces.spaces.rules import FULL_TURN
from deskraft.statemachine.spaces.spaces.seat_fields import FieldValue
from deskraft.statemachine.state import State
from deskraft.wire.problems import LineView
from deskraft.wire.tables import ImportView

MAX_LINES_SHOWN = 100
BOOKINGS_A_TURN = 100  # rows of an import that are resolved in one turn of the event loop
MAX_IMPORT_BYTES = 512 * 1024  # of a body: 200,000 characters, most of them of two bytes
_ENVELOPE_BYTES = 1024  # overhead of a command's envelope
_SEAT_ID = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,31}")
_LIST = re.compile(r"[,;]")

_ids_by_label: dict[str, tuple[Space, dict[str, str]]] = {}  # by space, for as long as it is unchanged

Work = ImportPeople | ImportSeats | ImportBookings


class Made(NamedTuple):
    """The command built from a table. `lines` are those of the rows in the command, in its order."""

    command: Work
    lines: list[int]
    wrong: list[LineView]
    skipped: int = 0
    as_guests: int = 0


Find = Callable[[State, slice], Made]  # what these rows of a table come to in a state


CALLS = Routes()


@CALLS.post(
    "/api/v1/admin/import",
    "Import people, seats or bookings",
    {200: ImportView},
    body=ImportBody,
    max_body_bytes=MAX_IMPORT_BYTES,
    query=(DRY_RUN,),
    problems=("forbidden", "import-refused", "no-room", "rules-changed"),
    example={"what": "people", "csv": "login,groups\nada,founders\n"},
)
async def import_table(context: RequestContext, body: ImportBody) -> web.Response:
    await require_admin(context)
    dry_run = context.query.get("dry_run") == "true"
    try:
        find, rows = await asyncio.to_thread(_maker, body, context.services.replica.now_ms())
    except LineError as error:
        if dry_run:
            return json_answer(ImportView(True, 0, 0, 0, 0, 0, 0, [_error_view(error)]), context.index)
        raise _refused([_error_view(error)]) from None
    prepared = [await _in_turns(context, body, find, rows)]
    last: list[Made] = []

    def work(state: State) -> Work:
        last[:] = [prepared.pop() if prepared else find(state, slice(None))]
        if last[0].wrong:
            raise _refused(last[0].wrong)
        if len(msgspec.msgpack.encode(last[0].command)) > MAX_COMMAND_BYTES - _ENVELOPE_BYTES:
            raise Refusal("body-too-large", "There is too much text in the table for one import.")
        return last[0].command

    if dry_run:
        return json_answer(_judged(context, prepared[0], rows), context.index)
    outcome = await execute_resolved(context, body, work, "not-found")
    found = outcome.result
    if outcome.code == "import-refused" and isinstance(found, Imported):
        raise _refused(_lines_of(found, last[0].lines))
    if not isinstance(found, Imported):
        raise refusal_of(context, outcome)
    view = ImportView(
        False, rows, found.added, found.changed, found.unchanged, last[0].skipped, last[0].as_guests, []
    )  # fmt: skip
    return json_answer(view, outcome.index)


async def _in_turns(context: RequestContext, body: ImportBody, find: Find, rows: int) -> Made:
    """The command of the whole table. Bookings are costly to resolve and independent of each other, so they share the event loop."""
    replica = context.services.replica
    if body.what != "bookings":
        return find(replica.state, slice(None))
    parts = [
        find(replica.state, slice(first, first + BOOKINGS_A_TURN))
        async for first in paced(range(0, rows, BOOKINGS_A_TURN), 1 if rows > BOOKINGS_A_TURN else 0)
    ]
    return Made(
        ImportBookings(tuple(item for part in parts for item in cast("ImportBookings", part.command).items)),
        [line for part in parts for line in part.lines],
        [error for part in parts for error in part.wrong],
        sum(part.skipped for part in parts),
        sum(part.as_guests for part in parts),
    )


def _judged(context: RequestContext, made: Made, rows: int) -> ImportView:
    state, command = context.services.replica.state, made.command
    now = ApplyContext(state.index, context.services.replica.now_ms())
    words: list[str] | str
    if isinstance(command, ImportPeople):
        words = imports.judge_people(state, command)
    elif isinstance(command, ImportSeats):
        words = imports.judge_seats(state, command)
    else:
        words = imports.judge_bookings(state, now, command)
    if isinstance(words, str):
        raise Refusal(words)
    found = imports.summary(words)
    wrong = sorted([*made.wrong, *_lines_of(found, made.lines)], key=lambda each: each.line)
    return ImportView(
        True, rows, found.added, found.changed, found.unchanged, made.skipped, made.as_guests, wrong[:MAX_LINES_SHOWN]
    )  # fmt: skip


def _lines_of(found: Imported, lines: list[int]) -> list[LineView]:
    return [LineView(lines[number], code, KINDS[code].title) for number, code in found.refused]


def _refused(lines: Sequence[LineView]) -> Refusal:
    return Refusal("import-refused", members={"lines": list(lines[:MAX_LINES_SHOWN])})


# --- from rows to commands --------------------------------------------------------------------------------------


def _maker(body: ImportBody, now_ms: int) -> tuple[Find, int]:
    """How to find in a state what a table comes to, and how many rows it has. Takes some tenths of a second. Raises LineError."""
    rows = read_table(body.csv, body.what)
    if body.what == "people":
        return (lambda state, part: _people(state, rows[part], now_ms)), len(rows)
    if body.what == "seats":
        return (lambda state, part: _seats(state, rows[part], body.space_id)), len(rows)
    times = [
        (moment_of(row.get("starts"), row.get("created")), moment_of(row.get("ends"), row.get("created")))
        for row in rows
    ]
    return (lambda state, part: _bookings(state, rows[part], times[part], body.space_id, now_ms)), len(rows)


def _people(state: State, rows: list[Row], now_ms: int) -> Made:
    groups = {
        name.casefold(): each.id for each in state.accounts.groups.values() for name in (each.name, each.id)
    }
    people: list[NewPerson] = []
    lines: list[int] = []
    wrong: list[LineView] = []
    for row in rows:
        try:
            people.append(_person(row, groups, now_ms))
            lines.append(row.line)
        except LineError as error:
            wrong.append(_error_view(error))
    return Made(ImportPeople(tuple(people)), lines, wrong)


def _person(row: Row, groups: dict[str, str], now_ms: int) -> NewPerson:
    try:
        login, login_key = canonical_login(row.get("login"))
    except Refusal as refusal:
        raise LineError(row.line, refusal.code, refusal.detail, row.get("login")) from None
    named = [each.strip() for each in _LIST.split(row.get("groups")) if each.strip()]
    unknown = [each for each in named if each.casefold() not in groups]
    if unknown:
        raise LineError(row.line, "unknown-group", f"there is no group {unknown[0]}", unknown[0])
    mine = tuple(sorted({groups[each.casefold()] for each in named}))
    return NewPerson(uuid7(now_ms), login, login_key, mine)


def _seats(state: State, rows: list[Row], space_id: str | None) -> Made:
    wrong: list[LineView] = []
    found: dict[str, dict[str, tuple[int, SeatDetails]]] = {}
    for row in rows:
        try:
            space = _space_of(state, row, space_id)
            details = _details(state, space, row)
        except LineError as error:
            wrong.append(_error_view(error))
            continue
        line, _ = found.setdefault(space.id, {}).setdefault(details.seat_id, (row.line, details))
        if line != row.line:
            wrong.append(
                LineView(
                    row.line,
                    "seat-exists",
                    f"{details.seat_id} stands on line {line} already",
                    details.seat_id,
                )
            )
    spaces = tuple(
        SeatsOfSpace(each, state.spaces.by_id[each].revision, tuple(details for _, details in seats.values()))
        for each, seats in found.items()
    )
    return Made(ImportSeats(spaces), [line for seats in found.values() for line, _ in seats.values()], wrong)


def _details(state: State, space: Space, row: Row) -> SeatDetails:
    """The seat that a row describes; fields missing from the table are unchanged."""
    name = row.get("seat")
    seat_id = _seat_id(state, space, name) or "-".join(re.findall(r"[A-Za-z0-9._]+", name))[:32].strip("-._")
    if not _SEAT_ID.fullmatch(seat_id):
        raise LineError(
            row.line,
            "unknown-seat",
            f"{name!r} has no Latin letters or digits to make an id of: add a column seat_id",
        )
    label = row.get("label") or name
    details = state.spaces.details_of(space.id, seat_id)
    if details is None:
        known = state.spaces.labels_of(space).get(seat_id, label)
        details = SeatDetails(space.id, seat_id, known)
    if len(max(label, row.get("zone"), row.get("floor"), key=len)) > MAX_TITLE_CHARACTERS:
        raise LineError(row.line, "invalid-body", f"a name may have {MAX_TITLE_CHARACTERS} characters")
    given: dict[str, object] = {each: row.get(each) for each in ("zone", "floor") if each in row.cells}
    if row.get("label"):
        given["label"] = label
    if state.occupancy.seat(space.id, seat_id) is None:  # an import takes no seat away
        given["retired"] = row.get("retired").casefold() in ("yes", "true")
    if "fields" in row.cells:
        given["values"] = _values(state, space, row)
    if "attributes" in row.cells:
        words = sorted(set(re.split(r"[\s,;]+", row.get("attributes").casefold())) - {""})
        if not set(words) <= set(get_args(Attribute)):
            raise LineError(row.line, "invalid-body", "attributes are " + ", ".join(get_args(Attribute)))
        given["attributes"] = tuple(words)
    for axis, most, empty in (("x", MAX_PLACE, None), ("y", MAX_PLACE, None), ("turn", FULL_TURN - 1, 0)):
        if axis in row.cells:
            text = row.get(axis)
            if text and not (text.isascii() and text.isdigit() and len(text) < 10 and int(text) <= most):
                raise LineError(row.line, "invalid-body", f"{axis} is a whole number up to {most}")
            given[axis] = int(text) if text else empty
    changed: SeatDetails = replace(details, **given)
    return changed


def _values(state: State, space: Space, row: Row) -> tuple[FieldValue, ...]:
    """The own fields of a seat, written as `standing,screen=27`."""
    texts = filter(None, map(str.strip, row.get("fields").split(",")))
    try:
        found = conditions_of(state.spaces.rules.get(space.id), texts)
    except NoSuchConditionError as error:
        raise LineError(row.line, "invalid-body", str(error)) from None
    if len({each.field_id for each in found if each.relation == "is"}) < len(found):
        raise LineError(row.line, "invalid-body", "a field has one value, as in screen=27")
    return tuple(FieldValue(each.field_id, each.value) for each in found)


def _bookings(
    state: State,
    rows: list[Row],
    times: list[tuple[datetime | None, datetime | None]],
    space_id: str | None,
    now_ms: int,
) -> Made:
    items: list[BookFor] = []
    lines: list[int] = []
    wrong: list[LineView] = []
    skipped = 0
    for row, (starts, ends) in zip(rows, times, strict=True):
        try:
            space = _space_of(state, row, space_id)
            start_cell, end_cell = _cell(space, row, "starts", starts), _cell(space, row, "ends", ends)
            if _status(row) != "confirmed" or start_cell * CELL_MS <= now_ms:
                skipped += 1
                continue
            items.append(_booking(state, space, row, start_cell, end_cell, now_ms))
            lines.append(row.line)
        except LineError as error:
            wrong.append(_error_view(error))
    as_guests = sum(bool(each.guest) for each in items)
    return Made(ImportBookings(tuple(items)), lines, wrong, skipped, as_guests)


def _booking(state: State, space: Space, row: Row, start_cell: int, end_cell: int, now_ms: int) -> BookFor:
    slots, rest = divmod(end_cell - start_cell, space.slot_cells)
    if rest or not 0 < slots <= MAX_BOOKING_SLOTS:
        raise LineError(
            row.line, "off-grid", f"it is no whole number of slots of {space.slot_minutes} minutes"
        )
    seat_id = _seat_id(state, space, row.get("seat"))
    if seat_id is None:
        raise LineError(
            row.line, "unknown-seat", f"{space.id} has no seat {row.get('seat')}", row.get("seat")
        )
    user_id, guest = _whose(state, row)
    note = " – ".join(filter(None, (row.get("note"), row.get("more"))))
    if len(note) > MAX_NOTE_CHARS:
        note = note[: MAX_NOTE_CHARS - 1] + "…"
    grid = grid_for(space, start_cell, slots, state.spaces.rules.get(space.id))
    return BookFor(user_id, guest, note, BookSeat(uuid7(now_ms), space.id, seat_id, start_cell, slots, grid))


def _status(row: Row) -> str:
    status = row.get("status").casefold() or "confirmed"
    if status not in get_args(Status):
        detail = "a status is empty or one of " + ", ".join(get_args(Status))
        raise LineError(row.line, "unknown-status", detail, row.get("status"))
    return status


def _cell(space: Space, row: Row, column: str, moment: datetime | None) -> int:
    if moment is None or not FIRST_YEAR <= moment.year <= LAST_YEAR:
        detail = f"write times as 2026-12-01 10:00, in the years {FIRST_YEAR} to {LAST_YEAR}"
        raise LineError(row.line, "invalid-time", detail, row.get(column))
    try:
        if moment.tzinfo is not None:
            return cell_of_instant(moment)
        return cell_of_local(space, moment.date(), moment.time())
    except Refusal as refusal:
        raise LineError(row.line, refusal.code, refusal.detail or KINDS[refusal.code].title) from None


def _whose(state: State, row: Row) -> tuple[str, str]:
    """The user or the guest. A person from another system with no account under that login becomes a guest."""
    login = row.get("login")
    who = row.get("who")
    for text in (login, who, who.partition(" (")[0]):
        try:
            user = state.user_by_login_key(canonical_login(text)[1]) if text else None
        except Refusal:  # not a valid login
            user = None
        if user is not None:
            return user.id, ""
    guest = row.get("guest") or who
    if login or not guest:
        raise LineError(
            row.line, "user-not-found", f"nobody has the login {login}" if login else "it is nobody's", login
        )
    return "", guest[:MAX_GUEST_CHARS]


def _space_of(state: State, row: Row, space_id: str | None) -> Space:
    """The space that is asked for, or that the row names by its id or name; the only one where neither does."""
    spaces = state.spaces.by_id
    name = space_id or row.get("space")
    if not name and len(spaces) == 1:
        return next(iter(spaces.values()))
    space = spaces.get(name) or next(
        (each for each in spaces.values() if each.name.casefold() == name.casefold()), None
    )
    if space is None:
        detail = f"there is no space {name}" if name else "no space is named"
        raise LineError(row.line, "unknown-space", detail, name)
    return space


def _seat_id(state: State, space: Space, name: str) -> str | None:
    """The seat that is known by this id or label."""
    if state.occupancy.seat(space.id, name) is not None:
        return name
    known = _ids_by_label.get(space.id)
    if known is None or known[0] is not space:
        ids = {seat.label.casefold(): seat.id for seat in reversed(space.seats)}  # the first of a label wins
        known = _ids_by_label[space.id] = space, ids
    return known[1].get(name.casefold())


def _error_view(error: LineError) -> LineView:
    return LineView(error.line, error.code, error.detail, error.value)
