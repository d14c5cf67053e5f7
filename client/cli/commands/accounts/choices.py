"""User preferences: `deskraft favourites`, `deputies`, `colleagues` and `visibility`."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from deskraft.client.accounts import Colleagues, Deputies, Favourite
from deskraft.client.cli import completion, context, hints, render
from deskraft.client.cli.commands.booking.bookings import wish_of

if TYPE_CHECKING:
    from deskraft.client._async_client import Client
    from deskraft.wire.bookings import ListingView, PersonView


@click.command()
@click.option("--add", metavar="SEAT", type=completion.SEAT, help="Put this seat first.")
@click.option("--remove", metavar="SEAT", type=completion.SEAT, help="Remove this seat.")
@click.option(
    "--space",
    "space_id",
    metavar="ID",
    type=completion.SPACE,
    help="Needed if several spaces have that seat.",
)
@context.writing
def favourites(add: str | None, remove: str | None, space_id: str | None) -> None:
    """Show or change your favourite seats.

    "deskraft book any" takes the first of them that is free.

    \b
    Examples:
      deskraft favourites
      deskraft favourites --add A1 --space hq
      deskraft favourites --remove A1
    """

    async def work(client: Client) -> list[Favourite]:
        before = await client.people.favourites()
        if add is None and remove is None:
            return before
        seats = [(each.space_id, each.seat_id) for each in before]
        if remove is not None:
            seats = [each for each in seats if each[1] != remove or each[0] != (space_id or each[0])]
        if add is not None:
            spaces = {space.id: space for space in await client.spaces()}
            chosen = wish_of(spaces, space_id, add, "", "", 1).space_id
            seats = [(chosen, add), *(each for each in seats if each != (chosen, add))]
        await client.people.set_favourites(seats)
        return await client.people.favourites()

    items = context.run(work, explain=hints.advise)
    table = render.table("Space", "Seat", "Label")
    for each in items:
        table.add_row(each.space_id, each.seat_id, each.seat_label)
    nothing = "You have no favourite seats. Add one with: deskraft favourites --add SEAT"
    context.show({"items": items}, table if items else nothing)


@click.command()
@click.option("--add", multiple=True, metavar="LOGIN", help="Let this person book for you.")
@click.option("--remove", multiple=True, metavar="LOGIN", help="Stop letting this person book for you.")
@context.writing
def deputies(add: tuple[str, ...], remove: tuple[str, ...]) -> None:
    """Show or change who can book for you.

    They can also move and cancel your bookings and check you in. Everything they do is in the history of the booking.

    \b
    Examples:
      deskraft deputies
      deskraft deputies --add bob
      deskraft deputies --remove bob
    """

    async def work(client: Client) -> Deputies:
        before = await client.people.deputies()
        if not add and not remove:
            return before
        await client.people.set_deputies(_changed(before.deputies, add, remove))
        return await client.people.deputies()

    found = context.run(work)
    mine = ", ".join(render.person(each) for each in found.deputies) or "nobody"
    lines = [f"Can book for you: {mine}"]
    if found.represents:
        lines.append(f"You can book for: {', '.join(render.person(each) for each in found.represents)}")
    context.show(found, *lines)


@click.command()
@click.option("--add", multiple=True, metavar="LOGIN", help="Get notified when this person books.")
@click.option("--remove", multiple=True, metavar="LOGIN", help="Stop following this person.")
@context.writing
def colleagues(add: tuple[str, ...], remove: tuple[str, ...]) -> None:
    """Show or change whose bookings you follow.

    They have to let you see where they sit ("deskraft visibility"), and can see that you follow them. For emails, add "colleagues" to what you
    get: deskraft notifications set --only.

    \b
    Examples:
      deskraft colleagues
      deskraft colleagues --add bob
      deskraft colleagues --remove bob
    """

    async def work(client: Client) -> Colleagues:
        before = await client.people.colleagues()
        if not add and not remove:
            return before
        await client.people.set_colleagues(_changed(before.colleagues, add, remove))
        return await client.people.colleagues()

    found = context.run(work)
    mine = ", ".join(render.person(each) for each in found.colleagues) or "nobody"
    lines = [f"You are notified when they book: {mine}"]
    if found.followers:
        lines.append(f"Notified when you book: {', '.join(render.person(each) for each in found.followers)}")
    context.show(found, *lines)


def _changed(before: list[PersonView], add: tuple[str, ...], remove: tuple[str, ...]) -> list[str]:
    """The logins of those who stay, and of those who come."""
    gone = {each.casefold() for each in (*add, *remove)}
    return [*(each.login for each in before if each.login.casefold() not in gone), *add]


@click.command()
@click.argument("shown_to", required=False, type=click.Choice(["nobody", "groups", "everybody"]))
@context.writing
def visibility(shown_to: str | None) -> None:
    """Show or change who sees where you sit.

    Only staff do, until you show it to the people in your groups, or to all users.

    \b
    Examples:
      deskraft visibility
      deskraft visibility groups
    """

    async def work(client: Client) -> str:
        if shown_to is not None:
            await client.people.set_visibility(shown_to)
        return await client.people.visibility()

    found = context.run(work, explain=hints.advise)
    context.show({"shown_to": found}, f"Who sees where you sit: {found}, and staff.")


@click.command()
@click.argument("whom", required=False, type=click.Choice(["everyone", "known"]))
@click.option("--listed/--unlisted", default=None, help="Return to the directory, or leave it.")
@context.writing
def directory(whom: str | None, listed: bool | None) -> None:
    """Show or set whom members can find by name.

    Administrators choose everyone, or known: only people whom a member already knows. Any user can opt out.

    \b
    Examples:
      deskraft directory everyone
      deskraft directory --unlisted
    """

    async def work(client: Client) -> ListingView:
        if whom is not None:
            await client.set_directory(whom)
        if listed is not None:
            await client.people.set_listed(listed)
        return await client.people.listing()

    listing = context.run(work, explain=hints.advise)
    scope = "everyone who has not opted out" if listing.directory == "everyone" else "only people they know"
    context.show(listing, f"Members can find {scope}." + ("" if listing.listed else " You have opted out."))
