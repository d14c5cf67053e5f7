"""`deskraft assignment …`: fixed desks."""

from datetime import date
from typing import Literal

import click
lazy from rich.table import Table

from deskraft.client.admin.admin_spaces import Agreed
from deskraft.client.cli import completion, context, render, terminal
from deskraft.client.cli.commands.booking.bookings import user_id_of
from deskraft.client.cli.commands.spaces import consent
from deskraft.client.cli.commands.spaces.outages import confirm_assignment
from deskraft.client.errors import Refused
from deskraft.wire.spaces import WEEKDAYS
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.assignments import Assignment

_SPACE = click.argument("space_id", metavar="SPACE", type=completion.SPACE)
_ID = click.argument("assignment_id", metavar="ID")
_FIRST = click.argument("first", type=completion.DATE)
_LAST = click.argument("last", type=completion.DATE, required=False)
_WHICH = click.option(
    "--id",
    "assignment_id",
    metavar="ID",
    help="Which fixed desk, if you have several or act for another user.",
)
_WHERE = completion.space_option(help="The space of the fixed desk.")


@click.group()
@context.everywhere
def assignment() -> None:
    """Assign fixed desks and release unused days.

    \b
    Examples:
      deskraft assignment add hq A1 ada tomorrow --weekdays mon,tue
      deskraft assignment release today friday
    """


def _weekdays(_context: click.Context, _parameter: click.Parameter, text: str) -> list[str]:
    names = text.lower().replace(",", " ").split()
    if not set(names) <= set(WEEKDAYS):
        raise click.BadParameter(f"must be some of {','.join(WEEKDAYS)}")
    return names


@assignment.command("add")
@_SPACE
@click.argument("seat", type=completion.SEAT_AS_TYPED)
@click.argument("login")
@_FIRST
@_LAST
@click.option(
    "--weekdays",
    default="",
    metavar="mon,tue",
    callback=_weekdays,
    help="Only on these weekdays. [default: every day]",
)
@click.option(
    "--if-affected", type=click.Choice(["keep", "cancel"]), help="What to do with conflicting bookings."
)
@click.option("--reason", default="", help="The reason, shown to the people affected.")
@context.writing
def add(
    space_id: str,
    seat: str,
    login: str,
    first: str,
    last: str | None,
    weekdays: list[str],
    if_affected: Literal["keep", "cancel"] | None,
    reason: str,
) -> None:
    """Assign a fixed desk to LOGIN; for staff.

    The assignment runs from the date FIRST until LAST, or indefinitely. Conflicting bookings are listed first.

    \b
    Examples:
      deskraft assignment add hq A1 ada tomorrow
      deskraft assignment add hq A1 ada tomorrow "$(date -I -d '3 months')" --if-affected cancel
    """

    async def work(client: Client) -> Assignment:
        args = space_id, seat, await user_id_of(client, login), first, last
        await confirm_assignment(client, space_id, seat, first, last, weekdays)
        try:
            return await client.assignments.assign(*args, weekdays=weekdays, reason=reason)
        except Refused as refused:
            affected = refused.problem.affected
            if affected is None or if_affected is None:
                raise
            if not context.wants_json():
                consent.list_bookings(affected.bookings, affected.count)
        agreed = Agreed(affected.token, if_affected)
        return await client.assignments.assign(*args, weekdays=weekdays, reason=reason, agreed=agreed)

    desk = context.run(work, _explain)
    context.show(desk, f"{desk.seat_id} is the fixed desk of {login} from {desk.first}: {desk.id}")


@assignment.command("list")
@click.argument("space_id", metavar="[SPACE]", type=completion.SPACE, required=False)
@click.option("--past", is_flag=True, help="List the fixed desks that have ended instead.")
@context.everywhere
def list_(space_id: str | None, past: bool) -> None:
    """List your fixed desks, or those of SPACE.

    \b
    Examples:
      deskraft assignment list
      deskraft assignment list hq
    """
    desks = context.run(
        lambda client: (
            client.assignments.of_space(space_id, past=past)
            if space_id
            else client.assignments.mine(past=past)
        )
    )
    context.show(desks, _table(desks) if desks else "No fixed desks.")


@assignment.command("show")
@_SPACE
@_ID
@context.everywhere
def show(space_id: str, assignment_id: str) -> None:
    """Show a fixed desk and its released days.

    \b
    Examples:
      deskraft assignment show hq 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
    """
    desk = context.run(lambda client: client.assignments.get(space_id, assignment_id), _explain)
    context.show(desk, _table([desk]), *_released(desk))


@assignment.command("end")
@_SPACE
@_ID
@click.option(
    "--after",
    type=completion.DATE,
    metavar="DATE",
    help="The last day of the assignment. [default: it ends now]",
)
@context.writing
def end(space_id: str, assignment_id: str, after: str | None) -> None:
    """End a fixed desk assignment; for staff.

    \b
    Examples:
      deskraft assignment end hq 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d --after friday
    """
    if after is None:
        context.run(lambda client: client.assignments.end(space_id, assignment_id), _explain)
        context.show({"id": assignment_id, "status": "ended"}, "The fixed desk has ended.")
    else:
        shortened = context.run(
            lambda client: client.assignments.shorten(space_id, assignment_id, after), _explain
        )
        context.show(shortened, f"The fixed desk ends after {shortened.until}.")


@assignment.command("release")
@_FIRST
@_LAST
@_WHERE
@_WHICH
@context.writing
def release(first: str, last: str | None, space_id: str | None, assignment_id: str | None) -> None:
    """Release days of your fixed desk to others.

    The waitlist gets the days first; then any user can book them.

    \b
    Examples:
      deskraft assignment release today friday
    """

    async def work(client: Client) -> Assignment:
        return await client.assignments.release(
            *await _chosen(client, space_id, assignment_id, first, last), first, last
        )

    changed = context.run(work, _explain)
    context.show(changed, *_released(changed))


@assignment.command("reclaim")
@_FIRST
@_LAST
@_WHERE
@_WHICH
@context.writing
def reclaim(first: str, last: str | None, space_id: str | None, assignment_id: str | None) -> None:
    """Take back released days that are still free.

    \b
    Examples:
      deskraft assignment reclaim tomorrow
    """

    async def work(client: Client) -> Assignment:
        return await client.assignments.reclaim(
            *await _chosen(client, space_id, assignment_id, first, last), first, last
        )

    changed = context.run(work, _explain)
    context.show(changed, *_released(changed))


async def _chosen(
    client: Client, space_id: str | None, assignment_id: str | None, first: str, last: str | None
) -> tuple[str, str]:
    if space_id and assignment_id:
        return space_id, assignment_id
    own_desks = await client.assignments.mine()
    matches = [
        desk for desk in own_desks if space_id in (None, desk.space_id) and assignment_id in (None, desk.id)
    ]
    if len(matches) > 1:
        matches = [desk for desk in matches if _has_a_day(desk, first, last or first)] or matches
    if len(matches) != 1:
        have = "several fixed desks" if matches else "no such fixed desk"
        raise click.UsageError(f"you have {have}: choose with --space and --id (deskraft assignment list)")
    return matches[0].space_id, matches[0].id


def _has_a_day(desk: Assignment, first: str, last: str) -> bool:
    start, end = date.fromisoformat(max(first, desk.first)), date.fromisoformat(min(last, desk.until or last))
    days = range(min((end - start).days + 1, len(WEEKDAYS)))
    return any(WEEKDAYS[(start.weekday() + offset) % len(WEEKDAYS)] in desk.weekdays for offset in days)


def _table(found: list[Assignment]) -> Table:
    table = render.table("Space", "Seat", "Holder", "From", "Until", "Weekdays", "ID", whole="ID")
    for desk in found:
        holder = "" if desk.user is None else render.person(desk.user)
        weekdays = "all" if len(desk.weekdays) == len(WEEKDAYS) else " ".join(desk.weekdays)
        until = desk.holders_last_day or desk.until or ""
        table.add_row(desk.space_id, desk.seat_id, holder, desk.first, until, weekdays, desk.id)
    return table


def _released(found: Assignment) -> list[str]:
    lines = []
    for period in found.released:
        dates = period.first if period.first == period.last else f"{period.first} to {period.last}"
        lines.append(
            f"Given away: {dates}" + (f" (booked: {', '.join(period.booked)})" if period.booked else "")
        )
    return lines or ["No days are given away."]


def _explain(refused: Refused) -> None:
    if refused.code == "affected-changed":
        consent.explain(refused)
    elif refused.code in ("assignment-not-found", "seat-assigned"):
        terminal.echo("The fixed desks: deskraft assignment list SPACE", err=True)
