"""Code shared by the import commands: options that override how a file is parsed, and the report of how it was parsed."""

import sys
from codecs import BOM_UTF8
from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path
from typing import Any

import click
import msgspec

from deskraft.client.admin.table_files import ReadOptions
from deskraft.client.cli import context, terminal
from deskraft.wire.problems import LineView, ReadingView
from deskraft.wire.tables import CHANGED_SINCE, IMPORT_AGAIN, KEEP_BOTH, LOWER_SOLD, ImportView, RowView
lazy from deskraft.client.private_files import write_private

_DELIMITERS = {",": "commas", ";": "semicolons", "\t": "tabs", "|": "vertical bars"}
_ORDERS = {"dmy": "day, month, year", "mdy": "month, day, year", "ymd": "year, month, day"}
_ACTIONS = {"added": "add", "changed": "change", "unchanged": "same", "skipped": "skip", "left": "block"}
_COUNTED_REASONS = {
    "guest": "outside guests",
    "system": "system accounts",
    "leaver": "leavers without an account",
    CHANGED_SINCE: "cancelled, moved or ended since",
}
# These answers overrule a safeguard, so they hold for one import only.
_UNSAVED_CHOICES = ("block", KEEP_BOTH, IMPORT_AGAIN, LOWER_SOLD)
_NEXT = {
    "column-missing": "Map a column with --column HEADING=FIELD.",
    "ambiguous-date": "State the order with --date-order dmy or --date-order mdy.",
    "mixed-dates": "Check the dates. To import them as they are, add --date-order dmy or --date-order mdy.",
    "wrong-encoding": "Or name its encoding with --encoding.",
    "unclear-encoding": "Name the encoding with --encoding, or save the file again as CSV in UTF-8.",
    "unknown-group": "For people, --create-groups creates the missing groups.",
    "unknown-space": "Choose the space with --space ID.",
    "no-pass": "If the bookings are paid for already, add --paid.",
    "unknown-status": "Correct the cell: write confirmed to book the row, or cancelled to skip it.",
}
_LATER = "later"  # The choice that leaves a held row's question open.
_UNCHANGED_SHOWN = 3


# Adds the file parsing options (--sheet, --encoding, --date-order, --column, --answer) to a command.
reading_options = context.stacked(
    click.option(
        "--answer",
        "answers",
        multiple=True,
        metavar="QUESTION=CHOICE",
        help="Answer a question that an error or a warning has asked. Repeatable.",
    ),
    click.option(
        "--column",
        "columns",
        multiple=True,
        metavar="HEADING=FIELD",
        help="Read a column (by heading, or as #3) as this field; without a field, leave it out. Repeatable.",
    ),
    click.option(
        "--date-order",
        type=click.Choice(list(_ORDERS), case_sensitive=False),
        help="The order of day, month and year in dates such as 03/02/2031, if the file does not show it.",
    ),
    click.option(
        "--encoding",
        default="",
        metavar="NAME",
        help="The file's encoding, such as windows-1250. Without it, an unclear encoding is a question.",
    ),
    click.option(
        "--sheet", default="", metavar="NAME", help="The sheet of a workbook. Defaults to the best match."
    ),
)


def read_options(given: dict[str, Any]) -> ReadOptions:
    """Convert the values of the options added by `reading_options` into `ReadOptions`."""
    columns = {}
    if invalid := [pair for pair in given["answers"] if "=" not in pair]:
        raise click.BadParameter(f"write {invalid[0]!r} as QUESTION=CHOICE", param_hint="--answer")
    answers = {
        question: choice for question, _, choice in (pair.rpartition("=") for pair in given["answers"])
    }
    for mapping in given["columns"]:
        heading, sign, field = mapping.rpartition("=")
        if not sign:
            raise click.BadParameter(f"write {mapping!r} as HEADING=FIELD", param_hint="--column")
        columns[heading.strip()] = field.strip().lower()
    return ReadOptions(columns, given["date_order"], given["encoding"], given["sheet"], answers)


def with_saved_answers(options: ReadOptions, file: Path | None) -> ReadOptions:
    """Add the answers in `file` to the options, and save the options' own answers in it. Exit the process if that fails."""
    if file is None:
        return options
    try:
        data = file.read_bytes() if file.exists() else b"{}"
        saved = msgspec.json.decode(data.removeprefix(BOM_UTF8), type=dict[str, str])
        lasting = saved | {
            question: choice
            for question, choice in options.answers.items()
            if choice not in _UNSAVED_CHOICES and not question.startswith("returners-")
        }
        if lasting != saved:
            write_private(file, msgspec.json.format(msgspec.json.encode(lasting), indent=2) + b"\n")
    except OSError as error:
        context.fail(f"{file}: cannot be used: {error.strerror}")
    except msgspec.DecodeError:
        context.fail(f"{file}: must hold a JSON object that maps questions to choices")
    return replace(options, answers={**saved, **options.answers})


def by_heading(options: ReadOptions, reading: ReadingView | None) -> ReadOptions:
    """Return the options with each answer that names a column by its number, as "#3", naming the column's unique heading."""
    columns = reading.columns if reading else []
    headings = [column.heading for column in columns]
    unique = {
        f"#{column.number}": column.heading for column in columns if headings.count(column.heading) == 1
    }
    return replace(
        options,
        answers={question: unique.get(choice) or choice for question, choice in options.answers.items()},
    )


def is_interactive() -> bool:
    """Return whether the command can prompt on a terminal."""
    return not context.wants_json() and sys.stdin.isatty()


def can_prompt(lines: Iterable[LineView]) -> bool:
    """Return whether any import error has a question for the user, and the command can prompt on a terminal."""
    return any(line.question for line in lines) and is_interactive()


def assumed_newcomers(preview: ImportView, options: ReadOptions) -> list[LineView]:
    """Return the unanswered warnings about rows that would get a new account on an assumption."""
    return [
        line
        for line in preview.warnings
        if line.code == "ambiguous-match"
        and line.choices[:1] == ["new"]
        and line.question not in options.answers
    ]


def prompt_for_answers(
    lines: Iterable[LineView], options: ReadOptions, *, may_postpone: bool = False, has_default: bool = False
) -> ReadOptions:
    """Prompt for each distinct question in the import errors, and return `options` with the answers added."""
    questions = {line.question: line for line in reversed(list(lines)) if line.question}
    answers = dict(options.answers)
    for line in reversed(questions.values()):
        choices = [*line.choices, _LATER] if may_postpone else line.choices
        default = choices[0] if has_default else None
        _show_samples(line)
        answer = click.prompt(
            terminal.printable(_place(line)),
            default=default,
            type=click.Choice(choices),
            show_choices=not line.samples,
            err=True,
        )
        if answer != _LATER:
            answers[line.question] = answer
    return replace(options, answers=answers)


def report(found: ImportView) -> None:
    """Print how a file was parsed, a preview of its first rows, and its warnings and errors."""
    if context.wants_json():
        return
    for line in _reading(found.reading):
        terminal.echo(line)
    unchanged = [row for row in found.preview if row.action == "unchanged"][_UNCHANGED_SHOWN:]
    preview_rows = [row for row in found.preview if row not in unchanged]
    for row in preview_rows:
        terminal.echo(_row(row))
    if found.dry_run and not found.lines and found.rows > len(preview_rows):
        terminal.echo(f"  … {found.rows} rows in all")
    for warning in found.warnings:
        terminal.echo(f"  warning, {_line(warning)}", err=True)
    for doubt in found.held:
        terminal.echo(f"  held, {_line(doubt)}", err=True)
    report_errors(found.lines)


def report_errors(lines: Iterable[LineView], reading: ReadingView | None = None) -> None:
    """Print the errors in a table's rows, and hints about options that may fix them."""
    hints: dict[str, None] = {}
    for line in _reading(reading):
        terminal.echo(line, err=True)
    for error in lines:
        terminal.echo(f"  {_line(error)}", err=True)
        _show_samples(error)
        if error.code in _NEXT:
            hints[_NEXT[error.code]] = None
    for hint in hints:
        terminal.echo(hint, err=True)


def summary(found: ImportView, *, of_people: bool = False) -> list[str]:
    """Return sentences that summarise an import: how many rows were added, changed, unchanged or skipped."""
    if found.lines:
        return ["Nothing will be imported until these lines are corrected."]
    would = "would be " if found.dry_run else ""
    messages = [
        f"{found.added} {would}added, {found.changed} {would}changed, {found.unchanged} there already."
    ]
    if of_people and (found.changed or found.left):
        left = f"{found.left} {'has' if found.left == 1 else 'have'} left"
        ending = " Nothing has been saved yet." if found.dry_run else ""
        messages = [
            f"{found.added} new, {found.changed} changed, {left}; {found.unchanged} there already.{ending}"
        ]
    if found.ending_bookings or found.ending_fixed_desks:
        messages.append(
            f"Seven days after the block, leavers lose their later desk bookings ({found.ending_bookings}) "
            f"and their fixed desks ({found.ending_fixed_desks}). Unblocking before then keeps both."
        )
    if found.emails_paused:
        messages.append(
            f"People whose emails {would or 'are '}paused until they prove an address: {found.emails_paused}."
        )
    if found.new_groups:
        messages.append(f"New groups: {', '.join(found.new_groups)}.")
    if found.skipped:
        kinds = [
            f"{name}: {count}"
            for reason, name in _COUNTED_REASONS.items()
            if (count := found.skipped_by_reason.get(reason))
        ]
        skipped = f"{found.skipped} {would}skipped"
        if kinds:
            skipped += f" ({', '.join(kinds)})"
        messages.append(f"{skipped}.")
    if held := found.skipped_by_reason.get("held"):
        messages.append(
            f"Held among them: {held}. Correct these rows, or run this command with --hold in a terminal to answer."
        )
    if any(row.reason == "past" for row in found.preview):
        messages.append("To import past bookings too, add --history.")
    if found.dry_run and any(warning.code == "passes-charged" for warning in found.warnings):
        messages.append(_NEXT["no-pass"])
    if found.as_guests:
        messages.append(f"{found.as_guests} for people without an account: as guests, under their name.")
    return messages


def _reading(reading: ReadingView | None) -> list[str]:
    if reading is None:
        return []
    if reading.format == "xlsx":
        others = ", ".join(sheet for sheet in reading.sheets if sheet != reading.sheet)
        form = f"an Excel workbook, sheet {reading.sheet}" + (f" (not read: {others})" if others else "")
    else:
        form = f"CSV in {reading.encoding} with {_DELIMITERS.get(reading.delimiter, reading.delimiter)}"
    order = f"; dates are {_ORDERS[reading.date_order]}" if reading.date_order in _ORDERS else ""
    lines = [f"Read as {form}; the header is on line {reading.header_line}{order}."]
    columns = [(column.heading or f"#{column.number}", column.field) for column in reading.columns]
    if used := [
        field if heading == field else f"{heading} as {field}" for heading, field in columns if field
    ]:
        lines.append(f"Columns used: {', '.join(used)}.")
    if ignored := [heading for heading, field in columns if not field]:
        lines.append(f"Columns ignored: {', '.join(ignored)}.")
    return lines


def _row(row: RowView) -> str:
    action = _ACTIONS.get(row.action, row.action) + (f" ({row.reason})" if row.reason else "")
    values = [
        f"{name}: {row.before[name] or '–'} → {row.values.get(name) or '–'}"
        if name in row.before
        else f"{name}: {row.values[name]}"
        for name in {**row.values, **row.before}
    ]
    return f"  {f'line {row.line}' if row.line else 'not in the list'}: {action}  {'; '.join(values)}"


def _show_samples(line: LineView) -> None:
    """Print the names that each encoding would give."""
    for encoding, names in zip(line.choices, line.samples or (), strict=False):
        terminal.echo(f"    {encoding:<13} {names}", err=True)


def _line(line: LineView) -> str:
    if not line.question or line.samples:
        return _place(line)
    return f"{_place(line)} [--answer {line.question}={'|'.join(line.choices)}]"


def _place(each: LineView) -> str:
    return f"line {each.line}{f', column {each.column}' if each.column else ''}: {each.detail}"
