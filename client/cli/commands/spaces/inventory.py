"""Commands that change seats in bulk, delete seats and spaces, and list the remaining setup steps."""

from typing import Any

import click

from deskraft.client.cli import completion, context, render
from deskraft.client.cli.commands.spaces.consent import carry_out, changing, explain, show_change
from deskraft.client.cli.commands.spaces.seats import seat
from deskraft.wire.policies import FIRST_LIMITS
lazy from deskraft.client.seat_lists import seat_names

_space = click.argument("space_id", metavar="SPACE", type=completion.SPACE)
_attributes = click.option(
    "--attribute",
    "attributes",
    type=completion.ATTRIBUTE,
    multiple=True,
    help="An attribute of the seat; can be repeated.",
)


def names_in(listed: str) -> list[str]:
    """Expand a list with ranges, such as "Desk 1-3, Booth", into seat names. Raise a usage error if the list is invalid."""
    try:
        return seat_names(listed)
    except ValueError as error:
        raise click.UsageError(str(error)) from None


@seat.command(name="add-many")
@_space
@click.argument("listed", metavar="LIST")
@click.option("--zone", default="", help="The zone of the space that the seats are in.")
@_attributes
@context.writing
def add_many(space_id: str, listed: str, zone: str, attributes: tuple[str, ...]) -> None:
    """Add seats by name, with ranges: all or none.

    \b
    Example:
      deskraft space seat add-many hq "Desk 1-36, Phone booth" --zone attic
    """
    seats = [{"label": name, "zone": zone, "attributes": attributes} for name in names_in(listed)]
    change = context.run(lambda client: client.premises.change_seats(space_id, add=seats), explain)
    show_change(change, f"Added {len(seats)} seats to {space_id}.")


@seat.command(name="set-many")
@_space
@click.argument("listed", metavar="LIST")
@click.option("--zone", help="The zone of the space that the seats are in; '' for none.")
@_attributes
@click.option("--retired/--restored", default=None, help="Retire the seats, or restore them.")
@click.option("--rules-of", metavar="ZONE", help="The zone whose rules a new name for several zones gets.")
@changing
def set_many(
    space_id: str,
    listed: str,
    zone: str | None,
    attributes: tuple[str, ...],
    retired: bool | None,
    rules_of: str | None,
    **terms: Any,
) -> None:
    """Change or retire many seats: all or none.

    \b
    Example:
      deskraft space seat set-many hq "Desk 1-12" --zone quiet --attribute monitor
    """
    options = {"zone": zone, "attributes": attributes or None, "retired": retired}
    fields = {name: value for name, value in options.items() if value is not None}
    if not fields:
        raise click.UsageError("nothing to change: give --zone, --attribute, --retired or --restored")
    seats = [{"id": name, **fields} for name in names_in(listed)]
    carry_out(
        lambda premises, how: premises.change_seats(space_id, change=seats, rules_of=rules_of, **how),
        terms,
        f"Changed {len(seats)} seats.",
    )


@seat.command(name="delete")
@_space
@click.argument("seats", metavar="SEAT…", nargs=-1, required=True, type=completion.SEAT)
@context.removing
def delete_seats(space_id: str, seats: tuple[str, ...]) -> None:
    """Delete seats that were never booked: all or none.

    \b
    Example:
      deskraft space seat delete hq N1 "Phone booth"
    """
    change = context.run(lambda client: client.premises.change_seats(space_id, delete=seats), explain)
    show_change(change, f"Deleted {', '.join(seats)}.")


@click.command(name="delete")
@_space
@context.removing
def delete_space(space_id: str) -> None:
    """Delete a space that was never booked, with its seats and plan.

    \b
    Example:
      deskraft space delete roof
    """
    show_change(context.run(lambda client: client.premises.delete(space_id), explain), f"Deleted {space_id}.")


@click.command()
@context.everywhere
def setup() -> None:
    """Show what is left to set up in a new cluster.

    \b
    Example:
      deskraft space setup
    """
    status = context.run(lambda client: client.premises.setup(), explain)
    limits = " ".join(f"--{name.replace('_', '-')} {value}" for name, value in FIRST_LIMITS.items())
    table = render.table("Step", "Next")
    for step, done, next_action in (
        (
            "Space",
            status.has_space and status.placeholder_space_id is None,
            "log in on the page, or: deskraft space create",
        ),
        *(
            (f"Limits of {space_id}", False, f"deskraft space policy {space_id} {limits}")
            for space_id in status.unlimited_spaces
            if space_id != status.placeholder_space_id
        ),
        ("Users", status.has_members, "invite people on the page"),
        ("Mail", status.has_mail, "set smtp in cluster.yml"),
        ("Backups", status.has_backups, "deskraft cluster backups --help"),
        ("Public address", status.has_public_url, "set public_url in cluster.yml"),
        ("Two-factor authentication", status.has_second_factor, "turn it on in your account on the page"),
    ):
        table.add_row(step, "done" if done else next_action)
    context.show(status, table)
