"""An import plan: the command built from a table's rows, and a ledger of what happened to each row."""

import dataclasses
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from operator import attrgetter, itemgetter

from msgspec.structs import replace

from deskraft.api.core.problems import KINDS
from deskraft.api.imports.directory import rival_of, user_by_address, user_by_login
from deskraft.api.imports.reader.errors import LineError, shortened
from deskraft.api.imports.reader.omissions import Omissions
from deskraft.api.imports.reader.table import STRUCK_OUT, Row, Table
from deskraft.api.imports.reader.vocabulary import key_of, meaning
from deskraft.api.imports.stored_places import SecondDesks
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.booking.assignments.model import ImportAssignments
from deskraft.statemachine.imports.model import ImportCommand, Imported
from deskraft.statemachine.imports.rules import ADDED, CHANGED, UNCHANGED
from deskraft.statemachine.state import State
from deskraft.wire.problems import LineView, ReadingView
from deskraft.wire.tables import CHANGED_SINCE, IMPORT_AGAIN, ImportView, RowView

MAX_LINES_SHOWN = 100  # The most errors, and the most warnings, listed in an import's response.
MAX_ROWS_SHOWN = 20  # The most rows listed per action in an import's preview.
ROWS_A_TURN = 25  # The number of import rows validated before yielding to the event loop.
SKIPPED = "skipped"
_OUT_OF_SCOPE = (
    "past",
    "other-space",
)  # Skip reasons for rows outside the import's scope. Such rows are counted and shown, but cause no warning.


@dataclass
class Ledger:
    """Records what happened to each row of an imported table.

    `sent` holds the rows included in the command, in command order; the state machine decides their action. `settled` holds the
    rows that are not sent, because they are skipped or already known to be unchanged.
    """

    sent: list[RowView] = field(default_factory=list)
    settled: list[RowView] = field(default_factory=list)
    errors: list[LineView] = field(default_factory=list)
    warnings: list[LineView] = field(default_factory=list)
    omissions: Omissions = field(default_factory=Omissions)
    second_desks: SecondDesks = field(default_factory=SecondDesks)
    as_guests: int = 0
    extra_rows: int = 0  # Additional items from file rows that expand into more than one item.
    # Names of the groups that the import creates, keyed by id.
    new_groups: dict[str, str] = field(default_factory=dict)
    # Metadata cells of the current row that cause no "ignored" warning, keyed by heading.
    _accounted: dict[str, str] = field(default_factory=dict)

    def read(self, rows: Iterable[Row], take: Callable[[Row], None]) -> None:
        """Call `take` for each well-formed data row, and record any `LineError` that it raises."""
        for row in rows:
            if row.role in ("heading", "unusual") and row.fault is not None:
                self.warnings.append(row.fault.view())
            if row.role in ("total", "heading", STRUCK_OUT):
                self.skip(row, row.role)
                continue
            with self.catching():
                row.check()
                self._accounted = {}
                take(row)
                for heading, text in row.metadata.items():
                    if text != self._accounted.get(heading):
                        self.omissions.add("column-ignored", row.line, text, heading)

    @contextmanager
    def catching(self) -> Iterator[None]:
        """Record a `LineError` raised in the block instead of propagating it."""
        try:
            yield
        except LineError as error:
            self.errors.append(error.view())

    def skip(self, row: Row, reason: str) -> None:
        """Record the row as skipped. The report shows its cells as they appear in the file."""
        values = {name: shortened(text) for name, text in row.cells.items() if text}
        self.add_skipped(row.line, values, reason)
        self._accounted = row.metadata

    def add_skipped(self, line: int, values: dict[str, str], reason: str) -> None:
        """Record a skipped line with these values, and its warning."""
        self.settled.append(RowView(line, SKIPPED, values, reason))
        if reason == CHANGED_SINCE:
            self.omissions.add(reason, line, " | ".join(values.values()))
        elif reason not in (*_OUT_OF_SCOPE, "heading"):  # A heading row already has its own warning.
            self.omissions.add("rows-skipped", line, " | ".join(values.values()), topic=reason)

    def skip_changed(self, row: Row) -> bool:
        """Skip a row whose record was cancelled, moved or ended, unless the answer imports it all the same.

        Return whether the row is skipped.
        """
        is_skipped = row.answer(CHANGED_SINCE) != IMPORT_AGAIN
        if is_skipped:
            self.skip(row, CHANGED_SINCE)
        return is_skipped

    def match_metadata(self, **stored: str) -> None:
        """Set the metadata of the stored record that the current row matches. Metadata cells with the same values cause no
        "ignored" warning.
        """
        self._accounted = stored

    def ignore(self, row: Row, *names: str) -> None:
        """Report the row's non-empty cells in these fields as ignored."""
        for name in filter(row.get, names):
            self.omissions.add("cells-ignored", row.line, row.get(name), row.table.heading(name))

    def with_full_name(self, row: Row, field: str) -> Row:
        """Return the row with its first and last name joined in `field`. If another cell names a person, report the two as ignored."""
        first = row.get("first_name")
        last = row.get("last_name")
        if not (first or last) or any(map(row.get, ("login", "email", "who", "guest"))):
            self.ignore(row, "first_name", "last_name")
            return row
        # Beside a surname, the column "Name" may hold the whole name all the same.
        name = first if first.endswith(f" {last}") else f"{first} {last}".strip()
        return dataclasses.replace(row, cells={**row.cells, field: name})

    def ignore_other_address(self, state: State, row: Row, user_id: str) -> None:
        """Report the row's address as ignored, unless it belongs to the row's user."""
        owner = user_by_address(state, row.get("email"))
        if owner is None or owner.id != user_id:
            self.ignore(row, "email")

    def check_holder(self, state: State, row: Row, user: User) -> None:
        """Warn if the row names its user by an address that also names another account."""
        # A login decides alone, whatever the other cells say.
        has_login = user_by_login(state, row.get("login")) is user
        for name in ("login",) if has_login else ("email", "login", "who", "creator"):
            if self.warn_of_rival(state, row, name, row.get(name), user):
                return

    def warn_of_rival(self, state: State, row: Row, name: str, text: str, user: User) -> bool:
        """Warn if `text`, from the field `name`, names another account beside `user`.

        Return whether it does.
        """
        rival = rival_of(state, text, user)
        if rival is not None:
            accounts = f"{user.login} ({user.id}), {rival.login} ({rival.id})"
            self.omissions.add("two-accounts", row.line, text, row.table.heading(name), accounts)
        return rival is not None

    def warn(self, row: Row, name: str, code: str, detail: str, value: str | None = None) -> None:
        """Add a warning about the row's cell in the field `name`."""
        self.warnings.append(row.error(name, code, detail, value).view())

    def is_switched_off(self, row: Row, name: str) -> bool | None:
        """Return whether the row marks a seat as retired, using the columns `name`, "active" and
        "status". Return None if none of them is set.
        """
        active = row.flag("active")
        flags = [row.flag(name), None if active is None else not active]
        if status := row.get("status"):
            usable = meaning("usable", status)
            if usable is None:
                self.warn(
                    row,
                    "status",
                    "status-ignored",
                    f"the status {shortened(status)!r} is not known, and has no effect",
                )
            flags.append(None if usable is None else usable == "no")
        return None if all(flag is None for flag in flags) else any(flags)

    def extend(self, later: Ledger) -> None:
        """Merge the ledger of a later batch of rows into this ledger."""
        self.sent += later.sent
        self.settled += later.settled
        self.errors += later.errors
        self.warnings += later.warnings
        self.omissions.extend(later.omissions)
        self.second_desks.extend(later.second_desks)
        self.as_guests += later.as_guests
        self.extra_rows += later.extra_rows

    def refusals(self, result: Imported) -> list[LineView]:
        """Return a line error for each row that the state machine rejected."""
        return [LineView(self.sent[number].line, code, KINDS[code].title) for number, code in result.refused]

    def preview(self, table: Table, result: Imported, actions: list[str]) -> ImportView:
        """Build the response to a dry run. `actions` holds the state machine's result for each row in `sent`."""
        checked = [
            replace(row, action=action)
            for row, action in zip(self.sent, actions, strict=True)
            if action in (ADDED, CHANGED, UNCHANGED)
        ]
        unchanged = result.unchanged + sum(row.action == UNCHANGED for row in self.settled)
        return ImportView(
            True, table.row_count, result.added, result.changed, unchanged, len(self._skipped()), self.as_guests,
            first_lines([*self.errors, *self.refusals(result)]), table.reading(), first_rows([*checked, *self.settled]),
            all_warnings(table, self.warnings, self.omissions),
            new_groups=list(self.new_groups.values()), skipped_by_reason=self._skipped_by_reason(),
        )  # fmt: skip

    def report(self, table: Table, result: Imported) -> ImportView:
        """Build the response to a real import. The unchanged count is derived from `result`, because a retried request gets the
        original `result`.
        """
        skipped = self._skipped()
        unchanged = max(0, table.row_count + self.extra_rows - result.added - result.changed - len(skipped))
        return ImportView(
            False, table.row_count, result.added, result.changed, unchanged, len(skipped), self.as_guests, [],
            table.reading(), first_rows(skipped), all_warnings(table, self.warnings, self.omissions),
            new_groups=list(self.new_groups.values()), skipped_by_reason=self._skipped_by_reason(),
        )  # fmt: skip

    def _skipped(self) -> list[RowView]:
        return [row for row in self.settled if row.action == SKIPPED]

    def _skipped_by_reason(self) -> dict[str, int]:
        return dict(Counter(row.reason for row in self._skipped()))


@dataclass
class Plan:
    """The command and ledger for a set of rows. The command must not be proposed if the ledger has errors."""

    command: ImportCommand | ImportAssignments
    ledger: Ledger


def unreadable_view(errors: list[LineView], reading: ReadingView | None) -> ImportView:
    """Build the result for a file that was refused before any row was checked."""
    return ImportView(
        dry_run=True,
        rows=0,
        added=0,
        changed=0,
        unchanged=0,
        skipped=0,
        as_guests=0,
        lines=errors,
        reading=reading,
    )


def reason_to_skip(row: Row) -> str:
    """Return why a fixed desk, balance or closure row is inactive according to its status and flags, or an empty string if it
    is active. Raises `LineError`.
    """
    if row.flag("cancelled"):
        return "cancelled"
    status = row.get("status")
    word = (
        meaning("validity", status)
        or meaning("usable", status)
        or meaning("booking", status)
        or meaning("flag", status)
    )
    if word in ("ended", "completed"):
        return "ended"
    if row.flag("active") is False or word == "no":
        return "inactive"
    if (
        word in ("valid", "yes", "confirmed")
        or not status
        or (row.table.what == "closures" and meaning("hours", status))
    ):
        return ""
    question = f"status-{key_of(status[:100])}"[:50]
    if word is None and row.answer(question) not in ("skip", "data"):
        detail = f"the status {shortened(status)!r} is not known: say whether to import such rows"
        raise row.error("status", "ambiguous-status", detail).asking(question, "skip", "data")
    return word or ("inactive" if row.answer(question) == "skip" else "")


def first_lines(lines: Iterable[LineView]) -> list[LineView]:
    """Return the first MAX_LINES_SHOWN errors or warnings in line order."""
    return sorted(lines, key=attrgetter("line"))[:MAX_LINES_SHOWN]


def first_warnings(warnings: Iterable[LineView]) -> list[LineView]:
    """Return at most MAX_LINES_SHOWN warnings, preferring rare codes to frequent ones. If any are dropped, a final
    `more-warnings` entry counts them.
    """
    seen: Counter[str] = Counter()
    ranked = []
    dropped = 0
    for warning in sorted(warnings, key=attrgetter("line")):
        if warning.code == "more-warnings":
            dropped += int(warning.value)
        else:
            seen[warning.code] += 1
            ranked.append((seen[warning.code], warning))
    if not dropped and len(ranked) <= MAX_LINES_SHOWN:
        return [warning for _, warning in ranked]
    ranked.sort(key=itemgetter(0))
    shown = first_lines(warning for _, warning in ranked[: MAX_LINES_SHOWN - 1])
    dropped += len(ranked) - len(shown)
    return [
        *shown,
        LineView(shown[-1].line, "more-warnings", f"there are {dropped} more warnings", str(dropped)),
    ]


def all_warnings(table: Table, warnings: list[LineView], omissions: Omissions) -> list[LineView]:
    """Return the warnings for a response, combining those from reading the file with those about individual rows."""
    return first_warnings([*table.warnings, *table.omissions.warnings(), *warnings, *omissions.warnings()])


def first_rows(rows: Iterable[RowView]) -> list[RowView]:
    """Return the first MAX_ROWS_SHOWN rows for each action and skip reason. The last row is always included, because it could
    be a footnote misread as data.
    """
    counts: Counter[tuple[str, str]] = Counter()
    ordered = sorted(rows, key=attrgetter("line"))
    shown = []
    for row in ordered:
        counts[row.action, row.reason] += 1
        if counts[row.action, row.reason] <= MAX_ROWS_SHOWN or row is ordered[-1]:
            shown.append(row)
    return shown
