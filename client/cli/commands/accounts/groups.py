"""`deskraft group …`: group administration. `deskraft space zone` assigns zones to groups."""

import click

from deskraft.client.cli import completion, context, hints, render
from deskraft.client.cli.commands.spaces.policy_options import format_warnings
from deskraft.client.cli.people import find_user_id
from deskraft.client.models import PolicyWarning
lazy from deskraft.client._async_client import Client


@click.group()
@context.everywhere
def group() -> None:
    """Create groups and manage their members. WHO is a login or an id.

    For administrators: deskraft login admin.

    \b
    Examples:
      deskraft group create founders "Founders"
      deskraft group add founders ann bob
      deskraft space zone hq attic --group founders --release-minutes 1440
    """


@group.command("list")
@context.everywhere
def list_groups() -> None:
    """List the groups.

    \b
    Example:
      deskraft group list
    """
    groups = context.run(lambda client: client.groups.all(), hints.advise)
    table = render.table("Group", "Name", "People")
    for item in groups:
        table.add_row(item.id, item.name, str(item.count))
    context.show({"items": groups}, table if groups else "There are no groups.")


@group.command()
@click.argument("group_id", metavar="GROUP", type=completion.GROUP)
@context.everywhere
def show(group_id: str) -> None:
    """Show who is in GROUP.

    \b
    Example:
      deskraft group show founders
    """
    details = context.run(lambda client: client.groups.get(group_id), hints.advise)
    table = render.table("Login", "Id", whole="Id")
    for member in details.members:
        table.add_row(render.person(member), member.id)
    context.show(
        details, f"{details.name} ({details.id})", table if details.members else "The group is empty."
    )


@group.command()
@click.argument("group_id", metavar="GROUP")
@click.argument("name")
@context.writing
def create(group_id: str, name: str) -> None:
    """Create a group. GROUP is its permanent ID, NAME its display name.

    \b
    Example:
      deskraft group create founders "Founders"
    """
    created = context.run(lambda client: client.groups.create(group_id, name), hints.advise)
    context.show(created, f"Created the group {name}.")


@group.command()
@click.argument("group_id", metavar="GROUP", type=completion.GROUP)
@click.argument("name")
@context.writing
def rename(group_id: str, name: str) -> None:
    """Give GROUP another name.

    \b
    Example:
      deskraft group rename founders "Founders of 2019"
    """
    context.run(lambda client: client.groups.rename(group_id, name), hints.advise)
    context.show({"id": group_id, "name": name}, f"{group_id} is called {name} now.")


@group.command()
@click.argument("group_id", metavar="GROUP", type=completion.GROUP)
@context.writing
def remove(group_id: str) -> None:
    """Remove GROUP and its memberships.

    \b
    Example:
      deskraft group remove founders
    """
    context.run(lambda client: client.groups.remove(group_id), hints.advise)
    context.show({"removed": group_id}, f"Removed the group {group_id}.")


def _change(name: str, message: str, explanation: str) -> None:
    async def work(client: Client, group_id: str, logins: tuple[str, ...]) -> list[PolicyWarning]:
        ids = [await find_user_id(client, login) for login in logins]
        add, remove = (ids, []) if name == "add" else ([], ids)
        warnings: list[PolicyWarning] = []
        await client.groups.change(group_id, add=add, remove=remove, on_warning=warnings.append)
        return warnings

    @click.argument("group_id", metavar="GROUP", type=completion.GROUP)
    @click.argument("logins", nargs=-1, required=True, metavar="WHO…", type=completion.USER)
    @context.writing
    def change(group_id: str, logins: tuple[str, ...]) -> None:
        warnings = context.run(lambda client: work(client, group_id, logins), hints.advise)
        result = {"group": group_id, name: logins} | ({"warnings": warnings} if warnings else {})
        context.show(result, message.format(", ".join(logins), group_id), hint=format_warnings(warnings))

    change.__doc__ = f"{explanation}\n\n\b\nExample:\n  deskraft group {name} founders ann bob"
    group.command(name)(change)


_change("add", "{}: now in {}.", "Add WHO to GROUP.")
_change("drop", "{}: no longer in {}.", "Take WHO out of GROUP; their bookings stay.")
