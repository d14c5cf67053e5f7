"""Handles and displays affected bookings for the commands that change spaces and seats.

A change that affects bookings, ends fixed desks or changes seats' zone rules is refused with their list,
unless `--if-affected keep` or `cancel` is given. With that option the list is first fetched and shown, and
the change is applied only if the list is still the same.
"""

from collections.abc import Awaitable, Callable, Iterator, Sequence
from functools import partial
from typing import Any, Literal

import click

from deskraft.client.admin.admin_spaces import Agreed, Premises, SpaceChange
from deskraft.client.cli import context, render, terminal
from deskraft.client.cli.commands.imports import table_reading
from deskraft.client.cli.commands.spaces.policy_options import format_warnings
from deskraft.client.errors import Refused
from deskraft.client.models import Booking, EndedAssignment, SpecialDays, ZoneMove
lazy from deskraft.client._async_client import Client

SHOWN_BOOKINGS = 20

_DAYS = {
    "stay_closed": "These days stay closed, unless you give --open-closed",
    "opened": "These closed days open",
    "longer": "These days get longer hours than they had",
    "stay_open": "These holidays keep their own hours",
}
_NEXT = {
    "forbidden": "Log in as an administrator: deskraft login admin",
    "affected-changed": "To go ahead, choose what happens to any bookings: --if-affected keep or --if-affected cancel (and --reason)",
    "unknown-group": "The groups: deskraft group list",
    "not-found": "The spaces and their seats: deskraft space list, deskraft space show SPACE",
    "space-exists": "The spaces, with those that are retired: deskraft space list --all",
    "in-use": "Retire it instead: deskraft space retire SPACE, deskraft space seat retire SPACE SEAT",
    "too-many-affected": "Close or retire less at a time, or keep them: --if-affected keep",
}

Change = Callable[[Premises, dict[str, Any]], Awaitable[SpaceChange]]


OPEN_CLOSED = click.option(
    "--open-closed", is_flag=True, help="Also open the holidays, closures and closed weekdays in a range."
)


# Adds the --dry-run, --reason and --if-affected options to a command that may affect bookings.
changing = context.stacked(
    context.writing,
    click.option(
        "--if-affected",
        type=click.Choice(["keep", "cancel"]),
        help="Confirm the listed effects, and keep or cancel the affected bookings.",
    ),
    click.option("--reason", default="", help="The reason, shown to the people affected."),
    click.option(
        "--dry-run", is_flag=True, help="Only show which bookings and fixed desks the change would affect."
    ),
)


def carry_out(
    change: Change, terms: dict[str, Any], done: str, explainer: Callable[[Refused], None] | None = None
) -> None:
    """Run a change with the options added by `changing`, and print the result.

    With --if-affected, a dry run first lists the affected bookings and provides the token that confirms the change.
    """
    if_affected: Literal["keep", "cancel"] | None = terms["if_affected"]
    dry_run: bool = terms["dry_run"]

    async def work(client: Client) -> SpaceChange:
        premises, options = client.premises, {"reason": terms["reason"]}
        if dry_run or if_affected is None:
            return await change(premises, {**options, "dry_run": dry_run})
        preview = await change(premises, {**options, "dry_run": True})
        if not context.wants_json():
            _list_consented(preview)
        return await change(premises, {**options, "agreed": Agreed(preview.token, if_affected)})

    result = context.run(work, explainer or explain)
    if result.table is not None:
        table_reading.report(result.table)
    if dry_run:
        desks = len(result.assignments)
        bookings = result.affected - desks - len(result.zone_moves)
        ending = f" and {desks} fixed desks would end" if desks else ""
        summary = f"{bookings} bookings would be affected{ending}; nothing was done."
        listing = partial(_list_consented, result)
        context.show(result, listing, *_other_effects(result), summary, hint=format_warnings(result.warnings))
    else:
        show_change(result, done)


def show_change(change: SpaceChange, done: str) -> None:
    """Print the result of a space change, and its effect on bookings, fixed desks and days."""
    bookings_summary = (
        f"{change.cancelled} bookings cancelled." if change.cancelled else f"{change.affected} bookings kept."
    )
    ended = (
        f"The fixed desk of {_holder(desk)} at {desk.seat_label} has ended." for desk in change.assignments
    )
    context.show(
        change,
        done,
        *([bookings_summary] if change.affected else []),
        *ended,
        *_other_effects(change),
        hint=format_warnings(change.warnings),
    )


def _other_effects(change: SpaceChange) -> Iterator[str]:
    """Yield a line for each effect that needs no consent."""
    for name, heading in _DAYS.items():
        if ranges := change.days and getattr(change.days, name):
            yield f"{heading}: {'; '.join(map(format_days, ranges))}"
    for desk in change.fixed_desks:
        yield _losing_time(desk)
    if change.outsider_count:
        yield f"{change.outsider_count} bookings in the zone are by people outside its groups, and stay:"
        yield from map(_booking_line, change.outsiders[:SHOWN_BOOKINGS])
    for desk in change.outsider_desks:
        yield f"{_holder(desk)} is outside the zone's groups, and keeps the fixed desk {desk.seat_label}."
    if change.staff:
        yield f"No longer staff, even if the space is restored: {', '.join(user.login for user in change.staff)}"


def format_days(days: SpecialDays) -> str:
    """Format a range of dates with its hours and its reason."""
    dates = days.first if days.first == days.last else f"{days.first} to {days.last}"
    hours = f"{days.opens}-{days.closes}" if days.opens else "holiday" if days.holiday else "closed"
    return f"{dates}  {hours}{f'  ({days.reason})' if days.reason else ''}"


def _losing_time(desk: EndedAssignment) -> str:
    return f"The fixed desk of {_holder(desk)} at {desk.seat_label} loses time and stays assigned."


def _list_consented(preview: SpaceChange) -> None:
    list_bookings(preview.bookings, preview.affected, preview.assignments, preview.zone_moves)


def _holder(desk: EndedAssignment) -> str:
    return desk.user.login if desk.user else "an erased user"


def explain(refused: Refused) -> None:
    """Print the bookings that block a refused change, and a suggested next step."""
    affected = refused.problem.affected
    if affected is not None:
        list_bookings(affected.bookings, affected.count, affected.assignments, affected.zone_moves)
        for desk in affected.fixed_desks:
            terminal.echo(_losing_time(desk), err=True)
    if refused.code in _NEXT:
        terminal.echo(_NEXT[refused.code], err=True)


def list_bookings(
    bookings: list[Booking], count: int, ended: Sequence[EndedAssignment] = (), moves: Sequence[ZoneMove] = ()
) -> None:
    """Print the affected bookings, ending fixed desks and moves between zones; `count` is their total."""
    for move in moves:
        terminal.echo(f"  {move.detail}", err=True)
    for desk in ended:
        terminal.echo(
            f"  {desk.seat_id}  the fixed desk of {_holder(desk)} ends permanently  {desk.id}", err=True
        )
    for booking in bookings[:SHOWN_BOOKINGS]:
        terminal.echo(_booking_line(booking), err=True)
    if count - len(ended) - len(moves) > SHOWN_BOOKINGS:
        terminal.echo(f"  … {count} in all", err=True)


def _booking_line(booking: Booking) -> str:
    return f"  {booking.seat_id}  {render.span(booking.starts_at, booking.ends_at, None)}  {booking.id}"
