"""Shared by commands that change spaces and seats: handling and display of affected bookings.

A change that touches accepted bookings is refused with the list of them, unless `--if-affected keep` or `cancel` says what to do with them.
With that option the list is first fetched and shown, and the change is made only if it is still the same then.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Literal, TypeVar

import click

from deskraft.client.admin.admin_spaces import Agreed, Premises, SpaceChange
from deskraft.client.cli import context, render, terminal
from deskraft.client.cli.commands.spaces import table_reading
from deskraft.client.cli.commands.spaces.policy_options import format_warnings
from deskraft.client.errors import Refused
from deskraft.client.models import Booking, EndedAssignment

if TYPE_CHECKING:
    from deskraft.client._async_client import Client

SHOWN_BOOKINGS = 20

_NEXT = {
    "forbidden": "Log in as an administrator: deskraft login admin",
    "affected-changed": "Choose what to do with them: --if-affected keep or --if-affected cancel (and --reason)",
    "unknown-group": "The groups: deskraft group list",
    "not-found": "The spaces and their seats: deskraft space list, deskraft space show SPACE",
    "space-exists": "The spaces, with those that are retired: deskraft space list --all",
    "in-use": "Retire it instead: deskraft space retire SPACE, deskraft space seat retire SPACE SEAT",
    "too-many-affected": "Close or retire less at a time, or keep them: --if-affected keep",
}

AnyCommand = TypeVar("AnyCommand", bound=Callable[..., Any])
Change = Callable[[Premises, dict[str, Any]], Awaitable[SpaceChange]]


def changing(command: AnyCommand) -> AnyCommand:
    """Give a command what every change that may touch bookings has."""
    for option in (
        click.option(
            "--dry-run", is_flag=True, help="Only show which bookings and fixed desks it would affect."
        ),
        click.option("--reason", default="", help="The reason, shown to the people affected."),
        click.option(
            "--if-affected",
            type=click.Choice(["keep", "cancel"]),
            help="What to do with bookings that it affects.",
        ),
    ):
        command = option(command)
    return context.writing(command)


def carry_out(
    change: Change, terms: dict[str, Any], done: str, explainer: Callable[[Refused], None] | None = None
) -> None:
    """Make a change as the terms of `changing` say."""
    fate: Literal["keep", "cancel"] | None = terms["if_affected"]
    dry_run: bool = terms["dry_run"]

    async def work(client: Client) -> SpaceChange:
        premises, how = client.premises, {"reason": terms["reason"]}
        if dry_run or fate is None:
            return await change(premises, {**how, "dry_run": dry_run})
        seen = await change(premises, {**how, "dry_run": True})
        if not context.wants_json():
            list_bookings(seen.bookings, seen.affected, seen.assignments)
        return await change(premises, {**how, "agreed": Agreed(seen.token, fate)})

    made = context.run(work, explainer or explain)
    if made.table is not None:
        table_reading.report(made.table)
    if dry_run:
        desks = len(made.assignments)
        ending = f" and {desks} fixed desks would end" if desks else ""
        summary = f"{made.affected - desks} bookings would be affected{ending}; nothing was done."
        listing = partial(list_bookings, made.bookings, made.affected, made.assignments)
        context.show(made, listing, summary, hint=format_warnings(made.warnings))
    else:
        show_change(made, done)


def show_change(change: SpaceChange, done: str) -> None:
    """The result of the change, and its effect on bookings."""
    became = (
        f"{change.cancelled} bookings cancelled." if change.cancelled else f"{change.affected} bookings kept."
    )
    ended = (
        f"The fixed desk of {_holder(desk)} at {desk.seat_label} has ended." for desk in change.assignments
    )
    context.show(
        change, done, *([became] if change.affected else []), *ended, hint=format_warnings(change.warnings)
    )


def _holder(desk: EndedAssignment) -> str:
    return desk.user.login if desk.user else "an erased user"


def explain(refused: Refused) -> None:
    """The bookings that are in the way, and what to do next."""
    affected = refused.problem.affected
    if affected is not None:
        list_bookings(affected.bookings, affected.count, affected.assignments)
    if refused.code in _NEXT:
        terminal.echo(_NEXT[refused.code], err=True)


def list_bookings(bookings: list[Booking], count: int, ended: Sequence[EndedAssignment] = ()) -> None:
    """Print the affected bookings and the fixed desks that end; `count` is the number of both."""
    for desk in ended:
        terminal.echo(
            f"  {desk.seat_id}  the fixed desk of {_holder(desk)} ends permanently  {desk.id}", err=True
        )
    for booking in bookings[:SHOWN_BOOKINGS]:
        when = render.span(booking.starts_at, booking.ends_at, None)
        terminal.echo(f"  {booking.seat_id}  {when}  {booking.id}", err=True)
    if count - len(ended) > SHOWN_BOOKINGS:
        terminal.echo(f"  … {count} in all", err=True)
