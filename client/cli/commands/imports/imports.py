"""The `deskraft import` and `deskraft export` commands, and the commands that load a space's closures from a table or from public holidays."""

import codecs
import sys
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import Any, Literal

import click
import msgspec

from deskraft.client.cli import completion, context, input_files, terminal
from deskraft.client.cli.commands.accounts import personal_invitations
from deskraft.client.cli.commands.imports import table_reading
from deskraft.client.cli.commands.imports.import_progress import ProgressBar
from deskraft.client.cli.commands.spaces.consent import OPEN_CLOSED, carry_out, changing
from deskraft.client.cli.commands.spaces.consent import explain as explain_change
from deskraft.client.errors import Refused
from deskraft.client.models import Holidays
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.accounts import PersonalInvitation, SkippedPerson
lazy from deskraft.client.models import Imported
lazy from deskraft.client.private_files import write_private
lazy from deskraft.wire.problems import LineView

TABLES = ("people", "seats", "bookings", "closures", "assignments")
_FILE = click.Path(exists=True, dir_okay=False, path_type=Path)


@click.command(name="import")
@click.argument("what", type=click.Choice(["people", "seats", "bookings", "assignments", "passes"]))
@click.argument("file", type=_FILE)
@completion.space_option(help="Import into this space, whatever the table says.")
@click.option("--dry-run", is_flag=True, help="Only show how the file is read, and what would be done.")
@click.option(
    "--history", is_flag=True, help="Also import past bookings. No notifications are sent for them."
)
@click.option("--paid", is_flag=True, help="The bookings are paid for already, and spend no passes.")
@click.option(
    "--create-groups/--no-create-groups",
    default=None,
    help="Create the missing groups of people. By default: those of a column Team.",
)
@click.option(
    "--sync", is_flag=True, help="Block missing people whom an import created or a --sync list named."
)
@click.option(
    "--adopt", is_flag=True, help="With --sync, also block missing people whom any other list named."
)
@click.option(
    "--add-only", is_flag=True, help="Only add new people, and leave existing accounts as they are."
)
@click.option(
    "--hold",
    is_flag=True,
    help="Let doubtful rows of people wait, import the others, and tell the administrators.",
)
@click.option(
    "--answers",
    "answers_file",
    type=click.Path(dir_okay=False, path_type=Path),
    metavar="FILE",
    help="Read answers from this file, and save new ones in it, so that later imports run unattended.",
)
@click.option(
    "--in-parts",
    is_flag=True,
    help="Apply over 200 rows in parts, which keeps the nodes responsive. After an interruption, run it again.",
)
@click.option("--invite", is_flag=True, help="Then invite everyone who has not joined and has no invitation.")
@personal_invitations.sending_options
@table_reading.reading_options
@context.writing
def import_(
    *,
    what: Literal["people", "seats", "bookings", "assignments", "passes"],
    file: Path,
    space_id: str | None,
    dry_run: bool,
    history: bool,
    paid: bool,
    create_groups: bool | None,
    sync: bool,
    adopt: bool,
    add_only: bool,
    hold: bool,
    answers_file: Path | None,
    in_parts: bool,
    invite: bool,
    language: str,
    links_file: Path | None,
    **given: Any,
) -> None:
    """Import people, seats, bookings and more from CSV or .xlsx.

    For administrators. Without --hold, nothing is imported unless every row is valid. The command accepts the output of
    `deskraft export --table`, exports of LibreBooking and MRBS, and your own tables with headings in English, Russian or
    German, with up to 250,000 rows. Importing a file again is safe, and resumes an interrupted import.

    People need a login or an email address, and choose a password through their invitation. Importing an updated list
    updates their accounts, and blocks those who have left. An import never grants the administrator or staff role.

    \b
    Examples:
      deskraft import people members.xlsx --dry-run
      deskraft import people members.xlsx --invite --links links.csv
      deskraft import people staff.csv --sync --hold --in-parts --answers answers.json
      deskraft import seats resources.csv --space hq --column Wing=zone
      deskraft import bookings reservations.csv --space hq --date-order dmy
      deskraft import bookings mrbs-report.csv --space hq --history
    """
    if history and what != "bookings":
        raise click.UsageError("--history applies only to bookings")
    if paid and what != "bookings":
        raise click.UsageError("--paid applies only to bookings")
    has_people_option = invite or sync or adopt or add_only or hold or create_groups is not None
    if has_people_option and what != "people":
        raise click.UsageError(
            "--invite, --sync, --adopt, --add-only, --hold and --create-groups apply only to people"
        )
    if add_only and (sync or adopt):
        raise click.UsageError("--add-only changes no account, so it excludes --sync and --adopt")
    if links_file is not None and not invite:
        raise click.UsageError("--links needs --invite")
    data = input_files.read_table(file)
    options = table_reading.read_options(given)
    options = table_reading.with_saved_answers(options, answers_file)

    async def work(client: Client, *, dry_run: bool = dry_run) -> Imported:
        if what == "passes":
            return await client.passes.import_table(data, dry_run=dry_run, options=options)
        with ProgressBar(dry_run=dry_run) as bar:
            return await client.import_table(
                what,
                data,
                space_id=space_id,
                dry_run=dry_run,
                options=options,
                history=history,
                paid=paid,
                progress=bar.show,
                create_groups=create_groups,
                sync=sync,
                adopt=adopt,
                update=not add_only,
                atomic=not in_parts,
                hold=hold,
            )

    async def attempt(client: Client) -> Imported | Refused:
        try:
            return await work(client)
        except Refused as refused:
            if table_reading.can_prompt(refused.problem.lines):
                return refused
            raise

    # A terminal asks first, so that the administrators are not told of questions that are answered at once,
    # and so that no account is created on a wrong assumption.
    asked: set[str] = set()
    while what == "people" and table_reading.is_interactive():
        preview = context.run(partial(work, dry_run=True), explain)
        questions = [line for line in preview.held if line.question and line.question not in asked]
        if not hold:
            questions = [line for line in questions if line.code == "ambiguous-returner"]
        if table_reading.can_prompt(preview.lines):
            options = table_reading.prompt_for_answers(preview.lines, options)
        elif questions:
            options = table_reading.prompt_for_answers(questions, options, may_postpone=True)
            asked.update(line.question for line in questions)
        elif assumptions := table_reading.assumed_newcomers(preview, options):
            options = table_reading.prompt_for_answers(assumptions, options, has_default=True)
        else:
            break
        options = table_reading.with_saved_answers(options, answers_file)
    while True:
        result = context.run(attempt, explain)
        lines = result.problem.lines if isinstance(result, Refused) else result.lines
        if not isinstance(result, Refused) and not table_reading.can_prompt(lines):
            break
        options = table_reading.with_saved_answers(
            table_reading.prompt_for_answers(lines, options), answers_file
        )
    table_reading.with_saved_answers(table_reading.by_heading(options, result.reading), answers_file)
    table_reading.report(result)
    summary = table_reading.summary(result, of_people=what == "people")
    if what == "passes" and (unit := options.answers.get("plain-unit")):
        summary.append(f"Your answer for amounts of an unclear unit: {unit}.")
    if invite and not dry_run:
        skipped: list[SkippedPerson] = []
        invitations = _invite(language, summary, skipped)
        summary += personal_invitations.report(invitations, skipped, links_file)
        context.show(
            msgspec.structs.asdict(result) | {"invitations": invitations, "not_invited": skipped}, *summary
        )
        return
    hint = (
        "To invite them: deskraft invitation send"
        if what == "people" and result.added and not dry_run
        else ""
    )
    context.show(result, *summary, hint=hint)
    if result.lines:
        sys.exit(context.EXIT_REFUSED)


def _invite(language: str, summary: list[str], skipped: list[SkippedPerson]) -> list[PersonalInvitation]:
    """Invite the people after an import, and fill `skipped`.

    A refusal says that the import itself is done.
    """

    async def work(client: Client) -> list[PersonalInvitation]:
        client.make_key()  # The import has used the first key of `--key`.
        try:
            return await client.people.invite_people(language=language, on_skipped=skipped.extend)
        except Refused as refused:
            advice = refused.problem.title + "."
            if refused.code == "step-up-needed":
                advice = (
                    "To invite without a second factor, use a token with only the scope admin:staff-list."
                )
            detail = f"The list is imported ({summary[0].rstrip('.')}), but the invitations failed. {advice}"
            raise Refused(msgspec.structs.replace(refused.problem, detail=detail)) from None

    return context.run(work)


@click.command()
@click.argument("file", required=False, type=click.Path(dir_okay=False, path_type=Path))
@click.option(
    "--table",
    "what",
    type=click.Choice(TABLES),
    help="A table of the cluster: CSV, or a workbook if FILE ends in .xlsx. For administrators.",
)
@completion.space_option(help="Export only this space.")
@completion.date_option("--from", "first", help="Bookings from this day on.")
@completion.date_option("--to", "last", help="Bookings up to this day.")
@context.status_option
@click.option("--search", metavar="TEXT", help="Only people with this in their login.")
@click.option(
    "--delimiter",
    type=click.Choice(["comma", "semicolon"]),
    help="The CSV delimiter. Russian and German Excel expect a semicolon.",
)
@context.everywhere
def export(file: Path | None, what: Any, **given: Any) -> None:
    """Export your data as JSON, or a table of the cluster.

    Without --table, exports everything that Deskraft stores about you. The output goes to FILE, which only you can read, or to
    standard output.

    \b
    Examples:
      deskraft export me.json
      deskraft export people.xlsx --table people
      deskraft export bookings.csv --table bookings --space hq --from today
    """
    filters = {name: value for name, value in given.items() if value}
    if what is None and filters:
        raise click.UsageError("these options require --table")
    is_workbook = what is not None and file is not None and file.suffix.lower() == ".xlsx"
    if is_workbook:
        filters["file_format"] = "xlsx"

    async def work(client: Client) -> bytes:
        if what is not None:
            return await client.export_table(what, **filters)
        return msgspec.json.format(msgspec.json.encode(await client.people.export()), indent=2) + b"\n"

    text = context.run(work)
    if file is None:
        # `echo` would print the carriage return that ends a row of CSV as an escape.
        lines = text.decode().replace("\r\n", "\n").rstrip("\n")
        if what is None:
            terminal.echo_json(lines)
        else:
            terminal.echo(lines)
        return
    with context.saving(file):
        # Excel needs the byte order mark to detect UTF-8.
        write_private(file, text if what is None or is_workbook else codecs.BOM_UTF8 + text)
    context.show({"file": str(file)}, f"Written to {file}.")


@click.command()
@click.argument("space_id", metavar="SPACE", type=completion.SPACE)
@click.argument("file", type=_FILE)
@table_reading.reading_options
@OPEN_CLOSED
@changing
def closures(space_id: str, file: Path, open_closed: bool, **terms: Any) -> None:
    """Close SPACE on the days of a CSV or .xlsx file.

    The columns are first, last, opens, closes, reason and kind; only "first" is required. A row with opens
    and closes sets special hours; a row without them closes the space, for a holiday if its kind is
    "holiday".

    \b
    Example:
      deskraft space closures hq 2027.csv --if-affected keep
    """
    data = input_files.read_table(file)
    options = table_reading.read_options(terms)

    async def questions(client: Client) -> list[LineView]:
        try:
            await client.premises.close_days(space_id, csv=data, options=options, dry_run=True)
        except Refused as refused:
            return list(refused.problem.lines)
        return []

    while table_reading.is_interactive() and table_reading.can_prompt(lines := context.run(questions)):
        options = table_reading.prompt_for_answers(lines, options)
    carry_out(
        lambda premises, how: premises.close_days(
            space_id, csv=data, options=options, open_closed=open_closed, **how
        ),
        terms,
        f"The days of {space_id} are set.",
        explain,
    )


@click.command()
@click.argument("space_id", metavar="[SPACE]", type=completion.SPACE, required=False)
@click.argument("country", metavar="[COUNTRY]", required=False)
@click.argument("year", metavar="[YEAR]", type=click.IntRange(2000, 2100), required=False)
@click.option("--region", default="", help="A part of the country, as BY for Bavaria.")
@context.language_option(help="Language of the holidays' names.")
@changing
def holidays(
    space_id: str | None, country: str | None, year: int | None, region: str, language: str, **terms: Any
) -> None:
    """Close SPACE on the public holidays of COUNTRY in YEAR.

    A single day with its own hours keeps them. The space opens on Saturdays that are official working days.
    Without arguments, lists the supported countries.

    \b
    Examples:
      deskraft space holidays
      deskraft space holidays hq RU 2027 --language ru --dry-run
      deskraft space holidays hq DE 2027 --region BY --if-affected keep
    """
    if space_id is None:
        supported: Holidays = context.run(lambda client: client.holidays(), explain_change)
        context.show(supported, " ".join(entry.code for entry in supported.countries))
        return
    if country is None or year is None:
        raise click.UsageError("name a country and a year, as RU 2027")
    code = country.upper()
    done = f"{space_id} is closed on the public holidays of {code} in {year}."
    if not context.wants_json():
        days = context.run(
            lambda client: client.holidays(code, year, region=region, language=language), explain_change
        )
        if terms["dry_run"]:
            for holiday in sorted([*days.days, *days.working_days], key=lambda each: each.date):
                terminal.echo(f"  {holiday.date}  {holiday.name}", err=True)
        if days.warning:
            terminal.echo(days.warning, err=True)
        today = datetime.now(UTC).astimezone().date()
        if days.days and days.days[-1].date < today.isoformat():
            advice = f"Add those of {max(year + 1, today.year)}."
            done = f"The public holidays of {code} in {year} are over, and past days are not closed. {advice}"
    carry_out(
        lambda premises, how: premises.close_days(
            space_id, country=code, year=year, region=region, language=language, **how
        ),
        terms,
        done,
    )


def explain(refused: Refused) -> None:
    """Print the invalid rows of a refused table, then any affected bookings and a suggested next step."""
    table_reading.report_errors(refused.problem.lines, refused.problem.reading)
    explain_change(refused)
