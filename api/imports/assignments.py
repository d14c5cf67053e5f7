"""Converts fixed desks to and from table rows. Ended assignments are exported, but skipped on import."""

import re
from collections.abc import AsyncIterator, Iterable
from datetime import date

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.local_time import local_date, parse_date
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.uuid7 import uuid7
from deskraft.api.core.views.assignments import assignment_view, date_text, weekday_names
from deskraft.api.imports import stored_places
from deskraft.api.imports.directory import Directory, refuse_shared_name
from deskraft.api.imports.former_places import EndedDesks
from deskraft.api.imports.plans import Ledger, Plan, reason_to_skip
from deskraft.api.imports.reader.errors import shortened
from deskraft.api.imports.reader.table import Row
from deskraft.api.imports.reader.times import parse
from deskraft.api.imports.reader.vocabulary import meaning
from deskraft.node.time_zones import offsets_in_use
from deskraft.statemachine.booking.assignments import admission, days
from deskraft.statemachine.booking.assignments.model import (
    EVERY_WEEKDAY,
    NO_END,
    Assignment,
    AssignmentZone,
    DayRanges,
    ImportAssignments,
    NewAssignment,
)
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.limits import MAX_COMING_RELEASES
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.state import State
from deskraft.wire.spaces import WEEKDAYS
from deskraft.wire.tables import RowView

COLUMNS = ("space_id", "seat_id", "login", "from", "until", "weekdays", "released", "status", "id")
_SEPARATOR = re.compile(r"[\s,;]+")
_DASH = re.compile(r"\s*[-–—]\s*")


async def exported_rows(
    context: RequestContext, state: State, spaces: list[Space]
) -> AsyncIterator[tuple[str | None, ...]]:
    """Yield one export row per fixed desk. The `released` column lists upcoming released days as ranges such as "2026-12-14/2026-12-18"."""
    now_ms = context.services.replica.now_ms()
    async for assignment in paced(
        [row for space in spaces for row in state.assignments.of_space(space.id)], 4
    ):
        view = assignment_view(state, assignment, now_ms)
        released = " ".join(f"{dates.first}/{dates.last}" for dates in view.released)
        terms = view.first, view.until, " ".join(view.weekdays), released
        yield (
            view.space_id,
            view.seat_id,
            view.user.login if view.user else None,
            *terms,
            view.status,
            view.id,
        )


def plan_assignments(state: State, rows: Iterable[Row], directory: Directory, now_ms: int) -> Plan:
    """Build the `ImportAssignments` plan for a table of fixed desks. A row without a `from` date starts today."""
    ledger = Ledger()
    items = []
    spaces: dict[str, Space] = {}
    checked_seats: set[tuple[str, str]] = set()
    ended_desks = EndedDesks(state, now_ms)

    def take(row: Row) -> None:
        row = ledger.with_full_name(row, "login")
        space = directory.space(state, row)
        today = local_date(space, now_ms // CELL_MS).toordinal()
        until = row.last_day("until")
        last = NO_END if until is None else until.toordinal()
        seat_id = directory.seat_id(state, space, row, row.get("seat"))
        user = directory.holder(state, row)
        holder = row.get("login") or row.get("email")
        reaching = (
            state.assignments.reaching(space.id, seat_id, now_ms // CELL_MS) if seat_id and user else ()
        )
        stored = [assignment for assignment in reaching if user and assignment.user_id == user.id]
        is_vacant = not holder or (user is None and meaning("holder", holder))
        reason = (
            "past" if last < today else "vacant" if is_vacant or not row.get("seat") else reason_to_skip(row)
        )
        if reason:
            ledger.skip(row, "past" if reason == "ended" else reason)
            if any(_is_meant(row, assignment) and assignment.last_day >= today for assignment in stored):
                detail = f"{holder} keeps {seat_id}: an import does not end a fixed desk"
                ledger.warn(
                    row,
                    "until" if reason == "past" else "status",
                    "assignment-not-ended",
                    detail,
                    holder,
                )
            return
        if seat_id is None:
            raise row.error("seat", "unknown-seat", f"there is no seat {shortened(row.get('seat'))}")
        if user is None:
            refuse_shared_name(state, row, "login", holder)
            raise row.error(
                "login", "user-not-found", f"no user has the login or address {shortened(holder)}", holder
            )
        ledger.check_holder(state, row, user)
        ledger.ignore_other_address(state, row, user.id)
        first = (
            row.day("from").toordinal()
            if row.get("from")
            else min([today, *(assignment.first_day for assignment in stored)])
        )
        if last < first:
            raise row.error("until", "ends-before-start", "the last date is before the first")
        released = days.within(_released(row), max(first, today), last)
        new = NewAssignment(uuid7(now_ms), space.id, seat_id, user.id, first, last, _weekdays(row), released)
        terms = first, last, new.weekdays
        same = next((old for old in stored if (old.first_day, old.last_day, old.weekdays) == terms), None)
        if same is None and ended_desks.has(row, new):
            ledger.second_desks.listed.update(assignment.id for assignment in stored)
            if ledger.skip_changed(row):
                return
        if _meets_outage(state, space, new, now_ms):
            detail = f"{row.get('seat')} is out of service on some of these dates; its holder will be told"
            ledger.warn(row, "seat", "desk-out-of-service", detail)
        if same is None:
            stored_places.check_assignment(state, row, ledger.second_desks, new, today, now_ms)
            _check_bookings(state, row, new, checked_seats, now_ms)
            of_seat = state.assignments.reaching(space.id, seat_id, now_ms // CELL_MS)
            if any(days.share_a_day(new, desk, today) for desk in of_seat):
                detail = f"{row.get('seat')} is a leaver's fixed desk: this shortens it, and tells the leaver"
                ledger.warn(row, "seat", "desk-succeeded", detail)
        else:
            ledger.second_desks.listed.add(same.id)
            ledger.match_metadata(id=same.id)
            if "released" in row.cells and released != days.within(same.released, max(first, today), last):
                detail = "the fixed desk exists already, and an import does not change the days that are given away"
                ledger.warn(row, "released", "assignment-not-changed", detail)
        if released != _released(row):
            ledger.warn(
                row, "released", "releases-ignored", "only coming days of the fixed desk can be given away"
            )
        if directory.is_overridden(state, row):
            ledger.ignore(row, "space")
        items.append(new)
        spaces[space.id] = space
        values = {
            "space": space.id,
            "seat": seat_id,
            "login": user.login,
            "from": date_text(first),
            "until": "" if last == NO_END else date_text(last),
            "weekdays": " ".join(weekday_names(new.weekdays)),
            "released": " ".join("/".join(map(date_text, day_range)) for day_range in released),
        }
        ledger.sent.append(RowView(row.line, "", {name: text for name, text in values.items() if text}))

    ledger.read(rows, take)
    zones = tuple(AssignmentZone(space.id, offsets_in_use(space.timezone)) for space in spaces.values())
    return Plan(
        ImportAssignments(tuple(items), zones, tuple(space.revision for space in spaces.values())), ledger
    )


def _check_bookings(
    state: State, row: Row, new: NewAssignment, checked_seats: set[tuple[str, str]], now_ms: int
) -> None:
    """Raise `LineError` with the first booking in the way.

    To bound the work, only a seat's first row is checked here.
    """
    if (new.space_id, new.seat_id) in checked_seats:
        return
    checked_seats.add((new.space_id, new.seat_id))
    offsets = offsets_in_use(state.spaces.by_id[new.space_id].timezone)
    if bookings := admission.bookings_in_the_way(state, ApplyContext(state.index, now_ms), new, offsets):
        raise stored_places.taken_error(state, row, bookings[0])


def _meets_outage(state: State, space: Space, new: NewAssignment, now_ms: int) -> bool:
    seat, now_cell = state.spaces.details_of(space.id, new.seat_id), now_ms // CELL_MS
    coming = [outage for outage in seat.outages if outage.end_cell > now_cell] if seat else []
    return any(
        days.touches(new, offsets_in_use(space.timezone), max(outage.start_cell, now_cell), outage.end_cell)
        for outage in coming
    )


def _is_meant(row: Row, assignment: Assignment) -> bool:
    """Return whether a skipped row refers to this assignment, rather than to an earlier assignment of the same user and seat."""
    if "id" in row.metadata:
        return row.metadata["id"] == assignment.id
    written = parse(row.get("from"))
    return written is None or date.fromordinal(assignment.first_day) in written.dates.values()


def _weekdays(row: Row) -> int:
    """Parse the row's weekday names and ranges, such as "mon-wed, fri", into a bitmask. An empty cell means every day."""
    bits = 0
    for part in filter(None, _SEPARATOR.split(_DASH.sub("-", row.get("weekdays")[:200]))):
        names = [meaning("weekday", name) or "" for name in part.split("-")]
        if len(names) > 2 or not all(names):
            detail = f"{shortened(part)!r} is not a weekday such as mon, or a range such as mon-fri"
            raise row.error("weekdays", "invalid-weekday", detail, part)
        first = WEEKDAYS.index(names[0])
        last = WEEKDAYS.index(names[-1])
        bits |= days.weekdays_between(first + 1, first + 1 + (last - first) % len(WEEKDAYS))
    return bits or EVERY_WEEKDAY


def _released(row: Row) -> DayRanges:
    ranges: DayRanges = ()
    parts = list(filter(None, _SEPARATOR.split(row.get("released"))))
    if len(parts) > MAX_COMING_RELEASES:
        raise row.error("released", "too-many-releases", f"at most {MAX_COMING_RELEASES} ranges are allowed")
    for part in parts:
        first, _, last = part.partition("/")
        bounds: list[date] = list(filter(None, (parse_date(first), parse_date(last or first))))
        if len(bounds) < 2 or bounds[1] < bounds[0]:
            detail = f"{shortened(part)!r} is not a date, or a range such as 2026-12-14/2026-12-18"
            raise row.error("released", "invalid-date", detail, part)
        ranges = days.with_days(ranges, bounds[0].toordinal(), bounds[1].toordinal())
    return ranges
