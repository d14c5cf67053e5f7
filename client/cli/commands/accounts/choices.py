"""User preferences: `deskraft favourites`, `deputies`, `colleagues` and `visibility`."""

import click

from deskraft.client.cli import completion, context, hints, render, repeats
from deskraft.client.cli.commands.booking.bookings import wish_of
from deskraft.client.cli.people import named
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.accounts import Colleagues, Deputies, Favourite
lazy from deskraft.wire.accounts import LocaleView
lazy from deskraft.wire.bookings import ListingView, PersonView


@click.command()
@click.option("--add", metavar="SEAT", type=completion.SEAT, help="Put this seat first.")
@click.option("--remove", metavar="SEAT", type=completion.SEAT, help="Remove this seat.")
@completion.space_option(help="The space, if several spaces have that seat.")
@context.writing
def favourites(add: str | None, remove: str | None, space_id: str | None) -> None:
    """Show or change your favourite seats.

    "deskraft book any" books the first favourite that is free.

    \b
    Examples:
      deskraft favourites
      deskraft favourites --add A1 --space hq
      deskraft favourites --remove A1
    """

    async def work(client: Client) -> list[Favourite]:
        current = await client.people.favourites()
        if add is None and remove is None:
            return current
        seats = [(favourite.space_id, favourite.seat_id) for favourite in current]
        if remove is not None:
            seats = [seat for seat in seats if seat[1] != remove or seat[0] != (space_id or seat[0])]
        if add is not None:
            spaces = {space.id: space for space in await client.spaces()}
            chosen_space_id = wish_of(spaces, space_id, add, "", "", 1).space_id
            seats = [(chosen_space_id, add), *(seat for seat in seats if seat != (chosen_space_id, add))]
        await client.people.set_favourites(seats)
        return await client.people.favourites()

    items = context.run(work, explain=hints.advise)
    table = render.table("Space", "Seat", "Label")
    for favourite in items:
        table.add_row(favourite.space_id, favourite.seat_id, favourite.seat_label)
    empty_message = "You have no favourite seats. Add one with: deskraft favourites --add SEAT"
    context.show({"items": items}, table if items else empty_message)


@click.command()
@click.option("--add", multiple=True, metavar="LOGIN", help="Let this person book for you.")
@click.option("--remove", multiple=True, metavar="LOGIN", help="Stop letting this person book for you.")
@context.writing
def deputies(add: tuple[str, ...], remove: tuple[str, ...]) -> None:
    """Show or change who can book for you.

    Your deputies can also move and cancel your bookings and check you in. Their actions are recorded in the booking's history.

    \b
    Examples:
      deskraft deputies
      deskraft deputies --add bob
      deskraft deputies --remove bob
    """

    async def work(client: Client) -> Deputies:
        current = await client.people.deputies()
        if not add and not remove:
            return current
        await client.people.set_deputies(await _changed(client, current.deputies, add, remove))
        return await client.people.deputies()

    result = context.run(work)
    names = ", ".join(render.person(person) for person in result.deputies) or "nobody"
    lines = [f"Can book for you: {names}"]
    if result.represents:
        lines.append(f"You can book for: {', '.join(render.person(person) for person in result.represents)}")
    context.show(result, *lines)


@click.command()
@click.option("--add", multiple=True, metavar="LOGIN", help="Get notified when this person books.")
@click.option("--remove", multiple=True, metavar="LOGIN", help="Stop following this person.")
@context.writing
def colleagues(add: tuple[str, ...], remove: tuple[str, ...]) -> None:
    """Show or change whose bookings you follow.

    A colleague must let you see their seat ("deskraft visibility"), and can see that you follow them. For emails, include
    "colleagues" in: deskraft notifications set --only.

    \b
    Examples:
      deskraft colleagues
      deskraft colleagues --add bob
      deskraft colleagues --remove bob
    """

    async def work(client: Client) -> Colleagues:
        current = await client.people.colleagues()
        if not add and not remove:
            return current
        await client.people.set_colleagues(await _changed(client, current.colleagues, add, remove))
        return await client.people.colleagues()

    result = context.run(work)
    names = ", ".join(render.person(person) for person in result.colleagues) or "nobody"
    lines = [f"You are notified when they book: {names}"]
    if result.followers:
        lines.append(
            f"Notified when you book: {', '.join(render.person(person) for person in result.followers)}"
        )
    context.show(result, *lines)


async def _changed(
    client: Client, before: list[PersonView], add: tuple[str, ...], remove: tuple[str, ...]
) -> list[str]:
    """Return the logins in `before` without the people in `remove`, followed by the people in `add`."""
    excluded = set()
    for text in (*add, *remove):
        if person := await named(client, before, text):
            excluded.add(person.id)
        elif "@" in text and text in remove:  # The address may be a blocked person's, whom no search finds.
            repeats.note_removal()
            repeats.note_unknown_name()
            logins = ", ".join(person.login for person in before) or "nobody"
            raise click.ClickException(f"{text} matches nobody on the list, which has: {logins}")
    return [*(person.login for person in before if person.id not in excluded), *add]


@click.command()
@click.argument("shown_to", required=False, type=click.Choice(["nobody", "groups", "everybody"]))
@context.writing
def visibility(shown_to: str | None) -> None:
    """Show or change who sees where you sit.

    Staff can always see your seat. You can also show it to the people in your groups, or to all users.

    \b
    Examples:
      deskraft visibility
      deskraft visibility groups
    """

    async def work(client: Client) -> str:
        if shown_to is not None:
            await client.people.set_visibility(shown_to)
        return await client.people.visibility()

    audience = context.run(work, explain=hints.advise)
    context.show({"shown_to": audience}, f"Who sees where you sit: {audience}, and staff.")


@click.command()
@click.option("--language", type=click.Choice(["en", "ru"]), help="The language of the page and of emails.")
@click.option("--time-format", type=click.Choice(["auto", "12", "24"]), help="auto follows your browser.")
@context.writing
def locale(language: str | None, time_format: str | None) -> None:
    """Show or set your language and time format.

    \b
    Examples:
      deskraft locale --time-format 12
    """

    async def work(client: Client) -> LocaleView:
        if language or time_format:
            await client.people.set_locale(language=language, time_format=time_format)
        return await client.people.locale()

    view = context.run(work, explain=hints.advise)
    context.show(view, f"Language: {view.language or 'not set'}. Time format: {view.time_format}.")


@click.command()
@click.argument("whom", required=False, type=click.Choice(["everyone", "known"]))
@click.option("--listed/--unlisted", default=None, help="Return to the directory, or leave it.")
@context.writing
def directory(whom: str | None, listed: bool | None) -> None:
    """Show or set whom members can find by name.

    Administrators choose "everyone", or "known": members find only people they already know. Any user can opt out.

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
