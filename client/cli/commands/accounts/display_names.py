"""The `deskraft name` and `deskraft people` commands, which set display names and search users by name."""

import click

from deskraft.client.cli import completion, context, hints, render
from deskraft.client.cli.people import find_user_id
lazy from deskraft.client._async_client import Client


@click.command("name")
@click.argument("name")
@click.option(
    "--of", "who", metavar="WHO", type=completion.USER, help="Set this user's name. For administrators."
)
@context.writing
def set_name(name: str, who: str | None) -> None:
    """Set the NAME that others see next to your login.

    An empty NAME removes it.

    \b
    Examples:
      deskraft name "Ada Lovelace"
      deskraft name "Ann Lee" --of annie
    """

    async def work(client: Client) -> str | None:
        if not who:
            await client.people.set_display_name(name)
            return (await client.me()).display_name
        user_id = await find_user_id(client, who)
        await client.people.rename(user_id, name)
        return (await client.people.user(user_id)).display_name

    stored = context.run(work, explain=hints.advise)
    context.show({"display_name": stored}, f"Name: {stored}" if stored else "The name is removed.")


@click.command()
@click.argument("search")
@context.everywhere
def people(search: str) -> None:
    """Find users by name or login; for staff.

    \b
    Example:
      deskraft people lovelace
    """
    matches = context.run(lambda client: client.find_people(search), explain=hints.advise)
    table = render.table("Login", "Name", "Id", whole="Id")
    for person in matches:
        table.add_row(person.login, person.display_name or "", person.id)
    context.show({"items": matches}, table if matches else "No users match.")
