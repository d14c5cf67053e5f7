"""Converts rows of closed days and special hours into a change of a space's rules.

Rows apply in their order.
"""

from collections.abc import Iterable
from datetime import date

from msgspec.structs import replace

from deskraft.api.core.problems import ApiError
from deskraft.api.imports.directory import Directory
from deskraft.api.imports.plans import Ledger, reason_to_skip
from deskraft.api.imports.reader.table import Row, tidy
from deskraft.api.imports.reader.times import parse, split_range
from deskraft.api.imports.reader.vocabulary import key_of, keys_of, meaning
from deskraft.api.spaces.spaces.schemas import DaysBody
from deskraft.api.spaces.spaces.special_days import days_change, rules_with_days, storable
from deskraft.statemachine.imports.rules import ADDED, CHANGED, UNCHANGED
from deskraft.statemachine.limits import MAX_REASON_CHARS
from deskraft.statemachine.spaces.spaces.model import Space, SpaceRules
from deskraft.statemachine.state import State
from deskraft.wire.spaces import DaysChangeView
from deskraft.wire.tables import RowView

_DAY_FIELDS = ("first", "last", "opens", "closes", "hours")
_HOLIDAY = "holiday, holidays, public holiday, праздник, праздники, feiertag, feiertage"


def plan_closures(
    state: State, rows: Iterable[Row], space: Space, rules: SpaceRules, *, open_closed: bool = False
) -> tuple[SpaceRules, Ledger, DaysChangeView]:
    """Return the new rules and a ledger whose `Ledger.sent` rows already have their action. Rows for other spaces are skipped,
    but it is an error if no row is for this space.
    """
    ledger, directory = Ledger(), Directory()
    elsewhere: list[Row] = []
    earlier: list[tuple[int, int, int]] = []  # The (line, first day, last day) of each row with hours so far.
    before = rules
    opening: set[int] = set()  # The days to which a row gives hours.
    holidays: set[int] = set()
    spans: dict[
        tuple[int, int], tuple[int, DaysBody]
    ] = {}  # The line and body of each row with hours, by its dates.

    def take(row: Row) -> None:
        nonlocal rules
        if row.get("space") and directory.space(state, row).id != space.id:
            elsewhere.append(row)
            return
        if reason := reason_to_skip(row) or ("" if any(map(row.get, _DAY_FIELDS)) else "vacant"):
            ledger.skip(row, reason)
            return
        days = replace(_days(row, rules), open_closed=open_closed)
        if not days.holiday and key_of(row.get("kind")) != ("hours" if days.opens else "closure"):
            ledger.ignore(row, "kind")
        if row.get("opens") or row.get("closes"):
            ledger.ignore(row, "hours")
        try:
            after = storable(
                rules_with_days(days, space, rules, state.version, is_imported=True), state.version
            )
        except ApiError as refusal:
            detail = "; ".join(f"{pointer[1:]} {reason}" for pointer, reason in refusal.errors)
            name = refusal.errors[0][0][1:] if refusal.errors else "first"
            raise row.error(name, refusal.code, detail or refusal.detail, "") from None
        first, last = (date.fromisoformat(text or "").toordinal() for text in (days.first, days.last))
        if days.opens:
            line, other = spans.setdefault((first, last), (row.line, days))
            if (other.opens, other.closes) != (days.opens, days.closes):
                detail = f"line {line} gives these dates other hours, and a day has one span of hours"
                raise row.error("first", "two-spans", detail, str(line))
            opening.update(range(first, last + 1))
        elif days.holiday:
            holidays.update(range(first, last + 1))
        overlaps = any(
            special.first_day <= last and first <= special.last_day for special in rules.special_days
        )
        action = UNCHANGED if after == rules else CHANGED if overlaps else ADDED
        values = {name: getattr(days, name) for name in ("first", "last", "opens", "closes", "reason")}
        ledger.sent.append(RowView(row.line, action, {name: text for name, text in values.items() if text}))
        # Only rows with hours replace each other: closed days stay closed.
        if days.opens:
            line = next((line for line, start, end in earlier if start <= last and first <= end), 0)
            if line and after != rules:
                ledger.warn(
                    row, "first", "days-replaced", f"this row replaces days of line {line}", str(line)
                )
            earlier.append((row.line, first, last))
        rules = after

    ledger.read(rows, take)
    for row in elsewhere:
        ledger.skip(row, "other-space")
    if elsewhere and not ledger.sent:
        detail = f"the rows are for {elsewhere[0].get('space')}, but the import is for {space.id}"
        ledger.errors.append(elsewhere[0].error("space", "other-space", detail).view())
    return rules, ledger, days_change(space, before, rules, opening, holidays)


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
    # The kind is in a column of its own, or in the heading of the column that names the days.
    kind = row.get("kind") or (row.table.heading("reason") if "reason" in row.cells else "")
    is_holiday = opens is None and key_of(kind) in keys_of(_HOLIDAY)
    return DaysBody(
        first=first.isoformat(),
        last=last.isoformat(),
        opens=opens,
        closes=closes,
        reason=reason,
        holiday=is_holiday,
    )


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
