"""Converts rows of closed days and special hours into a change of a space's rules. If rows overlap, the later row wins."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import date
from itertools import groupby

from deskraft.api.core.problems import ApiError
from deskraft.api.spaces.imports.directory import Directory
from deskraft.api.spaces.imports.plans import Ledger, reason_to_skip
from deskraft.api.spaces.imports.reader.table import Row, tidy
from deskraft.api.spaces.imports.reader.times import parse, split_range
from deskraft.api.spaces.imports.reader.vocabulary import meaning
from deskraft.api.spaces.spaces.day_warnings import REOPENED, dates_text, reopened_days
from deskraft.api.spaces.spaces.patch import rules_with_days
from deskraft.api.spaces.spaces.schemas import DaysBody
from deskraft.statemachine.limits import MAX_REASON_CHARS
from deskraft.statemachine.spaces.imports.rules import ADDED, CHANGED, UNCHANGED
from deskraft.statemachine.spaces.spaces.model import Space, SpaceRules
from deskraft.statemachine.state import State
from deskraft.wire.tables import RowView

_DAY_FIELDS = ("first", "last", "opens", "closes", "hours")


def plan_closures(
    state: State, rows: Iterable[Row], space: Space, rules: SpaceRules
) -> tuple[SpaceRules, Ledger]:
    """Return the new rules and a ledger whose `Ledger.sent` rows already have their action. Rows for other spaces are skipped,
    but it is an error if no row is for this space.
    """
    ledger, directory = Ledger(), Directory()
    elsewhere: list[Row] = []
    earlier: list[tuple[int, int, int]] = []  # The (line, first day, last day) of each row processed so far.
    before = rules
    opening_rows: dict[int, Row] = {}  # The last row that gives hours to each day.

    def take(row: Row) -> None:
        nonlocal rules
        if row.get("space") and directory.space(state, row).id != space.id:
            elsewhere.append(row)
            return
        if reason := reason_to_skip(row) or ("" if any(map(row.get, _DAY_FIELDS)) else "vacant"):
            ledger.skip(row, reason)
            return
        days = _days(row, rules)
        if row.get("opens") or row.get("closes"):
            ledger.ignore(row, "hours")
        try:
            after = rules_with_days(days, rules)
        except ApiError as refusal:
            detail = "; ".join(f"{pointer[1:]} {reason}" for pointer, reason in refusal.errors)
            name = refusal.errors[0][0][1:] if refusal.errors else "first"
            raise row.error(name, refusal.code, detail or refusal.detail, "") from None
        first, last = (date.fromisoformat(text or "").toordinal() for text in (days.first, days.last))
        overlaps = any(
            special.first_day <= last and first <= special.last_day for special in rules.special_days
        )
        action = UNCHANGED if after == rules else CHANGED if overlaps else ADDED
        values = {name: getattr(days, name) for name in ("first", "last", "opens", "closes", "reason")}
        ledger.sent.append(RowView(row.line, action, {name: text for name, text in values.items() if text}))
        if after != rules and (
            line := next((line for line, start, end in earlier if start <= last and first <= end), 0)
        ):
            ledger.warn(row, "first", "days-replaced", f"this row replaces days of line {line}", str(line))
        earlier.append((row.line, first, last))
        if days.opens:
            opening_rows.update(dict.fromkeys(range(first, last + 1), row))
        rules = after

    ledger.read(rows, take)
    reopened = reopened_days(space, before, rules, sorted(opening_rows))
    for _, run in groupby(reopened, key=lambda day: opening_rows[day].line):
        row_days = list(run)
        dates = dates_text(row_days)
        detail = f"this row opens days that were closed: {dates}"
        ledger.warn(opening_rows[row_days[0]], "first", REOPENED, detail, dates)
    for row in elsewhere:
        ledger.skip(row, "other-space")
    if elsewhere and not ledger.sent:
        detail = f"the rows are for {elsewhere[0].get('space')}, but the import is for {space.id}"
        ledger.errors.append(elsewhere[0].error("space", "other-space", detail).view())
    return rules, ledger


def _days(row: Row, rules: SpaceRules) -> DaysBody:
    if len(row.get("reason")) > MAX_REASON_CHARS:
        detail = f"a reason can have at most {MAX_REASON_CHARS} characters"
        raise row.error("reason", "too-long-text", detail, str(MAX_REASON_CHARS))
    bounds = None if parse(row.get("first")) or row.get("last") else split_range(row.get("first"))
    if bounds:
        first, last = (row.day("first", text) for text in bounds)
    else:
        first = row.day("first")
        last = row.day("last") if row.get("last") else first
    # Cells are trimmed when read, so reuse a stored reason that differs only in surrounding whitespace.
    stored = (special.reason for special in rules.special_days if special.first_day == first.toordinal())
    reason = next((text for text in stored if tidy(text) == row.get("reason")), row.get("reason"))
    opens, closes = _hours(row)
    return DaysBody(first=first.isoformat(), last=last.isoformat(), opens=opens, closes=closes, reason=reason)


def _hours(row: Row) -> tuple[str | None, str | None]:
    """Return the row's opening and closing times, or `(None, None)` for a closed day."""
    texts = {
        name: text
        for name in ("opens", "closes", "hours")
        if (text := row.get(name)) and not meaning("hours", text)
    }
    if list(texts) == ["hours"]:
        bounds = split_range(texts["hours"])
        if bounds is None:
            raise row.invalid_time("hours")
        opens, closes = (_clock(row, "hours", bound) for bound in bounds)
    else:
        opens, closes = (_clock(row, name, texts.get(name, "")) for name in ("opens", "closes"))
    return opens, "24:00" if closes == "00:00" and opens != closes else closes


def _clock(row: Row, name: str, text: str) -> str | None:
    day, clock = row.when(name, text)
    if day is not None or (clock is not None and (clock.zone is not None or clock.elapsed.seconds % 60)):
        raise row.invalid_time(name)
    if clock is None:
        return None
    hours, minutes = divmod(int(clock.elapsed.total_seconds()) // 60, 60)
    return f"{hours:02}:{minutes:02}"
