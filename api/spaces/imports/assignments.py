"""Fixed desks as rows of a table, for import and export. Ended ones are exported, and skipped by an import."""

from __future__ import annotations

import re
from collections.abc import AsyncIterator, Iterable
from datetime import date

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.local_time import local_date, parse_date, zone_of
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.uuid7 import uuid7
from deskraft.api.core.views.assignments import assignment_view, date_text, weekday_names
from deskraft.api.core.zone_offsets import offsets_of
from deskraft.api.spaces.imports.directory import Directory
from deskraft.api.spaces.imports.plans import Ledger, Plan
from deskraft.api.spaces.imports.reader.errors import shortened
from deskraft.api.spaces.imports.reader.table import Row
from deskraft.api.spaces.imports.reader.vocabulary import meaning
from deskraft.statemachine.booking.assignments import days
from deskraft.statemachine.booking.assignments.model import (
    EVERY_WEEKDAY,
    NO_END,
    AssignmentZone,
    DayRanges,
    ImportAssignments,
    NewAssignment,
)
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
    """`released` has the coming days that are given away, as "2026-12-14/2026-12-18"."""
    now_ms = context.services.replica.now_ms()
    async for each in paced([row for space in spaces for row in state.assignments.of_space(space.id)], 4):
        view = assignment_view(state, each, now_ms)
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
    """Without `from`, a row begins today."""
    ledger, items = Ledger(), []
    spaces: dict[str, Space] = {}

    def take(row: Row) -> None:
        space = directory.space(state, row)
        today = local_date(space, now_ms // CELL_MS).toordinal()
        last = _day(row, "until") or NO_END
        if last < today or row.get("status").lower() == "ended":
            ledger.skip(row, "past")
            return
        seat_id = directory.seat_id(state, space, row, row.get("seat"))
        if seat_id is None:
            raise row.error("seat", "unknown-seat", f"there is no seat {shortened(row.get('seat'))}")
        user = directory.user(state, row.get("login"))
        if user is None:
            raise row.error("login", "user-not-found", f"no user has the login {shortened(row.get('login'))}")
        begun = (
            each.first_day
            for each in state.assignments.reaching(space.id, seat_id, now_ms // CELL_MS)
            if each.user_id == user.id
        )
        first = _day(row, "from") or min([today, *begun])
        if last < first:
            raise row.error("until", "ends-before-start", "the last date is before the first")
        released = days.within(_released(row), max(first, today), last)
        new = NewAssignment(uuid7(now_ms), space.id, seat_id, user.id, first, last, _weekdays(row), released)
        items.append(new)
        if (stored := state.assignments.by_id.get(row.metadata.get("id", ""))) and stored.seat_id == seat_id:
            ledger.match_metadata(id=stored.id)
        spaces[space.id] = space
        values = {
            "space": space.id,
            "seat": seat_id,
            "login": user.login,
            "from": date_text(first),
            "until": "" if last == NO_END else date_text(last),
            "weekdays": " ".join(weekday_names(new.weekdays)),
            "released": " ".join("/".join(map(date_text, each)) for each in released),
        }
        ledger.sent.append(RowView(row.line, "", {name: text for name, text in values.items() if text}))

    ledger.read(rows, take)
    zones = tuple(AssignmentZone(each.id, offsets_of(zone_of(each.timezone))) for each in spaces.values())
    return Plan(
        ImportAssignments(tuple(items), zones, tuple(each.revision for each in spaces.values())), ledger
    )


def _day(row: Row, name: str) -> int | None:
    if not row.get(name):
        return None
    day, clock = row.when(name)
    if day is None or (clock is not None and clock.elapsed):
        detail = f"{shortened(row.get(name))!r} is not a date without a time, such as 2026-12-01"
        raise row.error(name, "invalid-date", detail)
    return day.toordinal()


def _weekdays(row: Row) -> int:
    """Names and ranges of them, such as "mon-wed, fri"."""
    bits = 0
    for part in filter(None, _SEPARATOR.split(_DASH.sub("-", row.get("weekdays")[:200]))):
        names = [meaning("weekday", each) or "" for each in part.split("-")]
        if len(names) > 2 or not all(names):
            detail = f"{shortened(part)!r} is not a weekday such as mon, or a range such as mon-fri"
            raise row.error("weekdays", "invalid-weekday", detail, part)
        first, last = WEEKDAYS.index(names[0]), WEEKDAYS.index(names[-1])
        bits |= days.weekdays_between(first + 1, first + 1 + (last - first) % len(WEEKDAYS))
    return bits or EVERY_WEEKDAY


def _released(row: Row) -> DayRanges:
    ranges: DayRanges = ()
    parts = list(filter(None, _SEPARATOR.split(row.get("released"))))
    if len(parts) > MAX_COMING_RELEASES:
        raise row.error("released", "too-many-releases", f"at most {MAX_COMING_RELEASES} ranges are allowed")
    for part in parts:
        first, _, last = part.partition("/")
        both: list[date] = list(filter(None, (parse_date(first), parse_date(last or first))))
        if len(both) < 2 or both[1] < both[0]:
            detail = f"{shortened(part)!r} is not a date, or a range such as 2026-12-14/2026-12-18"
            raise row.error("released", "invalid-date", detail, part)
        ranges = days.with_days(ranges, both[0].toordinal(), both[1].toordinal())
    return ranges
